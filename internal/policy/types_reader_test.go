package policy

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

const sampleTypes = `types:
  team: /ws/{workspace_id:int}/team/{id:int}
  project: {path: "/ws/{workspace_id:int}/project/{id:int}", subpaths: true}
  issue:
    path: /ws/{workspace_id:int}/issue/{id:int}
    parents: ["/ws/{workspace_id}/team/{team_id:int}"]
    links: [project]
    values: {confidential: "{confidential:bool}", reporter: "user:{reporter_id:int}"}
    permissions: [read, edit]
  comment:
    path: /ws/{workspace_id:int}/comment/{id:int}
    parents:
      - /ws/{workspace_id}/issue/{issue_id:int}
      - {resource: "/ws/{workspace_id}/issue/{issue_id}", parent: "/ws/{workspace_id}/team/{team_id:int}"}
request_values: {mfa: bool}
`

// typedPolicy is a project with types, and typedSample has all forms of tests for it.
const (
	typedPolicy = `owns: [permissions, roles, groups, /]
` + sampleTypes + `enforce_types: true
permissions: {read: , edit: {requires: read}}
roles:
  member: {permissions: [read], if: confidential = false}
  reporter: {permissions: [read], if: reporter is principal}
  admin: {permissions: [read, edit], if: mfa = true}
groups: {eng: [user:1, group:interns], interns: [user:2]}
principal_names: {user:1: Anna Berg}
links: {/ws/1/issue/7: /ws/1/project/2}
grants:
  /ws/1/team/3: {group:eng: member}
  /ws/1: {user:9: admin}
everyone: {/ws/1: reporter}
`
	typedSample = typedPolicy + `tests:
  - {who: user:2, may: read, on: {type: issue, row: {workspace_id: 1, id: 7, team_id: 3, confidential: false, reporter_id: null}}}
  - {who: user:2, may not: read, on: [/ws/1/issue/7, {type: issue, row: {workspace_id: 1, id: 7, team_id: ~, confidential: false, reporter_id: 5}}]}
  - {exactly: [user:1, user:2], may: read, on: {type: comment, row: {workspace_id: 1, id: 1, issue_id: 7, team_id: 3}}, values: {confidential: false}}
  - {given: {}, stops: {principal: user:2, on: /ws/1}, then: {exactly: group:eng, except: user:2, may: read, on: /ws/1/team/3, values: {confidential: false}}}
`
)

// oneType takes two lines.
const oneType = `types: {doc: {path: "/doc/{id:int}", parents: "/dir/{dir:int}", values: {size: "{size:int}"}}, dir: "/dir/{id:int}"}
permissions: {p: }
`

