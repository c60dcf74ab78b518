package policy

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

const withLimits = `owns: [permissions, roles, /w]
permissions: {read: , edit: , pass: }
roles: {viewer: [read], editor: [read, edit]}
grants: {/w/a: {anna: editor, ben: editor}, /w/b: {anna: {permission: pass}}}
`

// withoutLimits drops the pass and the role viewer.
const withoutLimits = `owns: [permissions, roles, /w]
permissions: {read: , edit: }
roles: {editor: [read, edit]}
grants: {/w/a: {anna: editor, ben: editor}}
links: {}
`

func TestApplyLimitedLinks(t *testing.T) {
	t.Parallel()
	s := newSession(t).in(t, "limits")
	access := func(want string) {
		t.Helper()
		if got := fmt.Sprint(s.allows("anna", "edit", "/w/b"), s.allows("ben", "edit", "/w/b"), s.allows("ben", "read", "/w/b")); got != want {
			t.Errorf("anna edits, ben edits, ben reads: got %s, want %s", got, want)
		}
	}
	s.converges(withLimits+"links: {/w/b: [/w/a, {parent: /w/a, holders_of: pass}]}", "+ link /w/b to /w/a for holders of pass")
	access("true true true")
	s.converges(withLimits+"links: {/w/b: {parent: /w/a, holders_of: pass}}", "- link /w/b to /w/a")
	access("true false false")
	const both = withLimits + "links: {/w/b: [{parent: /w/a, holders_of: pass}, {parent: /w/a, up_to: viewer, until: %s}]}"
	s.converges(fmt.Sprintf(both, "2099-01-31"), "+ link /w/b to /w/a up to role viewer until 2099-02-01T00:00:00Z")
	access("true false true")
	s.converges(fmt.Sprintf(both, "2098-01-31"), "~ link /w/b to /w/a up to role viewer until 2098-02-01T00:00:00Z")
	s.converges(fmt.Sprintf(both, "never"), "~ link /w/b to /w/a up to role viewer without expiry")
	s.converges(fmt.Sprintf(both, "2001-01-31"), "- link /w/b to /w/a up to role viewer")
	access("true false false")
	s.converges(withLimits+"links: {/w/b: {parent: /w/a, until: 2099-01-31}}", "+ link /w/b to /w/a until 2099-02-01T00:00:00Z")
	s.converges(withLimits+"links: {/w/b: /w/a}", "~ link /w/b to /w/a without expiry")
	s.converges(withLimits+"links: {/w/b: {parent: /w/a, until: 2099-01-31}}", "~ link /w/b to /w/a until 2099-02-01T00:00:00Z")

	s.apply(fmt.Sprintf(both, "never"))
	s.change("'put_link': {'resource_uri': '/other', 'parent_uri': '/w/a', 'up_to': 'viewer'}")
	if _, _, err := s.run("apply", withoutLimits, "--prune", "--max-deletions", "2"); !strings.Contains(fmt.Sprint(err), "3 links") {
		t.Errorf("--max-deletions: %v", err)
	}
	s.change("'put_link': {'resource_uri': '/other', 'parent_uri': '/w/a', 'holders_of': 'pass'}")
	if _, stderr, err := s.run("diff", withoutLimits, "--prune"); err == nil || !strings.Contains(stderr, "link /other to /w/a for holders of pass needs it") {
		t.Errorf("deleting a pass in use: %s%v", stderr, err)
	}
	s.change("'delete_link': {'resource_uri': '/other', 'parent_uri': '/w/a', 'holders_of': 'pass'}")
	s.converges(withoutLimits, "- permission pass")
	access("false false false")
}

