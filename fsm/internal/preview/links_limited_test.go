package preview_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/fsm/internal/base"
	. "github.com/remit-io/remit/fsm/internal/fsmtest"
	"github.com/remit-io/remit/fsm/internal/preview"
	"github.com/remit-io/remit/scripts/framework/testsize"
)

// linkCommand parses "put CHILD PARENT [PASS] [ROLE] [for PARENT [PASS] [ROLE]]" and "cut CHILD PARENT [PASS] [ROLE]". It returns nil for
// other verbs.
func (m *tracker) linkCommand(verb, child, parent string, rest []string) fsm.Body {
	limitsOf := func(names []string) (pass, role ID) {
		permissions, roles := m.items(names)
		return append(permissions, ID{})[0], append(roles, ID{})[0]
	}
	switch verb {
	case "cut":
		c := &fsm.DeleteLink{Scope: m.Scope, URI: child, Parent: parent}
		c.Pass, c.Role = limitsOf(rest)
		return c
	case "put":
		c := &fsm.PutLink{Scope: m.Scope, URI: child, Parent: parent}
		if i := slices.Index(rest, "for"); i >= 0 {
			c.Previous = &fsm.PreviousLink{Parent: rest[i+1]}
			c.Previous.Pass, c.Previous.Role = limitsOf(rest[i+2:])
			rest = rest[:i]
		}
		c.Pass, c.Role = limitsOf(rest)
		return c
	}
	return nil
}

const (
	// In these, gate is the pass.
	readers    = "grant anna /ws/space read; grant bob /ws/space read; "
	restricted = readers + "put /ws/page /ws/space gate; "
	nested     = restricted + "link /ws/child /ws/page; put /ws/secret /ws/child gate; "
	shared     = "grant anna /ws/team read edit plan; put /ws/space /ws/team Member; "
)

func TestEffectWithLimitedLinks(t *testing.T) {
	for _, test := range []struct{ name, given, change, want string }{
		{"a new link", readers + "grant anna /ws/page gate", "put /ws/page /ws/space gate", "anna +read /ws/page"},
		{"a removed link", restricted + "grant anna /ws/page gate", "cut /ws/page /ws/space gate", "anna -read /ws/page"},
		{
			"a restriction", readers + "link /ws/page /ws/space; grant anna /ws/page gate", "put /ws/page /ws/space gate for /ws/space",
			"bob -read /ws/page",
		},
		{"a lifted restriction", restricted + "grant anna /ws/page gate", "put /ws/page /ws/space for /ws/space gate", "bob +read /ws/page"},
		{"a second link", readers + "link /ws/page /ws/space; grant anna /ws/page gate", "put /ws/page /ws/space gate", ""},
		{"a pass", nested, "grant anna /ws/page gate", "anna +read /ws/page, anna +gate /ws/page"},
		{"a pass below a missing one", nested, "grant anna /ws/secret gate", "anna +gate /ws/secret"},
		{"a pass for all pages", nested, "grant anna /ws gate", "anna +read /ws/page, anna +gate /ws"},
		{"a pass on the parent", restricted, "grant anna /ws/space gate", "anna +gate /ws/space"},
		{"a revoked pass", nested + "grant anna /ws gate", "revoke anna /ws gate", "anna -read /ws/page, anna -gate /ws"},
		{"a stopped pass", nested + "grant anna /ws gate", "stop anna /ws/secret gate", "anna -read /ws/secret, anna -gate /ws/secret"},
		{
			"a pass through a group", restricted + "grant group:team /ws/page gate; join bob group:team", "join anna group:team",
			"anna +read /ws/page, anna +gate /ws/page",
		},
		{
			"a pass for everyone", restricted, "grant everyone /ws/page gate",
			"anna +read /ws/page, bob +read /ws/page, everyone +gate /ws/page",
		},
		{
			"a public parent", "grant everyone /ws/space read; grant anna /ws/page gate", "put /ws/page /ws/space gate", "anna +read /ws/page",
		},
		{
			"a role gains the pass", restricted + "role Member edit; grant anna /ws/page Member", "role Member edit gate",
			"anna +read /ws/page, anna +gate /ws/page",
		},
		{
			"a conditional role gains the pass", restricted + "grant anna /ws/page Public", "role Public visible gate",
			"anna +gate /ws/page if [confidential = false]",
		},
		{
			"closing cuts off a pass", "grant anna /space read; grant anna /ws gate; put /ws/a/page /space gate", "close /ws/a",
			"anna -read /ws/a/page, anna -gate /ws/a",
		},
		{"a grant that a link blocks", restricted, "grant anna /ws/page read", "anna +read /ws/page"},
		{"a grant that a link passes on already", restricted + "grant anna /ws/page gate", "grant anna /ws/page read", ""},
		{"a share", "grant anna /ws/team read plan", "put /ws/space /ws/team Member", "anna +read /ws/space"},
		{"a narrower role", shared, "role Member read", "anna -edit /ws/space"},
		{"a wider role", shared, "role Member read edit plan", "anna +plan /ws/space"},
		{"a deleted role", shared, "delete Member", "anna -read /ws/space, anna -edit /ws/space"},
		{"an undeleted role", shared + "delete Member", "restore Member", "anna +read /ws/space, anna +edit /ws/space"},
		{"a conditional role", "grant anna /ws/team read", "put /ws/space /ws/team Secret", ""},
		{
			"a role blocks a requirement", "require read visible; grant anna /ws/team read visible", "put /ws/space /ws/team Member",
			"anna +read /ws/space lacking visible",
		},
		{"a link that expires", readers, "put /ws/page /ws/space until 2000", "anna +read /ws/page until 2000, bob +read /ws/page until 2000"},
		{"a later expiry", "grant anna /a read; put /b /a until 2000", "put /b /a until 3000", "anna +read /b expiry 2000 to 3000"},
		{"an earlier expiry", "grant anna /a read; link /b /a", "cut /b /a until 3000", "anna -read /b expiry 0 to 3000"},
		{"a grant outlasts a link", "grant anna /a read; put /b /a until 2000", "grant anna /b read", "anna +read /b expiry 2000 to 0"},
		{
			"the longer of two routes", "grant anna /a read; put /m /a until 2000; put /n /a until 3000", "link /b /m; link /b /n",
			"anna +read /b until 3000",
		},
		{
			"a pass that expires", restricted, "grant anna /ws/page gate until 2000",
			"anna +read /ws/page until 2000, anna +gate /ws/page until 2000",
		},
		{
			"a group that requests send", "grant group:other /ws/space read; put /ws/page /ws/space gate", "grant anna /ws/page gate",
			"anna +gate /ws/page, depends on groups",
		},
		{
			"a move below a link", restricted + "grant anna /ws/page gate", "move /old /ws/page/new",
			"anna +read /ws/page/new, anna +gate /ws/page/new",
		},
	} {
		if got := newTracker(t, test.given).effectOf(test.change); got != test.want {
			t.Errorf("%s:\n got %s\nwant %s", test.name, got, test.want)
		}
	}
}

