// Package undo has the command that reverts changes.
package undo

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
	paginationv1 "github.com/remit-io/remit/proto/pagination/v1"
	"github.com/remit-io/remit/server/seed"
)

// NewUndoCommand returns the command that undoes earlier changes.
func NewUndoCommand(c *api.Connection) *cobra.Command {
	var (
		key     string
		since   cli.Moment
		skip    bool
		dryRun  bool
		confirm = cli.Confirmation{Verb: "undo"}
	)
	cmd := &cobra.Command{
		Use:        "undo [REVISION...]",
		SuggestFor: []string{"revert", "rollback"},
		Short:      "Undo earlier changes, or everything that a key did",
		Long: `Gives everything that the selected changes touched its earlier value. The command first shows these
changes, and who would gain or lose access. To find revision numbers, run remit history --revisions.

A deleted role, permission or group is restored with everything it had, as long as the deletion is
still in the history. A grant that has since been moved or renamed is undone at its current
location.

Later changes take precedence, even a repeated grant or a revocation that found nothing. If the same
grant was changed again or its principal was removed, the command reports a conflict and changes
nothing. --skip-conflicts undoes the remaining changes. If some of the changes are no longer in the
history, the command fails, even with --skip-conflicts.

--by with --since undoes everything done with one API key, for example by a faulty script or with a
stolen key. Undo does not disable the key, so first stop the script or run remit key invalidate.

If a change is part of a larger operation, such as an import, the whole operation is undone.

An undo is atomic, unless it has thousands of changes. Those are undone in atomic batches, which take
access away before they give any back. If the command is interrupted, it fails and says what remains.
Run it again to continue.`,
		Example: `  remit undo 1207 --dry-run
  remit undo 1207 1209
  remit undo --by deploy-bot --since 1h`,
		RunE: api.Dialled(c, changesv1.NewChangesServiceClient, api.OfProject(c, func(cmd *cobra.Command, client changesv1.ChangesServiceClient, args []string) error {
			request := &changesv1.UndoRequest{ProjectName: c.Project, Key: strings.TrimPrefix(key, "key:"), Since: since.Time, SkipConflicts: skip, DryRun: true, InParts: true}
			for _, text := range args {
				revision, err := strconv.ParseUint(text, 10, 64)
				if err != nil {
					return cli.Usagef("invalid revision %s: remit history --revisions lists the revision numbers", cli.Name(text))
				}
				request.Revisions = append(request.Revisions, revision)
			}
			if key != "" && since.Time == nil {
				return cli.Usagef("--by requires --since, such as --since 1h")
			}
			if len(args) == 0 == (key == "") || key == "" && since.Time != nil {
				return cli.Usagef("specify the revisions to undo (see remit history --revisions), or a key with --by and --since")
			}
			if dryRun {
				request.Pagination = api.DifferencePage()
			}
			request.SkipEffect = confirm.Yes && !dryRun // nobody would read it
			tried, err := tryUndo(c, cmd, client, request)
			if err != nil {
				return err
			}
			if conflicts := len(tried.Conflicts); conflicts > 0 && !skip && !dryRun {
				return &cli.Failure{
					Message: fmt.Sprintf("%s cannot be undone, so nothing changed; the first conflict is in revision %d: %s",
						cli.Count(conflicts, "change"), tried.Conflicts[0].Revision, cli.Printable(tried.Conflicts[0].Message)),
					Hint: "--skip-conflicts undoes the rest; --dry-run lists all conflicts",
				}
			}
			if tried.Warning != nil {
				cmd.PrintErrln("warning: " + cli.Printable(*tried.Warning))
			}
			result, did := tried, trailOf(c, cmd, request)
			if !dryRun && (len(tried.Undone) > 0 || tried.NextCursor != "") {
				if err := agreeToUndo(c, cmd, &confirm, tried, did); err != nil {
					return err
				}
				if result, err = undoInParts(cmd, client, request); err != nil {
					return err
				} else if isEmpty(result) { // as the response to a repeated request is
					merge(result, tried)
				}
			}
			defer did.say(c, cmd, request, result.Conflicts, dryRun)
			defer sayOtherProjects(cmd, args, result)
			defer c.NoteLinked(cmd, result.Effect)
			if err := c.Print(cmd, result, func() error { return cli.WriteLines(cmd, resultLines(c, request, result, did)) }); err != nil || dryRun {
				return err
			}
			return requireComplete(slices.Concat(result.Conflicts, tried.Conflicts))
		})),
	}
	c.AddFlags(cmd)
	c.AddReasonFlags(cmd)
	cmd.Flags().StringVar(&key, "by", "", "undo everything done with this `key`, by name or ID")
	cmd.Flags().Var(&since, "since", "with --by, undo changes since this time, such as 1h or 2026-12-01T15:04:05Z")
	cmd.Flags().BoolVar(&skip, "skip-conflicts", false, "skip changes that cannot be undone, and undo the rest")
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "show what would be undone, without changing anything")
	cli.AddDetailsFlag(cmd)
	confirm.AddFlag(cmd)
	return cmd
}

