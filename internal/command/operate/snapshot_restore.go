package operate

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/remit-io/remit/fsm"
	continuous "github.com/remit-io/remit/internal/backup"
	"github.com/remit-io/remit/internal/backup/backupsource"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	clusterv1 "github.com/remit-io/remit/proto/cluster/v1"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
	"github.com/remit-io/remit/proto/reason"
	"github.com/remit-io/remit/server"
	"github.com/remit-io/remit/server/seed"
)

const (
	// restoreAttempt is the time limit of one call. restorePatience is how long a call is
	// repeated if there is no leader, or if nobody knows whether it was made.
	restoreAttempt  = 30 * time.Second
	restorePatience = 2 * time.Minute
	restorePause    = 200 * time.Millisecond
	// readingPatience is how long a call is repeated while the nodes read the backup.
	readingPatience = 15 * time.Minute
)

func newSnapshotRestoreCommand(c *api.Connection) *cobra.Command {
	confirm := cli.Confirmation{Verb: "restore"}
	var dryRun, hold bool
	var source backupsource.Source
	cmd := &cobra.Command{
		Use:   "restore FILE",
		Short: "Replace all data with a snapshot or a continuous backup",
		Long: `Replaces all of the cluster's data with a snapshot, on all nodes at once. The cluster stays online,
and nothing changes until the final step.

The restore brings back access that was revoked since, so it puts the cluster on hold. No node serves
checks until you have run remit recover revocations, and then remit release.

API keys are replaced too: keys created after the snapshot stop working, but invalidated keys stay
invalid. An organisation that would have no owner key left keeps its current ones. Your own key
continues to work. If it is not in the snapshot, it is added as a cluster key with the owner admin
role. Earlier revision tokens become invalid.

Stopped principals stay stopped, and deactivated users stay deactivated. Both before the
confirmation prompt and in its result, the command lists the access that returns, by the change that
took it away. It also lists what the restore destroys, such as newer keys, with the commands that
replace them. --dry-run prints the same lists and changes nothing.

If FILE is -, the snapshot is read from standard input. A snapshot of more than 4 GiB, or one that
does not fit in the nodes' memory beside the current data, needs remit recover snapshot instead.

FILE can also be the URL or directory of a continuous backup, which is restored to the time or
revision in --at. To restore only one tenant, use remit restore.

The command asks for confirmation; use --yes in scripts. Requires a cluster key.`,
		Example: `  remit snapshot restore backup.remit --dry-run
  remit snapshot restore backup.remit
  remit snapshot restore backup.remit --yes
  remit snapshot restore s3://bucket/remit --at '2026-12-28 14:03' --private-key backup.key`,
		Args: cli.ExactArgs("FILE"),
		RunE: c.RunCluster(func(cmd *cobra.Command, client clusterv1.ClusterServiceClient, args []string) error {
			b, file, done, err := openRestorable(cmd, client, &source, args[0])
			if err != nil {
				return err
			}
			defer done()
			if len(b.Operators) == 0 {
				return &cli.Failure{Message: fmt.Sprintf("%s has no valid cluster key: no one could operate the cluster", file),
					Hint: "use another snapshot"}
			}
			hash := sha256.Sum256([]byte(c.Key))
			key, _, holds := b.state.Key(hash)
			if holds && key.Backup { // the node would deny it too, but it is not asked until the key has been added to the snapshot
				return &cli.Failure{Message: "a backup key can only take snapshots, not restore them", Hint: "use a cluster key"}
			}
			holds = holds && b.state.IsOperator(key.ID)
			fmt.Fprintln(cmd.ErrOrStderr(), "The snapshot has these cluster keys:")
			for _, line := range b.operatorLines() {
				fmt.Fprintln(cmd.ErrOrStderr(), "  "+line)
			}
			if holds {
				fmt.Fprintln(cmd.ErrOrStderr(), "Your key is one of them.")
			} else {
				fmt.Fprintln(cmd.ErrOrStderr(), "Your key is not one of them. It is added, so that you can still use it.")
			}
			fmt.Fprintln(cmd.ErrOrStderr(), "Other keys that are not in the snapshot stop working.")
			preview, err := previewRestore(cmd.Context(), client, b.state, hash)
			if err != nil && dryRun { // which has no other result
				return err
			}
			if err != nil { // a cluster that needs a restore may be unable to give a snapshot
				fmt.Fprintf(cmd.ErrOrStderr(), "warning: deleted users may work again, revoked grants may return, and other restrictions may be lifted: "+
					"the snapshot cannot be compared with the current data: %v\n", err)
			}
			printImpact(cmd, "The restore", preview)
			if hold {
				cmd.PrintErrln("The restore puts the cluster on hold: all nodes reject checks until you run remit release.")
			}
			if dryRun {
				return printRestored(cmd, c.Output, &clusterv1.CommitRestoreResponse{}, preview, func() error {
					return cli.Printf(cmd, "dry run: nothing changed\n")
				})
			}
			what := fmt.Sprintf("%s (revision %d of cluster %s, %d organisations, %d keys)",
				file, b.Revision, b.Cluster, b.Organisations, b.Keys)
			err = confirm.Agree(cmd, "Replace all of the cluster's data with "+what+"?", "this replaces all of the cluster's data with "+what)
			if err != nil {
				return err
			}
			if !holds {
				if b, err = b.withCaller(cmd.Context(), organisationv1.NewOrganisationServiceClient(c.Node()), hash); err != nil {
					return err
				}
				defer os.Remove(b.File)
			}
			isHeld := false
			restored, err := sendBackup(cmd, client, b, hold, func() (err error) {
				if hold {
					isHeld, err = holdBeforeRestore(cmd.Context(), c, client)
				}
				return err
			})
			if err != nil && isHeld {
				cmd.PrintErrln(heldNotice)
			}
			if err != nil {
				return err
			}
			preview.Confirm(restored.Lifted)
			err = printRestored(cmd, c.Output, restored, preview, func() error {
				printImpact(cmd, "The completed restore", preview)
				fmt.Fprintln(cmd.ErrOrStderr(), "Earlier revision tokens are no longer valid.")
				return cli.Printf(cmd, "restored %s at revision %d, in epoch %s\n",
					file, restored.GetRevision(), restored.GetEpoch())
			})
			return cmp.Or(reportHold(cmd, client, hold), err)
		}),
	}
	c.AddNodeFlags(cmd)
	c.AddReasonFlags(cmd)
	confirm.AddFlag(cmd)
	source.AddFlags(cmd)
	addHoldFlag(cmd, &hold)
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "list the restrictions that the restore would lift, without changing anything")
	return cmd
}

