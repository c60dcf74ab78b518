package fsm

import (
	"iter"

	"github.com/remit-io/remit/fsm/internal/packed"
)

// maxKeptBytes limits what the history keeps of the groups that one command deletes: some 50,000 members and grants.
const maxKeptBytes = maxEntryBytes / 2

// had yields what a group has, each as what the history would say if that was revoked: its members, the groups that it is in, and its
// grants. What all of them have in common is left out.
func (b *batch) had(d *projectDraft, group string) iter.Seq[*Change] {
	return func(yield func(*Change) bool) {
		for member := range d.Members(group, "") {
			if !yield(&Change{Type: TypeMembership, Grant: Grant{Principal: member}, Content: Content{Until: d.expiries.of(membershipExpiry(member, group))}}) {
				return
			}
		}
		for other := range d.GroupsOf(group, "") {
			if !yield(&Change{Type: TypeMembership, Content: Content{Name: other, Until: d.expiries.of(membershipExpiry(group, other))}}) {
				return
			}
		}
		for pattern, value := range d.builder.Held(group) {
			for expiry, numbers := range d.groupByExpiry(group, pattern, packed.Set(value).Numbers()) {
				what := Grant{URI: pattern, Permissions: d.permissions.existing(numbers), Roles: d.roles.existing(numbers)}
				if b.addDeleted(d, &what, numbers); what.HoldsAnything() && !yield(&Change{Type: TypeGrant, Grant: what, Content: Content{Until: expiry}}) {
					return
				}
			}
		}
	}
}

// keep returns what a group has that is deleted, for whoever undoes that. It returns nothing if that is too much.
func (b *batch) keep(d *projectDraft, group string) []byte {
	if b.state.Level < levelOfOperations {
		return nil
	}
	_, exists := d.Group(group)
	kept := encodeKept(b.had(d, group), exists, maxKeptBytes-b.kept)
	b.kept += len(kept)
	return kept
}

// encodeKept encodes what a deleted group had, or returns nil if that takes more than room bytes. exists is false if there were only
// grants to its name.
func encodeKept(had iter.Seq[*Change], exists bool, room int) []byte {
	var w fieldWriter
	for c := range had {
		if w.nested(entryChange, func() { c.write(&w, true) }); len(w) > room {
			return nil
		}
	}
	w.end(exists)
	return w
}

// groupDeletion returns the change that deletes a group. kept comes from encodeKept.
func groupDeletion(scope Scope, group Content, kept []byte) Change {
	return Change{Action: Deleted, Type: TypeGroup, Scope: scope, Content: group, kept: kept}
}

// emptyGroupDeletion is groupDeletion for a group that had nothing.
func emptyGroupDeletion(scope Scope, group Content) Change {
	var kept fieldWriter
	kept.end(true)
	return groupDeletion(scope, group, kept)
}

// keptBytes returns the size of what a deleted group had.
func keptBytes(c *Change) int { return len(c.kept) }

// keptEnd is the number of a field that stands behind all that a group had. It is 1 if there was a group, and 2 if there were only
// grants to its name.
const keptEnd = entryChange + 1

func (w *fieldWriter) end(exists bool) {
	if exists {
		w.number(keptEnd, 1)
	} else {
		w.number(keptEnd, 2)
	}
}

// KeepsGroup reports whether the history has all that a deleted group had.
func (c *Change) KeepsGroup() bool { return len(c.kept) > 0 }

// WasGroup reports whether there was a group, and not only grants to its name.
func (c *Change) WasGroup() bool { return !c.KeepsGroup() || c.kept[len(c.kept)-1] == 1 }

// KeptChanges yields what a deleted group had, as if each had been revoked.
func (c *Change) KeptChanges() iter.Seq[Change] {
	return func(yield func(Change) bool) {
		r := fieldReader{rest: c.kept}
		for {
			n, _, text := r.next()
			had, err := parseChange(text, c.Organisation)
			if n != entryChange || err != nil {
				return
			}
			had.Action, had.Project, had.ProjectName = Revoked, c.Project, c.ProjectName
			if had.Grant.Principal == "" {
				had.Grant.Principal = c.Name
			}
			if had.Type == TypeMembership && had.Name == "" {
				had.Name = c.Name
			}
			if !yield(had) {
				return
			}
		}
	}
}
