package fsm

import (
	"fmt"
	"slices"
	"testing"

	"github.com/remit-io/remit/fsm/internal/base"
)

var goldenTenants = Scope{Organisation: goldenScope.Organisation, Project: ID{0x28}}

func goldenInTenants(bodies ...Body) (log []*Command) {
	for _, body := range bodies {
		c := byCluster(body)
		c.Envelope.Time = 1_803_000_000_000
		log = append(log, c)
	}
	return log
}

// goldenAtLimits fills a project up to the limits that level 28 raises.
func goldenAtLimits() []*Command {
	s, all := goldenTenants, new(Transaction)
	add := func(bodies ...Body) {
		for _, body := range bodies {
			all.Parts = append(all.Parts, &Command{Body: body})
		}
	}
	for i := range MaxMemberships {
		team := fmt.Sprint("group:t@/", i)
		add(&PutScopedGroup{s, team, ""}, &AddMembers{s, team, []string{"c"}}, &SetCursor{s, fmt.Sprint(i), "", "1"})
	}
	for i := range MaxParents {
		add(&LinkResource{s, "/shared", fmt.Sprint("/", i), nil, false})
	}
	add(&PutGroup{s, "group:0", ""})
	for i := 1; i < MaxGroupDepth; i++ {
		add(&PutGroup{s, fmt.Sprint("group:", i), ""}, &AddMembers{s, fmt.Sprint("group:", i-1), []string{fmt.Sprint("group:", i)}})
	}
	return goldenInTenants(&CreateProject{s, "tenants"}, all, &PutScopedGroup{s, "group:t@/new", ""})
}

// goldenBeyondLimits fail below level 28, and succeed from then on.
func goldenBeyondLimits() []*Command {
	s := goldenTenants
	return goldenInTenants(
		&AddMembers{s, "group:t@/new", []string{"c"}}, &AddMembers{s, "group:t@/new", []string{"group:0"}},
		&LinkResource{s, "/shared", "/new", nil, false}, &SetCursor{s, "new", "", "1"})
}

func goldenLogOfLevel28() []*Command {
	return slices.Concat(goldenAtLimits(), goldenBeyondLimits(), []*Command{byCluster(&RaiseLevel{28})}, goldenBeyondLimits())
}

// goldenStateOfLevel28 upgrades the state of level 27.
func goldenStateOfLevel28(t testing.TB) *State {
	m := &machine{t: t, store: newStore(t), scope: goldenTenants}
	m.store.publish(goldenStateOfLevel27(t))
	m.index = m.store.Revision()
	succeed := func(log ...*Command) {
		for i, r := range m.play(log...) {
			if r.Err != nil {
				t.Fatalf("command %d, a %T: %v", i, log[i].Body, r.Err)
			}
		}
	}
	succeed(goldenAtLimits()...)
	for i, want := range []*base.Problem{base.TooManyMemberships, base.GroupTooDeep, base.TooManyParents, base.TooManyCursors} {
		if err := m.play(goldenBeyondLimits()[i])[0].Err; !because(want).Is(err) {
			t.Fatalf("command %d at level 27: %v", i, err)
		}
	}
	succeed(byCluster(&RaiseLevel{28}))
	succeed(goldenBeyondLimits()...)
	return m.store.State()
}

func TestGoldenDeltaOfLevel28(t *testing.T) {
	m := newFixtureAt(t, 28)
	m.must(&PutScopedGroup{m.scope, "group:eng@/ws/1", ""})
	whole, _ := m.store.State().WholeDelta(m.project()).Encode(nil)
	if _, err := replicaOf(golden(t, "replica_whole_of_level_28", whole)); err != nil {
		t.Error(err)
	}
}
