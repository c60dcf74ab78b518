package store

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"github.com/remit-io/remit/internal/mapping"
	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/internal/relay/ledger"
	"github.com/remit-io/remit/internal/relay/schedule"
)

// A ChangeVisitor gets what one row yields in each version of a transition. Either can be nil. An error ends the reading.
type ChangeVisitor func(change mapping.SourceChange, key string, from, to *mapping.Row) error

// EvaluateChanges reads the rows of a transition's sources in one snapshot, and no others. The transition need not be installed.
func (d *Database) EvaluateChanges(ctx context.Context, m *mapping.Mapping, visit ChangeVisitor) error {
	return d.readOnly(ctx, mapping.Settings, func(tx pgx.Tx) error {
		previous, err := m.Previous().ReadCatalog(ctx, tx)
		if err != nil {
			return d.explain(err)
		}
		catalog, err := m.ReadCatalog(ctx, tx)
		if err != nil {
			return d.explain(err)
		}
		for _, change := range m.Changes() {
			if change.IsSuccessor {
				continue
			}
			pair, err := m.BindChange(change, previous, catalog)
			if err == nil {
				err = evaluatePair(ctx, tx, change, pair, visit)
			}
			if err != nil {
				return fmt.Errorf("%s: %w", change.Source, err)
			}
		}
		return nil
	})
}

func evaluatePair(ctx context.Context, tx pgx.Tx, change mapping.SourceChange, pair mapping.Pair, visit ChangeVisitor) error {
	either := cmp.Or(pair.To, pair.From)
	for after := ""; either != nil; {
		keys, err := either.Keys(ctx, tx, after, schedule.MaxBudget)
		if err != nil || len(keys) == 0 {
			return err
		}
		keys = slices.Compact(keys)
		rows := map[*mapping.Source]map[string]*mapping.Row{}
		for _, version := range pair.Sources() {
			var evaluated int
			rows[version], evaluated, err = version.Evaluate(ctx, tx, keys)
			if err != nil {
				return err
			}
			keys = keys[:evaluated]
		}
		for _, key := range keys {
			if err := visit(change, key, rows[pair.From][key], rows[pair.To][key]); err != nil {
				return err
			}
		}
		after = keys[len(keys)-1]
	}
	return nil
}

// RecordsOf returns those that the ledger has from a source.
func (d *Database) RecordsOf(ctx context.Context, source string) (all []ledger.Record, err error) {
	var record ledger.Record
	err = d.query(ctx, each(func() { all = append(all, record) }, &record),
		`SELECT record FROM mapping_ledger WHERE source = $1 AND record IS NOT NULL`, source)
	return all, err
}

// RecordsNaming returns the ledger's grants, links and roles that name some roles or permissions, with their expiries. A role
// with a pattern counts for every permission.
func (d *Database) RecordsNaming(ctx context.Context, definitions []planner.Record) (map[planner.Record]planner.Expiry, error) {
	byKind := map[planner.Kind][]string{}
	for _, definition := range definitions {
		byKind[definition.Kind] = append(byKind[definition.Kind], definition.Name)
	}
	all := map[planner.Record]planner.Expiry{}
	var record ledger.Record
	var until planner.Expiry
	add := func() { all[record.Record] = max(all[record.Record], until) }
	err := d.query(ctx, each(add, &record, &until), `
		SELECT record, until FROM mapping_ledger
		WHERE CASE split_part(record, chr(9), 1)
			WHEN 'role_grant' THEN split_part(record, chr(9), 4) = ANY ($1)
			WHEN 'grant' THEN split_part(record, chr(9), 4) = ANY ($2)
			WHEN 'limited_link' THEN split_part(record, chr(9), 6) = ANY ($1) OR split_part(record, chr(9), 5) = ANY ($2)
			WHEN 'role' THEN EXISTS (SELECT FROM unnest($1::text[] || $2::text[]) name WHERE strpos(content, to_json(name)::text) > 0)
				OR cardinality($2) > 0 AND strpos(content, $3) > 0
			END`, byKind[planner.Role], byKind[planner.Permission], strings.Trim(asJSON(mapping.PatternMark), `"`))
	return all, err
}

// A Yield is what the rows of one source yield for a record.
type Yield struct {
	ID     uuid.UUID
	Source string
	Value  mapping.Value
}

// ReadYieldsBySource is ReadYields without merging. A record can have several yields from one source.
func (d *Database) ReadYieldsBySource(ctx context.Context, records []ledger.Record) (all []Yield, err error) {
	var y Yield
	err = d.query(ctx, each(func() { all = append(all, y) }, &y.ID, &y.Source, &y.Value.Until, &y.Value.Content), `
		SELECT * FROM unnest($1::uuid[]) r (id), LATERAL (
			SELECT source, max(until), content FROM mapping_ledger WHERE id = r.id GROUP BY source, content) l`, ids(records, ledger.Record.ID))
	return all, err
}
