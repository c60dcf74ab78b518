package fsm

import (
	"container/heap"
	"context"
	"fmt"
	"io"
	"runtime"
	"sync"
	"sync/atomic"

	"github.com/remit-io/remit/fsm/internal/base"
)

// maxWaiters limits how many reads wait for a revision at a time.
const maxWaiters = 10_000

// A Store holds the newest state. Readers can wait in it for a revision. Only Raft's goroutine
// writes to it.
type Store struct {
	state      atomic.Pointer[State]
	checkpoint atomic.Pointer[State] // of the last Checkpoint command
	sums       pastSums
	halt       func(error)
	hasRoom    RoomFunc // to parse a backup; may be nil
	prepared   sync.Map // organisation ID → *preparedGrants, or nil while Prepare runs

	mu      sync.Mutex
	waiters waiterHeap
}

// NewStore returns a store with an empty state. It calls halt when a command or snapshot cannot be
// applied. halt must not return: the node would continue with another state than the others.
func NewStore(halt func(error)) *Store {
	s := &Store{halt: halt}
	s.state.Store(&State{})
	return s
}

// State returns the newest state. It never blocks.
func (s *Store) State() *State { return s.state.Load() }

// Revision returns the revision of the newest state.
func (s *Store) Revision() uint64 { return s.State().Revision }

// A LogEntry is an entry of the replicated log.
type LogEntry struct {
	Index   uint64 // the revision, if it is a command
	Command []byte // nil if it is none
}

// largeCommand is the size, in bytes, from which on a command may take a large part of a
// millisecond.
const largeCommand = 2 << 10

// ApplyBatch applies a batch of log entries. It publishes one state at the end, and one at each
// checkpoint. The results of entries that are no commands are nil.
func (s *Store) ApplyBatch(entries []LogEntry) []*Result {
	results := make([]*Result, len(entries))
	b, last := newBatch(s.State()), uint64(0)
	for i, entry := range entries {
		s.sums.add(b, entry.Index)
		if entry.Command == nil {
			continue
		}
		c, err := DecodeCommand(entry.Command)
		if err != nil {
			s.fail(fmt.Errorf("apply revision %d: %w", entry.Index, err))
		}
		b.prepared = s.takePrepared(b, c.Body)
		r := b.apply(c, entry.Index)
		b.addToSum(entry.Command, c, &r)
		results[i] = &r
		if len(entry.Command) > largeCommand {
			runtime.Gosched() // let checks run between large commands
		}
		last = entry.Index
		if b.checkpoint {
			state := b.finish(last)
			s.checkpoint.Store(state)
			s.publish(state)
			b, last = newBatch(state), 0
		}
	}
	if last > 0 {
		s.publish(b.finish(last))
	}
	return results
}

// Apply applies one command.
func (s *Store) Apply(entry LogEntry) *Result { return s.ApplyBatch([]LogEntry{entry})[0] }

// Restore reads a snapshot and publishes its state. It fails if the snapshot is damaged or older
// than the current state.
func (s *Store) Restore(r io.Reader) error {
	s.checkpoint.Store(nil) // there is memory for two states, not for three
	state, err := ReadSnapshot(r)
	if err != nil {
		return err
	}
	if newest := s.State().Revision; state.Revision < newest {
		return fmt.Errorf("the snapshot is at revision %d, which is older than the state at revision %d", state.Revision, newest)
	}
	s.sums.forget()
	s.publish(state)
	return nil
}

func (s *Store) fail(err error) {
	s.halt(err)
	panic(err) // halt must not return
}

// Wait returns a state that has reached the revision, of any epoch. It fails with an *Error if too
// many reads wait already, or if the context ends first.
func (s *Store) Wait(ctx context.Context, revision uint64) (*State, error) {
	for {
		state := s.State()
		if state.Revision >= revision {
			return state, nil
		}
		w, err := s.addWaiter(state, revision)
		if err != nil {
			return nil, err
		}
		select {
		case <-w.reached:
		case <-ctx.Done():
			s.removeWaiter(w)
			return nil, base.RevisionNotReached.With(s.Revision(), revision)
		}
	}
}

// Checkpoint waits for the Checkpoint command of this revision and returns its state. It fails with
// an *Error if this node does not have that state. A node keeps only the newest checkpoint, and has
// none that it skipped by loading a snapshot.
func (s *Store) Checkpoint(ctx context.Context, revision uint64) (*State, error) {
	state, err := s.Wait(ctx, revision) // a checkpoint is stored before its state is published
	if kept := s.checkpoint.Load(); kept != nil && kept.Revision == revision {
		return kept, nil
	}
	if err != nil {
		return nil, err
	}
	return nil, base.CheckpointNotKept.With(state.Revision, revision)
}

// addWaiter returns a waiter for the revision. It is woken at once if the state is no longer the
// one that the caller has seen.
func (s *Store) addWaiter(seen *State, revision uint64) (*waiter, *Error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.waiters) >= maxWaiters {
		return nil, base.TooManyWaiting.With(maxWaiters)
	}
	w := &waiter{revision: revision, reached: make(chan struct{})}
	if s.State() == seen {
		heap.Push(&s.waiters, w)
	} else {
		w.place = -1
		close(w.reached)
	}
	return w, nil
}

func (s *Store) removeWaiter(w *waiter) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if w.place >= 0 {
		heap.Remove(&s.waiters, w.place)
	}
}

func (s *Store) publish(state *State) {
	s.mu.Lock()
	defer s.mu.Unlock()
	before := s.State()
	s.state.Store(state)
	if kept := s.checkpoint.Load(); kept != nil && kept.Epoch != state.Epoch {
		s.checkpoint.Store(nil)
	}
	state.upload.startParsing(before.upload, s.hasRoom)
	for len(s.waiters) > 0 && s.waiters[0].revision <= state.Revision {
		close(heap.Pop(&s.waiters).(*waiter).reached)
	}
}

type waiter struct {
	revision uint64
	reached  chan struct{}
	place    int // in the heap; -1 once woken
}

// A waiterHeap is a heap.Interface. The lowest revision comes first.
type waiterHeap []*waiter

func (h waiterHeap) Len() int { return len(h) }

func (h waiterHeap) Less(i, j int) bool { return h[i].revision < h[j].revision }

func (h waiterHeap) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].place, h[j].place = i, j
}

// Push implements heap.Interface.
func (h *waiterHeap) Push(x any) {
	w := x.(*waiter)
	w.place = len(*h)
	*h = append(*h, w)
}

// Pop implements heap.Interface.
func (h *waiterHeap) Pop() any {
	last := len(*h) - 1
	w := (*h)[last]
	(*h)[last] = nil
	*h, w.place = (*h)[:last], -1
	return w
}
