package rpc

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	"github.com/remit-io/remit/proto/reason"
	"github.com/remit-io/remit/server/internal/problem"
	"github.com/remit-io/remit/server/internal/tokens"
	"github.com/remit-io/remit/server/internal/typecheck"
	"github.com/remit-io/remit/server/internal/undo"
	"github.com/remit-io/remit/server/internal/usage"
	"github.com/remit-io/remit/server/seed"
)

// Writer puts commands into the log.
type Writer struct {
	States *States
	Memory *memoryWatch
	Logger *slog.Logger
	// LevelMu is held while the level rises. Writes wait, since they are validated at one level.
	LevelMu    sync.RWMutex
	Swept      chan struct{} // wakes the sweeper
	reader     *Reader
	usage      *usage.Recorder
	typeErrors *typecheck.Recorder
	urgent     chan<- struct{}
}

// A partWriter collects the write of a call that is a part of a transaction.
type partWriter interface {
	Write(c *Call, body fsm.Body) (*fsm.Result, string, error)
}

// A preparingStore can reuse a dry run when it applies the command.
type preparingStore interface {
	Prepare(*fsm.Trial) (release func())
}

var _ preparingStore = (*fsm.Store)(nil)

// noResult is the result of a write that failed. Nobody changes it.
var noResult = &fsm.Result{}

// Write replicates what a call asks for and returns its result with the token of the state that it led to. Its error may be an
// *AttemptError. After an error the result is empty and not nil, so a handler may return its response and the error together.
func (cs *Writer) Write(ctx context.Context, c *Call, body fsm.Body) (result *fsm.Result, token string, err error) {
	defer func() {
		if err != nil {
			result = noResult
		} else if c.Op.Sweeps {
			cs.wakeSweeper()
		}
	}()
	if err := cs.checkTypes(c, body); err != nil {
		return nil, "", err
	}
	if c.Part != nil {
		return c.Part.Write(c, body)
	}
	command := c.command(body)
	cs.LevelMu.RLock()
	defer cs.LevelMu.RUnlock()
	// What the state rejects already need not go into the log.
	trial, err := cs.dryRun(ctx, c, command)
	if err != nil {
		return nil, "", err
	}
	if err := cs.requireUnchanged(ctx, c, command, trial); err != nil {
		return nil, "", err
	}
	command.Envelope.Redundant = undo.IsRedundant(trial, c.Caller.Organisation, &command.Envelope)
	if store, ok := cs.States.Store.(preparingStore); ok {
		release := store.Prepare(trial)
		defer release()
	}
	return cs.replicate(ctx, c, command)
}

// WriteBeside writes a part of what a call asks for, which then fails. It has a request id of its own, or a retry would succeed.
func (cs *Writer) WriteBeside(ctx context.Context, c *Call, body fsm.Body) error {
	beside := *c
	beside.Origin = &origin{Request: seed.NewID(), Seed: c.Origin.Seed, Peer: c.Origin.Peer}
	_, _, err := cs.Write(ctx, &beside, body)
	c.settled = beside.settled
	return err
}

// checkTypes rejects a single change that does not fit the types that its project enforces. Where they are not enforced, it counts what
// does not fit when the whole command is written, so that a dry run counts nothing. An undo restores whatever was there.
func (cs *Writer) checkTypes(c *Call, body fsm.Body) error {
	if c.Undoes || c.Undo != nil {
		return nil
	}
	for p, e := range typecheck.InCommand(c.Caller.Organisation, body) {
		if p.EnforcesTypes() && c.DryRun == nil || !p.EnforcesTypes() && c.Part == nil {
			if err := cs.typeErrors.Note(p, c.Name(), e); err != nil {
				return err
			}
		}
	}
	return nil
}

