package cluster

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/google/uuid"
	"github.com/hashicorp/raft"

	"github.com/remit-io/remit/cluster/disk"
	"github.com/remit-io/remit/cluster/wire"
	nodev1 "github.com/remit-io/remit/proto/node/v1"
	"github.com/remit-io/remit/proto/reason"
)

// roundTimeout bounds one read-index round.
const roundTimeout = 5 * time.Second

// readRounds gives reads the revision they have to wait for. Reads share rounds:
// one round runs at a time, and a read joins only a round that starts after it
// arrived, so everything acknowledged before the read is in the round's answer.
type readRounds struct {
	ctx   context.Context // of the node
	round func(ctx context.Context) (uint64, error)

	mu      sync.Mutex
	next    *readRound // the round that has not started, if any read waits for it
	running bool       // a goroutine runs the rounds
}

type readRound struct {
	done     chan struct{}
	revision uint64
	err      error
}

// readIndex finds out which revision a read has to wait for.
type readIndex struct {
	*peers
	store     *disk.Log
	fsm       FSM
	confirmer voterConfirmer
	bounds    *boundsRegister
	cannotAsk func() error // why no leader takes calls of this node

	leader *readRounds   // of the leader, for itself and all others
	others *readRounds   // of a node that does not lead
	rounds atomic.Uint64 // run as the leader
}

func newReadIndex(n *Node, confirmer voterConfirmer) *readIndex {
	if confirmer == nil {
		confirmer = termConfirmer{n.peers}
	}
	r := &readIndex{peers: n.peers, store: n.storage.Log, fsm: n.cfg.FSM, confirmer: confirmer, cannotAsk: n.cannotCall}
	r.leader, r.others = &readRounds{ctx: n.ctx, round: r.leaderRound}, &readRounds{ctx: n.ctx, round: r.askedRound}
	r.bounds = newBoundsRegister(n)
	n.changes.bounds = r.bounds
	go r.bounds.run()
	return r
}

// ReadIndex returns a revision at or after everything acknowledged before the
// call, in the whole cluster: a state at that revision or later is a linearizable
// answer. It does not wait for the revision to be applied.
//
// It is the leader that knows: a node that does not lead asks it, one request at a
// time for all reads that wait, and where none is known waits for one, five
// seconds at most. The reason of the error is then NotApplied.
func (n *Node) ReadIndex(ctx context.Context) (uint64, error) {
	if err := n.Err(); err != nil { // Raft leads for a moment longer
		return 0, because(errNotLeader, err)
	}
	if n.raft.State() == raft.Leader {
		revision, err := n.reads.leader.read(ctx)
		if !reason.NotApplied.Is(err) {
			return revision, err
		}
	}
	if !n.HasState() {
		return 0, fmt.Errorf("%w: the node belongs to no cluster yet", errNotLeader)
	}
	return n.reads.others.read(ctx)
}

// read joins a round and waits for it.
func (r *readRounds) read(ctx context.Context) (uint64, error) {
	round := r.join()
	select {
	case <-round.done:
		return round.revision, round.err
	case <-ctx.Done():
		return 0, fmt.Errorf("read index: %w", ctx.Err())
	}
}

func (r *readRounds) join() *readRound {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.next == nil {
		r.next = &readRound{done: make(chan struct{})}
	}
	if !r.running {
		r.running = true
		go r.run()
	}
	return r.next
}

// run runs rounds for as long as reads wait for one.
func (r *readRounds) run() {
	for {
		r.mu.Lock()
		round := r.next
		r.next = nil
		r.running = round != nil
		r.mu.Unlock()
		if round == nil {
			return
		}
		ctx, cancel := context.WithTimeout(r.ctx, roundTimeout)
		round.revision, round.err = r.round(ctx)
		cancel()
		close(round.done)
	}
}

// leaderRound finds the newest command committed at its start, then makes sure that
// no newer leader had been elected by then: a majority that is still at this term
// after the commit index was read cannot have elected another leader before. The
// configuration is read after the commit index: a voter that a newer leader could
// have been elected by is then among those asked.
func (r *readIndex) leaderRound(ctx context.Context) (uint64, error) {
	term, leads := r.leaderTerm()
	if !leads {
		return 0, errNotLeader
	}
	r.rounds.Add(1)
	if err := r.barrier(ctx, term); err != nil {
		return 0, readError(err)
	}
	if err := r.bounds.grant(ctx, r.id, r.bounds.own.Load()); err != nil {
		return 0, err
	}
	revision, err := r.newestCommand(r.raft.CommitIndex())
	if err != nil {
		return 0, readError(err)
	}
	voters, err := r.voters()
	if err != nil {
		return 0, readError(err)
	}
	err = r.confirmer.confirm(ctx, term, voters)
	if now, leads := r.leaderTerm(); !leads || now != term {
		return 0, errNotLeader
	}
	if err != nil {
		return 0, readError(err)
	}
	return revision, nil
}

// askedRound asks the leader. It asks again when the leader has changed or failed
// to answer: each request is sent after the round began, so any answer will do.
func (r *readIndex) askedRound(ctx context.Context) (uint64, error) {
	for {
		changed := r.leaders.changed()
		var revision uint64
		err := errors.New("no leader is known")
		if r.raft.State() == raft.Leader {
			revision, err = r.leader.read(ctx)
		} else if id, ok := r.otherLeader(); ok {
			revision, err = r.askLeader(ctx, id, changed)
		}
		if err == nil {
			return revision, nil
		}
		if err := r.cannotAsk(); err != nil {
			return 0, err
		}
		if !r.awaitChange(ctx, changed) {
			return 0, because(errNotLeader, err)
		}
	}
}

