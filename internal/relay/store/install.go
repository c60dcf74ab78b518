package store

import (
	"context"
	"embed"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"text/template"

	"github.com/jackc/pgx/v5"

	"github.com/remit-io/remit/internal/mapping"
	"github.com/remit-io/remit/internal/relay/fencing"
	"github.com/remit-io/remit/internal/relay/ledger"
)

//go:embed sql/*.sql.tmpl
var templates embed.FS

// validationSettings keep a command from waiting for a long migration.
const validationSettings = mapping.Settings + "; SET LOCAL lock_timeout = '3s'"

// These are the timeouts of an installation's attempts to block writes. Only the last of the patient ones can abort a transaction of the
// application in a deadlock.
const (
	gentleLocks  = "100ms,200ms,400ms,800ms"
	patientLocks = gentleLocks + ",3s"
)

// An Installation is a mapping that fits the database.
type Installation struct {
	// SQL is one statement that installs it.
	SQL string
	// Digest is what Fingerprint.File becomes.
	Digest   string
	Warnings []string
	Waits    []mapping.Wait
	Catalog  mapping.Catalog

	mapping  *mapping.Mapping
	triggers []*trigger
	// gentleSQL is SQL for a caller that tries again.
	gentleSQL string
	// replacingSQL is gentleSQL for Replace, which starts no load.
	replacingSQL string
	// keepLoadedSQL fails if SQL would replace a loaded mapping.
	keepLoadedSQL string
}

// Mapping returns the one that it installs.
func (in *Installation) Mapping() *mapping.Mapping { return in.mapping }

// Prepare validates a mapping against the application's tables and the database's other mappings, and changes nothing.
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
	in, err := d.newInstallation(m, sources)
	if err != nil {
		return nil, err
	}
	in.Catalog = catalog
	for _, s := range sources {
		in.Warnings = append(in.Warnings, s.Warnings...)
		in.Waits = append(in.Waits, s.Waits()...)
	}
	installed, err := d.installedMappings(ctx)
	if err != nil {
		return nil, err
	}
	warnings, err := checkAgainstInstalled(d.schema, m, installed)
	if err != nil {
		return nil, err
	}
	in.Warnings = append(in.Warnings, warnings...)
	return in, nil
}

func (d *Database) newInstallation(m *mapping.Mapping, sources []*mapping.Source) (_ *Installation, err error) {
	in := &Installation{mapping: m, triggers: triggersOf(sources)}
	content := asJSON(m.File)
	tables := asJSON(in.triggers)
	if strings.Contains(tables, "$remit$") || strings.Contains(tables, "$function$") {
		return nil, errors.New("the name of a mapped table or column cannot contain $remit$ or $function$")
	}
	if slices.ContainsFunc(in.triggers, func(t *trigger) bool { return t.Schema == d.schema }) {
		return nil, fmt.Errorf("the schema %s has mapped tables, but remit's need their own: change --mapping-schema", d.schema)
	}
	in.Digest = digestOf(*m.File, tables)
	values := map[string]any{
		"Schema":          pgx.Identifier{d.schema}.Sanitize(),
		"SchemaLiteral":   mapping.Literal(d.schema),
		"Triggers":        in.triggers,
		"Format":          currentFormat,
		"TruncateTrigger": mapping.Literal(truncateTrigger(d.schema)),
		"BaselineColumns": baselineColumns,
		"AllRows":         allRows,
		"LinksTenants":    m.LinksTenants,
		"Sources":         arraySQL(append(sourceNames(sources, (*mapping.Source).AffectsAccess), unboundNames(m)...)...),
		"Restricting":     arraySQL(sourceNames(sources, (*mapping.Source).Restricts)...),
		"Watches":         watchesSQL(sources),
		"Content":         mapping.Literal(content),
		"Digest":          in.Digest,
		"Tables":          mapping.Literal(tables),
		"Name":            m.Name,
		"Tenant":          mapping.Literal(m.TenantPattern),
		"MaxTenantBytes":  mapping.MaxTenantBytes,
		"EmptyTables":     ErrEmptyTables,
		"LoadedCode":      mappingIsLoaded,
	}
	if in.keepLoadedSQL, err = render("keep_loaded.sql.tmpl", values); err != nil {
		return nil, err
	}
	for _, t := range in.triggers {
		values["Trigger"] = t
		// The version omits what has no effect without arguments. Setting those locks the table anyway, and an upgrade of format 2 must not.
		values["ReadsArguments"] = false
		versioned, err := render("trigger_body.sql.tmpl", values)
		if err != nil {
			return nil, err
		}
		t.Version = ledger.Hash(versioned, fmt.Sprint(t.IsDateless)).String()
		values["ReadsArguments"] = true
		if t.Body, err = render("trigger_body.sql.tmpl", values); err != nil {
			return nil, err
		}
	}
	values["LockTimeouts"] = gentleLocks
	values["MayStartLoad"] = false
	if in.replacingSQL, err = render("install.sql.tmpl", values); err != nil {
		return nil, err
	}
	values["MayStartLoad"] = true
	if in.gentleSQL, err = render("install.sql.tmpl", values); err != nil {
		return nil, err
	}
	values["LockTimeouts"] = patientLocks
	in.SQL, err = render("install.sql.tmpl", values)
	return in, err
}

