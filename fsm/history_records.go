package fsm

import (
	"iter"
	"slices"

	"github.com/remit-io/remit/fsm/internal/packed"
)

// A Record identifies what a project stores one value for, and so what an undo restores: one permission or role of a grant, a
// membership, a link, a closed resource, a stop, a display name, a group, a role, a permission or a key.
type Record struct {
	Type RecordType
	Who  string // the principal, or the parent of a link
	On   string // the resource, or the group
	ID   ID     // of the permission, role or key
}

// Hash identifies the record in the history. It is 64-bit FNV-1a, and a part of level 24, so it never changes.
func (r Record) Hash(project ID) uint64 {
	hash := uint64(14695981039346656037)
	for _, text := range [...]string{string(project[:]), string(r.Type), r.Who, r.On, string(r.ID[:])} {
		for i := range len(text) {
			hash = (hash ^ uint64(text[i])) * 1099511628211
		}
		hash *= 1099511628211 // as for a zero byte, which no name has
	}
	return hash
}

// Records yields the records that a change is about.
func (c *Change) Records() iter.Seq[Record] {
	return func(yield func(Record) bool) {
		r := Record{Type: c.Type, Who: c.Grant.Principal, On: c.Grant.URI, ID: c.ID}
		switch c.Type {
		case TypeMembership, TypeGroup:
			r.On = c.Name
		case TypeLink:
			r.Who = c.Parent
		}
		for _, p := range c.Grant.Permissions {
			if r.ID = p.ID; !yield(r) {
				return
			}
		}
		for _, role := range c.Grant.Roles {
			if r.ID = role.ID; !yield(r) {
				return
			}
		}
		if c.Type != TypeGrant {
			yield(r)
		}
	}
}

// GrantItem reports whether a stored grant has a permission or role, which may be deleted but kept, and when that expires.
func (p *Project) GrantItem(principal, pattern string, id ID) (exists bool, until int64) {
	value, _ := p.grantsOf(principal).Get(principal, pattern)
	n, known := p.numberOfID(id)
	if !known || !slices.Contains(packed.Set(value).Numbers(), n) {
		return false, 0
	}
	return true, p.expiries.of(grantExpiry(principal, pattern, n))
}

// numberOfID returns the number of a permission or role that exists or is kept.
func (p *Project) numberOfID(id ID) (number, bool) {
	if role, ok := p.roles.byID(id); ok {
		return role.number, true
	}
	if permission, ok := p.permissions.byID(id); ok {
		return permission.number, true
	}
	if all := p.deletions.withID(id); len(all) > 0 {
		return all[0].Number, true
	}
	return 0, false
}
