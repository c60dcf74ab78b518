package history

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/cmd/remit/api"
	"github.com/remit-io/remit/cmd/remit/cli"

	changesv1 "github.com/remit-io/remit/proto/changes/v1"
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
		Long: `Reverts earlier changes by applying their inverse atomically. The command first shows the inverse
changes, and who would gain or lose access. To find revision numbers, run remit history --revisions.

A deleted role, permission or group is restored with everything it had, as long as the deletion is
still in the history. A grant that has since been moved or renamed is undone at its current
location.

Later changes take precedence. If the same grant was changed again or its principal was removed, the
command reports a conflict and changes nothing. --skip-conflicts undoes the remaining changes. If
some of the changes are no longer in the history, the command fails, even with --skip-conflicts.

--by with --since undoes everything done with one API key, for example by a faulty script or with a
stolen key. Undo does not disable the key, so first stop the script or run remit key invalidate.

If a change is part of a larger operation, such as an import, the whole operation is undone.
Thousands of changes are undone in batches, newest first, and each batch is atomic.`,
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
				request.Pagination = c.DifferencePage()
			}
			request.SkipEffect = confirm.Yes && !dryRun // nobody would read it
			tried, err := tryUndo(cmd, client, request)
			if err != nil {
				return err
			}
			did := &trail{}
			if key != "" {
				did = trailOf(c, cmd, request)
			}
			if dryRun && (len(tried.Undone)+len(tried.Conflicts) > 0 || tried.NextCursor != "") {
				defer did.say(c, cmd, request, tried.Conflicts, true)
				defer sayOtherProjects(cmd, request, tried)
				defer c.NoteLinked(cmd, tried.Effect)
				return c.Print(cmd, tried, func() error {
					return cli.WriteLines(cmd, append(undoneLines(c, tried, "would undo: "), restLines(tried)...))
				})
			}
			if conflicts := len(tried.Conflicts); conflicts > 0 && !skip {
				first := tried.Conflicts[0]
				return &cli.Failure{
					Message: fmt.Sprintf("%s cannot be undone, so nothing changed; the first conflict is in revision %d: %s",
						cli.Count(conflicts, "change"), first.Revision, cli.Printable(first.Message)),
					Hint: "--skip-conflicts undoes the rest; --dry-run lists all conflicts",
				}
			}
			undone := tried
			if len(tried.Undone) > 0 || tried.NextCursor != "" { // after an interruption, the first parts have nothing left to undo
				if err := agreeToUndo(c, cmd, &confirm, tried, did); err != nil {
					return err
				}
				request.DryRun, request.SkipEffect = false, false
				if undone, err = undoInParts(cmd, client, request); err != nil {
					return err
				}
				if len(undone.Undone)+len(undone.Conflicts) == 0 { // the response to a repeated request has neither
					undone.Undone, undone.Conflicts = tried.Undone, tried.Conflicts
				}
			}
			defer did.say(c, cmd, request, undone.Conflicts, dryRun)
			defer sayOtherProjects(cmd, request, undone)
			return cmp.Or(c.Print(cmd, undone, func() error {
				lines := undoneLines(c, undone, "undone: ")
				if len(undone.Undone)+len(undone.Conflicts) == 0 {
					lines = append(lines, nothingToUndo(request, did))
				}
				return cli.WriteLines(cmd, lines)
			}), requireComplete(undone), requireComplete(tried))
		})),
	}
	c.AddFlags(cmd)
	c.AddReasonFlags(cmd)
	cmd.Flags().StringVar(&key, "by", "", "undo everything done with this `key`, by name or ID")
	cmd.Flags().Var(&since, "since", "with --by, undo changes since this time, such as 1h or 2026-12-01T15:04:05Z")
	cmd.Flags().BoolVar(&skip, "skip-conflicts", false, "skip changes that cannot be undone, and undo the rest")
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "show what would be undone, without changing anything")
	confirm.AddFlag(cmd)
	return cmd
}

// tryUndo returns the dry run of the first part, with the conflicts of all parts.
func tryUndo(cmd *cobra.Command, client changesv1.ChangesServiceClient, request *changesv1.UndoRequest) (*changesv1.UndoResponse, error) {
	tried, err := client.Undo(cmd.Context(), request)
	next := proto.CloneOf(request)
	next.SkipEffect = true
	if api.IsPassing(err) {
		if tried, err = client.Undo(cmd.Context(), next); err == nil && !request.SkipEffect {
			cmd.PrintErrln("note: the preview of who gains and loses access timed out")
		}
	}
	// Earlier releases, which send no next revision, would try later parts without the first.
	for part := tried; err == nil && part.NextRevision != 0; {
		next.Cursor = part.NextCursor
		if part, err = undoPart(cmd, client, next); err == nil {
			tried.Conflicts = withConflicts(tried.Conflicts, part.Conflicts)
			tried.OtherProjects = union(tried.OtherProjects, part.OtherProjects)
		}
	}
	return tried, err
}