var wrongTypes = []wrongFile{
	{"types:",
		"f:1:7: expected types with their paths: write {} for none, or omit types", true},
	{"types:\n  a:\n    path: /a/{id}\n    values:\n      v: {id:int}",
		`f:5:10: YAML reads this template as a mapping: quote it, as in "{id:int}"`, true},
	{"types:\n  a:\n    path: /a/{id}\n    parents: [/b/{b_id:int}]",
		`f:4:18: invalid YAML: did not find expected ',' or ']'; quote templates, as in ["/team/{id:int}"]`, false},
	{"types:\n  a:\n    path: /a/{id}\n    values: {v: user:{id}}",
		`f:4:22: invalid YAML: did not find expected ',' or '}'; quote templates, as in ["/team/{id:int}"]`, false},
	{"types:\n  a: {links: a}",
		"f:2:3: path is missing: add one such as path: /doc/{id:int}", true},
	{"types:\n  a: /a\n  B: /b",
		`f:3:3: invalid resource type "B": a name has up to 64 lowercase letters, digits and underscores, and starts with a letter`, true},
	{"types:\n  a: /a\n  b:\n    path: /b/{id:integer}",
		`f:4:11: invalid resource type "b": path "/b/{id:integer}": unknown type "integer": expected text, escaped, int, uuid, bool, decimal or path`, false},
	{"types:\n  team: /team/{id}\n  a:\n    path: /a\n    parents:\n      - /team/{x}\n      - /taem/{y}",
		`f:7:9: invalid resource type "a": parent "/taem/{y}" fits no type: did you mean "/team/{y}"?`, false},
	{"types:\n  team: /team/{id}\n  a:\n    path: /a\n    links: taem",
		`f:5:12: invalid resource type "a": links: there is no type "taem": did you mean "team"?`, false},
	{"types:\n  a:\n    path: /a\n    values:\n      v: \"{v}\"\n      w: x",
		`f:6:7: invalid resource type "a": value "w": it has no {column}: write one as in {status:text}, or declare it in request_values`, false},
	{"types:\n  a:\n    path: /a\n    parents: {resource: /a}",
		"f:4:14: parent is missing", true},
	{"types: {a: /a}\nrequest_values:\n  ip: ip\n  mfa: boolean",
		`f:4:3: invalid resource types: request value "mfa" has the unknown type "boolean": expected text, int, uuid, bool, decimal or ip`, true},
	{"request_values: {ip: ip}",
		"f:1:17: request_values is part of the types: move it to the file that declares them, or add types", false},
	{"types: {}\nenforce_types: true",
		"f:2:16: there are no types to enforce: declare some, or remove enforce_types", false},
	{"permissions: {read: }\ntypes: {a: {path: /a, permissions: [raed]}}",
		"f:2:37: the file has no permission raed: did you mean read?", false},
	{"principal_names: {group:a: A}",
		`f:1:19: "group:a" cannot have a display name because it is a group or a key: give the group a description instead`, false},
	{oneType + "owns: /\nenforce_types: false\ngrants: {/dco/1: {a: {permission: p}}}", "", false}, // a warning
	{oneType + "owns: /\nenforce_types: true\ngrants: {/dco/1: {a: {permission: p}, b: {permission: p}}, /old: {a: []}}",
		`f:5:10: the path "/dco/1" fits no resource type: did you mean "/doc/1"?`, false},
	{oneType + "owns: /\nenforce_types: true\nclosed: /a\nstops: {principal: a, on: /b}\nlinks: {/dir/1: /doc/1}\ndisplay_names: {/c: C}\n" +
		"scopes: {/d: {roles: {r: }}}",
		"f:9:23: the path \"/d\" fits no resource type: expected dir or doc after \"/\", but found \"d\"\n" +
			"f:5:9: the path \"/a\" fits no resource type: expected dir or doc after \"/\", but found \"a\"\n" +
			"f:6:27: the path \"/b\" fits no resource type: expected dir or doc after \"/\", but found \"b\"\n" +
			"f:7:17: \"/dir/1\" cannot have the parent \"/doc/1\": the type dir has no parents; to allow this link, add doc to its links\n" +
			`f:8:17: the path "/c" fits no resource type: expected dir or doc after "/", but found "c"`, false},
	{"types: {a: /a}\nenforce_types: true\npermissions: {p: , q: {requires: {permission: p, on: /b/*}}}",
		`f:3:47: the path "/b/*" fits no resource type: expected a after "/", but found "b"`, false},
	{oneType + "roles: {r: {if: [sise < 3, size = big]}}",
		"f:3:18: the condition \"sise < 3\" does not fit the resource types: there is no value \"sise\": did you mean \"size\"?\n" +
			`f:3:28: the condition "size = big" does not fit the resource types: size is an integer, and never "big"`, false},
	{oneType + "tests:\n- a may not p on /dco/1\n- {given: {/dir/x: {a: {permission: p}}}, then: a may not p on /doc/1}",
		"f:4:3: the path \"/dco/1\" fits no resource type: did you mean \"/doc/1\"?\n" +
			`f:5:12: the path "/dir/x" fits no resource type: expected an integer after "/dir", as in /dir/{id:int}, but found "x"`, false},
	{oneType + "tests:\n- {who: a, may not: p, on: /doc/1, parents: /doc/2}\n- {who: a, may not: p, on: /doc/1, values: {size: big, sise: 1}}",
		"f:4:28: \"/doc/1\" cannot have the parent \"/doc/2\": the type doc expects a parent of type dir; to allow this link, add doc to its links\n" +
			"f:5:3: the types have no value sise: did you mean size?\n" +
			`f:5:28: the value size is "big": expected an integer`, false},
	{oneType + "tests: {who: a, may: p, on: {type: dco, row: {id: 1}}}",
		`f:3:36: there is no type "dco": did you mean "doc"?`, false},
	{oneType + "tests: {who: a, may: p, on: {type: doc, row: {id: 1}}}",
		"f:3:29: the row lacks the columns dir, size of the type doc: add a value, or null outside the path", false},
	{oneType + "tests: {who: a, may: p, on: {type: doc, row: {id: 1, dir: 1, sise: null}}}",
		`f:3:62: the type doc has no column "sise": did you mean "size"?`, false},
	{oneType + "tests: {who: a, may: p, on: {type: doc, row: {id: null, dir: 1, size: 1}}}",
		"f:3:29: the column id is in the path of the type doc: give it a value that is a valid segment", false},
	{oneType + "tests: {who: a, may: p, on: {type: doc, row: {id: 007, dir: 1, size: 1}}}",
		`f:3:29: the column id is "007": expected an integer`, false},
	{oneType + "tests: {who: a, may: p, on: {type: doc, row: {id:1, dir: , size: 1}}}",
		"f:3:47: id:1 has no value: put a space after the colon\n" +
			"f:3:58: expected a value or null, but found nothing", false},
	{oneType + "tests: {who: a, may: p, on: {type: doc, row: {id: 1, dir: 1, size: null}}, values: {size: 2}}",
		"f:3:29: the value size comes from the column size of the row: remove it from values", false},
	{oneType + "tests: {who: a, may: p, on: {row: {id: 1}}}",
		"f:3:29: type is missing: write {type: issue, row: {id: 7}}", true},
	{oneType + "tests: {exactly: a, who: a, may: p, on: /doc/1}",
		"f:3:8: exactly cannot be combined with who or may not: write {exactly: [anna], may: document.read, on: /workspace}", true},
	{oneType + "tests: {who: a, except: b, may: p, on: /doc/1}",
		"f:3:8: except needs exactly: write {exactly: everyone, except: [anna], may: document.read, on: /workspace}", false},
	{oneType + "tests: {exactly: , may: p, on: /doc/1}",
		"f:3:18: expected a principal name, or [] for nobody, but found nothing", false},
}

