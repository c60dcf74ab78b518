package deploy

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/relay"
	"github.com/remit-io/remit/internal/relay/fencing"
	"github.com/remit-io/remit/internal/relay/ledger"
	"github.com/remit-io/remit/internal/relay/store"
)

const (
	// lockPatience is how long an installation keeps trying to lock its tables.
	lockPatience = time.Minute
	// unplannedDeletions is how many more than its plan a load may make, because the rows keep changing.
	unplannedDeletions = 100
)

// deployMapping returns once remit lacks none of the new version's revocations.
func (r *run) deployMapping(ctx context.Context) error {
	p := r.plan.mapping
	if p.repair != nil {
		if err := r.install(ctx, p.repair); err != nil {
			return err
		}
	}
	switch p.method {
	case byLoad:
		return r.load(ctx)
	case byTransition:
		return r.transition(ctx)
	case byReplacement:
		if err := r.replace(ctx, p.state.Fingerprint.File, p.state.Frontier(), p.target); err != nil || p.state.File.Transition == nil {
			return err
		}
	case unchanged:
	}
	_, err := r.awaitState(ctx, p.target.Digest, func(s *store.State) (bool, error) {
		isSeen := s.Progress.Deployment == nil && !s.Fingerprint.NeedsRescan(s.Progress.Fingerprint)
		return isSeen && !s.Progress.IsScanning(), nil
	})
	if err != nil {
		return err
	}
	return r.awaitRevocations(ctx, p.target.Digest)
}

// narrow takes away what the new version lacks and no relay removes. From then on, the new mapping's records give nobody too much.
func (r *run) narrow(ctx context.Context) error {
	if err := r.requireNothingWithheld(ctx, r.plan.mapping); err != nil { // a failover may have happened since the plan
		return err
	}
	if err := r.watchLosses(ctx); err != nil {
		return err
	}
	if _, err := r.requireReviewedMappedLosses(ctx, r.plan); err != nil {
		return err
	}
	if err := r.applyPolicy(ctx, true); err != nil {
		return err
	}
	r.stage = changingAccess
	if err := r.deleteHandMade(ctx); err != nil {
		return err
	}
	return r.markDeployed(ctx)
}

func (r *run) load(ctx context.Context) error {
	p := r.plan.mapping
	if err := r.narrow(ctx); err != nil {
		return err
	}
	if p.state != nil && len(p.state.Progress.Adopted) > 0 { // the plan lists them like any other mapped record
		if err := r.Database.ForgetAdopted(ctx); err != nil {
			return err
		}
	}
	if err := r.install(ctx, p.target); err != nil {
		return err
	}
	r.Say("loading the mapping")
	_, err := r.awaitState(ctx, p.target.Digest, func(s *store.State) (bool, error) {
		if s.Progress.Fingerprint.File != p.target.Digest || !s.Progress.AwaitsConfirmation() {
			return !s.IsLoading(), nil
		}
		load := s.Progress.Load
		if load.Deletions > int64(p.preview.Deletions)+unplannedDeletions {
			return false, fmt.Errorf("the load would delete %d records, but the plan had only %d", load.Deletions, p.preview.Deletions)
		}
		if load.NeedsOperator() {
			return false, errors.New("the load would delete hand-made records that the plan has not shown: remit sync confirm lists and deletes them")
		}
		if load.Confirmed == load.Deletions {
			return false, nil
		}
		return false, r.Database.ConfirmPlannedLoad(ctx, s)
	})
	if err != nil {
		return err
	}
	if _, err := r.awaitRestoreAudit(ctx, p.target.Digest); err != nil { // after a restore, the target may have been installed already
		return err
	}
	return r.awaitRevocations(ctx, p.target.Digest)
}

