package relay

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"github.com/remit-io/remit/cmd/remit/internal/client/api"
	"github.com/remit-io/remit/cmd/remit/internal/planner"
	"github.com/remit-io/remit/cmd/remit/internal/planner/stored"
	"github.com/remit-io/remit/cmd/remit/internal/workflow/mapping"
	"github.com/remit-io/remit/cmd/remit/internal/workflow/syncing"
)

// maxPreviewed bounds the memory of a preview, at the default quota of grants.
const maxPreviewed = 10_000_000

// A Preview is what loading a mapping would change in remit.
type Preview struct {
	Rows int `json:"rows"`
	// Differences has those that take access away first.
	Differences syncing.Differences `json:"differences"`
	Deletions   int                 `json:"deletions"`
	// Unclaimed are the restrictions that rows yield, but somebody else has placed. Adopts means that a load would claim new ones of these.
	Unclaimed []string `json:"unclaimed,omitempty"`
	Adopts    bool     `json:"adopts"`
	// Bad counts the bad rows, of which BadRows are the first 100.
	Bad     int      `json:"bad"`
	BadRows []BadRow `json:"bad_rows"`

	stored  planner.State
	desired map[planner.Record]mapping.Value
}

// Installed returns the mapping that the database has.
func (d *Database) Installed(ctx context.Context) (*mapping.Mapping, error) {
	s, err := d.readState(ctx)
	if err != nil {
		return nil, err
	}
	return mapping.New(&s.file)
}

// ReadProject returns all records of the kinds that a mapping can yield. It needs no database.
func (e *Endpoints) ReadProject(ctx context.Context) (*stored.Project, error) {
	project := stored.NewProject()
	if _, err := project.Read(ctx, e.changes(), stored.Query{Request: e.exportRequest()}); err != nil {
		return nil, err
	}
	stopped, err := e.stoppedPrincipals(ctx)
	project.Take(stopped, nil)
	return project, err
}

// Preview compares the tables with remit, and writes to neither. The mapping need not be installed.
func (e *Endpoints) Preview(ctx context.Context, m *mapping.Mapping) (*Preview, error) {
	if m.Project != "" && m.Project != e.Project {
		return nil, fmt.Errorf("the mapping is for project %q, not %q: check --project", m.Project, e.Project)
	}
	project, err := e.ReadProject(ctx)
	if err != nil {
		return nil, err
	}
	p := &Preview{BadRows: []BadRow{}, stored: project.State, desired: map[planner.Record]mapping.Value{}}
	if err := e.snapshot(ctx, mapping.Settings, func(tx pgx.Tx) error { return p.readTables(ctx, tx, m) }); err != nil {
		return nil, err
	}
	isOurs, err := e.readOwned(ctx)
	if err != nil {
		return nil, err
	}
	c := planner.Comparison{Stored: project.State, Desired: planner.NewState(), Boundary: func(r planner.Record) bool {
		return p.desired[r].Until > 0 || isOurs[record{r}.id()] || m.Owns(r)
	}}
	now := planner.ExpiryAt(time.Now())
	for r, v := range p.desired {
		if v.Until > now {
			v.PutInto(c.Desired, r)
		}
		if role := project.Role(r.Name); r.Kind == planner.Role && role != nil {
			includeInherited(project.State, r.Name, role, v.Role())
		}
	}
	for _, d := range c.SplitRoles(c.Differences()) {
		if d.Kind.IsRestriction() && !d.Restricts() {
			if claimant, err := e.claimant(ctx, d.Record, project.Token); err != nil {
				return nil, err
			} else if claimant != cursorName(m.File) {
				continue
			}
		}
		p.Differences = append(p.Differences, d)
	}
	slices.SortStableFunc(p.Differences, func(a, b *planner.Difference) int {
		return slices.Index(planner.Actions, a.Action) - slices.Index(planner.Actions, b.Action)
	})
	p.Deletions = len(p.Differences) - len(slices.DeleteFunc(slices.Clone(p.Differences), syncing.IsDeletion))
	return p, e.findUnclaimed(ctx, m, p)
}

func (e *Endpoints) findUnclaimed(ctx context.Context, m *mapping.Mapping, p *Preview) error {
	cursor, err := e.readCursor(ctx, m.File)
	for r := range p.desired {
		if err == nil && r.Kind.IsRestriction() && p.stored.Has(r) {
			var claimant string
			if claimant, err = e.claimant(ctx, r, cursor.Token); claimant == "" {
				p.Unclaimed = append(p.Unclaimed, record{r}.String())
			}
		}
	}
	slices.Sort(p.Unclaimed)
	p.Adopts = m.Adopt || cursor.GetValue() == ""
	return err
}

