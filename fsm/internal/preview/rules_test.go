package preview_test

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/fsm/internal/base"
	. "github.com/remit-io/remit/fsm/internal/fsmtest"
	"github.com/remit-io/remit/fsm/internal/preview"
	"github.com/remit-io/remit/fsm/internal/project"
)

// A tracker is the project of an issue tracker, which tests change with one line per command.
type tracker struct {
	*Machine
	ids map[string]ID
}

func newTracker(t testing.TB, lines string) *tracker {
	m := &tracker{NewMachine(t), map[string]ID{}}
	for i, name := range []string{"read", "edit", "visible", "insights", "plan", "gate"} {
		m.ids[name] = ID{1, byte(i)}
		m.Must(&fsm.PutPermission{Scope: m.Scope, ID: m.ids[name], Name: name})
	}
	for i, role := range [][]string{
		{"Member", "read edit insights"}, {"Public", "visible", "confidential = false"}, {"Reporter", "visible", "reporter is principal"},
		{"Secret", "read", "confidential = true"}, {"Small", "edit", "size <= 5"}, {"Large", "read", "size > 5"}, {"Some", "read", "size >= 5"},
	} {
		m.ids[role[0]] = ID{2, byte(i)}
		permissions, _ := m.items(strings.Fields(role[1]))
		m.Must(&fsm.PutRole{Scope: m.Scope, ID: m.ids[role[0]], Name: role[0], Permissions: permissions})
		if len(role) > 2 {
			m.Must(&fsm.SetConditions{Scope: m.Scope, Role: m.ids[role[0]], Conditions: role[2:]})
		}
	}
	m.Must(&fsm.PutGroup{Scope: m.Scope, Name: "group:team"}, &fsm.PutGroup{Scope: m.Scope, Name: "group:other"})
	m.do(lines)
	return m
}

// items returns the IDs of permissions, and of roles, whose names are capitalised.
func (m *tracker) items(names []string) (permissions, roles []ID) {
	for _, name := range names {
		if name < "a" {
			roles = append(roles, m.ids[name])
		} else {
			permissions = append(permissions, m.ids[name])
		}
	}
	return permissions, roles
}

// commands parses lines that semicolons separate.
func (m *tracker) commands(lines string) (all []*fsm.Command) {
	for line := range strings.SplitSeq(strings.ReplaceAll(lines, "everyone", fsm.Everyone), ";") {
		line, until, _ := strings.Cut(line, " until ")
		if f := strings.Fields(line); len(f) > 0 {
			c := ByCluster(m.body(f[0], f[1], append(f[2:], "")[0], f[min(3, len(f)):]))
			c.Envelope.Until, _ = strconv.ParseInt(until, 10, 64)
			all = append(all, c)
		}
	}
	return all
}

func (m *tracker) body(verb, first, second string, rest []string) fsm.Body {
	permissions, roles := m.items(rest)
	required := []fsm.RequiredPermission{{ID: m.ids[second], On: strings.Join(rest, "")}}
	if command := m.linkCommand(verb, first, second, rest); command != nil {
		return command
	}
	return map[string]fsm.Body{
		"grant":   &fsm.PutGrant{Scope: m.Scope, Principal: first, URI: second, Permissions: permissions, Roles: roles},
		"revoke":  &fsm.Revoke{Scope: m.Scope, Principal: first, URI: second, Permissions: permissions, Roles: roles},
		"stop":    &fsm.StopOnResource{Scope: m.Scope, Principal: first, URI: second, Permissions: permissions},
		"start":   &fsm.StopOnResource{Scope: m.Scope, Principal: first, URI: second, Permissions: permissions, Started: true},
		"require": &fsm.UpdateRules{Scope: m.Scope, Permission: m.ids[first], Add: required},
		"waive":   &fsm.UpdateRules{Scope: m.Scope, Permission: m.ids[first], Remove: required},
		"join":    &fsm.AddMembers{Scope: m.Scope, Group: second, Members: []string{first}},
		"link":    &fsm.LinkResource{Scope: m.Scope, URI: first, Parent: second},
		"leave":   &fsm.RemoveMembers{Scope: m.Scope, Group: second, Members: []string{first}},
		"delete":  &fsm.DeleteRole{Scope: m.Scope, ID: m.ids[first]},
		"restore": &fsm.UndeleteRole{Scope: m.Scope, ID: m.ids[first], Name: first},
		"close":   &fsm.CloseResource{Scope: m.Scope, URI: first},
		"move":    &fsm.MoveResource{Scope: m.Scope, From: first, To: second},
		"role":    &fsm.UpdateRole{Scope: m.Scope, ID: m.ids[first], Permissions: append(permissions, m.ids[second])},
	}[verb]
}

