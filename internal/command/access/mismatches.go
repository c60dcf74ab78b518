package access

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/client/sources"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	usagev1 "github.com/remit-io/remit/proto/usage/v1"
)

// NewMismatchesCommand returns the command that says where remit answers otherwise than the system before it.
func NewMismatchesCommand(c *api.Connection) *cobra.Command {
	var (
		since cli.Moment
		each  bool
	)
	cmd := &cobra.Command{
		Use:   "mismatches",
		Short: "List checks where remit and your previous system disagree",
		Long: `Lists the checks where remit and another system disagree, and why. Your applications report the
other system's decision in the expected field of each check. Checks with the same cause are grouped
into one row.

The list covers the last 31 days. Mismatches that the current grants resolve are omitted, so the
list shrinks as you fix them.

The exit code is 0 if all compared checks agree and 1 if there are mismatches. It is 2 if the result
is unknown, because nothing was compared or some of the data is missing.`,
		Example: `  remit mismatches
  remit mismatches --since 2h
  remit mismatches --each -o json`,
		Args: cli.ExactArgs(),
	}
	c.AddFlags(cmd)
	cmd.Flags().Var(&since, "since", "include only checks since this time, such as 7d or 2026-12-01")
	cmd.Flags().BoolVar(&each, "each", false, "list individual checks instead of grouping them by cause")
	cmd.RunE = api.Dialled(c, usagev1.NewUsageServiceClient, func(cmd *cobra.Command, client usagev1.UsageServiceClient, _ []string) error {
		answer, err := client.GetMismatches(cmd.Context(), &usagev1.GetMismatchesRequest{ProjectName: c.Project, Since: since.Time, Each: each})
		if err != nil {
			return err
		}
		api.WarnOfMissingNodes(cmd, answer, "comparisons", "is unreachable or has left the cluster")
		if until := answer.GetIncompleteUntil(); until != nil {
			cmd.PrintErrf("warning: mismatches before %s may be missing: a node ran out of space for them, or shut down unexpectedly\n", cli.Instant(until))
		}
		if err := c.Print(cmd, answer, func() error { return printMismatches(c, cmd, answer) }); err != nil {
			return err
		}
		return agreement(answer)
	})
	return cmd
}

// agreement is nil if it is sure that both systems answer the same.
func agreement(answer *usagev1.GetMismatchesResponse) error {
	switch {
	case len(answer.GetMismatches())+len(answer.GetChecks()) > 0 || answer.GetMore():
		return cli.ErrMismatches
	case answer.GetCompared() == 0:
		return &cli.Failure{Message: "no checks were compared", Hint: "send your previous system's decision in the expected field of each check"}
	case len(answer.GetMissingNodes()) > 0 || answer.GetIncompleteUntil() != nil:
		return &cli.Failure{Message: "no mismatches were found, but some comparisons are missing", Hint: api.GapHint(answer)}
	}
	return nil
}

func printMismatches(c *api.Connection, cmd *cobra.Command, answer *usagev1.GetMismatchesResponse) error {
	header, rows := []string{"CHECKS", "PERMISSION", "EXPECTED", "WHY", "FOR EXAMPLE"}, [][]string(nil)
	for _, m := range answer.GetMismatches() {
		example := m.GetExamples()[0]
		text := cli.Principal(example, cli.Name) + " on " + cli.Name(c.Shown(example.GetResourceUris()[0]))
		if supplied := suppliedParents(example); len(supplied) == 1 {
			text += " with parent " + cli.Name(supplied[0])
		} else if len(supplied) > 1 {
			text += " with parents " + cli.NameList(supplied)
		}
		rows = append(rows, []string{strconv.FormatInt(m.GetCount(), 10), cli.Cell(m.GetPermission()), word(m.GetExpected()), cause(c, m), text})
	}
	if len(answer.GetChecks()) > 0 {
		header = []string{"CHECKS", "PRINCIPAL", "PERMISSIONS", "RESOURCES", "EXPECTED", "LAST"}
	}
	hasParents := slices.ContainsFunc(answer.GetChecks(), func(check *usagev1.ComparedCheck) bool { return len(check.GetParents()) > 0 })
	if hasParents {
		header = append(header, "PARENTS")
	}
	for _, check := range answer.GetChecks() {
		resources := cli.Map(check.GetResourceUris(), c.Shown)
		row := []string{strconv.FormatInt(check.GetCount(), 10), cli.Principal(check, cli.Cell), cli.CellList(check.GetPermissions()),
			cli.CellList(resources), word(check.GetExpected()), cli.Instant(check.GetLastTime())}
		if hasParents {
			row = append(row, cli.CellList(suppliedParents(check)))
		}
		rows = append(rows, row)
	}
	if len(rows) > 0 {
		if err := cli.WriteTable(cmd.OutOrStdout(), header, rows); err != nil {
			return err
		}
	}
	if answer.GetMore() {
		cmd.PrintErrln("More results are available.")
	}
	if answer.GetCompared() > 0 {
		cmd.PrintErrf("%d of %s disagreed since %s.", answer.GetDiffered(), cli.Count(int(answer.GetCompared()), "check"), cli.Instant(answer.GetSince()))
		if answer.GetResolved() > 0 {
			cmd.PrintErrf(" With the current grants, %d of them would agree.", answer.GetResolved())
		}
		cmd.PrintErrln()
	}
	return nil
}

// suppliedParents returns the parents of a check as values of --parent, so that the check can be repeated.
func suppliedParents(check *usagev1.ComparedCheck) (values []string) {
	for _, link := range check.GetParents() {
		if child := link.GetResourceUri(); child == "" || slices.Equal(check.GetResourceUris(), []string{child}) {
			values = append(values, link.GetParentUri())
		} else {
			values = append(values, child+"="+link.GetParentUri())
		}
	}
	return values
}

// word says what a check came to.
func word(allowed bool) string {
	if allowed {
		return "allowed"
	}
	return "denied"
}

// cause says why remit answers what it does.
func cause(c *api.Connection, m *usagev1.Mismatch) string {
	if m.GetClosedResource() != "" {
		return cli.Name(c.Shown(m.GetClosedResource())) + " is closed"
	}
	on := cli.Name(c.Shown(cmp.Or(m.GetResourceUri(), "/")))
	switch m.GetDenialReason() {
	case accessv1.DenialReason_NO_SUCH_PERMISSION:
		return "no such permission"
	case accessv1.DenialReason_HOLDS_NOTHING:
		return "the principal has no grants"
	case accessv1.DenialReason_STOPPED_ON_RESOURCE:
		return "a stop applies on " + on
	case accessv1.DenialReason_REQUIREMENT_NOT_MET:
		return "a requirement is not met on " + on
	case accessv1.DenialReason_LINK_LIMITED:
		return "the limit of a link blocks it on " + on
	case accessv1.DenialReason_DENIAL_REASON_UNSPECIFIED:
		if m.GetSource() != nil {
			return sources.Describe(c, m.GetSource())
		}
	}
	return "not granted on " + on
}
