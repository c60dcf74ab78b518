package relay

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/mapping"
	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/internal/planner/stored"
	"github.com/remit-io/remit/internal/relay/ledger"
	"github.com/remit-io/remit/internal/relay/remote"
	"github.com/remit-io/remit/internal/relay/schedule"
	"github.com/remit-io/remit/internal/relay/store"
)

// maxPreviewed bounds the memory of a preview, at the default quota of grants.
const maxPreviewed = 10_000_000

// A Preview is what loading a mapping would change in remit.
type Preview struct {
	Rows int `json:"rows"`
	// Differences has those that take access away first.
	Differences mapping.Differences `json:"differences"`
	Deletions   int                 `json:"deletions"`
	// Unclaimed are the restrictions that rows yield, but somebody else has placed. Adopts means that a load would claim new ones of these.
	Unclaimed []string `json:"unclaimed,omitempty"`
	Adopts    bool     `json:"adopts"`
	// Bad counts each bad row once. BadRows has the first 100 faults, of which a row can have one for each record.
	Bad     int            `json:"bad"`
	BadRows []store.BadRow `json:"bad_rows"`
	// Warnings are about the names that mapped roles do not get.
	Warnings []string `json:"warnings,omitempty"`
	// IsInstalled is set by a caller that has compared a file with the installed mapping.
	IsInstalled *bool `json:"installed,omitempty"`

	mapping *mapping.Mapping
	project *remote.Project
	stored  *stored.Project
	// policy has the definitions that will exist by then.
	policy  planner.State
	record  *remote.Registration
	desired map[planner.Record]mapping.Value
	// origins has the first row that yields each record which remit may reject.
	origins map[planner.Record]TracedRow
	// holding are the bad rows that hold back new access, and harmless are the others.
	holding, harmless []store.BadRow
	isBad             map[TracedRow]bool
}

// NewPreview compares the tables with remit, and writes to neither. The mapping need not be installed.
func NewPreview(ctx context.Context, db *store.Database, project *remote.Project, m *mapping.Mapping) (*Preview, error) {
	p, err := newPreview(ctx, project, m, planner.State{})
	if err != nil {
		return nil, err
	}
	if err := p.compareAll(ctx, db); err != nil {
		return nil, err
	}
	p.skipRejected(ctx)
	return p, nil
}

func previewInForce(ctx context.Context, db *store.Database, project *remote.Project, state *store.State) (*Preview, error) {
	m, err := state.MappingInForce()
	if err != nil {
		return nil, err
	}
	return NewPreview(ctx, db, project, m)
}

// newPreview reads remit's side.
func newPreview(ctx context.Context, project *remote.Project, m *mapping.Mapping, policy planner.State) (*Preview, error) {
	if m.Project != "" && m.Project != project.Name {
		return nil, fmt.Errorf("the mapping is for project %q, not %q: check --project", m.Project, project.Name)
	}
	records, err := project.ReadAll(ctx)
	if err != nil {
		return nil, err
	}
	p := &Preview{
		mapping: m,
		project: project,
		stored:  records,
		policy:  policy,
		desired: map[planner.Record]mapping.Value{},
		origins: map[planner.Record]TracedRow{},
		isBad:   map[TracedRow]bool{},
	}
	p.record, err = project.ReadRegistration(ctx, m.Name)
	return p, err
}

// compareAll includes the records of the installed mapping. Its successor deletes them, even if its own rules do not cover them.
func (p *Preview) compareAll(ctx context.Context, db *store.Database) error {
	if err := db.EvaluateAll(ctx, p.mapping, p.addRow); err != nil {
		return err
	}
	isOurs := func(r planner.Record) bool { return p.desired[r].Exists() || p.record.Wrote(r) || p.mapping.Owns(r) }
	if err := p.addDifferences(ctx, p.compare(isOurs, planner.ExpiryAt(time.Now()))); err != nil {
		return err
	}
	return p.findUnclaimed(ctx)
}

func (p *Preview) addRow(table, key string, row *mapping.Row) error {
	row.FailClosed(nil)
	if row.Err != nil {
		p.addBadRow(store.BadRow{Table: table, Key: key, Error: row.Err.Error(), Holds: row.Holds})
	}
	for _, r := range slices.SortedFunc(maps.Keys(row.Records), planner.Record.Compare) {
		if err := p.checkName(r); err != nil {
			record := ledger.Record{Record: r}.String()
			p.addBadRow(store.BadRow{Table: table, Key: key, Record: record, Error: err.Error(), Holds: r.Kind.IsRestriction()})
			continue
		}
		_, isYielded := p.desired[r]
		if !isYielded && (r.Kind == planner.Role || !p.stored.Has(r)) {
			p.origins[r] = TracedRow{Table: table, Key: key}
		}
		p.desired[r] = p.desired[r].Merge(r.Kind, row.Records[r])
	}
	if len(p.desired) > maxPreviewed {
		return fmt.Errorf("the mapping yields more than %d records: check its lookups", maxPreviewed)
	}
	p.Rows++
	return nil
}

