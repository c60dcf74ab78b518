package dbsync

import (
	"cmp"
	"strings"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/mapping"
	"github.com/remit-io/remit/internal/planner"
)

const maxDifferencesShown = 50

// mappedKinds are the kinds of records that a mapping can yield, in the order of a summary.
var mappedKinds = []planner.Kind{
	planner.Grant, planner.Group, planner.Membership, planner.Link, planner.Role, planner.Closed, planner.Stopped, planner.StoppedOn,
	planner.DisplayName, planner.PrincipalName,
}

func printDifferences(cmd *cobra.Command, all mapping.Differences) error {
	if len(all) > maxDifferencesShown && !cli.WantsDetails(cmd) {
		return cli.WriteLines(cmd, all.Lines(false))
	}
	var rows [][]string
	for _, d := range all {
		expiry := cmp.Or(d.Until, d.Stored).String()
		if d.Action == planner.Shorten || d.Action == planner.Extend {
			expiry = cmp.Or(d.Stored.String(), "never") + " -> " + cmp.Or(d.Until.String(), "never")
		}
		rows = append(rows, []string{string(d.Action), d.Kind.Noun(), mapping.Describe(d), expiry})
	}
	return cli.WriteTable(cmd.OutOrStdout(), []string{"ACTION", "KIND", "RECORD", "EXPIRES"}, rows)
}

// summarize counts differences by action and kind.
func summarize(differences []*planner.Difference) string {
	var parts []string
	for _, action := range planner.Actions {
		counts := map[planner.Kind]int{}
		for _, d := range differences {
			if d.Action == action {
				counts[d.Kind]++
			}
		}
		var kinds []string
		for _, kind := range mappedKinds {
			switch count := counts[kind]; {
			case count == 0:
			case kind == planner.StoppedOn:
				kinds = append(kinds, "access on resources ("+cli.Count(count, "stop")+")")
			case kind.IsRestriction(): // the action says the rest, as in "close 1 resource"
				kinds = append(kinds, cli.Count(count, kind.String()))
			default:
				kinds = append(kinds, cli.Count(count, kind.Noun()))
			}
		}
		if len(kinds) > 0 {
			parts = append(parts, string(action)+" "+strings.Join(kinds, ", "))
		}
	}
	return strings.Join(parts, "; ")
}
