package server

import (
	"slices"

	"github.com/remit-io/remit/fsm"
)

// This oracle knows one rule: an undo leads to the state that the history would have led to without the selected steps. It replays the other
// steps' writes on a table of values, and uses neither the stored history nor anything of the planner.

// replay returns the values after all steps but some.
func (p *lawProject) replay(h *lawHistory, without lawSteps) lawSnapshot {
	values := slices.Clone(h.start)
	for n, s := range h.steps {
		isMove := len(s.moves) > 0 && s.asked == 0
		for i, r := range p.records {
			switch {
			case without.has(n):
			case isMove && r.kind != fsm.TypeLink:
				if from, to := s.moves[0][0], s.moves[0][1]; lawWithin(r.on, from) && values[i].exists() {
					r.on = to + r.on[len(from):]
					target := &values[p.index[r]]
					target.until, values[i] = max(target.until, values[i].until), lawValue{}
				}
			case s.before[i] != s.after[i] && !s.expires, s.asked == 0 && s.decides[i] && s.revision != 0:
				values[i] = s.after[i]
			}
		}
	}
	for i := range values {
		values[i] = h.live(values[i])
	}
	return values
}

// replayViolation returns the first law that the result of an undo breaks, or "".
func (p *lawProject) replayViolation(h *lawHistory, selected lawSteps, hasConflicts bool, got lawSnapshot) (law, detail string) {
	// An earlier undo may have cancelled some of its selection, and itself. With conflicts, a selected move may stay, as may what it overlaps.
	var uncertain lawSteps
	isLatest := true
	for n, s := range h.steps {
		if isLatest = isLatest && (n < selected.first() || selected.has(n) || s.expires); s.asked != 0 && (hasConflicts || !selected.has(n)) {
			uncertain |= (s.asked | 1<<n) &^ selected
		}
	}
	if hasConflicts {
		uncertain |= selected & h.moving()
	}
	want := p.replay(h, selected)
	if isLatest && (hasConflicts || !slices.Equal(want, got)) {
		return "law 1: the latest changes are not undone exactly", p.difference(want, got)
	}
	have, isExplained := h.now(), make([]bool, len(got))
	for toggled := range uncertain + 1 {
		if toggled&^uncertain != 0 {
			continue
		}
		for i, v := range p.replay(h, selected^toggled) {
			isExplained[i] = isExplained[i] || v == got[i]
		}
		for n := range h.steps { // a record that has its earlier value already is skipped, whatever came between
			later := lawSteps(0xff).after(n)
			for _, skipped := range []lawSteps{later, later &^ h.moving()} {
				for i, v := range p.replay(h, selected^toggled|skipped) {
					isExplained[i] = isExplained[i] || selected.has(n) && v == got[i] && v == have[i]
				}
			}
		}
	}
	for i := range got {
		if !isExplained[i] && got[i] != have[i] {
			return "laws 3 and 4: a value is not that of the replay", p.difference(want, got)
		} else if !isExplained[i] && !hasConflicts {
			return "law 5: a value differs from the replay without a conflict", p.difference(want, got)
		}
	}
	return "", ""
}
