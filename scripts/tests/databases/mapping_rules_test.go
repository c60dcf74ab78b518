package databases

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// An impossibleRule has its fields as "name: template", separated by commas. validate and the relay each give their reason.
type impossibleRule struct{ kind, fields, validate, relay string }

// A bad restriction can hold back the records that only a node rejects, so the rules come in batches, with the restrictions last.
var impossibleRules = [][]impossibleRule{{
	{"grant", "to: a, role: own@/ws/{id}, on: /other/{id}", "outside the scope", "scope"},
	{"grant", "to: a, role: {name}@/ws/*, on: /ws/{id}", "invalid scoped role", "x@/ws/*"},
	{"grant", "to: a, permission: no {name}, on: /ws/{id}", "permission name", "no x"},
	{"grant", "to: a, role: viewer, on: /ws/{uid}", "fits no resource type", "integer"},
	{"link", "from: /ws/{id}/doc/1, to: /ws/{id}/doc/1", "cycle", "cycle"},
	{"link", "from: /ws/{id}/doc/1, to: /ws/{id}/doc/1/x", "cycle", "cycle"},
	{"link", "from: /ws/{id}/doc/1, to: /other/1", "under links", "/other/1"},
	{"member", "who: group:{name}, of: group:{name}", "itself", "group:x"},
	{"role", "name: r@/ws/{id}, includes: r@/ws/{id}", "itself", "r@/ws/"},
	{"role", "name: r@/other/{id}, includes: own@/ws/1", "outside the scope", "scope"},
	{"role", "name: r@/ws/{id}, permissions: plan", "reserved", `warning: the permission "plan" is reserved`},
	{"role", "name: r@/ws/{id}, permissions: read, conditions: region = {name}", "region", "region"},
}, {
	{"grant", "to: key:{uid}, role: viewer, on: /ws/{id}", "not a user", "not a user"},
	{"grant", "to: a, role: {uid}, on: /ws/{id}", "for an ID", "for an ID"},
	{"grant", "to: group:a@/ws/{id}, role: viewer, on: /ws/*", "outside the scope", "scope"},
	{"grant", "to: a, role: viewer, on: /ws/{id}/doc/1/../x", `".."`, `".."`},
	{"member", "who: group:a@/ws/{id}, of: group:x", "outside the scope", "scoped"},
	{"member", "who: a, of: group:okta/{name}", "identity providers", "identity providers"},
	{"group", "name: group:a@/ws/*", "invalid scoped group", "invalid scoped group"},
	{"group", "name: group:unowned-{id}", "owns does not cover", "owns does not cover"},
	{"link", "from: /ws/{id}/doc/*, to: /ws/{id}/doc/1", "wildcard", "wildcard"},
	{"link", "from: /ws/{id}, to: /", "root", "root"},
	{"role", "name: r@/ws/{id}, conditions: mfa ~ {name}", "mfa ~", "mfa ~"},
	{"close", "on: /", "root", "root"},
	{"close", "on: /ws/{id}/*", "wildcard", "wildcard"},
	{"stop", "who: group:{id}", "cannot be stopped", "cannot be stopped"},
	{"stop", "who: group:a@/ws/{id}, on: /ws/{id}", "cannot be stopped", "cannot be stopped"},
	{"stop", "who: a, on: /", "cannot be placed", "cannot be placed"},
	{"stop", "who: a, on: /ws/*", "wildcard", "wildcard"},
}}

const (
	rulesTable  = `CREATE TABLE t (id int PRIMARY KEY, name text NOT NULL DEFAULT 'x', uid uuid NOT NULL DEFAULT gen_random_uuid())`
	rulesHeader = `tenant: /ws/{id}
owns: [group: {name: "group:owned"}, role: {name: "r@/{any:path}"}]
tables:
  t:
`
	rulesPolicy = `
permissions: {read: , plan: {reserved: true}}
roles: {viewer: [read]}
types: {doc: {path: "/ws/{ws:int}/doc/{id:int}", links: [doc], subpaths: true}, other: "/other/{id:int}"}
request_values: {mfa: bool}
enforce_types: true`
)

// encode returns a rule that applies to one row, as a line of a file.
func (r impossibleRule) encode(id int) string {
	line := fmt.Sprintf("    - %s: {if: id = %d", r.kind, id)
	for field := range strings.SplitSeq(r.fields, ", ") {
		name, template, _ := strings.Cut(field, ": ")
		line += fmt.Sprintf(", %s: %q", name, template)
	}
	return line + "}\n"
}

