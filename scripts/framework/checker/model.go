package checker

import (
	"cmp"
	"slices"
)

// after returns the state after changes, and whether their conditions hold. If not, nothing changes.
func (s *State) after(changes []Change) (State, bool) {
	next := *s
	for _, c := range changes {
		switch c.Verb {
		case Give:
			next[c.Fact] = max(next[c.Fact], c.Until) // the later expiry counts
		case Take:
			next[c.Fact] = Absent
		default:
			if (next[c.Fact] != Absent) != (c.Verb == RequireHeld) {
				return *s, false
			}
		}
	}
	return next, true
}

// undone returns the state after the inverse of what led from one earlier state to another. What would have expired by now does not
// come back.
func (s *State) undone(from, to *State, now Until) State {
	next := *s
	for f, before := range from {
		if before == to[f] {
			continue
		}
		gave := before < to[f]
		if before <= now {
			before = Absent
		}
		if gave {
			next[f] = min(next[f], before)
		} else {
			next[f] = max(next[f], before)
		}
	}
	return next
}

// A timeline has the state after each event, after the empty one.
type timeline []*moment

type moment struct {
	revision uint64
	state    State
	restores int   // so far
	ended    Until // the latest expiry that has been applied
}

// index returns the position of the state at a revision.
func (t timeline) index(revision uint64) int {
	i, found := slices.BinarySearchFunc(t, revision, func(m *moment, revision uint64) int { return cmp.Compare(m.revision, revision) })
	if found {
		return i
	}
	return i - 1
}

func (t timeline) at(revision uint64) *State { return &t[t.index(revision)].state }
