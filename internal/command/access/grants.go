package access

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/spf13/cobra"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/client/namecheck"
	"github.com/remit-io/remit/internal/client/sources"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

// NewGrantsCommand returns the command that lists the grants of a principal.
func NewGrantsCommand(c *api.Connection) *cobra.Command {
	var (
		list      api.Listing
		on, below cli.Resource
		inherited bool
		ending    cli.End
		who       subject
	)
	cmd := &cobra.Command{
		Use:        "grants PRINCIPAL",
		SuggestFor: []string{"assignments"},
		Short:      "List a principal's grants",
		Long: `Lists the roles and permissions granted to a principal, by resource.

--on shows only the grants on exactly that resource. Add --inherited to include grants on its
ancestors and linked parents. --below lists the grants on a resource and everything below it.

Access through groups is not listed, and requirements and stops are not applied. Use remit where to
see a principal's effective access.

--ending lists the grants, memberships, links and API keys that expire by a given time, for all
principals, soonest first.

An empty --project lists grants in all projects that your key can read.`,
		Example: `  remit grants usr_123
  remit grants usr_123 --on /project/456/documents
  remit grants usr_123 --on /project/456/documents/789 --inherited
  remit grants usr_123 --below /project/456
  remit grants --ending 7d`,
		Args: func(cmd *cobra.Command, args []string) error {
			switch isEnding := cmd.Flags().Changed("ending"); {
			case isEnding && len(args) > 0:
				return cli.Usagef("--ending covers all principals: omit %s", cli.Name(args[0]))
			case isEnding && who.everyone:
				return cli.Usagef("--ending covers all principals: omit --everyone")
			case isEnding:
				return nil
			}
			return who.args(cli.ExactArgs)(cmd, args)
		},
		RunE: c.RunAnyProject(func(cmd *cobra.Command, client permissionsv1.PermissionsServiceClient, args []string) error {
			if !ending.IsZero() {
				if on != "" || below != "" {
					return cli.Usagef("--ending covers all resources and cannot be combined with --on or --below")
				}
				return api.OfProject(c, func(cmd *cobra.Command, client accessv1.AccessServiceClient, _ []string) error {
					return listEndings(c, cmd, client, ending, &list)
				})(cmd, c.Access(), nil)
			}
			who.take(args)
			if c.Output != cli.AsJSON && c.Project != "" && c.Project != api.AdminProject && !who.everyone {
				defer noteGroups(c, cmd, who.principal)
			}
			switch {
			case on != "" && below != "":
				return cli.Usagef("--on cannot be combined with --below")
			case on != "" && list.Cursor != "":
				return cli.Usagef("--cursor cannot be combined with --on, whose output is not paginated")
			case on != "" && c.Project == "":
				return cli.Usagef("--project must not be empty with --on, which covers a single project")
			case on != "":
				return grantsOn(c, cmd, client, &who, c.Resource(string(on)), inherited, list.Freshness)
			case inherited:
				return cli.Usagef("--inherited requires --on")
			case below == "":
				c.TenantFlag = "--below"
			}
			return allGrants(c, cmd, client, &who, c.Resource(string(below)), &list)
		}),
	}
	c.AddFlags(cmd)
	who.addFlag(c, cmd, "list the grants to everyone, including anonymous users, instead of PRINCIPAL's")
	cmd.Flags().Var(&on, "on", "show only grants on exactly this resource")
	cmd.Flags().Var(&below, "below", "list only grants on this resource and below it")
	ending.AddFlag(cmd, "ending", "without PRINCIPAL, list everything that expires by this time")
	cmd.Flags().BoolVar(&inherited, "inherited", false, "with --on, include grants inherited from ancestors and through links")
	list.AddFlags(cmd)
	return cmd
}

var grantHeader = []string{"RESOURCE", "ROLES", "PERMISSIONS", "[UNTIL]"}

func grantRow(r *rights) []string {
	return []string{cli.Cell(string(r.on)), cli.CellList(r.roles), cli.CellList(r.permissions), r.until()}
}

func allGrants(c *api.Connection, cmd *cobra.Command, client permissionsv1.PermissionsServiceClient, who *subject, below string, list *api.Listing) error {
	all, err := api.Collect(cmd.Context(), list, client.GetAllAssignmentsForPrincipal, &permissionsv1.GetAllAssignmentsForPrincipalRequest{
		ProjectName: c.Project,
		PrincipalId: who.principal,
		Everyone:    who.everyone,
		Below:       below,
	})
	if err != nil {
		return err
	}
	return c.Print(cmd, all, func() error {
		defer noteStops(c, cmd, who, below, list.Freshness)
		table := api.Table[*permissionsv1.Assignment]{
			Header: grantHeader, Nothing: fmt.Sprintf("%s has no grants.", who),
			Row: func(a *permissionsv1.Assignment) []string { return grantRow(granted(a)) },
		}
		if below != "" {
			table.Nothing = fmt.Sprintf("%s has no grants on %s or below it. Inherited grants are not listed: %s shows effective access.",
				who, cli.Name(below), c.Command("where", who.names(), who.flags()...))
		}
		if c.Project == "" {
			table.Header = append([]string{"PROJECT"}, grantHeader...)
			table.Row = func(a *permissionsv1.Assignment) []string {
				return append([]string{a.GetProjectName()}, grantRow(granted(a))...)
			}
		}
		if len(all.GetAssignments()) == 0 {
			defer namecheck.HintAtAlike(c, cmd, who.principal, below)
		}
		return table.Print(cmd, all.GetAssignments())
	})
}

