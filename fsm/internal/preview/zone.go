package preview

import (
	"iter"
	"maps"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/fsm/internal/project"
	"github.com/remit-io/remit/index"
)

// A zone is the part of a project that an effect with rules looks at. A permission and its requirement can first meet far below a changed
// grant, or on a linked descendant, and a stop takes away what was granted below it. So the zone has the subtrees in which access can
// differ. Effect.places has those too, and the resources outside that they inherit from.
type zone struct {
	// subtrees are in order. There are none if each difference starts on one of the places, as it does without rules.
	subtrees    []string
	isSubtree   map[string]bool
	region      string          // the lowest common ancestor of the subtrees
	isLinked    map[string]bool // the places that only links lead to
	links       *eval.Links     // those of both sides that the places and subtrees inherit through
	overlapping map[string]bool // caches overlaps
	// limited has those of the links that have limits. Some may come twice.
	limited          []eval.Link
	hasExpiringLinks bool
}

// zoneLinkSteps is the cost of copying a link.
const zoneLinkSteps = 20

// contains reports whether a pattern lies within one of the subtrees.
func (z *zone) contains(pattern string) bool {
	for uri := eval.Plain(pattern); len(z.subtrees) > 0; uri = eval.Parent(uri) {
		if z.isSubtree[uri] || uri == "/" {
			return z.isSubtree[uri]
		}
	}
	return false
}

// overlaps reports whether a pattern with wildcards reaches into one of the subtrees below its plain part.
func (z *zone) overlaps(pattern string, budget *eval.Budget) bool {
	prefix := below(pattern)
	from, _ := slices.BinarySearch(z.subtrees, prefix)
	for _, uri := range z.subtrees[from:] {
		if !strings.HasPrefix(uri, prefix) || !budget.Spend(1) {
			break
		}
		if eval.Overlaps(pattern, uri) {
			return true
		}
	}
	return false
}

// below returns the prefix of all paths below the plain part of a pattern.
func below(pattern string) string { return strings.TrimSuffix(eval.Plain(pattern), "/") + "/" }

// A zoneSearch builds a zone from the places that an effectSearch has found.
type zoneSearch struct {
	*effectSearch
	*zone
	indexes []*eval.Links // of the sides, each once
	copied  []eval.Link
	last    int // step of the budget
}

// findZone sets the zone and the places. With isDeep it takes the subtree of each place, and with descends also those that are linked into
// them. If that is too much work, the whole project is compared instead.
func (s *effectSearch) findZone(isDeep, descends bool) {
	if s.found == nil || s.isPartial {
		return
	}
	z := &zoneSearch{
		effectSearch: s, zone: &zone{isSubtree: map[string]bool{}, isLinked: map[string]bool{}, overlapping: map[string]bool{}},
		last: s.budget.Used() + s.steps/4, indexes: slices.Compact([]*eval.Links{s.before.project.LinkIndex(), s.after.project.LinkIndex()}),
	}
	z.indexes = slices.DeleteFunc(z.indexes, func(links *eval.Links) bool { return links == nil })
	if isDeep && !z.addSubtrees(descends) || !z.addAncestors() || !s.budget.Spend(project.SortSteps*len(s.found)) {
		return
	}
	slices.Sort(z.subtrees)
	z.zone.region, z.links = commonAncestor(z.subtrees), z.links.Change(nil, z.copied)
	s.rules.zone = z.zone
	s.setPlaces()
}

func (z *zoneSearch) goesOn(steps int) bool {
	return z.budget.Spend(steps) && z.budget.Used() <= z.last && z.found != nil
}

// addSubtrees replaces the places by their subtrees, and reports whether that is worthwhile.
func (z *zoneSearch) addSubtrees(descends bool) bool {
	var roots []string
	for place := range z.found {
		roots = append(roots, eval.Plain(place))
	}
	clear(z.found)
	add := func(uri string) (isNew bool) {
		if isNew = !z.contains(uri); isNew {
			z.subtrees, z.isSubtree[uri] = append(z.subtrees, uri), true
			z.addPlace(uri)
		}
		return isNew
	}
	for _, uri := range eval.SortPaths(roots, z.budget) {
		if add(uri); uri == "/" {
			return false
		}
	}
	if descends && z.isPreview && z.descendantsShareTerms() {
		return z.goesOn(0)
	}
	for i := 0; descends && i < len(z.subtrees); i++ {
		for _, links := range z.indexes {
			if !z.goesOn(project.HoldingSteps) {
				return false
			}
			for link := range links.To(z.subtrees[i], eval.Link{}) {
				if !z.goesOn(project.ResourceSteps) {
					return false
				}
				if add(link.Child) {
					z.isLinked[link.Child] = true
				}
			}
		}
	}
	return z.goesOn(0)
}

