package listfilter

import (
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
)

// A term says that the principal or the actor has the wanted permission or one that it requires, or that a row meets some conditions.
type term struct {
	project    *fsm.Project // without requirements, and with the holder's restrictions for the permission
	holder     fsm.Subject
	permission *fsm.Permission
	isRequired bool
	tests      []fsm.Condition // replace all other fields

	at       *template   // where it is checked: the row's resource, or a prefix of that
	matched  *expression // selects the rows that have that prefix
	followed []edge      // the table's edges, or none if no row can inherit through them there
}

// clausesOf returns the operands of a filter's intersection, each a union, the wanted permission first.
// It returns none if one of them fails for every row.
func (t *Table) clausesOf(p *fsm.Project, who fsm.Subject, wanted *fsm.Permission) (all [][]term) {
	principal, actor := who.Apart()
	holders, single := []fsm.Subject{principal, actor}, p.WithoutRequirements()
	if who.Actor == "" {
		holders = holders[:1]
	}
	for _, holder := range holders {
		for _, clause := range append([]fsm.Clause{{{Permission: wanted}}}, p.Clauses(wanted)...) {
			var tests, grants []term // conditions come first, since they may spare the search for grants
			for _, required := range clause {
				if conditions := required.Conditions(); conditions != nil {
					tests = append(tests, term{tests: conditions})
				} else if one, ok := t.termOf(single, holder, required); ok {
					grants = append(grants, one)
				}
			}
			if all = append(all, append(tests, grants...)); len(tests)+len(grants) == 0 {
				return nil
			}
		}
	}
	return all
}

// termOf returns the term for a permission. ok is false if it fails for every row.
func (t *Table) termOf(single *fsm.Project, holder fsm.Subject, required fsm.Term) (one term, ok bool) {
	one = term{project: single.WithRestrictionsOf(holder, required.Permission), holder: holder, permission: required.Permission}
	if one.isRequired = required.RequiredBy != nil; one.isRequired {
		one.holder = holder.Required()
	}
	if one.at, one.matched = t.resource.prefix(required.On); required.Never || one.matched == never || one.project.IsBlocked(one.at.subtree("/")) {
		return one, false
	}
	// A link counts for a prefix only if it starts on or above that, or above something that the prefix inherits from.
	isBelow := func(e edge) bool { return one.at.covers(e.child) && !e.child.covers(one.at) }
	if required.On != "/" && (one.at == t.resource || slices.ContainsFunc(t.edges, func(e edge) bool { return !isBelow(e) })) {
		one.followed = t.edges
	}
	return one, true
}

// prefix returns the template of the resource on or above the row's that matches a pattern, and selects the rows that have one. The empty
// pattern stands for the row's own resource.
func (t *template) prefix(pattern string) (prefix *template, matched *expression) {
	depth := depthOf(pattern)
	switch {
	case pattern == "":
		return t, always
	case t.path == nil:
		var m match
		if !t.match(pattern, &m) {
			return nil, never
		}
		if prefix = t; depth < len(t.segments) {
			prefix = &template{text: t.text, segments: t.segments[:depth]}
		}
		return prefix, in(t.columns(m.bound), m.values)
	case index.Covers(pattern, t.within):
		return constantTemplate(t.text, firstSegments(t.within, depth)), always
	case !index.ReachesBelow(pattern, t.within):
		return nil, never
	}
	pattern = index.Narrow(pattern, t.within)
	if prefix = (&template{text: t.text, path: t.path, within: firstSegments(pattern, depth), pattern: pattern}); prefix.within == pattern {
		prefix = constantTemplate(t.text, pattern)
	}
	return prefix, leaf(accessv1.Operator_UNDER, t.path, pattern)
}

func constantTemplate(text, uri string) *template {
	t := &template{text: text}
	for segment := range strings.FieldsFuncSeq(uri, func(r rune) bool { return r == '/' }) {
		t.segments = append(t.segments, part{prefix: segment})
	}
	return t
}

func depthOf(pattern string) int { return strings.Count(strings.TrimSuffix(pattern, "/"), "/") }

// meetingAny returns the selected rows that meet one of some terms. A stop fails only its own term.
func (x *translation) meetingAny(terms []term) *expression {
	var all []*expression
	before := len(x.doubts)
	for _, t := range terms {
		var e *expression
		var err error
		doubts := len(x.doubts)
		if t.tests == nil {
			stopped := map[string]bool{}
			if e = x.meeting(t, always); e == never || !x.findStops(t.project, t.at, both(e, x.selected), stopped) {
				continue
			}
			e = x.excluding(e, x.resource, stopped)
		} else if e, err = x.conditions(t.tests, &x.who); err != nil {
			x.doubts = append(x.doubts, doubt{e, err})
		}
		if e = x.limited(x.inNarrowed(e)); len(x.doubts) == doubts && (e == always || equal(and(x.selected, e), x.selected)) {
			x.doubts = x.doubts[:before]
			return x.selected
		}
		all = append(all, e)
	}
	return and(x.selected, x.limited(or(all...)))
}

// meeting narrows some rows to those that meet a term, except for the stops on their own resources.
func (x *translation) meeting(t term, rows *expression) *expression {
	x.term = t
	if e, ok := x.amongListed(rows); ok {
		return and(e, t.matched)
	}
	e, isDecided := x.decided()
	if !isDecided {
		e = x.allowed()
	}
	if rows != always {
		e = and(rows, e)
	}
	// Some renderers have no wildcards, so a pattern is left out if the grants imply it.
	isImplied := t.matched.Operator == accessv1.Operator_UNDER &&
		restricts(e, t.matched.Columns[0], func(pattern string) bool { return index.Covers(t.matched.Values[0], pattern) })
	if t.matched != always && !isImplied {
		e = and(e, t.matched)
	}
	return e
}

// decided checks a term whose resource is the same for all rows, typically their tenant, without reading the grants and links below it. It
// is not ok if the result may depend on a row's parents or values.
func (x *translation) decided() (e *expression, ok bool) {
	if x.at == x.resource || x.at.path != nil || slices.ContainsFunc(x.at.segments, func(s part) bool { return s.column != nil }) {
		return nil, false
	}
	uri := x.at.subtree("/")
	for by, err := range x.project.Giving(x.holder, uri, x.permission) {
		if err == nil && x.used != nil {
			by.ReportUse(x.used)
		}
		return always, err == nil
	}
	anyRow := x.holder
	anyRow.OnConditions = true
	for range x.project.Giving(anyRow, uri, x.permission) {
		return nil, false
	}
	return never, len(x.followed) == 0
}
