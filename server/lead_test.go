package server

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"

	"github.com/remit-io/remit/fsm"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	"github.com/remit-io/remit/proto/reason"
	"github.com/remit-io/remit/server/internal/rpc"
	"github.com/remit-io/remit/server/internal/wait"
	"github.com/remit-io/remit/server/seed"
)

// Leadership may move while a call is under way: from here to elsewhere, and to
// here. Nobody notices.
func TestLeadershipMoves(t *testing.T) {
	t.Parallel()
	for _, service := range []string{serviceName, "REST"} {
		f := newFollower(t)
		api := f.leader.client(service)
		api.sample()
		conn := f.links.conn
		// The node that was asked led, until the command was to be appended.
		moved := false
		f.log.hook(func(l *memoryLog) {
			l.before = func(context.Context, fsm.Kind) error {
				if moved {
					return nil
				}
				moved = true
				return reason.NotApplied.With("leadership moves")
			}
			n := 0
			l.onLeader = func() (grpc.ClientConnInterface, bool, error) {
				switch n++; n {
				case 1, 4:
					return nil, true, nil
				case 2:
					return nil, false, errors.New("an election is under way")
				}
				return conn, false, nil // its own listener for nodes stands in for the next leader's
			}
		})
		if _, err := api.call(api.ctx, grantRequest(project, "ben", "/b", []string{"read"})); err != nil {
			t.Errorf("%s: %v", service, err)
		}
		all := f.log.commands(t)
		first, last := all[len(all)-2].Envelope, all[len(all)-1].Envelope
		if first.Request != last.Request || first.Peer != last.Peer || first.Content != last.Content {
			t.Errorf("%s: %+v became %+v", service, first, last)
		}
		f.log.hook(func(l *memoryLog) { l.onLeader = nil })
		if !api.allowed("ben", "/b", "read") {
			t.Errorf("%s: it was not granted", service)
		}
	}
}

// A leader that hangs does not keep a write until its time is up: the next one is
// asked.
func TestLeaderHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t).ready()
		api := n.localClient()
		api.sample()
		hung := 0
		n.log.hook(func(l *memoryLog) {
			l.before = func(ctx context.Context, _ fsm.Kind) error {
				if hung++; hung > 2 {
					return nil
				}
				<-ctx.Done()
				return ctx.Err()
			}
		})
		start := time.Now()
		if _, err := api.call(api.ctx, grantRequest(project, "ben", "/b", []string{"read"})); err != nil {
			t.Fatal(err)
		}
		if took := time.Since(start); took != 2*(attemptTimeout+rpc.RetryDelay) {
			t.Errorf("took %v", took)
		}
	})
}

// A refusal is the newest state's, not that of a leader that does not know yet
// what the cluster has committed.
func TestRefusalsAreConfirmed(t *testing.T) { synctest.Test(t, testRefusalsAreConfirmed) }

func testRefusalsAreConfirmed(t *testing.T) {
	n := newNode(t).ready()
	api := n.localClient()
	grant := grantRequest(project, "ben", "/b", []string{"late"})
	n.log.hook(func(l *memoryLog) {
		l.onRead = func(context.Context) (uint64, error) {
			n.log.put(t, &fsm.PutPermission{Scope: n.scope(), ID: seed.NewID(), Name: "late"})
			return n.store.State().Revision, nil
		}
	})
	if _, err := api.call(api.ctx, grant); err != nil {
		t.Errorf("refused at an older state: %v", err)
	}
	n.log.hook(func(l *memoryLog) { l.onRead = nil })
	api.refuse(t, api.ctx, grantRequest(project, "ben", "/b", []string{"never"}), "PERMISSION_NOT_FOUND", "never")

	// A node that cannot confirm that it leads does not refuse; it has done nothing.
	n.log.hook(func(l *memoryLog) {
		l.onRead = func(context.Context) (uint64, error) { return 0, errors.New("no majority") }
	})
	ctx, cancel := context.WithTimeout(api.ctx, 2*rpc.RetryDelay)
	defer cancel()
	api.refuse(t, ctx, grantRequest(project, "ben", "/b", []string{"never"}), "NOT_APPLIED")
}

