package restore

import (
	"github.com/spf13/cobra"

	"github.com/remit-io/remit/cmd/remit/internal/cli"
	"github.com/remit-io/remit/cmd/remit/internal/client/api"
	"github.com/remit-io/remit/cmd/remit/internal/workflow/revocations"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
)

// NewRevocationsCommand returns remit recover revocations.
func NewRevocationsCommand(c *api.Connection) *cobra.Command {
	o := &revocations.Options{Confirm: cli.Confirmation{Verb: "repeat"}}
	cmd := &cobra.Command{
		Use:   "revocations [AUDIT_LOG...]",
		Short: "Repeat the revocations and stops that a recovery or restore has lost",
		Long: `Finds the changes that the cluster's last recovery or restore has lost, and repeats their net
removals: revocations, removed members and links, shortened expiries, stops, closed resources,
requirements, narrowed roles, deleted roles, permissions and groups, and key invalidations. It stops
the users whom an identity provider had deactivated or deleted. It never gives access.

The changes come from audit logs, which may be compressed with gzip, overlap and be in any order, and
from the backup in --from. After remit snapshot restore, the cluster's own history has them too.
The command says up to what time they are known.

If you restored to undo a mistake, name its revisions in --except. Later removals are repeated as they
were asked for, even if the mistake had left them nothing to remove. Access that you have granted
again since the recovery is removed too.

Use an owner's key, once for each organisation. If the source has gaps, or a removal cannot be
repeated, such as the deletion of a project, the command makes the others, lists those, and fails.`,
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
	flags.Var(&o.Except, "except", "comma-separated `revisions` or ranges to leave out")
	flags.StringVar(&o.Epoch, "epoch", "", "`id` of the epoch whose end was lost; defaults to that of the last recovery or restore")
	flags.Uint64Var(&o.After, "after", 0, "last `revision` of that epoch that was kept; needed if an earlier release made the recovery")
	flags.BoolVar(&o.DryRun, "dry-run", false, "list the removals, without changing anything")
	return cmd
}
