package policy

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"go.yaml.in/yaml/v4"
)

var schemaFile = "../../" + strings.TrimPrefix(schemaAddress, "https://raw.githubusercontent.com/remit-io/remit/main/")

// sample has every form that a file can have.
const sample = `# yaml-language-server: $schema=rights.schema.json
project: production
owns: [permissions, roles, groups, /workspace, {exactly: /customer}]
permissions:
  document.read: Read documents
  document.write:
  payroll.read: {description: See salaries, sensitive: true}
  payroll.export: {reserved: true, requires: [payroll.read, {permission: document.read, on: /workspace/*}]}
roles:
  reader: [document.read]
  editor:
    description: Writes documents
    includes: reader
    permissions: [document.write]
  nothing:
  payer:
    permissions: [payroll.read]
    if: [amount>=0, "region in eu, us"]
groups:
  design: [anna, ben, {member: dora, until: 2099-03-31}]
  staff:
    description: Everybody
    members: [group:design, emil]
  directory: {}
scopes:
  /workspace/acme/:
    roles:
      editor: {includes: editor, permissions: [payroll.read]}
    groups:
      design: [group:design, hugo]
  /workspace/beta:
    roles: {editor: [document.read]}
  /workspace/empty:
closed: [/workspace/acme/payroll, /workspace/board/]
stops: [{principal: ivan, on: /workspace}, {everyone: true, on: /workspace/old, permissions: [document.write]}]
links: {/workspace/a: /shared, /workspace/b: [/workspace/a, /shared]}
display_names: {/workspace/a: "Plans: 2027"}
grants:
  /workspace:
    group:staff: reader
  /workspace/*/designs:
    group:design: [editor, {permission: payroll.read, until: 2099-01-31T17:00Z}]
    frank: []
    gina: {role: reader, until: 2099-01-31}
  /workspace/acme/bonus:
    group:design@/workspace/acme: editor@/workspace/acme
everyone:
  /workspace/press: reader
tests:
  - anna may document.write on /workspace/acme/designs/logo
  - emil may not document.write on /workspace/acme/designs/logo
  - {who: [anna, emil], may: document.read, may not: [payroll.read], on: [/workspace, /workspace/handbook]}
  - hugo may payroll.read on /workspace/acme/bonus
  - everyone may document.read on /workspace/press/1
  - emil may not document.read on /workspace/acme/payroll
  - {who: emil, may not: payroll.read, on: /workspace, as: agent:pay, values: {amount: 300, region: eu}}
  - {who: emil, may: document.read, on: /note, parents: [/doc, {/doc: /workspace}]}
  - given:
      /customer/7: {cleo: [editor, payer], agent:pay: payer}
    everyone: {/customer/7/news: reader}
    then:
      - cleo may document.write on /customer/7/offer
      - cleo may not payroll.read on /customer/7
      - {who: cleo, may: payroll.read, on: /customer/7, as: agent:pay, values: {amount: 300, region: eu}}
`

func TestRead(t *testing.T) {
	f, wrong := read("rights.yaml", []byte(sample))
	if len(wrong) > 0 {
		t.Fatal(wrong)
	}
	if f.project.text != "production" || !f.ownsPermissions || !f.ownsRoles || !f.ownsGroups || !slices.Equal(f.ownsResources, []string{"/workspace"}) {
		t.Errorf("%+v", f)
	}
	if p := f.permissions[2]; p.text != "payroll.read" || p.description != "See salaries" || !p.sensitive || p.at != (place{7, 3}) {
		t.Errorf("%+v", p)
	}
	if r := f.roles[1]; r.description != "Writes documents" || r.includes[0].text != "reader" || r.permissions[0].text != "document.write" {
		t.Errorf("%+v", r)
	}
	if g := f.groups[0]; g.text != "group:design" || len(g.members) != 3 || !g.members[2].until.Equal(time.Date(2099, 4, 1, 0, 0, 0, 0, time.UTC)) {
		t.Errorf("%+v", g)
	}
	if f.groups[2].hasMembers || !f.groups[1].hasMembers {
		t.Errorf("%+v", f.groups)
	}
	if g := f.grants[1]; g.principal.text != "group:design" || g.resource.text != "/workspace/*/designs" || !g.rights[0].isRole || g.rights[1].isRole || g.rights[1].until.IsZero() {
		t.Errorf("%+v", g)
	}
	m := newModel(f, time.Now())
	asked, surprises, wrong := f.ask(m, time.Now())
	if asked != 18 || surprises > 0 || len(wrong)+len(m.mistakes) > 0 {
		t.Errorf("%d questions: %v, %v, %v", asked, surprises, wrong, m.mistakes)
	}
}