// checkName finds the most common rejection, a role or permission that the policy lacks, even for a key that may not ask a node.
func (p *Preview) checkName(r planner.Record) error {
	for _, named := range definitionsOf(r) {
		isDefined := p.stored.Has(named) || p.policy.Has(named) || p.mapping.Owns(named)
		if !isDefined && api.ScopeInName(named.Name) == "" {
			return fmt.Errorf("%s %.256q does not exist", named.Kind, named.Name)
		}
	}
	return nil
}

// definitionsOf returns the roles and permissions that a grant, a stop or a link names.
func definitionsOf(r planner.Record) []planner.Record {
	switch {
	case r.IsRole:
		return []planner.Record{{Kind: planner.Role, Name: r.Name}}
	case r.Kind == planner.Grant, r.Kind == planner.StoppedOn && r.Name != "":
		return []planner.Record{{Kind: planner.Permission, Name: r.Name}}
	default:
		return r.LimitedBy()
	}
}

func (p *Preview) compare(isOurs planner.Boundary, now planner.Expiry) []*planner.Difference {
	c := planner.Comparison{Stored: p.stored.State, Desired: planner.NewState(), Boundary: isOurs}
	isYielded := func(role string) bool { return p.desired[roleNamed(role).Record].Exists() }
	resolver := p.mapping.NewResolver(p.definitions(isOurs), isYielded)
	var all schedule.Omissions
	for r, spelled := range p.desired {
		v, omitted := resolver.Resolve(r.Kind, spelled)
		all, _ = all.With(r.Name, omitted)
		if v.Until > now {
			v.PutInto(c.Desired, r)
		}
	}
	differences := c.SplitRoles(c.Differences())
	p.Warnings = all.Messages()
	return differences
}

// definitions returns the permissions and roles that will exist by then, except for the mapping's own roles.
func (p *Preview) definitions(isOurs planner.Boundary) planner.State {
	all := planner.NewState()
	isReleased := func(r planner.Record) bool {
		return r.Kind == planner.Reserved && !p.policy.Has(r) && p.policy.Has(planner.Record{Kind: planner.Permission, Name: r.Name})
	}
	for _, state := range []planner.State{p.stored.State, p.policy} {
		for r, v := range state.Records {
			if r.Kind == planner.Permission || r.Kind == planner.Reserved && !isReleased(r) || r.Kind == planner.Role && !isOurs(r) {
				all.Records[r] = v
			}
		}
	}
	return all
}

// addDifferences omits the restrictions that the relay would not lift.
func (p *Preview) addDifferences(ctx context.Context, all []*planner.Difference) error {
	for _, d := range all {
		if d.Kind.IsRestriction() && !d.Restricts() {
			isOnlyOurs, err := p.project.HasSoleClaim(ctx, p.mapping.Name, d.Record, p.stored.Token)
			if err != nil {
				return err
			}
			if !isOnlyOurs || p.record.IsRedirectTarget(ledger.Record{Record: d.Record}) {
				continue
			}
		}
		p.Differences = append(p.Differences, d)
		if mapping.IsDeletion(d) {
			p.Deletions++
		}
	}
	slices.SortStableFunc(p.Differences, func(a, b *planner.Difference) int {
		return slices.Index(planner.Actions, a.Action) - slices.Index(planner.Actions, b.Action)
	})
	return nil
}

// keep drops the other differences.
func (p *Preview) keep(isKept func(*planner.Difference) bool) {
	p.Differences = slices.DeleteFunc(p.Differences, func(d *planner.Difference) bool { return !isKept(d) })
	p.Deletions = 0
	for _, d := range p.Differences {
		if mapping.IsDeletion(d) {
			p.Deletions++
		}
	}
}

func (p *Preview) findUnclaimed(ctx context.Context) error {
	cursor, err := p.project.Cursor(ctx, p.mapping.Name)
	if err != nil {
		return err
	}
	p.Adopts = p.mapping.Adopt || cursor.Value == ""
	for r := range p.desired {
		if !r.Kind.IsRestriction() || !p.stored.Has(r) {
			continue
		}
		claimant, err := p.project.Claimant(ctx, r, cursor.Token)
		if err != nil {
			return err
		}
		if claimant == "" {
			p.Unclaimed = append(p.Unclaimed, ledger.Record{Record: r}.String())
		}
	}
	slices.Sort(p.Unclaimed)
	return nil
}
