package deploy

import (
	"context"

	"github.com/remit-io/remit/internal/relay"
	"github.com/remit-io/remit/internal/relay/delivery"
	"github.com/remit-io/remit/internal/relay/fencing"
	"github.com/remit-io/remit/internal/relay/remote"
	"github.com/remit-io/remit/internal/relay/schedule"
	"github.com/remit-io/remit/internal/relay/store"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
)

// A restore of either side can pair one version's policy with another's mapping. A cursor therefore has the digest of the mapping for
// which the policy is narrow enough. After a restore, a relay gives no access while another one is installed.

// isRestored reports whether remit can have records of another time. Unlike the state alone, it finds a restore that no relay has seen.
func (d *Deployer) isRestored(ctx context.Context, state *store.State) (bool, error) {
	if state.Progress.IsRestored || state.Progress.Mismatch != nil {
		return true, nil
	}
	cursor, err := d.project().Cursor(ctx, state.File.Name)
	return err == nil && fencing.IsRestored(state.Acknowledged, cursor), err
}

// isMismatched compares the versions as a relay does, which need not have run since the restore.
func (d *Deployer) isMismatched(ctx context.Context, state *store.State) (bool, error) {
	name := state.File.Name
	cursor, err := d.project().Cursor(ctx, name)
	if err != nil {
		return false, err
	}
	if state.Progress.Mismatch == nil && !fencing.IsRestored(state.Acknowledged, cursor) {
		return false, nil
	}
	deployed, err := d.project().DeployedDigest(ctx, name)
	if err != nil {
		return false, err
	}
	registration, err := d.project().ReadRegistration(ctx, name)
	if err != nil {
		return false, err
	}
	return schedule.IsMismatch(state.Version(), deployed, registration.Digest), nil
}

// requireMatching fails with errOutdated if a restore has caused a mismatch since the plan, which no relay resolves.
func (d *Deployer) requireMatching(ctx context.Context, state *store.State) error {
	if state.Progress.Mismatch == nil {
		return nil
	}
	isMismatched, err := d.isMismatched(ctx, state)
	if isMismatched {
		return errOutdated
	}
	return err
}

// awaitRestoreAudit returns once a relay has compared a restored remit with the ledger, and with the round by which it has.
func (d *Deployer) awaitRestoreAudit(ctx context.Context, digest string) (round int64, _ error) {
	state, err := d.awaitState(ctx, digest, func(s *store.State) (bool, error) {
		isRestored, err := d.isRestored(ctx, s)
		return !isRestored, err
	})
	if err != nil {
		return 0, err
	}
	return state.Committed().Round, nil
}

// markDeployed lets a relay deliver the new mapping's records even after a restore. So the policy must not be wider than the new one.
func (r *run) markDeployed(ctx context.Context) error {
	p := r.plan.mapping
	if !p.isUnmarked() {
		return nil
	}
	former, err := r.project().FormerDigests(ctx, p.name())
	if err != nil {
		return err
	}
	changes := []*changesv1.Change{r.lock.guard(), delivery.SetCursor(fencing.DeployedCursorName(p.name()), p.deployed, p.target.Digest)}
	if next := p.withReplaced(former); next != former {
		changes = append(changes, delivery.SetCursor(fencing.FormerCursorName(p.name()), string(former), string(next)))
	}
	if err := apply(ctx, r.project(), changes...); err != nil {
		return err
	}
	p.deployed = p.target.Digest
	return nil
}

// withReplaced adds the installed mapping, unless that stays. After a restore of the database, it also adds the deployed one, which the
// database has forgotten.
func (p *mappingPlan) withReplaced(former remote.FormerDigests) remote.FormerDigests {
	isDeployedInstalled := p.state != nil && p.state.Fingerprint.File == p.deployed
	if p.deployed != "" && !isDeployedInstalled {
		former = former.With(p.deployed)
	}
	if p.state == nil || p.state.Fingerprint.File == p.target.Digest {
		return former
	}
	return former.With(relay.DigestWithStatements(p.state.Fingerprint.File, &p.state.File))
}

// isUnmarked reports whether the cursor is missing or stale.
func (p *mappingPlan) isUnmarked() bool { return p != nil && p.deployed != p.target.Digest }
