package schedule

import (
	"maps"
	"slices"

	"github.com/remit-io/remit/internal/mapping"
	"github.com/remit-io/remit/internal/relay/ledger"
)

// A Load is the first use of a new or changed mapping. It scans all sources, audits remit, and then counts its deletions. Until it is
// released, its dirty records wait in their own lane, so that a wrong mapping cannot delete more than --max-deletions. Only the revocations
// of rows that the application changes meanwhile leave that lane early, and only within the stored patterns.
type Load struct {
	// IsFirst means that the ledger was empty.
	IsFirst   bool  `json:"first"`
	IsAudited bool  `json:"audited"`
	Rows      int64 `json:"rows"`
	// FollowsAbandoned means that the ledger and the dirty records can be those of a load that was never released.
	FollowsAbandoned bool `json:"follows_abandoned,omitempty"`
	// FollowsDivergence means that the ledger can be older than what remit has been sent.
	FollowsDivergence bool `json:"follows_divergence,omitempty"`
	// Adopted becomes that of the Progress if the load leaves hand-made records.
	Adopted ledger.Adopted `json:"adopted,omitempty"`
	// Deletions is set while they await a confirmation. Confirmed ones do not count towards the limit.
	Deletions int64 `json:"deletions"`
	Confirmed int64 `json:"confirmed"`
	// IsPlanned means that a deployment has confirmed them. It deletes the hand-made records of its plan itself, so any other is unreviewed.
	IsPlanned bool `json:"planned,omitempty"`

	// isCounted is not stored, so each term counts again, with its own limit.
	isCounted bool
}

func (p *Progress) startLoad(sources Sources, adopts bool) {
	load := &Load{IsFirst: p.Sources == nil}
	if unfinished := p.Load; unfinished != nil {
		load.FollowsAbandoned = true
		load.FollowsDivergence = unfinished.FollowsDivergence
		adopts = adopts || p.Adopts
		if p.Fingerprint.File == "" { // as AfterConfirmation leaves it
			load.FollowsDivergence = true
			load.Confirmed = unfinished.Confirmed
		}
	}
	names := slices.Sorted(maps.Keys(sources))
	for _, name := range slices.Concat(p.Sources, names) {
		p.setScan(name, &Scan{Lane: ledger.LoadLane, IsFirst: load.IsFirst})
	}
	p.Sources = names
	p.Load = load
	p.Adopts = adopts
}

// MustCountDeletions reports whether all changes of a load are known, so that it is either released or awaits a confirmation.
func (p *Progress) MustCountDeletions() bool {
	return p.Load != nil && p.Load.IsAudited && !p.Load.isCounted && !p.mustAuditRestore()
}

// Exceeds reports whether the load would delete too much.
func (l *Load) Exceeds(deletions, maxDeletions int64) bool {
	return deletions-l.Confirmed > maxDeletions
}

// IsConfirmed reports whether an operator has reviewed its deletions.
func (l *Load) IsConfirmed() bool { return l.Confirmed > 0 && !l.IsPlanned }

// RequireOperator takes a deployment's confirmation back, because the load cannot leave the hand-made records.
func (l *Load) RequireOperator() {
	if l.IsPlanned {
		l.Confirmed = 0
	}
}

// NeedsOperator reports whether it has.
func (l *Load) NeedsOperator() bool { return l.IsPlanned && l.Confirmed == 0 }

// AwaitConfirmation keeps the changes of the load waiting.
func (l *Load) AwaitConfirmation(deletions int64) {
	l.Deletions = deletions
	l.isCounted = true
	l.Adopted = nil // anybody can revoke those meanwhile
}

// AwaitsConfirmation reports whether a load would delete too much.
func (p *Progress) AwaitsConfirmation() bool { return p.Load != nil && p.Load.Deletions > 0 }

// NeedsConfirmation is false once the operator has given it, although the load can still wait for something else.
func (p *Progress) NeedsConfirmation() bool {
	return p.AwaitsConfirmation() && p.Load.Confirmed < p.Load.Deletions
}

// AfterConfirmation returns the progress with which a diverged database starts over. It has no fingerprint, so the next term loads.
func (p *Progress) AfterConfirmation(project string, deletions int64) *Progress {
	next := &Progress{
		Project: project,
		Sources: slices.AppendSeq(slices.Clone(p.Sources), maps.Keys(p.Scans)),
		Load:    &Load{Confirmed: deletions},
	}
	next.SuspectMismatch()
	if p.Deployment != nil && p.Deployment.Frontier != ledger.Unreleased { // the load is then one of the new version
		next.Deployment = new(*p.Deployment)
		next.Deployment.Frontier = ledger.Finished
	}
	return next
}

// AdoptsIn reports whether a dirty restriction in a lane claims one that somebody else has placed.
func (p *Progress) AdoptsIn(lane ledger.Lane) bool {
	return p.Adopts && (lane == ledger.LoadLane || p.Load != nil)
}

// Adopt notes a stored record that the relay cannot have written.
func (l *Load) Adopt(o ledger.Observation, desired mapping.Value) {
	if l.Adopted == nil {
		l.Adopted = ledger.Adopted{}
	}
	l.Adopted.Add(o.Record, o.Stored, desired)
}
