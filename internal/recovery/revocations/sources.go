package revocations

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/backup"
	"github.com/remit-io/remit/internal/backup/backupsource"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
	paginationv1 "github.com/remit-io/remit/proto/pagination/v1"
	"github.com/remit-io/remit/server/events"
)

// readSources reads the lost changes, and notes a gap unless the sources continue from the base as far as any can.
func (r *repair) readSources() error {
	base := r.loss.base
	hasOthers := r.From != "" || len(r.AuditLogs) > 0
	if err := r.readOthers(); err != nil {
		return err
	}
	othersEnd := r.loss.last[base.Epoch].time
	history, err := r.readHistories()
	if err != nil && !(hasOthers && api.IsDenied(err)) {
		return err
	}
	if !hasOthers && !history.hasRestore && len(r.loss.last) == 0 {
		return cli.Usagef("this cluster's history does not have the lost changes: name an audit log, or a backup in --from; " + withoutSources)
	}
	laterEpochs := maps.Clone(r.loss.last) // those of later recoveries are other timelines in a backup
	delete(laterEpochs, base.Epoch)
	reliesOnHistory := !hasOthers || len(laterEpochs) > 0 && len(r.AuditLogs) == 0
	hasEnd := base.Cluster == r.loss.here.Cluster && history.hasRestore && !history.hasRecovery
	if reliesOnHistory && !r.coversAll {
		r.Notes = append(r.Notes, "the cluster's history shows only the organisation "+cli.Name(r.me.Organisation.GetName()))
	}
	switch isTrimmed := !history.begins.IsZero(); {
	case reliesOnHistory && !r.readsWholeHistory():
		r.gap("this key may not read the organisation's whole history")
	case reliesOnHistory && isTrimmed:
		r.gap("the history no longer goes back to revision %d", r.LostAfter)
	case hasEnd && isTrimmed && othersEnd.Before(history.begins):
		r.gap("no source has the changes up to %s, where the cluster's history begins", backup.FormatTime(history.begins))
	case !hasOthers && !hasEnd && r.After == 0:
		r.gap("the cluster's history lacks the last changes of epoch %s, which ended with a recovery or in another cluster", r.LostEpoch)
	}
	if r.KnownUntil = r.loss.last[base.Epoch].time; r.KnownUntil.IsZero() && base.Time != 0 {
		r.KnownUntil = time.UnixMilli(base.Time).UTC()
	}
	return nil
}

const withoutSources = "without one, repeat the removals by hand, and run remit release --accept-restored-access"

// readOthers reads the backup and the audit logs.
func (r *repair) readOthers() (err error) {
	covered := r.LostAfter
	if r.From != "" {
		covered, err = r.readBackup()
	}
	if err != nil || len(r.AuditLogs) == 0 {
		return err
	}
	return r.readAuditLogs(covered)
}

func (r *repair) gap(format string, values ...any) {
	r.Gaps = append(r.Gaps, fmt.Sprintf(format, values...))
}

// A historySpan is what the cluster's own history shows of the time since the base.
type historySpan struct {
	// hasRestore means that an epoch since then began with a restore of the running cluster, which keeps the history up to that moment.
	// hasRecovery means that one began otherwise.
	hasRestore, hasRecovery bool
	// begins is the time of the oldest event, if the history no longer goes back to the base.
	begins time.Time
}

// readHistories reads what the cluster's history has of each organisation.
func (r *repair) readHistories() (span historySpan, _ error) {
	for _, o := range r.organisations {
		if err := r.readHistory(o.Id, &span); err != nil {
			return span, err
		}
	}
	return span, nil
}

func (r *repair) readHistory(organisation string, span *historySpan) error {
	client := historyv1.NewHistoryServiceClient(r.c.Node())
	epoch := r.loss.here.Epoch
	followsRestore := false // the event after the current one, in the order of time
	return api.EachPage(func(page *paginationv1.PaginationRequest) (*paginationv1.PaginationResponse, error) {
		found, err := client.ListEvents(r.contextIn(organisation), &historyv1.ListEventsRequest{
			Pagination: page, Consistency: organisationv1.Consistency_FULLY_CONSISTENT, IncludeRequests: new(true),
		})
		if err != nil {
			return nil, err
		}
		for _, e := range found.Events {
			at, _ := api.ParsePosition(e.Token)
			if at.Epoch != epoch && !followsRestore {
				span.hasRecovery = true
			}
			if r.loss.isBefore(place{Position: at, time: e.Time.AsTime()}) {
				return nil, nil
			}
			epoch = at.Epoch
			followsRestore = e.Changes[0].Action == historyv1.Action_RESTORED
			span.hasRestore = span.hasRestore || followsRestore && r.loss.base.Cluster == at.Cluster
			r.loss.addEvent(at, e)
		}
		if isLast := found.GetPagination().GetNextCursor() == ""; isLast && found.Begins != nil {
			span.begins = found.Begins.AsTime()
		}
		return found.Pagination, nil
	})
}

func (r *repair) readsWholeHistory() bool {
	return r.coversAll || slices.Contains(r.me.Rights, "audit.get") && r.me.ProjectName == api.AdminProject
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
