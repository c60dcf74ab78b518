package fsm

import (
	"slices"
	"testing"
)

// goldenLinks use what level 19 adds. Below it, the commands of links fail. At it, only the last three do.
func goldenLinks(round byte) (log []*Command) {
	for i, body := range []Body{
		goldenCommands["52_link_resource"], &LinkResource{goldenScope, "/f/2", "/f/1", nil, false}, &LinkResource{goldenScope, "/f/3", "/f/2", nil, false},
		&LinkResource{goldenScope, "/f/3", "/gone/1", nil, false}, &LinkResource{goldenScope, "/gone/1", "/f/1", nil, false}, &LinkResource{goldenScope, "/f/3", "/f/9", nil, false},
		goldenCommands["52_link_resource_with_previous"], goldenCommands["53_unlink_resource"], goldenCommands["54_set_display_name"],
		&SetDisplayName{goldenScope, "/gone/1", "Old"}, &SetDisplayName{goldenScope, "/gone/1", "Older"}, &SetDisplayName{goldenScope, "/named", "Moves"},
		&CloseResource{goldenScope, "/f/2", false}, &RemoveResource{goldenScope, "/gone", false}, &MoveResource{goldenScope, "/named", "/renamed"},
		&LinkResource{goldenScope, "/f/1", "/f/3/below", nil, false}, &LinkResource{goldenScope, "/f/3", "/f/1", new("/gone/1"), false}, &MoveResource{goldenScope, "/f/9", "/g"},
	} {
		c := goldenRequest(0, body)
		c.Envelope.Request, c.Envelope.Time = ID{0x1f, round, byte(i)}, 1_800_400_000_000
		log = append(log, c)
	}
	return log
}

// goldenLogOfLevel19 is what that log has behind the one of level 18.
func goldenLogOfLevel19() []*Command {
	return slices.Concat(goldenLinks(0), []*Command{byCluster(&RaiseLevel{19})}, goldenLinks(1))
}

// goldenStateOfLevel19 upgrades the state of level 18, and adds links and display names.
func goldenStateOfLevel19(t testing.TB) *State {
	m := &machine{t: t, store: newStore(t), scope: goldenScope}
	m.store.publish(goldenStateOfLevel18(t))
	m.index = m.store.Revision()
	m.must(&RaiseLevel{19})
	results := m.play(goldenLinks(0)...)
	for i, r := range results {
		if (r.Err != nil) != (i >= len(results)-3) {
			t.Fatalf("command %d: %v", i, r.Err)
		}
	}
	return m.store.State()
}
