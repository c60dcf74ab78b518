package nodeevents

import (
	"context"
	"errors"
	"log/slog"
	"path/filepath"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/server/seed"
)

func event(action fsm.Action, key byte) Event {
	return Event{RecordNodeEvent: fsm.RecordNodeEvent{ID: seed.NewID(), Action: action, Node: fsm.ID{1}, Key: fsm.ID{key}}}
}

// A recorder keeps what an outbox commits.
type recorder struct {
	mu      sync.Mutex
	failure error
	events  []Event
}

func (r *recorder) commit(_ context.Context, e Event) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.failure == nil {
		r.events = append(r.events, e)
	}
	return r.failure
}

func (r *recorder) failWith(err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.failure = err
}

// count returns how many records a key has, and for how many events they stand.
func (r *recorder) count(key byte) (records, events int) {
	synctest.Wait()
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, e := range r.events {
		if e.Key == (fsm.ID{key}) {
			records++
			events += 1 + e.Repeats
		}
	}
	return records, events
}

func run(t *testing.T, dataDir string) (*Outbox, *recorder) {
	o := New(dataDir, slog.New(slog.DiscardHandler))
	r := &recorder{}
	var running sync.WaitGroup
	running.Go(func() { o.Run(t.Context(), r.commit) })
	t.Cleanup(running.Wait)
	return o, r
}

func TestFloodOfDownloadsIsCountedAndDelaysNothingElse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const flooder, other, downloads = 1, 2, 2 * maxPending
		o, r := run(t, t.TempDir())
		for range downloads {
			o.Add(event(fsm.Downloaded, flooder))
		}
		o.Add(event(fsm.Joined, other))
		o.Add(event(fsm.Downloaded, other))
		if records, _ := r.count(other); records != 2 {
			t.Errorf("another key has %d records, want 2", records)
		}
		time.Sleep((maxPendingDownloads + 1) * downloadInterval)
		if records, events := r.count(flooder); records > downloadBurst+maxPendingDownloads || events != downloads {
			t.Errorf("%d records stand for %d of %d downloads", records, events, downloads)
		}
	})
}

func TestEventIsCommittedAlthoughItCannotBeSaved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, r := run(t, filepath.Join(t.TempDir(), "missing"))
		r.failWith(errors.New("no leader"))
		o.Add(event(fsm.Left, 1))
		time.Sleep(time.Minute)
		r.failWith(nil)
		time.Sleep(retryInterval)
		if records, _ := r.count(1); records != 1 || len(o.Pending()) > 0 {
			t.Errorf("got %d records, and %d still wait", records, len(o.Pending()))
		}
	})
}

func TestOutboxIsBounded(t *testing.T) {
	o := New(t.TempDir(), slog.New(slog.DiscardHandler))
	for range maxPending + 1 {
		o.Add(event(fsm.Joined, 0))
	}
	if got := len(o.Pending()); got != maxPending {
		t.Errorf("%d events wait, want %d", got, maxPending)
	}
}
