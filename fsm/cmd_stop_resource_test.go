package fsm

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/project"
)

func (m *machine) stopOn(principal, uri string, permissions ...ID) *StopOnResource {
	return &StopOnResource{Scope: m.scope, Principal: principal, URI: uri, Permissions: permissions}
}

func (m *machine) startOn(principal, uri string, permissions ...ID) *StopOnResource {
	return &StopOnResource{Scope: m.scope, Principal: principal, URI: uri, Permissions: permissions, Started: true}
}

// stopsIn describes the stops on and below a resource.
func (m *machine) stopsIn(uri string) (all []string) {
	for s := range m.project().ResourceStops(uri, ResourceStop{}) {
		all = append(all, strings.TrimSpace(fmt.Sprintln(InWords(s.Principal), s.URI, s.All, permissionNames(s.Permissions))))
	}
	return all
}

func (m *machine) wantStops(want ...string) {
	m.t.Helper()
	if got := m.stopsIn("/"); !slices.Equal(got, want) {
		m.t.Errorf("the stops are %q, want %q", got, want)
	}
}

func inProduction(segments ...string) string {
	return own(append([]string{"project", "production", "resource"}, segments...)...)
}

func TestStopsMoveWithTheirResource(t *testing.T) {
	m := newFixture(t)
	m.giveRole("anna", "/a", editorID)
	for _, body := range []Body{
		m.stopOn("anna", "/a/x"), m.stopOn(Everyone, "/a", writeID), m.stopOn("anna", "/a-b"), m.stopOn("anna", "/b/x", shareID),
	} {
		m.must(body)
	}
	if r := m.must(&MoveResource{m.scope, "/a", "/b"}); r.More || r.Removed != 1 {
		t.Errorf("got %+v", r)
	}
	m.wantStops("anna /a-b true", "everyone /b false doc.write", "anna /b/x true doc.share")
	m.must(&MoveResource{m.scope, "/a-b", "/c"}) // which has no grants
	m.must(&RemovePrincipal{m.scope, "anna"})
	m.must(&RemovePrincipalFrom{m.scope, "anna", "/b"})
	m.must(&RemoveResource{m.scope, "/b", false})
	m.wantStops("everyone /b false doc.write", "anna /b/x true doc.share", "anna /c true")
	m.must(&RemoveResource{m.scope, "/b", true})
	m.wantStops("anna /c true")

	m.must(m.stopOn("anna", "/c/"+strings.Repeat("x", 200)))
	if r := m.apply(&MoveResource{m.scope, "/c", strings.Repeat("/"+strings.Repeat("y", 199), 10)})[0]; r.Err == nil || len(m.stopsIn("/c")) != 2 {
		t.Errorf("a stop has moved to a path that is too long: %v", r.Err)
	}
	m = newFixtureAt(t, 24)
	m.refuses(byCluster(&RemoveResource{m.scope, "/b", true}), because(base.LevelTooLow, 25, 24))
}

// newLargeTenant has more grants and stops on /old than one command moves.
func newLargeTenant(t *testing.T, stops int) *machine {
	m := newFixture(t)
	m.mustAll(700, func(i int) Body { return &PutGrant{m.scope, fmt.Sprint("u", i), "/old", []ID{readID}, nil} })
	m.mustAll(stops, func(i int) Body { return m.stopOn(fmt.Sprint("u", i), "/old") })
	return m
}

