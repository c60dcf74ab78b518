package fsm

import "github.com/remit-io/remit/fsm/internal/base"

// UnchangedByScan is State.Unchanged without the history's index.
func UnchangedByScan(s *State, since Since, changes []Change) error {
	return base.OrNil(s.unchanged(since, changes, false, nil))
}

// EffectUnchangedByScan is Trial.EffectUnchanged without the history's index.
func EffectUnchangedByScan(t *Trial, since Since, commands []Body) error {
	return t.effectUnchanged(since, commands, func(of ID) *HistoryQuery { return NewHistoryQuery(of).Everything() }, nil)
}
