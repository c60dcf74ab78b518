package relay

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/remit-io/remit/internal/mapping"
	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/internal/relay/ledger"
	"github.com/remit-io/remit/internal/relay/remote"
	"github.com/remit-io/remit/internal/relay/store"
)

// A DeploymentPreview is a Preview for a mapping that is deployed together with a policy.
type DeploymentPreview struct {
	*Preview
	// HandMade are the differences that delete or narrow what no row has yielded. No earlier mapping brings that back.
	HandMade []*planner.Difference
	// Adopted are the hand-made records that rows yield too. They go with their rows from now on, and with a rollback.
	Adopted []planner.Record

	// forecast is nil for a load.
	forecast *ledger.Forecast
	// linked is empty for a load, whose audit finds them.
	linked ledger.Linked
	// Covers reports whether it has compared a record.
	Covers func(planner.Record) bool
}

// Interrupted is that of ledger.Forecast.
func (p *DeploymentPreview) Interrupted() []string {
	if p.forecast == nil {
		return nil
	}
	return p.forecast.Interrupted()
}

// Precautions returns those that a transition needs. It takes the roles of the new policy.
func (p *DeploymentPreview) Precautions(policy planner.Roles) mapping.Precautions {
	isChanging := map[string]bool{}
	for _, d := range p.Differences {
		if d.Kind == planner.Role {
			isChanging[d.Name] = true
		}
	}
	after := func(name string) *planner.Definition {
		if isChanging[name] {
			return nil
		}
		return cmp.Or(policy(name), p.stored.Role(name))
	}
	narrows := slices.ContainsFunc(p.Differences, (*planner.Difference).Restricts)
	isUnbound := slices.ContainsFunc(p.mapping.Changes(), mapping.SourceChange.IsUnbound)
	return mapping.Precautions{
		NarrowsFirst: p.forecast.Exchanges(p.Differences, p.stored.Role, after),
		HoldsBroken:  isUnbound || narrows && len(p.mapping.Transition.BrokenSources()) > 0,
		Linked:       p.linked,
	}
}

// LinkedByOthers returns the tenants that links connect which no relay of the mapping has written.
func LinkedByOthers(m *mapping.Mapping, record *remote.Registration, stored planner.State) (linked ledger.Linked) {
	for r := range stored.Records {
		if r.Kind == planner.Link && !record.Wrote(r) {
			linked = linked.With(m, r)
		}
	}
	return linked
}

// Stored returns the records that remit had.
func (p *DeploymentPreview) Stored() planner.State { return p.stored.State }

// PreviewLoad is NewPreview with the roles and permissions that a policy is about to define.
func PreviewLoad(ctx context.Context, db *store.Database, project *remote.Project, m *mapping.Mapping, policy planner.State) (*DeploymentPreview, error) {
	p, err := newPreview(ctx, project, m, policy)
	if err != nil {
		return nil, err
	}
	if err := p.compareAll(ctx, db); err != nil {
		return nil, err
	}
	coversAll := func(planner.Record) bool { return true }
	return &DeploymentPreview{Preview: p, HandMade: p.handMade(), Adopted: p.adopted(), Covers: coversAll}, nil
}

// PreviewTransition reads only the sources that change. It omits drift and pending changes, unless the transition concerns their records.
func PreviewTransition(ctx context.Context, db *store.Database, project *remote.Project, m *mapping.Mapping, policy planner.State) (*DeploymentPreview, error) {
	p, err := newPreview(ctx, project, m, policy)
	if err != nil {
		return nil, err
	}
	linked := LinkedByOthers(m, p.record, p.stored.State)
	if len(linked) > 0 {
		m = m.WithLinkedTenants()
	}
	t := &transitionPreview{Preview: p, db: db, forecast: ledger.NewForecast(m), concerned: map[planner.Record]bool{}}
	if err := db.EvaluateChanges(ctx, m, t.addVersions); err != nil {
		return nil, err
	}
	if err := t.addBroken(ctx); err != nil {
		return nil, err
	}
	t.addNewlyOwned()
	if err := t.addUnchangedSources(ctx); err != nil {
		return nil, err
	}
	maps.DeleteFunc(p.desired, func(r planner.Record, _ mapping.Value) bool { return !t.concerned[r] })
	if err := p.addDifferences(ctx, p.compare(t.isConcerned, planner.ExpiryAt(time.Now()))); err != nil {
		return nil, err
	}
	if err := p.findUnclaimed(ctx); err != nil {
		return nil, err
	}
	return &DeploymentPreview{
		Preview:  p,
		HandMade: p.handMade(),
		Adopted:  p.adopted(),
		Covers:   t.isConcerned,
		forecast: t.forecast,
		linked:   linked,
	}, nil
}

