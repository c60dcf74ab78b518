package deploy

import (
	"context"
	"errors"
	"fmt"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/proto/reason"
)

const (
	// maxPlans bounds how often a deployment starts over because something has changed since its plan.
	maxPlans = 10
	// maxOvertakes is how often it lets other deployments come first. It then plans under the lock, or a slow plan would never be carried out.
	maxOvertakes = 3
)

// Run plans, lets review reject the plan, and carries it out. It returns once all is in force. If another deployment gets in between, it
// starts over, so review can be called again.
func (d *Deployer) Run(ctx context.Context, review func(*Plan) error) (p *Plan, err error) {
	overtakes := 0
	for plans := 0; plans < maxPlans; {
		if overtakes < maxOvertakes || cli.IsTerminal(d.Cmd.InOrStdin()) { // an unanswered question must not hold up the other teams
			p, err = d.planThenLock(ctx, review)
		} else {
			p, err = d.lockThenPlan(ctx, review)
		}
		switch {
		case errors.Is(err, errOvertaken):
			d.Say("another deployment has come first, so the plan is made again")
			overtakes++
		case errors.Is(err, errOutdated):
			d.Say("the project or the mapping has changed meanwhile, so the plan is made again")
			plans++
		default:
			return p, err
		}
	}
	return p, err
}

func (d *Deployer) sayWaiting() { d.Say("waiting for another deployment") }

func (d *Deployer) planThenLock(ctx context.Context, review func(*Plan) error) (*Plan, error) {
	idle, err := awaitIdle(ctx, d.project(), d.sayWaiting)
	if err != nil {
		return nil, err
	}
	p, err := d.planExecution(ctx)
	if isOvertaken(ctx, d.project(), idle) { // the plan may have seen half of its changes, and failed for that
		return nil, errOvertaken
	}
	if err != nil {
		return nil, err
	}
	if err := review(p); err != nil {
		return p, err
	}
	isRecorded := p.earlier.is(p.policy.Declares, d.version(p)) && !p.mapping.isUnmarked() && !d.Retires
	if !p.HasChanges() && isRecorded && idle.holder == "" {
		return p, nil
	}
	l, err := acquire(ctx, d.project(), idle)
	if err != nil {
		return p, err
	}
	return p, d.carryOut(ctx, p, l)
}

func (d *Deployer) lockThenPlan(ctx context.Context, review func(*Plan) error) (*Plan, error) {
	l, err := awaitLock(ctx, d.project(), d.sayWaiting)
	if err != nil {
		return nil, err
	}
	p, err := d.planExecution(ctx)
	if err == nil {
		err = review(p)
	}
	if err != nil {
		l.abandon(ctx)
		return p, err
	}
	return p, d.carryOut(ctx, p, l)
}

func (d *Deployer) planExecution(ctx context.Context) (*Plan, error) {
	if err := d.finishInterrupted(ctx); err != nil {
		return nil, err
	}
	return d.Plan(ctx, Execution)
}

// carryOut releases the lock.
func (d *Deployer) carryOut(ctx context.Context, p *Plan, l *lock) error {
	r := &run{Deployer: d, plan: p, lock: l, declared: p.earlier}
	if err := r.execute(ctx); err != nil {
		l.abandon(ctx)
		return r.explain(err)
	}
	if err := l.release(ctx, true); err != nil || !p.mapping.changesRecords() {
		return err
	}
	if err := r.requireNoLateLosses(ctx); err != nil {
		return err
	}
	return r.requireNoNewUnconfirmed(ctx)
}

// A run carries a plan out. Every step leaves a state from which any other plan is safe.
type run struct {
	*Deployer
	plan     *Plan
	lock     *lock
	declared record
	stage    stage
	// watchedSince is the revision after which grants can be lost with the mapping's roles and groups, or 0.
	watchedSince uint64
}

// A stage is how far a run has come, for the message if it fails.
type stage int

const (
	preparing stage = iota
	changingAccess
	inForce
)

func (r *run) execute(ctx context.Context) error {
	p := r.plan
	if err := p.policy.Adopt(r.lock.guard()); err != nil {
		return outdatedIfMoved(err)
	}
	// The record comes first, so that the next deployment can remove whatever an interrupted one has added.
	unfinished := r.version(p)
	unfinished.Unfinished = true
	if err := r.declared.replace(ctx, r.lock, p.earlier.Union(p.policy.Declares), unfinished); err != nil {
		return err
	}
	if p.mapping.hasChanges() {
		if err := r.deployMapping(ctx); err != nil {
			return err
		}
	}
	if err := r.markDeployed(ctx); err != nil {
		return err
	}
	if err := r.awaitTakeover(ctx); err != nil {
		return err
	}
	if err := r.applyPolicy(ctx, false); err != nil {
		return err
	}
	if r.Retires {
		return r.declared.delete(ctx, r.lock)
	}
	if err := r.declared.replace(ctx, r.lock, p.policy.Declares, r.version(p)); err != nil {
		return err
	}
	if p.mapping == nil {
		return nil
	}
	if err := r.awaitAdditions(ctx); err != nil {
		return err
	}
	return r.removeOldVersion(ctx)
}

func (r *run) explain(err error) error {
	if errors.Is(err, errOutdated) {
		return err
	}
	state := [...]string{
		preparing:      "the deployment has stopped before it changed anybody's access",
		changingAccess: "the deployment is unfinished, so some access may be missing, but nobody has more than one of the versions gives",
		inForce:        "the new version is in force, but the triggers of the old one are still installed",
	}[r.stage]
	failure := &cli.Failure{Message: fmt.Sprintf("%s: %v", state, err), Cause: err}
	if worded, isWorded := errors.AsType[*cli.Failure](err); isWorded && worded.Hint != "" {
		failure.Hint = worded.Hint + "\n"
	}
	failure.Hint += "run remit deploy again, with these files or with the previous ones"
	return failure
}

// applyPolicy compares anew, because the reviewed plan can be too old to apply on condition that nothing has changed since.
func (r *run) applyPolicy(ctx context.Context, onlyNarrows bool) (err error) {
	for range maxPlans {
		err = r.applyPolicyOnce(ctx, onlyNarrows)
		if reason.Of(err) != "CHANGED_SINCE" {
			break
		}
	}
	return outdatedIfMoved(err)
}

func (r *run) applyPolicyOnce(ctx context.Context, onlyNarrows bool) error {
	policy, err := r.planPolicy(r.plan)
	if err != nil {
		return err
	}
	if err := r.requireReviewedLosses(ctx, r.plan, policy); err != nil {
		return err
	}
	if len(planner.SetOf(policy.HandAdded).Minus(planner.SetOf(r.plan.HandAdded()))) > 0 {
		return errOutdated
	}
	whole := policy
	policy.BeforeDeletion = func() error { return r.requireReviewedLosses(ctx, r.plan, whole) }
	if onlyNarrows {
		if policy, err = r.plan.narrowingOf(policy); err != nil {
			return err
		}
	}
	if len(policy.Changes()) > 0 {
		r.stage = changingAccess
	}
	return policy.Apply(r.lock.guard())
}
