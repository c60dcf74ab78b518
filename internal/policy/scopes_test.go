package policy

import (
	"fmt"
	"strings"
	"testing"
)

const standardRoles = `
owns: [permissions, roles, groups, {exactly: /}]
permissions: {read: , write: }
roles: {reader: [read], writer: [write]}
groups: {support: [sam]}
grants: {/: {group:support: reader}}
`

// tenantFile has the same short names for each tenant.
func tenantFile(tenant string) string {
	return strings.ReplaceAll(`
owns: /ws/N
scopes:
  /ws/N:
    roles: {reviewer: {includes: reader}, payer: {permissions: [write], if: amount <= 5}}
    groups: {eng: [annaN, group:support]}
  /ws/N/lab:
    roles: {lead: {includes: [reviewer@/ws/N, writer]}}
    groups: {all: [group:eng@/ws/N]}
grants:
  /ws/N: {group:eng@/ws/N: reviewer@/ws/N}
  /ws/N/lab: {group:all@/ws/N/lab: lead@/ws/N/lab}
`, "N", tenant)
}

func (s testProject) matches(texts ...string) {
	s.Helper()
	for _, text := range texts {
		if stdout, stderr, err := s.run("diff", text, "--prune"); err != nil || stderr != "" {
			s.Errorf("%s\n%s%s%v", text, stdout, stderr, err)
		}
	}
}

// reports checks what a command says on standard error.
func (s testProject) reports(want, command, text string, flags ...string) {
	s.Helper()
	if _, stderr, err := s.run(command, text, flags...); !strings.Contains(fmt.Sprint(stderr, err), want) {
		s.Errorf("%s\n%s%v\nwant %s", text, stderr, err, want)
	}
}

func TestFilesPruneOnlyTheirOwnScopes(t *testing.T) {
	t.Parallel()
	s := newSession(t).in(t, "p")
	one, ten := tenantFile("1"), tenantFile("10")
	for _, text := range []string{standardRoles, one, ten} {
		s.apply(text, "--prune")
	}
	s.matches(standardRoles, one, ten)
	if !s.allows("anna1", "write", "/ws/1/lab") || s.allows("anna1", "read", "/ws/10") {
		t.Error("the tenants have the wrong access")
	}

	for change, line := range map[string]string{
		"'create_scoped_role': {'scope': '/ws/1/x', 'name': 'extra'}":                        "- role extra@/ws/1/x",
		"'create_scoped_group': {'scope': '/ws/1', 'name': 'group:extra'}":                   "- group:extra@/ws/1",
		"'create_role': {'name': 'reviewer@/ws/1', 'included_roles': {}}":                    "~ role reviewer@/ws/1: + role reader",
		"'create_scoped_group': {'scope': '/ws/1', 'name': 'group:eng', 'description': 'x'}": "~ group:eng@/ws/1: description",
		"'set_role_conditions': {'role': 'payer@/ws/1', 'always': true}":                     "~ role payer@/ws/1: + if 'amount <= 5'",
		joining("eve", "eng@/ws/1"): "- eve in group:eng@/ws/1",
	} {
		s.change(change)
		s.matches(standardRoles, ten)
		s.converges(one, line)
	}

	// A file from before scopes deletes none.
	const unscoped = "owns: [roles, groups, /ws/1]\nroles: {reader: [read], writer: [write]}\ngroups: {support: {}}\n"
	s.says("diff", unscoped, []string{"--prune"}, "because the file has no scopes section")
	stdout, stderr, _ := s.run("diff", unscoped+"managed_elsewhere: scopes", "--prune")
	if strings.Contains(stdout, "- role") || strings.Contains(stdout, "- group:eng@/ws/1\n") || stdout == "" {
		t.Errorf("%s%s", stdout, stderr)
	}
	if stdout, _, _ := s.run("diff", "owns: {exactly: /ws/1}\nscopes: {}", "--prune"); !strings.Contains(stdout, "- role reviewer@/ws/1\n") || strings.Contains(stdout, "- role lead") {
		t.Errorf("exactly: %s", stdout)
	}

	// A saved plan has scoped changes too, and counts what they take along.
	plan := s.save("owns: /ws/1\nscopes: {/ws/1: {roles: {new: }}}")
	if _, _, err := s.remit("apply", plan, "--max-deletions", "9"); err == nil || !strings.HasSuffix(err.Error(), "2 grants, 3 memberships, 3 roles, 2 groups") {
		t.Error(err)
	}
	if _, stderr, err := s.remit("apply", plan, "--max-deletions", "10"); err != nil {
		t.Error(stderr, err)
	}
	s.converges("owns: /ws/1\nscopes: {}", "- role new@/ws/1")
	s.matches(standardRoles, ten)
}

