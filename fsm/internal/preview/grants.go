package preview

import (
	"cmp"
	"iter"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/fsm/internal/packed"
	"github.com/remit-io/remit/fsm/internal/project"
	"github.com/remit-io/remit/index"
)

// grantedTo returns the affected permissions that were granted directly to a principal and apply to the places of the effect. With rules,
// each keeps its own pattern, and the principal's stops are among them.
func (e *Effect) grantedTo(s *side, principal string) (all []granted) {
	var space [1]string // enough for most grants, without an allocation
	for pattern, value := range e.grantsToCompare(s, s.project.GrantIndexOf(principal), principal) {
		places, redacted := e.placesOf(space[:0], s, pattern)
		readable := len(places)
		if places = append(places, redacted...); len(places) == 0 {
			continue
		}
		add := func(value string, until int64) {
			given := e.given(s, value)
			if !s.project.Budget().Spend(len(places) * len(given)) {
				return
			}
			for i, place := range places {
				for _, g := range given {
					if one := (granted{g, place, until}); i < readable || !one.isRestricted() {
						all = append(all, one)
					}
				}
			}
		}
		if e.withExpiries && s.project.HasEnds() && s.project.Budget().Spend(project.HoldingSteps-project.LookSteps) {
			value = s.project.SplitExpiring(principal, pattern, value, add)
		}
		add(value, noExpiry)
	}
	if e.rules != nil {
		return e.appendStops(all, s, principal)
	}
	return all
}

// placesOf appends where a grant on a pattern is compared, and returns apart the places that inherit it from a redacted resource.
func (e *Effect) placesOf(places []string, s *side, pattern string) (_, redacted []string) {
	if e.rules != nil {
		return append(places, rebased(pattern, s.pending, s.within)), nil
	}
	if there, ok := s.report(pattern); ok {
		places = e.appendPlaces(places, s, there)
	}
	for _, there := range s.relinked[pattern] {
		if s.isRedacted(pattern, there) {
			redacted = e.appendPlaces(redacted, s, there)
		} else {
			places = e.appendPlaces(places, s, there)
		}
	}
	return places, redacted
}

// grantsToCompare yields at least the relevant grants or stops of a principal, or those that reach the resource of a move. Some may
// come twice. Its cost does not grow with the principal's other grants, which can be in every tenant.
func (e *Effect) grantsToCompare(s *side, grants *index.Index, principal string) iter.Seq2[string, string] {
	return func(yield func(pattern, value string) bool) {
		budget := s.project.Budget()
		if s.within != "" && e.rules == nil {
			for pattern := range s.relinked {
				if value, ok := grants.Get(principal, pattern); !budget.Spend(project.HoldingSteps) || ok && !yield(pattern, value) {
					return
				}
			}
			for _, uri := range [...]string{s.within, s.pending} {
				if uri == "" {
					return
				}
				for pattern, value := range grants.HeldBelow(principal, uri, nil, "") {
					if !budget.Spend(project.HoldingSteps) || !yield(pattern, value) {
						return
					}
				}
			}
			return
		}
		// A walk to each place costs as much as reading a few grants.
		last, isDone := e.readGrants(grants, principal, "", 4+4*len(e.places), yield)
		if isDone {
			return
		}
		for _, place := range e.places {
			for pattern, value := range grants.Walk(principal, place, budget.Spend) {
				if pattern == "" { // too many wildcards for a walk
					e.readGrants(grants, principal, last, -1, yield)
					return
				}
				if pattern > last && !yield(pattern, value) {
					return
				}
			}
			if e.rules == nil || !e.rules.zone.isSubtree[place] || !budget.Spend(project.HoldingSteps) {
				continue
			}
			for pattern, value := range grants.HeldBelow(principal, place, nil, last) {
				if !budget.Spend(project.LookSteps) || !index.Covers(pattern, place) && index.ReachesBelow(pattern, place) && !yield(pattern, value) {
					return
				}
			}
		}
	}
}

// readGrants yields the principal's relevant grants after a pattern. If there are places, it reads no more than most,
// unless that is negative. It returns the last pattern that it read, and whether the caller is done.
func (e *Effect) readGrants(grants *index.Index, principal, after string, most int, yield func(pattern, value string) bool) (last string, isDone bool) {
	for pattern, value := range grants.HeldBelow(principal, e.region, nil, after) {
		if most == 0 && e.places != nil {
			return last, false
		}
		if !e.before.project.Budget().Spend(project.LookSteps) || e.isRelevant(pattern) && !yield(pattern, value) {
			break
		}
		last, most = pattern, most-1
	}
	return last, true
}

// coversPlace reports whether a grant on a pattern covers one of the places.
func (e *Effect) coversPlace(pattern string) bool {
	if _, ok := slices.BinarySearch(e.places, pattern); ok || e.places == nil {
		return true
	}
	plain := eval.Plain(pattern)
	covers, known := e.wildCovers[pattern]
	if known {
		return covers
	}
	prefix := strings.TrimSuffix(plain, "/") + "/" // unlike the result of below, it stays on the stack
	from, _ := slices.BinarySearch(e.places, prefix)
	for _, place := range e.places[from:] {
		if covers = index.Covers(pattern, place); covers || !strings.HasPrefix(place, prefix) || !e.before.project.Budget().Spend(1) {
			break
		}
	}
	if plain != pattern { // others are decided by the first place
		e.wildCovers[pattern] = covers
	}
	return covers
}

