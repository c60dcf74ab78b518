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

// reachedBy selects the rows to which a grant on one of the patterns applies, by their resource or their parents.
func (x *translation) reachedBy(patterns []string) *expression {
	w := edgeWalk{translation: x, granted: map[*template]*expression{x.resource: x.applying(x.resource, patterns, nil)}}
	regions := map[string]bool{}
	for _, e := range x.edges {
		if w.granted[e.parent] == nil {
			w.granted[e.parent] = x.applying(e.parent, patterns, regions)
		}
	}
	w.regions, w.leads = outermost(regions), map[[2]*template]*expression{}
	return w.from([]*template{x.resource})
}

// from selects the rows in which the last template of a route has the permission, without returning to an earlier one.
func (w *edgeWalk) from(route []*template) *expression {
	at := route[len(route)-1]
	all := []*expression{w.granted[at]}
	for _, e := range w.edges {
		step := [2]*template{at, e.child}
		if w.err != nil || slices.Contains(route, e.parent) || e.isNear && e.child != at || w.leads[step] == never {
			continue
		}
		if inherited := w.from(append(route, e.parent)); inherited != never {
			if w.leads[step] == nil {
				w.leads[step] = w.leadsTo(at, e.child)
			}
			all = append(all, and(e.parent.guard(inherited, at), w.leads[step]))
		}
	}
	return w.limited(or(all...))
}

// leadsTo selects the rows in which the links of a child count for a template: by its path, or through stored links.
func (w *edgeWalk) leadsTo(from, child *template) *expression {
	byPath := never
	if child.covers(from) {
		byPath = not(w.closedBetween(child, from))
	}
	if from == child || byPath == always {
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
			isBlocked := index.Covers(uri, w.project.ClosedAbove(link.Parent)) || w.project.IsClosed(link.Child)
			if isBlocked || !child.match(uri, &m) || m.depth < len(child.segments) {
				continue
			}
			if inheriting := w.applying(from, append(w.project.Inheriting(link.Child), link.Child), nil); inheriting != never {
				all = append(all, and(in(child.columns(m.bound), m.values), inheriting))
			}
		}
	}
	return w.limited(or(all...))
}
