package project

import (
	"slices"

	"github.com/remit-io/remit/fsm/internal/eval"
)

// WidestChain is widestChain for a stored grant, whoever has the passes and whatever is stopped.
func (p *Project) WidestChain(uri string, requested *RequestLinks, by *Source) []Link {
	if !hasRoleLimit(by.Links) {
		return by.Links
	}
	return p.WithoutPasses().WithoutResourceStops().widestChain(&Subject{OnConditions: true, Parents: requested}, uri, by)
}

func hasRoleLimit(chain []Link) bool {
	return slices.ContainsFunc(chain, func(link Link) bool {
		_, hasRole := link.Limits.Role()
		return hasRole
	})
}

// widestChain returns the links of a source on the canonical URI, or another route to the same ancestor that passes on more of its
// permissions. A list of any access names one route for each grant, and a narrow one would understate the access.
func (p *Project) widestChain(who *Subject, uri string, by *Source) []Link {
	best := by.Links
	if !hasRoleLimit(best) || !p.hasOtherRoutes(uri, who.Parents, best) {
		return best
	}
	ancestor := best[len(best)-1].Parent
	permissions := p.permissionsIn(who, []Source{*by})
	blocked := p.blockedBy(best, permissions)
	for _, permission := range permissions {
		if !slices.Contains(blocked, permission) {
			continue
		}
		all := p.WithRestrictionsOf(*who, permission).ancestry(nil, uri, who.Parents)
		i := slices.IndexFunc(all, func(a eval.Ancestor) bool { return a.URI == ancestor })
		if i <= 0 {
			continue
		}
		other := all.Chain(i, p.links)
		if fewer := p.blockedBy(other, permissions); len(fewer) < len(blocked) {
			best, blocked = other, fewer
		}
	}
	return best
}

// hasOtherRoutes reports whether a chain from the canonical URI may not be the only route to its end.
func (p *Project) hasOtherRoutes(uri string, requested *RequestLinks, chain []Link) bool {
	graph := p.graph(requested)
	graph.Barrier, graph.Gate = eval.Barrier{}, nil
	isTree := len(graph.Ancestors(nil, uri)) > graph.Followed
	return !isTree || slices.ContainsFunc(chain, func(link Link) bool { return len(p.links.Between(link.Child, link.Parent)) > 1 })
}

// blockedBy returns those of some permissions that a role in a chain does not pass on.
func (p *Project) blockedBy(chain []Link, permissions []*Permission) []*Permission {
	rules := p.evaluator(&noCondition)
	p.budget.Spend(len(chain) * len(permissions))
	return slices.DeleteFunc(slices.Clone(permissions), func(permission *Permission) bool {
		return !slices.ContainsFunc(chain, func(link Link) bool {
			role, hasRole := link.Limits.Role()
			return hasRole && !rules.PassesOn(role, permission.target())
		})
	})
}