// askLeader asks a node for its read index until the leader changes: one that has
// stopped without a word answers nothing.
func (r *readIndex) askLeader(ctx context.Context, leader uuid.UUID, changed <-chan struct{}) (uint64, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go func() {
		select {
		case <-changed:
			cancel(errors.New("another leader is being elected"))
		case <-ctx.Done():
		}
	}()
	request := &nodev1.ReadIndexRequest{CommitIndex: r.raft.CommitIndex(), StalenessBound: r.bounds.own.Load()}
	answer, err := r.nodeClient(leader).ReadIndex(ctx, request)
	if cause := context.Cause(ctx); err != nil && cause != nil {
		err = cause
	}
	if err != nil {
		return 0, fmt.Errorf("the leader %s did not return a read index: %s", leader, wire.Reason(err))
	}
	return answer.GetRevision(), nil
}

// newestCommand returns the index of the newest command at or below a committed
// index. The commit index itself will not do: no-ops and configuration entries
// never reach the state machine, so waiting for their index could wait for ever.
func (r *readIndex) newestCommand(committed uint64) (uint64, error) {
	applied := r.fsm.Revision()
	for index := committed; index > applied; index-- {
		var entry raft.Log
		err := r.store.GetLog(index, &entry)
		if errors.Is(err, raft.ErrLogNotFound) {
			// A snapshot holds it and everything below, and so does the state machine.
			return r.fsm.Revision(), nil
		}
		if err != nil {
			return 0, fmt.Errorf("read log entry %d: %w", index, err)
		}
		if entry.Type == raft.LogCommand {
			return index, nil
		}
	}
	return applied, nil
}

func readError(err error) error {
	if errors.Is(err, raft.ErrNotLeader) || errors.Is(err, raft.ErrLeadershipLost) ||
		errors.Is(err, raft.ErrLeadershipTransferInProgress) || errors.Is(err, raft.ErrRaftShutdown) {
		return because(errNotLeader, err)
	}
	return fmt.Errorf("read index: %w", err)
}

// voterConfirmer asks voters whether they still know no newer leader.
type voterConfirmer interface {
	// confirm returns nil if a majority of the voters, each asked after the call
	// began, is still at this term. Its reason is NotApplied if a voter has gone on
	// to a newer one, of which the node will hear.
	confirm(ctx context.Context, term uint64, voters []raft.Server) error
}

// termConfirmer asks every voter for its term. A voter stores a newer term before
// it votes in it, so one that is still at the leader's term when it is asked has
// elected nobody since; pre-votes raise no term. The node itself counts where it is
// a voter: it was the leader of the term a moment ago, and the round looks again.
type termConfirmer struct{ *peers }

func (c termConfirmer) confirm(ctx context.Context, term uint64, voters []raft.Server) error {
	need := len(voters)/2 + 1
	var asked []uuid.UUID
	for _, voter := range voters {
		if voter.ID == c.serverID() {
			need--
			continue
		}
		id, err := uuid.Parse(string(voter.ID))
		if err != nil {
			return fmt.Errorf("the ID of voter %q is not a UUID", voter.ID)
		}
		asked = append(asked, id)
	}
	if need <= 0 {
		return nil
	}
	ctx, cancel := c.whileLeader(ctx, term) // who answers after the majority is not waited for
	defer cancel()
	answers := make(chan error, len(asked))
	for _, id := range asked {
		go func() { answers <- c.ask(ctx, id, term) }()
	}
	var reasons []string
	var over error
	for remaining := len(asked); remaining >= need; remaining-- {
		err := <-answers
		if err == nil {
			if need--; need == 0 {
				return nil
			}
			continue
		}
		reasons = append(reasons, err.Error())
		if reason.NotApplied.Is(err) {
			over = err
		}
	}
	if over != nil {
		return over
	}
	return fmt.Errorf("leadership was not confirmed by a majority of the %d voters: %s", len(voters), strings.Join(reasons, "; "))
}

// whileLeader returns a context that ends when the node leads no longer in the term:
// a voter that answers nothing is not waited for then.
func (c termConfirmer) whileLeader(ctx context.Context, term uint64) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	go func() {
		for ctx.Err() == nil {
			changed := c.leaders.changed()
			if now, leads := c.leaderTerm(); !leads || now != term {
				cancel()
			}
			select {
			case <-changed:
			case <-ctx.Done():
			}
		}
	}()
	return ctx, cancel
}

// ask returns nil if the voter is at the term.
func (c termConfirmer) ask(ctx context.Context, voter uuid.UUID, term uint64) error {
	answer, err := c.nodeClient(voter).Term(ctx, &nodev1.TermRequest{RecordsBounds: true})
	if err != nil {
		return fmt.Errorf("voter %s: %s", voter, wire.Reason(err))
	}
	switch now := answer.GetTerm(); {
	case now > term:
		return fmt.Errorf("%w any more: voter %s is in term %d, and this node is in term %d", errNotLeader, voter, now, term)
	case now < term:
		return fmt.Errorf("voter %s is in term %d, and this node is in term %d", voter, now, term)
	}
	return nil
}
