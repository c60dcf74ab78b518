package policy

import (
	"iter"
	"slices"
	"time"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/server/lookalike"
)

// This file finds what a policy file has that does not fit resource types.

// A typedUse is a path, a link or a condition that a file would store.
type typedUse struct {
	at place
	// Record has the path in Resource, which is the scope of a role or a group. For a grant, it is the list.
	planner.Record
	condition string // of a role
}

func (u typedUse) check(s *fsm.Schema) *fsm.TypeError {
	switch {
	case u.Kind == planner.Link:
		return s.CheckLinks(fsm.Link{Child: u.Resource, Parent: u.Name})
	case u.condition != "":
		return checkCondition(s, u.condition)
	}
	return s.CheckPath(u.Resource)
}

func checkCondition(s *fsm.Schema, text string) *fsm.TypeError {
	condition, err := fsm.ParseCondition(text)
	if err != nil { // which the reader reports
		return nil
	}
	return fsm.CheckCondition(s, condition)
}

// typedUses returns all uses in a file, except those in its tests.
func (f *file) typedUses(today time.Time) (all []typedUse) {
	add := func(at place, r planner.Record) { all = append(all, typedUse{at: at, Record: r}) }
	for _, p := range f.permissions {
		for _, required := range p.requires {
			for _, a := range required.alternatives() {
				add(required.at, planner.Requires(p.text, required.text, a.On))
				for _, c := range a.Conditions {
					all = append(all, typedUse{required.at, p.record(required), c})
				}
			}
		}
	}
	for _, r := range f.roles {
		add(r.at, planner.Record{Kind: planner.Role, Name: r.text, Resource: r.scope})
		for _, c := range r.conditions {
			all = append(all, typedUse{c.at, planner.Record{Kind: planner.Role, Name: r.text}, c.text})
		}
	}
	for _, g := range f.groups {
		add(g.at, planner.Record{Kind: planner.Group, Name: g.text, Resource: g.scope})
	}
	for _, c := range f.closed {
		add(c.at, closedMark(c.text))
	}
	for _, s := range f.stops {
		for r := range planner.Stops(s.principal.text, s.resource.text, textsOf(s.permissions)) {
			add(s.resource.at, r)
		}
	}
	for _, l := range f.links {
		for _, p := range l.parents {
			if !isOver(p.until, today) {
				add(p.at, l.record(p))
			}
		}
	}
	for _, d := range f.displayNames {
		if d.text != "" {
			add(d.of.at, planner.Record{Kind: planner.DisplayName, Resource: d.of.text})
		}
	}
	for _, g := range f.grants {
		if slices.ContainsFunc(g.rights, func(r right) bool { return !isOver(r.until, today) }) { // otherwise it only revokes
			add(g.resource.at, g.record(right{}))
		}
	}
	return all
}

// misfits yields the uses that do not fit a schema.
func (f *file) misfits(s *fsm.Schema) iter.Seq2[typedUse, *fsm.TypeError] {
	return func(yield func(typedUse, *fsm.TypeError) bool) {
		if s == nil {
			return
		}
		for _, u := range f.typedUses(time.Now()) {
			if e := u.check(s); e != nil && !yield(u, e) {
				return
			}
		}
	}
}

// addMisfit adds a type error, which may be nil. The grants on one resource share a place, and so a message.
func (m *mistakes) addMisfit(at place, s *fsm.Schema, e *fsm.TypeError) {
	if e == nil || m.isFull() || len(*m) > 0 && (*m)[len(*m)-1].at == at && e.Kind == fsm.WrongPath {
		return
	}
	m.add(at, "%v", s.Explain(e))
}

// ownMisfits validates a file against its own types, as remit test does. Stored data may be older than the types, but a condition or a test
// that does not fit cannot mean what its author thinks.
func (f *file) ownMisfits() (wrong, warnings mistakes) {
	s := f.types.schema
	for u, e := range f.misfits(s) {
		if f.types.enforces() || u.condition != "" {
			wrong.addMisfit(u.at, s, e)
		} else {
			warnings.addMisfit(u.at, s, e)
		}
	}
	return append(wrong, f.misfitsInTests(s)...), warnings
}

func (f *file) misfitsInTests(s *fsm.Schema) (wrong mistakes) {
	if s == nil {
		return nil
	}
	declared := declaredValues(s)
	similar := lookalike.NewIndex(slices.Values(declared))
	for _, t := range f.tests {
		for u, e := range (&file{grants: t.given, stops: t.stops, links: t.links}).misfits(s) {
			wrong.addMisfit(u.at, s, e)
		}
		for _, q := range t.questions {
			for _, value := range sorted(q.values) {
				if !declared.Has(value) && !wrong.isFull() { // no condition could test it
					advice := didYouMean(value, similar.Nearest(value))
					if advice == "" {
						advice = ": declare it in a type's values, or in request_values"
					}
					wrong.add(q.at, "the types have no value %s%s", cli.Name(value), advice)
				}
			}
			for _, on := range q.on {
				wrong.addMisfit(on.at, s, q.about(on).check(s))
			}
		}
	}
	return wrong
}

// check returns what a node that enforces the types would reject. It passes what is malformed, which asking reports.
func (q question) check(s *fsm.Schema) *fsm.TypeError {
	uri, err := index.ParseURI(q.resource.text)
	if err != nil {
		return nil
	}
	if e := s.CheckResource(uri, q.values); e != nil {
		return e
	}
	return s.CheckLinks(q.subject().Parents.All()...)
}

func declaredValues(s *fsm.Schema) planner.Set {
	all := slices.Clone(s.RequestValues())
	for _, t := range s.Types() {
		all = append(all, t.RowValues...)
	}
	return planner.SetOf(mapped(all, func(v fsm.TypeValue) string { return v.Name }))
}
