package group

import (
	"cmp"
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/cmd/remit/api"
	"github.com/remit-io/remit/cmd/remit/cli"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
)

func newListCommand(c *api.Connection) *cobra.Command {
	var (
		list   api.Listing
		member string
		scope  api.ScopeFlag
	)
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List groups",
		Long: `Lists the unscoped groups, or with --member all groups that a principal belongs to.

--scope lists only the scoped groups on and below a resource. --scope / lists all scoped groups.`,
		Example: `  remit group list
  remit group list --member anna
  remit group list --scope /ws/1`,
		Args: cli.ExactArgs(),
		RunE: api.Dialled(c, accessv1.NewAccessServiceClient, func(cmd *cobra.Command, client accessv1.AccessServiceClient, _ []string) error {
			if scope != "" {
				return listScoped(c, cmd, client, &list, scope, member)
			}
			c.TenantFlag = "--scope"
			all, err := api.Collect(cmd.Context(), &list, client.ListGroups, &accessv1.ListGroupsRequest{
				ProjectName: c.Project, Member: member,
			})
			if err != nil {
				return err
			}
			if member != "" {
				return list.Show(c, cmd, all, groupTable(all.GetGroups(), cli.Name(member)+" is not in any group."))
			}
			nothing, note := list.NoteScoped(c, cmd, "group", func(ctx context.Context, scope string) (bool, error) {
				first, err := api.Collect(ctx, api.First(1), client.ListScopedGroups, &accessv1.ListScopedGroupsRequest{ProjectName: c.Project, Scope: scope})
				return len(first.GetGroups()) > 0, err
			})
			defer note()
			nothing = cmp.Or(nothing, "No groups yet. Create one: "+c.Command("group create", []string{"engineering"}))
			return list.Show(c, cmd, all, groupTable(all.GetGroups(), nothing))
		}),
	}
	cmd.Flags().StringVar(&member, "member", "", "list only groups that this `principal` belongs to")
	scope.Add(c, cmd, "list the scoped groups on and below this resource; / lists all of them")
	list.AddFlags(cmd)
	return cmd
}

func listScoped(c *api.Connection, cmd *cobra.Command, client accessv1.AccessServiceClient, list *api.Listing, scope api.ScopeFlag, member string) error {
	all, err := api.Collect(cmd.Context(), list, client.ListScopedGroups, &accessv1.ListScopedGroupsRequest{
		ProjectName: c.Project, Scope: string(scope), Member: member,
	})
	if err != nil {
		return err
	}
	nothing := fmt.Sprintf("No groups are scoped on %s or below it. Create one: %s",
		cli.Name(string(scope)), c.Command("group create", []string{"engineering"}, "--scope", scope.Example()))
	if member != "" {
		nothing = fmt.Sprintf("%s is not in any group that is scoped on %s or below it.", cli.Name(member), cli.Name(string(scope)))
	}
	return list.Show(c, cmd, all, groupTable(all.GetGroups(), nothing))
}

func groupTable(groups []*accessv1.Group, nothing string) api.List {
	l := api.List{Header: []string{"GROUP", "DESCRIPTION"}, Nothing: nothing}
	for _, g := range groups {
		l.Until = append(l.Until, cli.Until(g.GetUntil()))
		l.Rows = append(l.Rows, []string{cli.Cell(g.GetName()), g.GetDescription()})
	}
	return l
}
