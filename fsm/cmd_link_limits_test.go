package fsm

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/project"
)

// newLimitsFixture has anna as an editor of /team. doc.share serves as the pass.
func newLimitsFixture(t testing.TB) *machine {
	m := newFixture(t)
	m.must(&PutGrant{m.scope, "anna", "/team", nil, []ID{editorID}})
	return m
}

func (m *machine) limited(child, parent string, pass, role ID) *PutLink {
	return &PutLink{Scope: m.scope, URI: child, Parent: parent, Pass: pass, Role: role}
}

// wantLinks compares the visible links, also after a restart.
func (m *machine) wantLinks(want ...string) {
	m.t.Helper()
	for range 2 {
		var got []string
		p := m.project()
		for link := range p.LinksFrom("/", Link{}) {
			r := linkRecord(project.ViewOf(p), link)
			got = append(got, strings.Join(strings.Fields(fmt.Sprintln(r.Resource, r.Name, r.HoldersOf, r.UpTo, p.LinkEnd(link))), " "))
		}
		if !slices.Equal(got, want) {
			m.t.Errorf("got the links %q, want %q", got, want)
		}
		m.checkExpiries()
		m.restart()
	}
}

func TestLimitedLinksThatAreRejected(t *testing.T) {
	m := newLimitsFixture(t)
	m.must(m.limited("/page", "/space", shareID, ID{}))
	m.must(m.requiring(writeID, readID))
	m.mustBy(expiring(50, m.limited("/brief", "/space", ID{}, ID{})))
	for i := range MaxLinksBetween {
		role := ID{0x70, byte(i)}
		m.must(&PutRole{m.scope, role, fmt.Sprint("role", i), "", nil, nil, nil})
		m.must(m.limited("/full", "/space", ID{}, role))
	}
	for _, c := range []struct {
		body Body
		want refusal
	}{
		{m.limited("/a", "/b", writeID, ID{}), because(base.PassWithRequirements, "doc.write")},
		{m.requiring(shareID, readID), because(base.PassWithRequirements, "doc.share")},
		{&DeletePermission{m.scope, shareID}, because(base.PermissionIsPass, "doc.share")},
		{m.limited("/a", "/b", viewerID, ID{}), because(base.PermissionNotFound)},
		{m.limited("/a", "/b", ID{}, readID), because(base.RoleNotFound)},
		{&DeleteLink{Scope: m.scope, URI: "/page", Parent: "/space", Role: ID{0x71}}, because(base.RoleNotFound)},
		{m.limited("/space", "/page", ID{}, viewerID), because(base.LinkCycle)},
		{m.limited("/space/page", "/space", shareID, ID{}), because(base.LimitBypassed)},
		{m.limited("/full", "/space", shareID, ID{}), because(base.TooManyLinksBetween)},
		{&LinkResource{m.scope, "/page", "/other", new("/space"), false}, because(base.LinkLimited, "/page", "/space")},
		{&LinkResource{m.scope, "/brief", "/other", new("/space"), false}, because(base.LinkLimited, "/brief", "/space")},
		{&LinkResource{Scope: m.scope, URI: "/page", Parent: "/space", KeepsLimits: true}, because(base.LimitsLifted, "/page", "/space")},
		{&LinkResource{Scope: m.scope, URI: "/brief", Parent: "/space", KeepsLimits: true}, because(base.LimitsLifted, "/brief", "/space")},
		{&PutLink{Scope: m.scope, URI: "/page", Parent: "/other", Previous: &PreviousLink{Parent: "/space"}}, because(base.NoSuchLink)},
	} {
		m.refuses(byCluster(c.body), c.want)
	}
	replacing := m.limited("/full", "/space", shareID, ID{})
	replacing.Previous = &PreviousLink{Parent: "/space", Role: ID{0x70}}
	m.must(replacing)
	m.must(&UnlinkResource{m.scope, "/full", "/space"})
	m.must(&UnlinkResource{m.scope, "/page", "/space"})
	m.must(&DeletePermission{m.scope, shareID})
	m.wantLinks("/brief /space 50")
}

