// Package restore has the commands that repair a running cluster from a backup.
package restore

import (
	"github.com/spf13/cobra"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/recovery/tenantrestore"
)

// NewCommand returns remit restore.
func NewCommand(c *api.Connection) *cobra.Command {
	o := &tenantrestore.Options{Confirm: cli.Confirmation{Verb: "restore"}}
	cmd := &cobra.Command{
		Use:   "restore --on PATH --from SOURCE",
		Short: "Restore one tenant from a backup, or move it from another cluster",
		Long: `Restores one tenant to its state in a backup, while all other tenants keep working. PATH is the tenant's
resource, such as /ws/1. SOURCE is the URL or directory of a continuous backup, or a snapshot file. To
restore a whole cluster, use remit snapshot restore instead.

The restore covers the grants, closed resources, links and display names on and below PATH, and the
roles and groups that are scoped there. Those that were added since the backup are removed. No record
outside the tenant changes, and remit undo reverts the restore.

By default, it gives back only the access that went with a removed or moved resource, and only to
principals that are still in the tenant and have lost nothing else. Those who have been removed or
demoted since are listed, and get their access back only with --readmit. What has been made private
stays so without --reopen: closed resources, removed links and public grants, and narrowed roles. A
newer grant stays where it stands in for such access, and gives no more than the backup did.

Current stops (suspensions) stay, and those in the backup return unless somebody has lifted them. Grants
of reserved permissions stay as they are. Expired access and links to other tenants are not restored.
The command lists what it skips, the restrictions that it reverts, and the effects on other tenants.

Records that a mapping owns, now or in the backup, stay as they are while that mapping feeds the project.
To restore those, restore the tenant's rows.

If the source is from another cluster, the tenant is moved to this one with its stops. That fails if the
shared roles or permissions that the tenant uses differ between the two clusters.

A large restore takes several transactions, and removes access before it gives any. If it is
interrupted, run it again.`,
		Example: `  remit restore --on /ws/1 --from s3://bucket/remit --at '2026-12-28 14:03' --dry-run
  remit restore --on /ws/1 --from last-night.snapshot --readmit`,
		Args: func(_ *cobra.Command, args []string) error {
			if o.On == "" {
				return cli.Usagef("--on is required, and names the tenant: to restore the whole cluster, use remit snapshot restore")
			}
			if len(args) > 0 {
				return cli.Usagef("unexpected argument %s: specify the source with --from, and quote a value that has spaces", cli.ShellWord(args[0]))
			}
			return nil
		},
	}
	cmd.RunE = func(cmd *cobra.Command, _ []string) error { return tenantrestore.Run(cmd, c, o) }
	c.AddFlags(cmd)
	c.AddReasonFlags(cmd)
	c.AddEverywhereFlag(cmd)
	o.Confirm.AddFlag(cmd)
	o.Backup.AddFlags(cmd)
	flags := cmd.Flags()
	flags.Var(&o.On, "on", "path of the tenant, such as /ws/1")
	flags.StringVar(&o.From, "from", "", "`source`: the URL or directory of a continuous backup, a snapshot file, or - for standard input")
	flags.StringVar(&o.Organisation, "from-organisation", "", "`name` or ID of the organisation in the source; defaults to your key's organisation or, in another cluster's backup, to the only one")
	flags.StringVar(&o.FromProject, "from-project", "", "`name` of the project in the source; defaults to that of --project")
	flags.BoolVar(&o.DryRun, "dry-run", false, "show what would change and what would be left out, without changing anything")
	cli.AddDetailsFlag(cmd)
	flags.BoolVar(&o.Readmit, "readmit", false, "also restore the access of removed and demoted principals; a deleted tenant needs it")
	flags.BoolVar(&o.Reopen, "reopen", false, "also revert what has been made private: closed resources, links, public grants and roles")
	flags.BoolVar(&o.Hold, "hold", false, "suspend all access to the tenant before the restore, and print the command that lifts that stop")
	return cmd
}