// openRestorable returns a snapshot with its name for messages. That of a continuous backup is in a temporary file until done is called.
func openRestorable(
	cmd *cobra.Command, client clusterv1.ClusterServiceClient, source *backupsource.Source, location string,
) (b *backup, name string, done func(), err error) {
	if isContinuous, err := source.IsContinuous(location); err != nil {
		return nil, "", nil, err
	} else if !isContinuous {
		if name = cli.Name(location); isStandardInput(location) {
			name = "standard input"
		}
		b, done, err = openBackup(cmd, location, readRestorable)
		return b, name, done, err
	}
	status, err := client.GetStatus(cmd.Context(), &clusterv1.GetStatusRequest{})
	if err != nil {
		return nil, "", nil, err
	}
	cluster, _ := fsm.ParseID(status.GetClusterId())
	loaded, err := source.Load(cmd, location, cluster)
	if err != nil {
		return nil, "", nil, err
	}
	cmd.PrintErrf("source: %s\n", loaded)
	file, err := os.CreateTemp("", "remit-restore-") // for the owner alone
	if err != nil {
		return nil, "", nil, adviseTemporary(err)
	}
	name, done = "the backup as of "+continuous.FormatTime(loaded.Time), func() { _ = os.Remove(file.Name()) }
	if err = errors.Join(loaded.State.WriteSnapshot(file), file.Close()); err == nil {
		b, err = readRestorable(file.Name())
	}
	if err != nil {
		done()
		return nil, "", nil, adviseTemporary(err)
	}
	return b, name, done, nil
}

