package remit

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/clients/remit/internal/token"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
	paginationv1 "github.com/remit-io/remit/proto/pagination/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

func TestWatchKeepsItsPositionAcrossFailures(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		var polls atomic.Int32
		w.answers(func(s seen) (proto.Message, error) {
			poll, ok := s.request.(*historyv1.PollEventsRequest)
			switch {
			case !ok:
				return &historyv1.AwaitChangeResponse{Token: tokenAt(0, 5)}, nil
			case polls.Add(1)%5 != 0: // longer than the deadline of a call
				return s.hang()
			}
			next := token.Parse(poll.After).Revision + 1
			return &historyv1.PollEventsResponse{Events: []*historyv1.Event{{Revision: next}}, Token: tokenAt(0, next)}, nil
		})
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		var revisions []uint64
		var last error
		for event, err := range w.client(Config{}).Watch(ctx, WatchFilter{}, "") {
			if last = err; err == nil {
				revisions = append(revisions, event.Revision)
			}
			if len(revisions) == 3 {
				cancel()
			}
		}
		if !slices.Equal(revisions, []uint64{6, 7, 8}) || !errors.Is(last, context.Canceled) {
			t.Errorf("got %v, and then %v", revisions, last)
		}
	})
}

func TestConnRetriesAWriteAndReadsIt(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.answers(func(s seen) (proto.Message, error) { w.answers(yes); return s.hang() })
		conn, request := w.client(Config{Project: "p"}).Conn(), new(changesv1.ApplyRequest)
		_, writeErr := changesv1.NewChangesServiceClient(conn).Apply(t.Context(), request)
		_, readErr := permissionsv1.NewPermissionsServiceClient(conn).Check(t.Context(), nil)
		calls := w.calls()
		if writeErr != nil || readErr != nil || len(calls) != 3 || request.ProjectName != "" {
			t.Fatalf("%d calls for %v: %v, %v", len(calls), request, writeErr, readErr)
		}
		if id := calls[0].headers["remit-request-id"]; len(id) != 1 || !slices.Equal(id, calls[1].headers["remit-request-id"]) {
			t.Errorf("the attempts have %v and %v", calls[0].headers, calls[1].headers)
		}
		if want := (&permissionsv1.CheckPermissionRequest{ProjectName: "p", Token: tokenAt(0, 10)}); !proto.Equal(calls[2].request, want) {
			t.Errorf("got %v, want %v", calls[2].request, want)
		}
	})
}

func TestOptionsThatAnOlderNodeIgnores(t *testing.T) {
	inWorld(t, func(t *testing.T, w *world) {
		w.answers(func(seen) (proto.Message, error) { return &accessv1.ListHoldersResponse{Token: tokenAt(0, 1)}, nil })
		c := w.client(Config{})
		_, stored := c.ResourceGrants(t.Context(), "/a")
		_, actor := c.Who(t.Context(), "/a", "", SharedWithActor("agent"))
		if Reason(stored) != "UNIMPLEMENTED" || Reason(actor) != "UNIMPLEMENTED" {
			t.Errorf("got %v and %v", stored, actor)
		}
	})
}

func TestDryRunHasOneRevision(t *testing.T) {
	for _, tc := range []struct {
		lastWrite, revision uint64
		differences         int
		more                bool
	}{{1, 1, 2, false}, {2, 2, 2, false}, {100, 5, 1, true}} {
		inWorld(t, func(t *testing.T, w *world) {
			var calls atomic.Uint64
			w.answers(func(s seen) (proto.Message, error) {
				effect := &changesv1.Effect{Differences: []*changesv1.Difference{{}}}
				if s.request.(*changesv1.ApplyRequest).Pagination.GetCursor() == "" {
					effect.Pagination = &paginationv1.PaginationResponse{NextCursor: "next"}
				}
				return &changesv1.ApplyResponse{Effect: effect, Token: tokenAt(0, min(calls.Add(1), tc.lastWrite))}, nil
			})
			got, err := w.client(Config{}).DryRun(t.Context(), nil)
			if err != nil || got.Token != tokenAt(0, tc.revision) || len(got.Differences) != tc.differences || got.More != tc.more {
				t.Errorf("%+v: got %+v: %v", tc, got, err)
			}
		})
	}
}
