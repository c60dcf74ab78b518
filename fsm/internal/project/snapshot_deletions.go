package project

import (
	"fmt"
	"slices"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/codec"
)

// DeletionsRecord has deletions that a project keeps. Below LevelOfScopes, all of them are in the project's record. From then on there can
// be any number, so each has a record of its own.
type DeletionsRecord struct {
	Epoch ID         `msgpack:"epoch"`
	All   []Deletion `msgpack:"all"` // by revision
}

// DeletedGroupRecord names a deleted group that still has members or grants. The oldest comes first.
type DeletedGroupRecord struct {
	Name string `msgpack:"name"`
}

// record returns all deletions, or nil if there are none.
func (d *deletions) record() *DeletionsRecord {
	if d == nil {
		return nil
	}
	r := &DeletionsRecord{Epoch: d.epoch}
	for _, one := range d.all() {
		r.All = append(r.All, *one)
	}
	return r
}

// writeDeletions writes what a project has deleted, from LevelOfScopes on.
func writeDeletions(w *codec.RecordWriter, p *Project) {
	for _, one := range p.deletions.all() {
		w.Record(codec.RecordDeletions, &DeletionsRecord{p.deletions.epoch, []Deletion{*one}})
	}
	for _, name := range slices.Backward(slices.Collect(p.deletedGroups())) {
		w.Record(codec.RecordDeletedGroup, &DeletedGroupRecord{name})
	}
}

func (b *Loader) addDeletions(r *DeletionsRecord) error {
	if b.level < base.LevelOfScopes || b.project.IsBuiltIn() {
		return fmt.Errorf("project %q cannot have a record of deletions at level %d", b.project.Name, b.level)
	}
	return b.loadDeletions(b.project, r)
}

func (b *Loader) addDeletedGroup(r *DeletedGroupRecord) error {
	if _, exists := b.project.Group(r.Name); exists || b.level < base.LevelOfScopes || b.project.IsBuiltIn() || b.project.isDeletedGroup(r.Name) {
		return fmt.Errorf("invalid or misplaced deleted group %q", base.Excerpt(r.Name))
	}
	b.project.loadDeletedGroups([]string{r.Name})
	return nil
}

// loadDeletions validates deletions, which may be nil, and adds them to a project.
func (b *Loader) loadDeletions(p *Project, r *DeletionsRecord) error {
	level := b.level
	switch {
	case r == nil:
		return nil
	case level < base.LevelOfHistory:
		return fmt.Errorf("level %d does not support deletion records", level)
	case len(r.All) == 0 || len(r.All) > base.MaxDeletions:
		return fmt.Errorf("invalid number of deletion records: %d", len(r.All))
	case p.deletions == nil:
		p.deletions, b.lastDeletion = p.deletions.copy(r.Epoch), nil
	case p.deletions.epoch != r.Epoch:
		return fmt.Errorf("the deletions are of two epochs: %s and %s", p.deletions.epoch, r.Epoch)
	}
	after := uint64(1) // from one deletion to the next
	if level >= base.LevelOfTransactions {
		after = 0 // one transaction can delete several
	}
	for _, one := range r.All {
		if one.Number/2 >= p.nextNumber || p.deletions.Of(one.Number) != nil || b.lastDeletion != nil && one.Revision < b.lastDeletion.Revision+after {
			return fmt.Errorf("number %d has the invalid deletion revision %d", one.Number, one.Revision)
		}
		if role := one.Role; role != nil && (!one.Number.IsRole() || !role.isPossible(p, level)) {
			return fmt.Errorf("deleted number %d has the invalid content %v", one.Number, *role)
		}
		if one.Reserved && (one.Number.IsRole() || level < base.LevelOfRules) {
			return fmt.Errorf("deleted number %d cannot be reserved", one.Number)
		}
		if one.Mapped && level < base.LevelOfWriters {
			return fmt.Errorf("deleted number %d cannot be mapped", one.Number)
		}
		p.deletions.add(&one)
		b.lastDeletion = &one
	}
	return nil
}

// isPossible reports whether this is valid content for a role of the project. Undoing the deletion relies on that.
func (r *DeletedRole) isPossible(p *Project, level uint32) bool {
	if level < base.LevelOfTransactions || len(r.Conditions) > 0 && level < base.LevelOfActors || r.Scope != "" && !p.canHaveScope(r.Scope) {
		return false
	}
	if r.TenantGrantable && level < base.LevelOfConfinement {
		return false
	}
	if _, err := parseConditions(r.Conditions, level); err != nil {
		return false
	}
	for _, list := range [][]number{r.Own, r.Includes} {
		for i, n := range list {
			if n/2 >= p.nextNumber || i > 0 && n <= list[i-1] {
				return false
			}
		}
	}
	return !slices.ContainsFunc(r.Own, number.IsRole) && !slices.ContainsFunc(r.Includes, func(n number) bool { return !n.IsRole() })
}

func (p *Project) canHaveScope(text string) bool {
	scope, err := ParseScope(text)
	return err == nil && scope == text && p.UsesScopes()
}

// loadDeleted adds the part of a project's record that is about deletions.
func (b *Loader) loadDeleted(p *Project, r *ProjectRecord) error {
	if s := r.Sweep.Scoped; s != nil && !p.canHaveScope(s.Scope) {
		return fmt.Errorf("invalid scope %q in the sweep", base.Excerpt(s.Scope))
	}
	p.loadDeletedGroups(r.DeletedGroups)
	return b.loadDeletions(p, r.Deletions)
}
