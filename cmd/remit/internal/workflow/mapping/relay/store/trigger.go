package store

import (
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/remit-io/remit/cmd/remit/internal/planner"
	"github.com/remit-io/remit/cmd/remit/internal/workflow/mapping"
	"github.com/remit-io/remit/cmd/remit/internal/workflow/mapping/relay/ledger"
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

func marksSQL(w *mapping.Watch, before, after string) string {
	return "ARRAY[" + strings.Join([]string{w.KeySQL(before), w.TenantSQL(before), w.KeySQL(after), w.TenantSQL(after)}, ", ") + "]"
}