// replicate puts a command into the log, and waits until it is applied.
func (cs *Writer) replicate(ctx context.Context, c *Call, command *fsm.Command) (*fsm.Result, string, error) {
	data, err := command.Encode()
	if err != nil {
		return nil, "", err
	}
	c.ReleaseTurn()
	result, token, err := c.settle(cs.States.Log.Apply(ctx, data))
	if err == nil {
		cs.noteNewGrants(result)
		cs.signalIfUrgent(c, result)
	}
	return result, token, err
}

// signalIfUrgent signals a stop, a key invalidation or a write that waits for all nodes. It never blocks.
func (cs *Writer) signalIfUrgent(c *Call, result *fsm.Result) {
	request, canAsk := c.Request.(interface{ GetEverywhere() bool })
	isUrgent := canAsk && request.GetEverywhere()
	for i := 0; i < len(result.Changes) && !isUrgent; i++ {
		isUrgent = result.Changes[i].Action == fsm.Stopped || result.Changes[i].Action == fsm.Invalidated
	}
	if isUrgent {
		select {
		case cs.urgent <- struct{}{}:
		default:
		}
	}
}

// noteNewGrants keeps what a command granted from being listed as unused at once. Use is tracked by principal and resource, so a grant
// that was moved or renamed is new too.
func (cs *Writer) noteNewGrants(result *fsm.Result) {
	now := time.Now()
	for i := range result.Changes {
		c := &result.Changes[i]
		isRenewed := c.Action == fsm.Updated && c.Before.Until != 0 && (c.Until == 0 || c.Until > c.Before.Until)
		if c.Type == fsm.TypeGrant && (c.Action == fsm.Granted || isRenewed) {
			cs.usage.Granted(c.Project, c.Grant.Principal, c.Grant.URI, now)
		}
	}
}

// settle interprets what the log returns for a call's command.
func (c *Call) settle(applied any, revision uint64, err error) (*fsm.Result, string, error) {
	if err != nil {
		exhausted := reason.DiskLow.Is(err)
		return nil, "", &AttemptError{NotApplied: exhausted || reason.NotApplied.Is(err), exhausted: exhausted, Cause: err}
	}
	// The epoch of before: if the data was restored meanwhile, the token is rejected
	// rather than taken for one of the data restored.
	c.settled, c.token = true, tokens.New(c.State.Cluster, c.State.Epoch, revision).String()
	result := applied.(*fsm.Result)
	if result.Repeated {
		if _, ok, _ := c.replay(*result.Outcome); ok {
			return nil, "", &alreadyApplied{*result.Outcome}
		}
	}
	if result.Err != nil && result.Err.Reason() == fsm.NamesChanged {
		return nil, "", &AttemptError{NotApplied: true, Cause: result.Err} // the next attempt finds what the names mean now
	}
	if result.Err != nil {
		return nil, "", result.Err
	}
	return result, c.token, nil
}

// command makes a change the caller's own, with the reason that the request gives.
func (c *Call) command(body fsm.Body) *fsm.Command {
	command := &fsm.Command{
		Envelope: fsm.Envelope{
			Request: c.Origin.Request, Peer: c.Origin.Peer, Time: time.Now().UnixMilli(), Requires: c.Requires, Until: c.Until, Undo: c.Undo,
		},
		Body: body,
	}
	c.Caller.Sign(&command.Envelope)
	command.Envelope.Reason, command.Envelope.OnBehalfOf, command.Envelope.Operation = ReasonOf(c.Request)
	command.Envelope.Content = c.content()
	return command
}

// dryRun says what a command would come to, or why it is rejected. It changes nothing, but for default quotas that the
// organisation has outgrown.
func (cs *Writer) dryRun(ctx context.Context, c *Call, command *fsm.Command) (*fsm.Trial, error) {
	dryRun, err := c.DryRun, error(nil)
	if dryRun == nil {
		dryRun, err = c.State.Try(command)
	}
	if err != nil {
		state, ended, endErr := cs.LiftOutgrownQuotas(ctx, c.Caller.Organisation.ID)
		if endErr != nil {
			return nil, &AttemptError{NotApplied: true, Cause: endErr}
		}
		if ended {
			dryRun, err = state.Try(command)
		}
	}
	if err != nil {
		return nil, err
	}
	if err := cs.Memory.mayGrow(c, command.Body, dryRun.Growth()); err != nil {
		return nil, err
	}
	if err := c.confineUnverified(dryRun, command.Body); err != nil {
		return nil, err
	}
	return dryRun, c.MayRevokeOwnKey(command.Body)
}

