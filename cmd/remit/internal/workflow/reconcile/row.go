package reconcile

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/remit-io/remit/cmd/remit/internal/planner"
	"github.com/remit-io/remit/cmd/remit/internal/workflow/syncing"
)

// A row is one result of a query.
type row struct {
	planner.Record
	until planner.Expiry
	label string
	lists map[string][]string // by column
	// path is the resource or scope as it is written, which also tells the tenant of an invalid row.
	path string
}

func isArray(c pgconn.FieldDescription, types *pgtype.Map) bool {
	t, isBuiltIn := types.TypeForOID(c.DataTypeOID)
	return isBuiltIn && strings.HasPrefix(t.Name, "_")
}

func parseRow(kind planner.Kind, columns []pgconn.FieldDescription, values [][]byte, types *pgtype.Map) (r row, err error) {
	texts := map[string]string{}
	r.lists = map[string][]string{}
	for i, c := range columns {
		switch text := string(values[i]); {
		case values[i] == nil:
		case slices.Contains(labels, c.Name):
			r.label = text
		case isArray(c, types):
			var elements []*string
			err = cmp.Or(err, types.Scan(pgtype.TextArrayOID, pgtype.TextFormatCode, values[i], &elements))
			for _, element := range elements {
				if element != nil { // array_agg of an outer join has NULLs
					r.lists[c.Name] = append(r.lists[c.Name], *element)
				}
			}
		case slices.Contains(lists, c.Name):
			r.lists[c.Name] = []string{text}
		case text == "":
			err = cmp.Or(err, fmt.Errorf("%s is empty", c.Name))
		case c.Name != "everyone" || text == "t":
			texts[c.Name] = text
		}
	}
	r.Record = planner.Record{
		Kind: kind, IsRole: kind == planner.Grant && texts["role"] != "", Principal: texts["principal"], Resource: texts["resource"],
		Name: cmp.Or(texts["group"], texts["role"], texts["permission"], texts["parent"]),
	}
	if r.path = r.Resource; r.path == "" {
		_, r.path, _ = strings.Cut(cmp.Or(texts["group"], texts["role"]), "@/")
	}
	if err = cmp.Or(err, checkValues(kind, texts)); err != nil {
		return r, err
	}
	r.Record, err = syncing.Canonical(r.Record)
	if err == nil {
		r.until, err = syncing.ParseExpiry(texts["until"])
	}
	return r, err
}

func checkValues(kind planner.Kind, texts map[string]string) error {
	for _, names := range required[kind] {
		switch {
		case slices.Contains(lists, names[0]) || slices.Contains(labels, names[0]):
		case len(names) == 1 && texts[names[0]] == "":
			return fmt.Errorf("%s is NULL", names[0])
		case len(names) == 2 && (texts[names[0]] == "") == (texts[names[1]] == ""):
			return fmt.Errorf("exactly one of %s and %s must be set, and the other NULL", names[0], names[1])
		}
	}
	return nil
}