// A file can name groups that only an identity provider knows, and keys.
func TestPrincipalsOfOthers(t *testing.T) {
	const key = "key:6f1f4b0e-3c1a-4a65-9d2c-0c7f0f6f2d11"
	if wrong := judge("owns: /\nroles: {r: []}\ngroups: {g: ['" + key + "']}\ngrants: {/a: {'" + key + "': r, group:other: r}, /b: {'" + key + "': r}}\n" +
		"tests: [{given: {/a: {'" + key + "': r}}, then: x may not r on /a}]\npermissions: {r: }"); len(wrong) > 0 {
		t.Error(wrong)
	}
}

func TestDescriptions(t *testing.T) {
	f, wrong := read("f", []byte("permissions:\r\n  a: |\r\n    One\r\n    two\r\n  b: \" x\\r\\ny\\n\"\r\n  c: null\r\n"))
	if len(wrong) > 0 || f.permissions[0].description != "One\ntwo" || f.permissions[1].description != " x\ny\n" || f.permissions[2].description != "" {
		t.Errorf("%+v %v", f.permissions, wrong)
	}
}

// What YAML takes for a truth value, a number, a time or nothing is a name as it stands there.
func TestNamesStayAsTheyAre(t *testing.T) {
	for _, written := range []string{
		"no", "Yes", "on", "true", "null", "~", "00123", "1.10", "123456789012345678901234567890", "1e5", "0x1F", "0o17", "1_000", "12:30:45", "2027-01-05", ".inf", ".5", "Anna Berg", "名前",
	} {
		text := fmt.Sprintf("owns: /\nroles: {r: []}\ngroups: {g: [%s]}\ngrants: {/x: {%[1]s: r}}", written)
		f, wrong := read("", []byte(text))
		if len(wrong) > 0 || f.grants[0].principal.text != written || f.groups[0].members[0].text != written {
			t.Errorf("%s becomes %+v, %v", written, f.grants, wrong)
		}
	}
}

const toOwns = " to owns. --prune then deletes other grants on it, but none below it"

type wrongFile struct {
	text, wrong string
	isInForm    bool
}

