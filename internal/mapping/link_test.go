package mapping

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/remit-io/remit/internal/planner"
)

// evaluateLink returns what a link rule yields for a row of checkedCatalog in the tenant 1, whose column maybe has a value.
func evaluateLink(t *testing.T, fields string, maybe *string) string {
	t.Helper()
	m, err := Parse(withTenant + "\ntables: {t: [link: {from: ./a, to: ./b, " + fields + "}]}")
	if err != nil {
		t.Fatal(err)
	}
	s, err := m.Bind(m.Tables[0], checkedCatalog)
	if err != nil {
		t.Fatal(err)
	}
	values := slices.Repeat([]*string{new("1")}, len(s.outputs))
	values[s.placeholders["maybe"]] = maybe
	rows, err := s.EvaluateDump(Dump{Types: slices.Repeat([]uint32{pgtype.TextOID}, len(values)), Rows: [][]*string{values}})
	if err != nil {
		t.Fatal(err)
	}
	var all []string
	for record, v := range rows["1"].Records {
		all = append(all, strings.TrimSpace(DescribeRecord(record)+" "+v.Until.String()))
	}
	if err := rows["1"].Err; err != nil {
		all = append(all, err.Error())
	}
	return strings.Join(all, "; ")
}

func TestLimitsOfRows(t *testing.T) {
	const link = "/ws/1/a to /ws/1/b"
	for _, c := range []struct {
		fields string
		value  *string
		want   string
	}{
		{`holders_of: "{maybe}"`, new("pass"), link + " for holders of pass"},
		{`holders_of: "{maybe}"`, nil, ""},
		{`holders_of: "{maybe}", optional: true`, nil, ""},
		{`holders_of: "{maybe}"`, new(""), "link: maybe is empty"},
		{`holders_of: "{maybe}"`, new("a\tb"), "link: holders_of: "},
		{`holders_of: pass, up_to: "{maybe}"`, new("viewer"), link + " for holders of pass up to role viewer"},
		{`holders_of: pass, up_to: "{maybe}"`, nil, ""},
		{`up_to: "{maybe}"`, new(""), "link: maybe is empty"},
		{`up_to: "{maybe}"`, new(" "), "link: up_to is blank"},
		{`up_to: "{maybe}"`, new("a\tb"), "link: up_to: "},
		{`up_to: "{maybe}"`, new("admin@/ws/1"), "link: maybe is "},
		{`up_to: "{maybe}"`, new(sampleUUID), "link: {maybe} yields "},
		{`up_to: {first: ["{maybe}", viewer]}`, nil, link + " up to role viewer"},
		{`up_to: "role:{maybe}@."`, new("7"), link + " up to role role:7@/ws/1"},
		{`up_to: "guest@/ws/{maybe}"`, new("2"), `link: role "guest@/ws/2" cannot limit`},
		{`until: "{maybe}"`, new("2100-01-01T00:00:00Z"), link + " 2100-01-01T00:00:00Z"},
		{`until: "{maybe}"`, nil, link},
		{`until: "{maybe}"`, new("soon"), "link: invalid until"},
	} {
		got := evaluateLink(t, c.fields, c.value)
		isError := strings.HasPrefix(c.want, "link: ")
		if isError && !strings.HasPrefix(got, c.want) || !isError && got != c.want {
			t.Errorf("%s: got %q, want %q", c.fields, got, c.want)
		}
	}
}

func TestInvalidLimits(t *testing.T) {
	for text, want := range map[string]string{
		`tables: {t: [link: {from: /a, to: /b, holders_of: ""}]}`:                  "expected text",
		`tables: {t: [link: {from: /a, to: /b, up_to: }]}`:                         "expected text",
		`tables: {t: [link: {from: /a, to: /b, up_to: {first: []}}]}`:              "the list is empty",
		`{tables: {t: [link: {from: /a, to: /b}]}, owns: [link: {up_to: viewer}]}`: "owns cannot have holders_of or up_to",
	} {
		if _, err := Parse(text); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
	}
}

func TestPatternsOfLimits(t *testing.T) {
	m, err := Parse(`tables: {t: [link: {from: "/a/{id}", to: /b, holders_of: pass, up_to: "share:{a}"}]}`)
	if err != nil {
		t.Fatal(err)
	}
	patterns := m.Patterns()
	role := func(name string) planner.Record { return planner.Record{Kind: planner.Role, Name: name} }
	for name, isRight := range map[string]bool{
		"owns the plain link":       m.Owns(planner.Record{Kind: planner.Link, Resource: "/a/1", Name: "/b"}),
		"owns other limits":         m.Owns(planner.Record{Kind: planner.Link, Resource: "/a/1", Name: "/b", UpTo: "admin"}),
		"owns no parent by a limit": !m.Owns(planner.Record{Kind: planner.Link, Resource: "/a/1", Name: "pass"}),
		"owns no role":              !m.OwnsRole("share:1"),
		"names the pass":            patterns.CanNamePermission("pass") && !patterns.CanNamePermission("read"),
		"names the role":            patterns.CanNameRole("share:1") && !patterns.CanNameRole("admin"),
		"gives through the role":    m.MayGrant(role("share:1")) && !m.MayGrant(role("admin")),
	} {
		if !isRight {
			t.Errorf("%s: wrong for %q", name, patterns.String())
		}
	}
}

func TestCheckLimits(t *testing.T) {
	const (
		link       = `link: {from: "./folder/{id}", to: "./folder/0"`
		restricted = link + `, holders_of: read, if: id > 9}`
	)
	p := checkedPolicy(t, false)
	for rules, want := range map[string]string{
		link + `, holders_of: read, up_to: viewer}`:                              "",
		link + `, holders_of: "read {a}"}`:                                       "error: cannot work for any row",
		link + `, up_to: "{uid}"}`:                                               "error: would take for an ID",
		link + `, up_to: "r@/other"}`:                                            "error: whose scope contains",
		link + `, up_to: "share:{a}"}`:                                           "warning: no rule or policy defines a role",
		link + `, holders_of: "pass.{a}"}`:                                       "warning: no rule or policy defines a permission",
		link + `, if: id <= 9}, ` + restricted:                                   "",
		link + `, up_to: viewer}, ` + restricted:                                 "",
		link + `}, ` + link + `, up_to: viewer}`:                                 "unsafe: restricts nothing",
		link + `}, ` + restricted:                                                "unsafe: restricts nothing",
		link + `, if: id > 9}, ` + restricted:                                    "unsafe: restricts nothing",
		link + `, if: a = 'x'}, ` + restricted:                                   "unsafe: restricts nothing",
		link + `, if: a = 'x' and id <= 9}, ` + restricted:                       "",
		link + `, if: a = 'x'}, ` + link + `, holders_of: read}`:                 "",
		link + `, if: a is null}, ` + link + `, up_to: "share:{a}", if: id > 9}`: "warning: no rule or policy defines a role",
		`link: {from: "./folder/{id}", to: {first: ["./folder/{maybe}", "./folder/0"]}}, ` + restricted: "unsafe: restricts nothing",
		`grant: {to: a, role: viewer, on: .}, ` + restricted:                                            "unsafe: hides nothing",
	} {
		expectFinding(t, withTenant, rules, want, p)
	}
}
