package access

import (
	"cmp"
	"context"
	"errors"
	"strings"

	"github.com/spf13/cobra"
	"google.golang.org/grpc/codes"

	"github.com/remit-io/remit/cmd/remit/api"
	"github.com/remit-io/remit/cmd/remit/cli"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/proto/reason"
)

// addGroupFlag adds the flag that names more groups of a principal.
func addGroupFlag(cmd *cobra.Command, groups *[]string) {
	cmd.Flags().Var((*groupNames)(groups), "group", "additional `group` that the principal belongs to, such as engineering; can be repeated")
}

// GroupName returns the whole name of a group. It begins with group: and the user may leave that out.
func GroupName(name string) string { return groupPrefix + strings.TrimPrefix(name, groupPrefix) }

const groupPrefix = "group:"

// groupNames are the values of a flag that names groups.
type groupNames []string

func (g *groupNames) String() string { return strings.Join(*g, ", ") }

func (g *groupNames) Type() string { return "stringArray" }

func (g *groupNames) Set(name string) error {
	if name == "" {
		return errors.New("must not be empty")
	}
	*g = append(*g, GroupName(name))
	return nil
}

// accessOf is a client of the access service, for a command that has dialled.
func accessOf(c *api.Connection) accessv1.AccessServiceClient {
	return accessv1.NewAccessServiceClient(c.Node())
}

// groupsOf names groups that a principal is in, as far as the key may see.
func groupsOf(c *api.Connection, cmd *cobra.Command, principal string) []string {
	ctx, cancel := api.Aside(cmd.Context())
	defer cancel()
	in, _ := accessOf(c).ListGroups(ctx, &accessv1.ListGroupsRequest{ProjectName: c.Project, Member: principal})
	return cli.Names(in.GetGroups())
}

// noteGroups says on stderr which groups a principal is in: what they have is not among its own grants.
func noteGroups(c *api.Connection, cmd *cobra.Command, principal string) {
	if names := groupsOf(c, cmd, principal); len(names) > 0 {
		cmd.PrintErrf("note: %s is in %s, and also has access through groups: %s shows it\n",
			cli.Name(principal), cli.NameList(names), c.Command("where", []string{principal}))
	}
}

// isMember reports whether a principal is in a group, as far as the key may see.
func isMember(ctx context.Context, c *api.Connection, principal string) bool {
	if c.Project == api.AdminProject {
		return false
	}
	in, _ := api.Collect(ctx, api.First(1), accessOf(c).ListGroups, &accessv1.ListGroupsRequest{ProjectName: c.Project, Member: principal})
	return len(in.GetGroups()) > 0
}

// WarnOfGroup warns if a new grant or member may be meant for a group, and is not. On is the resource of the grant, or the scope of the
// group that gets the member.
func WarnOfGroup(c *api.Connection, cmd *cobra.Command, principal, on string) {
	ctx, cancel := api.Aside(cmd.Context())
	defer cancel()
	_, err := accessOf(c).GetGroup(ctx, &accessv1.GetGroupRequest{ProjectName: c.Project, Name: GroupName(principal)})
	found, err := cli.Exists(err)
	warning := ""
	if err == nil {
		warning = groupWarning(ctx, c, principal, found)
	}
	if strings.HasPrefix(principal, groupPrefix) && !found && (warning != "" || api.IsDenied(err)) {
		if meant := c.FullNames(ctx, principal, on); len(meant) > 0 {
			warning = cmp.Or(warning, "this key is not allowed to see whether "+cli.Name(principal)+" exists") + "; " + api.DidYouMean(meant)
		}
	}
	warn(cmd, warning)
}

// scopeOfGroup returns the scope of a principal, or "" if it has none. A name that ends with a scope is taken at its word, unless the
// node shows an unscoped group of that name.
func scopeOfGroup(ctx context.Context, c *api.Connection, principal string) string {
	scope := api.ScopeInName(principal)
	if scope == "" || !strings.HasPrefix(principal, groupPrefix) {
		return ""
	}
	if got, err := accessOf(c).GetGroup(ctx, &accessv1.GetGroupRequest{ProjectName: c.Project, Name: principal}); err == nil {
		return got.GetGroup().GetScope()
	}
	return scope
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
	answer, err := accessOf(c).BatchCheck(cmd.Context(), batch)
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
