// Package fairqueue limits concurrent expensive work, and shares the slots among organisations so that none can starve the others.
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

// maxWaitingTurns bounds the queued requests of one organisation.
const maxWaitingTurns = 1000

// A Queue is a semaphore with fair queuing. Waiting requests get a slot round-robin by organisation, and in FIFO order within one.
type Queue struct {
	mu      sync.Mutex
	free    int // above 0 only while no request is waiting
	waiting map[fsm.ID][]chan struct{}
	order   []fsm.ID // of the organisations with waiting requests
}

// New returns a queue with n slots.
func New(n int) *Queue {
	return &Queue{free: n, waiting: map[fsm.ID][]chan struct{}{}}
}

// Take waits for a slot, and fails if the organisation's queue is full or the context ends. A request that already has a slot releases
// it first, so it continues immediately only if no other is waiting.
func (q *Queue) Take(ctx context.Context, organisation fsm.ID, has bool) error {
	q.mu.Lock()
	full := len(q.waiting[organisation]) >= maxWaitingTurns
	q.mu.Unlock()
	if full && !has {
		return turnsBusy.With(maxWaitingTurns)
	}
	return q.Wait(ctx, organisation, has)
}

// Wait is Take without the limit on the queue: it fails only if the context ends.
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

// Give releases a slot.
func (q *Queue) Give() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.pass()
}

// Waits returns the number of waiting requests.
func (q *Queue) Waits() (n int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, queue := range q.waiting {
		n += len(queue)
	}
	return n
}

// Free returns the number of free slots.
func (q *Queue) Free() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.free
}

// pass hands a slot to the next waiting request. The caller holds the lock.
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

// leave removes a request from the queue. If it has been given a slot in the meantime, that is passed on.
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