func TestALargeMoveNeverGivesAccess(t *testing.T) {
	const stops = 2500
	m, calls, isDisturbed := newLargeTenant(t, stops), 0, false
	for more := true; more; calls++ {
		r := m.must(&MoveResource{m.scope, "/old", "/new"})
		if more = r.More; len(r.Changes) > 2*base.MaxRemovedAtOnce || calls > 50 {
			t.Fatalf("call %d makes %d changes", calls, len(r.Changes))
		}
		if !isDisturbed && project.ViewOf(m.project()).IsCopying(project.StopCopy{From: "/old", To: "/new"}) {
			m.restart()
			m.must(m.startOn("u0", "/new")) // both are before the position of the copy
			m.must(m.stopOn("a", "/old"))
			m.must(&PutGrant{m.scope, "a", "/old", []ID{readID}, nil})
			isDisturbed = true
		}
		for _, who := range []string{"a", "u0", "u1", "u350", "u699", "u99"} {
			if m.allows(who, "/old", "doc.read") || m.allows(who, "/new", "doc.read") {
				t.Fatalf("%s has access after call %d", who, calls)
			}
		}
	}
	if p := m.project(); !isDisturbed || p.IsUsed("/old") || len(m.stopsIn("/new")) != stops+1 || p.ResourceStopCount() != stops+1 ||
		project.ViewOf(p).IsCopying(project.StopCopy{From: "/old", To: "/new"}) {
		t.Errorf("%d stops after %d calls", p.ResourceStopCount(), calls)
	}
	if err := checkUsage(m.store.State()); err != nil {
		t.Error(err)
	}
}

// A command examines 5,000 stops, so this move ends only if each continues where the last one ended.
func TestAMoveContinuesAfterTheStopsThatItExamined(t *testing.T) {
	m := newFixture(t)
	ids := m.putPermissions(base.MaxStoppedPermissions)
	m.giveRole("u0", "/old", viewerID)
	m.mustAll(200, func(i int) Body { return m.stopOn(fmt.Sprint("u", i/2), []string{"/old", "/new"}[i%2], ids...) })
	if r := m.must(&MoveResource{m.scope, "/old", "/new"}); !r.More || len(r.Changes) > 0 {
		t.Errorf("the first call makes %d changes", len(r.Changes))
	}
	if r := m.must(&MoveResource{m.scope, "/old", "/new"}); r.Removed != 1 {
		t.Errorf("the second call moves %d grants", r.Removed)
	}
	if r := m.must(&MoveResource{m.scope, "/old", "/new"}); len(r.Changes) != 1 || !r.More {
		t.Errorf("the third call lifts %d stops", len(r.Changes))
	}
	m.must(m.stopOn("v", "/c", ids...))
	m.must(m.stopOn("v", "/d", readID))
	m.refuses(byCluster(&MoveResource{m.scope, "/d", "/c"}), because(base.TooManyStoppedPermissions, "/c", base.MaxStoppedPermissions))
	m.refuses(byCluster(m.stopOn("v", "/c", readID)), because(base.TooManyStoppedPermissions, "/c", base.MaxStoppedPermissions))
}

func TestARemovalLiftsStopsLast(t *testing.T) {
	m := newLargeTenant(t, 1500)
	m.mustAll(700, func(i int) Body { return &PutGrant{m.scope, fmt.Sprint("u", i), "/old/x", []ID{readID}, nil} })
	for more := true; more; {
		r := m.must(&RemoveResource{m.scope, "/old", true})
		if more = r.More; len(r.Changes) > base.MaxRemovedAtOnce || m.project().IsUsed("/old") && m.project().ResourceStopCount() != 1500 {
			t.Fatalf("%d changes leave %d stops", len(r.Changes), m.project().ResourceStopCount())
		}
	}
	m.wantStops()
}

