package definitions

import (
	"slices"

	"google.golang.org/protobuf/proto"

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

// parts returns the changes of each call that applies a plan.
func (p *plan) parts() (all [][]*changesv1.Change) {
	left := p.changes
	if p.staged != nil {
		left = p.staged
	}
	for len(left) > 0 {
		part := firstCall(left)
		if p.staged != nil {
			part = withFewDefinitions(part)
		}
		if i := slices.IndexFunc(part, p.isMove); i > 0 && len(part) < len(left) && p.isMove(left[len(part)]) {
			part = part[:i] // so that the moves are atomic, if one call has room for them
		}
		all, left = append(all, part), left[len(part):]
	}
	return all
}

// maxDefined is how many roles and groups one of several calls creates. Each costs a node several times as much as a grant, so a call full
// of them would come close to the time limit of a write.
const maxDefined = 2000

// withFewDefinitions returns the first changes, with at most maxDefined roles and groups.
func withFewDefinitions(changes []*changesv1.Change) []*changesv1.Change {
	defined := 0
	for i, c := range changes {
		switch c.Change.(type) {
		case *changesv1.Change_CreateRole, *changesv1.Change_CreateScopedRole, *changesv1.Change_CreateGroup, *changesv1.Change_CreateScopedGroup:
			if defined++; defined > maxDefined {
				return changes[:i]
			}
		}
	}
	return changes
}

// calls returns how many calls changes take.
func calls(changes []*changesv1.Change) (count int) {
	for ; len(changes) > 0; count++ {
		changes = changes[len(firstCall(changes)):]
	}
	return count
}

// namesIn counts the permissions, roles and members that a change names.
func namesIn(c *changesv1.Change) int {
	return len(c.GetCreateRole().GetPermissions()) + len(c.GetCreateRole().GetIncludedRoles().GetRoles()) +
		len(c.GetCreateScopedRole().GetPermissions()) + len(c.GetCreateScopedRole().GetIncludedRoles().GetRoles()) +
		len(c.GetGrant().GetPermissions()) + len(c.GetGrant().GetRoles()) +
		len(c.GetRevoke().GetPermissions()) + len(c.GetRevoke().GetRoles()) +
		len(c.GetAddMembers().GetMembers()) + len(c.GetRemoveMembers().GetMembers())
}
