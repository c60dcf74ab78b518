package dbsync

import (
	"unicode/utf8"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/spf13/cobra"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/client/checkflags"
	"github.com/remit-io/remit/internal/client/namecheck"
	"github.com/remit-io/remit/internal/relay"
	"github.com/remit-io/remit/internal/relay/remote"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

// whyOptions are the arguments and flags of remit sync why.
type whyOptions struct {
	*endpoints
	checkflags.Flags
	principal string
	everyone  bool
	// check has the permission and the resource, or nothing.
	check []string
}

func (e *endpoints) newWhyCommand() *cobra.Command {
	o := &whyOptions{endpoints: e}
	cmd := &cobra.Command{
		Use:   "why PRINCIPAL [PERMISSION RESOURCE]",
		Short: "Show which rows give a principal access",
		Long: `Traces a principal's access back to the mapped rows that give it, and prints each row's table and key.

With a permission and a resource, it shows the grants, memberships and links that allow that check, or
the cause of the denial and the row behind a restriction. Otherwise it lists the grants, memberships and
stops that name the principal.

Describe the check with the flags of remit check: --row, --parent, --value, --group, --as and --everyone.
Until all columns of the resource's row are given, a denial says which ones it depends on.`,
		Example: `  remit sync why user:dana doc.read /ws/1/doc/7
  remit sync why user:dana issue.read /ws/1/issue/123 --row team_id=4 --row reporter_id=
  remit sync why user:dana`,
		Args: o.takeArgs,
		RunE: e.withDatabase(func(cmd *cobra.Command, db *pgxpool.Pool, args []string) error {
			return e.Run(func(cmd *cobra.Command, _ permissionsv1.PermissionsServiceClient, _ []string) error {
				return o.run(cmd, db)
			})(cmd, args)
		}),
	}
	cmd.Flags().BoolVar(&o.everyone, "everyone", false, "check an anonymous user instead of PRINCIPAL")
	o.AddTo(e.Connection, cmd)
	o.Row.AddFlag(e.Connection, cmd)
	e.AddAllowStaleFlag(cmd)
	return cmd
}

func (o *whyOptions) takeArgs(_ *cobra.Command, args []string) error {
	if o.everyone {
		if len(args) != 2 {
			return cli.Usagef("--everyone replaces PRINCIPAL: expected a permission and a resource")
		}
		o.check = args
		return nil
	}
	if len(args) != 1 && len(args) != 3 || args[0] == "" {
		return cli.Usagef("expected a principal, and optionally a permission and a resource")
	}
	if !utf8.ValidString(args[0]) {
		return cli.Usagef("invalid principal %q: expected UTF-8", args[0])
	}
	o.principal = args[0]
	o.check = args[1:]
	describesCheck := o.Row.IsGiven() || o.Flags.Actor != "" || len(o.Groups)+len(o.Values)+len(o.Parents) > 0
	if describesCheck && len(o.check) == 0 {
		return cli.Usagef("--row, --parent, --value, --group and --as describe a check: add a permission and a resource")
	}
	return nil
}

func (o *whyOptions) run(cmd *cobra.Command, db *pgxpool.Pool) error {
	tracer, err := relay.NewTracer(cmd.Context(), o.tables(db), &remote.Project{Conn: o.Node(), Name: o.Project})
	if err != nil {
		return err
	}
	var p *relay.Provenance
	if len(o.check) == 0 {
		p, err = tracer.OfPrincipal(cmd.Context(), o.principal)
	} else {
		p, err = o.traceCheck(cmd, tracer, o.check[0], o.check[1])
	}
	if err != nil {
		return err
	}
	return o.say(cmd, p, describeProvenance(p, o.principal)...)
}

func (o *whyOptions) traceCheck(cmd *cobra.Command, tracer *relay.Tracer, permission, resource string) (*relay.Provenance, error) {
	fresh := api.Freshness{Consistency: permissionsv1.Consistency_FULLY_CONSISTENT}
	if err := o.Row.Bind(o.Connection, cmd, fresh, resource, &o.Parents, &o.Values); err != nil {
		return nil, err
	}
	request := &accessv1.ExplainRequest{
		ProjectName: o.Project, Permission: permission, ResourceUri: resource, Consistency: fresh.Consistency,
		Groups: o.Groups, Values: o.Values, Parents: o.Parents,
	}
	request.PrincipalId, request.Everyone, request.Acting = o.Who(o.principal, o.everyone)
	explained, err := o.Access().Explain(cmd.Context(), request)
	if err != nil {
		return nil, err
	}
	namecheck.WarnOfMisfit(cmd, explained.GetTypeError().GetMessage())
	p, err := tracer.OfCheck(cmd.Context(), request, explained)
	if err != nil {
		return nil, err
	}
	if missing := o.Row.Missing(o.Connection, cmd, resource, explained.GetOmitted()); missing.Exist() {
		p.DependsOn = missing.String()
	}
	return p, nil
}

func describeProvenance(p *relay.Provenance, principal string) (lines []string) {
	switch {
	case p.Allowed == nil && len(p.Records) == 0:
		lines = append(lines, "no row names "+cli.Name(principal))
	case p.Allowed == nil:
	case *p.Allowed:
		lines = append(lines, "allowed")
	default:
		lines = append(lines, "denied")
	}
	if p.Cause != nil {
		lines = append(lines, "  "+cli.Printable(p.Cause.Message))
	}
	if p.DependsOn != "" {
		lines = append(lines, "  this "+p.DependsOn)
	}
	for _, r := range p.Records {
		lines = append(lines, cli.Printable(r.Record))
		if r.IsOfRequest {
			lines = append(lines, "  from the request")
		} else if len(r.Rows) == 0 {
			lines = append(lines, "  from no row of this mapping")
		}
		for _, row := range r.Rows {
			lines = append(lines, cli.Printable("  from row "+row.Key+" of "+row.Table))
		}
	}
	if p.IsIncomplete {
		lines = append(lines, "and more")
	}
	for _, warning := range p.Warnings {
		lines = append(lines, "warning: "+warning)
	}
	return lines
}
