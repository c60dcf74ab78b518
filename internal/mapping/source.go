package mapping

import (
	"fmt"
	"slices"
	"strings"

	"github.com/remit-io/remit/internal/planner"
)

// A Source is a table with its rules, bound to the catalog.
type Source struct {
	*Table
	// Watches has the table itself, and then each lookup.
	Watches  []*Watch
	Warnings []string
	// Defines means that it yields roles or groups, which other records need.
	Defines bool

	mapping *Mapping
	rules   []*rule
	// tenant is nil unless every record that affects access is in the row's tenant.
	tenant *template
	lets   map[string]expression
	// joins has the lookups and lists. Binding collects them in joinsAt, by level.
	joins   string
	joinsAt [maxLists + 1]string
	// lists includes the implied ones, which are by the name of their placeholder. isBinding has those whose expression is being compiled.
	lists     []*list
	implied   map[string]*list
	isBinding map[string]bool
	listsOf   map[*rule]listSet
	// outputs are the columns of the query. The maps have positions in it.
	outputs []expression
	// selected is the SQL for each of them.
	selected     []string
	placeholders map[string]int
	ifs          map[*rule]int
	// passAt is set if it has lists, and nowAt if its restrictions can expire.
	passAt, nowAt int
	// zones are the constants after AT TIME ZONE.
	zones []string
	// withoutLabels is the result of BindWithoutLabels. That source has lacksLabels set.
	withoutLabels *Source
	lacksLabels   bool
}

// Bind resolves the columns of a table's rules. Their types are checked whenever rows are evaluated.
func (m *Mapping) Bind(t *Table, catalog Catalog) (*Source, error) {
	s, err := m.bind(t, m.rules[t], m.tenants[t], catalog)
	if err != nil {
		return nil, err
	}
	s.withoutLabels = m.BindWithoutLabels(t, catalog)
	return s, nil
}

func (m *Mapping) bind(t *Table, rules []*rule, tenant *template, catalog Catalog) (*Source, error) {
	relation, err := catalog.relation(t.Name)
	if err != nil {
		return nil, at(t.line, err)
	}
	s := &Source{
		Table: t, mapping: m, rules: rules, tenant: tenant,
		Watches: []*Watch{{Source: t.Name, Relation: relation, alias: "t"}},
		outputs: make([]expression, keyAt+1),
		lets:    map[string]expression{}, placeholders: map[string]int{}, ifs: map[*rule]int{},
		implied: map[string]*list{}, isBinding: map[string]bool{}, listsOf: map[*rule]listSet{},
	}
	if err := s.bindDefinitions(catalog); err != nil {
		return nil, err
	}
	for _, r := range s.rules {
		if err := s.bindRule(r); err != nil {
			return nil, at(r.line, err)
		}
	}
	if err := s.bindKey(); err != nil {
		return nil, at(t.line, err)
	}
	for _, w := range s.Watches {
		if !w.isIndexed() {
			s.warn("each change of %s reads all of %s: create an index on %[2]s (%s)", s.Name, w.Relation.Name, w.key[0].indexTerm())
		}
	}
	s.classify()
	s.addZoneChecks()
	s.planPasses()
	return s, nil
}

func (s *Source) bindDefinitions(catalog Catalog) (err error) {
	for _, d := range s.With {
		if err := s.bindLookup(d, catalog); err != nil {
			return at(d.line, fmt.Errorf("lookup %s: %w", d.Name, err))
		}
	}
	for _, d := range s.Each {
		if _, err := s.bindList(d); err != nil {
			return at(d.line, err)
		}
	}
	for _, d := range s.Let {
		if s.lets[d.Name], err = s.compile(d.SQL); err != nil {
			return at(d.line, err)
		}
	}
	return at(s.line, s.bindImpliedLists())
}

func (s *Source) bindLookup(d Definition, catalog Catalog) error {
	table, equalities, err := parseLookup(d.SQL)
	if err != nil {
		return err
	}
	w := &Watch{Source: s.Name, Lookup: d.Name, alias: fmt.Sprint("l", len(s.Watches))}
	if w.Relation, err = catalog.relation(table); err != nil {
		return err
	}
	var on, probes []string
	var found expression
	for _, q := range equalities {
		c, err := s.compare(w, q)
		if err != nil {
			return err
		}
		on = append(on, c.sql)
		probes = append(probes, c.probe)
		w.key = append(w.key, c.column)
		w.values = append(w.values, s.output(c.value, true))
		w.lists |= c.value.lists
		w.needs.include(c.value.needs)
		r := reference{c.column.column, w}
		found = expression{sql: r.sql(), reads: append(found.reads, r)}
	}
	found.lists = w.lists
	w.probe = s.output(expression{sql: keySQL(probes), lists: w.lists}, true)
	w.found = s.output(found, true)
	s.Watches = append(s.Watches, w)
	s.join(w.lists, " LEFT JOIN "+w.Relation.SQL()+" "+w.alias+" ON "+strings.Join(on, " AND "))
	return nil
}

func (s *Source) bindRule(r *rule) error {
	if r.hasTimer() {
		s.nowAt = s.output(expression{sql: nowSQL}, false)
	}
	if r.If != "" {
		e, err := s.compile(r.If)
		if err != nil {
			return err
		}
		s.listsOf[r] |= e.lists
		if s.ifs[r] = s.output(e, !r.kind.IsName()); e.mayBeNull && r.restricts() {
			s.warn("the %s of %s also applies if %q is NULL: to avoid that, write (%[3]s) is true", r.Kind, s.Name, r.If)
		}
	}
	for _, t := range slices.Concat(r.templates[:]...) {
		for _, p := range t.parts {
			e, err := s.resolve(strings.TrimSuffix(p.name, listSuffix))
			if err != nil {
				return fmt.Errorf("%s: %w", t.text, err)
			}
			if l := s.implied[p.name]; l != nil {
				e = l.value
			}
			if err := s.checkUntil(t, p, e.time); err != nil {
				return err
			}
			s.listsOf[r] |= e.lists
			s.placeholders[p.name] = s.output(e, !r.kind.IsName() && t.slot != labelSlot)
		}
	}
	return nil
}

// watch makes a change of the columns of an expression leave a marker.
func (s *Source) watch(e expression, affectsAccess bool) {
	for _, r := range e.reads {
		if r.of.Columns = planner.SetOf(r.of.Columns, []string{r.Name}); affectsAccess {
			r.of.AccessColumns = planner.SetOf(r.of.AccessColumns, []string{r.Name})
		}
	}
}

// output adds an expression to the query, watches its columns, and returns its position.
func (s *Source) output(e expression, affectsAccess bool) int {
	s.watch(e, affectsAccess)
	if i := slices.IndexFunc(s.outputs, func(other expression) bool { return other.sql == e.sql }); i >= 0 {
		return i
	}
	s.outputs = append(s.outputs, e)
	return len(s.outputs) - 1
}

func (s *Source) warn(format string, args ...any) {
	s.Warnings = append(s.Warnings, fmt.Sprintf(format, args...))
}
