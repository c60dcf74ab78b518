package undo

import (
	"cmp"
	"slices"

	"github.com/remit-io/remit/fsm"
)

// An attribution says which revisions an entry has reverted for one item. It is zero if the entry is no undo.
type attribution struct {
	first    uint64 // the oldest of them
	lastOwn  uint64 // the latest that is to be undone now, or that only undid or redid such changes
	hasOther bool   // some are later changes
}

func (a attribution) isOnlyOwn() bool { return a.lastOwn != 0 && !a.hasOther }

// attributionOf returns what has to be assumed for an item that is not attributed: the entry may have reverted any of its revisions.
func (ts *trackers) attributionOf(e *fsm.Entry) (a attribution) {
	for _, revision := range e.Undoes {
		if a.first, a.hasOther = e.Undoes[0], true; ts.own[revision] {
			a.lastOwn = revision
		}
	}
	return a
}

// attribute attributes the tracked items of an undo that reverted own and other entries together, which its entry does not record.
// An item is then treated as if the unrelated entries had been undone separately.
func (ts *trackers) attribute(r *Request, e *fsm.Entry, later *timeline) {
	if !slices.ContainsFunc(e.Undoes, func(revision uint64) bool { return ts.own[revision] || len(ts.attributions[revision]) > 0 }) {
		return
	}
	found, ownInverses := map[item]attribution{}, map[itemTransition]int{}
	for _, revision := range e.Undoes {
		for c := range r.transitionsOf(later.changesAt(r, revision)) {
			now := ts.relocations.follow(r, c.item, revision)
			if c.parent != "" || len(ts.of(now, e.Revision)) == 0 { // links do not follow moves
				continue
			}
			a, isOwn := found[now], later.at(revision).own || ts.attributions[revision][c.item].isOnlyOwn()
			if isOwn || ts.own[revision] { // a blocked move is selected, but stays
				a.lastOwn = revision
				ownInverses[itemTransition{now, c.after, c.before}]++
			}
			found[now] = attribution{cmp.Or(a.first, revision), a.lastOwn, a.hasOther || !isOwn}
		}
	}
	// Entries from before the timeline show only as changes that no own one explains.
	for c := range r.transitionsOf(e.Changes) {
		if a := found[c.item]; a.isOnlyOwn() {
			if ownInverses[c]--; ownInverses[c] < 0 {
				found[c.item] = attribution{e.Undoes[0], a.lastOwn, true}
			}
		}
	}
	ts.attributions[e.Revision] = found
}
