package preview

import (
	"iter"
	"slices"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/fsm/internal/project"
	"github.com/remit-io/remit/index"
)

// An access evaluates what one principal has on one side of an effect with rules. Unlike a check, it keeps conditions and expiries
// symbolic. A wildcard in a place stands for a segment that nothing names.
type access struct {
	*side
	effect    *Effect
	principal string
	// own has the principal's grants and stops, and the grants of its groups. public has those of everyone.
	own, public       *grantList
	isGroup, hasStops bool
}

// A way is one alternative of having a permission on a place: on some conditions, and until some time.
type way struct {
	limit    limit
	until    int64
	isPublic bool // it takes only grants to everyone, also for passes
}

// noGrants is never changed, since it has too few entries for an index.
var noGrants = &grantList{}

// publicList returns the grants and stops of everyone, as far as they count for another principal.
func (e *Effect) publicList(s *side, principal string) *grantList {
	if list := e.givenByGroup(s, base.Everyone); list != nil && principal != base.Everyone && !s.project.IsStopped(principal) {
		return list
	}
	return noGrants
}

func (e *Effect) accessOf(s *side, principal string, lists []heldList) *access {
	a := &access{side: s, effect: e, principal: principal, own: noGrants, public: e.publicList(s, principal), isGroup: project.IsGroup(principal)}
	if len(lists) == 1 && lists[0].until == noExpiry {
		a.own = lists[0].grantList
	} else if len(lists) > 0 {
		a.own = newGrantList(e.joined(lists))
	}
	a.hasStops = len(a.own.of(stopped))+len(a.public.of(stopped)) > 0
	return a
}

// barrier returns the stops of the principal for a permission.
func (a *access) barrier(permission number) eval.Barrier {
	if !a.hasStops {
		return eval.Barrier{}
	}
	return eval.Barrier{Stops: a.project.ResourceStopIndex(), Principal: a.principal, Target: eval.Target(permission)}
}

// lineage returns a place and the resources from which it inherits a permission, or nothing if a stop blocks it.
func (a *access) lineage(permission number, place string) lineage {
	p := a.project
	graph := eval.Graph{Closed: p.ClosedSet(), Stored: p.LinkIndex(), Barrier: a.barrier(permission), Budget: p.Budget()}
	if !p.Budget().Spend(project.LookSteps) || graph.Barrier.Blocks(place, p.Budget()) || a.hasStops && a.isBlockedOnceMoved(permission, place) {
		return lineage{}
	}
	if !a.effect.hasLinkLimits {
		return lineage{ancestry: graph.Ancestors(nil, place)}
	}
	g := &gate{access: a, permission: permission}
	graph.Gate = g
	all := lineage{ancestry: graph.Ancestors(nil, place)}
	if len(all.ancestry) > 1 && (g.isNarrowed || a.effect.comparesLinkExpiries()) {
		all.routes = g.routesTo(all.ancestry)
	}
	return all
}

// isBlockedOnceMoved reports whether a stop that an unfinished move has yet to carry will block a place.
func (a *access) isBlockedOnceMoved(permission number, place string) bool {
	if a.pending == "" || !index.Covers(a.within, place) {
		return false
	}
	for _, principal := range [...]string{a.principal, base.Everyone} {
		for on, value := range a.project.ResourceStopIndex().Walk(principal, Rebase(place, a.within, a.pending), a.project.Budget().Spend) {
			if index.Covers(a.pending, on) && eval.StopIn(value).Denies(eval.Target(permission)) {
				return true
			}
		}
	}
	return false
}

// applying yields the indexes of a list's entries for a permission that apply to a resource, each with the position of the ancestor through
// which it does.
func (l *grantList) applying(permission number, ancestry eval.Ancestry, budget *eval.Budget) iter.Seq2[int, int] {
	return func(yield func(entry, ancestor int) bool) {
		for at, ancestor := range ancestry {
			for _, i := range l.near(granted{limited: limited{permission: permission}, pattern: ancestor.URI}, budget) {
				if pattern := l.all[i].pattern; index.Covers(pattern, ancestor.URI) && eval.Counts(pattern, ancestor.Closed) && !yield(i, at) {
					return
				}
			}
		}
	}
}

