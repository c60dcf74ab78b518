package fsm

import (
	"testing"

	"github.com/remit-io/remit/fsm/internal/base"
)

// goldenUpgradeToSplits finishes one split and undoes it, and leaves another unfinished, among the stops that both copy.
func goldenUpgradeToSplits() (log []*Command) {
	old, role, first, second := ID{0x5a, 1}, ID{0x5a, 2}, ID{0x5a, 3}, ID{0x5a, 4}
	grant := byCluster(&PutGrant{goldenScope, "zoë", "/geteilt", []ID{old}, nil})
	grant.Envelope.Time, grant.Envelope.Until = 1_803_000_000_000, 1_900_000_000_000
	for _, body := range []Body{
		&PutPermission{Scope: goldenScope, ID: old, Name: "split.old"},
		&PutRole{Scope: goldenScope, ID: role, Name: "splitter", Permissions: []ID{old}},
		&StopOnResource{Scope: goldenScope, Principal: "zoë", URI: "/geteilt/1", Permissions: []ID{old}},
		&SplitPermission{goldenScope, first, "split.early", "", old, 0, false}, // which fails
		&RaiseLevel{base.LevelOfSplits},
		nil,
		&SplitPermission{goldenScope, first, "split.first", "", old, 250, false},
		&SplitPermission{goldenScope, second, "split.first", "Geteilt", old, 0, false},
		&UnsplitPermission{goldenScope, first},
		&SplitPermission{goldenScope, second, "split.second", "", old, 1, false},
		&StopOnResource{Scope: goldenScope, Principal: Everyone, URI: "/geteilt/2", Permissions: []ID{old}},
	} {
		if body == nil {
			log = append(log, grant)
		} else {
			log = append(log, byCluster(body))
		}
	}
	return log
}

// goldenLogOfSplits is what the log of that level has behind the one of the level before.
func goldenLogOfSplits() []*Command {
	return append(goldenUpgradeToSplits(), byCluster(&Sweep{Scope: goldenScope, Limit: 10_000}),
		byCluster(&SplitPermission{goldenScope, ID{0x5a, 5}, "split.second", "", ID{0x5a, 1}, 0, false}))
}

// goldenStateOfSplits upgrades the state of the level before.
func goldenStateOfSplits(t testing.TB) *State {
	m := &machine{t: t, store: newStore(t), scope: goldenScope}
	m.store.publish(goldenStateOfLevel28(t))
	m.index = m.store.Revision()
	for i, c := range goldenUpgradeToSplits() {
		_, isSplit := c.Body.(*SplitPermission)
		err, isEarly := m.play(c)[0].Err, isSplit && m.store.State().Level < base.LevelOfSplits
		if !isEarly && err != nil || isEarly && !because(base.LevelTooLow, base.LevelOfSplits, base.LevelOfSplits-1).Is(err) {
			t.Fatalf("command %d, a %T: %v", i, c.Body, err)
		}
	}
	return m.store.State()
}