// wrongFiles have mistakes that are found without a node. Editors see those in the form, by the schema.
var wrongFiles = []wrongFile{
	{"", "f: the file is empty: define the project's contents, such as permissions and roles", false},
	{"permissions: {a: {requires: }}", "f:1:29: expected the permissions that a requires: write [] to remove all of its requirements, or omit requires", true},
	{"permissions: {a: {requires: {on: /ws/*}}}", "f:1:29: permission is missing", true},
	{"permissions: {a: {requires: [b, {permission: b}]}, b: }", "f:1:46: b is listed twice: remove one", false},
	{"permissions:\n  read:\n  edit: {requires: raed}", "f:3:20: the file has no permission raed: did you mean read?", false},
	{"permissions:\n  a: {requires: b}\n  b: {requires: a}",
		`f:3:17: permission "b" would require itself, as a requirement of "a": remove one of the requirements in the cycle`, false},
	{"permissions: {a: {reserved: true}}\nscopes: {/ws/1: {roles: {r: [a]}}}",
		"f:2:30: a is reserved, so the scoped role r@/ws/1 cannot list it: include a standard role that has it", false},
	{"owns: /a\nstops: [{on: /a}]", "f:2:9: expected a stop such as {principal: anna, on: /ws/1} or {everyone: true, on: /ws/1}", true},
	{"owns: /a\nstops: [{everyone: true, on: /a, permissions: []}]", "f:2:47: expected the permissions to stop: omit permissions to stop all", true},
	{"owns: /a\nstops: [{principal: 'group:a', on: /a}]", `f:2:9: "group:a" cannot be stopped: stop its members`, false},
	{"stops: [{principal: anna, on: /a}]", "f:1:31: the file does not own /a: add {exactly: /a}" + toOwns, false},
	{"# nothing", "f: the file is empty: define the project's contents, such as permissions and roles", false},
	{"permissions: {}\n---\nroles: {}", "f: the file contains multiple YAML documents: merge them into one, without --- separators", false},
	{"roles: [a\nb: c", "f:2:2: invalid YAML: did not find expected ',' or ']'", false},
	{"roles:\n\ta: []", "f:2:1: invalid YAML: found character that cannot start any token; indent with spaces, and quote strings that contain special characters", false},
	{"- a", "f:1:1: expected a mapping from project, owns, managed_elsewhere, permissions, roles, groups, scopes, closed, stops, links, display_names, principal_names, grants, everyone, types, request_values, enforce_types, tests, but found a list", true},
	{"permisions: {}", "f:1:1: unknown key permisions: did you mean permissions?", true},
	{"policies: {}", "f:1:1: unknown key policies: expected one of project, owns, managed_elsewhere, permissions, roles, groups, scopes, closed, stops, links, display_names, principal_names, grants, everyone, types, request_values, enforce_types, tests", true},
	{"permissions: {a: {sensitve: true}}", "f:1:19: unknown key sensitve: did you mean sensitive?", true},
	{"permissions: {a: {sensitive: yes}}", "f:1:30: expected true or false, but found yes", true},
	{"permissions: {a: 1, b: 2, a: 3}", "f:1:27: a is already defined on line 1: merge the two", false},
	{"permissions: {a: &x Read}", "f:1:18: YAML anchors and aliases (&a, *a) are not supported: use a role or a group to avoid repetition", false},
	{"permissions: {a: !!binary aGk=}", "f:1:18: remove the YAML tag !!binary", false},
	{"roles: {a: {<<: {permissions: []}}}", "f:1:13: YAML merge keys (<<) are not supported: use a role or a group to avoid repetition", true},
	{"permissions: {a: }\nroles: {r: a}", "f:2:12: expected a list of permissions, such as [a]", true},
	{"permissions: {a: }\nroles: {r: [a, a]}", "f:2:16: a is listed twice: remove one", true},
	{"groups: {g: [anna], group:g: []}", "f:1:21: group:g is already defined on line 1: merge the two", false},
	{"groups: {g: {members: }}", "f:1:23: expected a list of members: write [] to remove all of them, or omit members and list the group under managed_elsewhere", true},
	{"groups: {g: [{until: 2099-01-01}]}", "f:1:14: member is missing", true},
	{"groups: {g: [{member: a, until: 14d}]}", "f:1:33: 14d is relative, and would restart each time the file is applied: use a date such as 2027-01-05", true},
	{"groups: {g: [{member: a, until: 2027-02-30}]}", "f:1:33: 2027-02-30 does not exist: use a date such as 2027-01-05, or a time such as 2027-01-05T17:00Z", false},
	{"roles: {r: []}\ngrants: {/a: {x: r}}", "f:2:10: the file does not own /a: add {exactly: /a}" + toOwns, false},
	{"roles: {r: []}\nowns: [/a]\ngrants: {/ab: {x: r}}", "f:3:10: the file does not own /ab: add {exactly: /ab}" + toOwns, false},
	{"roles: {r: []}\nowns: /a\ngrants: {/a: {x: r}, /a/: {}}", "f:3:22: /a is already defined on line 3: merge the two", false},
	{"owns: /a\ngrants: {/a: }", "f:2:10: /a has no grants: add principals and their roles, or remove the line. Only --prune revokes existing grants there", true},
	{"owns: /a\ngrants: {/a: {x: {role: r, permission: p}}}", "f:2:18: expected either role or permission", true},
	{"owns: /a\nclosed: [/b, /a/*]", `f:2:14: invalid resource URI "/a/*": the wildcard '*' is only allowed in grants: specify a single resource` + "\n" +
		"f:2:10: the file does not own /b: add {exactly: /b}" + toOwns, false},
	{"owns: /a\nclosed: [/a/1, /a/1/]", "f:2:16: /a/1 is listed twice: remove one", false},
	{"owns: /a\nclosed: [a]", `f:2:10: invalid resource URI "a": it must start with '/'`, true},
	{"owns: /\nclosed: /", "f:2:9: cannot close '/': it has no parent to inherit from, so nothing would change", false},
	{"owns: /a\neveryone: {/b: reader}", "f:2:12: the file does not own /b: add {exactly: /b}" + toOwns, false},
	{"owns: /a\nroles: {r: []}\neveryone: {/a: {anna: r}}", "f:3:17: unknown key anna: expected one of role, permission, until", true},
	{"owns: /a\nroles: {r: []}\ngrants: {/a: {\"group:\\x01everyone\": r}}",
		`f:3:15: the principal $'group:\x01everyone' contains the invisible character U+0001: remove it`, false},
	{"owns: {exactly: /a}\nroles: {r: []}\ngrants: {/a/1: {x: r}}", "f:3:10: the file does not own /a/1: add {exactly: /a/1}" + toOwns, false},
	{"owns: [{}]", "f:1:8: missing key exactly: write {exactly: /workspace}", true},
	{"owns: [{exactly: a}]", `f:1:18: invalid resource URI "a": it must start with '/'`, true},
	{"owns: /a\nclosed:", "f:2:8: expected a list of closed resources: write [] for none, so that --prune opens all that the file owns, or omit closed", true},
	{"owns: rolls", "f:1:7: a file cannot own rolls: did you mean roles?", true},
	{"owns: /a//b", `f:1:7: invalid resource URI "/a//b": it has an empty segment ('//')`, false},
	{"tests: [anna can a on /x]", "f:1:9: invalid assertion 'anna can a on /x': expected a form such as: " + sentenceForm, true},
	{"tests: [anna may a may b on /x]", "f:1:9: this assertion is ambiguous: write {who: …, may: …, on: …}", false},
	{"tests: [{who: a, may: b}]", "f:1:9: this test has 0 assertions, but must have 1 to 10000: specify who, may or may not, and on", true},
	{"roles: {r: {if: amount}}", `f:1:17: invalid condition "amount": expected a value name, an operator (=, !=, in, not in, <, <=, >, >=, is or is not) and an operand, ` +
		`as in 'amount <= 500', 'region in eu, us' or 'author is principal'`, true},
	{"roles: {r: {if: [a = 1, a=1]}}", "f:1:25: 'a = 1' is listed twice: remove one", false},
	{"roles: {r: {if: a != x or y}}", `f:1:17: 'a != x or y' compares a with the string 'x or y': for multiple values, use a list as in 'region not in eu, us'; if this is one value, quote it`, false},
	{"permissions: {p: }\ntests: [{who: a, may not: p, on: /a, values: {1: 2}}]", `f:2:9: invalid value name "1": it must start with a letter or '_' and contain only letters, digits, '_', '.' and '-'`, false},
	{"tests: [{given: {}}]", "f:1:9: this test has no assertions: add them under then, such as: " + sentenceForm, true},
	// What follows is found by the rules of nodes.
	{"permissions: {a b: }", `f:1:15: invalid permission name "a b": it must start with a letter or digit and contain only letters, digits, '.', '_', ':' and '-' (such as document.read)`, false},
	{"roles: {a: {includes: b}, b: {includes: [c]}, c: {includes: [a]}}", "f:1:62: c and a include each other: remove one of the inclusions", false},
	{"groups: {a: [group:b], b: [group:a]}", `f:1:28: cannot add "group:a" to "group:b": the group would become a member of itself`, false},
	{"permissions: {read: }\nroles: {r: [raed]}", "f:2:13: the file has no permission raed: did you mean read?", false},
	{"permissions: {read: }\nowns: /\ngrants: {/a: {x: read}}", "f:3:18: read is a permission: write {permission: read}", false},
	{"groups: {team: [anna], all: [group:taem]}", "f:1:30: the file has no group:taem: did you mean group:team?", false},
	{"scopes:", "f:1:8: expected a mapping from scopes to their roles and groups: write {} for none, so that --prune deletes all that the file owns, or omit scopes", true},
	{"scopes: {/: }", "f:1:10: / cannot be a scope: define the roles and groups of the whole project at the top level of the file", true},
	{"scopes: {/a: , /a/: }", "f:1:16: /a is already defined on line 1: merge the two", false},
	{"scopes: {/a: {roles: {r@/a: }}}", "f:1:23: r@/a contains a slash: in a scope, write the short name, such as reviewer for reviewer@/a", true},
	{"scopes: {/a: {groups: {g: , group:g: }}}", "f:1:29: group:g@/a is already defined on line 1: merge the two", false},
	{"scopes: {/" + strings.Repeat("a", 254) + ": {roles: {r: }}}",
		"f:1:276: the full name r@/" + strings.Repeat("a", 254) + " has 257 bytes, but the limit is 256: shorten the name or the scope", false},
	{"roles: {q@/b: }\nscopes: {/a: {roles: {r: }}}", "f:1:9: q@/b is the name of a scoped role or group: define it as q under scopes, in /b", false},
	{"owns: /\nscopes: {/a: {roles: {r: }, groups: {g: }}}\ngrants:\n  /ab: {x: r@/a}\n  /*: {group:g@/a: r@/a}",
		"f:4:12: role r@/a cannot be granted on /ab: grant it on or below its scope, /a\n" +
			"f:5:8: group:g@/a cannot have a grant on /*: grant to it on or below its scope, /a\n" +
			"f:5:20: role r@/a cannot be granted on /*: grant it on or below its scope, /a", false},
	{"roles: {q: {includes: r@/a}}\nscopes: {/a: {roles: {r: }}}", "f:1:23: role q cannot include r@/a: only roles scoped on or below /a can", false},
	{"scopes: {/a: {groups: {g: [group:h@/a/b]}}, /a/b: {groups: {h: }}}",
		"f:1:28: group:h@/a/b cannot be a member of group:g@/a: it can join only groups scoped on or below /a/b", false},
	{"scopes: {/a: {roles: {r: }}}\ntests: [{given: {/b: {x: r@/a}}, then: [x may p on /b]}]",
		"f:2:26: role r@/a cannot be granted on /b: grant it on or below its scope, /a", false},
	{"owns: /a\nscopes: {/a: {roles: {r: }}}\ngrants: {/a: {x: r}}", "f:3:18: the file has no role r: refer to a scoped one by its full name, such as r@/a", false},
	{"owns: /ws\nscopes: {/ws/1: {roles: {reviewer: }}}\ngrants: {/ws/2: {x: reviewer@/ws/2}}", "f:3:21: the file has no role reviewer@/ws/2", false},
	{"permissions: {read: }\ntests: [x may not raed on /a]", "f:2:9: the file has no permission raed: did you mean read?", false},
}

