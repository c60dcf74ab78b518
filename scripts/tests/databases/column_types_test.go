package databases

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	sdk "github.com/remit-io/remit/clients/remit"
)

// A columnType is a row of the table in the reference. Its table has the columns pk and v.
type columnType struct {
	dialect, title, sql string
	sample              columnSample
	drizzle, prisma     string // its type there, if they have one
	conversion          string // by the ORM: "upper" or "cents"
}

// A columnSample has values as SQL, and conditions that tell them apart.
type columnSample struct {
	kind               string
	values, conditions []string
}

func equality(kind, values string, compared ...string) columnSample {
	s := columnSample{kind: kind, values: strings.Split(values, ", ")}
	for _, value := range compared {
		s.conditions = append(s.conditions, "v = "+value, "v != "+value)
	}
	return s
}

var (
	someText   = equality("text", "'draft', 'DRAFT', 'draft ', 'dräft', 'live'", "draft", "DRAFT")
	someCodes  = equality("text", "'de', 'DE', 'fr'", "de")
	someLabels = equality("text", "'draft', 'live'", "draft")
	someNames  = equality("text", "'draft', 'live'", "DRAFT")
	someTimes  = equality("text", "'2030-01-02', '2030-01-03'", "2030-01-02")
	someBools  = equality("bool", "true, false", "true")
	someUUIDs  = equality("uuid", "'"+uuids[0]+"', '"+uuids[1]+"'", uuids[0])
	someInts   = columnSample{"int", []string{"7", "-7", "700"}, []string{"v = 7", "v != 7", "v <= 7"}}
	someLarge  = equality("int", "9007199254740992, 9007199254740993", "9007199254740993")
	someFloats = columnSample{"decimal", []string{"0.1", "0.7", "0.104", "500"}, []string{"v <= 0.1", "v > 0.1", "v < 0.7", "v < 0.100000001"}}
)

var columnTypes = []columnType{
	{"", "Integers", "integer", someInts, "integer", "Int", ""},
	{"", "Booleans", "boolean", someBools, "boolean", "Boolean", ""},
	{"", "Numbers that the ORM converts", "integer", someInts, "custom", "", "cents"},
	{"postgres", "`bigint` above 2⁵³", "bigint", someLarge, "bigint", "BigInt", ""},
	{"postgres", "`text`, `varchar`", "varchar(9)", someText, "text", "String", ""},
	{"postgres", "`citext`", "citext", someText, "custom", "String @db.Citext", ""},
	{"postgres", "`char(n)`, filled", "char(2)", someCodes, "char", "String @db.Char(2)", ""},
	{"postgres", "`char(n)`, padded", "char(9)", someText, "char", "String @db.Char(9)", ""},
	{"postgres", "Enums", "status", someLabels, "text", "Status", ""},
	{"postgres", "Enums that the ORM maps", "status", someNames, "custom", "Status", "upper"},
	{"postgres", "`uuid`", "uuid", someUUIDs, "uuid", "String @db.Uuid", ""},
	{"postgres", "`numeric`", "numeric(9, 2)", someFloats, "numeric", "Decimal", ""},
	{"postgres", "`double precision`", "double precision", someFloats, "doublePrecision", "Float", ""},
	{"postgres", "`real`", "real", someFloats, "real", "Float @db.Real", ""},
	{"postgres", "`inet`", "inet", equality("text", "'192.0.2.1', '192.0.2.2'", "192.0.2.1"), "inet", "String @db.Inet", ""},
	{"postgres", "`timestamptz`", "timestamptz", someTimes, "timestamp", "DateTime", ""},
	{"mysql", "`BIGINT` above 2⁵³", "BIGINT", someLarge, "bigint", "BigInt", ""},
	{"mysql", "`VARCHAR`", "VARCHAR(9)", someText, "text", "String @db.VarChar(9)", ""},
	{"mysql", "`CHAR(n)`", "CHAR(9)", someText, "char", "String @db.Char(9)", ""},
	{"mysql", "Enums", "ENUM('draft', 'live')", someLabels, "text", "Status", ""},
	{"mysql", "Enums that the ORM maps", "ENUM('draft', 'live')", someNames, "custom", "Status", "upper"},
	{"mysql", "UUIDs in `CHAR(36)`", "CHAR(36)", someUUIDs, "char", "String", ""},
	{"mysql", "`DECIMAL`", "DECIMAL(9, 2)", someFloats, "decimal", "Decimal", ""},
	{"mysql", "`DOUBLE`", "DOUBLE", someFloats, "double", "Float", ""},
	{"mysql", "`FLOAT`", "FLOAT", someFloats, "float", "Float @db.Float", ""},
	{"mysql", "`DATETIME`", "DATETIME", someTimes, "datetime", "DateTime", ""},
	{"sqlite", "`TEXT`", "TEXT", someText, "text", "String", ""},
	{"sqlite", "`TEXT COLLATE NOCASE`", "TEXT COLLATE NOCASE", someText, "text", "String", ""},
	{"sqlite", "Enums that the ORM maps", "TEXT", someNames, "custom", "Status", "upper"},
	{"sqlite", "UUIDs in `TEXT`", "TEXT", someUUIDs, "text", "String", ""},
	{"sqlite", "`REAL`", "REAL", someFloats, "real", "Float", ""},
	{"sqlite", "`DECIMAL(9, 2)` with more places", "DECIMAL(9, 2)", someFloats, "numeric", "Decimal", ""},
}

const columnsProject = "columns"

