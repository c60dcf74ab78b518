package fsm

import (
	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/journal"
)

// UnchangedByScan is State.Unchanged without the history's index.
func UnchangedByScan(s *State, since Since, changes []Change) error {
	if len(changes) == 0 {
		return nil
	}
	return base.OrNil(s.unchanged(since, changes[0].Organisation, journal.EditFootprintOf(changes), nil, nil))
}

// EffectUnchangedByScan is Trial.EffectUnchanged without the history's index.
func EffectUnchangedByScan(t *Trial, since Since, commands []Body) error {
	return t.effectUnchanged(since, commands, func(of ID) *HistoryQuery { return NewHistoryQuery(of).Everything() }, nil)
}
