package revocations

import (
	"errors"
	"fmt"
	"slices"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/backup"
	"github.com/remit-io/remit/internal/backup/backupsource"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/server/events"
)

// readBackup returns the revision of the base's epoch up to which nothing is missing.
func (r *repair) readBackup() (covered uint64, _ error) {
	isContinuous, err := r.Backup.IsContinuous(r.From)
	if err != nil {
		return 0, err
	}
	if !isContinuous {
		r.reachesBase = true
		return r.readSnapshot()
	}
	base := r.loss.base
	line, err := r.Backup.OpenTimeline(r.cmd, r.From, base.Epoch)
	if err != nil {
		return 0, err
	}
	isOfSurvivor := base.Cluster == r.loss.here.Cluster // which is usually ahead of its backup, and then has all that is known
	r.reachesBase = line.Newest.Revision >= base.Revision || line.Newest.Time.UnixMilli() >= base.Time || isOfSurvivor
	isWhole, err := r.readTimeline(line, r.LostAfter)
	if err != nil {
		return 0, err
	}
	covered = r.LostAfter
	if isWhole {
		covered = max(covered, line.Newest.Revision)
	}
	return covered, r.readLaterTimelines(line)
}

// readTimeline reads the history of a timeline's newest state, and of earlier ones as far as that has been trimmed.
func (r *repair) readTimeline(line *backupsource.Timeline, after uint64) (isWhole bool, _ error) {
	if line.IsCut {
		r.gap("the backup lacks an object after %s", line.Newest)
	}
	for revision := line.Newest.Revision; revision > after; {
		state, err := line.StateAt(r.cmd.Context(), revision)
		if errors.Is(err, fsm.ErrUpgrade) {
			return false, &cli.Failure{Message: fmt.Sprintf("cannot read the backup: %v", err), Hint: backupsource.Advice(err), Cause: err}
		}
		if err == nil {
			if begins := r.readState(state); begins < revision {
				revision = begins
				continue
			}
			err = errors.New("its history is empty")
		}
		r.gap("revisions %d to %d cannot be read from the backup: %v", after+1, revision, err)
		return false, r.cmd.Context().Err()
	}
	return true, nil
}

// readLaterTimelines reads those that recoveries have begun since the base. One of another cluster can be the base's successor, whose
// removals were lost too, or a copy for a test, whose removals must not be repeated. Only the operator knows which.
func (r *repair) readLaterTimelines(first *backupsource.Timeline) error {
	base, here := r.loss.base, r.loss.here
	if base.Time == 0 {
		return nil
	}
	endings, err := first.Rivals(r.cmd.Context())
	if err != nil {
		return fmt.Errorf("cannot list the backup's other timelines: %w", err)
	}
	for _, e := range endings {
		if e.Epoch == here.Epoch || e.Last.Time.UnixMilli() <= base.Time || r.Except.useEpoch(e.Epoch) {
			continue
		}
		isOwn := e.Cluster == base.Cluster || e.Cluster == here.Cluster
		switch {
		case e.Epoch == (fsm.Epoch{}): // it has no snapshot, so it cannot be read
			if isOwn && e.Cluster != here.Cluster {
				r.gap("the backup has writes up to %s in a timeline without its snapshots", e.Last)
			}
		case isOwn || slices.Contains(r.Include, e.Epoch.String()):
			err = r.readLaterTimeline(e)
		case base.Cluster != here.Cluster && r.continuesBase(e): // a cluster that has kept its ID has no successor
			r.gap("cluster %s continued from the same data until %s: pass --include %s if it was your cluster, or --except %[3]s if it was a copy",
				e.Cluster, backup.FormatTime(e.Last.Time), e.Epoch)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (r *repair) readLaterTimeline(e backup.Ending) error {
	line, err := r.Backup.OpenTimeline(r.cmd, r.From, e.Epoch)
	if err != nil {
		return err
	}
	_, err = r.readTimeline(line, line.Oldest.Revision)
	return err
}

// continuesBase reports whether a timeline has one of the run's organisations. One that cannot be read is another cluster's, with its own key.
func (r *repair) continuesBase(e backup.Ending) bool {
	line, err := r.Backup.OpenTimeline(r.cmd, r.From, e.Epoch)
	if err != nil {
		return true
	}
	state, err := line.StateAt(r.cmd.Context(), line.Newest.Revision)
	if err != nil {
		return !errors.Is(err, backup.ErrWrongKey)
	}
	for _, o := range r.organisations {
		id, _ := fsm.ParseID(o.Id)
		if _, exists := state.Organisation(id); exists {
			return true
		}
	}
	return false
}

func (r *repair) readSnapshot() (covered uint64, _ error) {
	loaded, err := r.Backup.Load(r.cmd, r.From, fsm.ID{})
	if errors.Is(err, fsm.ErrUpgrade) {
		return 0, err
	}
	if err != nil {
		return 0, cli.Hinted(err, "an audit log is an argument, without --from")
	}
	if state, base := loaded.State, r.loss.base; state.Epoch != base.Epoch && (state.Cluster != base.Cluster || state.Epoch == r.loss.here.Epoch) {
		return 0, &cli.Failure{Message: fmt.Sprintf("%s is not from epoch %s, whose end was lost", loaded, base.Epoch), Hint: "use a snapshot from before the recovery"}
	}
	if loaded.State.Epoch == r.loss.base.Epoch && loaded.State.Revision <= r.LostAfter {
		return 0, &cli.Failure{
			Message: fmt.Sprintf("%s is no newer than the restored data, so it has none of the lost changes", loaded),
			Hint:    "use a later snapshot, a continuous backup or an audit log; " + withoutSources,
		}
	}
	if begins := r.readState(loaded.State); begins > r.LostAfter {
		r.gap("the snapshot's history lacks revisions %d to %d", r.LostAfter+1, begins)
		return r.LostAfter, nil
	}
	return max(r.LostAfter, loaded.State.Revision), nil
}

// readState adds the lost events in a state's history. It returns the revision after which that has them all.
func (r *repair) readState(state *fsm.State) (begins uint64) {
	if !state.HasHistory() {
		return state.Revision
	}
	entries, isComplete := state.HistoryAfter(r.loss.base.Epoch, r.LostAfter)
	if !isComplete {
		_, begins = state.HistoryStart()
		entries, _ = state.HistoryAfter(state.HistoryStart())
	}
	masked := maskedRecords{}
	for entry := range entries {
		e := entry.Read()
		at, event := api.Position{Cluster: state.Cluster, Epoch: e.Epoch, Revision: e.Revision}, events.Message(e.WithRequests())
		if r.loss.has(place{Position: at, time: event.Time.AsTime()}) && len(e.Changes) > 0 && r.Except.use(at) {
			masked.add(e)
		} else if len(e.Undoes) == 0 {
			removedAgain := masked.removedAgain(e)
			if len(e.Requests()) == 0 {
				event.Changes = slices.Concat(removedAgain, emptyRemovals(state, e), event.Changes)
			}
		}
		r.loss.addEvent(at, event)
	}
	return begins
}