// granted returns the ways in which grants give a permission on a place, whatever it requires. A grant from a redacted resource does not
// count if a difference would show its conditions or its expiry.
func (a *access) granted(permission number, place string, isTerm bool) (ways []way) {
	hasOwn, hasPublic := len(a.own.of(permission)) > 0, (isTerm || !a.isGroup) && len(a.public.of(permission)) > 0
	if !hasOwn && !hasPublic {
		return nil
	}
	from := a.lineage(permission, place)
	add := func(list *grantList, isPublic bool) {
		for i, at := range list.applying(permission, from.ancestry, a.project.Budget()) {
			g, r := list.all[i], from.routeTo(at)
			g.until = min(g.until, r.until)
			if at > 0 && g.isRestricted() && a.project.IsRedacted(from.ancestry[at].URI) {
				continue
			}
			isAllPublic := isPublic && r.publicUntil >= g.until
			ways = a.effect.withWay(ways, way{g.limit, g.until, isAllPublic})
		}
	}
	// Of equivalent ways the first is kept. So a principal is named for its own grant of a permission, but not for that of a term.
	for _, isPublic := range [...]bool{isTerm, !isTerm} {
		if isPublic && hasPublic {
			add(a.public, true)
		} else if !isPublic && hasOwn {
			add(a.own, false)
		}
	}
	return ways
}

// met returns the ways in which a term is met for a place.
func (a *access) met(t term, place string) []way {
	if conditions, _ := project.ConditionsOfTerm(t.Term); conditions != nil {
		l := &a.effect.limits
		return []way{{cached(l.byText, t.conditions, func() limit { return l.of(conditions) }), noExpiry, true}}
	}
	if at, ok := t.At(place); ok {
		return a.granted(t.permission, at, true)
	}
	return nil
}

// meeting narrows the ways in which a permission is granted on a place to those that also meet its terms.
func (a *access) meeting(ways []way, terms []term, place string) []way {
	var clause []way
	for i := 0; i < len(terms) && len(ways) > 0; i++ {
		if clause = append(clause, a.met(terms[i], place)...); !terms[i].or {
			ways, clause = a.effect.together(ways, clause), clause[:0]
		}
	}
	return ways
}

// together returns the ways that take one of each list: on the conditions of both, and until the earlier expiry.
func (e *Effect) together(first, second []way) (all []way) {
	for _, a := range first {
		for _, b := range second {
			if both, ok := e.limits.both(a.limit, b.limit, e.before.project.Budget()); ok {
				all = e.withWay(all, way{both, min(a.until, b.until), a.isPublic && b.isPublic})
			}
		}
	}
	return all
}

// withWay adds a way unless others make it redundant, and drops those that it makes redundant.
func (e *Effect) withWay(ways []way, added way) []way {
	if e.lasting(ways, added.limit) >= added.until || e.before.project.Budget().Err() != nil {
		return ways
	}
	return append(slices.DeleteFunc(ways, func(w way) bool { return w.until <= added.until && e.limits.implies(w.limit, added.limit) }), added)
}

// lasting returns the latest expiry among the ways that are open to every request that meets a limit, or 0 if none is.
func (e *Effect) lasting(ways []way, l limit) (until int64) {
	for _, w := range ways {
		if w.until > until && e.before.project.Budget().Spend(1+len(e.limits.all[w.limit])*len(e.limits.all[l])) && e.limits.implies(l, w.limit) {
			until = w.until
		}
	}
	return until
}

// outlast reports whether some ways give all that others give, and for as long.
func (e *Effect) outlast(ways, others []way) bool {
	return !slices.ContainsFunc(others, func(other way) bool { return e.lasting(ways, other.limit) < other.until })
}