func TestExpiryOfLinks(t *testing.T) {
	m := newLimitsFixture(t)
	share := m.limited("/space", "/team", ID{}, viewerID)
	unshare := &DeleteLink{Scope: m.scope, URI: "/space", Parent: "/team", Role: viewerID}
	same, widened := *share, *m.limited("/space", "/team", ID{}, editorID)
	same.Previous = &PreviousLink{Parent: "/team", Role: viewerID}
	widened.Previous = same.Previous
	for _, step := range []struct {
		command *Command
		changes int
		want    string
	}{
		{expiring(50, share), 1, "viewer 50"},
		{expiring(40, share), 0, "viewer 50"},
		{expiring(60, share), 1, "viewer 60"},
		{byCluster(share), 1, "viewer 0"},
		{expiring(70, share), 0, "viewer 0"},
		{expiring(70, unshare), 1, "viewer 70"},
		{expiring(80, unshare), 0, "viewer 70"},
		{byCluster(&same), 0, "viewer 70"},
		{expiring(30, &same), 1, "viewer 30"},
		{byCluster(&widened), 2, "editor 30"},
		{byCluster(&EndAccess{m.scope, 29}), 0, "editor 30"},
	} {
		if r := m.mustBy(step.command); len(r.Changes) != step.changes {
			t.Errorf("%+v until %d: got %d changes, want %d", step.command.Body, step.command.Envelope.Until, len(r.Changes), step.changes)
		}
		m.wantLinks("/space /team " + step.want)
	}
	r := m.must(&EndAccess{m.scope, 30})
	if len(r.Changes) != 1 || r.Changes[0].Action != Unlinked || r.Changes[0].Until != 30 || r.Changes[0].Grant.Roles[0].ID != editorID {
		t.Errorf("the expiry changes %+v", r.Changes)
	}
	m.wantLinks()
	if m.project().HasEnds() || m.allows("anna", "/space", "doc.read") {
		t.Error("something remains of an expired link")
	}
}

func TestLinksOfADeletedRole(t *testing.T) {
	m := newLimitsFixture(t)
	for i := range 5 {
		m.mustBy(expiring(50, m.limited(fmt.Sprint("/space/", i), "/team", ID{}, viewerID)))
	}
	m.must(m.limited("/space/2", "/team", shareID, ID{}))
	m.must(&DeleteRole{m.scope, viewerID})
	m.wantLinks("/space/2 /team doc.share 0")
	m.must(&PutRole{m.scope, ID{0x70}, "viewer", "", []ID{readID}, nil, nil})
	if m.allows("anna", "/space/0", "doc.read") {
		t.Error("a link outlives its role")
	}
	m.refuses(byCluster(&MoveResource{m.scope, "/space/0", "/other"}), because(base.HiddenLinkMoved))
	for m.must(&Sweep{m.scope, 1, true}); sweepOf(m.project()).Sweep.Active; {
		m.must(&Sweep{m.scope, 1, false})
		m.restart()
	}
	m.wantLinks("/space/2 /team doc.share 0")
	if m.project().LinkCount() != 1 || m.project().HasEnds() {
		t.Errorf("the sweep has left %d links, or their expiries", m.project().LinkCount())
	}
}

func TestLinksOfAScopedRole(t *testing.T) {
	m := newLimitsFixture(t)
	role := ID{0x70}
	m.must(&PutScopedRole{m.scope, role, "guest@/ws/1", "", []ID{readID}, nil, nil})
	m.refuses(byCluster(m.limited("/ws/2/space", "/ws/1/team", ID{}, role)), because(base.GrantOutsideScope))
	m.must(m.limited("/ws/1/a", "/team", ID{}, role))
	m.must(m.limited("/ws/1/b", "/team", ID{}, role))
	m.must(&DeleteRole{m.scope, role})
	for m.must(&Sweep{m.scope, 1, true}); sweepOf(m.project()).Sweep.Scoped != nil; {
		m.must(&Sweep{m.scope, 1, false})
		m.restart()
	}
	if n := m.project().LinkCount(); n != 0 {
		t.Errorf("the sweep has left %d links", n)
	}
}

func TestPagesOfLimitedLinks(t *testing.T) {
	m := newLimitsFixture(t)
	for _, child := range []string{"/a", "/a/b", "/a/c"} {
		for _, parent := range []string{"/p", "/p/q"} {
			for _, role := range []ID{{}, viewerID, editorID} {
				m.must(m.limited(child, parent, ID{}, role))
			}
		}
	}
	p := m.project()
	for name, list := range map[string]func(after Link) []Link{
		"from": func(after Link) []Link { return slices.Collect(p.LinksFrom("/a", after)) },
		"to":   func(after Link) []Link { return slices.Collect(p.LinksTo("/p", after)) },
	} {
		all := list(Link{})
		if len(all) != 18 {
			t.Fatalf("%s: got %d links, want 18", name, len(all))
		}
		for i, link := range all {
			link.Limits, _ = ParseLinkLimits(link.Limits.String())
			if got := list(link); !slices.Equal(got, all[i+1:]) {
				t.Errorf("%s, after %v: got %v, want %v", name, link, got, all[i+1:])
			}
		}
	}
}

