package fsm

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/project"
)

func (m *machine) link(child, parent string) {
	m.t.Helper()
	m.must(&LinkResource{m.scope, child, parent, nil, false})
}

// stepsOf returns how much of a budget a read takes.
func (m *machine) stepsOf(read func(*Project)) int {
	p := m.project().WithBudget(NewBudget(1<<24, func() (int, error) { return 0, errors.New("too much work") }))
	read(p)
	return project.ViewOf(p).Budget().Used()
}

func TestLinksThatAreRejected(t *testing.T) {
	m := newFixture(t)
	m.link("/b", "/a/x")
	m.link("/c", "/b/closed")
	m.must(&CloseResource{m.scope, "/b/closed", false})
	var links []Body
	for i := range MaxResourceParents {
		links = append(links, &LinkResource{m.scope, "/full", fmt.Sprint("/p/", i), nil, false})
	}
	m.apply(links...)
	for _, c := range []struct {
		body Body
		want refusal
	}{
		{&LinkResource{m.scope, "/a", "/a/", nil, false}, because(base.LinkCycle, "/a -> /a")},
		{&LinkResource{m.scope, "/a", "/a/b", nil, false}, because(base.LinkCycle, "/a -> /a/b -> /a")},
		{&LinkResource{m.scope, "/a", "/c", nil, false}, because(base.LinkCycle, "/a -> /c -> /b/closed -> /b -> /a/x -> /a")},
		{&LinkResource{m.scope, "/b", "/c", new("/a/x"), false}, because(base.LinkCycle)},
		{&LinkResource{m.scope, "/b", "/d", new("/a"), false}, because(base.NotAParent, "/b", "/a")},
		{&LinkResource{m.scope, "/b", "/d", new(""), false}, because(base.ParentNotNamed)},
		{&LinkResource{m.scope, "/full", "/d", nil, false}, because(base.TooManyParents, MaxResourceParents)},
		{&LinkResource{m.scope, "/a", "/", nil, false}, because(base.RootLinked)},
		{&UnlinkResource{m.scope, "/", "/a"}, because(base.RootLinked)},
		{&LinkResource{builtInScope, "/a", "/b", nil, false}, because(base.LinksInBuiltIn)},
		{&SetDisplayName{m.scope, "/a", "line\nbreak"}, because(base.NameInvisible)},
		{&MoveResource{m.scope, "/a", "/z"}, because(base.LinksMoved, "/a")},
		{&MoveResource{m.scope, "/z", "/c"}, because(base.LinksMoved, "/c")},
	} {
		m.refuses(byCluster(c.body), c.want)
	}
	if r := m.must(&LinkResource{m.scope, "/full", "/d", new("/p/0"), false}); len(r.Changes) != 2 {
		t.Errorf("a move with %d parents changes %v", MaxResourceParents, r.Changes)
	}
	if r := m.must(&LinkResource{m.scope, "/full", "/d", new("/d"), false}); len(r.Changes) > 0 {
		t.Errorf("a move to the same parent changes %v", r.Changes)
	}
}

func TestQuotaStopsOnlyGrowingLinks(t *testing.T) {
	m := newFixture(t)
	m.link("/a", "/b")
	m.store.publish(withQuotas(m.store.State(), m.scope.Organisation, Quotas{Bytes: 1}))
	m.refuses(byCluster(&LinkResource{m.scope, "/a", "/c", nil, false}), because(base.BytesQuotaExceeded))
	m.refuses(byCluster(&SetDisplayName{m.scope, "/a", "Salaries"}), because(base.BytesQuotaExceeded))
	m.must(&LinkResource{m.scope, "/a", "/c", new("/b"), false})
	m.must(&UnlinkResource{m.scope, "/a", "/c"})
}

func TestAdminPermissionsOfLinks(t *testing.T) {
	m := newFixtureWithKeys(t)
	const create, remove = "principal.assignment.create", "principal.assignment.delete"
	on := func(name string) string { return own("project", "production", "resource", name) }
	needs := func(body Body, all ...[2]string) {
		t.Helper()
		for _, needed := range all {
			m.refuses(by(emptyKey, body), missing(needed[0], needed[1]))
			m.must(&PutGrant{builtInScope, KeyPrincipal(emptyKey), needed[1], []ID{permissionID(needed[0])}, nil})
		}
		m.mustBy(by(emptyKey, body))
	}
	m.link("/linked", "/elsewhere")
	for _, uri := range []string{"/linked", "/linked/below", "/plain"} {
		m.must(&CloseResource{m.scope, uri, false})
	}
	needs(&CloseResource{m.scope, "/plain", true})
	needs(&CloseResource{m.scope, "/linked/below", true}) // the link still has no effect
	m.refuses(by(emptyKey, &CloseResource{m.scope, "/linked", true}), missing("permission.get", own("permission")))
	needs(&LinkResource{m.scope, "/a", "/b", nil, false},
		[2]string{create, on("a")}, [2]string{create, on("b")}, [2]string{"permission.get", own("permission")}, [2]string{"role.get", own("role")})
	needs(&CloseResource{m.scope, "/linked", true})
	needs(&LinkResource{m.scope, "/a", "/b/c", new("/b"), false}, [2]string{remove, on("a")})
	needs(&UnlinkResource{m.scope, "/other", "/a"})
}