func TestDirectionOfLimitedLinks(t *testing.T) {
	m := newTracker(t, "put /b /a gate until 2000")
	for change, want := range map[string]string{
		"put /b /a Member": "adds", "cut /b /a gate": "removes", "put /b /a Member for /a gate": "both",
		"put /b /a gate until 3000": "adds", "put /b /a gate": "adds", "cut /b /a gate until 1000": "removes",
	} {
		trial, _, _ := m.try(change)
		after := base.Must(trial.Next().Organisation(m.Scope.Organisation))
		if got := directionWords(fsm.DirectionOf(m.Organisation(), after, trial.Changes(), nil)); got != want {
			t.Errorf("%s: %s, want %s", change, got, want)
		}
	}
}

func TestReviewedEffectWithLimitedLinks(t *testing.T) {
	for _, test := range []struct {
		given, reviewed, later string
		conflicts              bool
	}{
		{readers, "put /ws/page /ws/space gate", "grant bob /ws/page gate", true},
		{readers, "put /ws/page /ws/space gate", "grant bob /other gate", false},
		{readers + "grant group:team /ws gate", "put /ws/page /ws/space gate", "join bob group:team", true},
		{readers + "grant bob /ws Member", "put /ws/page /ws/space gate", "role Member gate", true},
		{readers + "grant bob /ws gate; stop bob /ws/page gate", "put /ws/page /ws/space gate", "start bob /ws/page gate", true},
		{readers, "put /ws/page /ws/space gate", "grant cleo /ws/space read", true},
		{restricted, "link /ws/child /ws/page", "grant bob /ws/page gate", true},
		{restricted + team, "grant anna /ws/page gate", "grant group:team /ws/space edit", true},
		{restricted + team, "grant anna /ws/page gate", "grant cleo /ws/space edit", false},
		{restricted + team, "grant anna /ws/page gate", "grant group:team /other edit", false},
		{restricted, "grant anna /ws gate", "put /ws/next /ws/space gate", true},
		{restricted + team, "grant group:team /ws/space edit", "grant bob /ws/page gate", true},
		{restricted + team, "grant group:team /other edit", "grant bob /ws/page gate", false},
		{shared, "link /ws/page /ws/space", "role Member plan", true},
		{shared, "grant bob /ws/team plan", "role Member plan", true},
		{shared, "grant bob /ws/team plan", "role Small plan", false},
		{shared, "grant bob /other plan", "role Member plan", false},
		{shared, "role Member read edit plan", "grant bob /ws/team plan", true},
		{"grant anna /ws/team plan", "role Member plan", "put /ws/space /ws/team Member", true},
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

func TestAccessUnchangedWithLimitedLinks(t *testing.T) {
	const given = "grant anna /ws/team read edit; put /ws/space /ws/team Member; put /ws/page /ws/space gate; grant group:team /ws/page gate"
	for later, conflicts := range map[string]bool{
		"role Member read": true, "delete Member": true, "role Small read": false, "join anna group:team": true, "join anna group:other": false,
		"grant anna /ws gate": true, "cut /ws/space /ws/team Member until 2000": true, "put /ws/other /ws/team Small": false,
	} {
		for _, below := range []bool{false, true} {
			m := newTracker(t, given)
			since := fsm.Since{Epoch: m.State().Epoch, Revision: m.State().Revision}
			m.do(later)
			sources := fsm.AccessSourcesOf(m.Project(), "/ws/page", below, nil)
			if err := m.State().AccessUnchanged(since, m.Scope, sources, nil); (err != nil) != conflicts {
				t.Errorf("after %q, with what is below: %t: %v", later, below, err)
			}
		}
	}
}

// The work for one tenant does not grow with the others, and the members of a group share it.
func TestCostOfAnEffectWithLimitedLinks(t *testing.T) {
	const members, pages = 200, 100
	own := "grant group:team /ws/own/team Member; put /ws/own/space /ws/own/team Member; grant group:other /ws/own/p/1 gate;" +
		repeated(members, "join u# group:team") + "join u0 group:other; grant u2 /ws/own gate;" +
		repeated(pages, "put /ws/own/p/# /ws/own/space gate")
	others := repeated(1500, "grant everyone /ws/#/p gate; grant u0 /ws/#/team Member; put /ws/#/p /ws/#/team gate Member until 5000")
	alone, crowded := newTracker(t, own), newTracker(t, own+others)
	for _, change := range []string{
		"grant group:team /ws/own/p/2 gate", "grant group:team /ws/own gate", "grant everyone /ws/own/p/2 gate", "join u1 group:other",
		"put /ws/own/p/1 /ws/own/space for /ws/own/space gate", "cut /ws/own/space /ws/own/team Member",
		"stop u0 /ws/own gate", "close /ws/own/p",
	} {
		var steps [2]int
		for i, m := range []*tracker{alone, crowded} {
			trial, after, _ := m.try(change)
			budget := budgetOf(preview.EffectSteps)
			e := fsm.EffectOf(m.Project().WithBudget(budget), after.WithBudget(budget), trial.Changes()).WithExpiries().WithUnmet()
			classes := map[int]bool{}
			for impact := range e.Impacts("") {
				classes[impact.Class] = true
			}
			if e.DependsOnGroups() || e.IsPartial() || len(classes) == 0 || len(classes) > 5 {
				t.Errorf("%s: %d classes, partial: %t", change, len(classes), e.IsPartial())
			}
			steps[i] = preview.EffectSteps - budget.Left()
		}
		t.Logf("%s: %d steps", change, steps)
		if steps[1] > 2*steps[0]+1000 || steps[0] > 100*members+3000*pages {
			t.Errorf("%s takes %d steps alone, and %d among other tenants", change, steps[0], steps[1])
		}
	}
}

// Those who keep a page when it is restricted keep all that is linked below it, which need not be compared.
func TestCostOfRestrictingALargeTree(t *testing.T) {
	const pages = 3000
	m := newTracker(t, "require read visible; grant everyone /ws/space visible; link /ws/page /ws/space;"+readers+
		repeated(20, "grant u# /ws/space read; grant u# /ws/page gate; grant u# /ws/p/# edit")+repeated(pages, "link /ws/p/# /ws/page"))
	trial, after, _ := m.try("put /ws/page /ws/space gate for /ws/space")
	budget := budgetOf(preview.EffectSteps)
	e := fsm.EffectOf(m.Project().WithBudget(budget), after.WithBudget(budget), trial.Changes()).WithExpiries().WithUnmet()
	got := describe(slices.Collect(e.Differences(""))...)
	steps := preview.EffectSteps - budget.Left()
	want := []string{"anna -read /ws/page", "bob -read /ws/page", "everyone -visible /ws/page"}
	if !slices.Equal(got, want) || e.IsPartial() || steps > 150*pages {
		t.Errorf("got %q in %d steps, partial: %t", got, steps, e.IsPartial())
	}
}

// An expiry that an effect reports is the time at which the check starts to fail, and each change of that time is reported.
func TestExpiriesThroughLinksAgreeWithChecks(t *testing.T) {
	reported := 0
	for seed := range testsize.Of[uint64](40, 5000) {
		r, m := rand.New(rand.NewPCG(seed, 8)), newTracker(t, "")
		var lines []string
		for range 30 {
			line := randomExpiringLine(r)
			lines = append(lines, line)
			before, had := m.Project(), m.readUntil()
			changes := m.Play(m.commands(line)...)[0].Changes
			has := m.readUntil()
			explained := map[string]bool{}
			for d := range fsm.EffectOf(before, m.Project(), changes).WithExpiries().Differences("") {
				if d.Permission.Name != "read" || fsm.IsGroup(d.Principal) {
					continue
				}
				explained[d.Principal] = true
				key := [2]string{d.Principal, d.URI}
				if !describesExpiries(d, had[key], has[key]) {
					t.Fatalf("after %q: %q, but the check ends at %d, and did at %d", lines, describe(d), has[key], had[key])
				}
				if d.GainedUntil+d.Until+d.PreviousUntil != 0 {
					reported++
				}
			}
			for key := range has {
				if had[key] != has[key] && !explained[key[0]] {
					t.Fatalf("after %q: no difference says that %v ends at %d, and did at %d", lines, key, has[key], had[key])
				}
			}
		}
	}
	if reported < 50 {
		t.Errorf("%d expiries say little", reported)
	}
}

const (
	expiringResources = 4
	never             = 5000 // is later than all expiries of randomExpiringLine
)

func describesExpiries(d fsm.Difference, had, has int64) bool {
	orNever := func(until int64) int64 {
		if until == 0 {
			return never
		}
		return until
	}
	switch {
	case d.Until != d.PreviousUntil:
		return had == orNever(d.PreviousUntil) && has == orNever(d.Until)
	case d.Gained:
		return had == 0 && has == orNever(d.GainedUntil)
	}
	return had != 0 && has == 0
}

// randomExpiringLine changes a grant, a membership or a link. Links lead to lower numbers, so they form no cycles.
func randomExpiringLine(r *rand.Rand) string {
	child := 1 + r.IntN(expiringResources-1)
	link := fmt.Sprintf("/%d /%d %s", child, r.IntN(child), Pick(r, []string{"", "gate", "Member"}))
	holder := Pick(r, []string{"anna", "group:team", "group:team"})
	grant := fmt.Sprintf("%s %s", holder, Pick(r, []string{"/0 read", "/1 read", fmt.Sprintf("/%d gate", child)}))
	member := Pick(r, []string{"anna", "bob", "cleo"}) + " group:team"
	line := Pick(r, []string{
		"put " + link, "put " + link, "cut " + link, "grant " + grant, "grant " + grant, "revoke " + grant, "join " + member,
	})
	return strings.TrimSpace(line) + Pick(r, []string{"", " until 1000", " until 2000", " until 3000", " until 4000"})
}

// readUntil returns, by user and resource, the time at which a check of read starts to fail. It finds that by letting the records expire.
func (m *tracker) readUntil() map[[2]string]int64 {
	all := map[[2]string]int64{}
	for time := int64(0); time < never; time += 1000 {
		trial, err := m.State().Try(ByCluster(&fsm.EndAccess{Scope: m.Scope, Time: time + 1}))
		if err != nil {
			m.T.Fatal(err)
		}
		p := base.Must(base.Must(trial.Next().Organisation(m.Scope.Organisation)).Project("production"))
		read := base.Must(p.Permission("read"))
		for _, user := range []string{"anna", "bob", "cleo"} {
			for i := range expiringResources {
				key := [2]string{user, fmt.Sprint("/", i)}
				if time == 0 {
					all[key] = 0
				}
				if p.Allows(fsm.Subject{Principal: user}, key[1], read) {
					all[key] = time + 1000
				}
			}
		}
	}
	return all
}
