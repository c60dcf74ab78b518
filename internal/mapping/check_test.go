package mapping

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/policy"
)

var checkedCatalog = Catalog{"t": {Schema: "public", Name: "t", Keys: [][]string{{"id"}}, IsRegular: true, Columns: map[string]*column{
	"id": {Name: "id", Type: "integer"}, "ws": {Name: "ws", Type: "integer"}, "uid": {Name: "uid", Type: "uuid"},
	"a": {Name: "a", Type: "text"}, "b": {Name: "b", Type: "text"}, "maybe": {Name: "maybe", Type: "text", IsNullable: true},
}}}

const withTenant = "tenant: /ws/{ws}"

// expectFinding examines new rules. want is "" for no finding, or "error: ", "unsafe: " or "warning: " followed by a part of the message.
// An unsafe rule is an error too.
func expectFinding(t *testing.T, header, rules, want string, policies ...*policy.Policy) {
	t.Helper()
	m, err := Parse(header + "\ntables: {t: [" + rules + "]}")
	if err != nil {
		t.Fatalf("%s: %v", rules, err)
	}
	if _, err := m.Bind(m.Tables[0], checkedCatalog); err != nil {
		t.Fatalf("a relay cannot follow %s: %v", rules, err)
	}
	findings := m.Examine(Examination{Catalog: checkedCatalog, Policies: policies})
	warnings, err := findings.Verdict(Broken)
	unsafe, _ := findings.Messages()
	severity, message := "", ""
	if len(unsafe) > 0 && !strings.HasPrefix(want, "error") {
		severity, message = "unsafe", err.Error()
	} else if err != nil {
		severity, message = "error", err.Error()
	} else if len(warnings) > 0 {
		severity, message = "warning", strings.Join(warnings, "\n")
	}
	wantSeverity, wantMessage, _ := strings.Cut(want, ": ")
	if severity != wantSeverity || !strings.Contains(message, wantMessage) || len(warnings) > 1 {
		t.Errorf("%s\n%s:\ngot  %s: %s\nwant %s", header, rules, severity, message, want)
	}
}

func numbered(format string, n int) string {
	var all []string
	for i := range n {
		all = append(all, fmt.Sprintf(format, i))
	}
	return strings.Join(all, ", ")
}

// scripts/tests/databases compares more verdicts with what a node does.
func TestCheckRules(t *testing.T) {
	for _, c := range []struct{ rule, want string }{
		{`stop: {who: "group:{id}@.", on: .}`, `error: line 2: the stop rule of t cannot work for any row: change "group:{id}@/ws/{ws}"`},
		{`principal_name: {of: "group:{id}", is: "{a}"}`, "error: cannot have a display name"},
		{`display_name: {of: "./*", is: "{a}"}`, "error: change"},
		{`grant: {to: "{a}", role: "{b}", on: "{id:path}"}`, "error: change"},
		{`grant: {to: "{a:path}", role: "{b:path}", on: "{maybe:path}"}`, ""},
		{`grant: {to: "{a}", role: "r-{uid}", on: "{a:path}/x/{b:path}"}`, ""},
		{`grant: {to: "group:okta/{a}", role: r, on: /}`, ""},
		{`grant: {to: "group:a@/ws/{uid}", role: r, on: .}`, "error: outside the scope"},
		{`grant: {to: "group:a@/ws/{a}", role: "r@/ws/7", on: ./*/x}`, ""},
		{`grant: {to: "group:a@{a:path}", role: r, on: /x}`, ""},
		{`member: {who: "group:a@.", of: "{a:path}"}`, ""},
		{`member: {who: "group:{a}", of: "group:{b}@."}`, ""},
		{`link: {from: "./f/{id}", to: "./f/{id}0"}`, ""},
		{`role: {name: "{a}@{b}"}`, "error: invalid scoped role"},
		{`role: {name: "{a}@{b:path}"}`, ""},
		{`role: {name: "role:{id}", permissions: "doc.*", patterns: true}`, ""},
		{`role: {name: "role:{id}", permissions: "doc.*"}`, "error: needs patterns: true"},

		{`stop: {who: {first: ["user:{maybe}", "group:{id}"]}}`, "unsafe: fails for every row that uses group:{id}"},
		{`stop: {who: {first: ["group:{maybe}", "user:{id}"]}}`, "unsafe: fails for every row that uses group:{maybe}"},
		{`stop: {who: {first: ["group:{id}", "user:{maybe}"]}}`, "error: cannot be stopped"},
		{`stop: {who: {first: ["group:{maybe}", "user:{maybe}"]}}`, "error: cannot be stopped"},
		{`grant: {to: {first: ["group:a@/x/{maybe}", "group:a@."]}, role: r, on: {first: ["/x/{maybe}", .]}}`, ""},
		{`role: {name: "r@.", permissions: [read, "no {maybe}"]}`, "warning: fails for every row that uses no {maybe}"},
		{`role: {name: "r@.", permissions: [read, "no {a}"]}`, "error: change"},
		{`role: {name: "r@.", conditions: "x ~ {maybe}"}`, "error: change"},
		{`role: {name: "r@.", conditions: "x ~ {maybe}", optional: true}`, "warning: fails for every row"},

		{`role: {name: "r@.", conditions: ["{a}", "{a} {b} {maybe}", "x is {a}", "x<={id}", "x is ${a}", "x = user:{uid}"]}`, ""},
		{`role: {name: "r@.", conditions: ["ip within {a}", "ip within {a}/{id}", "ip not within 10.{id}.0.0/16"]}`, ""},
		{`role: {name: "r@.", conditions: "ip within {a}.0/24"}`, "warning: may not work"},
		{`role: {name: "r@.", conditions: "x < {uid}"}`, "error: change"},
		{`member: {who: a, of: "group:a", until: "{a}T23:59:59Z"}`, ""},
		{`member: {who: a, of: "group:a", until: "{a} days"}`, "warning: invalid until"},
		{`role: {name: "r@.", conditions: [` + numbered("x%d = 1", 10) + `]}`, ""},
		{`role: {name: "r@.", conditions: [` + numbered("x%d = 1", 11) + `]}`, "error: 11 conditions"},
		{`role: {name: "r@.", includes: [` + numbered("r%d", 21) + `]}`, "error: 21 included roles"},
		{`role: {name: "r@.", permissions: [` + numbered("p%d", 1001) + `]}`, "error: 1001 permissions"},
	} {
		expectFinding(t, withTenant, c.rule, c.want)
	}
}