func grantsOn(c *api.Connection, cmd *cobra.Command, client permissionsv1.PermissionsServiceClient, who *subject, uri string, inherited bool, fresh api.Freshness) error {
	held, err := client.GetUserPermissionsAndRolesOnResource(cmd.Context(), &permissionsv1.GetUserPermissionsAndRolesOnResourceRequest{
		ProjectName:      c.Project,
		UserId:           who.principal,
		Everyone:         who.everyone,
		ResourceUri:      uri,
		IncludeInherited: inherited,
		Stored:           new(true),
		Consistency:      fresh.Consistency,
		Token:            fresh.Token,
	})
	if err != nil {
		return err
	}
	return c.Print(cmd, held, func() error {
		defer noteStops(c, cmd, who, uri, fresh)
		roles, err := roleNames(c, cmd, client, held.GetRoles(), held.GetToken())
		if err != nil {
			return err
		}
		all, where := bySource(held, roles), "on exactly "+cli.Name(uri)
		if inherited {
			where = "on " + cli.Name(uri) + " or its ancestors"
		}
		if len(all) == 0 {
			defer namecheck.HintAtAlike(c, cmd, who.principal, uri)
		}
		return api.Table[*rights]{Header: grantHeader, Row: grantRow, Nothing: fmt.Sprintf("%s has no grants %s.", who, where)}.Print(cmd, all)
	})
}

// noteStops names the stops that keep listed grants from applying. Without a resource, it omits those of everyone, which would be those of
// all tenants.
func noteStops(c *api.Connection, cmd *cobra.Command, who *subject, uri string, fresh api.Freshness) {
	holders := []cli.Holder{cli.Holder(cli.HolderOf(who))}
	if uri != "" {
		holders = append(holders, fsm.Everyone)
	}
	if c.Project != "" {
		sources.ReadStops(c, cmd, fresh, cmp.Or(uri, "/"), holders...).Note(c, cmd, "is")
	}
}

// roleNames asks for the names of roles. It returns the id of a role that does not exist any
// more, or that the key may not see.
func roleNames(c *api.Connection, cmd *cobra.Command, client permissionsv1.PermissionsServiceClient, ids []string, token string) ([]string, error) {
	names := make([]string, len(ids))
	for i, id := range ids {
		request := &permissionsv1.GetRoleRequest{ProjectName: c.Project, Id: id}
		if token != "" {
			request.Consistency, request.Token = permissionsv1.Consistency_AT_LEAST_AS_FRESH, token
		}
		role, err := client.GetRole(cmd.Context(), request)
		switch status.Code(err) {
		case codes.OK:
			names[i] = role.GetName()
		case codes.NotFound, codes.PermissionDenied:
			names[i] = id
		default:
			return nil, err
		}
	}
	return names, nil
}

// bySource returns what was granted on each resource: first on the one that was asked for,
// then on those above it.
func bySource(held *permissionsv1.GetUserPermissionsAndRolesOnResourceResponse, ownRoles []string) []*rights {
	var all []*rights
	at := func(uri string) *rights {
		i := slices.IndexFunc(all, func(r *rights) bool { return string(r.on) == uri })
		if i < 0 {
			i, all = len(all), append(all, &rights{on: cli.Resource(uri)})
		}
		return all[i]
	}
	if len(ownRoles)+len(held.GetPermissions()) > 0 {
		own := at(held.GetResourceUri())
		own.roles, own.permissions = ownRoles, held.GetPermissions()
		for i, name := range ownRoles {
			own.ends = append(own.ends, end{name, held.GetUntil()[held.GetRoles()[i]]})
		}
		for _, name := range held.GetPermissions() {
			own.ends = append(own.ends, end{name, held.GetUntil()[name]})
		}
	}
	for _, r := range held.GetInheritedRoles() {
		from := at(r.GetInheritedFrom())
		from.roles = append(from.roles, r.GetRole().GetName())
		from.ends = append(from.ends, end{r.GetRole().GetName(), r.GetRole().GetUntil()})
	}
	for _, p := range held.GetInheritedPermissions() {
		from := at(p.GetInheritedFrom())
		from.permissions = append(from.permissions, p.GetPermission().GetName())
		from.ends = append(from.ends, end{p.GetPermission().GetName(), p.GetPermission().GetUntil()})
	}
	return all
}
