package listfilter

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	"github.com/remit-io/remit/server/internal/problem"
)

// Candidates selects the rows that the request asks about, whether or not they are allowed.
func (t *Table) Candidates() *accessv1.Expression { return t.resource.guard(t.narrowed, nil) }

// narrowBelow keeps the rows in the request's subtree, which fixes the first columns of their resource.
func (t *Table) narrowBelow(req *accessv1.GetListFilterRequest) error {
	below, err := index.ParseURI(cmp.Or(req.Below, "/"))
	if err != nil {
		return err
	}
	if t.narrowed = always; t.resource.path != nil {
		if t.resource.within = below; below != "/" {
			t.narrowed = leaf(accessv1.Operator_UNDER, t.resource.path, below)
		}
		return nil
	}
	var m match
	if !t.resource.match(below, &m) {
		return invalid(t.resource.text, "it matches nothing on or below %q: narrow the filter to a resource that the template begins with", below)
	}
	columns := t.resource.columns(m.bound)
	t.narrowed = in(columns, slices.Clone(m.values))
	for i, c := range columns {
		if wrong := t.substitute(t.columns[c.Name], m.values[i]); wrong != nil {
			return invalid(wrong.text, "it is not a valid resource for the rows below %q", below)
		}
	}
	return nil
}

// fixColumns keeps the rows whose columns have the request's values.
func (t *Table) fixColumns(req *accessv1.GetListFilterRequest) error {
	for _, name := range slices.Sorted(maps.Keys(req.FixedColumns)) {
		c, value, why := t.columns[name], req.FixedColumns[name], ""
		switch {
		case c == nil:
			why = "no template has this column: fix one of " + strings.Join(t.Columns(), ", ") + ", or compare it in your own query"
		case c.kind == fsm.ColumnPath || c.kind == fsm.ColumnDecimal:
			why = fmt.Sprintf("a %s column cannot be fixed: compare it in your own query, or narrow a path with below", c.kind)
		case len(value) > fsm.MaxValueBytes:
			why = fmt.Sprintf("%d bytes exceeds the limit of %d", len(value), fsm.MaxValueBytes)
		case !c.writes(value):
			why = cmp.Or(spellings[c.kind], "text cannot have a zero byte")
		default:
			if wrong := t.substitute(c, value); wrong != nil {
				why = fmt.Sprintf("with this value, %q is not a valid resource", wrong.text)
			}
		}
		if why != "" {
			return problem.FixedColumnWrong.With(name, value, why)
		}
		t.narrowed = and(t.narrowed, leaf(accessv1.Operator_IN, c, value))
	}
	return nil
}

var spellings = map[fsm.ColumnKind]string{
	fsm.ColumnInt:  "expected a 64-bit integer without leading zeros",
	fsm.ColumnUUID: "expected a UUID in lowercase, with hyphens",
	fsm.ColumnBool: "expected true or false",
}

// substitute replaces a column with its value in all templates, so that only the grants and links there are read. It returns a template
// that this makes invalid, or nil.
func (t *Table) substitute(c *column, value string) (wrong *template) {
	for _, template := range t.templates {
		for i, s := range template.segments {
			if s.column == c {
				if template.segments[i] = (part{prefix: s.segmentFor(value)}); !isSegment(template.segments[i].prefix) {
					return template
				}
			}
		}
	}
	return nil
}

// inNarrowed simplifies a condition for the rows that the request asks about, so that grants whose conditions they fail are skipped.
func (t *Table) inNarrowed(e *expression) *expression {
	for _, fixed := range conjuncts(t.narrowed) {
		if fixed.Operator == accessv1.Operator_IN {
			e = assuming(fixed, e)
		}
	}
	return e
}