// That an undo has nothing to do is the newest state's answer, too.
func TestIdleUndoIsConfirmed(t *testing.T) {
	n := newNode(t).ready()
	api := n.localClient()
	api.permission("gone")
	before := n.store.State().Revision
	api.grant("ben", "/b", []string{"gone"}, nil)
	undo := &changesv1.UndoRequest{ProjectName: project, Revisions: api.revisionsAfter(before)}
	api.revoke("ben", "/b", []string{"gone"}, nil)
	if _, err := changesv1.NewChangesServiceClient(api.conn).Undo(api.ctx, undo); err != nil {
		t.Fatal(err)
	}
	n.log.hook(func(l *memoryLog) {
		l.onRead = func(context.Context) (uint64, error) { return 0, errors.New("no majority") }
	})
	ctx, cancel := context.WithTimeout(api.ctx, 2*rpc.RetryDelay)
	defer cancel()
	if _, err := changesv1.NewChangesServiceClient(api.conn).Undo(ctx, undo); !reason.NotApplied.Is(err) {
		t.Errorf("without a majority: %v", err)
	}
}

// nextLeader is a connection on which every call succeeds at once.
type nextLeader struct{ grpc.ClientConnInterface }

func (nextLeader) Invoke(context.Context, string, any, any, ...grpc.CallOption) error { return nil }

// A transaction is not restarted on a slow leader, but it does move on to the next one.
func TestTransactionOnSlowLeader(t *testing.T) {
	const commitTime = 4 * time.Second
	for name, c := range map[string]struct{ replacedAfter, want time.Duration }{
		"same leader":    {time.Hour, commitTime},
		"replaced early": {time.Second, attemptTimeout + rpc.RetryDelay},
		"replaced late":  {3 * time.Second, 3*time.Second + rpc.RetryDelay},
	} {
		synctest.Test(t, func(t *testing.T) {
			n := newNode(t).ready()
			api := n.localClient()
			api.sample()
			start := time.Now()
			n.log.hook(func(l *memoryLog) {
				l.before = func(ctx context.Context, _ fsm.Kind) error {
					wait.Sleep(ctx, commitTime)
					return ctx.Err()
				}
				l.onLeader = func() (grpc.ClientConnInterface, bool, error) {
					if time.Since(start) < c.replacedAfter {
						return nil, true, nil
					}
					return nextLeader{}, false, nil
				}
			})
			_, err := api.tryToApply(
				changeWith(grantRequest(project, "ben", "/a", []string{"read"})),
				changeWith(grantRequest(project, "ben", "/b", []string{"read"})))
			if took := time.Since(start); err != nil || took != c.want {
				t.Errorf("%s: got %v after %v, want success after %v", name, err, took, c.want)
			}
		})
	}
}

func TestLargeWriteOnSlowLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t).ready()
		api := n.localClient()
		names := strings.Split("abcdefghijklmnopq", "")
		for _, name := range names {
			api.permission(name)
		}
		n.log.hook(func(l *memoryLog) {
			l.before = func(ctx context.Context, _ fsm.Kind) error {
				wait.Sleep(ctx, 2*attemptTimeout)
				return ctx.Err()
			}
		})
		start := time.Now()
		api.role("large", names...)
		if took := time.Since(start); took != 2*attemptTimeout {
			t.Errorf("the write took %v, want one attempt of %v", took, 2*attemptTimeout)
		}
	})
}

// If no later attempt gets through, the error names the change of leader, not the context that it cancelled.
func TestTransactionOnReplacedLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t).ready()
		api := n.localClient()
		api.sample()
		asked := 0
		n.log.hook(func(l *memoryLog) {
			l.before = func(ctx context.Context, _ fsm.Kind) error {
				<-ctx.Done()
				return ctx.Err()
			}
			l.onLeader = func() (grpc.ClientConnInterface, bool, error) {
				switch asked++; asked {
				case 1:
					return nil, true, nil
				case 2:
					return nextLeader{}, false, nil
				}
				return nil, false, errors.New("an election is under way")
			}
		})
		_, err := api.tryToApply(
			changeWith(grantRequest(project, "ben", "/a", []string{"read"})),
			changeWith(grantRequest(project, "ben", "/b", []string{"read"})))
		wantReason(t, err, "OUTCOME_UNKNOWN")
		if want := "the leader was replaced before it responded; then an election is under way"; !strings.Contains(rpc.MessageOf(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	})
}
