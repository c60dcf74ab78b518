package store

import (
	"context"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/remit-io/remit/internal/mapping"
	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/internal/relay/ledger"
)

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
	// Body is that of its function. Version is a digest of that, by which an installation tells whether it must lock the table.
	Body    string `json:"-"`
	Version string `json:"-"`
}

func triggersOf(sources []*mapping.Source) (all []*trigger) {
	byTable := map[string]*trigger{}
	for _, s := range sources {
		for _, w := range s.Watches {
			table := w.Relation.SQL()
			t := byTable[table]
			if t == nil {
				function := "mapping_mark_" + ledger.Hash(table).String()[24:]
				t = &trigger{Schema: w.Relation.Schema, Name: w.Relation.Name, Table: table, Function: function}
				byTable[table] = t
				all = append(all, t)
			}
			t.Columns = planner.SetOf(t.Columns, w.Columns)
			t.Watches = append(t.Watches, w)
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

// changesAccessSQL is for an update that is known to change one of the watch's columns.
func changesAccessSQL(w *mapping.Watch) string {
	if slices.Equal(w.AccessColumns, w.Columns) {
		return "true"
	}
	return changedSQL(w.AccessColumns)
}

func marksSQL(w *mapping.Watch, before, after string) string {
	return arraySQL(w.KeySQL(before), w.TenantSQL(before), w.UserSQL(before), w.KeySQL(after), w.TenantSQL(after), w.UserSQL(after))
}

// fallbacksSQL returns the expressions for mapping_first_readable: the marks with their user, and without.
func fallbacksSQL(w *mapping.Watch) string {
	const before, after = "old_row", "new_row"
	withoutUser := arraySQL(w.KeySQL(before), w.TenantSQL(before), "''", w.KeySQL(after), w.TenantSQL(after), "''")
	return mapping.Literal(marksSQL(w, before, after)) + ", " + mapping.Literal(withoutUser)
}

func arraySQL(elements ...string) string {
	return "ARRAY[" + strings.Join(elements, ", ") + "]::text[]"
}

// truncateTrigger returns the name of the second trigger, within PostgreSQL's limit. The first has the name of the schema.
func truncateTrigger(schema string) string {
	const suffix, maxBytes = "_truncate", 63
	if len(schema+suffix) > maxBytes {
		return ledger.Hash(schema).String() + suffix
	}
	return schema + suffix
}

// UpdateTriggers gives new partitions their trigger for TRUNCATE, and tells triggers of virtual columns, unless the tables are in use.
func (d *Database) UpdateTriggers(ctx context.Context) (hasChanged bool, err error) {
	err = d.query(ctx, into(&hasChanged), `SELECT mapping_update_triggers()`)
	return hasChanged, err
}
