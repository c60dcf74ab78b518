package listfilter

import (
	"slices"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
)

// An edgeWalk follows the edges of a table for one set of patterns, as a check follows the parents of a request.
type edgeWalk struct {
	*translation
	granted map[*template]*expression // the rows in which a pattern applies to each template
	// regions are disjoint subtrees with all rows that inherit through an edge, typically tenants. Only their closed resources matter.
	regions []string
	leads   map[[2]*template]*expression // the results of leadsTo, which thousands of routes can share
}

// reachedBy selects the rows to which a grant on one of the patterns applies where the term is checked, or through their parents.
func (x *translation) reachedBy(patterns []string) *expression {
	w := edgeWalk{translation: x, granted: map[*template]*expression{x.at: x.applying(x.at, patterns, nil)}}
	regions := map[string]bool{}
	for _, e := range x.followed {
		if w.granted[e.parent] == nil {
			w.granted[e.parent] = x.applying(e.parent, patterns, regions)
		}
	}
	w.regions, w.leads = outermost(regions), map[[2]*template]*expression{}
	return w.fromPrefix([]*template{x.at})
}

// from selects the rows in which the last template of a route has the permission, without returning to an earlier one. The route
// must have reached the row's resource, or one of its edges.
func (w *edgeWalk) from(route []*template) *expression {
	at := route[len(route)-1]
	all := []*expression{w.granted[at]}
	for _, e := range w.followed {
		step := [2]*template{at, e.child}
		if w.err != nil || slices.Contains(route, e.parent) || e.isNear && e.child != at || w.leads[step] == never {
			continue
		}
		if inherited := w.unlessStopped(w.from(append(route, e.parent)), e.parent); inherited != never {
			if w.leads[step] == nil {
				w.leads[step] = w.leadsTo(at, e.child)
			}
			all = append(all, and(e.parent.guard(inherited, at), w.leads[step]))
		}
	}
	return w.limited(or(all...))
}

// fromPrefix is from for a route that starts above the row's resource. Until it gets there, no edge is near, and ParseTable has not ruled
// out that an edge counts only because two columns happen to be equal.
func (w *edgeWalk) fromPrefix(route []*template) *expression {
	at := route[len(route)-1]
	if at == w.resource {
		return w.from(route)
	}
	all := []*expression{w.granted[at]}
	for _, e := range w.followed {
		if w.err != nil || w.granted[at] == always || slices.Contains(route, e.parent) {
			continue
		}
		leads, err := w.mayLeadTo(at, e.child)
		if leads == never {
			continue
		}
		next := w.fromPrefix
		if e.child == w.resource {
			next = w.from
		}
		rows := and(e.parent.guard(w.unlessStopped(next(append(route, e.parent)), e.parent), at), leads)
		if all = append(all, rows); err != nil && rows != never {
			w.doubts = append(w.doubts, doubt{rows, err})
		}
	}
	return w.limited(or(all...))
}

// mayLeadTo is leadsTo for fromPrefix. With an error, it selects too many rows.
func (w *edgeWalk) mayLeadTo(from, child *template) (*expression, error) {
	const prefix = "a requirement of the permission is checked above the row's resource, "
	switch isOwnPath := from == w.at && child == w.resource && child.path != nil; {
	case isOwnPath && from.path != nil: // NOT_UNDER has no wildcards, so no filter can limit the depth of a path
		return always, invalid(child.text, prefix+"on %s, and a filter cannot tell which rows are that resource: set below to one tenant", from.pattern)
	case isOwnPath:
		if uri := from.subtree("/"); index.Covers(child.within, uri) && !w.project.IsClosed(uri) {
			return leaf(accessv1.Operator_IN, child.path, uri), nil
		}
		return never, nil
	case !child.covers(from) && child.mayCover(from):
		return always, invalid(child.text, prefix+"from where its link cannot be translated exactly: store that link in remit")
	}
	step := [2]*template{from, child}
	if w.leads[step] == nil {
		w.leads[step] = w.leadsTo(from, child)
	}
	return w.leads[step], nil
}

// leadsTo selects the rows in which the links of a child count for a template: by its path, or through stored links.
func (w *edgeWalk) leadsTo(from, child *template) *expression {
	byPath := never
	if child.covers(from) {
		byPath = not(w.closedBetween(child, from))
	}
	if from.covers(child) || byPath == always { // stored links form no cycle
		return byPath
	}
	return or(byPath, w.linkedTo(from, child))
}

// closedBetween selects the rows in which one template's resource, that of another below it, or one between them is closed.
func (w *edgeWalk) closedBetween(upper, lower *template) *expression {
	var closed cover
	var m match
	for _, region := range w.regions {
		for uri := range w.project.ClosedBelow(upper.subtree(region), "") {
			if w.budget.Spend(matchSteps); lower.path != nil || lower.match(uri, &m) && m.depth >= len(upper.segments) {
				closed.add(lower, uri, &m)
			}
		}
	}
	if len(closed.paths) > 0 {
		return w.limited(leaf(accessv1.Operator_IN, lower.path, closed.paths...))
	}
	return w.limited(closed.expression(lower))
}

// linkedTo selects the rows in which stored links lead from one template's resource to the row's own child of an edge.
func (w *edgeWalk) linkedTo(from, child *template) *expression {
	var all []*expression
	for _, region := range w.regions {
		for link := range w.project.LinksTo(child.subtree(region), fsm.Link{}) {
			var m match
			uri := firstSegments(link.Parent, len(child.segments))
			isClosed := index.Covers(uri, w.project.ClosedAbove(link.Parent)) || w.project.IsClosed(link.Child)
			if isClosed || !child.match(uri, &m) || m.depth < len(child.segments) || !w.project.Follows(link) {
				continue
			}
			if inheriting := w.applying(from, append(w.project.Inheriting(link.Child), link.Child), nil); inheriting != never {
				all = append(all, and(in(child.columns(m.bound), m.values), inheriting))
			}
		}
	}
	return w.limited(or(all...))
}
