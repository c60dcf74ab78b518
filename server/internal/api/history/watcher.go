package history

import (
	"cmp"
	"context"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/proto/reason"
	"github.com/remit-io/remit/server/internal/problem"
	"github.com/remit-io/remit/server/internal/rpc"
	"github.com/remit-io/remit/server/internal/wait"
)

const (
	// maxWatchers limits the calls that wait for events on this node, and ownWatchers those of one
	// organisation.
	maxWatchers, ownWatchers = 1000, 100
	// KeyWatchers limits those of one key.
	KeyWatchers = 50
	// quietPause is how long a call that heard nothing of the last changes waits before it looks again. So
	// those that wait for little cost little.
	quietPause = 50 * time.Millisecond
	// pollTime is how long PollEvents waits for the first event.
	pollTime = 20 * time.Second
	// watchInterval is how often a call that waits looks whether this node is still the right one.
	watchInterval = time.Second
	// tokenInterval is how often WatchEvents sends a token alone. So the caller's place does not get too
	// old while others make changes.
	tokenInterval = 10 * time.Second
)

func watcherSlots() rpc.Slots {
	return rpc.Slots{Node: maxWatchers, Organisation: ownWatchers, Key: KeyWatchers, Full: problem.TooManyWatchers.With}
}

// advanceNewest is Advance at the newest state. If this node does not have the place, it first makes
// sure that it is not only behind.
func advanceNewest[E proto.Message](
	ctx context.Context, s *Service, p *rpc.HistoryPosition, searchAt func(*fsm.State) (rpc.EventSearch[E], error),
) ([]E, error) {
	advance := func(state *fsm.State) ([]E, error) {
		search, err := searchAt(state)
		if err != nil {
			return nil, err
		}
		return search.Advance(p, state)
	}
	all, err := advance(s.Store.State())
	if !reason.HistoryNotKept.Is(err) {
		return all, err
	}
	newest, err := s.ReadNewest(ctx)
	if err != nil {
		return nil, err
	}
	return advance(newest)
}

// A watcher is a call that hears of events.
type watcher[E proto.Message] struct {
	history *Service
	call    *rpc.Call
	// search says which events to send at the call's state. It must not keep that state.
	search  func(*rpc.Call, *rpc.Work) (rpc.EventSearch[E], error)
	place   rpc.HistoryPosition
	quiet   bool   // there were changes the last time, and none for it
	release func() // its slot
}

// startOf returns the position after which a watch starts, given a revision token or none.
func (s *Service) startOf(ctx context.Context, state *fsm.State, token string, fromOldest bool) (at rpc.HistoryPosition, err error) {
	if token == "" {
		if at.Epoch, at.Revision = state.Epoch, state.Revision; fromOldest {
			at.Epoch, at.Revision = state.HistoryStart()
		}
		return at, nil
	}
	t, err := rpc.ParseToken(token, state)
	if err != nil {
		return at, err
	}
	at = rpc.HistoryPosition{Epoch: t.Epoch, Revision: t.Revision}
	if at.Epoch == state.Epoch && at.Revision > state.Revision { // ahead of this node, or of the cluster
		_, err = s.newestFrom(ctx, at, token)
	}
	return at, err
}

// newestFrom returns the newest state, and fails if the position that a caller has sent as this text is ahead of it.
func (s *Service) newestFrom(ctx context.Context, at rpc.HistoryPosition, text string) (*fsm.State, error) {
	newest, err := s.ReadNewest(ctx)
	if err == nil && at.Epoch == newest.Epoch && at.Revision > newest.Revision {
		return nil, problem.TokenAhead.With(text, newest.Revision)
	}
	return newest, err
}

// moveTo authorizes a call again at another state, and lets go of the one that it had.
func moveTo(call *rpc.Call, state *fsm.State) error {
	c, err := call.At(state)
	if err != nil {
		return err
	}
	if _, err := c.Authorize(); err != nil {
		return err
	}
	*call = *c
	return nil
}

// next returns the events since the last time. The caller's admin permissions are those of now.
func (f *watcher[E]) next(ctx context.Context) ([]E, error) {
	if err := cmp.Or(ctx.Err(), f.history.ready()); err != nil {
		return nil, err
	}
	w := f.history.Work(ctx, f.call)
	defer w.Done()
	began := f.place
	all, err := advanceNewest(ctx, f.history, &f.place, func(state *fsm.State) (rpc.EventSearch[E], error) {
		if err := moveTo(f.call, state); err != nil {
			return rpc.EventSearch[E]{}, err
		}
		return f.search(f.call, w)
	})
	f.quiet = len(all) == 0 && f.place != began
	if problem.ReadTooExpensive.Is(err) && f.place != began {
		return all, nil // the next time goes on from there
	}
	return all, err
}

// await waits a while for a state after the watcher's place.
func (f *watcher[E]) await(ctx context.Context) { f.history.awaitAfter(ctx, f.place.Revision, f.quiet) }

// awaitAfter waits a while for a state after a revision. Who was quiet pauses first.
func (s *Service) awaitAfter(ctx context.Context, revision uint64, quiet bool) {
	ctx, cancel := context.WithTimeout(ctx, watchInterval)
	defer cancel()
	if quiet {
		wait.Sleep(ctx, quietPause)
	}
	_, _ = s.Store.Wait(ctx, revision+1) // the caller looks whether there is anything
}

// stream sends events as they happen, until the call or its connection ends.
func (f *watcher[E]) stream(ctx context.Context, send func([]E) error) error {
	ends := rpc.ConnectionOf(ctx).Ends()
	for sent := (time.Time{}); ctx.Err() == nil && (ends.IsZero() || time.Now().Before(ends)); {
		all, err := f.next(ctx)
		if len(all) > 0 || err == nil && time.Since(sent) >= tokenInterval {
			if err := send(all); err != nil {
				return err
			}
			sent = time.Now()
		}
		if err != nil {
			return err
		}
		if len(all) == 0 {
			f.await(ctx)
		}
	}
	return ctx.Err()
}

// poll returns the next events, or none after a while.
func (f *watcher[E]) poll(ctx context.Context) ([]E, error) {
	end := time.Now().Add(pollTime)
	if deadline, ok := ctx.Deadline(); ok && deadline.Before(end) {
		end = deadline.Add(-rpc.ResponseMargin)
	}
	for {
		all, err := f.next(ctx)
		if err != nil && len(all) == 0 {
			return nil, err
		}
		if len(all) > 0 || time.Until(end) <= 0 {
			return all, nil
		}
		waiting, cancel := context.WithDeadline(ctx, end)
		f.await(waiting)
		cancel()
	}
}