func (m *tracker) do(lines string) {
	m.T.Helper()
	for i, result := range m.Play(m.commands(lines)...) {
		if result.Err != nil {
			m.T.Fatalf("command %d of %q: %v", i, base.Excerpt(lines), result.Err)
		}
	}
}

func (m *tracker) try(lines string) (_ *fsm.Trial, after *fsm.Project, bodies []fsm.Body) {
	m.T.Helper()
	commands := m.commands(lines)
	trial, err := m.State().Try(commands...)
	if err != nil {
		m.T.Fatal(err)
	}
	for _, c := range commands {
		bodies = append(bodies, c.Body)
	}
	return trial, base.Must(base.Must(trial.Next().Organisation(m.Scope.Organisation)).Project("production")), bodies
}

const (
	confidential = "require read visible; grant everyone /ws/* Public Reporter; "
	paidPlan     = "require insights plan /ws/*; "
	gates        = "require read gate; grant everyone /ws/*/gate gate; "
	team         = "join anna group:team; join bob group:team; "
	issues       = "link /ws/1/i/1 /ws/1/team; link /ws/1/i/1 /ws/1/gate/7; link /ws/1/i/2 /ws/1/team; link /ws/1/i/2 /ws/1/gate/0; "
)

func TestEffectWithRules(t *testing.T) {
	for _, test := range []struct{ name, given, change, want string }{
		{"a new requirement", "grant anna /ws/1 read; grant bob /ws/1 read visible", "require read visible", "anna -read /ws/1"},
		{
			"a requirement goes", "require read visible; require edit read; grant anna /ws/1 read edit", "waive read visible",
			"anna +read /ws/1, anna +edit /ws/1",
		},
		{
			"confidential issues", confidential, "grant anna /ws/1 read",
			"anna +read /ws/1 if [confidential = false], anna +read /ws/1 if [reporter is principal]",
		},
		{
			"an assignee", "require read visible; grant everyone /ws/* Public; " + issues + "grant anna /ws/1/i/2 visible", "grant anna /ws/1/team read",
			"anna +read /ws/1/i/2, anna +read /ws/1/team if [confidential = false]",
		},
		{"conditions combine", confidential, "grant anna /ws/1 Secret", "anna +read /ws/1 if [confidential = true reporter is principal]"},
		{
			"bounds that exclude each other", "require edit read; grant anna / Large; grant bob / Some", "grant anna /a Small; grant bob /a Small",
			"anna +edit /a if [size <= 5] lacking read, bob +edit /a if [size <= 5 size >= 5]",
		},
		{
			"the paid plan", paidPlan + team + "grant group:team /ws/1 Member; close /ws/1/hr; grant cleo /ws/1/hr insights; grant dora /ws/2 insights",
			"grant everyone /ws/1 plan",
			"anna +insights /ws/1, bob +insights /ws/1, cleo +insights /ws/1/hr, everyone +plan /ws/1, group:team +insights /ws/1",
		},
		{"the free plan", paidPlan, "grant anna /ws/1 insights", ""},
		{
			"staff and plans", paidPlan + "grant everyone /ws/1 plan; grant everyone /ws/3 plan", "grant anna / insights",
			"anna +insights /ws/1, anna +insights /ws/3",
		},
		{"a plan does not follow links", paidPlan + "grant everyone /ws/2 plan; link /ws/2/x /ws/1/x", "grant anna /ws/1 insights", "anna +insights /ws/2/x"},
		{
			"closing cuts off a requirement", "require read visible; grant anna /a visible; grant anna /a/b read", "close /a/b",
			"anna -read /a/b, anna -visible /a/b",
		},
		{
			"a suspended member", team + "grant group:team /ws read; close /ws/1/hr; grant anna /ws/1/hr read", "stop anna /ws/1",
			"anna -read /ws/1, anna -read /ws/1/hr",
		},
		{"a stop and an outside parent", "link /ws/1/x /ws/2/x; grant anna /ws/2 read", "stop anna /ws/1", "anna -read /ws/1/x"},
		{
			"a start", "grant anna /ws/1/a read; stop anna /ws/1; stop anna /ws/1/a edit; grant anna /ws/1 edit", "start anna /ws/1",
			"anna +read /ws/1/a, anna +edit /ws/1",
		},
		{
			"a read-only tenant", team + "grant group:team /ws/1 Member; grant cleo /ws/2 Member", "stop everyone /ws/1 edit",
			"anna -edit /ws/1, bob -edit /ws/1, group:team -edit /ws/1",
		},
		{"a stop of what is required", "require edit read; grant anna /ws/1 Member", "stop anna /ws/1/a read", "anna -read /ws/1/a, anna -edit /ws/1/a"},
		{"a stop that stays", team + "stop anna /ws/1", "grant group:team /ws/1/a read", "bob +read /ws/1/a, group:team +read /ws/1/a"},
		{"a stop further down", "stop anna /ws/1/a", "grant anna /ws/1 read", "anna +read /ws/1"},
		{"everyone but the stopped", "stop anna /ws/1", "grant everyone /ws/1 read", "everyone +read /ws/1"},
		{"only the stopped", "link /x /ws/1; grant everyone /ws/1 read; stop anna /ws/1", "grant everyone /x read", "anna +read /x"},
		{"a second route", "link /x /a/1; grant anna /a read; stop anna /a/1", "link /x /a/2", "anna +read /x"},
		{
			"everyone lacks the requirement", "require read visible; grant anna /ws visible", "grant everyone /ws/1 read",
			"anna +read /ws/1, everyone +read /ws/1 lacking visible",
		},
		{
			"some members meet it", "require read visible; grant anna /ws visible; " + team, "grant group:team /ws/1 read",
			"anna +read /ws/1, bob +read /ws/1 lacking visible, group:team +read /ws/1 lacking visible",
		},
		{
			"a membership meets it", "require read visible; grant anna /ws/1 read; grant group:team /ws visible; join bob group:team", "join anna group:team",
			"anna +read /ws/1, anna +visible /ws",
		},
		{
			"a role meets it", "require read gate; grant anna /ws/1 read; grant anna /ws Member", "role Member gate edit insights",
			"anna -read /ws lacking gate, anna +read /ws/1, anna +gate /ws",
		},
		{"gates that requests send", gates, "grant anna /ws/1/team read", "anna +read /ws/1/team lacking gate"},
		{"stored gates", gates + issues + "stop anna /ws/1/gate/7", "grant anna /ws/1/team read", "anna +read /ws/1/i/2, anna +read /ws/1/team lacking gate"},
		{"blocked from a project", gates + issues + "grant anna /ws/1/team read", "stop anna /ws/1/gate/7", "anna -read /ws/1/i/1, anna -gate /ws/1/gate/7"},
		{
			"a requirement goes behind a gate", gates + "require read plan /ws/*; grant anna /ws/1/team read", "waive read plan /ws/*",
			"anna +read /ws/1/team lacking gate",
		},
		{
			"a requirement comes behind a gate", gates + "grant anna /ws/1/team read; grant bob /ws/1 visible; grant bob /ws/1/team read",
			"require read visible", "anna -read /ws/1/team lacking gate",
		},
		{
			"one gate replaces another", gates + "grant anna /ws/1/team read", "waive read gate; require read visible",
			"anna -read /ws/1/team lacking gate, anna +read /ws/1/team lacking visible",
		},
		{
			"another requirement is met behind a gate", gates + "require read visible; grant anna /ws/1/team read", "grant anna /ws/1 visible",
			"anna +read /ws/1/team lacking gate, anna +visible /ws/1",
		},
		{
			"a plan behind a gate", gates + "require read plan /ws/*; grant anna /ws/1/team read; grant bob /ws/2/team read", "grant everyone /ws/1 plan",
			"anna +read /ws/1/team lacking gate, everyone +plan /ws/1",
		},
		{
			"an expiry behind a gate", gates + "grant anna /ws/1/team read until 2000", "grant anna /ws/1/team read until 3000",
			"anna +read /ws/1/team expiry 2000 to 3000 lacking gate",
		},
		{"a link that changes nothing behind a gate", gates + "grant anna /ws/1/team read", "link /ws/1/team /ws/1/unit", ""},
		{"a parent outside of all workspaces", paidPlan, "grant anna /teams/1 insights", "anna +insights /teams/1 lacking plan"},
		{"a plan that requests send", paidPlan + "grant everyone /plans/pro plan", "grant anna /ws/1 insights", "anna +insights /ws/1 lacking plan"},
		{
			"a plan that sorts after the workspaces", paidPlan + "grant everyone /ws/2 plan; grant everyone /x plan", "grant anna /ws/1 insights",
			"anna +insights /ws/1 lacking plan",
		},
		{"only another workspace has a plan", paidPlan + "grant everyone /ws/2 plan; grant everyone /x read", "grant anna /ws/1 insights", ""},
		{"the earliest expiry", "require edit read; grant anna /a read until 2000", "grant anna /a edit until 3000", "anna +edit /a until 2000"},
		{
			"a requirement lasts longer", "require edit read; grant anna /a read until 2000; grant anna /a/b edit until 3000", "grant anna /a read until 4000",
			"anna +read /a expiry 2000 to 4000, anna +edit /a/b expiry 2000 to 3000",
		},
		{"a requirement that expires", "grant anna /a read until 2000; grant anna /a edit", "require edit read", "anna -edit /a expiry 0 to 2000"},
		{
			"groups that requests send", "require read visible; grant group:other /ws/1 read", "grant anna /ws/1 visible",
			"anna +visible /ws/1, depends on groups",
		},
		{"such groups in another tenant", "require read visible; grant group:other /ws/2 read", "grant anna /ws/1 visible", "anna +visible /ws/1"},
		{
			"such a group that meets a term through a link", paidPlan + "grant group:other /plans/pro plan; link /ws/1 /plans/pro",
			"grant everyone /ws/1 insights", "depends on groups",
		},
		{
			"such a group with all it takes", confidential, "grant group:other /ws/1 Secret",
			"group:other +read /ws/1 if [confidential = true reporter is principal]",
		},
		{
			"a move to a paid plan", paidPlan + "grant everyone /ws/2 plan; grant anna /ws/*/a insights", "move /ws/1/a /ws/2/a",
			"anna +insights /ws/2/a, everyone +plan /ws/2/a",
		},
		{"a move from under a stop", "grant anna /ws read; stop anna /ws/1", "move /ws/1/a /ws/2/a", "anna +read /ws/2/a"},
	} {
		if got := newTracker(t, test.given).effectOf(test.change); got != test.want {
			t.Errorf("%s:\n got %s\nwant %s", test.name, got, test.want)
		}
	}
}