// tryUndo returns the dry run of the first part, with the conflicts of all parts.
func tryUndo(
	c *api.Connection, cmd *cobra.Command, client changesv1.ChangesServiceClient, request *changesv1.UndoRequest,
) (tried *changesv1.UndoResponse, _ error) {
	for next := proto.CloneOf(request); ; {
		began := time.Now()
		part, err := client.Undo(cmd.Context(), next)
		if request.Pagination != nil {
			c.ReadDifferences(part.GetEffect(), began, func(page *paginationv1.PaginationRequest) (*changesv1.Effect, error) {
				again := proto.CloneOf(next)
				again.Pagination = page
				repeated, err := client.Undo(cmd.Context(), again)
				return repeated.GetEffect(), err
			})
		}
		if wantsEffect := !next.SkipEffect; api.IsPassing(err) {
			next.SkipEffect = true
			if part, err = undoPart(cmd, client, next); err == nil && wantsEffect {
				cmd.PrintErrln("note: the preview of who gains and loses access timed out")
			}
		}
		switch {
		case err != nil:
			return nil, err
		// A dry run lists the events of the first part only. If that has none, only the first cursor shows that something may remain.
		case tried == nil || isEmpty(tried) && (!next.SkipEffect || len(part.Undone) > 0):
			tried = part
		default:
			merge(tried, part)
		}
		if part.NextCursor == "" {
			return tried, nil
		}
		next.Cursor, next.SkipEffect = part.NextCursor, next.SkipEffect || !isEmpty(tried)
	}
}

// isEmpty reports whether a response has no results. With a cursor, the node is still planning, or the part was undone before.
func isEmpty(r *changesv1.UndoResponse) bool {
	return len(r.Undone)+len(r.Conflicts) == 0 && r.Effect == nil
}

// undoPart makes one call, and retries it while the cluster is overloaded or has no leader, unless it is the command's first.
func undoPart(cmd *cobra.Command, client changesv1.ChangesServiceClient, request *changesv1.UndoRequest) (*changesv1.UndoResponse, error) {
	ctx := api.WithRequestID(cmd.Context()) // so that a part whose response was lost is not made twice
	for began, attempt := time.Now(), 0; ; attempt++ {
		undone, err := client.Undo(ctx, request)
		if !api.IsPassing(err) || request.DryRun && request.Cursor == "" || time.Since(began) >= api.OutagePatience {
			return undone, err
		}
		if attempt == 0 {
			cmd.PrintErrf("waiting: %v\n", err)
		}
		if cli.Sleep(ctx, time.Second) != nil {
			return nil, err
		}
	}
}

