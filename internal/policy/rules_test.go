package policy

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/scripts/framework/testsize"
)

const tracker = `
owns: [permissions, roles, /ws]
permissions:
  edit: {requires: read}
  read: {requires: [visible]}
  insights: {requires: [{permission: plan, on: /ws/*}]}
  visible: {reserved: true}
  plan: {reserved: true}
roles: {member: [read, edit, insights], open: [visible]}
everyone: {/ws: open, /ws/1: []}
grants: {/ws/1: {anna: member}}
`

// says runs diff or apply, and looks for texts in all that it prints.
func (s testProject) says(command, text string, flags []string, want ...string) string {
	s.Helper()
	stdout, stderr, err := s.run(command, text, flags...)
	all := fmt.Sprint(stdout, stderr, err)
	for _, part := range want {
		if !strings.Contains(all, part) {
			s.Errorf("%s does not say %q:\n%s", command, part, all)
		}
	}
	return all
}

func TestRulesInFiles(t *testing.T) {
	t.Parallel()
	s, prune := newSession(t).in(t, "tracker"), []string{"--prune"}
	const matches = "matches the file"
	if all := s.says("apply", tracker, nil, "+ permission insights requires plan on /ws/*\n", "+ permission plan is reserved\n",
		"applied"); strings.Contains(all, "warning") {
		t.Error(all)
	}
	s.change(`'grant': {'everyone': true, 'resource_uri': '/ws/1', 'permissions': ['plan']}`,
		`'create_permission': {'name': 'export'}`, `'stop_on_resource': {'everyone': true, 'resource_uri': '/ws/1', 'permissions': ['export']}`,
		`'stop_on_resource': {'principal_id': 'ben', 'resource_uri': '/ws/1'}`)
	s.says("diff", tracker, prune, "permission plan on /ws/1, because the file never grants", "permission export, because a stop on /ws/1 names it")
	billed := tracker + "managed_elsewhere: {permission: [plan, export]}\n"
	s.says("diff", billed, nil, matches)
	s.says("diff", billed, prune, matches)

	// A file from before the rules changes nothing, but does not match.
	old := `{owns: [permissions, roles, /ws], permissions: {edit: , read: , insights: , visible: }, roles: {member: [read, edit, insights], open: [visible]},
  everyone: {/ws: open}, grants: {/ws/1: {anna: member}}, managed_elsewhere: {permission: [plan, export]}}`
	s.says("apply", old, prune, "keeps requirements or reservations that the file omits", "edit requires read, which the file omits")
	if !s.allows("anna", "insights", "/ws/1/a") {
		t.Error("the plan is gone")
	}

	s.says("diff", strings.Replace(billed, "edit: {requires: read}", "edit: {requires: []}", 1), nil, "- permission edit requires read (lifts a restriction)")
	s.says("apply", strings.Replace(billed, "edit: {requires: read}", "edit: {requires: []}", 1), []string{"--max-deletions", "0"}, "1 requirement")
	s.says("diff", billed+"closed: /ws/1", nil, "closing /ws/1 cuts off visible, which is granted on /ws and which read requires")
	s.says("diff", "{owns: /ws/1, closed: /ws/1/a, grants: {/ws/1/a: {anna: member}}}", nil, "closing /ws/1/a cuts off visible")
	s.says("apply", "{scopes: {/ws/1: {roles: {custom: [plan]}}}}", nil, "1:36: plan is reserved")

	// A file that mentions them manages them, also as a saved plan.
	managed, plan := strings.Replace(tracker, "/ws/1: []", "/ws/2: {permission: plan}", 1)+"stops: [{principal: anna, on: /ws/1, permissions: edit}]", s.dir+"/plan"
	s.says("diff", managed, []string{"--prune", "--out", plan}, "- everyone: permission plan on /ws/1", "+ stop anna on /ws/1 for edit",
		"- stop ben on /ws/1 (lifts a restriction)", "- permission export")
	if stdout, stderr, err := s.remit("apply", plan); err != nil {
		t.Fatal(stdout, stderr, err)
	}
	s.says("diff", managed, prune, matches)
	if s.allows("anna", "insights", "/ws/1") || s.allows("anna", "edit", "/ws/1") || !s.allows("anna", "read", "/ws/1") {
		t.Error("the plan was not applied")
	}

	// The requirement turns around, and then all permissions go.
	s.says("apply", "permissions: {edit: {requires: []}, read: {requires: edit}, visible: {reserved: false}, plan: {reserved: false}}", nil, "applied")
	s.says("apply", "{owns: [permissions, /ws], stops: []}", prune, "- permission visible", "applied")
}

