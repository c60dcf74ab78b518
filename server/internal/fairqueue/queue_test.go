package fairqueue

import (
	"context"
	"fmt"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/remit-io/remit/fsm"
)

// A turnsTest has requests that wait for slots, in a bubble.
type turnsTest struct {
	*testing.T
	turns *Queue
	got   []string // the requests that got a slot, in order
}

func everyTurn(t *testing.T, n int, test func(t *turnsTest)) {
	synctest.Test(t, func(t *testing.T) { test(&turnsTest{T: t, turns: New(n)}) })
}

// call queues a request of an organisation, and records its name when it gets a slot.
func (t *turnsTest) call(ctx context.Context, organisation byte, name string) {
	go func() {
		if t.turns.Take(ctx, fsm.ID{organisation}, false) == nil {
			t.got = append(t.got, name)
		}
	}()
	synctest.Wait()
}

func (t *turnsTest) give(n int) {
	for range n {
		t.turns.Give()
		synctest.Wait()
	}
}

func (t *turnsTest) want(names ...string) {
	t.Helper()
	if !slices.Equal(t.got, names) {
		t.Errorf("turns went to %q, want %q", t.got, names)
	}
	t.got = nil
}

// empty checks that nothing is left after all requests have finished.
func (t *turnsTest) empty(free int) {
	t.Helper()
	if len(t.turns.order)+len(t.turns.waiting) > 0 || t.turns.free != free {
		t.Errorf("%d organisations wait, and %d turns are free, want %d", len(t.turns.waiting), t.turns.free, free)
	}
}

func TestTurnsGoRound(t *testing.T) {
	everyTurn(t, 2, func(t *turnsTest) {
		for i := range 5 {
			t.call(t.Context(), 1, fmt.Sprint("a", i))
		}
		t.want("a0", "a1") // as many as there are, at once
		t.call(t.Context(), 2, "b0")
		t.call(t.Context(), 2, "b1")
		t.call(t.Context(), 3, "c0")
		t.give(6)
		t.want("a2", "b0", "c0", "a3", "b1", "a4")
		t.give(2)
		t.empty(2)
	})
}

// A request that continues keeps its slot if no other is waiting, and otherwise goes to the end of its organisation's queue.
func TestTurnsGoOn(t *testing.T) {
	everyTurn(t, 1, func(t *turnsTest) {
		goOn := func(name string) {
			go func() {
				if t.turns.Take(t.Context(), fsm.ID{1}, true) == nil {
					t.got = append(t.got, name)
				}
			}()
			synctest.Wait()
		}
		t.call(t.Context(), 1, "a")
		goOn("a again")
		t.want("a", "a again")
		t.call(t.Context(), 1, "b")
		t.call(t.Context(), 2, "c")
		goOn("a at last")
		t.want("b")
		t.give(2)
		t.want("c", "a at last")
		t.give(1)
		t.empty(1)
	})
}

// A cancelled request leaves the queue immediately, and no slot is lost.
func TestTurnsOfNobody(t *testing.T) {
	everyTurn(t, 1, func(t *turnsTest) {
		gone, leave := context.WithCancel(t.Context())
		t.call(t.Context(), 1, "a")
		t.call(gone, 1, "gone")
		t.call(gone, 2, "gone")
		t.call(t.Context(), 1, "b")
		leave()
		synctest.Wait()
		if len(t.turns.waiting) != 1 || len(t.turns.waiting[fsm.ID{1}]) != 1 {
			t.Errorf("%v wait", t.turns.waiting)
		}
		t.give(1)
		t.want("a", "b")
		t.give(1)
		t.empty(1)

		// A slot may arrive just as its request is cancelled.
		for range 50 {
			t.got = nil
			t.call(t.Context(), 1, "a")
			gone, leave = context.WithCancel(t.Context())
			t.call(gone, 1, "gone")
			t.call(t.Context(), 1, "b")
			leave()
			t.turns.Give()
			synctest.Wait()
			if slices.Contains(t.got, "gone") {
				t.give(1)
			}
			if t.got[len(t.got)-1] != "b" {
				t.Fatalf("turns went to %q", t.got)
			}
			t.give(1)
			t.empty(1)
		}
	})
}

func TestTurnsAreBounded(t *testing.T) {
	everyTurn(t, 1, func(t *turnsTest) {
		ctx, leave := context.WithCancel(t.Context())
		for range maxWaitingTurns + 1 {
			t.call(ctx, 1, "a")
		}
		if err := t.turns.Take(ctx, fsm.ID{1}, false); !turnsBusy.Is(err) {
			t.Errorf("one more: %v", err)
		}
		t.call(ctx, 2, "b") // other organisations are unaffected
		t.give(2)
		t.want("a", "a", "b")
		leave()
		synctest.Wait()
		t.give(1)
		t.empty(1)
	})
}

func TestHandoffsDoNotStarveOtherGoroutines(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	const calls = 1000
	q := New(0)
	var served atomic.Int64
	var waiters sync.WaitGroup
	defer waiters.Wait()
	for range calls {
		waiters.Go(func() {
			if q.Wait(context.Background(), fsm.ID{}, false) == nil {
				served.Add(1)
				q.Give()
			}
		})
	}
	for q.Waits() < calls {
		runtime.Gosched()
	}
	q.Give()
	runs := 0
	for ; served.Load() < calls; runs++ {
		runtime.Gosched()
	}
	if runs < calls/2 {
		t.Errorf("another goroutine ran %d times during %d turns, want about once per turn", runs, calls)
	}
}
