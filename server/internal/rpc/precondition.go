package rpc

import (
	"context"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/server/internal/problem"
)

// ParseSince reads the revision token of a precondition.
func ParseSince(text string, state *fsm.State) (fsm.Since, error) {
	token, err := ParseToken(text, state)
	if err != nil {
		return fsm.Since{}, err
	}
	if token.Epoch == state.Epoch && token.Revision > state.Revision {
		return fsm.Since{}, problem.TokenAhead.With(text, state.Revision)
	}
	return fsm.Since{Epoch: token.Epoch, Revision: token.Revision}, nil
}

// requireUnchanged enforces unchanged_since in a request that cannot be a part of a transaction. As there, it reads the history up to the
// state of the dry run, and has apply read the rest.
func (cs *Writer) requireUnchanged(ctx context.Context, c *Call, command *fsm.Command, trial *fsm.Trial) error {
	request, ok := c.Request.(interface{ GetUnchangedSince() string })
	if !ok || request.GetUnchangedSince() == "" {
		return nil
	}
	state := trial.Before
	since, err := ParseSince(request.GetUnchangedSince(), state)
	if err != nil {
		return err
	}
	c.ReleaseTurn() // with a turn of its own, this would wait for another
	w := cs.reader.Work(ctx, c)
	defer w.Done()
	if err := state.Unchanged(since, trial.Changes(), w.Budget); err != nil {
		return err
	}
	// During a rolling upgrade, older nodes could not read the command. Rejecting it would keep operators from editing these settings.
	if state.RequireConditionalWrites() == nil {
		command.Envelope.Unchanged = &fsm.Since{Epoch: state.Epoch, Revision: state.Revision}
	}
	return nil
}