// addAncestors copies the links in the subtrees and above the places, and adds their parents as places. It ignores closed resources, since
// a requirement can be checked above one.
func (z *zoneSearch) addAncestors() bool {
	if len(z.indexes) == 0 {
		return true
	}
	queue, seen := slices.Sorted(maps.Keys(z.found)), map[string]bool{}
	add := func(link eval.Link) bool {
		z.copy(link)
		if !z.found[link.Parent] && !z.contains(link.Parent) {
			z.addPlace(link.Parent)
			z.isLinked[link.Parent], queue = true, append(queue, link.Parent)
		}
		return z.goesOn(zoneLinkSteps)
	}
	for _, links := range z.indexes {
		for _, uri := range z.subtrees {
			for link := range links.From(uri, eval.Link{}) {
				if !add(link) {
					return false
				}
			}
			if seen[uri] = true; !z.goesOn(project.HoldingSteps) {
				return false
			}
		}
	}
	for ; len(queue) > 0; queue = queue[1:] {
		uri := eval.Plain(queue[0])
		if z.isSubtree[uri] {
			uri = eval.Parent(uri)
		}
		for ; uri != "/" && !seen[uri] && z.goesOn(project.ResourceSteps); uri = eval.Parent(uri) {
			seen[uri] = true
			for _, links := range z.indexes {
				for link := range links.Of(uri) {
					add(link)
				}
			}
		}
	}
	return z.goesOn(0)
}

// copy adds a link to the zone. A walk needs only its two ends, since it evaluates each place that it visits.
func (z *zoneSearch) copy(link eval.Link) {
	z.copied = append(z.copied, eval.Link{Child: link.Child, Parent: link.Parent})
	if !link.Limits.IsZero() {
		z.limited = append(z.limited, link)
	}
	for _, s := range z.sides() {
		if !z.hasExpiringLinks && s.project.HasExpiringLinks() && z.budget.Spend(project.LookSteps) {
			z.hasExpiringLinks = s.project.LinkEnd(link) != 0
		}
	}
}

// isRelevant reports whether a grant or a stop on a pattern can matter to the places of the effect.
func (e *Effect) isRelevant(pattern string) bool {
	if e.rules == nil || e.rules.zone == nil {
		return e.coversPlace(pattern)
	}
	z := e.rules.zone
	return z.contains(pattern) || e.coversPlace(pattern) ||
		eval.Plain(pattern) != pattern && cached(z.overlapping, pattern, func() bool { return z.overlaps(pattern, e.before.project.Budget()) })
}

// isRead reports whether the lists have all that decides access on a place. Elsewhere nothing differs, or the difference starts further up.
func (e *Effect) isRead(place string) bool {
	switch z := e.rules.zone; {
	case z == nil:
		return true
	case len(z.subtrees) > 0:
		return z.contains(place)
	}
	_, ok := slices.BinarySearch(e.places, place)
	return ok
}

// entriesNear yields the relevant grants or stops of all principals, except those that only a redacted resource leads to. Some may come
// twice.
func (e *Effect) entriesNear(all *index.Index) iter.Seq[index.Grant] {
	return func(yield func(index.Grant) bool) {
		p, z := e.before.project, e.rules.zone
		if z == nil {
			hasLinks := p.LinkIndex() != nil || e.after.project.LinkIndex() != nil
			for g := range project.Metered(p.Project, project.LookSteps, all.ByPattern("/", true, nil, index.Grant{})) {
				if (!hasLinks || !p.IsRedacted(eval.Plain(g.Pattern))) && !yield(g) {
					return
				}
			}
			return
		}
		readFor := map[string]string{} // by a pattern that several places can share, the first of them
		for _, place := range e.places {
			if all.Len() == 0 || z.isLinked[place] && p.IsRedacted(place) {
				continue
			}
			for after, more := (index.Grant{}), true; more && p.Budget().Spend(project.HoldingSteps); {
				more = false
				for g := range project.Metered(p.Project, project.LookSteps, all.ByPattern(place, z.isSubtree[place], nil, after)) {
					switch {
					case !index.Covers(g.Pattern, place) && (!z.isSubtree[place] || !eval.Overlaps(g.Pattern, place)):
						continue
					case !index.Covers(place, g.Pattern) && cached(readFor, g.Pattern, func() string { return place }) != place:
						after, more = index.Grant{Pattern: g.Pattern, Principal: "\xff"}, true
					case !yield(g):
						return
					}
					if more {
						break
					}
				}
			}
		}
	}
}
