package access

import (
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/client/checkflags"
	"github.com/remit-io/remit/internal/client/namecheck"
	"github.com/remit-io/remit/internal/client/sources"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
)

const prefixUsage = "list only the principals whose ID starts with this `text`, such as user:"

// NewWhoCommand returns the command that lists who has a permission.
func NewWhoCommand(c *api.Connection) *cobra.Command {
	var (
		list    api.Listing
		request accessv1.ListHoldersRequest
		on      cli.Resource
		asIs    bool
		given   checkflags.Row
		known   exceptions
		stops   exceptions // a script that has --exceptions may be older than these
	)
	cmd := &cobra.Command{
		Use:   "who [PERMISSION]",
		Short: "List the principals that can access a resource",
		Long: `Lists the principals that have a permission on a resource, and the grants that provide it. This
includes direct, inherited and wildcard grants, links, roles and groups. Without PERMISSION, it lists
the principals that have any permission. Grants to everyone appear as one row. The EXCEPT column
lists what a row excludes: closed resources, and who is stopped where.

A principal is listed only if it also meets the permission's requirements. The list is exact for
stored memberships, and a note says if others may have access through groups sent with a request.

A conditional role is listed with its conditions. It applies only to checks whose values satisfy
them. With --value, it is listed only for the principals that satisfy them with those values. A grant
to everyone that requires "is not principal" excludes anonymous users, so only a list without --value
has a row for it.

--below includes principals that have access only below the resource. --groups lists groups instead
of expanding them to their members. --prefix limits the list to one kind of principal, and keeps the
row for everyone.

Requires permission to read grants, which the viewer admin role has.` + checkflags.ParentText + checkflags.RowText,
		Example: `  remit who document.read --on /project/456
  remit who document.write --on /project/456 --value author=anna
  remit who issue.read --on /ws/1/issue/123 --row team_id=4 --row confidential=false
  remit who --on /payroll --below --prefix user:`,
		Args: cli.AtMostOneArg,
		RunE: api.Dialled(c, accessv1.NewAccessServiceClient, func(cmd *cobra.Command, client accessv1.AccessServiceClient, args []string) error {
			if on == "" {
				return cli.Usagef("--on is required: specify a resource")
			}
			if len(args) > 0 {
				request.Permission = args[0]
			}
			request.ProjectName, request.ResourceUri = c.Project, c.Resource(string(on))
			if err := given.Bind(c, cmd, list.Freshness, request.ResourceUri, (*checkflags.Parents)(&request.Parents), (*checkflags.Values)(&request.Values)); err != nil {
				return err
			}
			request.ExpandGroups = !asIs
			request.AcceptClosedResources, request.IncludeConditional = known.accepted(c), known.accepted(c) && len(request.Values) == 0 && !given.HasNullValue(request.ResourceUri)
			request.AcceptPagedClosedResources, request.AcceptStops = true, stops.accepted(c)
			all, err := api.Collect(cmd.Context(), &list, client.ListHolders, &request)
			if err != nil {
				return err
			}
			if all.GetPrincipalPrefix() != request.PrincipalPrefix {
				return api.ErrOlderNode
			}
			all.UnresolvedGroups, all.ClosedResources = cli.Distinct(all.UnresolvedGroups), cli.Distinct(all.ClosedResources)
			nobody := "Nobody"
			if all.GetRedacted() { // also with JSON, since a script may be older than that field
				nobody = "Nobody that you can see"
				cmd.PrintErrln("note: others may have access through " + api.Unreadable + ".")
			}
			if all.PartialGroups = cli.Distinct(all.PartialGroups); all.GetIncomplete() {
				nobody = "Nobody that remit knows of"
				cmd.PrintErrf("note: the list is incomplete: members of %s may have access too, if they meet the other requirements.\n", sources.FirstNames(all.PartialGroups))
			}
			namecheck.WarnOfMisfit(cmd, all.GetTypeError().GetMessage())
			omitted := proto.CloneOf(all.GetOmitted())
			if omitted != nil && request.IncludeConditional { // the rows have the conditions on them
				omitted.RequestValues = nil
			}
			if d := given.Missing(c, cmd, request.ResourceUri, omitted); d.Exist() {
				if !all.GetRedacted() {
					nobody = "Nobody that remit knows of"
				}
				cmd.PrintErrf("note: others may have access. The list %s\n", d)
			}
			if all.RowTypes = cli.Distinct(all.RowTypes); len(all.RowTypes) > 0 {
				nobody = "Nobody that remit knows of"
				cmd.PrintErrf("note: others may have access to resources of type %s, which depends on their rows: "+
					"ask about one with --row, or list a tenant's members with remit people.\n", sources.FirstNames(all.RowTypes))
			} else if all.GetDependsOnParents() {
				nobody = "Nobody that remit knows of"
				cmd.PrintErrln("note: if your checks send parents, others may meet the requirements through those.")
			}
			return c.Print(cmd, all, func() error {
				names := c.PeekAtPrincipalNames(cmd.Context(), cli.Map(all.GetHolders(), (*accessv1.Holder).GetPrincipalId)...)
				if request.PrincipalPrefix != "" {
					nobody += " with the prefix " + cli.Name(request.PrincipalPrefix)
				}
				nothing := fmt.Sprintf("%s has %s on %s.", nobody, anyIfNone(request.Permission), cli.Name(string(on)))
				if !request.IncludeBelow {
					nothing += " Use --below to include the resources below it."
				}
				noteUnresolved(c, cmd, all.GetUnresolvedGroups())
				if len(all.GetHolders()) == 0 {
					defer namecheck.HintAtAlike(c, cmd, string(on))
				}
				return api.Table[*accessv1.Holder]{
					Header: []string{"PRINCIPAL", "[NAME]", "RESOURCE", "[EXCEPT]", "THROUGH"}, Nothing: nothing,
					Row: func(h *accessv1.Holder) []string {
						return append([]string{cli.Principal(h, cli.Cell), nameCell(names[h.GetPrincipalId()])}, holderRow(c, h, all.GetClosedResources())...)
					},
				}.Print(cmd, all.GetHolders())
			})
		}),
	}
	c.AddFlags(cmd)
	cmd.Flags().Var(&on, "on", "resource path, such as /project/456")
	cmd.Flags().BoolVar(&request.IncludeBelow, "below", false, "include principals that have access only below the resource")
	cmd.Flags().StringVar(&request.PrincipalPrefix, "prefix", "", prefixUsage)
	cmd.Flags().BoolVar(&asIs, "groups", false, "list groups instead of their members")
	cmd.Flags().Var((*checkflags.Values)(&request.Values), "value", "context `value` for role conditions, such as author=anna; can be repeated")
	(*checkflags.Parents)(&request.Parents).AddFlag(c, cmd)
	given.AddFlag(c, cmd)
	known.addFlag(cmd, "closed_resources and conditions")
	cmd.Flags().BoolVar(&stops.inJSON, "stop-exceptions", false, "with -o json, accept holders that stops limit; your script must then handle their exceptions")
	list.AddFlags(cmd)
	c.AddAllowStaleFlag(cmd)
	return cmd
}