func TestDiamondsTakeLinearWork(t *testing.T) {
	m := newFixture(t)
	const layers = 60
	for i := range 4 * layers {
		m.link(fmt.Sprint("/", i/4+1, "/", i%2), fmt.Sprint("/", i/4, "/", i/2%2))
	}
	m.link("/0", "/project/456")
	for principal, want := range map[string]bool{"usr_1": true, "usr_2": false} {
		if steps := m.stepsOf(func(p *Project) {
			if d, err := p.Check(principal, []string{"/60/0"}, []string{"doc.read"}); err != nil || d.Passed != want {
				t.Errorf("%s: %v, %v", principal, d, err)
			}
		}); steps > 100*layers {
			t.Errorf("%s takes %d steps", principal, steps)
		}
	}
	tooMuch := errors.New("too much work")
	budget := NewBudget(100, func() (int, error) { return 0, tooMuch })
	if _, err := m.project().CheckWithin(budget, Subject{Principal: "usr_1"}, []string{"/60/0"}, []string{"doc.read"}, nil); !errors.Is(err, tooMuch) {
		t.Errorf("a check beyond its budget returns %v", err)
	}
}

func TestSearchForCyclesIsBounded(t *testing.T) {
	m := newFixture(t)
	var chain []Body
	for i := range MaxAncestorLinks + 1 {
		chain = append(chain, &LinkResource{m.scope, fmt.Sprint("/", i), fmt.Sprint("/", i+1), nil, false})
	}
	m.apply(chain...)
	m.link("/a", "/1")
	m.refuses(byCluster(&LinkResource{m.scope, "/a", "/0", nil, false}), because(base.TooManyAncestors, MaxAncestorLinks))
	m.refuses(byCluster(&LinkResource{m.scope, "/99", "/0", nil, false}),
		because(base.LinkCycle, "/99 -> /0 -> /1 -> /2 -> /3 -> /4 -> /5 -> … -> /94 -> /95 -> /96 -> /97 -> /98 -> /99"))
}

func TestCheckThroughLinksDoesNotAllocate(t *testing.T) {
	m := newFixture(t)
	m.link("/a", "/b")
	m.link("/b", "/project/456/x")
	p, uris, permissions := m.project(), []string{"/a/doc"}, []string{"doc.read"}
	if n := testing.AllocsPerRun(100, func() {
		if d, _ := p.Check("usr_1", uris, permissions); !d.Passed {
			t.Fatal("denied")
		}
	}); n > 0 {
		t.Errorf("%v allocations", n)
	}
}

// Each part has to fit into an entry of the history, or the snapshot could not be read.
func TestRemovingAndMovingManyLongResources(t *testing.T) {
	m := newFixture(t)
	long := strings.Repeat("x", 2000)
	for i := range 400 {
		inside, outside := fmt.Sprint("/ws/", i, long), fmt.Sprint("/ws-2/", i, long)
		m.apply(&LinkResource{m.scope, inside, outside + "p", nil, false}, &LinkResource{m.scope, outside, inside, nil, false},
			&SetDisplayName{m.scope, inside, "a"}, &SetDisplayName{m.scope, fmt.Sprint("/old/", i, long), "b"})
	}
	m.link("/ws-2", "/kept")
	for _, body := range []Body{&RemoveResource{m.scope, "/ws", false}, &MoveResource{m.scope, "/old", "/new"}} {
		parts := 1
		for m.must(body).More {
			parts++
		}
		if err := checkUsage(m.store.State()); err != nil || parts == 1 {
			t.Errorf("%T in %d parts: %v", body, parts, err)
		}
	}
	m.restart()
	p := m.project()
	names := field[base.OrderedMap[string]](p, "displayNames").Len()
	if moved := len(slices.Collect(p.NamedResources("/new", ""))); p.LinkCount() != 1 || names != 400 || moved != 400 {
		t.Errorf("%d links and %d names remain, and %d have moved", p.LinkCount(), names, moved)
	}
}

// Neither a grant to everyone in each tenant nor the size of the project makes one tenant's list slower.
func TestDescendantsCostWhatTheTenantHolds(t *testing.T) {
	m := newFixture(t)
	var steps [][2]int
	for tenant := range 2000 {
		ws := fmt.Sprint("/ws/", tenant)
		m.apply(&PutGrant{m.scope, Everyone, ws + "/public", []ID{readID}, nil}, &PutGrant{m.scope, "group:" + ws, ws + "/root", []ID{readID}, nil},
			&LinkResource{m.scope, ws + "/a", ws + "/root", nil, false}, &LinkResource{m.scope, ws + "/b", ws + "/a", nil, false})
		cost := func(principal, uri string, heirs ...string) int {
			return m.stepsOf(func(p *Project) {
				d := Descendants{Subject: Subject{Principal: principal}, URI: uri}
				if got := slices.Collect(d.After(p, "")); !slices.Equal(got, append([]string{uri}, heirs...)) {
					t.Errorf("%s: %v", principal, got)
				}
			})
		}
		if tenant == 199 || tenant == 1999 {
			steps = append(steps, [2]int{cost("anna", "/ws/1"), cost("group:/ws/1", "/", "/ws/1/a", "/ws/1/b")})
		}
	}
	if steps[0] != steps[1] {
		t.Errorf("the steps grow with the project: %v", steps)
	}
}
