package rpc

import (
	"runtime"
	"testing"
	"time"
	"weak"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/server/internal/fairqueue"
)

func TestWhichReadsTakeATurn(t *testing.T) {
	check, search := &Operation{Pairs: OnePair}, &Operation{}
	for _, tc := range []struct {
		name  string
		op    *Operation
		steps int
		want  bool
	}{
		{"a short search", search, 1000, false},
		{"a longer search", search, 2000, true},
		{"a batch of checks", check, 4000, false},
		{"a large batch of checks", check, 5000, true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			turns := fairqueue.New(1)
			w := (&Reader{Turns: turns}).Work(t.Context(), &Call{Op: tc.op, Caller: fsm.Caller{Organisation: &fsm.Organisation{}}})
			defer w.Done()
			if !w.Spend(tc.steps) {
				t.Fatal(w.Err())
			}
			_, hasDeadline := w.ctx.Deadline()
			if hasTurn := turns.Free() == 0; hasTurn != tc.want || hasDeadline != tc.want {
				t.Errorf("has a turn: %t, has a deadline: %t; want %t for both", hasTurn, hasDeadline, tc.want)
			}
		})
	}
}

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
