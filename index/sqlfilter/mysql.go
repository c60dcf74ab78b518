package sqlfilter

import (
	"fmt"
	"strings"
	"unicode"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
)

type mysql struct{ *renderer }

func newMySQL() *renderer {
	r := &renderer{quote: "`", ranges: 1000}
	r.dialect = mysql{r}
	return r
}

// maxInline is up to how many values a filter has a parameter for each, or two for text. The limit is 65,535 parameters. Larger filters
// send JSON, for which MySQL uses no index.
const maxInline = 25_000

func (m mysql) isInline(values []string) bool {
	return len(values) <= shortList || m.values <= maxInline
}

func isNotASCII(r rune) bool { return r > unicode.MaxASCII }

func (m mysql) value(kind accessv1.ColumnType, value string) string {
	return m.bind(native(kind, value))
}

func (m mysql) in(c column, values []string) string {
	if !m.isInline(values) {
		if c.kind == intType {
			return m.inJSON(c.sql, "v", "BIGINT", values)
		}
		return m.textIn(m.text(c), values)
	}
	return oneOf(c.sql, each(values, func(value string) string {
		if strings.ContainsFunc(value, isNotASCII) {
			// MySQL converts each parameter without a collation to the column's character set, and fails if that lacks a character.
			return m.value(c.kind, value) + " COLLATE utf8mb4_bin"
		}
		return m.value(c.kind, value)
	}))
}

// inJSON has "= 1" to prevent a semijoin, which would compare each row with each value: the planner expects only a few.
func (m mysql) inJSON(left, selected, sqlType string, values []string) string {
	return fmt.Sprintf("(%s IN (SELECT %s FROM JSON_TABLE(%s, '$[*]' COLUMNS (v %s PATH '$')) AS j)) = 1", left, selected, m.bindJSON(values), sqlType)
}

func (m mysql) candidates(columns []column, values []string) string {
	if !m.isInline(values) {
		return ""
	}
	return m.eachColumnIn(columns, values)
}

func (mysql) recheck(condition string) string { return condition }

// text has CONCAT to stop constant propagation. Given "id = ?" anywhere in a prepared statement, MySQL otherwise replaces a numeric
// column with that parameter, so the row with the ID 7 would have the text "7f3a".
func (mysql) text(c column) string { return asBinary("CONCAT(" + canonical(c) + ")") }

// asBinary is needed because even utf8mb4_bin ignores trailing spaces.
func asBinary(text string) string { return "CAST(CONVERT(" + text + " USING utf8mb4) AS BINARY)" }

func (mysql) joined(texts []string) string {
	return "CONCAT(" + strings.Join(texts, ", CHAR(31), ") + ")"
}

func (m mysql) textIn(text string, values []string) string {
	if m.isInline(values) {
		return oneOf(text, each(values, m.bindText))
	}
	// A subquery is materialized with an index only if its values are short.
	return m.inJSON("UNHEX(SHA2("+text+", 256))", "UNHEX(SHA2(v, 256))", "TEXT CHARACTER SET utf8mb4", values)
}

func (m mysql) isSegment(c column) string {
	return "CONVERT(" + c.sql + " USING utf8mb4) COLLATE utf8mb4_bin NOT REGEXP " + m.bind(notInSegment)
}

func (mysql) number(c column) string { return c.sql }

// compareDecimal casts the bound, since a string would be compared as a float.
func (m mysql) compareDecimal(c column, sign, bound string) string {
	const maxPlaces = 30
	_, fraction, _ := strings.Cut(bound, ".")
	places := min(len(fraction), maxPlaces)
	sign, bound = rounded(sign, bound, places)
	cast := fmt.Sprintf("CAST(%s AS DECIMAL(65, %d))", m.bind(bound), places)
	wider := map[byte]string{'<': "%s <= %s + ABS(%[2]s * 2e-5)", '>': "%s >= %s - ABS(%[2]s * 2e-5)"}[sign[0]] // for an index
	return fmt.Sprintf(wider, c.sql, cast) + fmt.Sprintf(" AND CASE WHEN ABS(%[1]s + 0e0 - %[3]s) <= ABS(%[1]s * 1e-5) AND CONCAT(%[1]s) + 0e0 <> %[1]s + 0e0 "+
		"THEN ~0 + LENGTH(CONCAT('%[4]s', %[1]s)) ELSE %[1]s %[2]s %[3]s END", c.sql, sign, cast, floatDiffers)
}

// floatDiffers fails the query where the result depends on the driver, which reads a FLOAT with 6 to 17 digits. An overflow is the only
// error with which an expression can show a message.
const floatDiffers = "remit: drivers round FLOAT differently, so use DOUBLE or DECIMAL"

// mysqlLikeEscapes avoids the backslash, whose meaning depends on the SQL mode.
var mysqlLikeEscapes = strings.NewReplacer("!", "!!", "%", "!%", "_", "!_")

// startsWith compares only the start of the prefix that every character set has.
func (m mysql) startsWith(c column, prefix string, _ bool) string {
	if end := strings.IndexFunc(prefix, isNotASCII); end >= 0 {
		prefix = prefix[:end]
	}
	return c.sql + " LIKE " + m.bind(mysqlLikeEscapes.Replace(prefix)+"%") + " ESCAPE '!'"
}

func (mysql) segment(path column, n int) string {
	return fmt.Sprintf("SUBSTRING_INDEX(SUBSTRING_INDEX(CONCAT(%s, '%s'), '/', %d), '/', -1)", asBinary(path.sql), strings.Repeat("/", n), n+1)
}

func (m mysql) segmentsIn(path column, positions []int, keys []string) string {
	if n := len(positions); positions[n-1] == n {
		return m.textIn(fmt.Sprintf("SUBSTRING(SUBSTRING_INDEX(%s, '/', %d), 2)", asBinary(path.sql), n+1), keys)
	}
	return m.textIn("CONCAT("+strings.Join(each(positions, func(n int) string { return m.segment(path, n) }), ", '/', ")+")", keys)
}