func TestWhoMayMoveStops(t *testing.T) {
	const grant, revoke = "principal.assignment.create", "principal.assignment.delete"
	for name, c := range map[string]struct {
		principal, on string
		body          func(Scope) Body
		want          *refusal
	}{
		"move a principal's":          {"anna", "/team/a/x", moveOfTeam, nil},
		"move everyone's":             {Everyone, "/team/a/x", moveOfTeam, new(missing(revoke, inProduction()))},
		"move within everyone's":      {Everyone, "/team", moveOfTeam, nil},
		"move out from a principal's": {"anna", "/team/a", func(s Scope) Body { return &MoveResource{s, "/team/a/x", "/team/b"} }, nil},
		"move out from everyone's": {
			Everyone, "/team/a", func(s Scope) Body { return &MoveResource{s, "/team/a/x", "/team/b"} }, new(missing(grant, inProduction())),
		},
		"move out from one beyond reach": {
			"anna", "/other", func(s Scope) Body { return &MoveResource{s, "/other/x", "/team/b"} }, new(missing(grant, inProduction("other"))),
		},
		"remove a principal's": {"anna", "/team/a", func(s Scope) Body { return &RemoveResource{s, "/team/a", true} }, nil},
		"remove everyone's":    {Everyone, "/team/a", func(s Scope) Body { return &RemoveResource{s, "/team/a", true} }, new(missing(grant, inProduction()))},
		"keep everyone's":      {Everyone, "/team/a", func(s Scope) Body { return &RemoveResource{s, "/team/a", false} }, nil},
	} {
		t.Run(name, func(t *testing.T) {
			m := newTeamFixture(t, MaxLevel)
			m.allowTeam(revoke, inProduction("other", "x"))
			m.must(m.stopOn(c.principal, c.on))
			if c.want == nil {
				m.mustBy(by(teamKey, c.body(m.scope)))
				return
			}
			m.refuses(by(teamKey, c.body(m.scope)), *c.want)
			m.mustBy(by(editorKey, c.body(m.scope)))
		})
	}
}

func moveOfTeam(s Scope) Body { return &MoveResource{s, "/team/a", "/team/b"} }

func startingOn(name, principal string, give func(m *machine, role ID)) lifting {
	return lifting{"start on a resource, " + name, func(m *machine, role ID) Body {
		give(m, role)
		m.must(m.stopOn(principal, "/team/a"))
		if principal == Everyone {
			m.allowTeam("principal.assignment.create", inProduction())
		}
		return m.startOn(principal, "/team/a")
	}}
}

func liftingStop(name string, body func(Scope) Body) lifting {
	return lifting{name, func(m *machine, role ID) Body {
		m.giveRole("anna", "/team", role)
		m.must(m.stopOn("anna", "/team/a"))
		return body(m.scope)
	}}
}

var liftingsOfStops = []lifting{
	startingOn("own grant", "anna", func(m *machine, role ID) { m.giveRole("anna", "/team/a", role) }),
	startingOn("above", "anna", func(m *machine, role ID) { m.giveRole("anna", "/", role) }),
	startingOn("below a wildcard", "anna", func(m *machine, role ID) { m.giveRole(Everyone, "/*/a/b/*", role) }),
	startingOn("nested group", "anna", func(m *machine, role ID) {
		m.group("group:inner", "anna")
		m.group("group:outer", "group:inner")
		m.giveRole("group:outer", "/team/a/b", role)
	}),
	startingOn("link", "anna", func(m *machine, role ID) {
		m.link("/team/a/b", "/folder")
		m.giveRole("anna", "/folder", role)
	}),
	startingOn("link above", "anna", func(m *machine, role ID) {
		m.link("/team", "/folder")
		m.giveRole("anna", "/folder", role)
	}),
	startingOn("anybody", Everyone, func(m *machine, role ID) { m.giveRole("ben", "/team/a/b", role) }),
	liftingStop("move a stop", moveOfTeam),
	liftingStop("move out from under a stop", func(s Scope) Body { return &MoveResource{s, "/team/a/x", "/team/b"} }),
	liftingStop("remove a stop", func(s Scope) Body { return &RemoveResource{s, "/team/a", true} }),
}

func TestStartingIgnoresWhatIsNotRegained(t *testing.T) {
	m := newTeamFixture(t, MaxLevel)
	m.giveRole("ben", "/team/a", editorID)
	m.giveRole("anna", "/team/b", editorID)
	m.giveRole("anna", "/", editorID)
	m.must(&CloseResource{m.scope, "/team", false})
	m.must(m.stopOn("anna", "/team/a"))
	m.mustBy(by(teamKey, m.startOn("anna", "/team/a")))

	m.must(m.stopOn("ben", "/team/a", readID))
	m.refuses(by(teamKey, m.startOn("ben", "/team/a", readID)), missing("permission.get", own("permission", "doc.read")))
	m.allowTeam("permission.get", own("permission", "doc.read"))
	m.mustBy(by(teamKey, m.startOn("ben", "/team/a", readID)))

	m.must(m.stopOn("ben", "/team/a", readID))
	m.must(m.requiring(writeID, readID))
	m.refuses(by(teamKey, m.startOn("ben", "/team/a", readID)), missing("role.get", own("role")))
}