// judge finds the mistakes that remit test finds.
func judge(text string) mistakes {
	f, wrong := read("f", []byte(text))
	if len(wrong) > 0 {
		return wrong
	}
	m := newModel(f, time.Now())
	if len(m.mistakes) > 0 {
		return m.mistakes
	}
	if wrong = f.resolve("the file", &project{}); len(wrong) == 0 {
		misfits, _ := f.ownMisfits()
		_, _, wrong = f.ask(m, time.Now())
		wrong = append(wrong, misfits...)
		if len(wrong) == 0 {
			for range f.surprises(m, time.Now()) { // for the fuzzer
			}
		}
	}
	return wrong
}

func TestMistakes(t *testing.T) {
	for _, test := range slices.Concat(wrongFiles, wrongTypes) {
		var all []string
		for _, wrong := range judge(test.text) {
			all = append(all, where("f", wrong.at)+": "+wrong.text)
		}
		if got := strings.Join(all, "\n"); got != test.wrong {
			t.Errorf("%q:\n got %s\nwant %s", test.text, got, test.wrong)
		}
	}
}

// Editors complete what the reader reads, and mark what it refuses.
func TestSchemaIsInStep(t *testing.T) {
	const alternativesSample = "permissions: {a: {requires: [{if: mfa = true}, {any: [{if: [x = 1, y = 2]}, b]}]}, b: }"
	const elsewhereSample = "{owns: {grants_of: a}, managed_elsewhere: [links, {permission: b, role: [c], group: d}]}"
	const grantableSample = "roles: {member: {tenant_grantable: true}}"
	schema, err := jsonschema.NewCompiler().Compile(schemaFile)
	if err != nil {
		t.Fatal(err)
	}
	const limitsSample = "{links: {/a: [/b, {parent: /c, holders_of: p, up_to: r, until: never}]}, tests: [{links: {/a: {parent: /d}}, then: a may b on /c}]}"
	for _, text := range []string{sample, typedSample, alternativesSample, elsewhereSample, grantableSample, limitsSample} {
		if err := schema.Validate(asJSON(t, text)); err != nil {
			t.Errorf("a sample: %v", err)
		}
	}
	for _, test := range slices.Concat(wrongFiles, wrongTypes) {
		if test.isInForm && schema.Validate(asJSON(t, test.text)) == nil {
			t.Errorf("the schema takes %q", test.text)
		}
	}
	// The samples have every key of the schema, so the reader knows all of them.
	text, err := os.ReadFile(schemaFile)
	if err != nil {
		t.Fatal(err)
	}
	var whole yaml.Node
	if err := yaml.Load(text, &whole); err != nil {
		t.Fatal(err)
	}
	known := schemaKeys(&whole)
	for _, key := range known {
		if !strings.Contains(sample+typedSample+alternativesSample+elsewhereSample+grantableSample+limitsSample, key+":") {
			t.Errorf("the sample has no %s", key)
		}
	}
	// The reader says which keys there are in each of its forms, and the schema has them.
	for _, form := range []string{
		"%s", "owns: %s", "permissions: {a: %s}", "roles: {a: %s}", "groups: {a: %s}", "groups: {a: [%s]}", "scopes: {/a: %s}",
		"permissions: {a: {requires: %s}}", "stops: %s", "grants: {/a: {b: %s}}", "tests: [%s]", "tests: [{then: [], %s}]",
		"types: {a: %s}", "types: {a: {parents: %s}}", "tests: {on: %s}", "managed_elsewhere: %s", "links: {/a: %s}",
	} {
		text := fmt.Sprintf(form, "{xxxxxxxxxxxxxxxx: 1}")
		if strings.HasSuffix(form, "%s}]") {
			text = fmt.Sprintf(form, "xxxxxxxxxxxxxxxx: 1")
		}
		_, wrong := read("f", []byte(text))
		i := slices.IndexFunc(wrong, func(m mistake) bool { return strings.Contains(m.text, ": expected one of ") })
		if i < 0 {
			t.Errorf("%s: %v", text, wrong)
			continue
		}
		_, keys, _ := strings.Cut(wrong[i].text, ": expected one of ")
		for key := range strings.SplitSeq(keys, ", ") {
			if !slices.Contains(known, key) {
				t.Errorf("the schema has no %s, which %s can have", key, form)
			}
		}
	}
}