func TestReadTypes(t *testing.T) {
	const types, permissions = "types: {a: {path: /a, permissions: read}}", "permissions: {write: , read: }\nroles: {writer: [write], reader: [read]}"
	for _, test := range []struct {
		files []string
		want  string
	}{
		{[]string{types + "\n" + permissions}, ""},
		{[]string{types, permissions}, ""},
		{[]string{types, "permissions: {raed: }"}, "0:1:36: the policy has no permission read: did you mean raed?"},
		{[]string{types, permissions, "types: {b: {path: /b, links: a}}"}, ""},
		{[]string{types, permissions, "types: {b: {path: /b, links: c}}"}, `2:1:30: invalid resource type "b": links: there is no type "c"`},
		{[]string{types, permissions, "types: {a: /b}"}, "0:1:9: type a is also defined in "},
	} {
		var paths []string
		dir := t.TempDir()
		for i, text := range test.files {
			if paths = append(paths, filepath.Join(dir, string(rune('0'+i)))); os.WriteFile(paths[i], []byte(text), 0o600) != nil {
				t.Fatal("cannot write", paths[i])
			}
		}
		var stderr bytes.Buffer
		cmd := &cobra.Command{}
		cmd.SetErr(&stderr)
		schema, declared, err := ReadTypes(cmd, paths...)
		if test.want == "" && (err != nil || schema.TypeOf("/a") == nil || !slices.Equal(declared, []string{"reader", "writer"})) ||
			test.want != "" && (err == nil || !strings.Contains(stderr.String()+err.Error(), test.want)) {
			t.Errorf("%q: %v, %v, %s%v", test.files, schema, declared, &stderr, err)
		}
	}
}
