package restore

import (
	"github.com/spf13/cobra"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/recovery/revocations"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
)

// NewRevocationsCommand returns remit recover revocations.
func NewRevocationsCommand(c *api.Connection) *cobra.Command {
	o := &revocations.Options{Confirm: cli.Confirmation{Verb: "repeat"}}
	cmd := &cobra.Command{
		Use:   "revocations [AUDIT_LOG...]",
		Short: "Repeat the revocations and stops that a recovery or restore has lost",
		Long: `A recovery or restore loses the latest changes, so access that they revoked comes back. This command
finds those changes, and takes that access away again. It never gives access.

It repeats the net effect of revocations, removed members and links, shortened expiries, stops, closed
resources, requirements, narrowed roles, deleted roles, permissions and groups, and key invalidations.
It also stops the users whom an identity provider had deactivated or deleted. Access that you have
granted again since the recovery is removed too. Records that a mapping owns are listed, and left to its
relay, which removes them unless a row yields them.

The lost changes are read from the AUDIT_LOG files, and from the backup in --from. The files can be
compressed with gzip, can overlap, and can be in any order. After remit snapshot restore, the cluster's
own history has the changes too. The command prints the time up to which it knows them.

If you restored to undo a mistake, pass the mistake's revisions in --except. Later removals are still
repeated. For example, if the mistake revoked Anna's role, and an administrator then revoked it on
purpose, which had no effect at the time, Anna loses the role.

During a hold, one run with a cluster key covers all organisations. Otherwise a run covers the
organisation of its key, which needs the owner admin role. If the source has gaps, or a removal cannot
be repeated, such as the deletion of a project, the command applies the other removals, lists what is
missing, and fails. remit release fails until a run has succeeded for each organisation.

If the last owner key of an organisation has to be invalidated, because its replacement was lost, a
run with a cluster key creates another and prints its secret.`,
		Example: `  remit recover revocations --from s3://bucket/remit --private-key backup.key --dry-run
  remit recover revocations audit.jsonl audit.jsonl.1.gz
  remit recover revocations --except 48213,48300-48420`,
		RunE: api.Dialled(c, changesv1.NewChangesServiceClient, func(cmd *cobra.Command, _ changesv1.ChangesServiceClient, args []string) error {
			o.AuditLogs = args
			return revocations.Run(cmd, c, o)
		}),
	}
	c.AddNodeFlags(cmd)
	c.AddReasonFlags(cmd)
	o.Confirm.AddFlag(cmd)
	o.Backup.AddPrivateKeyFlag(cmd)
	flags := cmd.Flags()
	flags.StringVar(&o.From, "from", "", "`source` with the lost changes: the URL or directory of a continuous backup, or a later snapshot file")
	flags.Var(&o.Except, "except", "comma-separated `revisions` or ranges to leave out, each optionally as EPOCH:REVISION, or whole epochs")
	flags.StringSliceVar(&o.Include, "include", nil, "comma-separated `epochs` of other clusters in the backup, whose removals were lost too")
	flags.StringVar(&o.Epoch, "epoch", "", "`id` of the epoch (timeline) whose last changes were lost; defaults to that of the last recovery or restore")
	flags.Uint64Var(&o.After, "after", 0, "last `revision` of that epoch that was kept; needed if the cluster has no record of the recovery")
	flags.BoolVar(&o.DryRun, "dry-run", false, "list the removals, without changing anything")
	return cmd
}