func TestStartsOfATransactionShareALimit(t *testing.T) {
	m := newTeamFixture(t, MaxLevel)
	m.mustAll(2000, func(i int) Body { return &PutGrant{m.scope, Everyone, fmt.Sprint("/team/", i), nil, []ID{viewerID}} })
	var parts []*Command
	for range base.MaxInspectedInTotal/4000 + 2 {
		parts = append(parts, &Command{Body: m.stopOn("anna", "/team")}, &Command{Body: m.startOn("anna", "/team")})
	}
	m.mustBy(by(teamKey, &Transaction{parts[:4]}))
	m.refuses(by(teamKey, &Transaction{parts}), missing("permission.get", own("permission")))
	m.mustBy(by(editorKey, &Transaction{parts}))
}

func TestStopsIgnoreQuotasUpToALimit(t *testing.T) {
	m := newFixture(t)
	m.must(&SetQuotas{m.scope.Organisation, Quotas{Bytes: 1}})
	before, long := m.project().Bytes(), strings.Repeat("/"+strings.Repeat("x", 199), 9)
	var bodies []Body
	for i := range 1500 {
		bodies = append(bodies, m.stopOn("anna", fmt.Sprint("/", i, long)))
	}
	results := m.apply(bodies...)
	if grown := m.project().Bytes() - before; results[0].Err != nil || results[1499].Err == nil || grown > base.MaxFreeStopBytes {
		t.Errorf("the stops take %d bytes: %v, %v", grown, results[0].Err, results[1499].Err)
	}
	m.must(m.startOn("anna", "/0"+long))
}

func TestARenameDuringASplitKeepsAFullStopLimited(t *testing.T) {
	m := newFixtureWithKeys(t)
	m.must(m.provider("corp", withSCIM))
	m.mustBy(by(emptyKey, m.push(1, "anna")))
	m.giveRole("corp/anna", "/ws", editorID)
	m.must(m.stopOn("corp/anna", "/ws/1", append(m.putPermissions(base.MaxStoppedPermissions-1), writeID)...))
	m.must(&SplitPermission{Scope: m.scope, ID: ID{0x5b}, Name: "doc.assign", Like: writeID, Limit: 1})
	for m.mustBy(by(emptyKey, m.push(1, "anne"))).More {
	}
	if !m.allows("corp/anne", "/ws/1", "doc.read") || m.allows("corp/anne", "/ws/1", "doc.write") {
		t.Errorf("she is stopped for all permissions: %t", m.project().ResourceStop("corp/anne", "/ws/1").All)
	}
}

func TestARenameCarriesStopsOnResources(t *testing.T) {
	for _, stops := range []int{1, 1500} {
		m := newFixtureWithKeys(t)
		m.must(m.provider("corp", withSCIM))
		m.mustBy(by(emptyKey, m.push(1, "anna")))
		m.giveRole("corp/anna", "/ws", editorID)
		m.mustAll(stops, func(i int) Body { return m.stopOn("corp/anna", fmt.Sprint("/ws/", i), writeID) })
		last, calls := fmt.Sprint("/ws/", min(stops-1, 999)), 0
		for more := true; more; calls++ {
			more = m.mustBy(by(emptyKey, m.push(1, "anne"))).More
			if m.restart(); m.allows("corp/anne", last, "doc.write") || m.allows("corp/anna", last, "doc.write") || calls > 20 {
				t.Fatalf("she has access after call %d", calls)
			}
		}
		p := m.project()
		if !m.allows("corp/anne", last, "doc.read") || p.ResourceStopCount() != 2*stops || (calls == 1) != (stops == 1) ||
			project.ViewOf(p).IsCopying(project.StopCopy{From: "corp/anna", To: "corp/anne", OfPrincipal: true}) {
			t.Errorf("%d stops after %d calls", p.ResourceStopCount(), calls)
		}
	}
}
