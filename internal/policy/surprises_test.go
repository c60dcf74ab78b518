package policy

import (
	"fmt"
	"strings"
	"testing"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/scripts/framework/testsize"
)

func TestSeveralNamesInOneScalar(t *testing.T) {
	for text, doubts := range map[string]int{
		"groups:\n  g: anna, ben":                      1,
		"groups:\n  g:\n    members: Anna, Ben":        1,
		"groups:\n  g:\n    anna\n    ben":             1,
		"groups:\n  g:\n    - anna\n      - ben":       1,
		"groups:\n  g:\n    - anna; ben":               1,
		"groups:\n  g:\n    -\u00a0anna":               1,
		`{"groups": {"g": "Anna, Ben"}}`:               1,
		"groups:\n  a, b: []":                          1,
		"owns: /\ngrants:\n  /a:\n    anna, ben: r":    1,
		"owns: /\ngrants:\n  /a, /b:\n    anna: r":     1,
		"owns: /a, /b":                                 1,
		"owns: /\nclosed: /a /b":                       1,
		"tests:\n- who: a, b\n  may not: p\n  on: /a":  1,
		"groups:\n  g: anna":                           0,
		"groups:\n  g: CN=anna, OU=eng":                0,
		"groups:\n  g: [Anna Berg, 'Berg, Anna']":      0,
		"owns: /\ngrants:\n  /a:\n    'Berg, Anna': r": 0,
		"permissions:\n  p: Reads, and writes":         0,
		"roles:\n  r:\n    if: region in eu, us":       0,
	} {
		f, wrong := read("f", []byte(text))
		if open := f.openDoubts(&project{}); len(wrong) > 0 || len(open) != doubts {
			t.Errorf("%q: mistakes %v, warnings %v", text, wrong, open)
		}
	}
}

func TestRestrictionWithDoubtfulNameIsRejected(t *testing.T) {
	t.Parallel()
	s := newSession(t).in(t, "doubts")
	for text, isRejected := range map[string]bool{
		"closed: /a, /b":                             true,
		"closed: ['/c, /d']":                         false,
		"stops:\n- principal: anna, ben\n  on: /a":   true,
		"stops:\n- principal: anna\n  on: /a, /b":    true,
		"stops: [{principal: everyone, on: /a}]":     true,
		"stops: [{principal: 'Berg, Anna', on: /a}]": false,
		"stops: [{everyone: true, on: /frozen}]":     false,
	} {
		path := s.write("owns: /\n" + text)
		for _, command := range [][]string{{"test", "-f", path}, {"apply", "-f", path, "--project", s.project}} {
			if _, stderr, err := s.remit(command...); (err != nil) != isRejected {
				t.Errorf("%s of %q: %s%v", command[0], text, stderr, err)
			}
		}
	}
}

func TestCauseIsNamed(t *testing.T) {
	for text, want := range map[string]string{
		"owns: /\ngrants:\n  /a:\n    x:\n      role: a, b":       "write multiple roles as a list",
		"owns: /\ngrants: {/a: {x: {role: reader, writer}}}":      "a comma ends the preceding value",
		"roles: {r: {if: region = eu or us}}":                     "use a list",
		"roles: {r: {if: a = 1 or a = 2}}":                        `contains "or"`,
		"groups:\n  g:\n  - member: a\n    until: -":              "quote a -",
		"groups: {g: [{member: a, until: }]}":                     "but found nothing", // as a template leaves it if a variable is not set
		"permissions:\n  doc.read:\u00a0Read\n  doc.write: Write": "f:2:12: this line contains a no-break space (U+00A0): use a normal space",
		"permissions:\n  doc.read:\u00a0Read":                     "f:2:12: this line contains a no-break space",
		"permissions:\n\u00a0\u00a0doc.read: Read":                "f:2:1: this line contains a no-break space",
		"permissions:\n\u3000doc.read: Read":                      "f:2:1: this line contains a special space (U+3000)",
		"\u200broles: {}":                                         "f:1:1: this line contains an invisible character (U+200B): remove it",
		"permissions:\n  a: Re\x1bad":                             "f:2:8: this line contains a control character (U+001B)",
	} {
		if wrong := judge(text); len(wrong) == 0 || !strings.Contains(where("f", wrong[0].at)+": "+wrong[0].text, want) {
			t.Errorf("%q: %v, want %s", text, wrong, want)
		}
	}
}

