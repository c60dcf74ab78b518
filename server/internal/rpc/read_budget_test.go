package rpc

import (
	"runtime"
	"testing"
	"time"
	"weak"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/server/internal/fairqueue"
)

func TestFinishedReadKeepsNoRequest(t *testing.T) {
	// Among earlier timers, such as those of connections, the runtime leaves a stopped one in its heap.
	for range 100 {
		defer time.AfterFunc(readTimeout/2, func() {}).Stop()
	}
	read := func() weak.Pointer[Call] {
		c := &Call{Caller: fsm.Caller{Organisation: &fsm.Organisation{}}}
		w := (&Reader{Turns: fairqueue.New(1)}).Work(WithCall(t.Context(), c), c)
		defer w.Done()
		if !w.Spend(2 * freeSteps) {
			t.Fatal(w.Err())
		}
		return weak.Make(c)
	}
	call := read()
	runtime.GC()
	if call.Value() != nil {
		t.Error("the call is still reachable")
	}
}
