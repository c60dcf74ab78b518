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

// inEffect drops the deleted roles and permissions from roles, where no command can change them.
func (p *lawProject) inEffect(s, existing lawSnapshot) lawSnapshot {
	s = slices.Clone(s)
	for i, r := range p.records {
		for j := 0; j < len(s) && !existing[i].exists(); j++ {
			if r.kind == fsm.TypeRole {
				s[j].includes &^= 1 << r.role
			} else if r.kind == fsm.TypePermission {
				s[j].permissions &^= 1 << r.role
			}
		}
	}
	return s
}

// replayViolation returns the first law that the result of an undo breaks, or "".
func (p *lawProject) replayViolation(h *lawHistory, selected lawSteps, outcome lawOutcome, got lawSnapshot) (law, detail string) {
	hasConflicts := len(outcome.conflicts) > 0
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
	for i, r := range p.records { // as in ignoreDisplacedRoles: including a deleted role gives nothing
		had := h.now()[i]
		if r.kind == fsm.TypeRole && had.exists() && !got[i].exists() && slices.ContainsFunc(got, func(v lawValue) bool { return v.name == had.name }) {
			for j := range want {
				want[j].includes ^= (want[j].includes ^ got[j].includes) & (1 << r.role)
			}
		}
	}
	isExact := slices.Equal(want, got) || outcome.warns && slices.Equal(p.inEffect(want, got), p.inEffect(got, got))
	if isLatest && (hasConflicts || !isExact) {
		return "law 1: the latest changes are not undone exactly", p.difference(want, got)
	}
	result, have, isExplained := p.inEffect(got, got), p.inEffect(h.now(), got), make([]bool, len(got))
	for toggled := range uncertain + 1 {
		if toggled&^uncertain != 0 {
			continue
		}
		for i, v := range p.inEffect(p.replay(h, selected^toggled), got) {
			isExplained[i] = isExplained[i] || v == result[i]
		}
		for n := range h.steps { // a record that has its earlier value already is skipped, whatever came between
			later := lawSteps(0xff).after(n)
			for _, skipped := range []lawSteps{later, later &^ h.moving()} {
				for i, v := range p.inEffect(p.replay(h, selected^toggled|skipped), got) {
					isExplained[i] = isExplained[i] || selected.has(n) && v == result[i] && v == have[i]
				}
			}
		}
	}
	for i := range result {
		if !isExplained[i] && result[i] != have[i] {
			return "laws 3 and 4: a value is not that of the replay", p.difference(want, got)
		} else if !isExplained[i] && !hasConflicts {
			return "law 5: a value differs from the replay without a conflict", p.difference(want, got)
		}
	}
	return "", ""
}
