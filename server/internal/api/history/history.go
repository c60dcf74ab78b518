package history

import (
	"context"
	"encoding/binary"
	"iter"
	"math"

	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
	"github.com/remit-io/remit/server/events"
	"github.com/remit-io/remit/server/internal/rpc"
)

// eventFilter is what the calls about events have in common.
type eventFilter interface {
	GetProjectName() string
	GetPrincipalId() string
	GetResourceUri() string
	GetRole() string
	GetPermission() string
	GetKey() string
	GetOnBehalfOf() string
	GetEscalations() bool
	GetReviews() bool
}

func filterOf(r eventFilter) (*events.Filter, error) {
	f := &events.Filter{
		Project: r.GetProjectName(), Role: r.GetRole(), Permission: r.GetPermission(),
		Key: r.GetKey(), OnBehalfOf: r.GetOnBehalfOf(), Escalations: r.GetEscalations(), Reviews: r.GetReviews(),
	}
	if principal := r.GetPrincipalId(); principal != "" {
		f.Principals = []string{principal}
	}
	if uri := r.GetResourceUri(); uri != "" {
		var err error
		if f.Resource, err = index.ParseURI(uri); err != nil {
			return nil, err
		}
	}
	return f, nil
}

// ListEvents returns a page of the history, the newest event first.
func (s *Service) ListEvents(ctx context.Context, req *historyv1.ListEventsRequest) (*historyv1.ListEventsResponse, error) {
	c := rpc.CallOf(ctx)
	filter, err := filterOf(req)
	if err != nil {
		return nil, err
	}
	w := s.Work(ctx, c)
	defer w.Done()
	type found struct {
		stored fsm.StoredEntry
		event  *historyv1.Event
	}
	viewer, since, until := c.Viewer(), int64(0), int64(math.MaxInt64)
	if viewer.SeesNothing() {
		return nil, c.SeesNothing()
	}
	filter.Organisation, filter.MaxChanges = c.Caller.Organisation, int(min(req.MaxChanges, math.MaxInt32))
	filter.Requests = req.GetIncludeRequests()
	if f := filter; len(f.Principals) > 0 {
		f.Held = c.HeldBy(w, viewer, f)
	}
	if p, ok := c.Caller.Organisation.Project(filter.Project); ok && filter.Resource != "" && !filter.Reviews {
		ancestors := p.WithBudget(w.Budget).WithRedaction(c.Redaction(p)).Ancestors(filter.Resource, nil)
		filter.Ancestors = map[fsm.ID][]string{p.ID: ancestors[:min(len(ancestors), events.MaxAncestors)]}
	}
	if req.Since != nil {
		since = req.Since.AsTime().UnixMilli()
	}
	if req.Until != nil {
		until = req.Until.AsTime().UnixMilli()
	}
	about := proto.Clone(req).(*historyv1.ListEventsRequest)
	about.Pagination, about.Token, about.Consistency, about.MaxChanges = nil, "", 0, 0
	asked, err := proto.MarshalOptions{Deterministic: true}.Marshal(about)
	if err != nil {
		return nil, err
	}
	list := rpc.Listing{Call: "events", Organisation: c.Caller.Organisation.ID, About: string(asked)}
	taken, next, err := rpc.Page(w, list, req.Pagination, rpc.Source[*found]{
		After: func(place string) iter.Seq[*found] {
			epoch, revision := parsePlace(place)
			entries := c.State.SearchBefore(viewer.Query(filter), epoch, revision, since, w.Budget)
			return rpc.Map(entries, func(stored fsm.StoredEntry) *found { return &found{stored: stored} })
		},
		Place: func(f *found) string { return placeOf(f.stored.Place()) },
		Keep: func(f *found) bool {
			f.event = c.EventMessage(w, viewer, filter, f.stored)
			at := f.event.GetTime().AsTime().UnixMilli()
			return f.event != nil && since <= at && at < until
		},
		Weigh: func(f *found) int { return proto.Size(f.event) },
	})
	resp := &historyv1.ListEventsResponse{Pagination: next, Token: s.TokenOf(c.State), Begins: rpc.HistoryStart(c.State)}
	for _, f := range taken {
		epoch, revision := f.stored.Place()
		f.event.Token = rpc.HistoryPosition{Epoch: epoch, Revision: revision}.Token(c.State.Cluster)
		resp.Events = append(resp.Events, f.event)
	}
	return resp, err
}

const placeBytes = len(fsm.Epoch{}) + 8

// placeOf returns the place of an entry as a cursor has it.
func placeOf(epoch fsm.Epoch, revision uint64) string {
	return string(binary.BigEndian.AppendUint64(epoch[:], revision))
}

func parsePlace(place string) (epoch fsm.Epoch, revision uint64) {
	if len(place) != placeBytes {
		return fsm.Epoch{}, 0
	}
	return fsm.Epoch([]byte(place[:len(epoch)])), binary.BigEndian.Uint64([]byte(place[len(epoch):]))
}

// ListRefusals returns the calls that this node rejected.
func (s *Service) ListRefusals(ctx context.Context, req *historyv1.ListRefusalsRequest) (*historyv1.ListRefusalsResponse, error) {
	return &historyv1.ListRefusalsResponse{Refusals: s.denials.Messages(rpc.CallOf(ctx).Caller.Organisation.ID, req.ProjectName)}, nil
}