// Propose replicates a command of the cluster's own. Its error is an *fsm.Error where
// the command came into the log and was rejected there.
func (cs *Writer) Propose(ctx context.Context, body fsm.Body) error {
	command := fsm.Command{Envelope: fsm.Envelope{Request: seed.NewID(), Time: time.Now().UnixMilli()}, Body: body}
	data, err := command.Encode()
	if err != nil {
		return err
	}
	result, _, err := cs.States.Log.Apply(ctx, data)
	if err != nil {
		return err
	}
	if r := result.(*fsm.Result); r.Err != nil {
		return r.Err
	}
	cs.noteNewGrants(result.(*fsm.Result)) // the sweeper completes renames
	return nil
}

// Changed says whether a grant or a revoke changed anything. That tells what was granted
// before, so it is nil for a caller who may not ask for it.
func (c *Call) Changed(project, uri string, changes []fsm.Change) *bool {
	if !c.MayAskAbout(project, uri) {
		return nil
	}
	return proto.Bool(len(changes) > 0)
}

// MayRevokeOwnKey rejects a command with which a key that runs the cluster, or owns its
// organisation, would give that up itself. That there is another such key does not say
// that anybody has its secret. A call made with that key does.
func (c *Call) MayRevokeOwnKey(body fsm.Body) error {
	switch b := body.(type) {
	case *fsm.InvalidateKey:
		switch {
		case b.ID != c.Caller.ID():
		case c.Caller.IsOperator():
			return problem.OwnOperatorKey.With()
		case c.Caller.IsOwner():
			return problem.OwnOwnerKey.With()
		}
	case *fsm.Stop:
		switch {
		case b.Started || b.Principal != c.Caller.Principal():
		case c.Caller.IsOperator():
			return problem.OwnOperatorKey.With()
		case c.Caller.IsOwner():
			return problem.OwnOwnerKey.With()
		}
	case *fsm.Revoke:
		if b.Principal == c.Caller.Principal() && c.Caller.IsOwner() && c.revokesOwner(b) {
			return problem.OwnOwnerRole.With()
		}
	}
	return nil
}

// revokesOwner reports whether the command takes the role of the organisation's owner.
func (c *Call) revokesOwner(r *fsm.Revoke) bool {
	builtIn, ok := c.Caller.Organisation.Project(fsm.BuiltInProject)
	if !ok || r.Project != builtIn.ID {
		return false
	}
	owner, _ := builtIn.RoleNamed(fsm.RoleOwner)
	uri, err := index.ParsePattern(r.URI)
	return err == nil && uri == fsm.ManagementURI(c.Caller.Organisation.ID) && slices.Contains(r.Roles, owner.ID)
}

// LiftOutgrownQuotas lifts the default quotas that an organisation is above, and returns the state without them.
// It was there before them, or comes from a backup from before them.
func (cs *Writer) LiftOutgrownQuotas(ctx context.Context, organisation fsm.ID) (state *fsm.State, ended bool, err error) {
	command, outgrown := cs.States.Store.State().OutgrownQuotasOf(organisation)
	if !outgrown {
		return nil, false, nil
	}
	if err := cs.Propose(ctx, command); err != nil {
		return nil, false, err
	}
	cs.Logger.Info("lifted a default quota for an organisation that already exceeds it", "organisation", organisation)
	return cs.States.Store.State(), true, nil
}

// wakeSweeper lets the sweeper begin at once.
func (cs *Writer) wakeSweeper() {
	select {
	case cs.Swept <- struct{}{}:
	default:
	}
}
