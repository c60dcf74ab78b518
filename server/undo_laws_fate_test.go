package server

import (
	"slices"

	"github.com/remit-io/remit/fsm"
)

// A lawFate is what the steps of a history mean for one record, under the path that it has by now.
type lawFate struct {
	value, want lawValue // with the selected changes, and before them
	selected    lawSteps // that changed it, and are neither undone nor reverted by others
	skipped     lawSteps // that others have reverted
	standing    lawSteps // that decided it, and are neither selected nor undone
	changed     lawSteps // those of them that changed its value
	later       lawSteps // those of them that came after a selected change

	carriedUntil int64 // of an unselected grant that a move has carried onto a selected one
	isMerged     bool
	isRecreated  bool     // a later step has created it anew
	replacedBy   lawSteps // the selected steps that have
}

// skipping returns the fate without the selected changes, if others have brought the record back to its value from before them.
// Some steps cannot be skipped.
func (f lawFate) skipping(except lawSteps) lawFate {
	if f.selected&except == 0 && f.later > f.selected && f.value == f.want && !f.isRecreated && f.replacedBy == 0 {
		f.skipped, f.selected, f.later, f.carriedUntil = f.skipped|f.selected, 0, 0, 0
	}
	return f
}

// selecting returns a copy with the fates for another selection.
func (o *lawOracle) selecting(selected lawSteps) *lawOracle {
	c := *o
	c.selected, c.undone, c.fates = selected, 0, make([]lawFate, len(o.records))
	for i, s := range slices.Backward(c.steps) {
		if s.revision == 0 && !s.expires { // a redundant command shares the entry of an earlier no-op on the same records
			for j, same := range c.steps[:i] {
				if slices.Equal(same.decides, s.decides) && selected.has(j) && slices.Equal(same.before, same.after) {
					c.selected |= 1 << i
				}
			}
		}
		if !c.selected.has(i) && !c.undone.has(i) {
			c.undone |= s.undoes
		}
	}
	for r := range c.fates {
		c.fates[r] = c.fate(r, len(c.steps)-1, 0)
	}
	return &c
}

// isFollowed reports whether a step is a move that stands.
func (o *lawOracle) isFollowed(i int) bool {
	s := o.steps[i]
	return len(s.moves) > 0 && s.reverted == nil && !o.selected.has(i) && !o.undone.has(i)
}

// fate returns that of a record after step i, as if the cancelled steps had not happened.
func (o *lawOracle) fate(record, i int, cancelled lawSteps) lawFate {
	if first := o.asked.first(); i < first {
		value := o.live(o.steps[first].before[record])
		return lawFate{value: value, want: value}
	}
	s, r, step := o.steps[i], o.records[record], lawSteps(1)<<i
	before, after, decides := s.before[record], s.after[record], s.decides[record]
	if o.isFollowed(i) {
		switch from, to := s.moves[0][0], s.moves[0][1]; {
		case r.kind == fsm.TypeLink: // which cannot follow
			decides = r.isAt(from) || r.isAt(to)
		case r.isAt(from):
			return lawFate{}
		case r.isAt(to):
			r.on = from + r.on[len(to):]
			return o.merged(o.fate(o.index[r], i-1, cancelled), o.fate(record, i-1, cancelled), step)
		}
	}
	if !decides || cancelled.has(i) || before == after && (o.undone.has(i) || o.selected.has(i)) {
		return o.fate(record, i-1, cancelled)
	}
	isUndo := s.reverted != nil && !o.selected.has(i)
	if isUndo {
		cancelled |= s.reverted[record]
	} else if before != after || o.isFollowed(i) {
		cancelled = 0 // an undo cancels out only with the latest changes, and a no-op that it has passed is none
	}
	f := o.fate(record, i-1, cancelled)
	switch {
	case isUndo && f.value == o.live(after): // it cancels out with what it reverted
	case o.selected.has(i):
		if f = f.skipping(o.moving()); f.selected == 0 {
			f.want = o.live(before)
		}
		f.value, f.selected, f.want.until = o.live(after), f.selected|step, max(f.want.until, f.carriedUntil)
		if r.kind == fsm.TypeGroup && f.want.exists() && !before.exists() && s.reverted == nil {
			f.replacedBy |= step
		}
	default:
		if f.standing |= step; before != after || isUndo {
			f.value, f.changed = o.live(after), f.changed|step
		}
		if f.selected == 0 {
			f.want = f.value
		} else {
			f.later, f.isRecreated = f.later|step, f.isRecreated || r.kind == fsm.TypeGroup && f.want.exists() && !before.exists() && after.exists()
		}
	}
	return f
}

// merged returns the fate of a record onto which a move has carried another.
func (o *lawOracle) merged(carried, found lawFate, move lawSteps) lawFate {
	isOverridden := found.skipping(0).selected != 0 && carried.selected == 0 && carried.value.exists()
	if carried.selected != 0 && found.selected != 0 {
		carried, found = carried.skipping(o.moving()), found.skipping(o.moving())
	}
	f := lawFate{
		value: lawValue{until: max(carried.value.until, found.value.until)}, want: lawValue{until: max(carried.want.until, found.want.until)},
		selected: carried.selected | found.selected, skipped: carried.skipped | found.skipped, later: carried.later | found.later,
		standing: carried.standing | found.standing, changed: carried.changed | found.changed, carriedUntil: max(carried.carriedUntil, found.carriedUntil),
		isMerged: true,
	}
	if isOverridden {
		f.want, f.later, f.carriedUntil = found.want, f.later|move, max(f.carriedUntil, carried.value.until)
	}
	return f
}
