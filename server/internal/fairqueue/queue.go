// Package fairqueue shares out turns among organisations, so that what is expensive for one does not delay the others.
package fairqueue

import (
	"context"
	"runtime"
	"slices"
	"sync"

	"google.golang.org/grpc/codes"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/proto/reason"
)

var turnsBusy = reason.New(codes.ResourceExhausted, "NODE_BUSY",
	"your organisation already has %s expensive requests queued on this node: send fewer at a time, and retry", "limit")

// maxWaitingTurns bounds the calls of one organisation that wait for a turn.
const maxWaitingTurns = 1000

// A Queue is a fair queue for expensive work. So many calls at a time have a turn.
// Those that wait get theirs by organisation, round-robin, and within one in the
// order in which they came.
type Queue struct {
	mu      sync.Mutex
	free    int // above 0 only while nobody waits
	waiting map[fsm.ID][]chan struct{}
	order   []fsm.ID // of the organisations that wait
}

// New returns a queue with so many turns.
func New(n int) *Queue {
	return &Queue{free: n, waiting: map[fsm.ID][]chan struct{}{}}
}

// Take returns when the call has a turn, or an error if it does not get one. A call
// that has a turn gives it back first, so it goes on at once only if nobody waits.
func (q *Queue) Take(ctx context.Context, organisation fsm.ID, has bool) error {
	q.mu.Lock()
	full := len(q.waiting[organisation]) >= maxWaitingTurns
	q.mu.Unlock()
	if full && !has {
		return turnsBusy.With(maxWaitingTurns)
	}
	return q.Wait(ctx, organisation, has)
}

// Wait is Take for a call that is never refused a turn: its error is that of the context.
func (q *Queue) Wait(ctx context.Context, organisation fsm.ID, has bool) error {
	q.mu.Lock()
	if has {
		q.pass()
	}
	if q.free > 0 {
		q.free--
		q.mu.Unlock()
		return nil
	}
	queue := q.waiting[organisation]
	if len(queue) == 0 {
		q.order = append(q.order, organisation)
	}
	turn := make(chan struct{})
	q.waiting[organisation] = append(queue, turn)
	q.mu.Unlock()
	select {
	case <-turn:
		// The scheduler runs a woken goroutine next, so a chain of handoffs would starve the requests in its global queue.
		runtime.Gosched()
		return nil
	case <-ctx.Done():
		q.leave(organisation, turn)
		return ctx.Err()
	}
}

// Give gives a turn back.
func (q *Queue) Give() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.pass()
}

// Waits returns how many calls wait.
func (q *Queue) Waits() (n int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, queue := range q.waiting {
		n += len(queue)
	}
	return n
}

// Free returns how many turns nobody has.
func (q *Queue) Free() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.free
}

// pass hands a turn to whoever is next. It needs the lock.
func (q *Queue) pass() {
	if len(q.order) == 0 {
		q.free++
		return
	}
	next := q.order[0]
	q.order = q.order[1:]
	queue := q.waiting[next]
	close(queue[0])
	if q.waiting[next] = queue[1:]; len(queue) > 1 {
		q.order = append(q.order, next)
	} else {
		delete(q.waiting, next)
	}
}

// leave takes a call out of the queue. It may have been given a turn meanwhile.
func (q *Queue) leave(organisation fsm.ID, turn chan struct{}) {
	q.mu.Lock()
	defer q.mu.Unlock()
	queue := q.waiting[organisation]
	i := slices.Index(queue, turn)
	if i < 0 {
		q.pass()
		return
	}
	if q.waiting[organisation] = slices.Delete(queue, i, i+1); len(queue) == 1 {
		delete(q.waiting, organisation)
		q.order = slices.DeleteFunc(q.order, func(o fsm.ID) bool { return o == organisation })
	}
}