func TestCheckOwned(t *testing.T) {
	const uncovered = "error: owns does not cover"
	for pattern, want := range map[string]string{
		`link: {from: /a}`: "",
		`grant: {}`:        "",
		`grant: {to: "group:eng", on: /ws/7/doc/8}`:     "",
		`grant: {to: "{any:path}", on: "./{any:path}"}`: "",
		`grant: {on: .}, grant: {role: viewer}`:         "",
		`grant: {to: "{any}"}`:                          uncovered,
		`grant: {everyone: true}`:                       uncovered,
		`grant: {permission: "{any}"}`:                  uncovered,
		`grant: {on: ./doc/main}`:                       uncovered,
		`grant: {on: ./doc/*}`:                          uncovered,
		`grant: {on: "./{any}"}`:                        uncovered,
	} {
		expectFinding(t, withTenant+"\nowns: ["+pattern+"]", `grant: {to: "group:{a}", role: "{b}", on: "./doc/{id}"}`, want)
	}
}

func checkedPolicy(t *testing.T, isEnforced bool) *policy.Policy {
	t.Helper()
	path := filepath.Join(t.TempDir(), "policy.yaml")
	text := fmt.Sprint(`
permissions: {read: , plan: {reserved: true}}
roles: {viewer: [read]}
types:
  folder: {path: "/ws/{ws:int}/folder/{id:int}", links: [folder]}
  file: {path: "/ws/{ws:int}/file/f-{id:uuid}", subpaths: true, parents: ["/ws/{ws}/folder/{folder:int}"], values: {owner: "user:{owner:int}"}}
request_values: {mfa: bool, ip: ip}
enforce_types: `, isEnforced)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	p, err := policy.ReadPolicy(new(cobra.Command), path)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func TestCheckResourceTypes(t *testing.T) {
	enforced, reported := checkedPolicy(t, true), checkedPolicy(t, false)
	for rule, want := range map[string]string{
		`grant: {to: a, role: viewer, on: "./folder/{uid}"}`:  "fits no resource type",
		`grant: {to: a, role: viewer, on: "./folder/f-{id}"}`: "fits no resource type",
		`grant: {to: a, role: viewer, on: "/org/{a:path}"}`:   "fits no resource type",
		`group: {name: "group:a@/ws/{uid}"}`:                  "fits no resource type",
		`link: {from: "./folder/{id}", to: "./file/f-{uid}"}`: "under links",
		`link: {from: "./folder/{id}", to: .}`:                "under links",
		`role: {name: "r@.", conditions: "region = {a}"}`:     "region",
		`role: {name: "r@.", conditions: "mfa = yes"}`:        "mfa",
		`role: {name: "r@.", conditions: "mfa = {id}"}`:       "mfa",
		`role: {name: "r@.", conditions: "owner = {id}"}`:     "owner",
	} {
		expectFinding(t, withTenant, rule, "error: "+want, enforced)
		expectFinding(t, withTenant, rule, "warning: "+want, reported)
	}
}

func TestCheckWithPolicy(t *testing.T) {
	p := checkedPolicy(t, true)
	for _, c := range []struct{ rule, want string }{
		{`grant: {to: a, role: "{a}", on: /}, grant: {to: a, permission: "{a}", on: "./*/{id}"}, grant: {to: a, role: viewer, on: .}`, ""},
		{`link: {from: "./{a}/{b}", to: "{maybe:path}"}, link: {from: "./file/{a}/x", to: "./folder/{id}"}`, ""},
		{`link: {from: "./folder/{id}", to: "./folder/{a}"}`, ""},
		{`role: {name: "r@.", conditions: ["{a}", "mfa = {a}", "owner = {a}", "owner = user:{id}", "{a} = true", "ip {a} {b}"]}`, ""},
		{`role: {name: "r@.", permissions: [read, plan]}`, "error: plan is reserved"},
		{`role: {name: "role:{id}@."}, grant: {to: a, role: "role:{a}@.", on: .}`, ""},
		{`role: {name: "role:{id}@."}, grant: {to: a, role: "role:{a}", on: .}`, "warning: defines a role"},
		{`grant: {to: a, role: "{id}", on: .}`, "warning: defines a role"},
		{`stop: {who: a, permission: "doc.{a}", on: .}`, "unsafe: defines a permission"},
		{`group: {name: "group:{id}@."}, member: {who: a, of: "group:{id}"}`, "warning: defines a group"},
	} {
		expectFinding(t, withTenant, c.rule, c.want, p)
	}
}

func TestListRace(t *testing.T) {
	const (
		useLink      = "unsafe: link only the other rows"
		useCondition = "unsafe: is not principal"
		member       = `grant: {to: "{a}", role: r, on: "/ws/{ws}/root"}, `
	)
	for _, c := range []struct{ header, rules, want string }{
		{withTenant, `close: {on: "./page/{id}"}`, useLink},
		{withTenant, `close: {on: "./page/{a}/notes"}`, useLink},
		{withTenant, `close: {on: .}`, useLink},
		{withTenant, `close: {on: "./page/{id}", safe_in_lists: true}, stop: {who: "{a}", on: "./page/{id}", safe_in_lists: true}`, ""},
		{withTenant, `close: {on: "./page/{id}", safe_in_lists: false}`, useLink},
		{withTenant, `stop: {everyone: true, permission: read, on: "/ws/{a:path}"}`, useLink},
		{withTenant, `stop: {who: "{a}", on: {first: ["./page/{maybe}", .]}}`, useCondition},
		{withTenant, `stop: {who: "{a}", on: "/page/{b}"}`, useCondition},
		{withTenant, `stop: {who: "{a}"}, stop: {who: "{a}", on: .}, stop: {who: "{a}", on: "/ws/{b}/billing"}`, ""},
		{withTenant, `stop: {everyone: true, permission: write, on: .}, close: {on: ./billing}`, ""},
		{withTenant, `link: {from: "./page/{id}", to: ./root}`, ""},
		{"", `close: {on: "/page/{id}"}`, useLink},
		{"", `close: {on: /billing}`, ""},
		{"", member + `stop: {who: "{a}", on: "/ws/{ws}"}`, ""},
		{"", member + `stop: {who: "{a}", on: "/ws/{id}"}`, useCondition},
		{"", member + `stop: {who: "{a}", on: "/page/{b}"}`, useCondition},
		{"", member + `grant: {to: "{a}", role: r, on: /ws}, stop: {who: "{a}", on: "/ws/{ws}"}`, useCondition},
	} {
		expectFinding(t, c.header, c.rules, c.want)
	}
}

func TestBypassedLink(t *testing.T) {
	const (
		link     = `link: {from: "./page/{id}", to: {first: ["./page/{maybe}", ./root]}, if: id > 0}`
		onTenant = `grant: {to: "{a}", role: r, on: .}, `
		onRoot   = `grant: {to: "{a}", role: r, on: ./root}, `
	)
	for rules, want := range map[string]string{
		onTenant + link: "unsafe: grant on /ws/{ws}/root instead",
		onTenant + `link: {from: "./page/{id}", to: "./folder/{uid}", if: uid is not null}`: "",
		onRoot + link:            "",
		onTenant + onRoot + link: "", // as for admins and members
		onTenant + `link: {from: "./page/{id}", to: ./root}`: "",
	} {
		expectFinding(t, withTenant, rules, want)
	}
}

func TestOverlaps(t *testing.T) {
	for _, c := range []struct {
		a, b string
		want bool
	}{
		{``, `a*`, true},
		{`a`, `ab`, false},
		{`a.+`, `.+b`, true},
		{`[a-z]`, `[m-n]`, true},
		{`[a-cx-z]`, `[m-n]`, false},
		{`/a/[^/]+`, `/[^/]+/b/c`, false},
		{`(aa)+`, `a(aa)+`, false},
		{`é|b`, `[^b]`, true},
		{anyInteger, anyUUID, false},
	} {
		if fsm.ExpressionsOverlap(c.a, c.b) != c.want || fsm.ExpressionsOverlap(c.b, c.a) != c.want {
			t.Errorf("%s and %s: want %t", c.a, c.b, c.want)
		}
	}
}

func TestOversizedPatterns(t *testing.T) {
	text := "tables:\n  t:\n"
	for i := range 50 {
		text += fmt.Sprintf("    - grant: {to: \"user:{id}\", role: viewer, on: /%d%s}\n", i, strings.Repeat("/section", 100))
	}
	m, err := Parse(text)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := m.RecordablePatterns(); !strings.Contains(fmt.Sprint(err), "remit stores at most 32768") {
		t.Errorf("got %v", err)
	}
}
