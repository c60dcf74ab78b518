package journal

import "iter"

// EncodeKept encodes the memberships and grants of a deleted group, or returns nil if they take more than room bytes. exists is false if
// there were only grants to its name.
func EncodeKept(had iter.Seq[*Change], exists bool, room int) []byte {
	var w fieldWriter
	for c := range had {
		if w.nested(entryChange, func() { c.write(&w, true) }); len(w) > room {
			return nil
		}
	}
	w.end(exists)
	return w
}

// keptEnd is the field that follows the memberships and grants. Its value is 1 if the group existed, and 2 if there were only grants to its
// name.
const keptEnd = entryChange + 1

func (w *fieldWriter) end(exists bool) {
	if exists {
		w.number(keptEnd, 1)
	} else {
		w.number(keptEnd, 2)
	}
}

// GroupDeletion returns the change that deletes a group. kept comes from EncodeKept.
func GroupDeletion(scope Scope, group Content, kept []byte) Change {
	return Change{Action: Deleted, Type: TypeGroup, Scope: scope, Content: group, kept: kept}
}

// EmptyGroupDeletion is GroupDeletion for a group without memberships or grants.
func EmptyGroupDeletion(scope Scope, group Content) Change {
	var kept fieldWriter
	kept.end(true)
	return GroupDeletion(scope, group, kept)
}

// KeptBytes returns the encoded size of a deleted group's memberships and grants.
func KeptBytes(c *Change) int { return len(c.kept) }

// KeepsGroup reports whether the history has all memberships and grants of a deleted group.
func (c *Change) KeepsGroup() bool { return len(c.kept) > 0 }

// WasGroup reports whether there was a group, and not only grants to its name.
func (c *Change) WasGroup() bool { return !c.KeepsGroup() || c.kept[len(c.kept)-1] == 1 }

// KeptChanges yields the memberships and grants of a deleted group, as if each had been revoked.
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
