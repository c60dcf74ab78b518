package relay

import (
	"context"
	"maps"
	"time"

	"github.com/google/uuid"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/mapping"
	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/internal/planner/stored"
	"github.com/remit-io/remit/internal/relay/fencing"
	"github.com/remit-io/remit/internal/relay/ledger"
	"github.com/remit-io/remit/internal/relay/remote"
	"github.com/remit-io/remit/internal/relay/schedule"
	"github.com/remit-io/remit/internal/relay/store"
)

// auditPage is how many records a round audits at most.
const auditPage = 1000

// deferredPage is how many of the records that an audit has deferred a round compares.
const deferredPage = 100

// The pause between two audits for leftovers doubles within these bounds, because a rejected revocation can stay for long.
const (
	minLeftoverPause = 100 * time.Millisecond
	maxLeftoverPause = 5 * time.Minute
)

// An auditor feeds the pages of a ledger.Audit. That is only in memory, so it starts over in each term.
type auditor struct {
	db          *store.Database
	project     *remote.Project
	mapping     *mapping.Mapping
	registrar   *registrar
	progress    *schedule.Progress
	sources     schedule.Sources
	log         *reporter
	withholding *ledger.Withholding

	// audit is nil between two audits. The other two fields are its positions.
	audit       *ledger.Audit
	exportAfter string
	ledgerAfter uuid.UUID
	// omitted are those since the audit began.
	omitted schedule.Omissions
	// formerPatterns are those of the progress when it began, or nil. handMade has the hand-made records that it has found.
	formerPatterns *fsm.OwnedPatterns
	handMade       map[ledger.Record]bool
	// hasLeftovers means that it has found a record of the mapping that keeps the stored patterns from being narrowed.
	hasLeftovers bool
	// againAt is when the next audit looks for those, unless it is zero. pause is the time until then.
	againAt time.Time
	pause   time.Duration
}

func newAuditor(t *term) *auditor {
	return &auditor{
		db:          t.config.Database,
		project:     t.config.Project,
		mapping:     t.mapping,
		registrar:   t.registrar,
		progress:    t.progress,
		sources:     t.sources,
		log:         t.log,
		withholding: t.withholding,
	}
}

// nextPage returns what remit stores of some records, for the round to compare with the ledger.
func (a *auditor) nextPage(ctx context.Context, round *schedule.Round, priority schedule.AuditPriority) (observed ledger.Observed, err error) {
	if priority == schedule.NoAudit {
		return nil, nil
	}
	if a.audit == nil {
		a.start(round)
	}
	limit := auditPage
	if priority == schedule.RoutineAudit {
		limit = min(limit, round.Budget)
	}
	switch a.audit.Stage {
	case ledger.ReadExport:
		observed, err = a.readExport(ctx, limit)
	case ledger.CompareDeferred:
		observed = a.audit.ObserveDeferred(deferredPage)
	case ledger.FindMissing:
		observed, err = a.readLedger(ctx, limit)
	}
	if err != nil { // which must not delay deliveries
		a.log.auditFailed(err)
		a.audit = nil
		return nil, nil
	}
	a.log.clearProblem(schedule.AuditProblem)
	if priority == schedule.UrgentAudit {
		round.NoteMore()
	}
	return observed, nil
}

func (a *auditor) start(round *schedule.Round) {
	a.audit = ledger.NewAudit(a.owns, a.progress.IsFirstAudit())
	a.progress.StartAudit(a.sources, round.Began)
	a.omitted = nil
	a.exportAfter = ""
	a.ledgerAfter = uuid.Nil
	a.handMade = map[ledger.Record]bool{}
	a.hasLeftovers = false
	a.formerPatterns = nil
	if former := a.progress.FormerPatterns; former != nil && a.progress.Load == nil {
		patterns, _ := fsm.ParseOwnedPatterns(string(former)) // they were stored
		a.formerPatterns = &patterns
	}
}

// owns includes the installed patterns before they are stored, because a load must count what it would delete.
func (a *auditor) owns(r planner.Record) bool {
	return a.registrar.record.Has(r) || a.mapping.Owns(r)
}

func (a *auditor) readExport(ctx context.Context, limit int) (ledger.Observed, error) {
	entries, next, err := a.project.ReadPage(ctx, a.exportAfter, limit)
	if err != nil {
		return nil, err
	}
	a.exportAfter = next
	if a.progress.MayHaveUnknownAccess() {
		a.noteLinks(entries)
	}
	return a.audit.ObserveExport(entries, next == ""), nil
}

// noteLinks finds those of other writers, because a load changes many tenants at once.
func (a *auditor) noteLinks(entries stored.Entries) {
	for _, e := range entries {
		if e.Kind == planner.Link && !a.registrar.record.Wrote(e.Record) {
			a.progress.Linked = a.progress.Linked.With(a.mapping, e.Record)
		}
	}
}

