package project

import (
	"cmp"
	"encoding/binary"
	"slices"

	"github.com/remit-io/remit/fsm/internal/base"
)

// deletions are the deleted permissions and roles of a project whose numbers are still in roles and grants. Reads ignore those numbers, so
// undoing a deletion only has to restore the record. A sweep removes the numbers once the history has dropped the deletion.
type deletions struct {
	epoch ID
	// These two are by place. They are separate because a scoped role is much cheaper to sweep.
	unscoped, scoped base.NumberMap[uint64, *Deletion]
	numbers          base.NumberMap[number, *Deletion]
	ids              base.OrderedMap[*Deletion] // by idKey
	places           uint64                     // how many were assigned
	size             int64
}

// A Deletion is a deleted permission or role that an undo can restore.
type Deletion struct {
	Revision uint64 `msgpack:"revision"` // of its history entry
	Number   number `msgpack:"number"`
	ID       ID     `msgpack:"id"`
	Reserved bool   `msgpack:"reserved,omitempty"` // of a permission; from level 25 on
	// Mapped means that a mapping's rule could name it, so its grants may be those of rows that are gone by now. From level 34 on.
	Mapped bool `msgpack:"mapped,omitempty"`
	// Role is the content of a deleted role. From level 10 on.
	Role *DeletedRole `msgpack:"role,omitempty"`
	// place orders the deletions of a project. Nodes agree on the order, but not on the values.
	place uint64
}

// A DeletedRole has the numbers of a deleted role's own permissions and included roles. Some of these may be deleted, too.
type DeletedRole struct {
	Own      []number `msgpack:"own"`
	Includes []number `msgpack:"includes"`
	// Conditions are the role's. From level 15 on.
	Conditions []string `msgpack:"conditions,omitempty"`
	// Scope is the role's. From level 18 on.
	Scope string `msgpack:"scope,omitempty"`
	// TenantGrantable is the role's. From level 34 on.
	TenantGrantable bool `msgpack:"tenant_grantable,omitempty"`
}

// Scope returns the scope of a deleted role, or "".
func (d *Deletion) Scope() string {
	if d.Role == nil {
		return ""
	}
	return d.Role.Scope
}

// idKey includes the place, because a very late retry of a request can reuse an ID.
func (d *Deletion) idKey() string {
	return string(binary.BigEndian.AppendUint64(append(make([]byte, 0, len(d.ID)+8), d.ID[:]...), d.place))
}

func (d *Deletion) bytes() int64 {
	if d.Role == nil {
		return 32
	}
	bytes := 32 + 64 + 5*int64(len(d.Role.Own)+len(d.Role.Includes)) + TextBytes(d.Role.Scope)
	for _, condition := range d.Role.Conditions {
		bytes += 16 + TextBytes(condition)
	}
	return bytes
}

// copy returns a mutable copy. If d is nil, the copy is empty and has the given epoch.
func (d *deletions) copy(epoch ID) *deletions {
	next := deletions{epoch: epoch}
	if d != nil {
		next = *d
	}
	next.unscoped, next.scoped, next.numbers, next.ids = next.unscoped.Copy(), next.scoped.Copy(), next.numbers.Copy(), next.ids.Copy()
	return &next
}

func (d *deletions) queueOf(one *Deletion) base.NumberMap[uint64, *Deletion] {
	if one.Scope() != "" {
		return d.scoped
	}
	return d.unscoped
}

// add adds the newest deletion.
func (d *deletions) add(one *Deletion) {
	one.place, d.places = d.places, d.places+1
	d.put(one)
}

// replace replaces a deletion by a copy with other content.
func (d *deletions) replace(old, next *Deletion) {
	d.size -= old.bytes()
	d.put(next)
}

func (d *deletions) put(one *Deletion) {
	d.queueOf(one).Set(one.place, one)
	d.numbers.Set(one.Number, one)
	d.ids.Set(one.idKey(), one)
	d.size += one.bytes()
}

func (d *deletions) remove(one *Deletion) {
	d.queueOf(one).Delete(one.place)
	d.numbers.Delete(one.Number)
	d.ids.Delete(one.idKey())
	d.size -= one.bytes()
}

// deletionIndexBytes is what a deletion takes in the trees.
const deletionIndexBytes = 250

// bytes returns the memory that the deletions take.
func (d *deletions) bytes() int64 {
	if d == nil {
		return 0
	}
	// The sizes of the first MaxDeletions are frozen, and were set before deletions had their trees.
	return d.size + deletionIndexBytes*int64(max(0, d.Len()-base.MaxDeletions))
}

