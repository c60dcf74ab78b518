package fsm

import (
	"fmt"
	"slices"
	"testing"
)

// goldenComparisons use what level 20 adds. At it, only the last three fail.
func goldenComparisons(round byte) (log []*Command) {
	permission, inner, outer, other := ID{0x20, round, 1}, ID{0x20, round, 2}, ID{0x20, round, 3}, ID{0x20, round, 4}
	put := func(id ID, includes *IncludedRoles, permissions ...ID) Body {
		return &PutRole{Scope: goldenScope, ID: id, Name: fmt.Sprintf("compares %x", id[:3]), Permissions: permissions, Includes: includes}
	}
	set := func(role ID, conditions ...string) Body { return &SetConditions{goldenScope, role, conditions} }
	for i, body := range []Body{
		&PutPermission{Scope: goldenScope, ID: permission, Name: fmt.Sprint("draft.read", round), Sensitive: new(true)},
		put(inner, nil, permission), put(outer, &IncludedRoles{Roles: []ID{inner}}), put(other, nil),
		set(inner, "a = 1"), set(other, "author = $principal"), set(inner, "author is principal", "reviewer is not principal"),
		set(outer, "a <= $b", "a is $c", "a is not $d"), set(other, "a!=x", "a not in x,y", "b<5", "b>-1.5"),
		put(outer, nil, permission), put(outer, &IncludedRoles{Roles: []ID{inner}}, permission), put(outer, &IncludedRoles{Roles: []ID{inner, other}}),
		&DeleteRole{goldenScope, inner}, &UndeleteRole{goldenScope, inner, fmt.Sprint("undeleted ", round), ""}, &DeleteRole{goldenScope, other},
		set(outer, "status is published"), set(outer, "a != $b"), set(outer, "a"),
	} {
		c := goldenRequest(0, body)
		c.Envelope.Request, c.Envelope.Time = ID{0x20, round, byte(i)}, 1_800_500_000_000
		log = append(log, c)
	}
	return log
}

// goldenLogOfLevel20 is what that log has behind the one of level 19.
func goldenLogOfLevel20() []*Command {
	return slices.Concat(goldenComparisons(0), []*Command{byCluster(&RaiseLevel{20})}, goldenComparisons(1))
}

// goldenStateOfLevel20 upgrades the state of level 19, and adds the new conditions.
func goldenStateOfLevel20(t testing.TB) *State {
	m := &machine{t: t, store: newStore(t), scope: goldenScope}
	m.store.publish(goldenStateOfLevel19(t))
	m.index = m.store.Revision()
	m.must(&RaiseLevel{20})
	results := m.play(goldenComparisons(0)...)
	for i, r := range results {
		if (r.Err != nil) != (i >= len(results)-3) {
			t.Fatalf("command %d: %v", i, r.Err)
		}
	}
	return m.store.State()
}
