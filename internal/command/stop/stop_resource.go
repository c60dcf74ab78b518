package stop

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/client/namecheck"
	"github.com/remit-io/remit/internal/client/sources"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

// resourceStop has the flags that make remit stop and remit start apply to one resource. They reject empty values, so that an unset shell
// variable cannot widen either.
type resourceStop struct {
	on          cli.Resource
	everyone    bool
	permissions cli.PermissionNames
}

func (r *resourceStop) addFlags(cmd *cobra.Command, on string) {
	cmd.Flags().Var(&r.on, "on", on)
	cmd.Flags().BoolVar(&r.everyone, "everyone", false, "with --on, "+cmd.Name()+" everyone, including anonymous users, instead of PRINCIPAL")
	cmd.Flags().Var(&r.permissions, "permission", "with --on, "+cmd.Name()+" only this `permission`; can be repeated")
}

// checkArgs accepts a principal, unless --everyone replaces it. A list needs neither.
func (r *resourceStop) checkArgs(cmd *cobra.Command, args []string, isList bool) error {
	switch {
	case r.on == "" && (r.everyone || len(r.permissions) > 0):
		return cli.Usagef("--everyone and --permission require --on: specify a resource, such as /ws/1")
	case r.everyone && len(args) > 0:
		return cli.Usagef("--everyone replaces PRINCIPAL: omit %s", cli.Name(args[0]))
	case isList && r.on == "" && len(args) > 0:
		return cli.Usagef("unexpected argument %q: to list a principal's stops on resources, add --on /", args[0])
	case isList && len(r.permissions) > 1:
		return cli.Usagef("--list takes only one --permission")
	case r.everyone, isList && len(args) == 0:
		return nil
	}
	return cli.ExactArgs("PRINCIPAL")(cmd, args)
}

// named returns the stop that the command line names.
func (r *resourceStop) named(args []string) *accessv1.ResourceStop {
	s := &accessv1.ResourceStop{Everyone: r.everyone, ResourceUri: string(r.on), Permissions: r.permissions}
	if len(args) > 0 {
		s.PrincipalId = args[0]
	}
	return s
}

func stopOnResource(c *api.Connection, cmd *cobra.Command, s *accessv1.ResourceStop, preview *api.Preview, confirm *cli.Confirmation) error {
	if mistake := cli.MistakenForEveryone(s.PrincipalId); mistake != "" {
		return cli.Usagef("%s: use --everyone instead", mistake)
	}
	if err := namecheck.RejectListOfPaths(s.ResourceUri); err != nil {
		return err
	}
	request := &accessv1.StopOnResourceRequest{PrincipalId: s.PrincipalId, Everyone: s.Everyone, ResourceUri: s.ResourceUri, Permissions: s.Permissions}
	preview.Deed = "stop " + sources.Stopped(s)
	change := &changesv1.Change{Change: &changesv1.Change_StopOnResource{StopOnResource: request}}
	who := suspect{principal: s.PrincipalId}
	if done, err := preview.Try(c, cmd, change); done || err != nil {
		if err == nil {
			who.hintIfUnknown(c, cmd)
			warnOfMistakes(c, cmd, s)
		}
		return err
	}
	askedAboutName, err := who.confirm(c, cmd, preview, confirm)
	if err != nil {
		return err
	}
	request.ProjectName = c.Project
	receipt, err := c.Access().StopOnResource(cmd.Context(), request)
	if err != nil {
		return err
	}
	defer warnOfMistakes(c, cmd, s) // afterwards, so that its lookups do not delay the stop
	if !askedAboutName {
		defer who.hintIfUnknown(c, cmd)
	}
	return c.Print(cmd, receipt, func() error {
		defer warnOfRemaining(cmd, s, receipt)
		if receipt.Changed != nil && !*receipt.Changed {
			return printReceipt(cmd, cli.Principal(s, cli.Name)+" was already stopped "+sources.StopExtent(s), receipt)
		}
		return printReceipt(cmd, "stopped "+sources.Stopped(s), receipt)
	})
}

// warnOfMistakes warns of a stop that may deny less than was meant.
func warnOfMistakes(c *api.Connection, cmd *cobra.Command, s *accessv1.ResourceStop) {
	namecheck.WarnOfMisfitPath(c, cmd, s.ResourceUri)
	uri, err := index.ParseURI(s.ResourceUri)
	if err != nil || len(s.Permissions) == 0 {
		return
	}
	ctx, cancel := api.Aside(cmd.Context())
	defer cancel()
	if escaping := sources.ReadRules(ctx, c).Escaping(s.Permissions, uri); len(escaping) > 0 {
		cmd.PrintErrf("warning: this stop does not deny %s, whose requirement is checked above %s: to deny that too, name it with --permission\n",
			sources.FirstNames(escaping), cli.Name(uri))
	}
}

// warnOfRemaining names the resources that are linked into a stopped one, and that its principal still reaches another way.
func warnOfRemaining(cmd *cobra.Command, s *accessv1.ResourceStop, receipt *accessv1.StopOnResourceResponse) {
	remaining, who := receipt.GetRemaining(), cli.Name(s.PrincipalId)
	if s.Everyone {
		who = "somebody"
	}
	for _, r := range remaining[:min(len(remaining), sources.MaxShown)] {
		permissions := cli.NameList(r.Permissions[:min(len(r.Permissions), sources.MaxShown)])
		if more := len(r.Permissions) - sources.MaxShown; more > 0 {
			permissions += fmt.Sprintf(" and %d more", more)
		}
		cmd.PrintErrf("warning: %s still has %s on %s by another route\n", who, permissions, cli.Name(r.GetResourceUri()))
	}
	if receipt.GetMoreRemaining() || len(remaining) > sources.MaxShown {
		cmd.PrintErrf("note: more access may remain on resources that are linked into %s: remit where lists all of a principal's access\n", cli.Name(s.ResourceUri))
	}
}