// merge adds the results of a part. An event can be in any number of parts, and a new leader lists the conflicts again.
func merge(all, part *changesv1.UndoResponse) {
	if all.Warning = cmp.Or(all.Warning, part.Warning); len(all.Undone) == 0 {
		all.Result = part.Result
	} else if len(part.Undone) > 0 { // it has thousands of changes
		all.Result = nil
	}
	all.Undone = append(all.Undone, part.Undone...)
	slices.SortStableFunc(all.Undone, func(a, b *historyv1.Event) int { return cmp.Compare(b.Revision, a.Revision) })
	all.Undone = slices.CompactFunc(all.Undone, func(a, b *historyv1.Event) bool { return a.Revision == b.Revision })
	seen := map[string]int{}
	all.Conflicts = slices.DeleteFunc(append(all.Conflicts, part.Conflicts...), func(c *changesv1.Conflict) bool {
		key := fmt.Sprintln(c.Revision, c.Message)
		seen[key]++
		return seen[key] > 1
	})
	all.OtherProjects = slices.Compact(slices.Sorted(slices.Values(append(all.OtherProjects, part.OtherProjects...))))
}

func agreeToUndo(c *api.Connection, cmd *cobra.Command, confirm *cli.Confirmation, tried *changesv1.UndoResponse, did *trail) error {
	if confirm.Yes {
		return nil
	}
	for _, line := range append(undoneLines(c, tried, inPrompt), did.invalidated(c, tried.Conflicts, true)...) {
		cmd.PrintErrln(line)
	}
	deed := "undoes " + cli.Count(len(tried.Undone), "request")
	if len(tried.Undone) == 0 {
		deed = "undoes the remaining changes"
	} else if tried.NextCursor != "" {
		deed += " and more, in batches"
	}
	if tried.Effect != nil {
		deed += ": " + api.EffectWords(tried.Effect)
	}
	return confirm.Agree(cmd, "This "+deed+".", "this "+deed)
}

// undoInParts undoes as much as the request names, in as many calls as it takes. One undo takes back all of them.
func undoInParts(cmd *cobra.Command, client changesv1.ChangesServiceClient, request *changesv1.UndoRequest) (*changesv1.UndoResponse, error) {
	all, left := &changesv1.UndoResponse{}, "some or all of the selected changes"
	request.DryRun, request.SkipEffect, request.Operation = false, false, seed.NewID().String()
	for {
		part, err := undoPart(cmd, client, request)
		if err != nil {
			if request.Cursor != "" {
				cmd.PrintErrf("the undo is incomplete: %s remain. Run the command again to continue\n", left)
			} else if api.IsPassing(err) { // the response to the first part may be lost
				cmd.PrintErrln("the undo may be incomplete. Run the command again to continue")
			}
			return nil, err
		}
		merge(all, part)
		if all.Token, request.Cursor = part.Token, part.NextCursor; part.NextCursor == "" {
			return all, nil
		} else if len(part.Undone) > 0 && part.NextRevision != 0 { // that of a pending response is only an upper bound
			left = fmt.Sprintf("changes up to revision %d", part.NextRevision)
		}
	}
}

// requireComplete fails if the history has lost changes that were to be undone. Unlike conflicts, nobody chose to keep these.
func requireComplete(conflicts []*changesv1.Conflict) error {
	for _, conflict := range conflicts {
		if conflict.Reason == "HISTORY_INCOMPLETE" {
			return &cli.Failure{
				Message: "the undo is incomplete: " + cli.Printable(conflict.Message),
				Hint:    "remit export shows the current state; remit history limits shows how much history is retained",
			}
		}
	}
	return nil
}

// sayOtherProjects names where else the events changed something. The trail of a key says that itself.
func sayOtherProjects(cmd *cobra.Command, revisions []string, undone *changesv1.UndoResponse) {
	if len(revisions) == 0 {
		return
	}
	for _, project := range undone.OtherProjects {
		cmd.PrintErrf("the same requests also changed project %s: %s\n", cli.Name(project), cli.Command("undo", revisions, "--project", project))
	}
}
