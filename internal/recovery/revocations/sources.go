package revocations

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/remit-io/remit/internal/backup"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
	paginationv1 "github.com/remit-io/remit/proto/pagination/v1"
)

// readSources reads the lost changes, and notes a gap unless the sources continue from the base as far as any can.
func (r *repair) readSources() error {
	base := r.loss.base
	hasOthers := r.From != "" || len(r.AuditLogs) > 0
	if err := r.readOthers(); err != nil {
		return err
	}
	othersEnd := r.loss.end()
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
	case hasOthers && !hasEnd && !r.reachesBase && r.After == 0:
		r.gap("the sources end before revision %d of epoch %s, so they have none of the lost changes", r.LostAfter, r.LostEpoch)
	case !hasOthers && !hasEnd && r.After == 0:
		r.gap("the cluster's history lacks the last changes of epoch %s, which ended with a recovery or in another cluster", r.LostEpoch)
	}
	r.KnownUntil = r.loss.last[base.Epoch].time // later epochs say nothing of the changes that this one has lost
	if r.KnownUntil.IsZero() && base.Time != 0 && (hasEnd || r.reachesBase) {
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
			if at.Epoch == r.loss.here.Epoch {
				r.recent.add(e)
			}
		}
		if isLast := found.GetPagination().GetNextCursor() == ""; isLast && r.beginsAfterBase(found.Begins) {
			span.begins = found.Begins.AsTime()
		}
		return found.Pagination, nil
	})
}

// beginsAfterBase takes the time of the oldest retained event. An idle organisation has none from before the base, even if others have.
func (r *repair) beginsAfterBase(begins *timestamppb.Timestamp) bool {
	return begins != nil && begins.AsTime().UnixMilli() >= r.loss.base.Time
}

func (r *repair) readsWholeHistory() bool {
	return r.coversAll || slices.Contains(r.me.Rights, "audit.get") && r.me.ProjectName == api.AdminProject
}
