package preview

import (
	"cmp"
	"maps"
	"slices"

	"github.com/remit-io/remit/fsm/internal/project"
)

// A preview reports a difference where it starts: on the resource of a grant, or on one that is linked, unlinked, closed or opened. What
// inherits from there through links changes with it, like what is below it. So a preview looks only upwards, and costs the same for any
// number of descendants. Requirements are the exception: see zone and descendantsShareTerms.

// inherits returns, in order, the patterns whose grants apply to a place only through links. The place is given by its reported path.
// The result is the same for all principals and permissions, so it must not be used if there are stops or limited links.
func (s *side) inherits(place string) []string {
	if s.project.LinkIndex() == nil || s.within != "" { // a moved resource has no links below it, and addInherited covers those above
		return nil
	}
	return cached(s.inherited, place, func() []string { return project.ViewOf(s.project.WithRedaction(nil)).InheritedPatterns(place, nil) })
}

// applies reports whether a grant on a pattern applies to a place, by its path or through links.
func (s *side) applies(pattern, place string) bool {
	if s.places.Applies(pattern, place) {
		return true
	}
	_, ok := slices.BinarySearch(s.inherits(place), pattern)
	return ok
}

// near is grantList.near with the grants that apply through links.
func (s *side) near(list *grantList, g granted) []int {
	places, inherited := list.near(g, s.project.Budget()), s.inherits(g.pattern)
	if len(inherited) == 0 {
		return places
	}
	for _, pattern := range inherited {
		if s.project.Budget().Spend(project.ResourceSteps) {
			places = list.appendOn(places, g.permission, pattern)
		}
	}
	return slices.DeleteFunc(places, func(i int) bool {
		_, isInherited := slices.BinarySearch(inherited, list.all[i].pattern)
		return isInherited && list.all[i].isRestricted() && s.isRedacted(list.all[i].pattern, g.pattern)
	})
}

// isRestricted reports whether a grant has conditions or an expiry. A difference would show them, so a redacted one does not count.
func (g granted) isRestricted() bool { return g.limit != 0 || g.until != noExpiry }

// isRedacted reports whether the caller may not read a pattern that a place inherits from through links.
func (s *side) isRedacted(pattern, place string) bool {
	_, ok := slices.BinarySearch(s.readableOn(cmp.Or(s.within, place)), pattern)
	return !ok
}

func (s *side) readableOn(uri string) []string {
	return cached(s.readable, uri, func() []string { return s.project.InheritedPatterns(uri, nil) })
}

// addRelinked adds the grants that a resource inherits through links on one side only. With stops or limits it adds all that it inherits,
// since they can block the route that both sides have.
func (s *effectSearch) addRelinked(uri string) {
	for _, sides := range [][2]*side{{&s.before, &s.after}, {&s.after, &s.before}} {
		this, other := sides[0], sides[1]
		s.addInherited(this, uri, uri, func(pattern string) bool { return s.hasStops() || s.hasLinkLimits || !other.applies(pattern, uri) })
	}
}

// addInherited compares some of the grants that a resource inherits through links as if they were granted on a place. The holders of
// redacted grants are left out, but those grants still count for principals who are affected anyway, unless they are restricted.
func (s *effectSearch) addInherited(side *side, uri, place string, differs func(pattern string) bool) {
	p := side.project
	if p.LinkIndex() == nil {
		return
	}
	readable := side.readableOn(uri)
	for _, pattern := range project.ViewOf(p.WithRedaction(nil)).InheritedPatterns(uri, nil) {
		if !differs(pattern) {
			continue
		}
		side.relinked[pattern] = append(side.relinked[pattern], place)
		s.addPlace(place)
		if _, ok := slices.BinarySearch(readable, pattern); !ok || s.listed[sideName{side, pattern}] {
			continue
		}
		s.listed[sideName{side, pattern}] = true
		for principal := range p.GrantIndex().On(pattern, "") {
			if !s.hasRoom(project.LookSteps) {
				break
			}
			s.holders[principal] = true
		}
	}
}

// addAncestors adds the places from which the others inherit, so that the grants there are read too.
func (s *effectSearch) addAncestors() {
	if s.before.project.LinkIndex() == nil && s.after.project.LinkIndex() == nil {
		return
	}
	if len(s.found) > maxLinkedPlaces {
		s.found = nil
	}
	for _, place := range slices.Collect(maps.Keys(s.found)) {
		for _, p := range []project.View{s.before.project, s.after.project} {
			for _, a := range p.Ancestry(nil, place, nil)[1:] {
				s.addPlace(a.URI)
			}
		}
	}
}

// maxLinkedPlaces is maxPlaces for a project with links, where each place costs a walk.
const maxLinkedPlaces = 10_000