// effectOf describes the effect of some lines.
func (m *tracker) effectOf(lines string) string {
	m.T.Helper()
	trial, after, bodies := m.try(lines)
	e := fsm.EffectOf(m.Project(), after, trial.Changes()).WithExpiries()
	if move, ok := bodies[0].(*fsm.MoveResource); ok {
		e = slices.Collect(fsm.MovedEffects(m.Project(), after, []*fsm.MoveResource{move}, false))[0]
	}
	got := describe(slices.Collect(e.WithUnmet().Differences(""))...)
	if e.DependsOnGroups() {
		got = append(got, "depends on groups")
	}
	if e.IsPartial() {
		got = append(got, "partial")
	}
	return strings.Join(got, ", ")
}

// The stops and grants that later calls of a large move will carry count as moved.
func TestEffectOfAnUnfinishedMoveWithStops(t *testing.T) {
	m := newTracker(t, "grant anna /old/a read; stop anna /old/a; grant bob /new read; stop bob /old/a; grant cleo /old/a read; stop cleo /old")
	var all []fsm.Difference
	for _, d := range fsm.MovedDifferences(m.Project(), m.Project(), []*fsm.MoveResource{{From: "/old/a", To: "/new/a"}}, true) {
		all = append(all, d)
	}
	if got := describe(all...); !slices.Equal(got, []string{"cleo +read /new/a"}) {
		t.Errorf("got %q", got)
	}
}