func (a *auditor) readLedger(ctx context.Context, limit int) (ledger.Observed, error) {
	page, err := a.db.ReadLedger(ctx, a.ledgerAfter, limit)
	if err != nil {
		return nil, err
	}
	a.ledgerAfter = page.LastID
	return a.audit.ObserveLedger(page.Records, page.IsLast), nil
}

// addFindings sets the finding of each observed record that needs a correction. It calls remit, so no snapshot may be open.
func (a *auditor) addFindings(ctx context.Context, observed ledger.Observed, tallies ledger.Tallies, now planner.Expiry) error {
	desired := make(map[uuid.UUID]mapping.Value, len(observed))
	for id := range observed {
		desired[id] = a.withholding.Limit(id, tallies[id].After)
	}
	resolved, err := a.resolve(ctx, observed, desired)
	if err != nil {
		return err
	}
	var differing []uuid.UUID
	for id, o := range observed {
		if o.Stored != resolved[id] || o.Record.Kind.IsRestriction() && a.progress.MayHaveLostClaims() {
			differing = append(differing, id)
		}
		if load := a.progress.Load; load != nil && !load.IsFirst && !a.registrar.record.Has(o.Record.Record) {
			load.Adopt(o, desired[id])
		}
	}
	isDirty, err := a.db.WhichAreDirty(ctx, differing)
	if err != nil {
		return err
	}
	var unknown []ledger.Record
	for _, id := range differing {
		tally := tallies[id]
		m := ledger.Mismatch{Record: tally.Record, Stored: observed[id].Stored, Desired: resolved[id], IsDirty: isDirty[id]}
		if tally.Finding, err = a.assess(ctx, m, now); err != nil {
			return err
		}
		if tally.Finding == nil {
			continue
		}
		a.explain(tally.Finding, observed[id])
		if desired[id] != tally.After {
			tally.Finding.Withheld = new(desired[id])
		}
		if resolved[id] != desired[id] {
			tally.Finding.Resolved = new(resolved[id])
		}
		if a.isNewHandMade(m, tally) {
			unknown = append(unknown, m.Record)
		}
	}
	return a.spareHandMade(ctx, unknown, tallies)
}

// assess returns nil for a mismatch that needs no correction.
func (a *auditor) assess(ctx context.Context, m ledger.Mismatch, now planner.Expiry) (_ *ledger.Finding, err error) {
	if m.Stored == m.Desired {
		return a.assessClaim(ctx, m)
	}
	record := a.registrar.record
	isSurplus := m.Stored.Exists() && !m.Desired.Exists()
	if isSurplus && record.HandMade[m.Record] {
		a.handMade[m.Record] = true
		return nil, nil
	}
	if m.IsSurplusRestriction() {
		if m.IsClaimed, err = a.isClaimed(ctx, m.Record); err != nil {
			return nil, err
		}
	}
	isOurs := m.IsClaimed || !m.Record.Kind.IsRestriction() && record.Has(m.Record.Record)
	if isSurplus && isOurs && (!a.mapping.Owns(m.Record.Record) || record.IsRedirectTarget(m.Record)) {
		a.hasLeftovers = true
	}
	if a.withholding.Explains(m.Record.ID(), m) {
		return nil, nil
	}
	return a.audit.Assess(m, now, a.progress.Load != nil), nil
}

// assessClaim takes a restriction without a claim for a missing one, because its operator could lift it.
func (a *auditor) assessClaim(ctx context.Context, m ledger.Mismatch) (*ledger.Finding, error) {
	if m.IsDirty || !m.Desired.Exists() {
		return nil, nil
	}
	claimant, err := a.project.Claimant(ctx, m.Record.Record, a.registrar.sender.Cursor().Token)
	if err != nil || claimant != "" {
		return nil, err
	}
	return &ledger.Finding{Cause: ledger.Cause{Lane: ledger.BulkLane, Note: ledger.Note{Reason: ledger.DriftReason}}}, nil
}

// isClaimed takes a restriction that no row yields.
func (a *auditor) isClaimed(ctx context.Context, r ledger.Record) (bool, error) {
	claimant, err := a.project.Claimant(ctx, r.Record, a.registrar.sender.Cursor().Token)
	if err != nil || claimant != fencing.CursorName(a.mapping.Name) {
		return false, err
	}
	if a.registrar.record.IsRedirectTarget(r) {
		return false, a.migrateRestriction(ctx, r)
	}
	return true, nil
}

