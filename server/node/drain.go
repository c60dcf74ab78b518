package node

import (
	"context"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/remit-io/remit/server/ingress"
)

// stepDownTimeout is how long a node that closes tries to hand over leadership.
const stepDownTimeout = 2 * time.Second

// A drain is the time that load balancers have to notice that the node is not ready any more.
type drain struct {
	over atomic.Pointer[time.Time] // when it is; nil if nobody has to notice anything
}

// wait waits until it is over, and reports whether there was one.
func (d *drain) wait() bool {
	over := d.over.Load()
	if over == nil {
		return false
	}
	time.Sleep(time.Until(*over))
	return true
}

// turnAway makes the node say that it is not ready. It goes on to answer.
func (n *Node) turnAway() {
	s := n.server.Load()
	if s == nil {
		return
	}
	if n.cfg.DrainDelay > 0 && s.Ready() == nil && len(n.cluster.Others()) > 0 {
		over := time.Now().Add(n.cfg.DrainDelay)
		n.drain.over.Store(&over)
	}
	s.Drain()
}

// comeBack takes turnAway back.
func (n *Node) comeBack() {
	if s := n.server.Load(); s != nil {
		s.Resume()
		n.drain.over.Store(nil)
	}
}

// lastAnswer asks clients to connect anew after an answer while the node drains: to another node then,
// if a load balancer is in between. Otherwise the end of the node could meet their next call. It does the same once the
// connection is old. One without calls waits for the next: if it was closed at any other moment, that could meet a call.
func (n *Node) lastAnswer(w http.ResponseWriter, from ingress.Caller) {
	ends := from.Ends()
	if n.drain.over.Load() != nil || !ends.IsZero() && time.Now().After(ends) {
		w.Header().Set("Connection", "close")
	}
}

// stepDown lets another node lead before this one ends. Otherwise writes would wait for an
// election.
func (n *Node) stepDown() {
	ctx, cancel := context.WithTimeout(context.Background(), stepDownTimeout)
	defer cancel()
	n.warnIf(n.cluster.StepDown(ctx), "could not transfer leadership before shutdown")
}

// withdrawTimeout is how long a disposable replica that closes tries to leave.
const withdrawTimeout = 4 * time.Second

// withdraw comes after the last call, since only a member can forward writes.
func (n *Node) withdraw() {
	if !n.cfg.Disposable {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), withdrawTimeout)
	defer cancel()
	n.warnIf(n.cluster.Withdraw(ctx), "could not leave the cluster, which removes this replica after --disposable-timeout")
}
