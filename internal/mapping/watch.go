package mapping

import (
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/remit-io/remit/internal/planner"
)

// A Watch says which changes of a table can affect a source, and so need a marker.
type Watch struct {
	Source string
	// Lookup is empty for the source's own table.
	Lookup   string
	Relation *Relation
	// Columns are all that the rules read. AccessColumns omits those that only labels do.
	Columns, AccessColumns planner.Set
	// InsertRevokes and DeleteRevokes say whether that can take access away.
	InsertRevokes, DeleteRevokes bool

	alias string
	key   []keyColumn
	// allowsNull is for the key of the source's own table. lists are those on whose elements a lookup depends.
	allowsNull bool
	lists      listSet
	// tenant has one of its columns in each placeholder. It is nil if a change can affect any tenant.
	tenant *template
	// user is the same for the only user whom a change can affect.
	user *template
	// values are what a lookup compares its key with. They, probe and found are positions in the query.
	values       []int
	probe, found int
	// needs are those of its values.
	needs timeNeeds
}

// classify decides which changes can take access away, from whom, and in which tenant.
func (s *Source) classify() {
	own := s.Watches[0]
	for _, r := range s.accessRules() {
		own.InsertRevokes = own.InsertRevokes || r.restricts()
		own.DeleteRevokes = own.DeleteRevokes || !r.kind.IsRestriction()
		s.Defines = s.Defines || r.kind == planner.Role || r.kind == planner.Group
		if !r.isWithin(r.placeSlot(), s.Tenant) {
			s.tenant = nil
		}
	}
	for _, w := range s.Watches {
		if !s.AffectsAccess() {
			w.AccessColumns = nil
			s.tenant = nil
			continue
		}
		if w != own {
			w.InsertRevokes = s.Restricts() || !s.needsMatch(w)
			w.DeleteRevokes = true
		}
		w.tenant = s.tenantIn(w)
		w.user = s.userIn(w)
	}
}

func (s *Source) accessRules() []*rule {
	return slices.DeleteFunc(slices.Clone(s.rules), func(r *rule) bool { return r.kind.IsName() })
}

// Restricts reports whether a new row can take access away.
func (s *Source) Restricts() bool { return s.Watches[0].InsertRevokes }

// columnAt returns the column at a position of the query, unless that is a larger expression.
func (s *Source) columnAt(position int) (_ reference, isColumn bool) {
	e := s.outputs[position]
	if len(e.reads) != 1 || strings.Trim(e.sql, "()") != e.reads[0].sql() {
		return reference{}, false
	}
	return e.reads[0], true
}

// needsMatch reports whether no rule yields a record while a lookup finds nothing. A new match then only adds records.
func (s *Source) needsMatch(w *Watch) bool {
	for _, r := range s.accessRules() {
		var required []int
		if position, hasIf := s.ifs[r]; hasIf {
			required = append(required, position)
		}
		for _, alternatives := range r.templates[:untilSlot] {
			if len(alternatives) != 1 {
				continue
			}
			for _, p := range alternatives[0].parts {
				required = append(required, s.placeholders[p.name])
			}
		}
		if !s.hasNullWithout(w, required) {
			return false
		}
	}
	return true
}

// hasNullWithout reports whether one of some outputs is certain to be NULL while a lookup finds nothing.
func (s *Source) hasNullWithout(w *Watch, positions []int) bool {
	return slices.ContainsFunc(positions, func(position int) bool {
		c, isColumn := s.columnAt(position)
		return isColumn && (c.of == w || s.hasNullWithout(w, c.of.values))
	})
}

// tenantIn expresses the source's tenant in the columns of a watched table, if it can.
func (s *Source) tenantIn(w *Watch) *template {
	if s.tenant == nil {
		return nil
	}
	t := &template{parts: slices.Clone(s.tenant.parts), end: s.tenant.end}
	for i, p := range t.parts {
		c, isColumn := s.columnAt(s.placeholders[p.name])
		if _, isNamed := s.lets[p.name]; isNamed || !isColumn { // installed triggers have no tenant from an expression
			return nil
		}
		equal := s.equalColumn(w, c)
		isLookedUp := c.of.Lookup != ""
		if !equal.isInTriggers() || isLookedUp && (c.of != w || s.Restricts()) { // a restriction whose lookup misses has no tenant
			return nil
		}
		if columnValue(c).hasZonedText() && !isUTC(s.mapping.Times.Zone) { // a trigger would write it in UTC
			return nil
		}
		t.parts[i].name = equal.Name
	}
	return t
}

// TenantSQL returns an expression for the tenant that a row can affect. It is NULL if that can be any.
func (w *Watch) TenantSQL(row string) string {
	if w.tenant == nil {
		return "NULL::text"
	}
	var out strings.Builder
	for _, p := range w.tenant.parts {
		out.WriteString(Literal(p.before) + " || replace(replace(replace(nullif(concat(" + row + "." + pgx.Identifier{p.name}.Sanitize() +
			`) COLLATE "C", ''), '%', '%25'), '/', '%2F'), '*', '%2A') || `)
	}
	return out.String() + Literal(w.tenant.end)
}

// MayHaveDates reports whether the texts of its key or tenant can depend on DateStyle or TimeZone.
func (w *Watch) MayHaveDates() bool {
	var columns []*column
	for _, c := range w.key {
		columns = append(columns, c.column)
	}
	if w.tenant != nil {
		for _, p := range w.tenant.parts {
			columns = append(columns, w.Relation.Columns[p.name])
		}
	}
	return slices.ContainsFunc(columns, func(c *column) bool {
		return c.family() == "date" || c.family() == "" && c.Type != "numeric" && c.Type != "bpchar" && !c.isOfExtension()
	})
}

// HasTenant reports whether a row's own columns tell its tenant.
func (s *Source) HasTenant() bool { return s.Watches[0].tenant != nil }