// readRestorable is readBackup, but rejects a file that is too large for a running cluster before it takes minutes to read it.
func readRestorable(path string) (*backup, error) {
	if info, err := os.Stat(path); err == nil && info.Size() > fsm.MaxBackupBytes {
		return nil, &cli.Failure{
			Message: fmt.Sprintf("%s has %s, but a running cluster restores at most %s: nothing changed",
				path, cli.ByteSize(uint64(info.Size())), cli.ByteSize(fsm.MaxBackupBytes)),
			Hint: "start a new cluster from it: remit recover snapshot FILE --data-dir DIRECTORY",
		}
	}
	return readBackup(path)
}

// withOperator returns the state with a new cluster key.
func withOperator(state *fsm.State, id fsm.ID, name string, hash [32]byte) (*fsm.State, error) {
	create, _ := state.NewOperator(id, name, hash) // a backup has an operator
	if room, needed := state.RoomForOperator(create); needed {
		raised, err := state.Try(ownCommand(room))
		if err != nil {
			return nil, err
		}
		state = raised.Next()
	}
	created, err := state.Try(ownCommand(create))
	if err != nil {
		return nil, err
	}
	return created.Next(), nil
}

// withCaller returns a copy of a backup, in a temporary file, with the caller's key as a cluster
// key and an owner. The key keeps its id if possible: the cluster needs it to recognise a
// repeated request.
func (b *backup) withCaller(ctx context.Context, client organisationv1.OrganisationServiceClient, hash [32]byte) (*backup, error) {
	me, err := client.WhoAmI(ctx, &organisationv1.WhoAmIRequest{Pagination: api.Page(1)})
	if err != nil {
		return nil, err
	}
	own, _ := fsm.ParseID(me.GetApiKey().GetId())
	var state *fsm.State
	for _, id := range []fsm.ID{own, seed.NewID()} { // a key that had ended by then keeps its id there
		if state, err = withOperator(b.state, id, me.GetApiKey().GetName(), hash); err == nil {
			break
		}
	}
	if err != nil {
		return nil, &cli.Failure{
			Message: fmt.Sprintf("your key cannot be added to the snapshot, and without it you may have no valid key afterwards; nothing changed: %v", err),
			Hint:    "restore it into a new cluster, with REMIT_ROOT_KEY set to the secret of a cluster key in the snapshot",
			Cause:   err,
		}
	}
	file, err := os.CreateTemp("", "remit-restore-") // for the owner alone
	if err != nil {
		return nil, adviseTemporary(err)
	}
	err = errors.Join(state.WriteSnapshot(file), file.Close())
	if err == nil {
		b, err = weighBackup(file.Name())
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("add your key to the snapshot: %w", err), os.Remove(file.Name()))
	}
	b.StateBytes = uint64(state.Bytes())
	return b, nil
}

func ownCommand(body fsm.Body) *fsm.Command {
	return &fsm.Command{Envelope: fsm.Envelope{Time: time.Now().UnixMilli()}, Body: body}
}

