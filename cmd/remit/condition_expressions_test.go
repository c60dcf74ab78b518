package main

import (
	"strings"
	"testing"
)

func TestConditionsWithAnd(t *testing.T) {
	t.Parallel()
	startNode(t)
	has := func(got outcome, want ...string) {
		t.Helper()
		_, conditions, _ := strings.Cut(got.stdout, "Conditions:")
		conditions, _, _ = strings.Cut(conditions, "Project:")
		if strings.TrimSpace(conditions) != strings.Join(want, "\n              ") {
			t.Errorf("%+v, want %q", got, want)
		}
	}
	has(remit(t, "role", "create", "r", "--if", "region = eu and amount <= 5"), "region = eu", "amount <= 5")
	has(remit(t, "role", "update", "r", "--remove-if", "amount<=5 AND region=eu", "--add-if", `a = 1 && q = "x and y = z"`), "a = 1", "q = x and y = z")
	if got := remit(t, "role", "update", "r", "--add-if", "a = 1 or a = 2"); got.code != 2 || !strings.Contains(got.stderr, "create a role for each") {
		t.Errorf("%+v", got)
	}

	// An export keeps the text, and a file without the quotes says what it changes.
	exported := remit(t, "export", "--format", "yaml").stdout
	if got := remit(t, "diff", "-f", saved(t, "a.yaml", exported)); got.code != 0 || got.stderr != "" {
		t.Errorf("%s%+v", exported, got)
	}
	got := remit(t, "diff", "-f", saved(t, "a.yaml", "roles: {r: {if: [a = 1, q = x and y = z]}}"))
	if got.code != 1 || !strings.Contains(got.stderr, `replaced by 2 conditions: to keep it, write "q = \"x and y = z\""`) {
		t.Errorf("%+v", got)
	}
	has(remit(t, "role", "update", "r", "--remove-if", "q = x and y = z"), "a = 1")
}

func TestIncludedConditions(t *testing.T) {
	t.Parallel()
	startNode(t)
	says := func(want string, args ...string) {
		t.Helper()
		if got := remit(t, args...); !strings.Contains(got.stdout+got.stderr, want) {
			t.Errorf("%q: %+v, want %q", args, got, want)
		}
	}
	remit(t, "apply", "-f", saved(t, "a.yaml", "owns: /d\npermissions: {read: , edit: }\nroles: {own: [read, edit], member: {includes: own}}"))
	// The included role gets conditions, and the other keeps one of its permissions without them.
	file := saved(t, "b.yaml", `owns: /d
permissions: {read: , edit: }
roles: {own: {permissions: [read, edit], if: author is principal and size < $quota}, member: {includes: own, permissions: [read]}}
grants: {/d: {anna: member, ben: member, bot: member}}
`)
	says("~ role member: + read", "apply", "-f", file, "--yes")
	for _, path := range []string{file, saved(t, "c.yaml", remit(t, "export", "--format", "yaml").stdout)} {
		if got := remit(t, "diff", "-f", path); got.code != 0 {
			t.Errorf("%+v", got)
		}
	}
	says("allowed", "check", "ben", "read", "--on", "/d")
	says("quota is missing", "check", "ben", "edit", "--on", "/d", "--value", "size=1", "--explain")
	who := remit(t, "who", "edit", "--on", "/d", "--value", "author=anna", "--value", "size=1", "--value", "quota=2").stdout
	if !strings.Contains(who, "anna") || strings.Contains(who, "ben") {
		t.Error(who)
	}
	says("Conditional", "role", "update", "member", "--description", "changed")
	says("denied", "check", "ben", "edit", "--on", "/d")
	remit(t, "role", "update", "member", "--add-permission", "edit")
	says("allowed", "check", "ben", "edit", "--on", "/d")
	says("did you mean 'author is principal'?", "role", "create", "old", "--if", "author = $principal")
	says("literal text", "diff", "-f", saved(t, "d.yaml", "roles: {old: {if: author = $principal}}"))
	says("bot has it through role member (includes own)", "test", "-f", saved(t, "e.yaml", `owns: /d
permissions: {edit: }
roles: {own: {permissions: [edit], if: author is principal}, member: {includes: own}}
grants: {/d: {anna: member, bot: member}}
tests: [{who: anna, may not: edit, on: /d, as: bot, values: {author: anna}}]
`))
}

func TestImportOfCaveats(t *testing.T) {
	t.Parallel()
	startNode(t)
	store := saved(t, "store.yaml", `schema: |
  caveat limited(amount int, most int) { amount < most }
  definition user {}
  definition account { relation pay: user with limited }
relationships: |
  account:1#pay@user:anna[limited:{"most": 500}]
assertions:
  assertTrue: ['account:1#pay@user:anna with {"amount": 499}']
  assertFalse: ['account:1#pay@user:anna with {"amount": 500, "most": 900}']
`)
	file := store + ".out.yaml"
	for _, args := range [][]string{{"import", store}, {"import", store}, {"import", store, "--out", file}, {"diff", "-f", file}} {
		if got := remit(t, args...); got.code != 0 {
			t.Fatalf("%q: %+v", args, got)
		}
	}
	if got := remit(t, "test", "-f", file); !strings.Contains(got.stdout, "2 assertions passed") {
		t.Errorf("%+v", got)
	}
	for code, amount := range []string{"amount=499", "amount=500"} {
		if got := remit(t, "check", "user:anna", "account.pay", "--on", "/account/1", "--value", amount); got.code != code {
			t.Errorf("%s: %+v", amount, got)
		}
	}
}
