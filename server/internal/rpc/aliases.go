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
		if err := cs.awaitAlias(ctx, c, a); err != nil {
			return err
		}
	}
	return nil
}

func (cs *Writer) awaitAlias(ctx context.Context, c *Call, a fsm.Alias) error {
	for {
		state := cs.stateOfAlias(a)
		if state == fsm.AliasReady {
			return nil
		}
		if state == fsm.AliasOverdue {
			return errRelayNeeded(c, a)
		}
		if !wait.Sleep(ctx, aliasPoll) { // a busy relay may be in time for the next attempt
			return &AttemptError{NotApplied: true, Cause: errRelayNeeded(c, a)}
		}
	}
}

func errRelayNeeded(c *Call, a fsm.Alias) error {
	name := a.Project.String()
	if p, exists := c.Caller.Organisation.ProjectByID(a.Project); exists {
		name = p.Name
	}
	return problem.RelayNeeded.With(name, a.From, a.To)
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
	return cs.States.Store.State().StateOfAlias(a, time.Now().UnixMilli())
}
