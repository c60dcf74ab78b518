package dbsync

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	mappingsv1 "github.com/remit-io/remit/proto/mappings/v1"
)

func (e *endpoints) newListCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "list",
		Short: "List the mappings of a project",
		Long: `Lists the mappings that feed a project, each with the state that its relay has last reported. Unlike
remit sync status, it needs no database.`,
		Example: `  remit sync list
  remit sync list --project staging -o json`,
		Args: cli.ExactArgs(),
		RunE: api.Dialled(e.Connection, mappingsv1.NewMappingsServiceClient, func(cmd *cobra.Command, client mappingsv1.MappingsServiceClient, _ []string) error {
			listed, err := client.ListMappings(cmd.Context(), &mappingsv1.ListMappingsRequest{ProjectName: e.Project})
			if err != nil {
				return err
			}
			return e.Print(cmd, listed, func() error { return cli.WriteLines(cmd, describeMappings(listed.Mappings)) })
		}),
	}
}

func describeMappings(all []*mappingsv1.Mapping) (lines []string) {
	if len(all) == 0 {
		return []string{"the project has no mapping"}
	}
	for _, m := range all {
		line := cmp.Or(cli.Printable(m.Name), "(no name)") + ": " + strings.ToLower(strings.ReplaceAll(m.State.String(), "_", " "))
		if m.Report != nil {
			line += fmt.Sprintf(", %.0f s behind, %s, reported at %s",
				m.Report.LagSeconds, cli.Count(int(m.Report.Bad), "bad row"), m.ReportedAt.AsTime().Format(time.RFC3339))
		}
		if m.Redirects > 0 {
			line += ", " + cli.Count(int(m.Redirects), "redirect") + " to migrate"
		}
		lines = append(lines, line, "  "+describeLagBound(m))
		for _, problem := range m.Report.GetProblems() {
			lines = append(lines, "  "+cli.Printable(problem))
		}
	}
	return lines
}
