package listfilter

import (
	"slices"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	"github.com/remit-io/remit/server/internal/convert"
)

// An expression never changes once it is built, so subtrees can be shared. The constructors simplify as they go, so that the usual filter
// looks like one written by hand, and a database can use its indexes.
type expression = accessv1.Expression

var (
	always = &expression{Operator: accessv1.Operator_ALWAYS}
	never  = &expression{Operator: accessv1.Operator_NEVER}
)

func constant(isTrue bool) *expression {
	if isTrue {
		return always
	}
	return never
}

func leaf(operator accessv1.Operator, c *column, values ...string) *expression {
	return &expression{Operator: operator, Columns: []*accessv1.Column{c.Column}, Values: values}
}

// fewBranches is up to how many values of its first column a list of tuples is split into branches. Databases plan those better.
const fewBranches = 4

// in selects the rows whose columns equal one of the tuples, of which there must be one at least. It may overwrite them.
func in(columns []*accessv1.Column, tuples []string) *expression {
	n := len(columns)
	if n == 0 {
		return always
	}
	var firsts []string
	for i := 0; i < len(tuples) && len(firsts) <= fewBranches; i += n {
		if !slices.Contains(firsts, tuples[i]) {
			firsts = append(firsts, tuples[i])
		}
	}
	if n == 1 && len(firsts) <= fewBranches {
		tuples = firsts
	}
	if n == 1 || len(firsts) > fewBranches {
		return &expression{Operator: accessv1.Operator_IN, Columns: columns, Values: tuples}
	}
	branches := make([]*expression, len(firsts))
	for i, first := range firsts {
		var rest []string
		if len(firsts) == 1 {
			rest = tuples[:0]
		}
		for tuple := range slices.Chunk(tuples, n) {
			if tuple[0] == first {
				rest = append(rest, tuple[1:]...)
			}
		}
		branches[i] = and(in(columns[:1], []string{first}), in(columns[1:], rest))
	}
	return or(branches...)
}

// not negates what cover.expression returns, for the rows in which its columns are not NULL.
func not(e *expression) *expression {
	switch e.Operator {
	case accessv1.Operator_AND:
		return or(convert.All(e.Operands, not)...)
	case accessv1.Operator_OR:
		return and(convert.All(e.Operands, not)...)
	case accessv1.Operator_IN:
		return &expression{Operator: accessv1.Operator_NOT_IN, Columns: e.Columns, Values: e.Values}
	case accessv1.Operator_UNDER:
		return &expression{Operator: accessv1.Operator_NOT_UNDER, Columns: e.Columns, Values: e.Values}
	}
	return constant(e == never)
}

// and also decides the comparisons of a column that one operand fixes, and intersects lists of values.
func and(operands ...*expression) *expression {
	e := join(accessv1.Operator_AND, always, never, operands)
	for _, fixed := range conjuncts(e) {
		if fixed != e && fixed.Operator == accessv1.Operator_IN && len(fixed.Values) == 1 {
			e = join(accessv1.Operator_AND, always, never, []*expression{fixed, assuming(fixed, e)})
		}
	}
	return intersected(e)
}

// both is an AND that is not simplified, to be inspected and not returned.
func both(a, b *expression) *expression {
	return &expression{Operator: accessv1.Operator_AND, Operands: []*expression{a, b}}
}

// assuming simplifies an expression for the rows in which a column has one value.
func assuming(fixed, e *expression) *expression {
	switch e.Operator {
	case accessv1.Operator_AND, accessv1.Operator_OR:
		operands := convert.All(e.Operands, func(operand *expression) *expression { return assuming(fixed, operand) })
		if slices.Equal(operands, e.Operands) {
			return e
		}
		return rejoin(e, operands)
	case accessv1.Operator_IN, accessv1.Operator_NOT_IN, accessv1.Operator_NOT_NULL:
		if slices.Equal(e.Columns, fixed.Columns) {
			return constant(slices.Contains(e.Values, fixed.Values[0]) == (e.Operator == accessv1.Operator_IN))
		}
	}
	return e
}

// or also factors out what all operands have in common.
func or(operands ...*expression) *expression {
	e := join(accessv1.Operator_OR, never, always, operands)
	if e.Operator != accessv1.Operator_OR {
		return e
	}
	common := slices.Clone(conjuncts(e.Operands[0]))
	for _, operand := range e.Operands[1:] {
		common = slices.DeleteFunc(common, func(c *expression) bool { return !contains(conjuncts(operand), c) })
	}
	if len(common) == 0 {
		return e
	}
	rest := convert.All(e.Operands, func(operand *expression) *expression {
		return join(accessv1.Operator_AND, always, never, slices.DeleteFunc(slices.Clone(conjuncts(operand)), func(c *expression) bool { return contains(common, c) }))
	})
	return and(append(common, join(accessv1.Operator_OR, never, always, rest))...)
}

func conjuncts(e *expression) []*expression {
	if e.Operator == accessv1.Operator_AND {
		return e.Operands
	}
	return []*expression{e}
}

// join builds an AND or an OR without constants, nested ones of its kind, or repeats among its first operands.
func join(operator accessv1.Operator, neutral, absorbing *expression, operands []*expression) *expression {
	const compared = 16
	var all []*expression
	for _, e := range operands {
		flat := []*expression{e}
		if e == absorbing {
			return e
		} else if e.Operator == operator {
			flat = e.Operands
		}
		for _, e := range flat {
			if e != neutral && !contains(all[:min(len(all), compared)], e) {
				all = append(all, e)
			}
		}
	}
	switch len(all) {
	case 0:
		return neutral
	case 1:
		return all[0]
	}
	return &expression{Operator: operator, Operands: all}
}

func contains(all []*expression, e *expression) bool {
	return slices.ContainsFunc(all, func(other *expression) bool { return equal(e, other) })
}

func equal(a, b *expression) bool {
	return a == b || a.Operator == b.Operator && slices.Equal(a.Columns, b.Columns) && slices.Equal(a.Values, b.Values) &&
		slices.EqualFunc(a.Operands, b.Operands, equal)
}

// restricts reports whether an expression is true only if a column is not NULL and, if there is a test, has a value that passes it.
// For a path column, the value can be below one that passes.
func restricts(e *expression, c *accessv1.Column, isValid func(string) bool) bool {
	switch at := slices.Index(e.Columns, c); {
	case e.Operator == accessv1.Operator_AND:
		return slices.ContainsFunc(e.Operands, func(operand *expression) bool { return restricts(operand, c, isValid) })
	case e.Operator == accessv1.Operator_OR:
		return !slices.ContainsFunc(e.Operands, func(operand *expression) bool { return !restricts(operand, c, isValid) })
	case at < 0 || isValid == nil:
		return at >= 0
	default:
		for ; at < len(e.Values); at += len(e.Columns) {
			if !isValid(e.Values[at]) {
				return false
			}
		}
		return e.Operator == accessv1.Operator_IN || e.Operator == accessv1.Operator_UNDER
	}
}
