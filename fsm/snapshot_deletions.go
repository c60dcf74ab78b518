package fsm

import (
	"fmt"
	"slices"
)

// deletionsRecord has deletions that a project keeps. Below levelOfScopes, all of them are in the project's record. From then on there can
// be any number, so each has a record of its own.
type deletionsRecord struct {
	Epoch ID         `msgpack:"epoch"`
	All   []deletion `msgpack:"all"` // by revision
}

// deletedGroupRecord names a deleted group that still has members or grants. The oldest comes first.
type deletedGroupRecord struct {
	Name string `msgpack:"name"`
}

// record returns all deletions, or nil if there are none.
func (d *deletions) record() *deletionsRecord {
	if d == nil {
		return nil
	}
	r := &deletionsRecord{Epoch: d.epoch}
	for _, one := range d.all() {
		r.All = append(r.All, *one)
	}
	return r
}

// deletions writes what a project has deleted, from levelOfScopes on.
func (w *snapshotWriter) deletions(p *Project) {
	for _, one := range p.deletions.all() {
		w.record(recordDeletions, &deletionsRecord{p.deletions.epoch, []deletion{*one}})
	}
	for _, name := range slices.Backward(slices.Collect(p.deletedGroups())) {
		w.record(recordDeletedGroup, &deletedGroupRecord{name})
	}
}

func (b *loader) addDeletions(r *deletionsRecord) error {
	if b.level < levelOfScopes || b.project.IsBuiltIn() {
		return fmt.Errorf("project %q cannot have a record of deletions at level %d", b.project.Name, b.level)
	}
	return b.loadDeletions(b.project, r)
}

func (b *loader) addDeletedGroup(r *deletedGroupRecord) error {
	if _, exists := b.project.Group(r.Name); exists || b.level < levelOfScopes || b.project.IsBuiltIn() || b.project.isDeletedGroup(r.Name) {
		return fmt.Errorf("invalid or misplaced deleted group %q", excerpt(r.Name))
	}
	b.project.loadDeletedGroups([]string{r.Name})
	return nil
}

// loadDeletions validates deletions, which may be nil, and adds them to a project.
func (b *loader) loadDeletions(p *Project, r *deletionsRecord) error {
	level := b.level
	switch {
	case r == nil:
		return nil
	case level < levelOfHistory:
		return fmt.Errorf("level %d does not support deletion records", level)
	case len(r.All) == 0 || len(r.All) > maxDeletions:
		return fmt.Errorf("invalid number of deletion records: %d", len(r.All))
	case p.deletions == nil:
		p.deletions, b.lastDeletion = p.deletions.copy(r.Epoch), nil
	case p.deletions.epoch != r.Epoch:
		return fmt.Errorf("the deletions are of two epochs: %s and %s", p.deletions.epoch, r.Epoch)
	}
	after := uint64(1) // from one deletion to the next
	if level >= levelOfTransactions {
		after = 0 // one transaction can delete several
	}
	for _, one := range r.All {
		if one.Number/2 >= p.nextNumber || p.deletions.of(one.Number) != nil || b.lastDeletion != nil && one.Revision < b.lastDeletion.Revision+after {
			return fmt.Errorf("number %d has the invalid deletion revision %d", one.Number, one.Revision)
		}
		if role := one.Role; role != nil && (!one.Number.IsRole() || !role.isPossible(p, level)) {
			return fmt.Errorf("deleted number %d has the invalid content %v", one.Number, *role)
		}
		p.deletions.add(&one)
		b.lastDeletion = &one
	}
	return nil
}

// isPossible reports whether a role of the project can have had this. Whoever undoes the deletion relies on it.
func (r *deletedRole) isPossible(p *Project, level uint32) bool {
	if level < levelOfTransactions || len(r.Conditions) > 0 && level < levelOfActors || r.Scope != "" && !p.canHaveScope(r.Scope) {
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
func (b *loader) loadDeleted(p *Project, r *projectRecord) error {
	if s := r.Sweep.Scoped; s != nil && !p.canHaveScope(s.Scope) {
		return fmt.Errorf("invalid scope %q in the sweep", excerpt(s.Scope))
	}
	p.loadDeletedGroups(r.DeletedGroups)
	return b.loadDeletions(p, r.Deletions)
}