func startOnResource(c *api.Connection, cmd *cobra.Command, s *accessv1.ResourceStop, keepLimited bool, preview *api.Preview) error {
	request := &accessv1.StartOnResourceRequest{PrincipalId: s.PrincipalId, Everyone: s.Everyone, ResourceUri: s.ResourceUri, Permissions: s.Permissions}
	request.KeepLimited = keepLimited
	preview.Deed = "start " + sources.Stopped(s)
	if done, err := preview.Only(c, cmd, &changesv1.Change{Change: &changesv1.Change_StartOnResource{StartOnResource: request}}); done || err != nil {
		return err
	}
	request.ProjectName = c.Project
	who := cli.Holder(cli.HolderOf(s))
	var before sources.Stops
	if len(s.Permissions) == 0 && !keepLimited { // which also lifts the stops of single permissions
		before = sources.ReadStops(c, cmd, api.Freshness{Consistency: permissionsv1.Consistency_FULLY_CONSISTENT}, s.ResourceUri, who)
	}
	started, err := c.Access().StartOnResource(cmd.Context(), request)
	if err != nil {
		return err
	}
	left := sources.ReadStops(c, cmd, seeing(started.GetToken()), s.ResourceUri, who, fsm.Everyone)
	defer left.Note(c, cmd, "is still")
	for _, stop := range before.Applying().Within().All {
		if len(stop.Permissions) > 0 {
			cmd.PrintErrf("note: this lifted the stop of %s\n", sources.Stopped(stop))
		}
	}
	inProject := !s.Everyone && isStoppedInProject(c, cmd, s)
	if inProject {
		defer cmd.PrintErrf("note: %s is still stopped in the whole project, or deactivated by its identity provider\n", who)
	}
	switch {
	case started.Changed != nil && !*started.Changed:
		return c.Say(cmd, started, "%s has no stop %s: nothing changed", who, sources.StopExtent(s))
	case inProject || left.Err != nil || len(left.Applying().All) > 0:
		return c.Say(cmd, started, "lifted the stop of %s", sources.Stopped(s))
	}
	return c.Say(cmd, started, "started %s: grants apply there again", sources.Stopped(s))
}

// seeing is the freshness of a read that sees a write.
func seeing(token string) api.Freshness {
	return api.Freshness{Consistency: permissionsv1.Consistency_AT_LEAST_AS_FRESH, Token: token}
}

// isStoppedInProject reports whether the principal of a stop is known to be stopped everywhere. Its stored grants say so even to a tenant's
// key, and without reading a whole list.
func isStoppedInProject(c *api.Connection, cmd *cobra.Command, s *accessv1.ResourceStop) bool {
	ctx, cancel := api.Aside(cmd.Context())
	defer cancel()
	stored, _ := api.Collect(ctx, api.First(1), c.Access().ListResources, &accessv1.ListResourcesRequest{
		ProjectName: c.Project, PrincipalId: s.PrincipalId, Below: s.ResourceUri, Stored: true, AcceptLimitedLinks: new(true),
	})
	if holders := stored.GetHolders(); len(holders) > 0 {
		return holders[0].GetStopped()
	}
	all, _ := api.Collect(ctx, api.All(), c.Access().ListStoppedPrincipals, &accessv1.ListStoppedPrincipalsRequest{ProjectName: c.Project})
	return slices.Contains(all.GetPrincipalIds(), s.PrincipalId)
}

// noteResourceStops names the stops on resources that a stop or start in the whole project has left alone.
func (s suspect) noteResourceStops(c *api.Connection, cmd *cobra.Command, token, verb string) {
	if !fsm.IsKeyPrincipal(s.principal) {
		sources.ReadStops(c, cmd, seeing(token), "/", cli.Holder(s.principal)).Note(c, cmd, verb)
	}
}

func listResourceStops(c *api.Connection, cmd *cobra.Command, s *accessv1.ResourceStop) error {
	request := &accessv1.ListResourceStopsRequest{
		ProjectName: c.Project, ResourceUri: s.ResourceUri, IncludeAbove: true, PrincipalId: s.PrincipalId, Everyone: s.Everyone,
	}
	nothing := "No stops"
	if s.Everyone || s.PrincipalId != "" {
		nothing += " of " + cli.Principal(s, cli.Name)
	}
	if len(s.Permissions) > 0 {
		request.Permission = s.Permissions[0]
		nothing += " that name " + cli.Name(request.Permission)
	}
	return api.List(c, cmd, api.All(), c.Access().ListResourceStops, request, api.Table[*accessv1.ResourceStop]{
		Header:  []string{"RESOURCE", "PRINCIPAL", "PERMISSIONS"},
		Nothing: nothing + " on " + cli.Name(s.ResourceUri) + ", above it or below it.",
		Row: func(s *accessv1.ResourceStop) []string {
			return []string{cli.Cell(s.GetResourceUri()), cli.Principal(s, cli.Cell), cmp.Or(cli.CellList(s.GetPermissions()), "(all)")}
		},
	})
}
