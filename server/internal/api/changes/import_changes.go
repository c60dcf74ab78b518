package changes

import (
	"cmp"
	"slices"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/remit-io/remit/fsm"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/server/internal/problem"
)

// maxNewMembers is how many members one change can add.
const maxNewMembers = 1000

// A membersKey is what memberships have in common that one change makes.
type membersKey struct {
	group, until string
	alone        int // the row, if it is made by itself
}

// changesOf returns what makes the rows, and for each change which rows it makes. Members of one group come together, but for the rows
// that are to be alone.
func changesOf(rows []numberedRow, alone []int) (changes []*changesv1.Change, of [][]int) {
	places, open := make([]int, len(rows)), map[membersKey]int{}
	for i, row := range rows {
		places[i] = i
		if row.GetStoppedOn() != "" {
			stop := &accessv1.StopOnResourceRequest{PrincipalId: row.PrincipalId, Everyone: row.Everyone, ResourceUri: *row.StoppedOn, Permissions: row.Permissions}
			changes, of = append(changes, &changesv1.Change{Change: &changesv1.Change_StopOnResource{StopOnResource: stop}}), append(of, places[i:i+1])
			continue
		}
		if links := linkChangesOf(row.Row); links != nil {
			for _, change := range links {
				changes, of = append(changes, change), append(of, places[i:i+1])
			}
			continue
		}
		until := expiryText(row.Until)
		if row.Group == "" {
			for _, grant := range grantsOf(row.Row) {
				changes, of = append(changes, &changesv1.Change{Change: &changesv1.Change_Grant{Grant: grant}, Until: until}), append(of, places[i:i+1])
			}
			continue
		}
		key := membersKey{row.Group, *cmp.Or(until, new("")), 0}
		if slices.Contains(alone, i) {
			key.alone = i + 1
		}
		place, found := open[key]
		if !found || len(of[place]) == maxNewMembers {
			place = len(changes)
			open[key] = place
			changes, of = append(changes, &changesv1.Change{
				Change: &changesv1.Change_AddMembers{AddMembers: &accessv1.AddGroupMembersRequest{Name: row.Group}}, Until: until,
			}), append(of, nil)
		}
		members := changes[place].GetAddMembers()
		members.Members, of[place] = append(members.Members, row.PrincipalId), append(of[place], i)
	}
	return changes, of
}

// grantsOf returns the grant of a row: several, if it has more permissions or roles than one call takes.
func grantsOf(row *changesv1.Row) (grants []*permissionsv1.GrantUserPermissionsAndRolesOnResourceRequest) {
	permissions, roles := row.Permissions, row.Roles
	for len(grants) == 0 || len(permissions)+len(roles) > 0 {
		p, r := min(len(permissions), fsm.MaxCallRights), min(len(roles), fsm.MaxCallRights)
		grants = append(grants, &permissionsv1.GrantUserPermissionsAndRolesOnResourceRequest{
			UserId: row.PrincipalId, Everyone: row.Everyone, ResourceUri: row.ResourceUri, Permissions: permissions[:p], Roles: roles[:r],
		})
		permissions, roles = permissions[p:], roles[r:]
	}
	return grants
}

// validateRow fails unless it is clear what a row means.
func validateRow(row *changesv1.Row) error {
	switch isStop := row.GetStoppedOn() != ""; {
	case isLimitedLink(row):
		return validateLimitedLink(row)
	case isStop && (row.ResourceUri+row.Group+row.GetParentUri()+row.GetDisplayName() != "" || len(row.Roles) > 0 || row.Until != nil):
		return problem.StopRowUnclear.With()
	case !isStop && !isOneKind(row):
		return problem.RowUnclear.With()
	}
	return nil
}

// isOneKind reports whether a row is exactly one of a grant, a membership, and a link or display name.
func isOneKind(row *changesv1.Row) bool {
	grants := row.GetEveryone() || len(row.GetPermissions())+len(row.GetRoles()) > 0
	switch {
	case row.GetDisplayName() != "" && row.PrincipalId != "":
		return !grants && row.ResourceUri+row.GetParentUri()+row.Group == "" && row.Until == nil
	case row.GetParentUri() != "" || row.GetDisplayName() != "":
		return row.ResourceUri != "" && !grants && row.PrincipalId == "" && row.Group == "" && row.Until == nil
	case row.GetGroup() != "":
		return row.ResourceUri == "" && !grants
	}
	return row.GetResourceUri() != ""
}

// linkChangesOf returns the changes for the link and the display name of a row, if it has them.
func linkChangesOf(row *changesv1.Row) (changes []*changesv1.Change) {
	if isLimitedLink(row) {
		return []*changesv1.Change{limitedLinkChangeOf(row)}
	}
	if parent := row.GetParentUri(); parent != "" {
		link := &changesv1.LinkResourceRequest{ResourceUri: row.ResourceUri, ParentUri: parent}
		changes = append(changes, &changesv1.Change{Change: &changesv1.Change_LinkResource{LinkResource: link}})
	}
	if name := row.GetDisplayName(); name != "" && row.PrincipalId != "" {
		set := &changesv1.SetPrincipalNameRequest{PrincipalId: row.PrincipalId, DisplayName: name}
		changes = append(changes, &changesv1.Change{Change: &changesv1.Change_SetPrincipalName{SetPrincipalName: set}})
	} else if name != "" {
		set := &changesv1.SetDisplayNameRequest{ResourceUri: row.ResourceUri, DisplayName: name}
		changes = append(changes, &changesv1.Change{Change: &changesv1.Change_SetDisplayName{SetDisplayName: set}})
	}
	return changes
}

// expiryText returns an expiry as a change has it: nil if there is none.
func expiryText(until *timestamppb.Timestamp) *string {
	if until == nil {
		return nil
	}
	return new(until.AsTime().Format(time.RFC3339Nano))
}