// A tenant's key learns neither who has grants on another tenant's resource, nor their conditions.
func TestEffectWithRulesIsRedacted(t *testing.T) {
	m := newTracker(t, "require read visible; link /ws/1/x /ws/2/x; grant anna /ws/2 read; grant bob /ws/1/x read;"+
		"grant bob /ws/2 Secret; grant cleo /ws/2 Secret")
	trial, after, _ := m.try("grant everyone /ws/1 visible; grant cleo /ws/1/x visible")
	redaction := fsm.NewRedaction(func(uri string) bool { return Matches("/ws/1", uri) })
	e := fsm.EffectOf(m.Project().WithRedaction(redaction), after.WithRedaction(redaction), trial.Changes())
	got := describe(slices.Collect(e.Differences(""))...)
	if want := []string{"bob +read /ws/1/x", "cleo +visible /ws/1/x", "everyone +visible /ws/1"}; !slices.Equal(got, want) || !redaction.Applied {
		t.Errorf("got %q, redacted: %t, want %q", got, redaction.Applied, want)
	}
}

func TestReviewedEffectWithRules(t *testing.T) {
	const required = "require read visible; " + team
	for _, test := range []struct {
		given, reviewed, later string
		conflicts              bool
	}{
		{required, "grant anna /ws/1 read", "waive read visible", true},
		{"", "grant anna /ws/1 visible", "require read visible", true},
		{"", "grant anna /ws/1 read", "require insights plan", false},
		{required, "grant anna /ws/1 read", "grant everyone /ws/* Public", true},
		{required, "grant anna /ws/1 read", "grant group:team /ws/1/a visible", true},
		{required, "grant anna /ws/1 read", "grant group:other /ws/1 visible", false},
		{required, "grant anna /ws/1 read", "grant bob /ws/1 visible", false},
		{required, "grant anna /ws/1 read", "grant everyone /ws/2 visible", false},
		{required, "grant anna /ws/1 read", "grant group:team /ws/1 plan", false},
		{required + "link /ws/2/x /ws/1/x", "grant anna /ws/1 read", "grant everyone /ws/2 visible", true},
		{required + "grant group:other /ws visible", "grant group:team /ws/1 read", "join bob group:other", true},
		{required + "grant anna /ws Member", "grant group:team /ws/1 read", "role Member visible", true},
		{required + "grant anna /v visible", "grant anna /ws/1 read", "link /ws/1/a /v", true},
		{required, "grant everyone /ws/1 visible", "grant bob /ws/1/a Member", true},
		{required + "grant bob /ws/1 Small", "role Small read", "grant bob /ws/1/a visible", true},
		{required + "grant bob /ws/1 Small", "role Small read", "grant anna /ws/1 visible", false},
		{required, "waive read visible", "grant bob /ws/5 read", true},
		{required + "require edit read; require edit plan", "waive edit plan", "require read plan", true},
		{"grant anna /ws/1 read visible", "require read visible", "revoke anna /ws/1 visible", true},
		{team + "stop anna /ws/1", "grant group:team /ws/1/a read", "start anna /ws/1", true},
		{team + "stop anna /ws/2", "grant group:team /ws/1/a read", "start anna /ws/2", false},
		{team + "stop cleo /ws/1", "grant group:team /ws/1/a read", "start cleo /ws/1", false},
		{"grant group:team /ws/1 Member; stop everyone /ws/1 edit", "join anna group:team", "start everyone /ws/1", true},
		{"", "grant anna /ws/1 read", "stop everyone /ws/1 edit", false},
		{team + "stop anna /ws/1", "start anna /ws/1", "grant group:team /ws/1/a read", true},
		{team + "stop anna /ws/1", "start anna /ws/1", "grant bob /ws/1/a read", false},
		{team, "stop anna /ws/1", "grant group:team /ws/1/a read", false},
	} {
		m := newTracker(t, test.given)
		since := fsm.Since{Epoch: m.State().Epoch, Revision: m.State().Revision}
		m.do(test.later)
		trial, _, bodies := m.try(test.reviewed)
		if err := trial.EffectUnchanged(since, bodies, nil); (err != nil) != test.conflicts {
			t.Errorf("%q after %q: %v", test.reviewed, test.later, err)
		}
	}
}

