package relay

import (
	"context"
	"embed"
	"errors"
	"fmt"
	"slices"
	"strings"
	"text/template"

	"github.com/jackc/pgx/v5"

	"github.com/remit-io/remit/cmd/remit/internal/planner"
	"github.com/remit-io/remit/cmd/remit/internal/workflow/mapping"
)

//go:embed *.sql.tmpl
var templates embed.FS

// format is the version of the tables. A relay leaves those of another version alone.
const format = 1

// An Installation is a mapping that fits the database.
type Installation struct {
	// SQL is one statement that installs it.
	SQL      string
	Warnings []string
}

// A trigger writes the markers of one table. mapping_fingerprint reads it as JSON.
type trigger struct {
	Schema   string           `json:"schema"`
	Name     string           `json:"name"`
	Function string           `json:"function"`
	Columns  planner.Set      `json:"columns"`
	Table    string           `json:"-"`
	Watches  []*mapping.Watch `json:"-"`
	// IsDateless saves the settings for dates, which would be a third of what an update of another column pays.
	IsDateless bool `json:"dateless,omitempty"`
}

// bind returns all sources, or all errors.
func bind(ctx context.Context, tx pgx.Tx, m *mapping.Mapping) (sources []*mapping.Source, err error) {
	if encoding := tx.Conn().PgConn().ParameterStatus("server_encoding"); encoding != "UTF8" {
		return nil, fmt.Errorf("the database has the encoding %s, but a mapping needs UTF8: use an outbox", encoding)
	}
	catalog, err := m.ReadCatalog(ctx, tx)
	if err != nil {
		return nil, err
	}
	var all []error
	for _, t := range m.Tables {
		s, err := m.Bind(t, catalog)
		if err == nil {
			_, _, err = s.Evaluate(ctx, tx, nil)
		}
		if sources = append(sources, s); err != nil {
			all = append(all, fmt.Errorf("%s: %w", t.Name, err))
		}
	}
	return sources, errors.Join(all...)
}

// Prepare validates a mapping against the application's tables, and changes nothing.
func (d *Database) Prepare(ctx context.Context, m *mapping.Mapping) (*Installation, error) {
	var sources []*mapping.Source
	err := d.snapshot(ctx, mapping.Settings+"; SET LOCAL lock_timeout = '3s'", func(tx pgx.Tx) (err error) {
		sources, err = bind(ctx, tx, m)
		return err
	})
	if err != nil {
		return nil, err
	}
	in, triggers := new(Installation), triggersOf(sources)
	for _, s := range sources {
		in.Warnings = append(in.Warnings, s.Warnings...)
	}
	if tables := asJSON(triggers); strings.Contains(tables, "$remit$") || strings.Contains(tables, "$function$") {
		return nil, errors.New("the name of a mapped table or column cannot contain $remit$ or $function$")
	}
	if slices.ContainsFunc(triggers, func(t *trigger) bool { return t.Schema == d.schema }) {
		return nil, fmt.Errorf("the schema %s has mapped tables, but remit's need their own: change --mapping-schema", d.schema)
	}
	var sql strings.Builder
	functions := template.FuncMap{"literal": mapping.Literal, "changed": changedSQL, "marks": marksSQL}
	err = template.Must(template.New("install.sql.tmpl").Funcs(functions).ParseFS(templates, "*.tmpl")).Execute(&sql, map[string]any{
		"Schema": pgx.Identifier{d.schema}.Sanitize(), "SchemaLiteral": mapping.Literal(d.schema), "Triggers": triggers, "Format": format,
		"Content": mapping.Literal(asJSON(m.File)), "Digest": hash(asJSON(m.File), asJSON(triggers)), "Tables": mapping.Literal(asJSON(triggers)),
		"Name": m.Name, "Tenant": mapping.Literal(m.TenantPattern), "MaxTenantBytes": mapping.MaxTenantBytes,
	})
	in.SQL = sql.String()
	return in, err
}

// Install creates the tables and the triggers. A running relay then loads the mapping.
func (d *Database) Install(ctx context.Context, in *Installation) error {
	// The application's writes queue behind a statement that waits for a lock on their table.
	_, err := d.pool.Exec(ctx, begin+"; SET LOCAL lock_timeout = '3s';"+in.SQL+"COMMIT")
	if code(err) == lockTimeout {
		return fmt.Errorf("database: %w: another transaction is writing to a mapped table, so try again when it has ended", err)
	}
	return d.explain(err)
}

func triggersOf(sources []*mapping.Source) (all []*trigger) {
	byTable := map[string]*trigger{}
	for _, s := range sources {
		for _, w := range s.Watches {
			table := w.Relation.SQL()
			t := byTable[table]
			if t == nil {
				t = &trigger{Schema: w.Relation.Schema, Name: w.Relation.Name, Table: table, Function: "mapping_mark_" + hash(table).String()[24:]}
				all, byTable[table] = append(all, t), t
			}
			t.Columns, t.Watches = planner.SetOf(t.Columns, w.Columns), append(t.Watches, w)
			t.IsDateless = !slices.ContainsFunc(t.Watches, (*mapping.Watch).MayHaveDates)
		}
	}
	return all
}

// changedSQL compares bytes, because not every type has an equality, and that of citext ignores case.
func changedSQL(columns planner.Set) string {
	if len(columns) == 0 {
		return "false"
	}
	values := func(row string) string {
		names := make([]string, len(columns))
		for i, c := range columns {
			names[i] = row + "." + pgx.Identifier{c}.Sanitize()
		}
		return "ROW(" + strings.Join(names, ", ") + ")"
	}
	return "record_image_ne(" + values("OLD") + ", " + values("NEW") + ")"
}

func marksSQL(w *mapping.Watch, before, after string) string {
	return "ARRAY[" + strings.Join([]string{w.KeySQL(before), w.TenantSQL(before), w.KeySQL(after), w.TenantSQL(after)}, ", ") + "]"
}
