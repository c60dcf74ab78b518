package preview

import (
	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/fsm/internal/project"
)

// A route says how long a principal inherits a permission through a link, or through the best chain of links to an ancestor. That ends
// when one of the links or passes expires. The zero route is blocked.
type route struct {
	until int64
	// publicUntil is until for the chains that take only passes that were granted to everyone.
	publicUntil int64
}

var openRoute = route{noExpiry, noExpiry}

// then returns the route that takes both.
func (r route) then(next route) route {
	return route{min(r.until, next.until), min(r.publicUntil, next.publicUntil)}
}

// or returns the route that takes the better of both.
func (r route) or(other route) route {
	return route{max(r.until, other.until), max(r.publicUntil, other.publicUntil)}
}

// A lineage is the ancestry of a place for one principal and permission.
type lineage struct {
	ancestry eval.Ancestry
	routes   []route // by position; nil if all are open
}

func (l lineage) routeTo(position int) route {
	if l.routes == nil {
		return openRoute
	}
	return l.routes[position]
}

// A gate is the eval.Gate of one principal and permission. It reads passes from the lists of an access, and not from the project, so that
// the principals of a class get the same result.
type gate struct {
	access     *access
	permission number
	// isNarrowed says that it has admitted a link by a pass that expires, or that everyone does not have.
	isNarrowed bool
}

// Admits implements eval.Gate.
func (g *gate) Admits(child string, limits eval.Limits) bool {
	r := g.through(child, limits)
	if r.until > 0 && r != openRoute {
		g.isNarrowed = true
	}
	return r.until > 0
}

// through returns the route through a link, apart from the link's own expiry.
func (g *gate) through(child string, limits eval.Limits) route {
	if role, ok := limits.Role(); ok && !g.access.passesOn(role, g.permission) {
		return route{}
	}
	if pass, ok := limits.Pass(); ok {
		return g.access.routeByPass(pass, child)
	}
	return openRoute
}

// passesOn reports whether a link that is limited to a role passes on a permission.
func (s *side) passesOn(role, permission number) bool {
	if s.passed == nil {
		s.passed = map[[2]number]bool{}
	}
	return cached(s.passed, [2]number{role, permission}, func() bool {
		return s.project.Evaluator(&project.Subject{}).PassesOn(role, eval.Target(permission))
	})
}

// routeByPass returns how long the principal has a pass on a resource: by its path, and without conditions.
func (a *access) routeByPass(pass number, child string) (r route) {
	budget := a.project.Budget()
	if !budget.Spend(project.LookSteps) {
		return route{}
	}
	byPath := eval.Ancestry{{URI: child, Closed: a.project.ClosedAbove(child)}}
	lasting := func(list *grantList) (until int64) {
		for i := range list.applying(pass, byPath, budget) {
			if g := list.all[i]; g.limit == 0 {
				until = max(until, g.until)
			}
		}
		return until
	}
	r.publicUntil = lasting(a.public)
	r.until = max(r.publicUntil, lasting(a.own))
	if r.until == 0 {
		return route{}
	}
	barrier := a.barrier(pass)
	if barrier.Blocks(child, budget) {
		return route{}
	}
	return r
}

// routesTo returns the route to each resource of an ancestry that the gate has admitted. An ancestry has only the first chain to each, and
// a later one can last longer. So this follows the links again, until no route gets better.
func (g *gate) routesTo(all eval.Ancestry) []route {
	p := g.access.project
	positions := make(map[string]int, len(all))
	for i, ancestor := range all {
		positions[ancestor.URI] = i
	}
	routes := make([]route, len(all))
	routes[0] = openRoute
	for queue := []int{0}; len(queue) > 0; queue = queue[1:] {
		from := queue[0]
		top := max(len(all[from].Closed), len("/"))
		for child := all[from].URI; len(child) > top && p.Budget().Spend(project.ResourceSteps); child = eval.Parent(child) {
			for _, link := range p.LinksOf(child) {
				to, isAncestor := positions[link.Parent]
				if !isAncestor || !p.Budget().Spend(project.LookSteps) {
					continue
				}
				best := routes[to].or(routes[from].then(g.along(link)))
				if best != routes[to] {
					routes[to] = best
					queue = append(queue, to)
				}
			}
		}
	}
	return routes
}

// along returns the route through a link.
func (g *gate) along(link eval.Link) route {
	r := g.through(link.Child, link.Limits)
	if !g.access.effect.withExpiries {
		return r
	}
	if end := g.access.project.LinkEnd(link); end != 0 {
		return r.then(route{end, end})
	}
	return r
}

// comparesLinkExpiries reports whether the expiry of a link can show in a difference.
func (e *Effect) comparesLinkExpiries() bool {
	if !e.withExpiries || !e.hasLinkLimits {
		return false
	}
	return e.rules.zone == nil || e.rules.zone.hasExpiringLinks
}