// noteUnresolved says of which groups remit knows no members, and who has their rights all the same.
func noteUnresolved(c *api.Connection, cmd *cobra.Command, groups []string) {
	ctx, cancel := api.Aside(cmd.Context())
	defer cancel()
	var hidden, ofProviders, others, tenants []string
	if len(groups) > 0 {
		tenants = c.Tenants(ctx)
	}
	for _, group := range groups {
		scope := api.ScopeInName(group)
		if len(tenants) > 0 && !slices.ContainsFunc(tenants, func(tenant string) bool { return scope != "" && api.IsBelow(scope, tenant) }) {
			hidden = append(hidden, group)
		} else if provider, _ := c.ProviderOf(ctx, group); provider != "" {
			ofProviders = append(ofProviders, group)
		} else {
			others = append(others, group)
		}
	}
	if len(hidden) > 0 {
		cmd.PrintErrln("note: you are not allowed to see the members of " + cli.NameList(hidden) + ", who also have this access.")
	}
	if len(others) > 0 {
		cmd.PrintErrln("note: remit stores no members of " + cli.NameList(others) + ". A principal gets this access when an application names the group in a check.")
	}
	if len(ofProviders) > 0 {
		cmd.PrintErrln("note: only the identity provider knows the members of " + cli.NameList(ofProviders) + ". Use remit login scim to provision its groups.")
	}
}

// anyIfNone names the permission that a question is about.
func anyIfNone(permission string) string {
	if permission == "" {
		return "any permission"
	}
	return cli.Name(permission)
}

// holderRow has the cells RESOURCE, EXCEPT and THROUGH.
func holderRow(c *api.Connection, h *accessv1.Holder, closed []string) []string {
	return []string{cli.Cell(c.Shown(h.GetResourceUri())), exceptCell(c, h, closed), sources.Through(c, h)}
}
