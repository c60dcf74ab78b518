package store

import (
	"context"
	"embed"
	"errors"
	"fmt"
	"slices"
	"strings"
	"text/template"

	"github.com/jackc/pgx/v5"

	"github.com/remit-io/remit/cmd/remit/internal/workflow/mapping"
	"github.com/remit-io/remit/cmd/remit/internal/workflow/mapping/relay/ledger"
)

//go:embed sql/*.sql.tmpl
var templates embed.FS

// validationSettings keep a command from waiting for a long migration.
const validationSettings = mapping.Settings + "; SET LOCAL lock_timeout = '3s'"

// An Installation is a mapping that fits the database.
type Installation struct {
	// SQL is one statement that installs it.
	SQL      string
	Warnings []string
	Waits    []mapping.Wait
	Catalog  mapping.Catalog

	mapping  *mapping.Mapping
	triggers []*trigger
}

// Prepare validates a mapping against the application's tables, and changes nothing.
func (d *Database) Prepare(ctx context.Context, m *mapping.Mapping) (*Installation, error) {
	var sources []*mapping.Source
	var catalog mapping.Catalog
	err := d.readOnly(ctx, validationSettings, func(tx pgx.Tx) (err error) {
		sources, catalog, err = bind(ctx, tx, m)
		return err
	})
	if err != nil {
		return nil, err
	}
	in := &Installation{Catalog: catalog, mapping: m, triggers: triggersOf(sources)}
	in.SQL, err = d.installSQL(m, sources, in.triggers)
	if err != nil {
		return nil, err
	}
	for _, s := range sources {
		in.Warnings = append(in.Warnings, s.Warnings...)
		in.Waits = append(in.Waits, s.Waits()...)
	}
	installed, err := d.installedMappings(ctx)
	if err != nil {
		return nil, err
	}
	in.Warnings = append(in.Warnings, coverageWarnings(d.schema, m.File, installed)...)
	return in, nil
}

func (d *Database) installSQL(m *mapping.Mapping, sources []*mapping.Source, triggers []*trigger) (string, error) {
	content := asJSON(m.File)
	tables := asJSON(triggers)
	if strings.Contains(tables, "$remit$") || strings.Contains(tables, "$function$") {
		return "", errors.New("the name of a mapped table or column cannot contain $remit$ or $function$")
	}
	if slices.ContainsFunc(triggers, func(t *trigger) bool { return t.Schema == d.schema }) {
		return "", fmt.Errorf("the schema %s has mapped tables, but remit's need their own: change --mapping-schema", d.schema)
	}
	functions := template.FuncMap{
		"literal":       mapping.Literal,
		"changed":       changedSQL,
		"changesAccess": changesAccessSQL,
		"marks":         marksSQL,
		"fallbacks":     fallbacksSQL,
		"functionNames": functionNames,
	}
	install := template.Must(template.New("install.sql.tmpl").Funcs(functions).ParseFS(templates, "sql/*.tmpl"))
	var sql strings.Builder
	err := install.Execute(&sql, map[string]any{
		"Schema":          pgx.Identifier{d.schema}.Sanitize(),
		"SchemaLiteral":   mapping.Literal(d.schema),
		"Triggers":        triggers,
		"Format":          CurrentFormat,
		"TruncateTrigger": mapping.Literal(truncateTrigger(d.schema)),
		"BaselineColumns": baselineColumns,
		"AllRows":         allRows,
		"LinksTenants":    m.LinksTenants,
		"Sources":         namesSQL(sources, (*mapping.Source).AffectsAccess),
		"Restricting":     namesSQL(sources, (*mapping.Source).Restricts),
		"Watches":         watchesSQL(sources),
		"Content":         mapping.Literal(content),
		"Digest":          ledger.Hash(content, tables),
		"Tables":          mapping.Literal(tables),
		"Name":            m.Name,
		"Tenant":          mapping.Literal(m.TenantPattern),
		"MaxTenantBytes":  mapping.MaxTenantBytes,
		"EmptyTables":     ErrEmptyTables,
	})
	return sql.String(), err
}

func namesSQL(sources []*mapping.Source, isWanted func(*mapping.Source) bool) string {
	var names []string
	for _, s := range sources {
		if isWanted(s) {
			names = append(names, mapping.Literal(s.Name))
		}
	}
	return arraySQL(names...)
}

// watchesSQL tells mapping_untracked which sources a change of each table affects.
func watchesSQL(sources []*mapping.Source) string {
	all := []map[string]any{}
	for _, s := range sources {
		if !s.AffectsAccess() {
			continue
		}
		for _, w := range s.Watches {
			all = append(all, map[string]any{"source": s.Name, "mapped": w.Relation.Schema + "." + w.Relation.Name, "insert_revokes": w.InsertRevokes})
		}
	}
	return mapping.Literal(asJSON(all))
}

// Install creates the tables and the triggers. A running relay then loads the mapping.
func (d *Database) Install(ctx context.Context, in *Installation) error {
	// The application's writes queue behind a statement that waits for a lock on their table.
	_, err := d.pool.Exec(ctx, begin+"; SET LOCAL lock_timeout = '3s';"+in.SQL+"COMMIT")
	switch code(err) {
	case lockTimeout:
		return fmt.Errorf("database: %w: another transaction is writing to a mapped table, so try again when it has ended", err)
	case insufficientPrivilege:
		return fmt.Errorf("database: %w: remit sync validate lists the privileges that this user lacks", err)
	}
	return d.explain(err)
}
