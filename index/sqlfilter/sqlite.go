package sqlfilter

import (
	"fmt"
	"math/big"
	"strconv"
	"strings"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
)

type sqlite struct{ *renderer }

// newSQLite quotes with backticks, because SQLite reads an unknown "name" as a string.
func newSQLite() *renderer {
	r := &renderer{quote: "`", isUntyped: true, ranges: 200}
	r.dialect = sqlite{r}
	return r
}

func (s sqlite) value(kind accessv1.ColumnType, value string) string {
	return s.bind(native(kind, value))
}

func (s sqlite) in(c column, values []string) string {
	list := each(values, func(value string) any { return native(c.kind, value) })
	if len(list) <= shortList {
		return oneOf(c.sql, each(list, s.bind))
	}
	return c.sql + " IN (SELECT +value FROM json_each(" + s.bindJSON(list) + "))" // with +, the column's affinity applies, as in a list
}

// candidates compares rows. With a list for each column, SQLite would look up every combination.
func (s sqlite) candidates(columns []column, values []string) string {
	if len(columns) == 1 {
		return s.in(columns[0], values)
	}
	var names, fields []string
	for i, c := range columns {
		names, fields = append(names, c.sql), append(fields, fmt.Sprintf("json_extract(value, '$[%d]')", i))
	}
	list := each(tuples(values, len(columns)), func(tuple []string) (converted []any) {
		for i, value := range tuple {
			converted = append(converted, native(columns[i].kind, value))
		}
		return converted
	})
	return row(names) + " IN (SELECT " + strings.Join(fields, ", ") + " FROM json_each(" + s.bindJSON(list) + "))"
}

func (sqlite) recheck(condition string) string { return parenthesized(condition) + " IS TRUE" }

func (sqlite) text(c column) string { return "CAST(" + canonical(c) + " AS TEXT) COLLATE BINARY" }

func (sqlite) joined(texts []string) string { return strings.Join(texts, " || char(31) || ") }

func (s sqlite) textIn(text string, values []string) string {
	return s.in(column{text, textType}, values)
}

// isSegment looks for NUL separately, because GLOB stops there.
func (sqlite) isSegment(c column) string {
	return fmt.Sprintf("%s NOT GLOB '*[' || char(42, 47, 1, 45, 31, 127, 45, 159) || ']*' AND instr(%[1]s, char(0)) = 0", c.sql)
}

// number drops the column's affinity, so that text is greater than every number.
func (sqlite) number(c column) string { return "+" + c.sql }

// compareDecimal has one bound for integers and one for floats. A float stands for the shortest decimal that identifies it.
func (s sqlite) compareDecimal(c column, sign, bound string) string {
	exact, _ := new(big.Rat).SetString(bound)
	nearest, _ := exact.Float64()
	printed, _ := new(big.Rat).SetString(strconv.FormatFloat(nearest, 'f', -1, 64))
	floatSign := sign
	if order := printed.Cmp(exact); order != 0 {
		if floatSign = sign[:1]; (order < 0) == (floatSign == "<") {
			floatSign += "="
		}
	}
	intSign, whole := rounded(sign, bound, 0)
	var intBound any = 2 * nearest // beyond all integers
	if n, err := strconv.ParseInt(whole, 10, 64); err == nil {
		intBound = n
	}
	return fmt.Sprintf("CASE typeof(%s) WHEN 'integer' THEN %[1]s %[2]s %[3]s ELSE %[1]s %[4]s %[5]s END", c.sql, intSign, s.bind(intBound), floatSign, s.bind(nearest))
}

// startsWith uses a range, because LIKE ignores case and uses no index. The character after '/' is '0'.
func (s sqlite) startsWith(c column, prefix string, isBroad bool) string {
	from, to := c.sql+" >= "+s.bind(prefix), c.sql+" < "+s.bind(strings.TrimSuffix(prefix, "/")+"0")
	if isBroad { // or SQLite would read and sort the whole range for the first page
		return "likely(" + from + ") AND likely(" + to + ")"
	}
	return and("likelihood("+from+", 0.001)", to) // or it would scan the table for about ten ranges or more
}

func extract(path column, positions ...int) string {
	return fmt.Sprintf(`json_extract('[' || replace(json_quote(%s), '/', '","') || ']', %s)`, path.sql,
		strings.Join(each(positions, func(n int) string { return fmt.Sprintf("'$[%d]'", n) }), ", "))
}

func (sqlite) segment(path column, n int) string { return extract(path, n) }

var keyEscapes = strings.NewReplacer(`\`, `\\`, `"`, `\"`, "/", `","`)

// segmentsIn parses the path once: for several positions, json_extract returns a JSON array. It must keep its expression, because users
// index it.
func (s sqlite) segmentsIn(path column, positions []int, keys []string) string {
	if len(positions) > 1 {
		keys = each(keys, func(key string) string { return `["` + keyEscapes.Replace(key) + `"]` })
	}
	return s.textIn(extract(path, positions...), keys)
}
