package listfilter

import (
	"maps"
	"slices"
	"strings"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
)

// A requirement can reach far more resources than the permission does: a guest reads a few pages, but everyone reaches the whole wiki. This
// file keeps both the filter and the work for it as small as the lists that earlier terms have selected.

const (
	// fewListed is up to how many listed resources are searched one by one, in place of their subtree.
	fewListed = 1000
	// listedSteps is the work that each of them may take beyond what max_values allows.
	listedSteps = 512
)

// intersected simplifies an AND: a list of values removes those that it lacks from the other operands' lists for the same columns.
func intersected(e *expression) *expression {
	if e.Operator != accessv1.Operator_AND {
		return e
	}
	operands := slices.Clone(e.Operands)
	for i := range operands {
		list := operands[i]
		if list.Operator != accessv1.Operator_IN {
			continue
		}
		for j, other := range operands {
			if i == j || !hasListOf(other, list.Columns) {
				continue
			}
			operands[j] = within(tuplesOf(list), list.Columns, other)
			if other.Operator == accessv1.Operator_IN {
				operands[i] = always
				break
			}
		}
	}
	if slices.Equal(operands, e.Operands) {
		return e
	}
	return join(accessv1.Operator_AND, always, never, operands)
}

func hasListOf(e *expression, columns []*accessv1.Column) bool {
	return e.Operator == accessv1.Operator_IN && slices.Equal(e.Columns, columns) ||
		slices.ContainsFunc(e.Operands, func(operand *expression) bool { return hasListOf(operand, columns) })
}

func tupleKey(tuple []string) string { return strings.Join(tuple, "\x00") }

func tuplesOf(list *expression) map[string]bool {
	all := make(map[string]bool, len(list.Values)/len(list.Columns))
	for tuple := range slices.Chunk(list.Values, len(list.Columns)) {
		all[tupleKey(tuple)] = true
	}
	return all
}

// within simplifies an expression for the rows in which some columns equal one of the tuples.
func within(tuples map[string]bool, columns []*accessv1.Column, e *expression) *expression {
	if !hasListOf(e, columns) {
		return e
	}
	if e.Operator == accessv1.Operator_IN {
		return keepTuples(e, func(tuple []string) bool { return tuples[tupleKey(tuple)] })
	}
	operands := make([]*expression, len(e.Operands))
	for i, operand := range e.Operands {
		operands[i] = within(tuples, columns, operand)
	}
	return rejoin(e, operands)
}

// rejoin returns an AND or an OR with other operands.
func rejoin(e *expression, operands []*expression) *expression {
	if e.Operator == accessv1.Operator_AND {
		return join(e.Operator, always, never, operands)
	}
	return join(e.Operator, never, always, operands)
}

// keepTuples returns a list without the tuples that fail a test.
func keepTuples(list *expression, keep func(tuple []string) bool) *expression {
	kept := make([]string, 0, len(list.Values))
	for tuple := range slices.Chunk(list.Values, len(list.Columns)) {
		if keep(tuple) {
			kept = append(kept, tuple...)
		}
	}
	if len(kept) == 0 {
		return never
	}
	return &expression{Operator: accessv1.Operator_IN, Columns: list.Columns, Values: kept}
}

// fixedValues are the values that some columns have in all rows of a branch.
type fixedValues map[*accessv1.Column]string

// with adds the columns that the operands of an AND fix.
func (f fixedValues) with(and *expression) fixedValues {
	all := fixedValues{}
	maps.Copy(all, f)
	for _, operand := range and.Operands {
		if operand.Operator == accessv1.Operator_IN && len(operand.Values) == 1 {
			all[operand.Columns[0]] = operand.Values[0]
		}
	}
	return all
}

