package access

import (
	"github.com/spf13/cobra"
	"google.golang.org/grpc/codes"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/proto/reason"
)

// groupsOf names groups that a principal is in, as far as the key may see.
func groupsOf(c *api.Connection, cmd *cobra.Command, principal string) []string {
	ctx, cancel := api.Aside(cmd.Context())
	defer cancel()
	in, _ := c.Access().ListGroups(ctx, &accessv1.ListGroupsRequest{ProjectName: c.Project, Member: principal})
	return cli.Names(in.GetGroups())
}

// noteGroups says on stderr which groups a principal is in: what they have is not among its own grants.
func noteGroups(c *api.Connection, cmd *cobra.Command, principal string) {
	if names := groupsOf(c, cmd, principal); len(names) > 0 {
		cmd.PrintErrf("note: %s is in %s, and also has access through groups: %s shows it\n",
			cli.Name(principal), cli.NameList(names), c.Command("where", []string{principal}))
	}
}

// checkInGroups decides a check for a principal that is in more groups. The published call cannot name them.
func checkInGroups(c *api.Connection, cmd *cobra.Command, groups []string, asked *permissionsv1.CheckPermissionRequest) (*permissionsv1.CheckPermissionResponse, error) {
	decision := &permissionsv1.CheckPermissionResponse{Passed: true}
	batch := &accessv1.BatchCheckRequest{ProjectName: c.Project, Consistency: asked.Consistency, Token: asked.Token}
	for _, uri := range asked.ResourceUris {
		for _, permission := range asked.Permissions {
			batch.Checks = append(batch.Checks, &accessv1.Question{
				PrincipalId: asked.PrincipalId, Everyone: asked.Everyone, Acting: asked.Acting, Groups: groups, Values: asked.Values,
				Permission: permission, ResourceUri: uri, Expected: asked.Expected, Parents: asked.Parents,
			})
		}
	}
	answer, err := c.Access().BatchCheck(cmd.Context(), batch)
	if err != nil {
		return nil, err
	}
	decision.Token = answer.GetToken()
	for i, uri := range asked.ResourceUris {
		missing := &permissionsv1.MissingPermission{ResourceUri: uri}
		for j, permission := range asked.Permissions {
			result := answer.GetResults()[i*len(asked.Permissions)+j]
			if wrong := result.GetError(); wrong != nil {
				return nil, reason.Error(codes.Code(wrong.GetCode()), wrong.GetReason(), wrong.GetMessage(), wrong.GetMetadata())
			}
			if !result.GetAllowed() {
				missing.MissingPermissions = append(missing.MissingPermissions, permission)
			}
		}
		if len(missing.MissingPermissions) > 0 {
			decision.Passed, decision.MissingPermissions = false, append(decision.MissingPermissions, missing)
		}
	}
	return decision, nil
}
