package journal

import "iter"

// A Record identifies one stored value of a project, which is the unit that an undo restores. It is one permission or role of a grant, a
// membership, a link, a closed resource, a stop or one permission of it, a display name, a group, a role, a permission, a key, or
// the resource types.
type Record struct {
	Type RecordType
	Who  string // the principal, or the parent of a link
	On   string // the resource, or the group
	ID   ID     // of the permission, role or key; of a link, its role
	Pass ID     // of a link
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
	if r.Pass != (ID{}) {
		for _, b := range r.Pass {
			hash = (hash ^ uint64(b)) * 1099511628211
		}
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
			for _, pass := range c.Grant.Permissions {
				r.Pass = pass.ID
			}
			for _, role := range c.Grant.Roles {
				r.ID = role.ID
			}
			yield(r)
			return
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
		if c.Type != TypeGrant && !c.Grant.HoldsAnything() {
			yield(r)
		}
	}
}