func (r *run) transition(ctx context.Context) error {
	p := r.plan.mapping
	digest := p.transition.Digest
	if p.state.Fingerprint.File != digest || p.state.Frontier() != ledger.Unreleased {
		if err := r.replace(ctx, p.state.Fingerprint.File, p.state.Frontier(), p.transition); err != nil {
			return err
		}
	}
	if p.precautions().HoldsBroken {
		r.stage = changingAccess
	}
	r.Say("reading the changed tables")
	_, err := r.awaitState(ctx, digest, func(s *store.State) (bool, error) {
		return s.Progress.Deployment != nil && s.Progress.Deployment.File == digest && s.Progress.HasAllSteps(), nil
	})
	if err != nil {
		return err
	}
	if err := r.requireUnlinked(ctx); err != nil {
		return err
	}

	if err := r.narrow(ctx); err != nil {
		return err
	}
	if err := r.lock.verify(ctx); err != nil {
		return err
	}
	if err := r.Database.Release(ctx, digest); err != nil {
		return outdatedIfStale(err)
	}
	r.Say("switching to the new rules")
	if _, err := r.awaitState(ctx, digest, isSwitched); err != nil {
		return err
	}
	return r.awaitRevocations(ctx, digest)
}

// requireUnlinked fails with errOutdated if the transition goes tenant by tenant, but somebody has linked two since the plan.
func (r *run) requireUnlinked(ctx context.Context) error {
	p := r.plan.mapping
	m := p.transition.Mapping()
	if m.TenantPattern == "" || m.LinksTenants {
		return nil
	}
	links, err := r.project().ReadLinks(ctx)
	if err == nil && len(relay.LinkedByOthers(m, p.registration, links)) > 0 {
		return errOutdated
	}
	return err
}

// removeOldVersion comes last, because it can wait for locks, and no access depends on it.
func (r *run) removeOldVersion(ctx context.Context) error {
	p := r.plan.mapping
	if p.method != byTransition {
		return nil
	}
	r.stage = inForce
	return r.replace(ctx, p.transition.Digest, ledger.Finished, p.target)
}

func isSwitched(s *store.State) (bool, error) { return s.Frontier() == ledger.Finished, nil }

func outdatedIfStale(err error) error {
	if errors.Is(err, fencing.ErrStale) {
		return errOutdated
	}
	return err
}

// finishInterrupted waits for what a relay finishes by itself: a released transition, the audit after a restore, and their revocations or
// those of a load. A new plan must not give access before that.
func (d *Deployer) finishInterrupted(ctx context.Context) error {
	if d.Database == nil {
		return nil
	}
	m, err := d.Files.ParseMapping()
	if err != nil {
		return err
	}
	state, err := d.readState(ctx, m)
	if err != nil || state == nil || state.IsLoading() {
		return err
	}
	isMismatched, err := d.isMismatched(ctx, state)
	if err != nil || isMismatched { // a relay then finishes nothing, and the plan waits for all revocations
		return err
	}
	if state.Frontier().IsSwitching() {
		isFinished, err := d.finishSwitch(ctx, state.Fingerprint.File)
		if !isFinished { // without an error, the plan has a load, which waits for all revocations
			return err
		}
	}
	round, err := d.awaitRestoreAudit(ctx, state.Fingerprint.File)
	if err != nil {
		return err
	}
	return d.awaitInterruptedDelivery(ctx, state.Fingerprint.File, round)
}

func (r *run) install(ctx context.Context, in *store.Installation) error {
	return r.retryWhileLocked(ctx, func() error { return r.Database.InstallGently(ctx, in) })
}

// replace installs a mapping in place of the one with a digest and a frontier. It first lets a relay see the latest migration.
func (r *run) replace(ctx context.Context, digest string, frontier ledger.Frontier, in *store.Installation) error {
	return r.retryWhileLocked(ctx, func() error {
		_, err := r.awaitState(ctx, digest, func(s *store.State) (bool, error) {
			if s.Frontier() != frontier || s.IsLoading() {
				return false, errOutdated
			}
			err := r.Database.Replace(ctx, s, in)
			if errors.Is(err, fencing.ErrStale) {
				return false, nil
			}
			return err == nil, err
		})
		return err
	})
}

func (r *run) retryWhileLocked(ctx context.Context, install func() error) error {
	began := time.Now()
	for attempt := 0; ; attempt++ {
		if err := r.lock.verify(ctx); err != nil {
			return err
		}
		err := install()
		if !errors.Is(err, store.ErrLocked) || time.Since(began) > lockPatience {
			return err
		}
		if attempt == 0 {
			r.Say("waiting for a transaction that uses a mapped table")
		}
		if err := cli.Sleep(ctx, min(time.Duration(attempt+1)*time.Second, 5*time.Second)); err != nil { // in which writes catch up
			return err
		}
	}
}