// undoPart makes one call, and makes it again while the cluster is overloaded or has no leader.
func undoPart(cmd *cobra.Command, client changesv1.ChangesServiceClient, request *changesv1.UndoRequest) (*changesv1.UndoResponse, error) {
	ctx := api.WithRequestID(cmd.Context()) // so that a part whose response was lost is not made twice
	for began, attempt := time.Now(), 0; ; attempt++ {
		undone, err := client.Undo(ctx, request)
		if !api.IsPassing(err) || time.Since(began) >= api.OutagePatience {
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

// withConflicts adds the conflicts of the next part. A move or an event that spans both parts is reported in each.
func withConflicts(all, next []*changesv1.Conflict) []*changesv1.Conflict {
	type identity struct {
		revision uint64
		message  string
	}
	known := map[identity]bool{}
	for _, c := range all {
		known[identity{c.Revision, c.Message}] = true
	}
	return append(all, slices.DeleteFunc(slices.Clone(next), func(c *changesv1.Conflict) bool { return known[identity{c.Revision, c.Message}] })...)
}

func union(a, b []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b))))
}

func agreeToUndo(c *api.Connection, cmd *cobra.Command, confirm *cli.Confirmation, tried *changesv1.UndoResponse, did *trail) error {
	if confirm.Yes {
		return nil
	}
	for _, line := range append(undoneLines(c, tried, ""), did.invalidated(c, tried.Conflicts, true)...) {
		cmd.PrintErrln(line)
	}
	deed := "undoes " + cli.Count(len(tried.Undone), "request")
	if len(tried.Undone) == 0 {
		deed = fmt.Sprintf("undoes the rest of revision %d", tried.NextRevision)
	}
	if tried.NextCursor != "" {
		deed += " and more, in batches, newest first"
	}
	if tried.Effect != nil {
		deed += ": " + api.EffectWords(tried.Effect)
	}
	return confirm.Agree(cmd, "This "+deed+".", "this "+deed)
}

// undoInParts undoes as much as the request names, in as many calls as it takes. One undo takes back all of them.
func undoInParts(cmd *cobra.Command, client changesv1.ChangesServiceClient, request *changesv1.UndoRequest) (*changesv1.UndoResponse, error) {
	all, left := &changesv1.UndoResponse{}, "the earlier changes"
	request.Operation = seed.NewID().String()
	for {
		undone, err := undoPart(cmd, client, request)
		if err != nil {
			if request.Cursor != "" {
				cmd.PrintErrf("undone: the latest %s. Not undone: %s. Run the command again to continue\n", cli.Count(len(all.Undone), "request"), left)
			}
			return nil, err
		}
		for _, event := range undone.Undone { // a call that is undone in two parts is in both
			if n := len(all.Undone); n == 0 || all.Undone[n-1].GetRevision() != event.GetRevision() {
				all.Undone = append(all.Undone, event)
			}
		}
		all.Conflicts, all.OtherProjects = withConflicts(all.Conflicts, undone.Conflicts), union(all.OtherProjects, undone.OtherProjects)
		if all.Token, request.Cursor = undone.Token, undone.NextCursor; undone.NextCursor == "" {
			return all, nil
		}
		if undone.NextRevision != 0 {
			left = fmt.Sprintf("all or part of revision %d, and earlier revisions", undone.NextRevision)
		}
	}
}

// requireComplete fails if the history has lost changes that were to be undone. Unlike conflicts, nobody chose to keep these.
func requireComplete(undone *changesv1.UndoResponse) error {
	for _, conflict := range undone.Conflicts {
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
func sayOtherProjects(cmd *cobra.Command, request *changesv1.UndoRequest, undone *changesv1.UndoResponse) {
	if request.Key != "" {
		return
	}
	var revisions []string
	for _, revision := range request.Revisions {
		revisions = append(revisions, strconv.FormatUint(revision, 10))
	}
	for _, project := range undone.OtherProjects {
		cmd.PrintErrf("the same requests also changed project %s: %s\n", cli.Name(project), cli.Command("undo", revisions, "--project", project))
	}
}

// restLines say that a dry run shows only the first part.
func restLines(tried *changesv1.UndoResponse) []string {
	if tried.NextRevision == 0 {
		return nil
	}
	return []string{fmt.Sprintf("would also undo the rest of revision %d and earlier revisions, in further batches", tried.NextRevision)}
}

// nothingToUndo also is the answer if there is no such key: the history may know keys that are gone.
func nothingToUndo(request *changesv1.UndoRequest, did *trail) string {
	if request.Key == "" {
		return "nothing to undo: none of these changes is still in effect"
	}
	nothing := fmt.Sprintf("nothing to undo: key %s has made no changes since %s that are still in effect", cli.Name(request.Key), cli.Instant(request.Since))
	if did.key.id == "" {
		nothing += ". Check the name."
	}
	return nothing
}

// undoneLines say what was undone, what could not be, and who gains or loses what.
func undoneLines(c *api.Connection, answer *changesv1.UndoResponse, before string) (lines []string) {
	for _, event := range answer.Undone {
		for _, line := range firstEventLines(event, c.Project) {
			lines = append(lines, before+line)
		}
	}
	for _, conflict := range answer.Conflicts {
		lines = append(lines, fmt.Sprintf("not undone (revision %d): %s", conflict.Revision, cli.Printable(conflict.Message)))
	}
	if answer.Effect != nil && len(answer.Undone) > 0 {
		lines = append(lines, api.EffectLines(answer.Effect)...)
	}
	return lines
}