// appendPlaces appends where a grant on a pattern is compared: on the pattern, and on the resources that it applies to and that are closed
// on one side only.
func (e *Effect) appendPlaces(places []string, s *side, pattern string) []string {
	if places = append(places, pattern); e.closed == nil {
		return places
	}
	for uri := range e.closedNear(pattern) {
		if there, ok := s.places.Narrow(pattern, uri); ok && there != pattern {
			places = append(places, there)
		}
	}
	return places
}

func (e *Effect) isConcerned(permission number) bool { return e.all || e.concerned[permission] }

// isCompared reports whether the lists have the grants of a permission. Those of a pass decide what links pass on.
func (e *Effect) isCompared(permission number) bool {
	return e.isConcerned(permission) || e.isPass(permission)
}

// given returns the affected permissions and the passes that the value of a grant gives.
func (e *Effect) given(s *side, value string) []limited {
	return cached(s.gives, value, func() []limited { return e.gives(s, packed.Set(value), e.isCompared) })
}

// itemGives returns all that one permission or role gives.
func (e *Effect) itemGives(s *side, item number) []limited {
	value := packed.Make([]number{item})
	return cached(s.items, value, func() []limited { return e.gives(s, value, anyPermission) })
}

// gives returns those of the wanted permissions that the value of a grant gives, in order.
func (e *Effect) gives(s *side, value packed.Set, isWanted func(number) bool) (all []limited) {
	for item := range s.project.Evaluator(&project.AnyCondition).Expand(value) {
		if !s.project.Budget().Spend(project.ResolveSteps + len(item.Permissions)/4) {
			return nil
		}
		limit := e.limits.of(item.Conditions)
		for _, n := range item.Permissions {
			if isWanted(n) && !s.project.IsDeleted(n) {
				all = append(all, limited{n, limit})
			}
		}
	}
	slices.SortFunc(all, limited.order)
	return slices.Compact(all)
}

func (l limited) order(other limited) int {
	return cmp.Or(cmp.Compare(l.permission, other.permission), cmp.Compare(l.limit, other.limit))
}

// A grantList has the permissions of a principal by pattern, sorted and without duplicates.
type grantList struct {
	all []granted
	// id and times are set in a list that principals share. times are its expiries, ascending.
	id    int
	times []int64
	wild  map[number][]int // by permission, the indexes of patterns with wildcards; nil until it is needed
	ways  map[number][]way // caches Effect.waysOf
}

// newGrantList sorts what was granted. Of duplicates it keeps the one that expires last.
func newGrantList(all []granted) *grantList {
	slices.SortFunc(all, func(a, b granted) int { return cmp.Or(a.compare(b), cmp.Compare(b.until, a.until)) })
	return &grantList{all: slices.CompactFunc(all, func(a, b granted) bool { return a.compare(b) == 0 })}
}

// near returns, in ascending order, the indexes of at least those entries that have the same permission and cover the pattern.
func (l *grantList) near(g granted, budget *eval.Budget) (places []int) {
	if from, to := l.find(g.permission, ""), l.find(g.permission+1, ""); to-from <= fewEntries {
		for i := from; i < to && budget.Spend(1); i++ {
			places = append(places, i)
		}
		return places
	}
	places = l.withWildcards(g.permission, budget)
	for uri := eval.Plain(g.pattern); budget.Spend(project.ResourceSteps); uri = eval.Parent(uri) {
		if places = l.appendOn(places, g.permission, uri); uri == "/" {
			break
		}
	}
	slices.Sort(places)
	return places
}

// fewEntries is up to how many entries for one permission a scan is quicker than a search.
const fewEntries = 8

// reachingBelow returns the indexes of at least those entries for a permission that cover a part of a pattern, but not all of it.
func (l *grantList) reachingBelow(permission number, pattern string, budget *eval.Budget) (places []int) {
	from, to, prefix := l.find(permission, ""), l.find(permission+1, ""), ""
	if to-from > fewEntries {
		prefix = below(pattern)
		from, places = l.find(permission, prefix), l.withWildcards(permission, budget)
	}
	for i := from; i < to && strings.HasPrefix(l.all[i].pattern, prefix) && budget.Spend(1); i++ {
		places = append(places, i)
	}
	return places
}

// withWildcards returns the indexes of the entries for a permission whose patterns have wildcards.
func (l *grantList) withWildcards(permission number, budget *eval.Budget) []int {
	if l.wild == nil {
		l.wild = map[number][]int{}
		for i, other := range l.all {
			if strings.Contains(other.pattern, index.Wildcard) {
				l.wild[other.permission] = append(l.wild[other.permission], i)
			}
		}
	}
	if !budget.Spend(len(l.wild[permission])) {
		return nil
	}
	return slices.Clone(l.wild[permission])
}

// of returns the entries for a permission.
func (l *grantList) of(permission number) []granted {
	return l.all[l.find(permission, ""):l.find(permission+1, "")]
}

// permissions returns those that the list has entries for, in order.
func (l *grantList) permissions() (all []number) {
	for i := 0; i < len(l.all); i = l.find(l.all[i].permission+1, "") {
		all = append(all, l.all[i].permission)
	}
	return all
}

func (l *grantList) find(permission number, pattern string) int {
	i, _ := slices.BinarySearchFunc(l.all, granted{limited: limited{permission, 0}, pattern: pattern}, granted.compare)
	return i
}

// appendOn appends the indexes of the entries for a permission on exactly one pattern.
func (l *grantList) appendOn(places []int, permission number, pattern string) []int {
	for i := l.find(permission, pattern); i < len(l.all) && l.all[i].permission == permission && l.all[i].pattern == pattern; i++ {
		places = append(places, i)
	}
	return places
}
