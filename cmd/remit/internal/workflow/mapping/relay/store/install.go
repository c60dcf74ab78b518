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

//go:embed *.sql.tmpl
var templates embed.FS

// format is the version of the tables. A relay leaves those of another version alone.
const format = 1

// validationSettings keep a command from waiting for a long migration.
const validationSettings = mapping.Settings + "; SET LOCAL lock_timeout = '3s'"

// An Installation is a mapping that fits the database.
type Installation struct {
	// SQL is one statement that installs it.
	SQL      string
	Warnings []string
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
	in.SQL, err = d.installSQL(m, in.triggers)
	if err != nil {
		return nil, err
	}
	for _, s := range sources {
		in.Warnings = append(in.Warnings, s.Warnings...)
	}
	installed, err := d.installedMappings(ctx)
	if err != nil {
		return nil, err
	}
	in.Warnings = append(in.Warnings, coverageWarnings(d.schema, m.File, installed)...)
	return in, nil
}

func (d *Database) installSQL(m *mapping.Mapping, triggers []*trigger) (string, error) {
	content := asJSON(m.File)
	tables := asJSON(triggers)
	if strings.Contains(tables, "$remit$") || strings.Contains(tables, "$function$") {
		return "", errors.New("the name of a mapped table or column cannot contain $remit$ or $function$")
	}
	if slices.ContainsFunc(triggers, func(t *trigger) bool { return t.Schema == d.schema }) {
		return "", fmt.Errorf("the schema %s has mapped tables, but remit's need their own: change --mapping-schema", d.schema)
	}
	functions := template.FuncMap{"literal": mapping.Literal, "changed": changedSQL, "marks": marksSQL}
	install := template.Must(template.New("install.sql.tmpl").Funcs(functions).ParseFS(templates, "*.tmpl"))
	var sql strings.Builder
	err := install.Execute(&sql, map[string]any{
		"Schema":         pgx.Identifier{d.schema}.Sanitize(),
		"SchemaLiteral":  mapping.Literal(d.schema),
		"Triggers":       triggers,
		"Format":         format,
		"Content":        mapping.Literal(content),
		"Digest":         ledger.Hash(content, tables),
		"Tables":         mapping.Literal(tables),
		"Name":           m.Name,
		"Tenant":         mapping.Literal(m.TenantPattern),
		"MaxTenantBytes": mapping.MaxTenantBytes,
		"EmptyTables":    ErrEmptyTables,
	})
	return sql.String(), err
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