func TestInvalidLimits(t *testing.T) {
	for text, want := range map[string]string{
		"links: {/w/b: {parent: /w/a, holders_of: }}":     "holders_of is empty",
		"links: {/w/b: {parent: /w/a, holders_of: null}}": "{5 42} holders_of is empty",
		"links: {/w/b: {parent: /w/a, up_to: ~}}":         "{5 37} up_to is empty",
		`links: {/w/b: {parent: /w/a, up_to: ""}}`:        "up_to is empty",
		`links: {/w/b: {parent: /w/a, up_to: " "}}`:       "up_to is empty",
		"links: {/w/b: {parent: /w/a, up_to: []}}":        "expected a role name",
		"links: {/w/b: {parent: /w/a, until: }}":          "expected a date",
		"links: {/w/b: {parent: /w/a, upto: viewer}}":     "did you mean up_to",
		"links: {/w/b: {up_to: viewer}}":                  "parent is missing",
		"links: {/w/b: {parent: /w/a, up_to: viewr}}":     "{5 37} the file has no role viewr",
		"links: {/w/b: {parent: /w/a, up_to: read}}":      "up_to takes a role",
		"links: {/w/b: {parent: /w/a, holders_of: pas}}":  "{5 42} the file has no permission pas",
		"links: {/w/a/b: {parent: /w/a, up_to: viewer}}":  "/w/a/b is below /w/a by path",

		"links: {/w/b: [/w/a, {parent: /w/a, until: 2099-01-01}]}":                                "listed twice",
		"links: {/w/b: {parent: /w/a, up_to: r@/w/c}}\nscopes: {/w/c: {roles: {r: [read]}}}":      "cannot limit a link from /w/b",
		"tests: [{who: anna, may: read, on: /x, parents: [{/x: {parent: /w/a, up_to: viewer}}]}]": "the parents of a request have no limits",
		"tests: [{links: {/x: {parent: /w/a, holders_of: pas}}, then: anna may not read on /x}]":  "no permission pas",
	} {
		if got := fmt.Sprint(judge(withLimits + text)); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
	requiring := strings.Replace(withLimits, "pass: }", "pass: {requires: [read]}}", 1) + "links: {/w/b: {parent: /w/a, holders_of: pass}}"
	if got := fmt.Sprint(judge(requiring)); !strings.Contains(got, "{5 24} ") || !strings.Contains(got, "requirement") {
		t.Errorf("a pass with requirements: %s", got)
	}
}

func TestFailuresNameLimits(t *testing.T) {
	f, wrong := read("f", []byte(withLimits+`links: {/w/b: {parent: /w/a, holders_of: pass}}
tests:
  - {exactly: anna, may: edit, on: /w/b}
  - ben may read on /w/b
  - links: {/c: {parent: /w/b, up_to: viewer}, /d: {parent: /w/a, until: 2001-01-01}}
    then: [anna may read on /c, anna may edit on /c, anna may not read on /d]`))
	var got []string
	for s := range f.surprises(newModel(f, time.Now()), time.Now()) {
		got = append(got, s.why)
	}
	if len(wrong) > 0 || !slices.Equal(got, []string{
		"ben has it on /w/a, but the link from /w/b to /w/a is only for those who have pass on /w/b",
		"anna has it on /w/a, but the link from /c to /w/b passes on at most role viewer, which lacks edit",
	}) {
		t.Errorf("%v: %q", wrong, got)
	}
}

func TestExportLimitedLinks(t *testing.T) {
	e := NewExport("/w")
	e.Add(&changesv1.ExportResponse{Definitions: &changesv1.Definitions{
		Permissions: []*permissionsv1.CreatePermissionRequest{{Name: "pass"}, {Name: "unused"}},
		Roles:       []*permissionsv1.CreateRoleRequest{{Name: "null"}},
		Links:       []*permissionsv1.Link{{ResourceUri: "/w/a", ParentUri: "/y"}, {ResourceUri: "/w/b", ParentUri: "/x"}},
		LimitedLinks: []*permissionsv1.Link{
			{ResourceUri: "/w/a", ParentUri: "/x", HoldersOf: new("pass"), UpTo: new("null")},
			{ResourceUri: "/w/c", ParentUri: "/x", Until: &timestamppb.Timestamp{Seconds: 4102444800}},
		},
	}})
	var got bytes.Buffer
	if _, err := e.Write(&got); err != nil {
		t.Fatal(err)
	}
	const want = `
permissions:
  pass:

roles:
  "null": []

links:
  /w/a:
    - {parent: /x, holders_of: pass, up_to: "null"}
    - /y
  /w/b: /x
  /w/c: {parent: /x, until: 2100-01-01T00:00:00Z}
`
	if wrong := judge(got.String()); !strings.HasSuffix(got.String(), want) || len(wrong) > 0 {
		t.Errorf("%v\n%s", wrong, got.String())
	}
}