// sendBackup sends a snapshot to the cluster, and replaces the data with it unless beforeCommit fails.
func sendBackup(
	cmd *cobra.Command, client clusterv1.ClusterServiceClient, b *backup, hold bool, beforeCommit func() error,
) (*clusterv1.CommitRestoreResponse, error) {
	sum, err := hex.DecodeString(b.SHA256)
	if err != nil {
		return nil, err
	}
	file, err := os.Open(b.File)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	ctx := cmd.Context()
	tell := cli.NewProgress(cmd)
	begun, err := client.BeginRestore(ctx, &clusterv1.BeginRestoreRequest{Size: b.Size, StateBytes: b.StateBytes})
	if err != nil {
		return nil, err
	}
	if err := sendPieces(cmd, tell, client, begun, file, b); err != nil {
		return nil, brokenOff(err, "nothing changed; ")
	}
	if err := beforeCommit(); err != nil {
		return nil, cli.Hinted(err, "the snapshot was not restored")
	}
	tell.Step("the nodes are replacing their data")
	restored, unknown, err := repeatedCall(ctx, tell, func(ctx context.Context) (*clusterv1.CommitRestoreResponse, error) {
		return client.CommitRestore(ctx, &clusterv1.CommitRestoreRequest{RestoreId: begun.GetRestoreId(), Sha256: sum, NoHold: !hold})
	})
	if unknown && status.Code(err) == codes.FailedPrecondition {
		return nil, &cli.Failure{
			Message: "the response to the last step was lost, so the data may have been replaced: " + err.Error(),
			Hint:    "remit status shows a new epoch if it was",
			Cause:   err,
		}
	}
	if err != nil {
		return nil, brokenOff(err, "remit status shows a new epoch if the data was replaced anyway\nif it was not, ")
	}
	return restored, nil
}

// sendPieces sends a snapshot, piece by piece.
func sendPieces(cmd *cobra.Command, tell *cli.Progress, client clusterv1.ClusterServiceClient, begun *clusterv1.BeginRestoreResponse, file io.Reader, b *backup) error {
	sent := cli.NewMeter(cmd, "sent", b.Size)
	piece := make([]byte, max(begun.GetChunkBytes(), 1))
	for sent.Done < b.Size {
		n, err := io.ReadFull(file, piece[:min(uint64(len(piece)), b.Size-sent.Done)])
		if err != nil {
			return fmt.Errorf("read %s, which changed during the restore: %w", b.File, err)
		}
		chunk := &clusterv1.RestoreChunkRequest{RestoreId: begun.GetRestoreId(), Offset: sent.Done, Data: bytes.Clone(piece[:n])}
		_, _, err = repeatedCall(cmd.Context(), tell, func(ctx context.Context) (*clusterv1.RestoreChunkResponse, error) {
			return client.RestoreChunk(ctx, chunk)
		})
		if err != nil {
			return err
		}
		sent.Add(n)
	}
	sent.Tell()
	return nil
}

// brokenOff adds to an error what happens to the pieces that have arrived. If the cluster
// refused the snapshot, it has dropped them already.
func brokenOff(err error, before string) error {
	if code := status.Code(err); code == codes.InvalidArgument || code == codes.FailedPrecondition {
		return err
	}
	return cli.Hinted(err, fmt.Sprintf("%sthe cluster discards the incomplete snapshot after %d minutes, or when another restore starts",
		before, int(server.RestoreIdle.Minutes())))
}

// repeatedCall makes a call, and repeats it with the same request id if it was not made, or if
// nobody knows whether it was. The cluster recognises a request that it has seen. It reports
// whether the outcome of an attempt was unknown.
func repeatedCall[A any](ctx context.Context, tell *cli.Progress, call func(context.Context) (A, error)) (answer A, unknown bool, err error) {
	ctx = api.WithRequestID(ctx)
	begin := time.Now()
	for heard := begin; ; {
		attempt, cancel := context.WithTimeout(ctx, restoreAttempt)
		answer, err = call(attempt)
		cancel()
		if code := status.Code(err); code != codes.Unavailable && code != codes.DeadlineExceeded {
			if err == nil {
				tell.GoOn()
			}
			return answer, unknown, err
		}
		if reason.BackupBeingRead.Caused(err) {
			heard = time.Now()
		} else {
			unknown = true
		}
		if ctx.Err() != nil || time.Since(heard) > restorePatience || time.Since(begin) > readingPatience {
			return answer, unknown, err
		}
		tell.Wait(err)
		if err := cli.Sleep(ctx, restorePause); err != nil {
			return answer, unknown, err
		}
	}
}
