package history

import (
	"context"
	"strings"

	"google.golang.org/grpc"

	"github.com/remit-io/remit/fsm"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
	"github.com/remit-io/remit/server/events"
	"github.com/remit-io/remit/server/internal/rpc"
	"github.com/remit-io/remit/server/internal/tokens"
)

// watchRequest is what WatchEvents and PollEvents have in common.
type watchRequest interface {
	eventFilter
	GetAfter() string
	GetFromOldest() bool
}

type eventSearch = rpc.EventSearch[*historyv1.Event]

func (s *Service) watch(ctx context.Context, c *rpc.Call, r watchRequest) (*watcher[*historyv1.Event], error) {
	asked, err := filterOf(r)
	if err != nil {
		return nil, err
	}
	if c.Viewer().SeesNothing() {
		return nil, c.SeesNothing()
	}
	asked.Following = true
	var ancestors events.WatchedAncestors
	f := &watcher[*historyv1.Event]{history: s, call: c, search: func(c *rpc.Call, w *rpc.Work) (eventSearch, error) {
		viewer, filter := c.Viewer(), *asked // a copy, since the original lasts, and must not keep a state
		filter.MayAct, filter.Organisation = mayAct(c), c.Caller.Organisation
		filter.FindRequired(w.Budget)
		if ancestors.Widen(&filter, viewer, c.State, w.Budget); w.Err() != nil {
			return eventSearch{}, w.Err()
		}
		return eventSearch{Query: viewer.Query(&filter), Budget: w.Budget, Events: func(e fsm.StoredEntry) []*historyv1.Event {
			return withToken(c.EventMessage(w, viewer, &filter, e), e, c.State)
		}}, nil
	}}
	if f.place, err = s.startOf(ctx, c.State, r.GetAfter(), r.GetFromOldest()); err != nil {
		return nil, err
	}
	f.release, err = s.Watchers.Take(c.Caller)
	return f, err
}

// withToken returns the event of an entry with its token, or nothing for nil.
func withToken(event *historyv1.Event, stored fsm.StoredEntry, state *fsm.State) []*historyv1.Event {
	if event == nil {
		return nil
	}
	epoch, revision := stored.Place()
	event.Token = rpc.HistoryPosition{Epoch: epoch, Revision: revision}.Token(state.Cluster)
	return []*historyv1.Event{event}
}

// agentPrefix begins the names of principals that exist to act for others.
const agentPrefix = "agent:"

// mayAct returns what tells the known actors of a project: agents, and whoever the caller's key or another that it may list is bound to.
// Any principal can be named as an actor, but to count them all would leave no filter.
func mayAct(c *rpc.Call) func(project fsm.ID, principal string) bool {
	return func(project fsm.ID, principal string) bool {
		if strings.HasPrefix(principal, agentPrefix) || principal == c.Caller.Actor() {
			return true
		}
		p, exists := c.Caller.Organisation.ProjectByID(project)
		if !exists {
			return false
		}
		for range p.KeysBoundTo(principal, "") {
			return c.MaySee("apiKeys.list", "project", p.Name)
		}
		return false
	}
}

// WatchEvents sends events as they happen.
func (s *Service) WatchEvents(req *historyv1.WatchEventsRequest, stream grpc.ServerStreamingServer[historyv1.WatchEventsResponse]) error {
	ctx := stream.Context()
	c := rpc.CallOf(ctx)
	f, err := s.watch(ctx, c, req)
	if err != nil {
		return err
	}
	defer f.release()
	return f.stream(ctx, func(all []*historyv1.Event) error {
		return stream.Send(&historyv1.WatchEventsResponse{Events: all, Token: f.place.Token(c.State.Cluster)})
	})
}

// PollEvents returns the next events, or none after a while.
func (s *Service) PollEvents(ctx context.Context, req *historyv1.PollEventsRequest) (*historyv1.PollEventsResponse, error) {
	c := rpc.CallOf(ctx)
	f, err := s.watch(ctx, c, req)
	if err != nil {
		return nil, err
	}
	defer f.release()
	all, err := f.poll(ctx)
	if err != nil {
		return nil, err
	}
	return &historyv1.PollEventsResponse{Events: all, Token: f.place.Token(c.State.Cluster)}, nil
}

// Next is Server.NextEvents. withRequests includes the changes with the action REQUESTED.
func (s *Service) Next(ctx context.Context, after string, withRequests bool) (all []*historyv1.Event, next string, err error) {
	t, ok := tokens.Parse(after)
	at := rpc.HistoryPosition{Epoch: t.Epoch, Revision: t.Revision}
	if !ok {
		at.Epoch, at.Revision = s.Store.State().HistoryStart()
	}
	for {
		all, err := advanceNewest(ctx, s, &at, func(state *fsm.State) (eventSearch, error) {
			return eventSearch{Events: func(stored fsm.StoredEntry) []*historyv1.Event {
				e := stored.Read()
				if withRequests {
					e = e.WithRequests()
				}
				if len(e.Changes) > 0 {
					return withToken(events.Message(e), stored, state)
				}
				return nil
			}}, nil
		})
		if err != nil || len(all) > 0 {
			return all, at.Token(s.Store.State().Cluster), err
		}
		if _, err := s.Store.Wait(ctx, at.Revision+1); err != nil {
			return nil, after, err
		}
	}
}
