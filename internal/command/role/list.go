package role

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

// shownPermissions is how many of a role's permissions a list of roles shows.
const shownPermissions = 5

// NewListCommand returns the command that lists roles.
func NewListCommand(c *api.Connection) *cobra.Command {
	var (
		list  = api.Listing{Searched: "role name"}
		scope api.ScopeFlag
	)
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List the roles in a project",
		Long: `Lists the unscoped roles in a project, sorted by name, with some of each role's permissions. To see
all permissions, use -o json or remit role get.

--scope lists the scoped roles on and below a resource instead, sorted by scope. --scope / lists all
scoped roles.`,
		Example: `  remit role list
  remit role list --search editor
  remit role list --scope /ws/1
  remit role list --limit 1000 -o json`,
		Args: cli.ExactArgs(),
		RunE: c.Run(func(cmd *cobra.Command, client permissionsv1.PermissionsServiceClient, _ []string) error {
			listScoped := c.Access().ListScopedRoles
			if scope != "" {
				request := &accessv1.ListScopedRolesRequest{ProjectName: c.Project, Scope: string(scope)}
				return api.List(c, cmd, &list, listScoped, request, roleTable(fmt.Sprintf("No roles are scoped on %s or below it. Create one: %s",
					cli.Name(string(scope)), c.Command("role create", []string{"reviewer"}, "--scope", scope.Example()))))
			}
			c.TenantFlag = "--scope"
			all, err := api.Collect(cmd.Context(), &list, client.ListRoles, &permissionsv1.ListRolesRequest{ProjectName: c.Project})
			if err != nil {
				return err
			}
			nothing, note := list.NoteScoped(c, cmd, "role", func(ctx context.Context, scope string) (bool, error) {
				first, err := api.Collect(ctx, api.First(1), listScoped, &accessv1.ListScopedRolesRequest{ProjectName: c.Project, Scope: scope})
				return len(first.GetRoles()) > 0, err
			})
			defer note()
			nothing = cmp.Or(nothing, "No roles yet. Create one: "+c.Command("role create", []string{"document_editor"}, "--permission", "document.read"))
			return roleTable(nothing).Show(c, cmd, &list, all, all.GetRoles())
		}),
	}
	list.AddFlags(cmd)
	scope.Add(c, cmd, "list the scoped roles on and below this resource; / lists all of them")
	return cmd
}

func roleTable(nothing string) api.Table[*permissionsv1.Role] {
	return api.Table[*permissionsv1.Role]{Header: []string{"NAME", "PERMISSIONS", "DESCRIPTION", "[DEPLOYMENT]"}, Row: roleRow, Nothing: nothing}
}

func roleRow(r *permissionsv1.Role) []string {
	names := cli.Names(r.GetPermissions())
	permissions := strings.Join(names[:min(len(names), shownPermissions)], ", ")
	if len(names) > shownPermissions {
		permissions += fmt.Sprintf(" and %d more", len(names)-shownPermissions)
	}
	if n := len(r.GetIncludedRoles().GetConditionalPermissions()); n > 0 {
		permissions = strings.TrimSpace(fmt.Sprintf("%s (+%d conditional)", permissions, n))
	}
	if conditions := quotedConditions(r); len(conditions) > 0 {
		permissions += " if " + strings.Join(conditions, " and ")
	}
	return []string{cli.Cell(r.GetName()), permissions, r.GetDescription(), r.GetDeployment()}
}