func TestNearestBlockingLinkIsNamed(t *testing.T) {
	m := newLimitsFixture(t)
	m.must(m.limited("/space", "/team", ID{}, viewerID))
	m.must(m.limited("/page/1", "/space", shareID, ID{}))
	m.must(m.limited("/page/2", "/page/1", shareID, ID{}))
	m.link("/page/3", "/page/2")
	why := func(name string) string {
		p := m.project()
		if m.allows("anna", "/page/3", name) {
			return "allowed"
		}
		d := p.WhyDenied(Subject{Principal: "anna"}, "/page/3", base.Must(p.Permission(name)), 1, 1)
		if d.Reason == DeniedStoppedOnResource {
			return "stopped on " + d.Stop.URI
		}
		return fmt.Sprint(d.BlockingLink.Child, " ", d.BlockingLink.IsPassMissing)
	}
	for _, step := range []struct {
		body        Body
		read, write string
	}{
		{&Checkpoint{}, "/page/2 true", "/space false"},
		{&PutGrant{m.scope, "anna", "/page/2", []ID{shareID}, nil}, "/page/1 true", "/space false"},
		{&PutGrant{m.scope, "anna", "/space", []ID{shareID}, nil}, "/page/1 true", "/space false"}, // a pass is not inherited
		{&PutGrant{m.scope, "anna", "/page", []ID{shareID}, nil}, "allowed", "/space false"},
		{m.stopOn("anna", "/page/1", shareID), "stopped on /page/1", "/space false"},
	} {
		m.must(step.body)
		if read, write := why("doc.read"), why("doc.write"); read != step.read || write != step.write {
			t.Errorf("after %+v: got %q and %q, want %q and %q", step.body, read, write, step.read, step.write)
		}
	}
}

