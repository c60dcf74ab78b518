package databases

import (
	"database/sql"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/remit-io/remit/index/sqlfilter"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
)

// listOf returns a comparison with a value for each of count documents. Columns are NAME:TYPE, and the format has a word for each.
func listOf(operator accessv1.Operator, columns, format string, count int) sqlfilter.Filter {
	e := &accessv1.Expression{Operator: operator}
	for column := range strings.FieldsSeq(columns) {
		name, kind, _ := strings.Cut(column, ":")
		e.Columns = append(e.Columns, &accessv1.Column{Name: name, Type: accessv1.ColumnType(accessv1.ColumnType_value[kind])})
	}
	for i := range count {
		e.Values = append(e.Values, strings.Fields(fmt.Sprintf(format, 40*i+1))...)
	}
	return sqlfilter.Filter{Tree: e}
}

var (
	readsAllRows     = regexp.MustCompile(`Seq Scan|docs\|(ALL|index)\||SCAN docs`)
	comparesAllPairs = regexp.MustCompile(`Join Filter|DEPENDENT SUBQUERY|join buffer|CORRELATED`)
)

// TestPlans verifies that short lists use an index, and that long ones are not read for each row.
func TestPlans(t *testing.T) {
	const in, notIn, under = accessv1.Operator_IN, accessv1.Operator_NOT_IN, accessv1.Operator_UNDER
	for _, d := range startDatabases(t) {
		fillTable(t, d, 20_000)
		for avoided, filters := range map[*regexp.Regexp][]sqlfilter.Filter{
			readsAllRows: {
				listOf(in, "docs.id:INT", "%d", 60), listOf(in, "title:TEXT", "T%d", 3), listOf(in, "title:TEXT", "ä%d", 30),
				listOf(in, "workspace_id:INT folder_id:INT", "1 %d", 6), listOf(under, "path:TEXT", "/ws/1/doc/%d", 30), listOf(under, "path:TEXT", "/ws/1/doc/%d", 390),
			},
			comparesAllPairs: {
				listOf(in, "folder_id:INT", "%d", 26_000), listOf(notIn, "id:INT", "%d", 26_000), listOf(notIn, "title:TEXT", "T%d", 26_000),
				listOf(in, "folder_id:INT id:INT", "%d %[1]d", 13_000), listOf(under, "path:TEXT", "/ws/*/doc/%d", 410), listOf(under, "path:TEXT", "/ws/1/doc/%d", 26_000),
			},
		} {
			for _, f := range filters {
				if plan := d.explain(t, f); avoided.MatchString(plan) || !strings.Contains(plan, "docs") {
					t.Errorf("%s has a slow plan for %v %v with %d values:\n%s", d.name, f.Tree.Columns, f.Tree.Operator, len(f.Tree.Values), plan)
				}
			}
		}
		if d.dialect == "postgres" {
			requireHashedArrays(t, d)
		}
		where, args, err := d.render(listOf(notIn, "missing:TEXT", "%d", 1))
		must(t, err)
		if keys, err := d.keys("SELECT id FROM docs WHERE "+where, args); err == nil {
			t.Errorf("%s selects %d rows by a column that does not exist", d.name, len(keys))
		}
	}
}

// requireHashedArrays verifies what PostgreSQL needs to hash an array, since its plans do not say whether it does.
func requireHashedArrays(t *testing.T, d database) {
	f := listOf(accessv1.Operator_NOT_IN, "id:INT", "%d", 60)
	if plan := d.explain(t, f); !strings.Contains(plan, "}'::integer[]") || strings.Contains(plan, "generate_series") {
		t.Errorf("want a constant array of the column's type, and no subquery:\n%s", plan)
	}
	where, args, err := d.render(listOf(accessv1.Operator_IN, "id:INT", "%d", 60))
	must(t, err)
	query := "SELECT count(*) FROM docs WHERE " + where
	for range 8 {
		execute(t, d.DB, query, args...)
	}
	if plans, err := d.keys("SELECT custom_plans FROM pg_prepared_statements WHERE statement = $1", []any{query}); !slices.Equal(plans, []int{8}) {
		t.Errorf("8 executions had %v custom plans: %v", plans, err)
	}
}

func (d database) explain(t *testing.T, f sqlfilter.Filter) (plan string) {
	where, args, err := d.render(f)
	must(t, err)
	explain := "EXPLAIN"
	if d.dialect == "sqlite" {
		explain, where = "EXPLAIN QUERY PLAN", where+" ORDER BY id LIMIT 50" // which tempts it to scan in that order
	}
	rows, err := d.Query(explain+" SELECT * FROM docs WHERE "+where, args...)
	must(t, err)
	defer rows.Close()
	names, err := rows.Columns()
	must(t, err)
	var cells []any
	for range names {
		cells = append(cells, new(sql.NullString))
	}
	for ; rows.Next(); plan += "\n" {
		must(t, rows.Scan(cells...))
		for _, cell := range cells {
			plan += fmt.Sprintf("%.500s|", cell.(*sql.NullString).String)
		}
	}
	must(t, rows.Err())
	return plan
}
