package dbsync

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	mappingsv1 "github.com/remit-io/remit/proto/mappings/v1"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
)

func (e *endpoints) newMaxLagCommand() *cobra.Command {
	var name string
	cmd := &cobra.Command{
		Use:   "max-lag DURATION",
		Short: "Set how long checks continue while no relay makes progress",
		Long: `Sets the lag bound of a mapping, which is two minutes by default. Once no relay has made progress for that
long, the project's checks and lists fail, unless they come from an authorizer. Until then, they can
allow access that the database has revoked.

The bound can be from 5s to 720h. The command needs no database and no relay, and applies at once, so a
higher bound also lets checks continue during an outage. remit sync list shows the current bound.`,
		Example: `  remit sync max-lag 30s
  remit sync max-lag 1h --name billing`,
		Args: cli.ExactArgs("DURATION"),
	}
	cmd.Flags().StringVar(&name, "name", "", "`name` of the mapping, if the project has several")
	cmd.RunE = api.Dialled(e.Connection, mappingsv1.NewMappingsServiceClient, func(cmd *cobra.Command, client mappingsv1.MappingsServiceClient, args []string) error {
		seconds, err := parseMaxLag(args[0])
		if err != nil {
			return err
		}
		if !cmd.Flags().Changed("name") {
			name, err = onlyMapping(cmd.Context(), client, e.Project)
		}
		if err != nil {
			return err
		}
		resp, err := client.SetMaxLag(cmd.Context(), &mappingsv1.SetMaxLagRequest{ProjectName: e.Project, Name: name, MaxLagSeconds: seconds})
		if err != nil {
			return err
		}
		return e.Print(cmd, resp, func() error { return cli.WriteLines(cmd, []string{"the lag bound is now " + formatSeconds(seconds)}) })
	})
	return cmd
}

func parseMaxLag(text string) (seconds int32, err error) {
	bound, err := time.ParseDuration(text)
	isInRange := bound >= fsm.MinMaxLagSeconds*time.Second && bound <= fsm.MaxMaxLagSeconds*time.Second
	if err != nil || !isInRange || bound%time.Second != 0 {
		return 0, cli.Usagef("invalid lag bound %q: expected whole seconds from 5s to 720h, such as 30s or 10m", text)
	}
	return int32(bound / time.Second), nil
}

// onlyMapping returns its name.
func onlyMapping(ctx context.Context, client mappingsv1.MappingsServiceClient, project string) (string, error) {
	listed, err := client.ListMappings(ctx, &mappingsv1.ListMappingsRequest{ProjectName: project, Consistency: organisationv1.Consistency_FULLY_CONSISTENT})
	switch {
	case err != nil:
		return "", err
	case len(listed.Mappings) == 0:
		return "", &cli.Failure{Message: "the project has no mapping", Hint: "check --project, or run remit deploy first"}
	case len(listed.Mappings) > 1:
		return "", cli.Usagef(`the project has several mappings: pass --name with one that remit sync list shows, or with "" for the one without a name`)
	}
	return listed.Mappings[0].Name, nil
}

func describeLagBound(m *mappingsv1.Mapping) string {
	bound := formatSeconds(m.MaxLagSeconds)
	switch {
	case m.Stale:
		return fmt.Sprintf("stale: no relay has made progress for over %s, so checks fail unless they come from an authorizer", bound)
	case m.Bounded:
		return "lag bound: " + bound
	default:
		return "lag bound: does not apply until a relay reports its progress"
	}
}

func formatSeconds(seconds int32) string { return (time.Duration(seconds) * time.Second).String() }
