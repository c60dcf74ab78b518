package rpc

import (
	"context"
	"errors"
	"time"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/server/internal/problem"
	"github.com/remit-io/remit/server/internal/wait"
)

const (
	// aliasTimeout is above the interval at which a relay polls, and below attemptTimeout.
	aliasTimeout = time.Second
	aliasPoll    = 10 * time.Millisecond
)

// awaitAliases lets the relays prepare their databases for a command that moves mapped records, or renames their user. See fsm.Alias.
func (cs *Writer) awaitAliases(ctx context.Context, c *Call, aliases []fsm.Alias) error {
	if len(aliases) == 0 {
		return nil
	}
	c.ReleaseTurn()
	for _, a := range aliases {
		if err := cs.announce(ctx, a); err != nil {
			return err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, aliasTimeout)
	defer cancel()
	for _, a := range aliases {
		for cs.stateOfAlias(a) != fsm.AliasReady {
			if !wait.Sleep(ctx, aliasPoll) {
				return problem.RelayNeeded.With(a.From, a.To)
			}
		}
	}
	return nil
}

func (cs *Writer) announce(ctx context.Context, a fsm.Alias) error {
	if cs.stateOfAlias(a) != fsm.AliasUnannounced {
		return nil
	}
	err := cs.Propose(ctx, a.Announcement())
	if _, isRejected := errors.AsType[*fsm.Error](err); err == nil || isRejected {
		return err
	}
	return &AttemptError{NotApplied: true, Cause: err}
}

func (cs *Writer) stateOfAlias(a fsm.Alias) fsm.AliasState {
	return cs.States.Store.State().StateOfAlias(a, time.Now())
}
