package undo

import (
	"slices"

	"github.com/remit-io/remit/fsm"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
)

// markOrigins notes that a move or a rename brings the trackers of two items together.
func markOrigins(moved, there []*tracker) {
	if len(moved) > 0 && len(there) > 0 && !moved[0].isName {
		moved[0].isOrigin, there[0].isOrigin = true, true
	}
}

// mergeRestored is merge for items that one entry revoked, and that its undo has restored as one after a move or a rename.
func (ts *trackers) mergeRestored(r *Request, e *fsm.Entry, later *timeline) {
	for _, revision := range e.Undoes {
		if revision >= ts.relocations.lastTracked || ts.own[revision] {
			continue
		}
		origins, seen := map[item]int{}, map[item]bool{}
		for _, c := range later.itemChanges(r, revision) {
			if !seen[c.item] && (c.action == fsm.Revoked || c.action == fsm.Opened || c.action == fsm.Started) {
				origins[ts.relocations.follow(r, c.item, revision)]++
			}
			seen[c.item] = true
		}
		for it, count := range origins {
			if same := ts.of(it, revision); count > 1 && r.Budget.Spend(len(same)) &&
				(count > countOrigins(same) || slices.ContainsFunc(same, func(t *tracker) bool { return t.hasOtherSource(e) })) {
				for _, t := range same {
					if t.after.exists && t.current().exists {
						t.later = append(t.later, laterChange{revision: e.Revision, value: t.current()})
					}
				}
			}
		}
	}
}

// hasOtherSource reports whether an item that an entry has restored also stands for a change that is not to be undone.
func (t *tracker) hasOtherSource(e *fsm.Entry) bool {
	isBetween := func(c laterChange) bool { return c.revision != 0 && c.revision < e.Revision }
	return t.current().exists && (t.isOrigin && t.before.exists || slices.ContainsFunc(t.later, isBetween))
}

// isExtendedByOrigin reports whether an undo that has just restored a merged item now extends it, because another origin lasted longer.
// That is no later change: mergeRestored decides whether the other origin conflicts.
func (t *tracker) isExtendedByOrigin(e *fsm.Entry, before, after value) bool {
	return t.isOrigin && before.exists && after.outlasts(before) && len(e.Undoes) == 1 &&
		slices.ContainsFunc(t.popped, func(c laterChange) bool { return c.removes() && slices.Contains(c.undone, e.Revision) })
}

func countOrigins(same []*tracker) (count int) {
	for _, t := range same {
		if t.isOrigin {
			count++
		}
	}
	return count
}

// restoreMerged gives a merged item the longest-lived value that its origins had. The inverse of one origin's step cannot tell them
// apart, and also takes what is due to the others. So the longest-lived one is restored last.
func (ts *trackers) restoreMerged(r *Request, steps []Step, after map[item]bool, results []result) {
	for i, ofStep := range ts.ofStep {
		for _, t := range ofStep {
			if ts.lastApplied[t.item] != t {
				continue
			}
			longest := t
			for _, other := range ts.byItem[t.item] {
				if other.isOrigin && other.wanted(r).outlasts(longest.wanted(r)) && other.isRestorable(r, steps[other.step]) {
					longest = other
				}
			}
			if longest != t {
				longest.applies = false
				results[i].steps, after[t.item] = append(results[i].steps, longest.asRemoval(steps[longest.step])), true
			}
		}
	}
}

// isRestorable reports whether the later history leaves the item its value from before the step.
func (t *tracker) isRestorable(r *Request, step Step) bool {
	applies, _ := t.resolve(r, step)
	return applies || t.removed == 0 && len(t.later) > 0 && t.later[len(t.later)-1].value == t.before
}

// asRemoval returns a step whose inverse gives the item its earlier value, whatever is left of it.
func (t *tracker) asRemoval(step Step) Step {
	step = step.at(t.item, t.granted)
	if c := step.Change; c.Action == historyv1.Action_UPDATED {
		c.Action, c.Record = historyv1.Action_REVOKED, &historyv1.Record{Name: c.Record.GetName(), Until: c.Before.GetUntil()}
	}
	return step
}
