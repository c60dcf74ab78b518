package access

import (
	"cmp"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/client/checkflags"
	"github.com/remit-io/remit/internal/client/namecheck"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
)

// NewWhereCommand returns the command that lists where a principal has a permission.
func NewWhereCommand(c *api.Connection) *cobra.Command {
	var (
		asked question
		list  api.Listing
		below cli.Resource
		known exceptions
		table listFilter
	)
	cmd := &cobra.Command{
		Use:   "where PRINCIPAL [PERMISSION]",
		Short: "List the resources that a principal can access",
		Long: `Lists the resources on which a principal has a permission, including through groups, and the grants
that provide it. The result is the shortest list that describes this access exactly: the principal
has the permission on each listed resource and everything below it, and nowhere else. A * matches
any one path segment. The EXCEPT column lists the resources that are excluded because they are
closed, or because the principal is stopped there.

Without PERMISSION, it lists all resources on which the principal has any permission.

Requires permission to read grants, which the viewer admin role has.` + checkflags.Text + `

A resource that inherits access through links is listed under its own path. --parent CHILD=PARENT
supplies a link that remit does not store.` + listFilterText,
		Example: `  remit where usr_123
  remit where usr_123 document.read
  remit where usr_123 document.read --below /project/456
  remit where --everyone
  remit where user:7 issue.read --type issue --sql postgres
  remit where user:7 issue.read --type issue --below /ws/1 --fixed team_id=3
  remit where user:7 issue.read --type issue --below /ws/1 --store qdrant --field id=metadata.issue_id
  remit where usr_123 document.read --resource '/doc/{id:int}' --parent '/folder/{folder_id:int}' --sql postgres`,
		Args: asked.args(cli.LastOptional, "PERMISSION"),
		RunE: api.Dialled(c, accessv1.NewAccessServiceClient, func(cmd *cobra.Command, client accessv1.AccessServiceClient, args []string) error {
			permission := ""
			if args = asked.take(args); len(args) > 0 {
				permission = args[0]
			}
			isFilter, err := table.isWanted(cmd, permission)
			if err != nil {
				return err
			}
			if bare := asked.Parents.WithoutChild(); len(bare) > 0 && !isFilter {
				if templateColumn.MatchString(bare[0]) {
					return cli.Usagef("--parent %s is a template, which requires --resource, such as '/doc/{id:int}'", cli.Name(bare[0]))
				}
				return cli.Usagef("--parent %s has no child: this command takes CHILD=PARENT", cli.Name(bare[0]))
			}
			if below == "" {
				c.TenantFlag = "--below"
			}
			principal, everyone, acting := asked.who()
			if isFilter {
				if err := table.takeType(c, cmd, list.Freshness, &asked); err != nil {
					return err
				}
				response, err := client.GetListFilter(cmd.Context(), &accessv1.GetListFilterRequest{
					ProjectName: c.Project, PrincipalId: principal, Everyone: everyone, Acting: acting, Groups: asked.Groups, Values: asked.Values,
					Permission: permission, Below: string(below), Consistency: list.Consistency, Token: list.Token,
					ResourceTemplate: table.resource, ParentTemplates: asked.Parents, ValueTemplates: table.columns, FixedColumns: table.fixed.Values,
					SearchIndex: table.searchIndex(cmd),
				})
				if err != nil {
					return err
				}
				table.warn(cmd, asked.Values)
				return table.print(c, cmd, response)
			}
			all, err := api.Collect(cmd.Context(), &list, client.ListResources, &accessv1.ListResourcesRequest{
				ProjectName: c.Project, PrincipalId: principal, Everyone: everyone, Acting: acting, Groups: asked.Groups, Values: asked.Values,
				Permission: permission, Below: c.Resource(cmp.Or(string(below), "/")), IncludeSources: true, AcceptClosedResources: known.accepted(c),
				AcceptPagedClosedResources: true, Parents: asked.Parents,
			})
			if err != nil {
				return err
			}
			all.ClosedResources = cli.Distinct(all.ClosedResources)
			return c.Print(cmd, all, func() error {
				if all.GetRedacted() {
					cmd.PrintErrln("note: THROUGH omits access through " + api.Unreadable + ". No resource is omitted.")
				}
				noteRowTypes(c, cmd, permission)
				nothing := fmt.Sprintf("%s on %s or below it", asked.lacks(anyIfNone(permission)), cli.Name(cmp.Or(string(below), "/")))
				if all.GetDependsOnParents() {
					nothing += ", unless a request's parents meet a requirement"
					cmd.PrintErrln("note: the list omits grants whose requirements only the parents of a request can meet: " +
						"add --parent CHILD=PARENT, or see them with remit grants.")
				}
				if len(all.GetHolders()) == 0 {
					defer namecheck.HintAtAlike(c, cmd, asked.principal, string(below))
				}
				return api.Table[*accessv1.Holder]{
					Header:  []string{"RESOURCE", "[EXCEPT]", "THROUGH"},
					Nothing: nothing + ".",
					Row:     func(h *accessv1.Holder) []string { return holderRow(c, h, all.GetClosedResources()) },
				}.Print(cmd, all.GetHolders())
			})
		}),
	}
	c.AddFlags(cmd)
	asked.addFlags(c, cmd, "list the resources for an anonymous user instead of PRINCIPAL")
	if !c.Admin {
		table.addFlags(cmd, &asked.Parents)
	}
	cmd.Flags().Var(&below, "below", "list only this resource and those below it")
	known.addFlag(cmd, "closed_resources, which includes stopped resources")
	list.AddFlags(cmd)
	c.AddAllowStaleFlag(cmd)
	return cmd
}
