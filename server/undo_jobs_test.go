package server

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/remit-io/remit/fsm"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	"github.com/remit-io/remit/proto/reason"
	"github.com/remit-io/remit/server/internal/undo"
)

// planUndo has the leader plan the undo of the marked changes, and returns a request that writes that plan, skipping its conflicts.
func (s *story) planUndo() *changesv1.UndoRequest {
	s.t.Helper()
	s.tell("*grant first /part; *grant second /part") // a preview with another part leaves its plan in the cache
	s.server.changesService().UndoPartSize = undo.Size{Grants: 1, Others: 1}
	call := changesv1.NewChangesServiceClient(s.conn).Undo
	cursor := do(s.apiClient, call, &changesv1.UndoRequest{ProjectName: project, Revisions: s.marked, InParts: true, DryRun: true}).NextCursor
	if cursor == "" {
		s.t.Fatal("the undo has only one part")
	}
	return &changesv1.UndoRequest{ProjectName: project, Revisions: s.marked, SkipConflicts: true, Cursor: cursor}
}

func (s *story) wantUndo(req *changesv1.UndoRequest, conflicts int, left string) {
	s.t.Helper()
	undone, err := changesv1.NewChangesServiceClient(s.conn).Undo(s.ctx, req)
	if err != nil || len(undone.Conflicts) != conflicts || s.stored() != left {
		s.t.Errorf("conflicts %v, error %v, left %q; want %d conflicts and %q", undone.GetConflicts(), err, s.stored(), conflicts, left)
	}
}

// A cached plan has the result of a new one, also for records that it left alone or followed through a move.
func TestUndoWithACachedPlan(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		story, meanwhile string
		conflicts        int
		left             string
	}{
		{"*grant a /x; revoke a /x", "grant a /x", 1, "a /x"},
		{"grant a /x; *revoke a /x; grant a /x", "revoke a /x", 1, ""},
		{"grant a /x; *revoke a /x; grant a /x", "grant a /x", 0, "a /x"},
		{"grant a /x; *revoke a /x; grant a /x", "move /x /y", 0, "a /y"},
		{"*add a; drop a", "add a", 1, "member a"},
		{"*grant a /x; revoke a /x", "undo 2", 0, ""},
		{"*grant a /x; undo 1", "undo 2", 0, ""},
		{"*grant a /x; move /x /y", "undo 2", 0, ""},
		{"stop a; grant a /x; *start a; *revoke a /x; stop a", "start a", 2, ""},
		{"create-role r read; *rename-role r s; rename-role s r", "rename-role r t; rename-role t r", 0, "role r"},
		{"create-role r read; *rename-role r s; rename-role s r", "rename-role r r", 0, "role r"},
	} {
		t.Run(c.story+", then "+c.meanwhile, func(t *testing.T) {
			s := newStory(t, fsm.MaxLevel)
			s.tell(c.story)
			req := s.planUndo()
			s.tell(c.meanwhile)
			s.wantUndo(req, c.conflicts, c.left)
		})
	}
}

func TestUndoChecksAgainAfterAFailedAttempt(t *testing.T) {
	t.Parallel()
	s := newStory(t, fsm.MaxLevel)
	s.tell("*grant a /x")
	req, service := s.planUndo(), s.server.changesService()
	s.tell("revoke a /x")
	req.InParts, service.Most = true, -1
	if part := do(s.apiClient, changesv1.NewChangesServiceClient(s.conn).Undo, req); len(part.Undone) > 0 {
		t.Fatalf("a part that took too long was written: %v", part)
	}
	req.InParts, service.Most = false, time.Hour
	s.tell("grant a /x")
	s.wantUndo(req, 1, "a /x")
}

// Two calls wait for one plan. The first stops reading the history when it finds the plan stale, so the plan lacks the removal.
func TestUndoDoesNotShareAStalePlan(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &story{company: &company{apiClient: newNode(t).ready().localClient()}}
		s.permission("read")
		s.role("reader", "read")
		s.tell("grant a /x; *revoke a /x; *grant b /x")
		req, release := s.planUndo(), make(chan struct{})
		var held atomic.Bool
		s.log.hook(func(l *memoryLog) {
			l.before = func(context.Context, fsm.Kind) error {
				if held.Swap(true) {
					return nil
				}
				<-release
				return reason.NotApplied.With("the log is busy")
			}
		})
		var calls sync.WaitGroup
		start := func() {
			calls.Go(func() { s.wantUndo(req, 1, "") })
			synctest.Wait()
		}
		start() // holds the plan while its write hangs
		s.tell("undo 3; remove a")
		start()
		start()
		close(release)
		calls.Wait()
	})
}
