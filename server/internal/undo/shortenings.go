package undo

import "slices"

// shortenings decide what becomes of a later shortening of an item that several steps changed, such as a revocation and a new grant.
// If the steps' inverses together leave no more than the shortening did, they apply. Otherwise the item stays as it is.
type shortenings struct {
	// origins have the value from before the run of steps that a shortening follows.
	origins map[shortening]*tracker
	// takenBack is the revision after which the inverses so far override the shortenings of an item.
	takenBack map[item]uint64
}

type shortening struct {
	item
	revision uint64
}

func (t *tracker) isOnlyShortened() bool { return len(t.later) > 0 && t.shortenedFrom() == 0 }

// shortenedFrom returns the position from which all later changes are shortenings.
func (t *tracker) shortenedFrom() int {
	i := len(t.later)
	for i > 0 && t.later[i-1].shortens {
		i--
	}
	return i
}

func (ts *trackers) findShortenings() shortenings {
	s := shortenings{origins: map[shortening]*tracker{}, takenBack: map[item]uint64{}}
	for _, same := range ts.byItem {
		for _, t := range slices.Backward(same) {
			if !t.undone && t.removed == 0 && t.isOnlyShortened() {
				s.origins[shortening{t.item, t.later[0].revision}] = t
			}
		}
		// A merged item returns to the longest-lived of its earlier values, and the merge itself is a later change for some of them.
		for _, t := range same {
			i := t.shortenedFrom()
			if !t.isOrigin || t.undone || t.removed != 0 || i == len(t.later) || slices.ContainsFunc(t.later, laterChange.removes) {
				continue
			}
			key := shortening{t.item, t.later[i].revision}
			if first := s.origins[key]; first == nil || t.before.outlasts(first.before) {
				s.origins[key] = t
			}
		}
	}
	return s
}

// takeBack reports whether the inverse of a step is to override the later shortenings of its item, and notes that.
func (s shortenings) takeBack(r *Request, t *tracker) bool {
	if origin := s.origins[shortening{t.item, t.later[0].revision}]; origin != nil && origin != t && origin.wanted(r).outlasts(t.current()) {
		return false
	}
	if t.current().outlasts(t.wanted(r)) {
		s.takenBack[t.item] = t.revision
	}
	return true
}

// pop drops the shortenings that the inverse of a later step overrides.
func (s shortenings) pop(t *tracker) {
	if revision, ok := s.takenBack[t.item]; ok {
		t.dropShortenings(revision)
	}
}

func (t *tracker) dropShortenings(after uint64) {
	t.later = slices.DeleteFunc(t.later, func(c laterChange) bool { return c.shortens && c.revision > after })
}