// digestOf leaves out what changes no record, and so must not start a load.
func digestOf(f mapping.File, tables string) string {
	return ledger.Hash(asJSON(f.WithoutStatements()), tables).String()
}

var parsedTemplates = sync.OnceValue(func() *template.Template {
	functions := template.FuncMap{
		"literal":       mapping.Literal,
		"fileHash":      mapping.FileHashSQL,
		"changed":       changedSQL,
		"changesAccess": changesAccessSQL,
		"marks":         marksSQL,
		"fallbacks":     fallbacksSQL,
		"functionNames": functionNames,
		"names":         namesSQL,
		"isArgument":    isArgumentSQL,
	}
	return template.Must(template.New("").Funcs(functions).ParseFS(templates, "sql/*.tmpl"))
})

func render(name string, values map[string]any) (string, error) {
	var sql strings.Builder
	err := parsedTemplates().ExecuteTemplate(&sql, name, values)
	return sql.String(), err
}

// sourceNames returns SQL literals.
func sourceNames(sources []*mapping.Source, isWanted func(*mapping.Source) bool) (names []string) {
	for _, s := range sources {
		if isWanted(s) {
			names = append(names, mapping.Literal(s.Watches[0].Source))
		}
	}
	return slices.Compact(names) // the two versions of a source are neighbours
}

// unboundNames is sourceNames for the sources of which a transition has only the ledger's entries.
func unboundNames(m *mapping.Mapping) (names []string) {
	for _, change := range m.Changes() {
		if change.IsUnbound() {
			names = append(names, mapping.Literal(change.Source))
		}
	}
	return names
}

// watchesSQL tells mapping_untracked which sources a change of each table affects.
func watchesSQL(sources []*mapping.Source) string {
	all := []map[string]any{}
	for _, s := range sources {
		if !s.AffectsAccess() {
			continue
		}
		for _, w := range s.Watches {
			all = append(all, map[string]any{"source": w.Source, "mapped": w.Relation.Schema + "." + w.Relation.Name, "insert_revokes": w.InsertRevokes})
		}
	}
	return mapping.Literal(asJSON(all))
}

// ErrLoaded means that an installation has changed nothing, because it differs from a mapping that a relay has loaded.
var ErrLoaded = errors.New("another version of the mapping is loaded")

// Install creates the tables and the triggers. A running relay then loads the mapping. It replaces another version only if that
// IsLoading, so that requests wait already, and otherwise fails with ErrLoaded.
func (d *Database) Install(ctx context.Context, in *Installation) error {
	return d.install(ctx, in.keepLoadedSQL+in.SQL)
}

// InstallGently is Install for a deployment, which may replace a loaded mapping, and tries again after ErrLocked.
func (d *Database) InstallGently(ctx context.Context, in *Installation) error {
	return d.install(ctx, in.gentleSQL)
}

// ErrLocked means that an installation has changed nothing, because it could not lock a table.
var ErrLocked = errors.New("another transaction is writing to a mapped table, or indexing or vacuuming it, so try again when it has ended")

// install takes one round trip, so a process that hangs holds no lock. The SQL has its own timeouts.
func (d *Database) install(ctx context.Context, sql string) error {
	_, err := d.pool.Exec(ctx, begin+"; SET LOCAL lock_timeout = 0;"+sql+"COMMIT")
	switch code(err) {
	case lockTimeout, deadlock:
		return fmt.Errorf("database: %w: %w", err, ErrLocked)
	case mappingIsLoaded:
		return ErrLoaded
	case serializationFailure:
		return fencing.ErrStale
	case insufficientPrivilege:
		return fmt.Errorf("database: %w: remit sync validate lists the privileges that this user lacks", err)
	}
	return d.explain(err)
}
