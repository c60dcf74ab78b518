package dbsync

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/spf13/cobra"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/relay"
	"github.com/remit-io/remit/internal/relay/remote"
	"github.com/remit-io/remit/internal/relay/store"
)

func (e *endpoints) newStatusCommand() *cobra.Command {
	var check bool
	var wait time.Duration
	cmd := &cobra.Command{
		Use:   "status",
		Short: "Show pending changes, errors, and whether a relay is delivering",
		Long: `Shows whether a relay is delivering, and how many changes are pending. It needs only the database.

It lists the first 100 bad rows, which are rows that do not form valid records. If an API key like the
relay's is set, it also queries a node, and so detects a restore of remit before any relay has. If that
query fails, it only prints a warning.

With --check, the exit code is 2 on error, and 1 in these cases:

  - No relay is delivering, or a change has been pending for 30 seconds.
  - A row is bad, a table is suspended, or a trigger is not enabled with ALWAYS.
  - A load is waiting for confirmation, or access is withheld after a failover.
  - The mapping's rules match hand-made records, which stay until remit sync confirm.
  - After a restore, the installed mapping is not the one that was deployed with the policy.
  - The database is handed over, or remit was restored and is not yet repaired.
  - An installed rule is unsafe: it can give more access than its rows say.

If the database still has an outbox of an earlier release, the command reports it. Even without --check,
it exits with 1 while that outbox has undelivered rows, or cannot be read.

With --wait, it first waits until the changes that are pending now have been delivered, and until any
load, or any repair after a restore, has finished. It then applies --check, except that unsafe rules fail
it only if you also pass --check. This requires an API key and a reachable node.`,
		Example: `  remit sync status
  remit sync status --check -o json
  remit sync status --wait 10m`,
		Args: cli.ExactArgs(),
		RunE: e.withDatabase(func(cmd *cobra.Command, db *pgxpool.Pool, _ []string) error {
			waits := cmd.Flag("wait").Changed
			if waits && wait <= 0 {
				return cli.Usagef("invalid --wait %s: expected a positive duration, such as 10m", wait)
			}
			r, err := e.statusAfter(cmd.Context(), db, wait)
			if err != nil {
				return err
			}
			printWarnings(cmd, e.installedSchemaWarnings(cmd.Context(), db))
			if err := e.say(cmd, r, r.lines()...); err != nil {
				return err
			}
			failsAsUnsafe := check && len(r.Mapping.Unsafe) > 0 // a pipeline that only waits must be able to roll back
			if countUndrained(r.Outboxes) > 0 || failsAsUnsafe || (check || waits) && r.hasProblems() {
				return cli.ErrUnhealthy
			}
			return nil
		}),
	}
	cmd.Flags().BoolVar(&check, "check", false, "exit with 1 if there is a problem")
	cmd.Flags().DurationVar(&wait, "wait", 0, "maximum time to wait for remit to catch up; exit with 1 if it has not")
	return cmd
}

// A statusReport is the output of remit sync status.
type statusReport struct {
	Mapping  *relay.Status  `json:"mapping"`
	Outboxes []store.Outbox `json:"outboxes,omitempty"`
	// TimedOut means that remit has not caught up within --wait.
	TimedOut bool `json:"timed_out,omitempty"`

	// nodeError says why the mapping could not be compared with the node.
	nodeError error
}

func (r *statusReport) lines() []string {
	lines := append(describeMapping(r.Mapping), describeOutboxes(r.Outboxes)...)
	if r.TimedOut {
		lines = append(lines, "problem: remit has not caught up in time: fix any problem above, or use a longer --wait")
	}
	return lines
}

func (r *statusReport) hasProblems() bool { return len(r.Mapping.Problems) > 0 || r.TimedOut }

// statusAfter waits first, unless the limit is zero.
func (e *endpoints) statusAfter(ctx context.Context, db *pgxpool.Pool, limit time.Duration) (*statusReport, error) {
	if err := e.requireMapping(ctx, db); err != nil {
		return nil, err
	}
	read := func() (*statusReport, error) { return e.readStatus(ctx, db) }
	var r *statusReport
	var err error
	switch {
	case limit == 0:
		r, err = read()
	case e.Key == "":
		err = cli.Usagef("--wait needs an API key, because only a node can tell whether remit has been restored: set REMIT_KEY")
	default:
		r, err = awaitCatchUp(ctx, limit, read)
	}
	if err != nil {
		return nil, err
	}
	if r.nodeError != nil {
		r.Mapping.Warnings = append(r.Mapping.Warnings, "could not ask the node whether remit has been restored: "+plain(r.nodeError).Error())
	}
	unsafe, warnings := e.examineInstalled(ctx, db)
	r.Mapping.Unsafe = unsafe
	r.Mapping.Warnings = append(r.Mapping.Warnings, warnings...)
	r.Outboxes, err = store.FindOutboxes(ctx, db)
	return r, err
}

func (e *endpoints) readStatus(ctx context.Context, db *pgxpool.Pool) (_ *statusReport, err error) {
	r := new(statusReport)
	if r.Mapping, err = relay.ReadStatus(ctx, e.tables(db)); err != nil {
		return nil, err
	}
	if e.Key != "" && r.Mapping.Project() != "" {
		r.nodeError = e.compareWithNode(ctx, db, r.Mapping)
	}
	return r, nil
}

func (e *endpoints) compareWithNode(ctx context.Context, db *pgxpool.Pool, s *relay.Status) error {
	ctx, cancel := api.Aside(ctx)
	defer cancel()
	conn, err := e.Dial(ctx)
	if err != nil {
		return err
	}
	defer conn.Close()
	return s.CompareWith(ctx, e.tables(db), &remote.Project{Conn: conn, Name: s.Project()})
}

func describeMapping(s *relay.Status) []string {
	lines := []string{fmt.Sprintf("mapping: %d pending, %s", s.Pending, cli.Count(int(s.Bad), "bad row"))}
	if s.Pending > 0 {
		lines[0] += fmt.Sprintf("; the oldest change has waited %s", time.Duration(s.LagSeconds*1000)*time.Millisecond)
	}
	if s.Activity != "" {
		lines = append(lines, s.Activity)
	}
	for _, warning := range s.Warnings {
		lines = append(lines, "warning: "+cli.Printable(warning))
	}
	for _, finding := range s.Unsafe {
		lines = append(lines, "unsafe: "+cli.Printable(finding))
	}
	for _, record := range s.WithheldRecords {
		lines = append(lines, "withheld: "+cli.Printable(record))
	}
	return slices.Concat(lines, describeBadRows(s.BadRows, int(s.Bad)), describeRelays(s.Relays, s.Delivering, s.Problems))
}

func describeRelays(relays []store.Heartbeat, isDelivering bool, problems []string) (lines []string) {
	for _, r := range relays {
		if r.IsUp() {
			lines = append(lines, "relay "+cli.Printable(r.Name)+" is delivering")
		} else if isDelivering && r.Error != "" {
			lines = append(lines, "relay "+cli.Printable(r.Name)+" has failed: "+cli.Printable(r.Error))
		}
	}
	for _, problem := range problems {
		lines = append(lines, "problem: "+cli.Printable(problem))
	}
	return lines
}
