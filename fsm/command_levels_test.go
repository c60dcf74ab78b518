package fsm

import (
	"maps"
	"slices"
	"testing"

	"github.com/remit-io/remit/fsm/internal/base"
)

// A kind of command is first in the golden log of some level, and is rejected below that level: older nodes would halt on it. The logs of
// released levels are frozen, so a new kind needs a new level.
func TestEveryKindNeedsItsLevel(t *testing.T) {
	t.Parallel()
	since := map[Kind]uint32{}
	for _, log := range slices.Backward(goldenLogs(t)) {
		level := log.level
		for _, c := range log.commands {
			if since[kindOf(c.Body)] = level; kindOf(c.Body) == KindTransaction {
				for _, part := range c.Body.(*Transaction).Parts {
					since[kindOf(part.Body)] = level
				}
			}
		}
	}
	// These are older than the first log that has them, if any does.
	since[KindRaiseLevel] = 1
	for _, kind := range []Kind{KindRemovePrincipal, KindRemoveResource, KindMoveResource, KindUndeletePermission, KindUndeleteRole} {
		since[kind] = base.LevelOfTransactions
	}
	since[KindConfirmRepair] = base.LevelOfRepairs // it needs a restore, so TestGoldenRepair has it instead of a log
	for _, name := range slices.Sorted(maps.Keys(goldenCommands)) {
		body := goldenCommands[name]
		level := since[kindOf(body)]
		if level == 0 {
			t.Errorf("%s: no golden log has a %T. Raise MaxLevel, and add it to goldenLog", name, body)
		}
		if level <= 1 {
			continue
		}
		first := *goldenCommands["01_init"].(*Init)
		first.Level = level - 1
		m := &machine{t: t, store: newStore(t)}
		m.must(&first)
		if r := m.apply(body)[0]; !because(base.LevelTooLow).Is(r.Err) {
			t.Errorf("%s is of level %d, but at level %d it comes to %v: see batch.requireLevel", name, level, level-1, r.Err)
		}
	}
}