func budgetOf(steps int) *fsm.Budget {
	return project.NewBudget(steps, func() (int, error) { return 0, errors.New("used up") })
}

// repeated repeats lines, with a counter in place of each #.
func repeated(n int, lines string) string {
	var all strings.Builder
	for i := range n {
		all.WriteString(strings.ReplaceAll(lines, "#", fmt.Sprint(i)) + ";")
	}
	return all.String()
}

// The work for one tenant does not grow with the others, and a member of a group costs little whatever the group has.
func TestCostOfAnEffectWithRules(t *testing.T) {
	const members, issues = 200, 100
	own := confidential + paidPlan + "grant everyone /ws/own plan; link /ws/own/t /template;" + repeated(members, "join u# group:team") +
		repeated(issues, "link /ws/own/i/# /ws/own/team; grant group:team /ws/own/doc/# Member")
	others := repeated(1500, "grant everyone /ws/# plan visible; stop everyone /ws/# edit; stop u0 /ws/#; grant x# /ws/# Member; link /ws/#/t /template")
	alone, crowded := newTracker(t, own), newTracker(t, own+others)
	for _, change := range []string{
		"grant group:team /ws/own/team Member", "revoke everyone /ws/own plan", "stop everyone /ws/own edit", "stop u0 /ws/own", "close /ws/own/doc",
		"join new group:team", "move /ws/own/doc /ws/own/old",
	} {
		var steps [2]int
		for i, m := range []*tracker{alone, crowded} {
			trial, after, bodies := m.try(change)
			budget := budgetOf(preview.EffectSteps)
			before, after := m.Project().WithBudget(budget), after.WithBudget(budget)
			effects := []*fsm.Effect{fsm.EffectOf(before, after, trial.Changes())}
			if move, ok := bodies[0].(*fsm.MoveResource); ok {
				effects = slices.AppendSeq(effects, fsm.MovedEffects(before, after, []*fsm.MoveResource{move}, false))
			}
			for _, e := range effects {
				classes := map[int]bool{}
				for impact := range e.WithUnmet().Impacts("") {
					classes[impact.Class] = true
				}
				if e.DependsOnGroups() || e.IsPartial() || len(classes) > 3 {
					t.Errorf("%s: %d classes, partial: %t", change, len(classes), e.IsPartial())
				}
			}
			steps[i] = preview.EffectSteps - budget.Left()
		}
		if t.Logf("%s: %d steps", change, steps); steps[1] > 2*steps[0]+1000 || steps[0] > 100*members+3000*issues {
			t.Errorf("%s takes %d steps alone, and %d among other tenants", change, steps[0], steps[1])
		}
	}
}

