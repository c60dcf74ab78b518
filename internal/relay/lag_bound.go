package relay

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/relay/fencing"
	"github.com/remit-io/remit/internal/relay/remote"
	"github.com/remit-io/remit/internal/relay/schedule"
	mappingsv1 "github.com/remit-io/remit/proto/mappings/v1"
)

// unboundedInterval is the pause between two reports of progress while the cluster's level has no lag bounds.
const unboundedInterval = 10 * time.Second

const staleProblem = "no relay has made progress within the lag bound, so checks fail unless they come from an authorizer"

// reportProgress follows a round, and keeps the nodes serving checks.
func (t *term) reportProgress(ctx context.Context) error {
	now := time.Now()
	progress := progressOf(t.progress, t.sources)
	// The monotonic clock stops while a laptop sleeps, and the wall clock can be set back.
	isDue := !now.Before(t.progressDueAt) || !now.Round(0).Before(t.progressDueAt) || progress != t.reportedProgress
	t.reportedProgress = progress
	if !isDue || progress == mappingsv1.RelayProgress_UNCHANGED {
		return nil
	}
	next, err := t.sender.ReportProgress(ctx, progress)
	if errors.Is(err, fencing.ErrStale) || remote.IsUnregistered(err) { // the next term registers it again
		return fencing.ErrStale
	}
	if err != nil { // ending the term would delay revocations
		t.config.Logger.Warn("cannot report the relay's progress, so checks will fail after the lag bound", "error", err)
		t.progressDueAt = now.Add(schedule.Tick)
		return nil
	}
	t.memory.progressInterval = cmp.Or(next, t.memory.progressInterval, unboundedInterval) // the response to a retry has none
	t.progressDueAt = now.Add(t.memory.progressInterval)
	return nil
}

// progressOf counts a round whatever it had to leave: a load, a bad row, a locked table or a backlog concerns some users, whereas the bound
// fails the whole project. The exceptions concern everybody.
func progressOf(p *schedule.Progress, sources schedule.Sources) mappingsv1.RelayProgress {
	switch {
	case p.IsRestored && !p.IsMigrating, sources.AreAllBroken():
		return mappingsv1.RelayProgress_UNCHANGED
	case p.Load != nil && p.Load.FollowsDivergence:
		return mappingsv1.RelayProgress_RELOADING
	default:
		return mappingsv1.RelayProgress_DELIVERING
	}
}

// reportHandover suspends the lag bound, or starts it again for a handover that is cancelled.
func reportHandover(ctx context.Context, sender *remote.Sender, isHandedOver bool) error {
	progress := mappingsv1.RelayProgress_DELIVERING
	if isHandedOver {
		progress = mappingsv1.RelayProgress_HANDED_OVER
	}
	_, err := sender.ReportProgress(ctx, progress)
	if remote.IsUnregistered(err) { // which has no bound
		return nil
	}
	return err
}

// addStaleness reports a mapping that is beyond its lag bound. A key that may not list the mappings cannot tell.
func (s *Status) addStaleness(ctx context.Context, project *remote.Project) error {
	isStale, err := project.IsStale(ctx, s.state.File.Name)
	if isStale {
		s.addBehind(staleProblem)
	}
	if api.IsDenied(err) {
		return nil
	}
	return err
}