func (p *Preview) handMade() (all []*planner.Difference) {
	for _, d := range p.Differences {
		isLoss := d.Restricts() || d.Action == planner.Remove
		if isLoss && !d.Kind.IsRestriction() && !p.record.Wrote(d.Record) {
			all = append(all, d)
		}
	}
	return all
}

// adopted omits restrictions, which have their claims, and names, which give no access.
func (p *Preview) adopted() (all []planner.Record) {
	for r, v := range p.desired {
		if v.Exists() && !r.Kind.IsRestriction() && !r.Kind.IsName() && p.stored.Has(r) && !p.record.Wrote(r) {
			all = append(all, r)
		}
	}
	slices.SortFunc(all, planner.Record.Compare)
	return all
}

type transitionPreview struct {
	*Preview
	db       *store.Database
	forecast *ledger.Forecast
	// concerned are the records that a row yields differently, or that only the new version owns.
	concerned map[planner.Record]bool
}

func (t *transitionPreview) addVersions(change mapping.SourceChange, key string, from, to *mapping.Row) error {
	var before, after map[planner.Record]mapping.Value
	if from != nil {
		from.FailClosed(nil)
		before = from.Records
	}
	if to != nil {
		if err := t.addRow(change.To, key, to); err != nil {
			return err
		}
		after = to.Records
	} else {
		t.Rows++
	}
	compare := func(r planner.Record) {
		if before[r] == after[r] {
			return
		}
		t.concerned[r] = true
		if !change.IsBroken {
			t.forecast.Add(r, before[r], after[r])
		}
	}
	for r := range before {
		compare(r)
	}
	for r := range after {
		if !before[r].Exists() {
			compare(r)
		}
	}
	return nil
}

// addBroken takes the ledger's word for what broken rules yield.
func (t *transitionPreview) addBroken(ctx context.Context) error {
	for _, change := range t.mapping.Changes() {
		if !change.IsBroken {
			continue
		}
		records, err := t.db.RecordsOf(ctx, change.Source)
		if err != nil {
			return err
		}
		for _, r := range records {
			t.concerned[r.Record] = true
		}
	}
	return nil
}

func (t *transitionPreview) addNewlyOwned() {
	records := slices.Collect(maps.Keys(t.stored.Records))
	for resource := range t.stored.Names {
		records = append(records, planner.Record{Kind: planner.DisplayName, Resource: resource})
	}
	for principal := range t.stored.PrincipalNames {
		records = append(records, planner.NameOf(principal))
	}
	for _, r := range records {
		if !t.mapping.Previous().Owns(r) && t.mapping.Owns(r) {
			t.concerned[r] = true
		}
	}
}

// addUnchangedSources completes the desired values from the ledger.
func (t *transitionPreview) addUnchangedSources(ctx context.Context) error {
	const page = 20_000
	byID := map[uuid.UUID]ledger.Record{}
	for r := range t.concerned {
		record := ledger.Record{Record: r}
		byID[record.ID()] = record
	}
	for records := range slices.Chunk(slices.Collect(maps.Values(byID)), page) {
		yields, err := t.db.ReadYieldsBySource(ctx, records)
		if err != nil {
			return err
		}
		for _, y := range yields {
			if _, isChanging := t.mapping.ChangeOf(y.Source); !isChanging {
				r := byID[y.ID].Record
				t.desired[r] = t.desired[r].Merge(r.Kind, y.Value)
			}
		}
	}
	return nil
}

func (t *transitionPreview) isConcerned(r planner.Record) bool { return t.concerned[r] }
