package organisation

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"

	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
)

// NewLimitsCommand returns the command for the limits of calls.
func NewLimitsCommand(c *api.Connection) *cobra.Command {
	var (
		of     organisationv1.GetRateLimitsRequest
		values [3]rateLimit
	)
	cmd := &cobra.Command{
		Use:   "limits",
		Short: "Show or change API rate limits",
		Long: `Shows the rate limits, in requests per minute for each API key on each node. By default, the command
applies to the cluster's limits; --organisation or --key-id selects those of an organisation or key.
Each of the other flags changes one limit, to a number, unlimited or inherit. A key inherits from
its organisation, and an organisation inherits from the cluster.

In a new cluster, the limits apply to the organisations that you create. The initial organisation
has no limits until you set them with --organisation.

Requires a cluster key. That key's own cluster management requests are never rate limited.`,
		Example: `  remit limits
  remit limits --checks unlimited
  remit limits --key-id 0f8fad5b-d9cb-469f-a165-70867728950e --checks 100000 --bulk inherit`,
		Args: cli.ExactArgs(),
	}
	c.AddNodeFlags(cmd)
	c.AddReasonFlags(cmd)
	flags := cmd.Flags()
	flags.StringVar(&of.OrganisationId, "organisation", "", "show or change the limits of the organisation with this `id`")
	flags.StringVar(&of.KeyId, "key-id", "", "show or change the limits of the API key with this `id`")
	cmd.MarkFlagsMutuallyExclusive("organisation", "key-id")
	names := [...]string{"checks", "management", "bulk"}
	for i, usage := range [...]string{"checks and list filters per minute", "other requests per minute", "searches, imports and transactions per minute"} {
		flags.Var(&values[i], names[i], usage)
	}
	cmd.RunE = c.RunOrganisation(api.RestartOnConflict(func(cmd *cobra.Command, client organisationv1.OrganisationServiceClient, _ []string) error {
		of.Consistency = organisationv1.Consistency_FULLY_CONSISTENT
		present, err := client.GetRateLimits(cmd.Context(), &of)
		if err != nil {
			return err
		}
		limits, changed := present.GetLimits(), false
		for i, to := range [...]*int32{&limits.Checks, &limits.Management, &limits.Bulk} {
			if flags.Changed(names[i]) {
				*to, changed = int32(values[i]), true
			}
		}
		if changed && of.OrganisationId == "" && of.KeyId == "" {
			// A cluster can be without limits, and has nobody to inherit them from.
			limits = &organisationv1.RateLimits{
				Checks: cmp.Or(limits.Checks, unlimited), Management: cmp.Or(limits.Management, unlimited), Bulk: cmp.Or(limits.Bulk, unlimited),
			}
		}
		if changed {
			request := &organisationv1.UpdateRateLimitsRequest{
				OrganisationId: of.OrganisationId, KeyId: of.KeyId, Limits: limits, UnchangedSince: present.GetToken(),
			}
			if _, err := client.UpdateRateLimits(cmd.Context(), request); err != nil {
				return err
			}
			if present, err = client.GetRateLimits(cmd.Context(), &of); err != nil {
				return err
			}
		}
		return c.Print(cmd, present, func() error { return printRateLimits(cmd, present.GetLimits(), present.GetApplied()) })
	}))
	return cmd
}

func printRateLimits(cmd *cobra.Command, set, applied *organisationv1.RateLimits) error {
	row := func(name string, set, applied int32) []string {
		if set == 0 && applied > 0 {
			return []string{name, fmt.Sprint(applied, " (inherited)")}
		}
		return []string{name, cli.Limit(applied)}
	}
	return cli.WriteTable(cmd.OutOrStdout(), []string{"", "CALLS IN A MINUTE"}, [][]string{
		row("Checks", set.GetChecks(), applied.GetChecks()),
		row("Management", set.GetManagement(), applied.GetManagement()),
		row("Bulk", set.GetBulk(), applied.GetBulk()),
	})
}

// A rateLimit is the value of a flag: a number, unlimited or inherit.
type rateLimit int32

const unlimited = -1

// Set reads it.
func (l *rateLimit) Set(text string) error {
	switch text {
	case "unlimited":
		*l = unlimited
		return nil
	case "inherit":
		*l = 0
		return nil
	}
	n, err := strconv.ParseInt(text, 10, 32)
	if err != nil || n < 1 {
		return errors.New("must be a positive number of requests, unlimited or inherit")
	}
	*l = rateLimit(n)
	return nil
}

// String is for the help: there is no default to show.
func (l *rateLimit) String() string { return "" }

// Type names the value in the help.
func (l *rateLimit) Type() string { return "limit" }
