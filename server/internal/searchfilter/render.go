package searchfilter

import (
	"fmt"
	"slices"
	"strings"

	"github.com/remit-io/remit/index"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	"github.com/remit-io/remit/server/internal/convert"
	"github.com/remit-io/remit/server/internal/problem"
)

type object = map[string]any

// A condition is a part of a store's query.
type condition struct {
	body    object
	clauses int // the comparisons in it
}

func comparison(body object) condition { return condition{body: body, clauses: 1} }

// bodiesOf also returns the conditions' total of clauses.
func bodiesOf(conditions []condition) (bodies []object, clauses int) {
	for _, c := range conditions {
		bodies = append(bodies, c.body)
		clauses += c.clauses
	}
	return bodies, clauses
}

// A field holds a column in the index.
type field struct {
	name string
	kind accessv1.ColumnType
}

// A store has the syntax of one query language. Every comparison is false for a document that lacks its field, and no list that a
// method gets is empty: both stores ignore an empty list of alternatives, and so would select everything.
type store interface {
	constant(isTrue bool) condition
	allOf(conditions []condition) condition
	anyOf(conditions []condition) condition
	// except selects the documents that meet all of required, but not excluded.
	except(required []condition, excluded condition) condition

	exists(f field) condition
	in(f field, values []string) condition
	// hasReserved selects the values that cannot be part of a path segment.
	hasReserved(f field) condition
	hasPrefix(f field, prefix string) condition
	// The errors of these two say why the store cannot express the comparison.
	underPattern(f field, pattern string) (condition, error)
	within(f field, b bound) (condition, error)

	// root returns the whole query, which compares these fields.
	root(c condition, fields []string) object
	maxClauses() int
}

// A renderer translates one filter.
type renderer struct {
	index *Index
	used  map[string]bool // the names of the fields that it has compared
}

func (r *renderer) expression(e *accessv1.Expression) (condition, error) {
	s := r.index.store
	fields := convert.All(e.Columns, r.field)
	switch e.Operator {
	case accessv1.Operator_ALWAYS, accessv1.Operator_NEVER:
		return s.constant(e.Operator == accessv1.Operator_ALWAYS), nil
	case accessv1.Operator_AND:
		return r.junction(s.allOf, e.Operands)
	case accessv1.Operator_OR:
		return r.junction(s.anyOf, e.Operands)
	case accessv1.Operator_IN:
		return r.in(fields, e.Values), nil
	case accessv1.Operator_NOT_IN:
		return r.not(fields, r.in(fields, e.Values)), nil
	case accessv1.Operator_NOT_NULL:
		return s.exists(fields[0]), nil
	case accessv1.Operator_SEGMENT:
		return r.not(fields, s.hasReserved(fields[0])), nil
	case accessv1.Operator_UNDER:
		return r.under(fields[0], e.Values)
	case accessv1.Operator_NOT_UNDER:
		under, err := r.under(fields[0], e.Values)
		return r.not(fields, under), err
	case accessv1.Operator_LESS, accessv1.Operator_AT_MOST, accessv1.Operator_GREATER, accessv1.Operator_AT_LEAST,
		accessv1.Operator_EQUAL, accessv1.Operator_NOT_EQUAL:
		return r.compare(e, fields)
	default:
		return condition{}, fmt.Errorf("cannot render the operator %v", e.Operator)
	}
}

func (r *renderer) field(column *accessv1.Column) field {
	name := r.index.fields[column.Name]
	r.used[name] = true
	return field{name: name, kind: column.Type}
}

func (r *renderer) junction(join func([]condition) condition, operands []*accessv1.Expression) (condition, error) {
	conditions := make([]condition, len(operands))
	for i, operand := range operands {
		rendered, err := r.expression(operand)
		if err != nil {
			return condition{}, err
		}
		conditions[i] = rendered
	}
	return join(conditions), nil
}

// not requires the fields, because a store's own negation selects the documents that lack them.
func (r *renderer) not(fields []field, c condition) condition {
	s := r.index.store
	return s.except(convert.All(fields, s.exists), c)
}

// in selects the documents whose fields equal one of the tuples. Stores have no tuples, so each value of the first field gets a branch.
func (r *renderer) in(fields []field, tuples []string) condition {
	s := r.index.store
	if len(fields) == 1 {
		return s.in(fields[0], tuples)
	}
	var firsts []string
	rests := map[string][]string{}
	for tuple := range slices.Chunk(tuples, len(fields)) {
		first := tuple[0]
		if rests[first] == nil {
			firsts = append(firsts, first)
		}
		rests[first] = append(rests[first], tuple[1:]...)
	}
	branches := make([]condition, len(firsts))
	for i, first := range firsts {
		branches[i] = s.allOf([]condition{s.in(fields[0], []string{first}), r.in(fields[1:], rests[first])})
	}
	return s.anyOf(branches)
}

// under selects the documents whose path is on or below one of the patterns.
func (r *renderer) under(f field, patterns []string) (condition, error) {
	s := r.index.store
	var branches []condition
	var paths []string
	for _, pattern := range patterns {
		switch {
		case pattern == "/":
			branches = append(branches, s.hasPrefix(f, "/"))
		case strings.Contains(pattern, index.Wildcard):
			branch, err := s.underPattern(f, pattern)
			if err != nil {
				return condition{}, r.inexpressible(err)
			}
			branches = append(branches, branch)
		default:
			paths = append(paths, pattern)
			branches = append(branches, s.hasPrefix(f, pattern+"/"))
		}
	}
	if len(paths) > 0 {
		branches = append(branches, s.in(f, paths))
	}
	return s.anyOf(branches), nil
}

func (r *renderer) compare(e *accessv1.Expression, fields []field) (condition, error) {
	if len(fields) > 1 {
		return condition{}, r.inexpressible(fmt.Errorf(
			"a condition compares the columns %s and %s: store the result in a bool column, and test that in the condition",
			e.Columns[0].Name, e.Columns[1].Name))
	}
	b, err := boundOf(e.Operator, fields[0].kind, e.Values[0])
	if err != nil {
		return condition{}, err
	}
	within, err := r.index.store.within(fields[0], b)
	if err != nil {
		return condition{}, r.inexpressible(err)
	}
	return within, nil
}

func (r *renderer) inexpressible(cause error) error {
	return problem.FilterInexpressible.With(r.index.name, cause.Error())
}