// schemaKeys returns the keys that a schema knows.
func schemaKeys(n *yaml.Node) (keys []string) {
	for i, child := range n.Content {
		if n.Kind == yaml.MappingNode && i%2 == 1 && n.Content[i-1].Value == "properties" {
			for j := 0; j < len(child.Content); j += 2 {
				keys = append(keys, child.Content[j].Value)
			}
		}
		keys = append(keys, schemaKeys(child)...)
	}
	return keys
}

// asJSON is a file as an editor sees it.
func asJSON(t *testing.T, text string) any {
	t.Helper()
	var document yaml.Node
	if err := yaml.Load([]byte(text), &document); err != nil {
		t.Fatal(err)
	}
	return value(document.Content[0])
}

func value(n *yaml.Node) any {
	switch {
	case n.Kind == yaml.MappingNode:
		all := map[string]any{}
		for i := 0; i < len(n.Content); i += 2 {
			all[n.Content[i].Value] = value(n.Content[i+1])
		}
		return all
	case n.Kind == yaml.SequenceNode:
		all := []any{}
		for _, item := range n.Content {
			all = append(all, value(item))
		}
		return all
	case n.Tag == "!!null":
		return nil
	case n.Tag == "!!bool":
		return n.Value == "true"
	case n.Tag == "!!int", n.Tag == "!!float":
		return 1.0
	}
	return n.Value
}

func FuzzRead(f *testing.F) {
	f.Add(sample)
	f.Add("a: &a [*a, *a]")
	f.Add(typedSample)
	for _, test := range slices.Concat(wrongFiles, wrongTypes) {
		f.Add(test.text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		lines := strings.Count(text, "\n") + strings.Count(text, "\r") + strings.Count(text, "\u0085") + strings.Count(text, "\u2028") + strings.Count(text, "\u2029") + 2
		for _, wrong := range judge(text) {
			if wrong.text == "" || wrong.at.line > lines {
				t.Errorf("%q has a mistake in line %d: %q", text, wrong.at.line, wrong.text)
			}
		}
	})
}