func TestScopedStrayGroup(t *testing.T) {
	t.Parallel()
	s := newSession(t).in(t, "p")
	s.apply(standardRoles)
	s.apply(tenantFile("1"))
	s.converges("owns: /ws/1\nscopes: {}\ngrants: {/ws/1: {group:eng@/ws/1: writer}}", "- group:eng@/ws/1, but not its grants")
	if s.allows("anna1", "write", "/ws/1") {
		t.Error("a former member has the group's grant")
	}
}

func TestScopesInStages(t *testing.T) {
	t.Parallel()
	s := newSession(t).in(t, "p")
	s.apply(standardRoles)
	s.apply(tenantFile("1"))
	s.apply("permissions: {" + strings.Join(words.permissions, ": , ") + ": }")
	s.applyInSteps(strings.NewReplacer("includes: reader", "includes: writer", "payer", "spender", "eng", "ops").Replace(tenantFile("1")))
}

// Until a project uses scopes, full names are plain text. After that, the rules hold for files without scopes too.
func TestNamesThatLookScoped(t *testing.T) {
	t.Parallel()
	s := newSession(t).in(t, "p")
	const old = "owns: [roles, groups, /]\nroles: {r@/a: }\ngroups: {g@/a: [anna]}\ngrants: {/b: {group:g@/a: r@/a}}"
	s.apply(old)
	s.matches(old)
	s.reports("rights.yaml:1:23: project p has an unscoped role named r@/a, so it cannot use scopes", "apply", "scopes: {/a: {roles: {r: }}}")
	s.reports("cannot start to use scopes", "apply", "scopes: {/c: {roles: {r: }}}")
	s.converges("owns: [roles, groups, /]", "- role r@/a")

	s.apply("scopes: {/c: {groups: {first: }}}")
	s.converges("owns: /c\nscopes: {}", "- group:first@/c")
	s.reports("rights.yaml:4:27: role r@/a cannot be granted on /b", "apply", old)
	s.reports("rights.yaml:3:15: warning: group:g is not the scoped group of that name: to grant to that one, write group:g@/a", "diff",
		"owns: /a\nscopes: {/a: {groups: {g: }, roles: {r: }}}\ngrants: {/a: {group:g: r@/a}}")
}

func TestNotesAboutIncludedRoles(t *testing.T) {
	t.Parallel()
	s := newSession(t).in(t, "p")
	s.apply(standardRoles)
	s.apply(tenantFile("1"))
	s.apply(tenantFile("2"))
	wider, without := strings.Replace(standardRoles, "reader: [read]", "reader: [read, write]", 1), strings.Replace(standardRoles, ", writer: [write]", "", 1)
	s.reports("note: role reader is included by 4 roles outside the file, such as lead@/ws/1/lab: the change applies to them too\n", "diff", wider)
	s.reports("note: role writer is included by 2 roles outside the file, such as lead@/ws/1/lab: they lose the permissions", "diff", without, "--prune")

	for first := 0; first < 1000; first += 200 { // with the race detector, one write of them all can time out
		var many strings.Builder
		many.WriteString("scopes:\n")
		for i := range 200 {
			fmt.Fprintf(&many, "  /a/%d: {roles: {r: {includes: reader}}}\n", first+i)
		}
		s.apply(many.String(), "-o", "json")
	}
	s.reports("note: role reader is included by at least 1000 roles outside the file", "diff", wider)
	s.reports("note: role writer may be included by roles that were not read", "diff", without, "--prune")
}