func TestNoExpiry(t *testing.T) {
	for _, never := range []string{"never", "null", "NULL", "~", `"-"`, "9999-12-31", "9999-12-31T23:59:59.999999Z"} {
		f, wrong := read("f", fmt.Appendf(nil, "owns: /\ngroups: {g: [{member: a, until: %s}]}\ngrants: {/a: {b: {role: r, until: %[1]s}}}", never))
		if len(wrong) > 0 || !f.groups[0].members[0].until.IsZero() || !f.grants[0].rights[0].until.IsZero() {
			t.Errorf("%s: %+v, %v", never, f, wrong)
		}
	}
}

func TestOtherKindsOfFiles(t *testing.T) {
	for text, want := range map[string]string{
		"apiVersion: rbac.authorization.k8s.io/v1\nkind: Role\n---\nkind: RoleBinding": "Kubernetes RBAC",
		`{"apiVersion": "rbac.authorization.k8s.io/v1", "kind": "Role"}`:               "Kubernetes RBAC",
		"apiVersion: v1\nitems:\n- apiVersion: rbac.authorization.k8s.io/v1":           "Kubernetes RBAC",
		"{\n  \"realm\" : \"acme\",\n  \"roles\" : {}\n}":                              "Keycloak",
		"[request_definition]\nr = sub, obj, act":                                      "Casbin model",
		"p, alice, data1, read\ng, bob, admin":                                         "Casbin policy",
		"name: s\nmodel_file: ./model.fga\ntests: []":                                  "OpenFGA",
		"model\n  schema 1.1\ntype user":                                               "OpenFGA",
		"schema: |-\n  definition user {}\nrelationships: ''":                          "SpiceDB",
		`[{"user": "anna", "role": "r"}]`:                                              "JSON objects",
		"user,role,resource\ngroup:a,r,/a":                                             "a table",
		"user\trole\r\nanna\tr":                                                        "a table",
		`{"Version": "2012-10-17", "Statement": [{"Effect": "Allow"}]}`:                "AWS IAM",
		"realm: acme\nroles: {}":                                                       "Keycloak",
		`{"name": "admin", "clientRole": false}`:                                       "Keycloak",
		"permissions: {a: }\nmodel: x":                                                 "",
		"roles:\n  realm: a, b":                                                        "",
		"# a, b\nrolls: {}":                                                            "",
	} {
		if what, _ := otherKind(text); !strings.Contains(what, want) || want == "" && what != "" {
			t.Errorf("%q is %q, want %q", text, what, want)
		}
	}
}

func TestMistakesAreBounded_Long(t *testing.T) {
	testsize.Slow(t)
	many := func(item string) string { return strings.Repeat(item, 256<<10/len(item)) }
	for _, text := range []string{
		"closed: [" + many("a,") + "]", "[" + many("a,") + "]", "permissions: {" + many("a,") + "}", "x: [" + many("[],") + "]",
		"closed:\n" + many("- a\n"), many("["), "project: [" + many("a") + "]\nroles: " + many("b"),
	} {
		_, wrong := read("f", []byte(text))
		if len(wrong) == 0 || len(wrong) > maxMistakes {
			t.Errorf("%.20q: %d mistakes", text, len(wrong))
		}
		for _, m := range wrong {
			if len(m.text) > maxMessage {
				t.Errorf("%.20q: a message of %d bytes", text, len(m.text))
			}
		}
	}
}

func TestAppliedFileIsSettled(t *testing.T) {
	t.Parallel()
	s := newSession(t)
	path := s.write(`owns: /w
roles:
  r:
    if: region = "eu or us" and amount <= 5
groups:
  g:
    - Berg, Anna
    - {member: ben, until: 2099-01-05T17:00:00.123456789Z}
grants: {/w: {carl: {role: r, until: "2099-01-05T17:00:00.999999+01:00"}}}
`)
	stdout, stderr, err := s.remit("apply", "-f", path)
	if err != nil || strings.Count(stderr, "warning") != 1 || !strings.Contains(stdout, `+ if 'amount <= 5', + if 'region = "eu or us"'`) {
		t.Fatal(stdout, stderr, err)
	}
	if stdout, stderr, err := s.remit("diff", "-f", path); stdout != unchanged || stderr != "" || err != nil {
		t.Error(stdout, stderr, err)
	}
	_, _, err = s.remit("diff", "-f", s.write("p, alice, data1, read\n"))
	if failed, ok := err.(*cli.Failure); !ok || !strings.HasSuffix(failed.Message, "is a Casbin policy, not a policy file") {
		t.Error(err)
	}
}