func TestRestoreNamesTheExpiriesOfLinksThatItLifts(t *testing.T) {
	m := newFixtureWithKeys(t)
	m.must(m.limited("/shortened", "/team", shareID, viewerID))
	m.mustBy(expiring(project.MaxExpiry, m.limited("/kept", "/team", ID{}, viewerID)))
	backup := m.store.State().Backup()
	m.mustBy(expiring(project.MaxExpiry, &DeleteLink{Scope: m.scope, URI: "/shortened", Parent: "/team", Pass: shareID, Role: viewerID}))
	m.mustBy(expiring(project.MaxExpiry, m.limited("/new", "/team", ID{}, viewerID)))
	before := m.store.State()
	got := before.AfterRestore(backup, 0).LiftedSince(before).Restrictions
	if want := []Restriction{{RestrictionExpiry, m.scope.Organisation, "production", "/shortened", "link to /team"}}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestRestoreNamesTheLimitsOfLinksThatItLifts(t *testing.T) {
	m := newFixtureWithKeys(t)
	for _, child := range []string{"/restricted", "/removed", "/both"} {
		m.must(m.limited(child, "/team", ID{}, ID{}))
	}
	m.must(m.limited("/kept", "/team", shareID, ID{}))
	backup := m.store.State().Backup()
	m.must(&UnlinkResource{m.scope, "/restricted", "/team"})
	m.must(&UnlinkResource{m.scope, "/removed", "/team"})
	for _, child := range []string{"/restricted", "/both", "/new"} {
		m.must(m.limited(child, "/team", shareID, ID{}))
		m.must(m.limited(child, "/team", ID{}, viewerID))
	}
	before := m.store.State()
	got := before.AfterRestore(backup, 0).LiftedSince(before).Restrictions
	want := []Restriction{{RestrictionLinkLimit, m.scope.Organisation, "production", "/restricted", "link to /team"}}
	if !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

// A pass elsewhere must not make a list of holders incomplete.
func TestGroupIsPartialOnlyNearAPass(t *testing.T) {
	m := newLimitsFixture(t)
	m.must(m.limited("/page", "/team", shareID, ID{}))
	m.must(&PutGrant{m.scope, "group:sent", "/team", nil, []ID{editorID}})
	p := m.project()
	for _, c := range []struct {
		uri, actor string
		isPartial  bool
	}{{"/team", "agent", false}, {"/page", "", true}} {
		list := &HolderList{Subject: Subject{Actor: c.actor}, URI: c.uri, Wanted: base.Must(p.Permission("doc.read"))}
		isPartial := false
		for _, step := range slices.Collect(list.After(p, "")) {
			isPartial = isPartial || step.Partial == "group:sent"
		}
		if isPartial != c.isPartial {
			t.Errorf("on %s, the group is partial: %t", c.uri, isPartial)
		}
	}
}

// A reviewer must not read "up to viewer" about somebody who can write.
func TestSourcesNameTheWidestRoute(t *testing.T) {
	m := newLimitsFixture(t)
	narrow := ID{0x70}
	m.must(&PutRole{m.scope, narrow, "writer", "", []ID{writeID}, nil, nil})
	m.must(&PutRole{m.scope, ID{0x71}, "admin", "", []ID{readID, writeID, shareID}, nil, nil})
	m.link("/middle", "/team")
	m.must(m.limited("/a", "/team", ID{}, viewerID))
	m.link("/a", "/middle")
	m.must(m.limited("/b", "/team", ID{}, narrow))
	m.must(m.limited("/b", "/team", ID{}, ID{0x71}))
	m.must(m.limited("/c", "/team", ID{}, viewerID))
	m.must(m.limited("/c", "/middle", shareID, ID{}))
	p := m.project()
	describe := func(chain []Link) string {
		r := linkRecord(project.ViewOf(p), chain[0])
		return r.Name + " " + r.HoldersOf + r.UpTo
	}
	for uri, want := range map[string][2]string{
		"/a": {"/middle ", "/middle "}, "/b": {"/team admin", "/team admin"}, "/c": {"/team viewer", "/middle doc.share"},
	} {
		var got [2]string
		for by := range p.Giving(Subject{Principal: "anna"}, uri, nil) {
			got[0] = describe(by.Links)
		}
		stored := Source{Grant: p.Grant("anna", "/team")}
		stored.Links, _ = p.ChainTo("/team", uri, nil)
		got[1] = describe(p.WidestChain(uri, nil, &stored))
		if got != want {
			t.Errorf("on %s, the effective and the stored grant go through %q, want %q", uri, got, want)
		}
	}
}

// A report of unused grants must not name a pass that a check has relied on.
func TestPassCountsAsUsed(t *testing.T) {
	m := newLimitsFixture(t)
	m.must(m.limited("/page", "/team", shareID, ID{}))
	m.must(&PutGrant{m.scope, "anna", "/page", []ID{shareID}, nil})
	var used []string
	d, err := m.project().CheckUsing(Subject{Principal: "anna"}, []string{"/page"}, []string{"doc.read"}, func(_, uri string) {
		used = append(used, uri)
	})
	if want := []string{"/team", "/page"}; err != nil || !d.Passed || !slices.Equal(used, want) {
		t.Errorf("got %v, %v and the grants on %q, want those on %q", d, err, used, want)
	}
	used = nil
	for by := range m.project().Giving(Subject{Principal: "anna"}, "/page", nil) {
		by.ReportUse(func(_, uri string) { used = append(used, uri) })
	}
	if want := []string{"/page", "/team", "/page"}; !slices.Equal(used, want) {
		t.Errorf("the sources use the grants on %q, want those on %q", used, want)
	}
}

// BenchmarkCheckThroughLimits compares checks through five plain links with checks through five limited ones, in 100 tenants. The plain
// ones are in a project without limits that has the same grants. The user is in three groups, of which the second has the role.
func BenchmarkCheckThroughLimits(b *testing.B) {
	const tenants, chains = 100, 8
	const none, user = -2, -1
	for _, c := range []struct {
		name       string
		pass, role ID
		holder     int // of the passes: none, the user, or the number of a group
	}{
		{"no passes/plain", ID{}, ID{}, none},
		{"no passes/up_to", ID{}, editorID, none},
		{"user/plain", ID{}, ID{}, user},
		{"user/holders_of", shareID, ID{}, user},
		{"group/plain", ID{}, ID{}, 2},
		{"group/holders_of", shareID, ID{}, 2},
		{"group/both", shareID, editorID, 2},
	} {
		m := newFixture(b)
		var requests [][2]string
		for t := range tenants {
			root := benchFolder(t, -1)
			holders := map[int]string{user: benchUUID(1, t)}
			var bodies []Body
			for g := range 3 {
				holders[g] = GroupPrefix + benchUUID(3+g, t)
				bodies = append(bodies, &PutGroup{m.scope, holders[g], ""}, &AddMembers{m.scope, holders[g], []string{holders[user]}},
					&PutGrant{m.scope, holders[g], benchFolder(t, 1000+g), nil, []ID{viewerID}})
			}
			bodies = append(bodies, &PutGrant{m.scope, holders[1], root, nil, []ID{editorID}})
			for n := range chains * chainLength {
				parent := root
				if n%chainLength > 0 {
					parent = benchFolder(t, n-1)
				}
				bodies = append(bodies, m.limited(benchFolder(t, n), parent, c.pass, c.role))
				if c.holder != none {
					bodies = append(bodies, &PutGrant{m.scope, holders[c.holder], benchFolder(t, n), []ID{shareID}, nil})
				}
				if n%chainLength == chainLength-1 {
					requests = append(requests, [2]string{holders[user], benchFolder(t, n)})
				}
			}
			m.apply(bodies...)
		}
		p, permissions := m.project(), []string{"doc.read"}
		b.Run(c.name, func(b *testing.B) {
			b.ReportAllocs()
			for i := 0; b.Loop(); i++ {
				q := &requests[i*37%len(requests)]
				if d, err := p.Check(q[0], q[1:], permissions); err != nil || !d.Passed {
					b.Fatal(d, err)
				}
			}
		})
	}
}
