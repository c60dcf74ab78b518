package undo

import (
	"cmp"
	"slices"

	"github.com/remit-io/remit/fsm"
)

// reversals match the changes of an undo to the revisions that they revert exactly, which its entry does not record.
type reversals map[itemTransition][]uint64 // the oldest first

// revertedBy returns the reversals of an undo whose revisions lie on both sides of a move. Other entries need none.
func (t *timeline) revertedBy(r *Request, e *fsm.Entry) reversals {
	isBetween := func(m *move) bool { return e.Undoes[0] < m.revision && m.revision < e.Undoes[len(e.Undoes)-1] }
	if len(e.Undoes) < 2 || !r.Budget.Spend(len(t.moves)) || !slices.ContainsFunc(t.moves, isBetween) {
		return nil
	}
	all := reversals{}
	for _, revision := range e.Undoes {
		for c := range r.transitionsOf(t.changesAt(r, revision)) {
			inverse := itemTransition{c.item, c.after, c.before}
			all[inverse] = append(all[inverse], revision)
		}
	}
	return all
}

// take returns the oldest revision that the undo's next change reverts, or 0 if one of its items has no match.
func (all reversals) take(c *fsm.Change) (oldest uint64) {
	before, after := transition(c)
	for it := range itemsOf(c) {
		key := itemTransition{it, before, after}
		revisions := all[key]
		if len(revisions) == 0 {
			return 0
		}
		latest := revisions[len(revisions)-1]
		all[key], oldest = revisions[:len(revisions)-1], min(cmp.Or(oldest, latest), latest)
	}
	return oldest
}
