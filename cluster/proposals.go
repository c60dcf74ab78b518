package cluster

import (
	"context"
	"runtime"
	"sync/atomic"

	"github.com/hashicorp/raft"
)

// proposals are the commands that are on their way into the log. One commit serves all that come
// together, and costs little more than a commit of one.
type proposals struct {
	*raftNode
	commits *commitNews
	waiting chan *proposal // for their turn
	entered chan *proposal // Raft has them, in this order
}

// A proposal is a command whose caller waits.
type proposal struct {
	command []byte
	claimed atomic.Bool // by the log, or by a caller who gave up before
	future  raft.ApplyFuture
	applied chan error
	done    func() // called when the command is applied, or certainly never will be
}

// maxProposals limits those that wait for their turn. Beyond it callers wait for others.
const maxProposals = 512

func newProposals(n *raftNode, commits *commitNews) *proposals {
	return &proposals{n, commits, make(chan *proposal, maxProposals), make(chan *proposal, maxProposals)}
}

// submit queues a command for the log. done is called when nobody holds the command any more.
func (q *proposals) submit(ctx context.Context, command []byte, done func()) (*proposal, error) {
	p := &proposal{command: command, applied: make(chan error, 1), done: done}
	select {
	case q.waiting <- p:
		return p, nil
	case <-ctx.Done():
		done()
		return nil, ctx.Err()
	case <-q.ctx.Done():
		done()
		return nil, q.Err()
	}
}

// await waits until a command is applied. entered says whether it may have got into the log.
func (q *proposals) await(ctx context.Context, p *proposal) (future raft.ApplyFuture, entered bool, err error) {
	select {
	case err := <-p.applied:
		return p.future, true, err
	case <-ctx.Done():
		err = ctx.Err()
	case <-q.ctx.Done():
		err = q.Err()
	}
	if p.claimed.CompareAndSwap(false, true) {
		return nil, false, err
	}
	select { // both may have come at once
	case err := <-p.applied:
		return p.future, true, err
	default:
		return nil, true, err
	}
}

// enter puts commands into the log until the node ends.
func (q *proposals) enter() {
	var all []*proposal
	for {
		select {
		case p := <-q.waiting:
			all = append(all, p)
		case <-q.ctx.Done():
			return
		}
		// Gosched lets others run who are about to propose something, until nobody new has come.
		for before := 0; before < len(all) && len(all) < maxProposals; {
			before = len(all)
			runtime.Gosched()
			for range len(q.waiting) {
				all = append(all, <-q.waiting)
			}
		}
		for _, p := range all {
			if !p.claimed.CompareAndSwap(false, true) {
				p.done()
				continue
			}
			p.future = q.raft.Apply(p.command, 0)
			select {
			case q.entered <- p:
			case <-q.ctx.Done():
				return
			}
		}
		clear(all)
		all = all[:0]
	}
}

// answer tells callers what became of their commands, until the node ends.
func (q *proposals) answer() {
	for {
		select {
		case p := <-q.entered:
			p.applied <- p.future.Error()
			p.done()
			q.commits.hasApplied()
		case <-q.ctx.Done():
			return
		}
	}
}