func TestPruneKeepsReservedPermissions(t *testing.T) {
	t.Parallel()
	s := newSession(t).in(t, "billing")
	s.apply(`{owns: /ws, permissions: {read: {requires: member}, member: , old: , plan: {reserved: true, requires: paid}, paid: },
  everyone: {/ws/1: [{permission: plan}, {permission: paid}]}}`)
	s.says("apply", "{owns: [permissions, /other], permissions: {read: }}", []string{"--prune"}, "permission plan, because it is reserved",
		"permission paid, because another permission requires it", "permission member, because another permission requires it")
	s.says("apply", "{owns: [permissions, /other], permissions: {read: }, managed_elsewhere: {permission: [plan, paid, member]}}", []string{"--prune"},
		"- permission old", "1 change")
	if !s.allows("anna", "plan", "/ws/1") {
		t.Error("the plan is gone")
	}
}

func TestTooManyRequirements(t *testing.T) {
	text := "permissions:\n  p0:\n"
	for i := range 17 {
		text += fmt.Sprintf("  p%d: {requires: p%d}\n", i+1, i)
	}
	if wrong := judge(text); len(wrong) != 1 || wrong[0].at.line != 19 || !strings.Contains(wrong[0].text, "more than 16 requirements") {
		t.Error(wrong)
	}
}

func TestFailuresNameRules(t *testing.T) {
	s := &session{T: t, dir: t.TempDir()}
	stdout, _, err := s.remit("test", "-f", s.write(tracker+`tests:
  - anna may edit on /ws/1/a
  - anna may insights on /ws/1/a
  - {given: {/other: {anna: member}}, then: anna may insights on /other}
  - {stops: {everyone: true, on: /ws/1, permissions: read}, then: [anna may read on /ws/1/a, anna may edit on /ws/1/a]}
  - {stops: {principal: anna, on: /ws/1/b}, then: [anna may read on /ws/1/a, anna may read on /ws/1/b]}
`))
	for _, want := range []string{
		"anna was granted it, but insights requires plan on /ws/*, and anna does not have it on any resource",
		"insights requires plan on /ws/*, and no path on or above /other matches that",
		"read on /ws/1/a: anna is denied by the stop of everyone on /ws/1 for read",
		"edit requires read, and anna is denied by the stop of everyone on /ws/1 for read",
		"anna is denied by the stop of anna on /ws/1/b\n",
	} {
		if !strings.Contains(stdout, want) || strings.Count(stdout, "\n") != 5 || !errors.Is(err, cli.ErrDiffers) {
			t.Errorf("want %q, got %v:\n%s", want, err, stdout)
		}
	}
}

// A file that takes several calls swaps its requirements between them. It is not parallel, because the other tests could starve its
// largest write until that times out.
func TestRulesInSeveralCalls_Long(t *testing.T) {
	testsize.Slow(t)
	s := newSession(t).in(t, "large")
	s.apply("{owns: /a, permissions: {a: {requires: [b, old]}, b: , old: }, grants: {/a: {anna: {permission: a}}}}")
	var text strings.Builder
	text.WriteString("owns: [permissions, /a]\npermissions: {a: {requires: []}, b: {requires: a}}\ngrants:\n  /a:\n    anna: {permission: b}\n")
	for i := range maxChanges {
		fmt.Fprintf(&text, "    u%d: {permission: a}\n", i)
	}
	s.apply(text.String(), "--prune")
	s.says("diff", text.String(), []string{"--prune"}, "matches the file")
	if s.allows("anna", "b", "/a") || !s.allows("u1", "a", "/a") {
		t.Error("the requirements were not swapped")
	}
}
