package tenantrestore

import (
	"maps"
	"slices"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/internal/planner/plantext"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
)

// maxListedMembers is how many members of a shared group the report names.
const maxListedMembers = 1000

// findPresent notes the principals that have something in the tenant now.
//
// Only a principal's own grants, and memberships in the tenant's groups, count. Access through a shared group, a public grant or a reserved
// permission does not: a removed member usually keeps that.
func (b *builder) findPresent() {
	b.present = map[string]bool{}
	for r := range b.now.Records {
		isReserved := r.IsDirectGrant() && b.now.Reserved[r.Name]
		if isAccess(r) && r.Principal != fsm.Everyone && !isReserved {
			b.present[r.Principal] = true
		}
	}
	b.isAbandoned = len(b.present) == 0
}

func isAccess(r planner.Record) bool { return r.Kind == planner.Grant || r.Kind == planner.Membership }

// admit lists the principals that have been removed or demoted. Without --readmit, it takes what they would gain out of the desired state.
//
// A principal is demoted if it has lost access in any other way than with a removed resource. A record is no loss if the principal's
// replacements give as much, as after a promotion.
func (b *builder) admit(lost *losses, replacements *access) {
	// One of the tenant's own groups is there if its members are. One without members may get them from checks.
	hasMembers := map[string]bool{}
	for r := range b.from.Records {
		if r.Kind == planner.Membership {
			hasMembers[r.Name] = true
		}
	}
	wanted := b.desiredAccess()
	gains := map[string][]planner.Record{}
	isDemoted := map[string]bool{}
	for _, r := range sorted(b.desired) {
		v, left := b.desired.Records[r], lost.remains[r]
		if !isAccess(r) || v.Until <= left.stored() || v.Until <= replacements.coversUntil(r, wanted) {
			continue
		}
		if left.until < v.Until {
			isDemoted[r.Principal] = true
		}
		if b.isRevokedInClosed(r, lost) {
			b.leaveOut(r, v.Until, revokedInClosed)
			b.limit(r, left.stored())
		} else {
			gains[r.Principal] = append(gains[r.Principal], r)
		}
	}
	if b.Reopen { // which covers all public grants
		delete(gains, fsm.Everyone)
	}
	for _, principal := range slices.Sorted(maps.Keys(gains)) {
		isStillThere := b.present[principal] || hasMembers[principal]
		if isStillThere && !isDemoted[principal] {
			continue
		}
		entry := readmission{Holder: plantext.HolderOf(principal), WentWithResource: !isDemoted[principal]}
		for _, r := range gains[principal] {
			entry.Records = append(entry.Records, plantext.RecordOf(r, b.desired.Records[r].Until))
			if !b.Readmit {
				b.limit(r, lost.remains[r].stored())
			}
		}
		if fsm.IsGroup(principal) && principal != fsm.Everyone && !hasMembers[principal] {
			entry.Members, entry.MoreMembers = b.outsidersIn(principal)
		}
		b.Readmissions = append(b.Readmissions, entry)
	}
}

// outsidersIn returns the current members of a shared group that have nothing in the tenant, and whether there may be others.
func (b *builder) outsidersIn(group string) (members []string, more bool) {
	found, err := api.Collect(b.cmd.Context(), api.First(maxListedMembers), b.c.Access().ListGroupMembers, &accessv1.ListGroupMembersRequest{
		ProjectName: b.c.Project, Name: group, Recursive: true,
	})
	if api.IsDenied(err) || !b.exists(err) { // the members of a group without a record are sent with checks
		return nil, true
	}
	for _, m := range found.Members {
		if !fsm.IsGroup(m.PrincipalId) && !b.present[m.PrincipalId] {
			members = append(members, m.PrincipalId)
		}
	}
	return planner.SetOf(members), found.GetPagination().GetNextCursor() != ""
}
