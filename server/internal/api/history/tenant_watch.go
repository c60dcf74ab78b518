package history

import (
	"context"
	"slices"

	"google.golang.org/grpc"

	"github.com/remit-io/remit/fsm"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
	"github.com/remit-io/remit/proto/reason"
	"github.com/remit-io/remit/server/internal/problem"
	"github.com/remit-io/remit/server/internal/rpc"
	"github.com/remit-io/remit/server/internal/tokens"
)

const (
	// tenantBatchScale lets one watcher keep up with all tenants within the default rate limit.
	tenantBatchScale = 10
	tenantBatch      = tenantBatchScale * rpc.SentEvents
)

// tenantWatchRequest is what WatchTenantEvents and PollTenantEvents have in common.
type tenantWatchRequest interface {
	tenantRequest
	GetTenantPattern() string
	GetAfter() string
	GetFromOldest() bool
}

// A tenantWatcher is a call that hears of tenants' events.
//
// One entry can have events for 50,000 tenants, which is too much for one response. So a position is the place of an entry, followed by
// the last tenant that was sent if the entry is not finished.
type tenantWatcher struct {
	watcher[*historyv1.TenantEvent]
	query tenantQuery
	// unfinished is the entry within which the call starts, and sentUpTo the last of its tenants that the caller has.
	unfinished rpc.HistoryPosition
	sentUpTo   string
}

func (s *Service) watchTenants(ctx context.Context, r tenantWatchRequest) (_ *tenantWatcher, err error) {
	c, f := rpc.CallOf(ctx), &tenantWatcher{}
	if f.query, err = tenantQueryOf(c, r, r.GetTenantPattern()); err != nil {
		return nil, err
	}
	f.history, f.call, f.search = s, c, f.searchRest
	if _, isToken := tokens.Parse(r.GetAfter()); isToken || r.GetAfter() == "" {
		f.place, err = s.startOf(ctx, c.State, r.GetAfter(), r.GetFromOldest())
	} else {
		err = f.resume(ctx, r.GetAfter())
	}
	if err != nil {
		return nil, err
	}
	f.release, err = s.Watchers.Take(c.Caller)
	return f, err
}

func (f *tenantWatcher) resume(ctx context.Context, position string) error {
	text, err := f.query.positions.ParseCursor(f.call.State, position)
	if err != nil || len(text) < placeBytes {
		return problem.PositionWrong.With(position)
	}
	f.place.Epoch, f.place.Revision = parsePlace(text[:placeBytes])
	if state := f.call.State; f.place.Epoch != state.Epoch || f.place.Revision > state.Revision {
		if state, err = f.history.newestFrom(ctx, f.place, position); err != nil {
			return err
		}
		// A recovery can have lost the entry of which the caller has a part, although it kept all before that.
		if _, isKept := state.HistoryAfter(f.place.Epoch, f.place.Revision); !isKept {
			return reason.HistoryNotKept.With()
		}
	}
	if f.sentUpTo = text[placeBytes:]; f.sentUpTo != "" {
		f.unfinished = f.place
		f.place.Revision--
	}
	return nil
}

// searchRest is the query's search, without the events that the caller has.
func (f *tenantWatcher) searchRest(c *rpc.Call, w *rpc.Work) (tenantSearch, error) {
	search, err := f.query.search(c, w)
	all := search.Events
	search.Scale, search.Events = tenantBatchScale, func(stored fsm.StoredEntry) []*historyv1.TenantEvent {
		if epoch, revision := stored.Place(); f.unfinished != (rpc.HistoryPosition{Epoch: epoch, Revision: revision}) {
			return all(stored)
		}
		return slices.DeleteFunc(all(stored), func(e *historyv1.TenantEvent) bool { return e.Tenant <= f.sentUpTo })
	}
	return search, err
}

// cut splits the events that the watcher has just returned into a batch, the position after it, and the rest. A search ends with the
// entry that fills a batch, so the rest is of that entry.
func (f *tenantWatcher) cut(all []*historyv1.TenantEvent) (batch []*historyv1.TenantEvent, position string, rest []*historyv1.TenantEvent) {
	at, tenant := f.place, ""
	if batch = all; len(all) > tenantBatch {
		batch, rest, tenant = all[:tenantBatch], all[tenantBatch:], all[tenantBatch-1].Tenant
	} else if at.Epoch == f.unfinished.Epoch && at.Revision < f.unfinished.Revision { // this node has yet to come there
		at, tenant = f.unfinished, f.sentUpTo
	}
	return batch, f.query.positions.Cursor(f.call.State, placeOf(at.Epoch, at.Revision)+tenant), rest
}

// WatchTenantEvents sends tenants' events as they happen.
func (s *Service) WatchTenantEvents(
	req *historyv1.WatchTenantEventsRequest, stream grpc.ServerStreamingServer[historyv1.WatchTenantEventsResponse],
) error {
	f, err := s.watchTenants(stream.Context(), req)
	if err != nil {
		return err
	}
	defer f.release()
	return f.stream(stream.Context(), func(rest []*historyv1.TenantEvent) error {
		for {
			resp := &historyv1.WatchTenantEventsResponse{}
			resp.Events, resp.Position, rest = f.cut(rest)
			if err := stream.Send(resp); err != nil || len(rest) == 0 {
				return err
			}
		}
	})
}

// PollTenantEvents returns tenants' next events, or none after a while.
func (s *Service) PollTenantEvents(ctx context.Context, req *historyv1.PollTenantEventsRequest) (*historyv1.PollTenantEventsResponse, error) {
	f, err := s.watchTenants(ctx, req)
	if err != nil {
		return nil, err
	}
	defer f.release()
	all, err := f.poll(ctx)
	if err != nil {
		return nil, err
	}
	batch, position, _ := f.cut(all)
	return &historyv1.PollTenantEventsResponse{Events: batch, Position: position}, nil
}
