package transfer

import (
	"time"

	"github.com/remit-io/remit/cmd/remit/cli"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

// maxMembers is how many members one change can add.
const maxMembers = 1000

// changesFor are the changes that do what the entries say. Members of one group come together.
func changesFor(entries []entry) (changes []*changesv1.Change) {
	type members struct {
		group string
		until time.Time
	}
	open := map[members]*accessv1.AddGroupMembersRequest{}
	for _, e := range entries {
		who := cli.Holder(e.principal)
		switch key := (members{e.group, e.until}); {
		case e.parent != "" || e.name != "":
			changes = append(changes, e.linkChange())
		case e.revoked:
			changes = append(changes, &changesv1.Change{Until: inRequest(e.until), Change: &changesv1.Change_Revoke{
				Revoke: &permissionsv1.RevokeUserPermissionsAndRolesOnResourceRequest{
					UserId: who.GetPrincipalId(), Everyone: who.GetEveryone(), ResourceUri: e.resource, Roles: list(e.role), Permissions: list(e.permission),
				},
			}})
		case e.resource != "":
			changes = append(changes, &changesv1.Change{Until: inRequest(e.until), Change: &changesv1.Change_Grant{
				Grant: &permissionsv1.GrantUserPermissionsAndRolesOnResourceRequest{
					UserId: who.GetPrincipalId(), Everyone: who.GetEveryone(), ResourceUri: e.resource, Roles: list(e.role), Permissions: list(e.permission),
				},
			}})
		default:
			if open[key] == nil || len(open[key].Members) == maxMembers {
				open[key] = &accessv1.AddGroupMembersRequest{Name: e.group}
				changes = append(changes, &changesv1.Change{Until: inRequest(e.until), Change: &changesv1.Change_AddMembers{AddMembers: open[key]}})
			}
			open[key].Members = append(open[key].Members, e.principal)
		}
	}
	return changes
}

// linkChange returns the change for a link or a display name.
func (e entry) linkChange() *changesv1.Change {
	switch {
	case e.parent != "" && e.revoked:
		return &changesv1.Change{Change: &changesv1.Change_UnlinkResource{
			UnlinkResource: &changesv1.UnlinkResourceRequest{ResourceUri: e.resource, ParentUri: e.parent},
		}}
	case e.parent != "":
		return &changesv1.Change{Change: &changesv1.Change_LinkResource{
			LinkResource: &changesv1.LinkResourceRequest{ResourceUri: e.resource, ParentUri: e.parent},
		}}
	case e.revoked:
		e.name = ""
	}
	return &changesv1.Change{Change: &changesv1.Change_SetDisplayName{
		SetDisplayName: &changesv1.SetDisplayNameRequest{ResourceUri: e.resource, DisplayName: e.name},
	}}
}

func list(name string) []string {
	if name == "" {
		return nil
	}
	return []string{name}
}

func inRequest(t time.Time) *string {
	if t.IsZero() {
		return nil
	}
	return new(t.Format(time.RFC3339Nano))
}