// isNewHandMade is true for a record that somebody else has made before the patterns were widened. The relay's own would be dirty.
func (a *auditor) isNewHandMade(m ledger.Mismatch, tally *ledger.Tally) bool {
	hasNoRow := !tally.Before.Exists() && !tally.After.Exists() && !m.IsDirty
	return a.formerPatterns != nil && hasNoRow && !m.Record.Kind.IsRestriction() && !a.registrar.record.HasBy(*a.formerPatterns, m.Record.Record)
}

// spareHandMade takes back the findings of some records, unless remit cannot list them. Nobody could revoke them then.
func (a *auditor) spareHandMade(ctx context.Context, records []ledger.Record, tallies ledger.Tallies) error {
	if len(records) == 0 {
		return nil
	}
	isListed, err := a.registrar.listHandMade(ctx, records)
	if !isListed {
		return err
	}
	for _, r := range records {
		a.handMade[r] = true
		tallies[r.ID()].Finding = nil
	}
	a.log.handMade(a.progress.HandMade)
	return nil
}

// explain keeps a finding with a known cause from counting as drift.
func (a *auditor) explain(f *ledger.Finding, o ledger.Observation) {
	if a.registrar.record.IsRedirectTarget(o.Record) && f.Stored.Exists() {
		a.explainMigration(f, o.Record)
		return
	}
	isOfFormerVersion := !a.mapping.Owns(o.Record.Record)
	if a.progress.IsRestored || isOfFormerVersion {
		f.Cause.IsDrift = false
		return
	}
	isResolvedAnew := a.progress.HasNewPolicy && o.Record.Kind == planner.Role && o.Stored.Exists()
	if isResolvedAnew && f.Cause.Note.Reason == ledger.DriftReason {
		f.Cause.IsDrift = false
		f.Cause.Note.Reason = ledger.PolicyReason
	}
}

// resolve returns the desired values with the roles among them resolved.
func (a *auditor) resolve(ctx context.Context, observed ledger.Observed, desired map[uuid.UUID]mapping.Value) (map[uuid.UUID]mapping.Value, error) {
	var roles []mapping.Value
	for id, o := range observed {
		if o.Record.Kind == planner.Role && desired[id].Exists() {
			roles = append(roles, desired[id])
		}
	}
	if len(roles) == 0 {
		return desired, nil
	}
	resolver, err := newResolver(ctx, a.db, a.project, a.mapping, roles)
	if err != nil {
		return nil, err
	}
	resolved := make(map[uuid.UUID]mapping.Value, len(desired))
	for id, o := range observed {
		var omitted []mapping.Omission
		resolved[id], omitted = resolver.Resolve(o.Record.Kind, desired[id])
		a.noteOmitted(o.Record.Name, omitted)
	}
	return resolved, nil
}

// noteOmitted also takes those of a delivery, because the audit may have passed its role.
func (a *auditor) noteOmitted(role string, omitted []mapping.Omission) {
	a.log.omitted(role, omitted)
	a.omitted.Forget(role, omitted)
	a.omitted, _ = a.omitted.With(role, omitted)
}

// finishIfDone follows addFindings, so that one commit has both the last findings and the end of the audit.
func (a *auditor) finishIfDone(ctx context.Context) error {
	if a.audit == nil || a.audit.Stage != ledger.AuditDone {
		return nil
	}
	a.audit = nil
	a.progress.Omitted = maps.Clone(a.omitted)
	a.progress.FinishAudit(time.Now())
	if !a.registrar.covers { // the widening is still to come, and so is its audit
		a.progress.NoteFormerPatterns(a.registrar.record.Patterns.String())
	}
	if a.progress.Load != nil { // whose mapping may be a mistake
		return nil
	}
	if err := a.registrar.keepHandMade(ctx, a.handMade); err != nil || !a.registrar.mayNarrow() {
		return err
	}
	if !a.hasLeftovers {
		return a.registrar.narrow(ctx)
	}
	a.pause = min(max(2*a.pause, minLeftoverPause), maxLeftoverPause)
	a.againAt = time.Now().Add(a.pause)
	return nil
}

func (a *auditor) requestIfDue(round *schedule.Round) {
	if !a.againAt.IsZero() && round.Began.After(a.againAt) {
		a.againAt = time.Time{}
		a.progress.RequestAudit()
	}
}

// noteDirty asks for an audit if a row yields a hand-made record, which then is the mapping's.
func (a *auditor) noteDirty(records []*ledger.Dirty) {
	for _, d := range records {
		a.progress.Adopted.Follow(d)
		if a.progress.Load != nil {
			a.progress.Load.Adopted.Follow(d)
		}
		if a.registrar.record.HandMade[d.Record] {
			a.progress.RequestAudit()
		}
	}
}

func (a *auditor) noteDelivered(records []*ledger.Dirty) {
	if a.audit == nil {
		return
	}
	for _, d := range records {
		a.audit.NoteDelivered(d.ID)
	}
}
