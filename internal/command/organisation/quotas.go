package organisation

import (
	"strconv"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"

	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
)

func newQuotasCommand(c *api.Connection) *cobra.Command {
	var (
		grants, keys, projects uint64
		bytes                  cli.Size
	)
	cmd := &cobra.Command{
		Use:   "quotas ID",
		Short: "Show or change an organisation's quotas",
		Long: `Shows an organisation's quotas and current usage. Each flag changes one quota, and 0 restores the
default. You can set a quota below current usage; the organisation then cannot add more until it is
back under the quota.

Requires a cluster key.`,
		Example: `  remit organisation quotas 6f1f4b0e-3c1a-4a65-9d2c-0c7f0f6f2d11
  remit organisation quotas 6f1f4b0e-3c1a-4a65-9d2c-0c7f0f6f2d11 --bytes 2GiB --keys 500`,
		Args: cli.ExactArgs("ID"),
	}
	c.AddReasonFlags(cmd)
	flags := cmd.Flags()
	flags.Uint64Var(&grants, "grants", 0, "maximum number of grants")
	flags.Var(&bytes, "bytes", "maximum memory per node, such as 2GiB")
	flags.Uint64Var(&keys, "keys", 0, "maximum number of valid API keys")
	flags.Uint64Var(&projects, "projects", 0, "maximum number of projects")
	cmd.RunE = c.RunOrganisation(api.RestartOnConflict(func(cmd *cobra.Command, client organisationv1.OrganisationServiceClient, args []string) error {
		present, err := client.GetQuotas(cmd.Context(), &organisationv1.GetQuotasRequest{Id: args[0], Consistency: organisationv1.Consistency_FULLY_CONSISTENT})
		if err != nil {
			return err
		}
		request, changed := &organisationv1.UpdateQuotasRequest{Id: args[0], UnchangedSince: present.GetToken()}, false
		for _, quota := range []struct {
			flag           string
			to             *int64
			given, present int64
		}{
			{"grants", &request.Grants, int64(grants), present.GetQuotas().GetGrants()},
			{"bytes", &request.Bytes, int64(bytes), present.GetQuotas().GetBytes()},
			{"keys", &request.Keys, int64(keys), present.GetQuotas().GetKeys()},
			{"projects", &request.Projects, int64(projects), present.GetQuotas().GetProjects()},
		} {
			*quota.to = quota.present // the call replaces all
			if flags.Changed(quota.flag) {
				*quota.to, changed = quota.given, true
			}
		}
		if !changed {
			return c.Print(cmd, present, func() error { return printQuotas(cmd, present.GetQuotas(), present.GetUsage()) })
		}
		updated, err := client.UpdateQuotas(cmd.Context(), request)
		if err != nil {
			return err
		}
		return c.Print(cmd, updated, func() error { return printQuotas(cmd, updated.GetQuotas(), updated.GetUsage()) })
	}))
	return cmd
}

func printQuotas(cmd *cobra.Command, q *organisationv1.Quotas, u *organisationv1.Usage) error {
	count := func(n int64) string { return strconv.FormatInt(n, 10) }
	size := func(n int64) string { return cli.ByteSize(uint64(n)) }
	row := func(name string, used, quota int64, write func(int64) string) []string {
		if quota == fsm.Unmetered {
			return []string{name, write(used), "unlimited"}
		}
		return []string{name, write(used), write(quota)}
	}
	return cli.WriteTable(cmd.OutOrStdout(), []string{"", "USED", "QUOTA"}, [][]string{
		row("Grants", u.GetGrants(), q.GetGrants(), count),
		row("Memory", u.GetBytes(), q.GetBytes(), size),
		row("Keys", u.GetKeys(), q.GetKeys(), count),
		row("Projects", u.GetProjects(), q.GetProjects(), count),
	})
}
