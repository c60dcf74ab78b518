package mapping

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Rules that use different lists get different results of a row, called passes. Otherwise 300 viewers and 300 editors in two columns would
// multiply to 90,000. A pass computes only what its own rules need.
//
// PostgreSQL computes all of that again for each element. So a list counts as too long if its length times the size of the columns that are
// read for each element exceeds maxListWork. Otherwise one row could occupy the relay for minutes.

const maxListWork = 32 << 20

// planPasses follows the binding of the rules. It completes the joins, and sets what the query selects.
func (s *Source) planPasses() {
	if len(s.lists) > 0 {
		s.passAt = s.output(expression{sql: "pass.lists"}, false)
	}
	for _, e := range s.outputs {
		s.selected = append(s.selected, e.sql)
	}
	if len(s.lists) == 0 {
		return
	}
	var passes []listSet
	for _, r := range s.rules {
		passes = append(passes, s.listsOf[r])
	}
	slices.Sort(passes)
	passes = slices.Compact(passes)

	isShared := s.sharedOutputs()
	var once []string
	repeated := map[listSet]string{} // the SQL that each pass computes for each element
	for position, e := range s.outputs {
		needing := passes
		if !isShared[position] {
			needing = slices.DeleteFunc(slices.Clone(passes), func(pass listSet) bool { return !s.needs(pass, position) })
			s.selected[position] = "CASE WHEN pass.lists IN (" + passList(needing, "%d") + ") THEN " + e.sql + " END"
		}
		switch {
		case slices.ContainsFunc(s.lists, func(l *list) bool { return l.typeAt == position }): // which is never computed
		case e.lists == 0 && s.isOnlyTested(position):
			once = append(once, fmt.Sprintf("%s AS c%d", s.selected[position], position))
			s.selected[position] = fmt.Sprint("once.c", position)
		default:
			for _, pass := range needing {
				repeated[pass] += e.sql
			}
		}
	}
	sizes := ""
	for _, pass := range passes {
		sizes += fmt.Sprintf(" WHEN %d THEN %s", pass, s.sizeSQL(pass, repeated[pass]))
	}
	once = append(once, "CASE pass.lists"+sizes+" END AS work")
	s.joins = " CROSS JOIN (VALUES " + passList(passes, "(%d::bigint)") + ") pass (lists)" + s.joins +
		" CROSS JOIN LATERAL (SELECT " + strings.Join(once, ", ") + " OFFSET 0) once" + s.elementJoins
}

func passList(passes []listSet, format string) string {
	var texts []string
	for _, pass := range passes {
		texts = append(texts, fmt.Sprintf(format, pass))
	}
	return strings.Join(texts, ", ")
}

// sharedOutputs returns the positions that every result must have.
func (s *Source) sharedOutputs() map[int]bool {
	isShared := map[int]bool{}
	for position := range s.outputs {
		isShared[position] = !slices.ContainsFunc(s.rules, func(r *rule) bool { return s.uses(r, position) })
	}
	for _, w := range s.Watches[1:] {
		for _, position := range append([]int{w.found}, w.values...) {
			isShared[position] = true
		}
	}
	for _, l := range s.lists {
		isShared[l.textAt] = true
	}
	if s.tenant != nil {
		for _, p := range s.tenant.parts {
			isShared[s.placeholders[p.name]] = true
		}
	}
	return isShared
}

func (s *Source) needs(pass listSet, position int) bool {
	return slices.ContainsFunc(s.rules, func(r *rule) bool { return s.listsOf[r] == pass && s.uses(r, position) })
}

func (s *Source) uses(r *rule, position int) bool {
	if ifAt, hasIf := s.ifs[r]; hasIf && ifAt == position {
		return true
	}
	return slices.ContainsFunc(slices.Concat(r.templates[:]...), func(t *template) bool {
		return slices.ContainsFunc(t.parts, func(p part) bool { return s.placeholders[p.name] == position })
	})
}

// isOnlyTested reports whether an output is the if of a rule. Its result is small, so it pays to compute it once.
func (s *Source) isOnlyTested(position int) bool {
	for _, ifAt := range s.ifs {
		if ifAt == position {
			return true
		}
	}
	return false
}

// sizeSQL returns the bytes of the columns that some SQL reads, and that a list of a pass reads for each element of another.
func (s *Source) sizeSQL(pass listSet, repeated string) string {
	for _, l := range s.lists {
		if pass.overlaps(l.bit) && l.of.lists != 0 {
			repeated += l.of.sql
		}
	}
	size := "1::bigint"
	for _, w := range s.Watches {
		for _, name := range w.Columns {
			column := reference{w.Relation.Columns[name], w}.sql()
			if w.lists == 0 && strings.Contains(repeated, column) {
				size += " + octet_length(concat(" + column + "))"
			}
		}
	}
	return size
}

// isInPass reports whether the result is one for a rule.
func (r *result) isInPass(rule *rule) bool {
	return len(r.lists) == 0 || string(r.values[r.passAt]) == strconv.FormatUint(uint64(r.listsOf[rule]), 10)
}
