package revocations

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/backup/backupsource"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
	paginationv1 "github.com/remit-io/remit/proto/pagination/v1"
	"github.com/remit-io/remit/server/events"
)

func (r *repair) readSources() error {
	base, hasOthers := r.loss.base, r.From != "" || len(r.AuditLogs) > 0
	gap, isRestored, err := r.readHistories()
	others := maps.Clone(r.loss.last) // the epochs of later recoveries, which are other timelines in a backup
	switch delete(others, base.Epoch); {
	case err != nil && !api.IsDenied(err):
		return err
	case !hasOthers && !isRestored && len(r.loss.last) == 0:
		return cmp.Or(err, cli.Usagef("this cluster's history does not have the lost changes: name an audit log, or a backup in --from; "+
			"without either, repeat the removals by hand, and run remit release --accept-restored-access"))
	case !hasOthers || len(others) > 0 && len(r.AuditLogs) == 0:
		if !r.coversAll {
			r.Notes = append(r.Notes, "the cluster's history shows only the organisation "+cli.Name(r.me.Organisation.GetName()))
		}
		if gap != "" {
			r.gap("%s", gap)
		}
	}
	covered, err := base.Revision, error(nil)
	if r.From != "" {
		covered, err = r.readBackup()
	}
	if err == nil && len(r.AuditLogs) > 0 {
		err = r.readAuditLogs(covered)
	}
	if r.KnownUntil = r.loss.last[base.Epoch].time; r.KnownUntil.IsZero() && base.Time != 0 {
		r.KnownUntil = time.UnixMilli(base.Time).UTC()
	}
	return err
}

func (r *repair) gap(format string, values ...any) {
	r.Gaps = append(r.Gaps, fmt.Sprintf(format, values...))
}

// readHistories reads the cluster's own history, which a restore keeps. isRestored says that it had the base before a restore.
func (r *repair) readHistories() (gap string, isRestored bool, _ error) {
	for _, o := range r.organisations {
		ownGap, hasRestore, err := r.readHistory(o.Id)
		gap = cmp.Or(gap, ownGap)
		isRestored = isRestored || hasRestore
		if err != nil {
			return gap, isRestored, err
		}
	}
	return gap, isRestored, nil
}

func (r *repair) readHistory(organisation string) (gap string, isRestored bool, err error) {
	isComplete := false
	err = api.EachPage(func(page *paginationv1.PaginationRequest) (*paginationv1.PaginationResponse, error) {
		found, err := historyv1.NewHistoryServiceClient(r.c.Node()).ListEvents(r.contextIn(organisation), &historyv1.ListEventsRequest{
			Pagination: page, Consistency: organisationv1.Consistency_FULLY_CONSISTENT, IncludeRequests: new(true),
		})
		for _, e := range found.GetEvents() {
			at, _ := api.ParsePosition(e.Token)
			if isComplete = r.loss.isBefore(place{Position: at, time: e.Time.AsTime()}); isComplete {
				return nil, nil
			}
			isRestored = isRestored || r.loss.base.Cluster == at.Cluster && e.Changes[0].Action == historyv1.Action_RESTORED
			r.loss.addEvent(at, e)
		}
		isComplete = found.GetBegins() == nil
		return found.GetPagination(), err
	})
	readsAll := r.coversAll || slices.Contains(r.me.Rights, "audit.get") && r.me.ProjectName == api.AdminProject
	if !readsAll {
		gap = "this key may not read the organisation's whole history"
	} else if !isComplete {
		gap = fmt.Sprint("the history no longer goes back to revision ", r.LostAfter)
	}
	return gap, isRestored, err
}

// readBackup reads the history of the backup's newest state, and of earlier ones as far as that has been trimmed. It returns the revision up
// to which nothing is missing.
func (r *repair) readBackup() (covered uint64, _ error) {
	if isContinuous, err := r.Backup.IsContinuous(r.From); err != nil {
		return 0, err
	} else if !isContinuous {
		return r.readSnapshot()
	}
	line, err := r.Backup.OpenTimeline(r.cmd, r.From, r.loss.base.Epoch)
	if err != nil {
		return 0, err
	}
	if line.IsCut {
		r.gap("the backup lacks an object after %s", line.Newest)
	}
	for revision := line.Newest.Revision; revision > r.LostAfter; {
		state, err := line.StateAt(r.cmd.Context(), revision)
		if errors.Is(err, fsm.ErrUpgrade) {
			return 0, &cli.Failure{Message: fmt.Sprintf("cannot read the backup: %v", err), Hint: backupsource.Advice(err), Cause: err}
		}
		if err == nil {
			if begins := r.readState(state); begins < revision {
				revision = begins
				continue
			}
			err = errors.New("its history is empty")
		}
		r.gap("revisions %d to %d cannot be read from the backup: %v", r.LostAfter+1, revision, err)
		return r.LostAfter, r.cmd.Context().Err()
	}
	return max(r.LostAfter, line.Newest.Revision), nil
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
