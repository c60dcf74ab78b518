package dbsync

import (
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/relay"
)

func (e *endpoints) newWhyCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "why PRINCIPAL [PERMISSION RESOURCE]",
		Short: "Show which rows give a principal access",
		Long: `Traces a principal's access back to the mapped rows that give it, and prints each row's table and key.

With a permission and a resource, it shows the grants, memberships and links that allow that check, or the
restriction that denies it. Otherwise it lists the grants, memberships and stops that name the principal.`,
		Example: `  remit sync why user:dana doc.read /ws/1/doc/7
  remit sync why user:dana`,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) != 1 && len(args) != 3 || args[0] == "" {
				return cli.Usagef("expected a principal, and optionally a permission and a resource")
			}
			if !utf8.ValidString(args[0]) {
				return cli.Usagef("invalid principal %q: expected UTF-8", args[0])
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			return e.withRemit(func(cmd *cobra.Command, t *target) error { return e.why(cmd, t, args) })(cmd, args)
		},
	}
	e.AddAllowStaleFlag(cmd)
	return cmd
}

func (e *endpoints) why(cmd *cobra.Command, t *target, args []string) error {
	ctx := cmd.Context()
	if err := findProject(ctx, t.project); err != nil {
		return err
	}
	tracer, err := relay.NewTracer(ctx, t.tables, t.project)
	if err != nil {
		return err
	}
	var p *relay.Provenance
	if len(args) == 1 {
		p, err = tracer.OfPrincipal(ctx, args[0])
	} else {
		p, err = tracer.OfCheck(ctx, args[0], args[1], args[2])
	}
	if err != nil {
		return err
	}
	return e.say(cmd, p, describeProvenance(p, args[0])...)
}

func describeProvenance(p *relay.Provenance, principal string) (lines []string) {
	switch {
	case p.Allowed == nil && len(p.Records) == 0:
		lines = append(lines, "no row names "+cli.Name(principal))
	case p.Allowed == nil:
	case *p.Allowed:
		lines = append(lines, "allowed")
	case len(p.Records) == 0:
		lines = append(lines, "denied, but not by a restriction: remit check --explain shows why")
	default:
		lines = append(lines, "denied")
	}
	for _, r := range p.Records {
		lines = append(lines, cli.Printable(r.Record))
		if len(r.Rows) == 0 {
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