// readOwned returns the records that an installed mapping has delivered. Its successor deletes them, even if its own rules do not cover them.
func (d *Database) readOwned(ctx context.Context) (map[uuid.UUID]bool, error) {
	if isInstalled, err := d.IsInstalled(ctx); !isInstalled {
		return nil, err
	}
	var id uuid.UUID
	all := map[uuid.UUID]bool{}
	return all, d.query(ctx, each(func() { all[id] = true }, &id), `SELECT id FROM mapping_ledger UNION ALL SELECT id FROM mapping_dirty`)
}

func (p *Preview) readTables(ctx context.Context, tx pgx.Tx, m *mapping.Mapping) error {
	sources, err := bind(ctx, tx, m)
	if err != nil {
		return err
	}
	for _, s := range sources {
		for keys := []string{""}; len(keys) > 0; {
			if keys, err = s.Keys(ctx, tx, keys[len(keys)-1], maxBudget); err != nil {
				return err
			}
			rows, n, err := s.Evaluate(ctx, tx, keys)
			if keys = keys[:n]; err != nil {
				return fmt.Errorf("%s: %w", s.Name, err)
			}
			for _, key := range slices.Sorted(maps.Keys(rows)) {
				p.add(s.Name, key, rows[key])
			}
			if len(p.desired) > maxPreviewed {
				return fmt.Errorf("the mapping yields more than %d records: check its lookups", maxPreviewed)
			}
		}
	}
	return nil
}

func (p *Preview) add(table, key string, row *mapping.Row) {
	row.FailClosed(nil)
	for r, v := range row.Records {
		if err := p.checkName(r); err != nil {
			row.Err, row.Holds = err, row.Holds || r.Kind.IsRestriction()
		} else {
			p.desired[r] = p.desired[r].Merge(r.Kind, v)
		}
	}
	if p.Rows++; row.Err != nil {
		if p.Bad++; p.Bad <= maxBadRows {
			p.BadRows = append(p.BadRows, BadRow{Table: table, Key: key, Error: row.Err.Error(), Holds: row.Holds})
		}
	}
}

// checkName finds the most common rejection: a role or permission that the policy lacks.
func (p *Preview) checkName(r planner.Record) error {
	named := planner.Record{Kind: planner.Permission, Name: r.Name}
	if r.IsRole {
		named.Kind = planner.Role
	}
	if r.Kind != planner.Grant && r.Kind != planner.StoppedOn || r.Name == "" || api.ScopeInName(r.Name) != "" || p.stored.Has(named) {
		return nil
	}
	return fmt.Errorf("%s %.256q does not exist", named.Kind, r.Name)
}

// Confirm lets the relays continue with a database that has diverged, or with a load that exceeds their limit. review shows why they wait
// and what would change, and fails unless the operator agrees. It is not called if nothing waits.
func (e *Endpoints) Confirm(ctx context.Context, review func(why string, p *Preview) error) error {
	s, err := e.readState(ctx)
	if err != nil {
		return err
	}
	cursor, divergence := e.verify(ctx, s)
	why := "the load exceeds --max-deletions"
	if errors.Is(divergence, ErrDiverged) {
		why = strings.TrimSuffix(divergence.Error(), ": "+ErrDiverged.Error())
	} else if divergence != nil || s.Load == nil || s.Load.Deletions == 0 {
		return divergence
	}
	m, err := mapping.New(&s.file)
	if err != nil {
		return err
	}
	p, err := e.Preview(ctx, m)
	if err == nil {
		err = review(why, p)
	}
	if err != nil {
		return err
	}
	const isReviewed = ` (SELECT digest FROM mapping_file) = ? AND` + durably
	w := new(statement)
	if divergence == nil {
		w.add(`UPDATE mapping_state SET term = '', progress = jsonb_set(progress, '{load,confirmed}', ?) WHERE`+isReviewed,
			fmt.Sprint(s.Load.Deletions), s.fingerprint.File)
		return e.write(ctx, w)
	}
	// Without a fingerprint, the next term loads the mapping again. The markers of a copy may have another server's transaction IDs.
	next := progress{Project: e.Project, Sources: s.Sources, Load: &load{Confirmed: int64(p.Deletions)}}
	next.Sources = slices.AppendSeq(next.Sources, maps.Keys(s.Scans))
	w.add(`UPDATE mapping_state SET term = '', leader = '', round = greatest(round, ?), cursor = ?, token = '', progress = ? WHERE`+isReviewed,
		parsePosition(cursor.Value).round, cursor.Value, asJSON(next), s.fingerprint.File)
	for _, table := range []string{"mapping_markers", "mapping_terms", "mapping_relays"} {
		w.add(`DELETE FROM ` + table + ` WHERE` + guarded)
	}
	return e.write(ctx, w)
}
