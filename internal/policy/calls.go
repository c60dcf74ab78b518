package policy

import (
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/internal/planner"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
)

// What one call has room for.
const (
	maxChanges = 10_000 - 1 // beside the condition
	maxNames   = 20_000     // permissions, roles and members
	// maxBytes fits into a write in the log, which has the same limit, and packs texts.
	maxBytes = 1 << 20
)

// firstCall returns the changes that one call has room for.
func firstCall(changes []*changesv1.Change) []*changesv1.Change {
	names, bytes := 0, 0
	for i, change := range changes {
		names, bytes = names+namesIn(change), bytes+proto.Size(change)
		if i > 0 && (i == maxChanges || names > maxNames || bytes > maxBytes) {
			return changes[:i]
		}
	}
	return changes
}

// parts returns the changes of each call that applies a plan. If it takes several, they are in an order that is safe to interrupt.
func (p *plan) parts() (all [][]*changesv1.Change) {
	if len(p.changes) > 0 && FitsOneCall(p.changes) && len(p.changes)+p.reserve <= maxChanges {
		return [][]*changesv1.Change{p.changes}
	}
	o := p.comparison.Order(p.differences)
	early, late := slices.Concat(o.Restrictions, o.NewRoles), slices.Concat(o.Replacements, o.Additions, o.Labels)
	// The replacements start a call, so that they are atomic if it has room for them. The types go with them, after the restrictions: new ones
	// can admit checks that were rejected.
	if first := p.types.first(); len(first)+len(o.Replacements) == 0 {
		all = mapped(inCalls(p.strays, o.All(), p.reserve), p.types.admitted)
	} else {
		all = append(mapped(inCalls(p.strays, early, p.reserve), p.types.admittedEarly), mapped(inCalls(first, late, p.reserve), p.types.admitted)...)
	}
	if len(all) > 0 {
		all[len(all)-1] = slices.Concat(all[len(all)-1], p.types.last())
	}
	return all
}

// inCalls splits some first changes, and those of ordered differences, into calls. Each keeps room for some more.
func inCalls(first []*changesv1.Change, ordered []*planner.Difference, reserve int) (all [][]*changesv1.Change) {
	changes, sources := planner.Changes(ordered, limits)
	changes = slices.Concat(first, changes)
	for done := 0; done < len(changes); {
		room := min(len(withFewDefinitions(firstCall(changes[done:]))), maxChanges-typeSwitches-reserve)
		n := planner.Cut(room, len(changes)-done, func(i int) bool {
			return done+i >= len(first) && sources[done+i-len(first)].Joined
		})
		all, done = append(all, changes[done:done+n]), done+n
	}
	return all
}

// maxDefined is how many roles and groups one of several calls creates, or how many roles and permissions it deletes. Each costs a node
// several times as much as a grant, so a call full of them would come close to the time limit of a write.
const maxDefined = 2000

// withFewDefinitions returns the first changes, with at most maxDefined of those.
func withFewDefinitions(changes []*changesv1.Change) []*changesv1.Change {
	defined := 0
	for i, c := range changes {
		switch c.Change.(type) {
		case *changesv1.Change_CreateRole, *changesv1.Change_CreateScopedRole, *changesv1.Change_CreateGroup, *changesv1.Change_CreateScopedGroup,
			*changesv1.Change_DeleteRole, *changesv1.Change_DeletePermission:
			if defined++; defined > maxDefined {
				return changes[:i]
			}
		}
	}
	return changes
}

// FitsOneCall reports whether a node takes all of some changes in one call.
func FitsOneCall(changes []*changesv1.Change) bool { return len(firstCall(changes)) == len(changes) }

// namesIn counts the permissions, roles and members that a change names.
func namesIn(c *changesv1.Change) int {
	return len(c.GetCreateRole().GetPermissions()) + len(c.GetCreateRole().GetIncludedRoles().GetRoles()) +
		len(c.GetCreateScopedRole().GetPermissions()) + len(c.GetCreateScopedRole().GetIncludedRoles().GetRoles()) +
		len(c.GetGrant().GetPermissions()) + len(c.GetGrant().GetRoles()) +
		len(c.GetRevoke().GetPermissions()) + len(c.GetRevoke().GetRoles()) +
		len(c.GetStopOnResource().GetPermissions()) + len(c.GetStartOnResource().GetPermissions()) +
		len(c.GetUpdatePermissionRules().GetAddRequirements()) + len(c.GetUpdatePermissionRules().GetRemoveRequirements()) +
		len(c.GetAddMembers().GetMembers()) + len(c.GetRemoveMembers().GetMembers())
}
