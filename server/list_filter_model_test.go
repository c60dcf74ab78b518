package server

import (
	"fmt"
	"math/big"
	"regexp"
	"slices"
	"strings"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
)

// A tableRow has the columns that are not NULL.
type tableRow map[string]string

var templateColumn = regexp.MustCompile(`\{(\w+)(:\w+)?\}`)

// fill puts a row into a template. It is not ok if a column is NULL.
func (row tableRow) fill(template string) (text string, ok bool) {
	ok = true
	return templateColumn.ReplaceAllStringFunc(template, func(found string) string {
		name, _, _ := strings.Cut(strings.Trim(found, "{}"), ":")
		value, isSet := row[name]
		ok = ok && isSet
		return value
	}), ok
}

// selects evaluates a filter as its reference describes it.
func (row tableRow) selects(e *accessv1.Expression) bool {
	var cells []string
	for _, c := range e.Columns {
		value, ok := row[c.Name]
		if cells = append(cells, value); !ok {
			return false
		}
	}
	switch op := e.Operator.String(); op {
	case "ALWAYS", "NOT_NULL", "NEVER":
		return op != "NEVER"
	case "AND":
		return !slices.ContainsFunc(e.Operands, func(operand *accessv1.Expression) bool { return !row.selects(operand) })
	case "OR":
		return slices.ContainsFunc(e.Operands, row.selects)
	case "IN", "NOT_IN":
		return slices.ContainsFunc(slices.Collect(slices.Chunk(e.Values, len(cells))), func(tuple []string) bool { return slices.Equal(tuple, cells) }) == (op == "IN")
	case "SEGMENT":
		return !strings.ContainsAny(cells[0], "/*")
	case "EQUAL", "NOT_EQUAL":
		return (cells[0] == cells[1]) == (op == "EQUAL")
	case "UNDER", "NOT_UNDER":
		return slices.ContainsFunc(e.Values, func(pattern string) bool { return reaches(pattern, cells[0]) }) == (op == "UNDER")
	default:
		a, _ := new(big.Rat).SetString(cells[0])
		b, _ := new(big.Rat).SetString(append(cells, e.Values...)[1])
		return slices.Contains(map[string][]int{"LESS": {-1}, "AT_MOST": {-1, 0}, "GREATER": {1}, "AT_LEAST": {0, 1}}[op], a.Cmp(b))
	}
}

// filterText writes a filter briefly.
func filterText(e *accessv1.Expression) string {
	var parts []string
	for _, operand := range e.Operands {
		parts = append(parts, filterText(operand))
	}
	if len(parts) > 0 {
		return "(" + strings.Join(parts, fmt.Sprint(" ", e.Operator, " ")) + ")"
	}
	for _, c := range e.Columns {
		parts = append(parts, c.Name)
	}
	return strings.TrimSpace(fmt.Sprint(strings.Join(parts, ","), " ", e.Operator, " ", strings.Join(e.Values, ",")))
}