// Len returns the number of deletions.
func (d *deletions) Len() int {
	if d == nil {
		return 0
	}
	return d.numbers.Len()
}

// Of returns the deletion of a permission or role, or nil.
func (d *deletions) Of(n number) (one *Deletion) {
	if d != nil {
		one, _ = d.numbers.Get(n)
	}
	return one
}

// withID returns the deletions of an ID, the oldest first.
func (d *deletions) withID(id ID) (all []*Deletion) {
	if d == nil {
		return nil
	}
	for one := range d.ids.From(string(id[:])) {
		if one.ID != id {
			break
		}
		all = append(all, one)
	}
	return all
}

// all returns the deletions, the oldest first.
func (d *deletions) all() []*Deletion {
	if d == nil {
		return nil
	}
	all := make([]*Deletion, 0, d.numbers.Len())
	for _, one := range d.numbers.All {
		all = append(all, one)
	}
	slices.SortFunc(all, byPlace)
	return all
}

func byPlace(a, b *Deletion) int { return cmp.Compare(a.place, b.place) }

// editDeletions returns the draft's own copy of the deletions.
func (d *Draft) editDeletions(epoch ID) *deletions {
	if !d.ownsDeletions || d.deletions == nil {
		d.deletions, d.ownsDeletions = d.deletions.copy(epoch), true
	}
	return d.deletions
}

// MarkDeletionsAsMapped sets Mapped in all kept ones.
func (d *Draft) MarkDeletionsAsMapped() {
	for _, old := range d.deletions.all() {
		next := *old
		next.Mapped = true
		d.editDeletions(d.deletions.epoch).replace(old, &next)
	}
}

// forgetDeletion stops keeping a deletion.
func (d *Draft) forgetDeletion(one *Deletion) {
	if d.deletions.Len() == 1 {
		d.deletions = nil
		return
	}
	d.editDeletions(d.deletions.epoch).remove(one)
}

// Keeps reports whether undoing the deletion at this position of the history would fully restore a permission or role.
func (p *Project) Keeps(id ID, epoch base.Epoch, revision uint64) bool {
	return p.deletions != nil && p.deletions.epoch == epoch && slices.ContainsFunc(p.deletions.withID(id), func(d *Deletion) bool {
		return d.Revision == revision && (d.Role != nil || !d.Number.IsRole())
	})
}

// DeletionOf returns the kept deletion of a permission or role, or nil if there is none in this epoch.
func (p View) DeletionOf(id ID, epoch base.Epoch) *Deletion {
	if all := p.deletions.withID(id); len(all) > 0 && p.deletions.epoch == epoch {
		return all[0]
	}
	return nil
}

// IsDeletedForGood returns a function that reports whether a permission or role was deleted and can no longer be restored.
func (p View) IsDeletedForGood() func(number) bool {
	return func(n number) bool { return p.isDeleted(n) && p.deletions.Of(n) == nil }
}

// IsDeletedOutside reports whether a role was deleted, and could not be granted on a pattern if it were restored.
func (p View) IsDeletedOutside(n number, pattern string) bool {
	one := p.deletions.Of(n)
	return one != nil && !IsWithinScope(one.Scope(), pattern)
}

// withNewestDeleted removes all but the newest MaxDeletions kept deletions from the numbers of a role or grant that is being added to.
// Otherwise, adding and deleting in turn would grow it without bound.
func (p *Project) withNewestDeleted(numbers []number) []number {
	if len(numbers) <= base.MaxDeletions || p.deletions.Len() <= base.MaxDeletions {
		return numbers
	}
	var kept []*Deletion
	for _, n := range numbers {
		if one := p.deletions.Of(n); one != nil {
			kept = append(kept, one)
		}
	}
	if len(kept) <= base.MaxDeletions {
		return numbers
	}
	slices.SortFunc(kept, byPlace)
	first := kept[len(kept)-base.MaxDeletions].place
	return slices.DeleteFunc(numbers, func(n number) bool {
		one := p.deletions.Of(n)
		return one != nil && one.place < first
	})
}

// ScopeOfDeleted returns the scope of a deleted role, or "" for an unscoped role or a permission, if the project keeps the deletion.
func (p *Project) ScopeOfDeleted(id ID) (scope string, kept bool) {
	if all := p.deletions.withID(id); len(all) > 0 {
		return all[0].Scope(), true
	}
	return "", false
}
