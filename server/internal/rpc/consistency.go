package rpc

import (
	"context"
	"strings"
	"sync/atomic"
	"time"

	"github.com/remit-io/remit/fsm"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/server/internal/problem"
	"github.com/remit-io/remit/server/internal/tokens"
)

const (
	// readTimeout bounds how long a read waits for a newer state where the caller sets
	// no deadline.
	readTimeout = 5 * time.Second
	// maxWaitingReads bounds the reads that wait at one time.
	maxWaitingReads = 10_000
)

// A tokenRequest is a request that reads. It has the field consistency too.
type tokenRequest interface{ GetToken() string }

// States has the states of this node, and picks the one that a call may see.
type States struct {
	Log     Log
	Store   Store
	Fresh   *freshness
	Waiters atomic.Int64               // reads that wait for a newer state
	token   atomic.Pointer[stateToken] // of the newest state that was answered from
}

// Choose returns the state that a request may be answered from, and how fresh it has to be.
func (s *States) Choose(ctx context.Context, req any) (state *fsm.State, mode permissionsv1.Consistency, err error) {
	r, ok := req.(tokenRequest)
	if !ok {
		return s.Store.State(), permissionsv1.Consistency_MINIMIZE_LATENCY, nil
	}
	mode, text, err := consistencyOf(ctx, r)
	if err != nil {
		return nil, mode, err
	}
	switch mode {
	case permissionsv1.Consistency_AT_LEAST_AS_FRESH:
		if err = s.Fresh.check(); err == nil { // an old token must not let a node that is cut off allow a stopped user
			state, err = s.readAtLeast(ctx, text)
		}
	case permissionsv1.Consistency_FULLY_CONSISTENT:
		state, err = s.ReadNewest(ctx)
	default:
		err = s.Fresh.check() // first: a state that was taken before may be older than the one that is fresh
		state = s.Store.State()
	}
	return state, mode, err
}

// consistencyField reads the field: each service has an enum of its own, with
// the same numbers.
func consistencyField(r tokenRequest) permissionsv1.Consistency {
	switch r := r.(type) {
	case interface {
		GetConsistency() permissionsv1.Consistency
	}:
		return r.GetConsistency()
	case interface {
		GetConsistency() organisationv1.Consistency
	}:
		return permissionsv1.Consistency(r.GetConsistency())
	}
	return permissionsv1.Consistency_CONSISTENCY_UNSPECIFIED
}

// consistencyOf reads the mode and token from the request's fields, or else
// from metadata. A token alone asks for at_least_as_fresh.
func consistencyOf(ctx context.Context, r tokenRequest) (mode permissionsv1.Consistency, text string, err error) {
	if mode = consistencyField(r); mode == permissionsv1.Consistency_CONSISTENCY_UNSPECIFIED {
		name, err := single(ctx, metadataConsistency)
		if err != nil {
			return 0, "", err
		}
		if name != "" {
			n, ok := permissionsv1.Consistency_value[strings.ToUpper(name)]
			if !ok {
				return 0, "", problem.ConsistencyWrong.With(name)
			}
			mode = permissionsv1.Consistency(n)
		}
	}
	text = r.GetToken()
	switch {
	case text == "":
		if text, err = single(ctx, metadataToken); err != nil {
			return 0, "", err
		}
	case mode == permissionsv1.Consistency_MINIMIZE_LATENCY && consistencyField(r) != mode:
		mode = permissionsv1.Consistency_AT_LEAST_AS_FRESH // the field wins over the header
	}
	if _, known := permissionsv1.Consistency_name[int32(mode)]; !known {
		return 0, "", problem.ConsistencyWrong.With(int32(mode))
	}
	if mode == permissionsv1.Consistency_CONSISTENCY_UNSPECIFIED && text != "" {
		mode = permissionsv1.Consistency_AT_LEAST_AS_FRESH
	}
	return mode, text, nil
}

// ParseToken parses a revision token, which has to be of the state's cluster.
func ParseToken(text string, state *fsm.State) (tokens.Token, error) {
	t, ok := tokens.Parse(text)
	if !ok {
		return t, problem.TokenMalformed.With(text)
	}
	if t.Cluster != state.Cluster {
		return t, problem.TokenOfOther.With(text)
	}
	return t, nil
}

func (s *States) readAtLeast(ctx context.Context, text string) (*fsm.State, error) {
	if text == "" {
		return nil, problem.TokenMissing.With()
	}
	state := s.Store.State()
	t, err := ParseToken(text, state)
	if err != nil {
		return nil, err
	}
	if t.Revision > state.Revision {
		ctx, done, err := s.waiting(ctx)
		if err != nil {
			return nil, err
		}
		defer done()
		// A revision that the cluster has not reached would be waited for in vain.
		newest, err := s.readIndex(ctx)
		if err != nil {
			return nil, err
		}
		if state, err = s.Store.Wait(ctx, min(t.Revision, newest)); err != nil {
			return nil, err
		}
		if t.Revision > newest && t.Epoch == state.Epoch {
			return nil, problem.TokenAhead.With(text, newest)
		}
	}
	// Validated only there, since the token may be from after a restore that this node
	// had not seen.
	if t.Epoch != state.Epoch {
		return nil, problem.TokenOfOldEpoch.With(text)
	}
	return state, nil
}

func (s *States) ReadNewest(ctx context.Context) (*fsm.State, error) {
	ctx, done, err := s.waiting(ctx)
	if err != nil {
		return nil, err
	}
	defer done()
	return s.Newest(ctx)
}

// waiting counts a read that waits until done is called, and bounds its time.
func (s *States) waiting(ctx context.Context) (_ context.Context, done func(), err error) {
	if s.Waiters.Add(1) > maxWaitingReads {
		s.Waiters.Add(-1)
		return nil, nil, problem.WaitingBusy.With(maxWaitingReads)
	}
	ctx, cancel := withReadTimeout(ctx)
	return ctx, func() {
		cancel()
		s.Waiters.Add(-1)
	}, nil
}

// Newest returns a state with all that was acknowledged before, in the whole
// cluster.
func (s *States) Newest(ctx context.Context) (*fsm.State, error) {
	revision, err := s.readIndex(ctx)
	if err != nil {
		return nil, err
	}
	return s.Store.Wait(ctx, revision)
}

func (s *States) readIndex(ctx context.Context) (uint64, error) {
	revision, err := s.Log.ReadIndex(ctx)
	if err != nil {
		return 0, problem.ReadNotConfirmed.With(MessageOf(err))
	}
	return revision, nil
}

func withReadTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	if _, ok := ctx.Deadline(); ok {
		return context.WithCancel(ctx)
	}
	return context.WithTimeout(ctx, readTimeout)
}

// stateToken is the token of a state that many responses come from.
type stateToken struct {
	state *fsm.State
	text  string
}

// TokenOf returns the state's token. It costs an encoding once for each state,
// as long as responses come from the newest.
func (s *States) TokenOf(state *fsm.State) string {
	if t := s.token.Load(); t != nil && t.state == state {
		return t.text
	}
	t := &stateToken{state, tokens.New(state.Cluster, state.Epoch, state.Revision).String()}
	s.token.Store(t)
	return t.text
}

// Digest returns the digest of this node's state at a checkpoint, as soon as the
// node has reached that.
func (s *States) Digest(ctx context.Context, revision uint64) ([]byte, error) {
	state, err := s.Store.Checkpoint(ctx, revision)
	if err != nil {
		return nil, StatusOf(err)
	}
	digest := state.Digest()
	return digest[:], nil
}