// asInstalled returns the rules as the database stores them. Each applies to one row.
func asInstalled(t *testing.T, rules []impossibleRule) string {
	var all []map[string]any
	for i, r := range rules {
		fields := map[string][]string{}
		for field := range strings.SplitSeq(r.fields, ", ") {
			name, template, _ := strings.Cut(field, ": ")
			fields[name] = []string{template}
		}
		all = append(all, map[string]any{"kind": r.kind, "fields": fields, "if": fmt.Sprint("id = ", i+1)})
	}
	text, err := json.Marshal(all)
	must(t, err)
	return string(text)
}

// findLine fails unless a line of some output has a marker, and then a reason.
func findLine(output, marker, reason string) error {
	if !regexp.MustCompile(regexp.QuoteMeta(marker) + ".*" + regexp.QuoteMeta(reason)).MatchString(output) {
		return fmt.Errorf("no line has %s and %q:\n%s", marker, reason, output)
	}
	return nil
}

// testImpossibleRules requires that a relay still follows the rules that validate rejects, and that each of them fails there.
func (s *mappingRig) testImpossibleRules() {
	s.exec(rulesTable)
	policy := s.file(rulesPolicy)
	s.prints("", "apply --yes -f "+policy)
	s.prints("", "role create own --scope /ws/1 --permission read")
	s.prints("", "group create x")

	all := slices.Concat(impossibleRules...)
	text := rulesHeader
	for i, r := range all {
		text += r.encode(i + 1)
	}
	s.fails("cannot work for any row", "sync validate --mapping "+s.file(text))
	validated := s.run(false, "", "sync validate --mapping "+s.file(text)+" --policy "+policy)
	for i, r := range all {
		line := strings.Count(rulesHeader, "\n") + i + 1
		must(s.t, findLine(validated, fmt.Sprintf("line %d: the %s rule of t cannot work", line, r.kind), r.validate))
	}

	// The other commands reject only restrictions, unless an earlier release has installed them.
	s.fails("the stop rule of t cannot work", "sync init --mapping "+s.file(text))
	s.install(rulesHeader + `    - group: {name: "group:owned"}`)
	s.exec(`UPDATE remit_sync.mapping_file SET content = jsonb_set(content, '{tables,0,rules}', $1::jsonb)`, asInstalled(s.t, all))
	for _, command := range []string{"schema", "diff", "init"} {
		out, _ := s.command(s.t.Context(), "sync "+command+" --mapping "+s.file(text)).CombinedOutput() // diff fails for any difference
		must(s.t, findLine(string(out), "warning: line", "cannot work for any row"))
	}
	s.relay()
	first := 1
	for _, batch := range impossibleRules {
		s.exec(fmt.Sprintf(`DELETE FROM t; INSERT INTO t SELECT generate_series(%d, %d)`, first, first+len(batch)-1))
		s.eventually(func() error { return s.findBadRows(first, batch) })
		first += len(batch)
	}
}

func (s *mappingRig) findBadRows(first int, rules []impossibleRule) error {
	status, _ := s.command(s.t.Context(), "sync status").CombinedOutput() // bad rows make it fail
	for i, r := range rules {
		marker := fmt.Sprintf(`row ["%d"] of t`, first+i)
		if strings.HasPrefix(r.relay, "warning: ") { // the role exists without that part
			marker = ""
		}
		if err := findLine(string(status), marker, r.relay); err != nil {
			return err
		}
	}
	return nil
}

// testUnlikelyRules has rules that resemble impossible ones, but work for the right values.
func (s *mappingRig) testUnlikelyRules() {
	s.exec(rulesTable + `; INSERT INTO t VALUES (7, 'doc')`)
	policy := s.file(rulesPolicy)
	s.prints("", "apply --yes -f "+policy)
	const mapping = `
owns: [link: {from: /ws/7/doc/1/x}]
tables:
  t:
    - role: {name: r@/ws/7, permissions: read}
    - group: {name: "group:{name}@example.com"}
    - grant: {to: "group:a@/ws/7/doc", role: r@/ws/7, on: "/ws/{id}/{name}/*"}
    - link: {from: "/ws/{id}/{name}/1/x", to: "/ws/{id}/{name}/1"}
    - stop: {who: "group{id}"}`
	s.prints("is valid", "sync validate --mapping "+s.file(mapping)+" --policy "+policy)
	s.install(mapping)
	s.relay()
	s.gets("role read r@/ws/7", "group group:doc@example.com", "grant group:a@/ws/7/doc /ws/7/doc/* r@/ws/7", "link /ws/7/doc/1/x /ws/7/doc/1", "stop group7")
}
