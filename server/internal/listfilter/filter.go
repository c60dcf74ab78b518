package listfilter

import (
	"cmp"
	"maps"
	"slices"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
)

// The cost of matching a pattern with a template, and of simplifying one node.
const matchSteps, nodeSteps = 3, 20

// A translation builds one filter. After an error, its results mean nothing.
type translation struct {
	*Table
	*limit
	who    fsm.Subject
	used   func(holder, uri string)
	shared int // how many segments all templates begin with
	err    error

	term                 // the current one
	selected *expression // by the terms before it; its own expression needs to be right only for these rows
	matches  []match     // for appliesToRows: one for each edge, and one for the resource, since a match caches for one template
	doubts   []doubt
}

// A doubt has rows for which a term cannot be translated. The translation counts them as allowed, and fails unless other terms or stops
// exclude them all.
type doubt struct {
	rows *expression
	err  error
}

// Filter selects the rows on which a subject, and its actor if it has one, has a permission and all that this requires. It fails if the
// budget is used up, and with ErrTooLarge if the request's max_values is exceeded. It calls used, unless that is nil, for each grant that
// can select a row.
func (t *Table) Filter(
	p *fsm.Project, budget *fsm.Budget, who fsm.Subject, wanted *fsm.Permission, used func(holder, uri string),
) (*accessv1.Expression, error) {
	x := &translation{Table: t, limit: newLimit(budget, t.maxValues), who: who, used: used, shared: len(t.resource.segments)}
	for _, other := range t.templates {
		for x.shared > len(other.segments) || !slices.Equal(other.segments[:x.shared], t.resource.segments[:x.shared]) {
			x.shared--
		}
	}
	clauses := t.clausesOf(p.WithBudget(x.budget), who, wanted)
	x.selected = constant(len(clauses) > 0)
	var terms []term // whose stops are yet to be applied
	for i := 0; i < len(clauses) && x.selected != never; i++ {
		if first := clauses[i][0]; len(clauses[i]) == 1 && first.tests == nil {
			x.selected, terms = x.meeting(first, x.selected), append(terms, first)
		} else {
			x.selected = x.meetingAny(clauses[i])
		}
	}
	e := x.limited(t.resource.guard(and(t.narrowed, x.withoutStopped(x.selected, terms)), nil))
	for _, d := range x.doubts {
		if x.err == nil && x.budget.Spend(MaxNodes) && and(e, d.rows) != never {
			x.err = d.err
		}
	}
	return x.result(e, x.err)
}

// allowed selects the rows in which a grant gives the term. It treats the grants whose conditions select the same rows together.
func (x *translation) allowed() *expression {
	type class struct {
		met *expression
		err error // which counts only if the class reaches a row
	}
	var classes []class
	x.matches = make([]match, len(x.followed)+1)
	x.allow(searchSteps)
	reach, err := x.project.ReachUsing(x.holder, x.searched(), x.permission, func(alternatives [][]fsm.Condition) int {
		var c class
		var all []*expression
		for _, conditions := range alternatives {
			if met, err := x.conditions(conditions, &x.who); err != nil {
				c.err = err
			} else if all = append(all, x.limited(x.inNarrowed(met))); x.err != nil {
				return -1
			}
		}
		if c.met = or(all...); c.met == always {
			c.err = nil
		}
		if c.met == never && c.err == nil || !x.budget.Spend(len(classes)) {
			return -1
		}
		i := slices.IndexFunc(classes, func(other class) bool { return c.err == nil && other.err == nil && equal(other.met, c.met) })
		if i < 0 {
			i, classes = len(classes), append(classes, c)
		}
		return i
	}, x.appliesToRows, x.used)
	x.err = cmp.Or(x.err, err)
	x.allow(translationSteps)
	var all []*expression
	for i, patterns := range reach {
		switch e := x.reachedBy(patterns); {
		case e == never:
		case classes[i].err != nil:
			all, x.doubts = append(all, e), append(x.doubts, doubt{e, classes[i].err})
		default:
			all = append(all, and(e, classes[i].met))
		}
	}
	return x.limited(or(all...))
}

// appliesToRows reports whether a grant on a pattern can apply where the term is checked, or to a parent of a row.
func (x *translation) appliesToRows(pattern string) bool {
	_, ok := x.matching(x.at, pattern, &x.matches[len(x.followed)])
	for i := 0; !ok && i < len(x.followed); i++ {
		_, ok = x.matching(x.followed[i].parent, pattern, &x.matches[i])
	}
	return ok
}

// applying selects the rows to whose resource a grant on one of the patterns applies by its path. It notes where such rows are in regions,
// unless that is nil.
//
// A grant applies if the row has no more closed resources above it than the pattern has. So the patterns with the same number form a layer
// with one list of exceptions, and the size of the expression is linear.
func (x *translation) applying(t *template, patterns []string, regions map[string]bool) *expression {
	type layer struct{ granted, closed cover }
	var open cover
	var m, ofClosed match
	layers, excluded, region := map[int]*layer{}, map[string]bool{}, ""
	hasClosed := false
	for range x.project.ClosedBelow("/", "") {
		hasClosed = true
		break
	}
	var own *layer // of the current pattern
	var current string
	exclude := func(closed string) bool { // the body of a loop would be allocated for each pattern
		if !t.mayBeUnder(closed, &ofClosed) {
			return true
		}
		if own == nil {
			n := x.closedAbove(current)
			own = cmp.Or(layers[n], &layer{})
			layers[n] = own
		}
		if !excluded[closed] {
			excluded[closed] = true
			own.closed.add(t, closed, &ofClosed)
		}
		return true
	}
	for _, pattern := range patterns {
		if !x.budget.Spend(matchSteps) {
			return never
		}
		pattern, ok := x.matching(t, pattern, &m)
		if !ok {
			continue
		}
		if regions != nil && (region == "" || !index.Covers(region, pattern)) {
			region = firstSegments(pattern, x.shared)
			regions[region] = true
		}
		if t.path == nil && m.depth == len(t.segments) && !m.isWild { // nothing is between the grant and the row
			open.add(t, pattern, &m)
			continue
		}
		if own, current = nil, pattern; hasClosed {
			x.project.LeftOut(pattern)(exclude)
		}
		if own == nil {
			open.add(t, pattern, &m)
		} else {
			own.granted.add(t, pattern, &m)
		}
	}
	all := []*expression{open.expression(t)}
	for _, n := range slices.Sorted(maps.Keys(layers)) {
		all = append(all, and(x.limited(layers[n].granted.expression(t)), not(x.limited(layers[n].closed.expression(t)))))
	}
	return x.limited(or(all...))
}

// matching fills in the match of a pattern, and narrows the pattern to the template, so that the closed resources beside that are not read.
// It is not ok if a grant there applies to no row.
func (x *translation) matching(t *template, pattern string, m *match) (narrowed string, ok bool) {
	if ok = t.mayBeUnder(pattern, m); ok && t.path != nil {
		if index.Covers(t.within, pattern) {
			return pattern, true
		}
		return x.project.Narrow(pattern, t.within)
	}
	if !ok || m.depth == len(t.segments) && !m.isWild {
		return pattern, ok
	}
	return x.project.Narrow(pattern, t.subtree(firstSegments(pattern, m.depth)))
}

// closedAbove counts the closed resources on and above a pattern.
func (x *translation) closedAbove(pattern string) (n int) {
	for closed := x.project.ClosedAbove(pattern); closed != ""; closed = x.project.ClosedAbove(parentOf(closed)) {
		n++
	}
	return n
}