// documented returns what the reference says about the type, by adapter.
func (c columnType) documented(t *testing.T) map[string]string {
	page, err := os.ReadFile("../../../docs/reference/list-filter.md")
	must(t, err)
	_, table, _ := strings.Cut(string(page), "\n| Database | Column |")
	table, _, _ = strings.Cut(table, "\n\n")
	lines := strings.Split(table, "\n")
	if len(lines) != len(columnTypes)+2 {
		t.Fatalf("the reference has %d column types, and the test %d", len(lines)-2, len(columnTypes))
	}
	name := map[string]string{"": "All", "postgres": "PostgreSQL", "mysql": "MySQL", "sqlite": "SQLite"}[c.dialect]
	for _, line := range lines {
		if rest, ok := strings.CutPrefix(line, "| "+name+" | "+c.title+" | `"+c.sample.kind+"` |"); ok {
			outcomes, adapters := map[string]string{}, strings.Split(lines[0], "|")[1:]
			for i, cell := range strings.Split(rest, "|") {
				outcomes[strings.TrimSpace(adapters[i])] = strings.Trim(cell, " ¹²³")
			}
			return outcomes
		}
	}
	t.Fatalf("the reference lacks %s: %s", name, c.title)
	return nil
}

// verifyColumnTypes creates a table for each type, and a principal for each condition. It returns the cases of the other SDKs.
func verifyColumnTypes(t *testing.T, node remit, databases []database) (all []object) {
	must(t, node.node.In(columnsProject).CreateProject(t.Context()))
	changes, conditions := []object{{"create_permission": object{"name": "read"}}}, map[string]bool{}
	for _, c := range columnTypes {
		for _, condition := range c.sample.conditions {
			if role := fmt.Sprint("role", len(conditions)); !conditions[condition] {
				conditions[condition] = true
				changes = append(changes, object{"create_role": object{"name": role, "permissions": []string{"read"}}},
					object{"set_role_conditions": object{"role": role, "conditions": []string{condition}}},
					object{"grant": object{"user_id": condition, "resource_uri": "/", "roles": []string{role}}})
			}
		}
	}
	node.post("/changes-service/v1/changes", object{"project_name": columnsProject, "changes": changes}, nil)
	client, err := sdk.New(sdk.Config{Addresses: []string{node.node.GRPC}, Key: node.node.Key, Project: columnsProject})
	must(t, err)
	defer client.Close()
	for _, d := range databases {
		drivers := []database{d}
		if d.dialect == "postgres" {
			execute(t, d.DB, "CREATE TYPE status AS ENUM ('draft', 'live')")
			drivers = append(drivers, withLibPQ(t, drivers)...)
		}
		for i, c := range columnTypes {
			if c.dialect != "" && c.dialect != d.dialect {
				continue
			}
			table, want := fmt.Sprint("column", i), c.documented(t)
			execute(t, d.DB, fmt.Sprintf("CREATE TABLE %s (pk integer PRIMARY KEY, v %s)", table, c.sql))
			for pk, value := range append([]string{"NULL"}, c.sample.values...) {
				execute(t, d.DB, fmt.Sprintf("INSERT INTO %s VALUES (%d, %s)", table, pk, value))
			}
			for _, driver := range drivers {
				if got := c.outcome(t.Context(), client, driver, table); got != want["Go"] {
					t.Errorf("%s | %s | Go: got %q, but the reference says %q", driver.name, c.title, got, want["Go"])
				}
			}
			all = append(all, object{"server": d.server, "title": c.title, "table": table, "sql": c.sql, "kind": c.sample.kind,
				"conditions": c.sample.conditions, "drizzle": c.drizzle, "prisma": c.prisma, "conversion": c.conversion, "outcomes": want})
		}
	}
	return all
}

// outcome compares each condition's filter with checks of the rows that the driver returns.
func (c columnType) outcome(ctx context.Context, client *sdk.Client, d database, table string) string {
	if c.conversion != "" {
		return ""
	}
	outcome := "exact"
	for _, condition := range c.sample.conditions {
		var listed, allowed []int
		page := sdk.Page[object]{Size: 100, Query: func(ctx context.Context, filter sdk.ListFilter, after *object, _ int) ([]object, error) {
			where, args, err := d.render(filter.Filter)
			if err != nil || after != nil {
				return nil, err
			}
			if listed, err = d.keys("SELECT pk FROM "+table+" WHERE "+where+" ORDER BY pk", args); err != nil {
				return nil, err
			}
			all, err := d.rows(ctx, "SELECT * FROM "+table+" ORDER BY pk") // the helper checks them all
			for _, row := range all {
				if v, ok := row["v"].(float64); ok && c.sql == "real" { // as the reference says
					row["v"] = float32(v)
				}
			}
			return all, err
		}}
		description := sdk.Table{Resource: "/row/{pk:int}", Values: map[string]string{"v": "{v:" + c.sample.kind + "}"}}
		rows, err := sdk.ListPage(ctx, client, sdk.Principal(condition), "read", description, func(row object) map[string]any { return row }, page)
		for _, row := range rows {
			allowed = append(allowed, int(row["pk"].(int64)))
		}
		if sdk.Reason(err) == sdk.InvalidRow || strings.Contains(fmt.Sprint(err), "remit: drivers") {
			outcome = "error"
		} else if err != nil || !slices.Equal(listed, allowed) {
			return fmt.Sprintf("%s lists %v, but checks allow %v: %v", condition, listed, allowed, err)
		}
	}
	return outcome
}
