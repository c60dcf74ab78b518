package store

import (
	"context"
	"errors"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/mapping"
	"github.com/remit-io/remit/internal/policy"
)

// A Depth says which rows an examination reads for evidence.
type Depth int

const (
	// NoRows reads only the catalog.
	NoRows Depth = iota
	// SomeRows reads all rows for evidence that would reject a file, and otherwise up to sampleRows of a table.
	SomeRows
	// AllRows is for validation.
	AllRows
)

const sampleRows = 100_000

// A Search says what an examination knows of the project, and how much it reads.
type Search struct {
	Depth    Depth
	Policies []*policy.Policy
	// Types are the resource types, if HasTypes is set. Otherwise, RecordedConflicts stand in for them, which can be nil.
	Types             []*fsm.ResourceType
	HasTypes          bool
	RecordedConflicts []mapping.Declaration
	// WasDeployed is for a caller that knows from the project that the file has been deployed.
	WasDeployed bool
}

// ErrUnreadableMapping accompanies the findings of a file if this user cannot compare it with the installed one.
var ErrUnreadableMapping = errors.New("this user cannot read the installed mapping, so all rules count as new: grant it USAGE on the " +
	"mapping's schema, and SELECT on its table mapping_file")

// Admit fails if a file has a new or changed rule with a finding of a severity, or a graver one. Every way to install a file calls it.
func (d *Database) Admit(ctx context.Context, in *Installation, s Search, limit mapping.Severity) (warnings []string, _ error) {
	var history mapping.History
	if err := d.query(ctx, into(&history), in.mapping.HistorySQL(d.schema)); err != nil {
		return nil, err
	}
	deployed := mapping.Deployed{HasFile: history.HasFile || s.WasDeployed}
	if history.IsReadable && !deployed.HasFile {
		var err error
		if deployed, err = d.readDeployed(ctx, in); err != nil {
			return nil, err
		}
	}
	findings, err := d.examine(ctx, in.mapping, s, deployed, "3s")
	if err != nil {
		return nil, err
	}
	warnings, err = findings.Verdict(limit)
	if err == nil {
		return warnings, nil
	}
	if history.HasTables && !history.IsReadable {
		err = errors.Join(err, ErrUnreadableMapping)
	}
	return warnings, &Rejection{err}
}

// A Rejection is the error of Admit that lists what is wrong with the file.
type Rejection struct{ error }

// ExamineInstalled returns the findings of the installed mapping. It does not wait for a migration.
func (d *Database) ExamineInstalled(ctx context.Context, m *mapping.Mapping, s Search) (mapping.Findings, error) {
	return d.examine(ctx, m, s, mapping.Deployed{HasFile: true}, "100ms")
}

func (d *Database) readDeployed(ctx context.Context, in *Installation) (deployed mapping.Deployed, err error) {
	var files []mapping.File
	if err := d.query(ctx, into(&files), mapping.InstalledFileSQL(d.schema)); err != nil {
		return deployed, err
	}
	if len(files) == 0 {
		deployed.HasFile, err = d.hasTriggersWithoutHistory(ctx, in)
		return deployed, err
	}
	var renames mapping.Renames
	if state, err := d.ReadState(ctx); err == nil { // which fails with the first format
		renames = state.Fingerprint.Renames
	}
	deployed.Installed = mapping.InstalledVersions(files[0], renames)
	for i, v := range deployed.Installed {
		if deployed.Installed[i].Catalog, err = d.ReadCatalog(ctx, v.Mapping); err != nil {
			return deployed, err
		}
	}
	return deployed, nil
}

// hasTriggersWithoutHistory recognizes a file in a copy of only the schema that an earlier release has installed. Its triggers are all
// that is left of that mapping, so they must watch exactly the file's tables and columns.
func (d *Database) hasTriggersWithoutHistory(ctx context.Context, in *Installation) (bool, error) {
	var name, body string
	bodies := map[string]string{}
	err := d.query(ctx, each(func() { bodies[name] = body }, &name, &body), `
		SELECT proname::text, prosrc
		FROM pg_proc
		JOIN pg_namespace s ON s.oid = pronamespace
		WHERE s.nspname = $1 AND (starts_with(proname, 'mapping_mark_') OR proname = 'mapping_history')`, d.schema)
	var functions []string
	for _, t := range in.triggers {
		if !strings.Contains(bodies[t.Function], changedSQL(t.Columns)) {
			return false, err
		}
		functions = append(functions, t.Function)
	}
	slices.Sort(functions)
	return slices.Equal(functions, slices.Sorted(maps.Keys(bodies))), err
}

func (d *Database) examine(ctx context.Context, m *mapping.Mapping, s Search, deployed mapping.Deployed, lockTimeout string) (all mapping.Findings, _ error) {
	times, err := d.readTimes(ctx, m)
	if err != nil {
		return nil, err
	}
	settings := mapping.Settings + "; SET LOCAL enable_seqscan = on; SET LOCAL lock_timeout = " + mapping.Literal(lockTimeout)
	err = d.readOnly(ctx, settings, func(tx pgx.Tx) error {
		catalog, err := m.ReadCatalog(ctx, tx)
		if err != nil {
			return d.explain(err)
		}
		e := mapping.Examination{Catalog: catalog, Times: times, Policies: s.Policies, Conflicts: s.RecordedConflicts, Deployed: deployed}
		if s.HasTypes {
			e.Conflicts = mapping.Conflicts(m.Sources(catalog), s.Types)
		}
		if s.Depth != NoRows {
			e.FindExample = func(sql string, isDecisive bool) (string, error) {
				return findExample(ctx, tx, m, sql, isDecisive || s.Depth == AllRows)
			}
		}
		all = m.Examine(e)
		return nil
	})
	return all, err
}

func findExample(ctx context.Context, tx pgx.Tx, m *mapping.Mapping, sql string, readsAll bool) (string, error) {
	maxRows := int64(sampleRows)
	timeout := "3s"
	if readsAll {
		maxRows = math.MaxInt64
		timeout = "1min"
	}
	if _, err := tx.Exec(ctx, "SET LOCAL statement_timeout = "+mapping.Literal(timeout)); err != nil {
		return "", err
	}
	return m.FindExample(ctx, tx, sql, maxRows)
}
