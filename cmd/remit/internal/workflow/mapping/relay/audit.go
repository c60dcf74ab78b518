package relay

import (
	"context"
	"time"

	"github.com/google/uuid"

	"github.com/remit-io/remit/cmd/remit/internal/client/api"
	"github.com/remit-io/remit/cmd/remit/internal/planner"
	"github.com/remit-io/remit/cmd/remit/internal/planner/stored"
	"github.com/remit-io/remit/cmd/remit/internal/workflow/mapping"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
	paginationv1 "github.com/remit-io/remit/proto/pagination/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

const (
	driftReason = "Repair of drift"
	auditPage   = 1000
	// clockSkew is how much earlier than the database remit may expire a record, in milliseconds.
	clockSkew = 5000
)

// An audit compares remit with the ledger, a page in each round. It reads an export, and then looks for what that has lacked.
type audit struct {
	cursor             string
	isExported, isDone bool
	after              uuid.UUID
	// seen are the records of the export. touched are those that the relay has delivered since it began.
	seen, touched map[uuid.UUID]bool
	// unvisited are compared after the export, a few at a time. A restriction can take a call for its claim. A role needs all roles, because
	// a node does not store a permission as its own if it inherits that.
	unvisited []record
	roles     planner.State
	// ofLoad means that it began after the scans of a load.
	ofLoad bool
}

func (e *Endpoints) exportRequest() *changesv1.ExportRequest {
	return &changesv1.ExportRequest{ProjectName: e.Project, WithDefinitions: true, WithRules: true, Consistency: organisationv1.Consistency_FULLY_CONSISTENT}
}

// stoppedPrincipals returns the only records that an export lacks.
func (e *Endpoints) stoppedPrincipals(ctx context.Context) (stored.Entries, error) {
	list, err := api.Collect(ctx, api.All(), accessv1.NewAccessServiceClient(e.Remit).ListStoppedPrincipals,
		&accessv1.ListStoppedPrincipalsRequest{ProjectName: e.Project, Consistency: permissionsv1.Consistency_FULLY_CONSISTENT})
	return stored.In(list), err
}

func (t *term) isRepairing() bool {
	return t.state.RepairBegan.After(t.state.RepairEnded) && t.state.Load == nil && t.state.Problems[""] == ""
}

func (t *term) isScanning(matches func(name string, s *scan) bool) bool {
	for name, s := range t.state.Scans {
		if matches(name, s) {
			return true
		}
	}
	return false
}

// continueAudit also starts the searches for drift. Each sweeps the tables, and then audits remit.
func (r *round) continueAudit(ctx context.Context) error {
	s := r.state
	if pause := max(r.RepairInterval, 10*s.RepairEnded.Sub(s.RepairBegan)); s.Load == nil && !s.RepairBegan.After(s.RepairEnded) &&
		time.Since(s.RepairEnded) >= min(pause, r.RepairInterval+time.Hour) && r.mayRepair {
		s.RepairBegan = time.Now()
		for name := range r.sources {
			if s.Scans[name] == nil {
				s.Scans[name] = &scan{Lane: bulkLane, IsSweep: true}
			}
		}
	}
	// Until a load has scanned every table, the ledger lacks records that remit rightly has.
	if r.isScanning(func(_ string, s *scan) bool { return s.Lane == loadLane }) {
		return nil
	}
	ofLoad := s.Load != nil && !s.Load.IsAudited
	isUrgent := s.IsRestored || ofLoad
	isSweeping := r.isScanning(func(name string, s *scan) bool {
		return s.IsSweep && r.state.Problems[name] == "" && !r.sources[name].isSuspended()
	})
	if !isUrgent && (s.Load != nil || !s.RepairBegan.After(s.RepairEnded) || isSweeping || !r.mayRepair) {
		return nil
	}
	if r.audit == nil {
		r.audit = &audit{seen: map[uuid.UUID]bool{}, touched: map[uuid.UUID]bool{}, roles: planner.NewState(), ofLoad: ofLoad}
	}
	page := auditPage
	if !isUrgent {
		page = min(page, r.budget)
	}
	if r.audit.isExported {
		r.isBulk = isUrgent
		return r.auditLedger(ctx, page)
	}
	if err := r.auditRemit(ctx, page); err != nil { // which must not delay deliveries
		r.complain("", err)
		r.audit, r.observed = nil, nil
		return nil
	}
	delete(s.Problems, "")
	r.isBulk = isUrgent
	return nil
}

func (r *round) auditRemit(ctx context.Context, limit int) error {
	a, request := r.audit, r.exportRequest()
	request.Live = true // any other expires after ten minutes, or at the next stop
	request.Pagination = &paginationv1.PaginationRequest{Cursor: &a.cursor, Limit: new(int32(limit))}
	page, err := r.changes().Export(ctx, request)
	if err != nil {
		return err
	}
	entries := stored.In(page)
	if a.cursor = page.GetPagination().GetNextCursor(); a.cursor == "" {
		stopped, err := r.stoppedPrincipals(ctx)
		if err != nil {
			return err
		}
		entries, a.isExported = append(entries, stopped...), true
	}
	for _, e := range entries {
		// A load must also count the deletions of what only the previous mapping owned.
		key, isCompared := record{e.Record}, a.ofLoad || r.mapping.Owns(e.Record)
		if e.Kind == planner.Role {
			a.roles.Put(e.Record, e.Definition)
		}
		if isCompared && (e.Kind == planner.Role || e.Kind.IsRestriction()) {
			a.unvisited = append(a.unvisited, key)
		} else if isCompared {
			r.observed[key] = mapping.Value{Until: e.Until, Content: e.DisplayName}
		}
		if isCompared {
			a.seen[key.id()] = true
		}
	}
	return nil
}

func (r *round) auditLedger(ctx context.Context, limit int) error {
	a := r.audit
	n := min(len(a.unvisited), minBudget)
	for _, key := range a.unvisited[:n] {
		if r.observed[key] = (mapping.Value{Until: planner.Never}); key.Kind == planner.Role {
			r.observed[key] = mapping.RoleValue(a.roles.Role(key.Name))
		}
	}
	if a.unvisited = a.unvisited[n:]; len(a.unvisited) > 0 {
		return nil
	}
	if a.ofLoad && r.state.Load.IsFirst && !r.state.IsRestored { // whatever remit lacks is dirty
		a.isDone = true
		return nil
	}
	var key record
	read := 0
	err := r.query(ctx, each(func() {
		if read++; key != (record{}) && !a.seen[a.after] {
			r.observed[key] = mapping.Value{}
		}
	}, &a.after, &key), `SELECT id, record FROM mapping_ledger WHERE id > $1 ORDER BY id LIMIT $2`, a.after, limit)
	a.isDone = read < limit
	return err
}

// inspectObserved reads what tells drift from a difference that has a reason.
func (r *round) inspectObserved(ctx context.Context, tallies map[uuid.UUID]*tally) error {
	var ids []uuid.UUID
	for id, t := range tallies {
		if stored, isObserved := r.observed[t.record]; !isObserved || stored == t.after {
			continue
		}
		if ids = append(ids, id); t.Kind.IsRestriction() && t.after.Until == 0 {
			claimant, err := r.claimant(ctx, t.Record, r.state.token)
			if t.isClaimed = claimant == cursorName(r.mapping.File); err != nil {
				return err
			}
		}
	}
	if len(ids) == 0 {
		return nil
	}
	var id uuid.UUID
	return r.read(ctx, each(func() { tallies[id].isDirty = true }, &id), `SELECT id FROM mapping_dirty WHERE id = ANY ($1::uuid[])`, array(ids))
}

// suspect returns what the audit has found in remit, if that may still differ from the ledger.
func (r *round) suspect(id uuid.UUID, t *tally) (stored mapping.Value, why cause, isSuspect bool) {
	stored, isObserved := r.observed[t.record]
	if !isObserved || stored == t.after {
		return stored, why, false
	}
	if t.Kind == planner.Role && stored.Until > 0 {
		role := stored.Role()
		includeInherited(r.audit.roles, t.Name, role, t.after.Role())
		stored = mapping.RoleValue(role)
	}
	isTouched := r.audit.touched[id]
	switch {
	case max(stored.Until, t.after.Until) <= r.now+clockSkew:
	case t.Kind.IsRestriction() && t.after.Until == 0 && !t.isClaimed:
	case t.after.Until == 0 && !t.isDirty && !r.mapping.Owns(t.Record):
	case isTouched && t.after.Until.IsZero(): // only of an expiry can a delivery have corrected just one direction
	case r.state.Load != nil:
		return stored, cause{Lane: loadLane, Reason: loadReason}, true
	default:
		return stored, cause{Lane: bulkLane, Reason: driftReason, isDrift: !isTouched && !t.isDirty}, true
	}
	return stored, why, false
}

// includeInherited adds to a stored role those of the desired permissions that it inherits.
func includeInherited(roles planner.State, name string, stored, desired *planner.Definition) {
	inherited := planner.Roles(roles.Role).Inherited([]string{name})[name]
	stored.Permissions = planner.SetOf(stored.Permissions, inherited.Minus(inherited.Minus(desired.Permissions)))
}

func (r *round) settleAudit() {
	if r.audit == nil || !r.audit.isDone {
		return
	}
	s, now := r.state, time.Now()
	if r.audit.ofLoad {
		s.Load.IsAudited = true
	}
	if !s.RepairBegan.After(s.RepairEnded) {
		s.RepairBegan = now
	}
	r.audit, s.IsRestored, s.RepairEnded = nil, false, now
}

// releaseLoad lets the changes of a load go out, once they are all known, unless it would delete too much.
func (r *round) releaseLoad(ctx context.Context) error {
	l := r.state.Load
	if l == nil || !l.IsAudited || r.state.IsRestored || r.isCounted {
		return nil
	}
	if err := r.query(ctx, into(&l.Deletions), `SELECT count(*) FROM mapping_dirty WHERE lane = 2 AND deletes`); err != nil {
		return err
	}
	if r.isCounted = true; l.Deletions-l.Confirmed <= r.MaxDeletions {
		r.state.Load = nil
	} else {
		r.Logger.Error(l.problem())
	}
	return nil
}