// Wherever the budget ends, an effect has only true differences, and it is complete unless it says otherwise.
func TestEffectWithRulesCutShort(t *testing.T) {
	m := newTracker(t, gates+team+"stop anna /ws/1/gate/3; grant bob /ws/1/i/2 read;"+repeated(8, "link /ws/1/i/# /ws/1/team; link /ws/1/i/# /ws/1/gate/#"))
	trial, after, _ := m.try("grant group:team /ws/1/team read")
	whole := describe(slices.Collect(fsm.EffectOf(m.Project(), after, trial.Changes()).WithUnmet().Differences(""))...)
	some, complete := 0, 0
	for steps := 0; steps < 30_000; steps += 101 {
		budget := budgetOf(steps)
		e := preview.EffectWithin(m.Project().WithBudget(budget), after.WithBudget(budget), trial.Changes(), steps)
		got := describe(slices.Collect(e.WithUnmet().Differences(""))...)
		isComplete := !e.IsPartial() && budget.Err() == nil
		if slices.ContainsFunc(got, func(text string) bool { return !slices.Contains(whole, text) }) || isComplete && !slices.Equal(got, whole) {
			t.Fatalf("with %d steps: %q, complete: %t", steps, got, isComplete)
		}
		if isComplete {
			complete++
		} else if len(got) > 0 {
			some++
		}
	}
	if some == 0 || complete == 0 {
		t.Errorf("%d budgets give some differences, and %d all", some, complete)
	}
}

// BenchmarkEffectWithRules has 1,000 tenants on the paid plan, each with 100 members who have their own grants.
func BenchmarkEffectWithRules(b *testing.B) {
	m := newTracker(b, paidPlan+"stop anna /ws/0;"+repeated(1000, "grant everyone /ws/# plan"))
	for i := range 100 {
		m.do(repeated(1000, fmt.Sprint("grant u#-", i, " /ws/# Member")))
	}
	for name, change := range map[string]string{
		"plan": "revoke everyone /ws/1 plan", "stop": "stop everyone /ws/1 edit", "role": "role Member read insights", "requirement": "require edit plan /ws/1",
	} {
		trial, after, _ := m.try(change)
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				budget, principals := budgetOf(preview.EffectSteps), 0
				for range fsm.EffectOf(m.Project().WithBudget(budget), after.WithBudget(budget), trial.Changes()).Impacts("") {
					principals++
				}
				b.ReportMetric(float64(preview.EffectSteps-budget.Left()), "steps")
				b.ReportMetric(float64(principals), "principals")
			}
		})
	}
}
