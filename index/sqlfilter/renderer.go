package sqlfilter

import (
	"encoding/json"
	"math/big"
	"slices"
	"strconv"
	"strings"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
)

const (
	textType    = accessv1.ColumnType_TEXT
	intType     = accessv1.ColumnType_INT
	uuidType    = accessv1.ColumnType_UUID
	boolType    = accessv1.ColumnType_BOOL
	decimalType = accessv1.ColumnType_DECIMAL
)

// shortList is up to how many values a list is written in the plainest way, even if each row is then compared with each value.
const shortList = 10

type column struct {
	sql  string
	kind accessv1.ColumnType
}

// A dialect writes the SQL of one database.
//
// A column's real type and collation are unknown, so text is compared twice: as the column does it, which an index serves but which may
// ignore case or read 007 as 7, and then byte for byte.
type dialect interface {
	// value binds one value.
	value(kind accessv1.ColumnType, value string) string
	// in compares as the column does.
	in(c column, values []string) string
	// candidates selects at least the rows that equal one of the tuples, for an index. It can be empty.
	candidates(columns []column, values []string) string
	// recheck marks a condition that repeats another, so that the planner does not count its selectivity again.
	recheck(condition string) string

	// text is the column as a check would get it, to be compared byte for byte.
	text(c column) string
	// joined concatenates such texts with the separator.
	joined(texts []string) string
	// textIn looks such a text up in a list.
	textIn(text string, values []string) string
	isSegment(c column) string

	number(c column) string
	compareDecimal(c column, sign, bound string) string

	// startsWith selects at least the paths that start with a prefix, which ends with a slash. A broad one probably selects most rows.
	startsWith(c column, prefix string, isBroad bool) string
	// segment is one segment of a path, from 1. Without that segment, it is empty or NULL.
	segment(path column, n int) string
	// segmentsIn says that the segments at some positions are those of one of the keys, in which they are joined by slashes.
	segmentsIn(path column, positions []int, keys []string) string
}

// A renderer builds one condition.
type renderer struct {
	dialect
	quote     string // around identifiers
	isUntyped bool   // whether an integer column can hold text
	ranges    int    // how many more paths can get an index range of their own

	values int // in the whole tree
	args   []any
	hint   string // for the planner: a condition that is always true
}

// mark surrounds the index of an argument until finish, so that parts can be built in any order, and repeated.
const mark = "\x00"

func (r *renderer) bind(arg any) string {
	r.args = append(r.args, arg)
	return mark + strconv.Itoa(len(r.args)-1) + mark
}

func (r *renderer) bindText(text string) string { return r.bind(text) }

func (r *renderer) bindJSON(list any) string {
	text, _ := json.Marshal(list) // strings and integers never fail
	return r.bind(string(text))
}

// finish numbers the placeholders from left to right.
func (r *renderer) finish(condition, first string) (where string, args []any) {
	parts := strings.Split(parenthesized(and(condition, r.hint)), mark)
	names, isNumbered := make([]string, len(r.args)), numbered(first, 1) != first
	for i := 1; i < len(parts); i += 2 {
		n, _ := strconv.Atoi(parts[i])
		if !isNumbered {
			names[n], args = first, append(args, r.args[n])
		} else if names[n] == "" {
			names[n], args = numbered(first, len(args)), append(args, r.args[n])
		}
		parts[i] = names[n]
	}
	return strings.Join(parts, ""), args
}

// numbered returns the placeholder that comes n after the first.
func numbered(first string, n int) string {
	name := strings.TrimRight(first, "0123456789")
	number, err := strconv.Atoi(first[len(name):])
	if err != nil {
		return first
	}
	return name + strconv.Itoa(number+n)
}

// and skips empty conditions.
func and(conditions ...string) string {
	return strings.Join(slices.DeleteFunc(conditions, func(c string) bool { return c == "" }), " AND ")
}

// or nests long lists, because each operand adds a level to an expression, and SQLite allows 1,000.
func or(conditions ...string) string {
	const most = 100
	switch {
	case len(conditions) == 1:
		return conditions[0]
	case len(conditions) > most:
		return or(each(tuples(conditions, most), func(some []string) string { return or(some...) })...)
	}
	return "(" + strings.Join(conditions, " OR ") + ")"
}

// not is false for NULL. Unlike NOT IN, it is hashed by PostgreSQL 14.
func not(condition string) string { return parenthesized(condition) + " IS FALSE" }

func parenthesized(condition string) string {
	depth := 0
	for i := range len(condition) - 1 {
		switch condition[i] {
		case '(':
			depth++
		case ')':
			depth--
		}
		if depth == 0 {
			return "(" + condition + ")"
		}
	}
	return condition
}

func row(items []string) string { return "(" + strings.Join(items, ", ") + ")" }

func oneOf(left string, items []string) string {
	if len(items) == 1 {
		return left + " = " + items[0]
	}
	return left + " IN " + row(items)
}

// native converts a valid value for MySQL and SQLite, whose booleans are integers.
func native(kind accessv1.ColumnType, value string) any {
	switch {
	case kind == intType:
		n, _ := strconv.ParseInt(value, 10, 64)
		return n
	case kind != boolType:
		return value
	case value == "true":
		return int64(1)
	}
	return int64(0)
}

// canonical writes the booleans and UUIDs of MySQL and SQLite as the tree does. Any other encoding becomes NULL, so that it never passes
// for a different value.
func canonical(c column) string {
	switch c.kind {
	case boolType:
		return "CASE " + c.sql + " WHEN 1 THEN 'true' WHEN 0 THEN 'false' END"
	case uuidType:
		return "CASE WHEN length(" + c.sql + ") = 36 THEN lower(" + c.sql + ") END"
	}
	return c.sql
}

// rounded returns a comparison that has the same result for all numbers with so many decimal places, and is never wider for others.
func rounded(sign, bound string, places int) (newSign, newBound string) {
	scale := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(places)), nil)
	exact, _ := new(big.Rat).SetString(bound)
	exact.Mul(exact, new(big.Rat).SetInt(scale))
	n := new(big.Int).Div(exact.Num(), exact.Denom()) // rounds down
	if !exact.IsInt() {
		if sign = sign[:1] + "="; sign == ">=" {
			n.Add(n, big.NewInt(1))
		}
	}
	return sign, new(big.Rat).SetFrac(n, scale).FloatString(places)
}

func tuples(values []string, n int) [][]string { return slices.Collect(slices.Chunk(values, n)) }

// eachColumnIn compares each column with its values in the tuples.
func (r *renderer) eachColumnIn(columns []column, values []string) string {
	if len(columns) == 1 {
		return r.in(columns[0], values)
	}
	var all []string
	for i, c := range columns {
		all = append(all, r.in(c, distinct(each(tuples(values, len(columns)), func(tuple []string) string { return tuple[i] }))))
	}
	return and(all...)
}

// distinct keeps the first of equal values, in place.
func distinct(values []string) []string {
	seen, kept := map[string]bool{}, values[:0]
	for _, value := range values {
		if !seen[value] {
			seen[value], kept = true, append(kept, value)
		}
	}
	return kept
}

func each[From, To any](all []From, convert func(From) To) []To {
	converted := make([]To, len(all))
	for i, one := range all {
		converted[i] = convert(one)
	}
	return converted
}
