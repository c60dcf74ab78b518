package undo

import (
	"slices"

	"github.com/remit-io/remit/fsm"
)

// An attribution says whose changes of an item an earlier undo has reverted. It is zero if that is unknown.
type attribution uint8

const (
	revertsOwn   attribution = 1 << iota // changes that are to be undone now, or undos of only those
	revertsOther                         // later changes
)

// attribute attributes the tracked items of an undo that reverted own and other entries together, which its entry does not record.
// An item is then treated as if the unrelated entries had been undone separately.
func (ts *trackers) attribute(r *Request, e *fsm.Entry, later *timeline) {
	if !slices.ContainsFunc(e.Undoes, func(revision uint64) bool { return ts.own[revision] || len(ts.attributions[revision]) > 0 }) {
		return
	}
	found, ownInverses := map[item]attribution{}, map[itemTransition]int{}
	for _, revision := range e.Undoes {
		for c := range r.transitionsOf(later.changesAt(r, revision)) {
			switch now := ts.relocations.follow(r, c.item, revision); {
			case c.parent != "" || len(ts.of(now, e.Revision)) == 0: // links do not follow moves
			case later.at(revision).own || ts.attributions[revision][c.item] == revertsOwn:
				found[now] |= revertsOwn
				ownInverses[itemTransition{now, c.after, c.before}]++
			case ts.own[revision]: // a blocked move, which stays
				found[now] |= revertsOwn | revertsOther
			default:
				found[now] |= revertsOther
			}
		}
	}
	// Entries from before the timeline show only as changes that no own one explains.
	for c := range r.transitionsOf(e.Changes) {
		if found[c.item] == revertsOwn {
			if ownInverses[c]--; ownInverses[c] < 0 {
				found[c.item] |= revertsOther
			}
		}
	}
	ts.attributions[e.Revision] = found
}