// isListedIn reports whether an expression lists the template's resource in all rows that it selects.
func (t *template) isListedIn(e *expression, fixed fixedValues) bool {
	switch e.Operator {
	case accessv1.Operator_OR:
		return !slices.ContainsFunc(e.Operands, func(operand *expression) bool { return !t.isListedIn(operand, fixed) })
	case accessv1.Operator_AND:
		fixed = fixed.with(e)
		return slices.ContainsFunc(e.Operands, func(operand *expression) bool { return t.isListedIn(operand, fixed) })
	case accessv1.Operator_IN:
		return t.path == nil && !slices.ContainsFunc(t.segments, func(s part) bool {
			if s.column == nil {
				return false
			}
			_, isFixed := fixed[s.column.Column]
			return !isFixed && !slices.Contains(e.Columns, s.column.Column)
		})
	}
	return false
}

// keepListed removes the rows whose resource fails a test, or is invalid. isListedIn must be true.
func (t *template) keepListed(e *expression, fixed fixedValues, keep func(uri string) bool) *expression {
	if e.Operator == accessv1.Operator_IN {
		return keepTuples(e, func(tuple []string) bool {
			uri, isValid := t.resourceOf(e.Columns, tuple, fixed)
			return isValid && keep(uri)
		})
	}
	operands := slices.Clone(e.Operands)
	if e.Operator == accessv1.Operator_OR {
		for i, operand := range operands {
			operands[i] = t.keepListed(operand, fixed, keep)
		}
		return rejoin(e, operands)
	}
	fixed = fixed.with(e)
	i := slices.IndexFunc(operands, func(operand *expression) bool { return t.isListedIn(operand, fixed) })
	operands[i] = t.keepListed(operands[i], fixed, keep)
	return rejoin(e, operands)
}

// resourceOf fills in the template. A condition can name values that form no valid resource.
func (t *template) resourceOf(columns []*accessv1.Column, tuple []string, fixed fixedValues) (uri string, isValid bool) {
	var space [256]byte
	path := space[:0]
	for _, s := range t.segments {
		segment := s.prefix
		if s.column != nil {
			if i := slices.Index(columns, s.column.Column); i >= 0 {
				segment = s.segmentFor(tuple[i])
			} else {
				segment = s.segmentFor(fixed[s.column.Column])
			}
			if !isSegment(segment) {
				return "", false
			}
		}
		path = append(append(path, '/'), segment...)
	}
	return string(path), true
}

// isWorthTesting reports whether testing the template's resources in some rows can replace a search among many links.
func (x *translation) isWorthTesting(t *template, rows *expression) bool {
	return x.project.HasLinksBelow(t.subtree("/")) && len(t.segments) > 0 && t.isListedIn(rows, nil)
}

// amongListed narrows rows that list their resources to those that meet the term. It is not ok if that depends on parents or values.
func (x *translation) amongListed(rows *expression) (e *expression, ok bool) {
	if x.at != x.resource || len(x.followed) > 0 || !x.isWorthTesting(x.at, rows) {
		return nil, false
	}
	has := x.project.ReachTest(x.holder, x.permission, x.used)
	anyRow := x.holder
	anyRow.OnConditions = true
	x.allow(translationSteps)
	ok = true
	e = x.at.keepListed(rows, nil, func(uri string) bool {
		if !ok || x.budget.Err() != nil {
			return false
		}
		if has(uri) {
			return true
		}
		x.maxSteps += listedSteps
		ok = !x.project.HasConditionalRoles() || !x.project.Allows(anyRow, uri, x.permission)
		return false
	})
	return e, ok
}

// fewResources returns the template's resources in the selected rows, if those list only a few.
func (x *translation) fewResources(t *template) (all []string, ok bool) {
	if !x.isWorthTesting(t, x.selected) || sizeOf(x.selected).values > fewListed {
		return nil, false
	}
	t.keepListed(x.selected, nil, func(uri string) bool {
		all = append(all, uri)
		return true
	})
	x.maxSteps += listedSteps * len(all)
	return all, len(all) > 0
}
