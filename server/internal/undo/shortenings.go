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

func (t *tracker) isOnlyShortened() bool { return areShortenings(t.later) }

func areShortenings(changes []laterChange) bool {
	return len(changes) > 0 && !slices.ContainsFunc(changes, func(c laterChange) bool { return !c.shortens })
}

func (ts *trackers) findShortenings() shortenings {
	s := shortenings{origins: map[shortening]*tracker{}, takenBack: map[item]uint64{}}
	for _, same := range ts.byItem {
		for _, t := range same {
			later := t.later
			if t.arrival != 0 && len(later) > 0 && later[0].revision == t.arrival {
				later = later[1:]
			}
			if t.undone || t.removed != 0 || !areShortenings(later) {
				continue
			}
			key := shortening{t.item, later[0].revision}
			if first := s.origins[key]; first == nil || t.isOrigin && t.before.outlasts(first.before) {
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
