package role_test

import (
	"strings"
	"testing"

	"github.com/remit-io/remit/internal/testing/clitest"
)

func TestConditionsWithAnd(t *testing.T) {
	t.Parallel()
	clitest.StartNode(t)
	has := func(got clitest.Outcome, want ...string) {
		t.Helper()
		_, conditions, _ := strings.Cut(got.Stdout, "Conditions:")
		conditions, _, _ = strings.Cut(conditions, "Project:")
		if strings.TrimSpace(conditions) != strings.Join(want, "\n              ") {
			t.Errorf("%+v, want %q", got, want)
		}
	}
	has(clitest.Remit(t, "role", "create", "r", "--if", "region = eu and amount <= 5"), "region = eu", "amount <= 5")
	has(clitest.Remit(t, "role", "update", "r", "--remove-if", "amount<=5 AND region=eu", "--add-if", `a = 1 && q = "x and y = z"`), "a = 1", `q = "x and y = z"`)
	if got := clitest.Remit(t, "role", "update", "r", "--add-if", "a = 1 or a = 2"); got.Code != 2 || !strings.Contains(got.Stderr, "create a role for each") {
		t.Errorf("%+v", got)
	}

	// An export keeps the text, and a file without the quotes says what it changes.
	exported := clitest.Remit(t, "export", "--format", "yaml").Stdout
	if got := clitest.Remit(t, "diff", "-f", clitest.Saved(t, "a.yaml", exported)); got.Code != 0 || got.Stderr != "" {
		t.Errorf("%s%+v", exported, got)
	}
	got := clitest.Remit(t, "diff", "-f", clitest.Saved(t, "a.yaml", "roles: {r: {if: [a = 1, q = x and y = z]}}"))
	if got.Code != 1 || !strings.Contains(got.Stderr, `replaced by 2 conditions: to keep it, write "q = \"x and y = z\""`) {
		t.Errorf("%+v", got)
	}
	has(clitest.Remit(t, "role", "update", "r", "--remove-if", "q = x and y = z"), "a = 1")
}

func TestIncludedConditions(t *testing.T) {
	t.Parallel()
	clitest.StartNode(t)
	says := func(want string, args ...string) {
		t.Helper()
		if got := clitest.Remit(t, args...); !strings.Contains(got.Stdout+got.Stderr, want) {
			t.Errorf("%q: %+v, want %q", args, got, want)
		}
	}
	clitest.Remit(t, "apply", "-f", clitest.Saved(t, "a.yaml", "owns: /d\npermissions: {read: , edit: }\nroles: {own: [read, edit], member: {includes: own}}"))
	// The included role gets conditions, and the other keeps one of its permissions without them.
	file := clitest.Saved(t, "b.yaml", `owns: /d
permissions: {read: , edit: }
roles: {own: {permissions: [read, edit], if: author is principal and size < $quota}, member: {includes: own, permissions: [read]}}
grants: {/d: {anna: member, ben: member, bot: member}}
`)
	says("~ role member: + read", "apply", "-f", file, "--yes")
	for _, path := range []string{file, clitest.Saved(t, "c.yaml", clitest.Remit(t, "export", "--format", "yaml").Stdout)} {
		if got := clitest.Remit(t, "diff", "-f", path); got.Code != 0 {
			t.Errorf("%+v", got)
		}
	}
	says("allowed", "check", "ben", "read", "--on", "/d")
	says("no value for quota", "check", "ben", "edit", "--on", "/d", "--value", "size=1", "--details")
	who := clitest.Remit(t, "who", "edit", "--on", "/d", "--value", "author=anna", "--value", "size=1", "--value", "quota=2").Stdout
	if !strings.Contains(who, "anna") || strings.Contains(who, "ben") {
		t.Error(who)
	}
	says("Conditional", "role", "update", "member", "--description", "changed")
	says("denied", "check", "ben", "edit", "--on", "/d")
	clitest.Remit(t, "role", "update", "member", "--add-permission", "edit")
	says("allowed", "check", "ben", "edit", "--on", "/d")
	says("did you mean 'author is principal'?", "role", "create", "old", "--if", "author = $principal")
	says("literal text", "diff", "-f", clitest.Saved(t, "d.yaml", "roles: {old: {if: author = $principal}}"))
	says("bot has it through role member (includes own)", "test", "-f", clitest.Saved(t, "e.yaml", `owns: /d
permissions: {edit: }
roles: {own: {permissions: [edit], if: author is principal}, member: {includes: own}}
grants: {/d: {anna: member, bot: member}}
tests: [{who: anna, may not: edit, on: /d, as: bot, values: {author: anna}}]
`))
}
