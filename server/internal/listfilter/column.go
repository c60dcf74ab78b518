package listfilter

import (
	"strconv"
	"strings"

	"github.com/remit-io/remit/fsm"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
)

// A columnKind is the type of a column as a template writes it.
type columnKind string

const (
	kindText    columnKind = "text"
	kindEscaped columnKind = "escaped" // text that is escaped in paths, as the SDKs do it
	kindPath    columnKind = "path"
	kindInt     columnKind = "int"
	kindUUID    columnKind = "uuid"
	kindBool    columnKind = "bool"
	kindDecimal columnKind = "decimal"
)

var columnTypes = map[columnKind]accessv1.ColumnType{
	kindText: accessv1.ColumnType_TEXT, kindEscaped: accessv1.ColumnType_TEXT, kindPath: accessv1.ColumnType_TEXT,
	kindInt: accessv1.ColumnType_INT, kindUUID: accessv1.ColumnType_UUID, kindBool: accessv1.ColumnType_BOOL, kindDecimal: accessv1.ColumnType_DECIMAL,
}

// A column exists once in a table, so pointers to it and to its message can be compared.
type column struct {
	*accessv1.Column
	kind columnKind
}

// writes reports whether some value of the column is written as exactly this text. No integer is written as 007.
func (c *column) writes(text string) bool {
	switch c.kind {
	case kindInt:
		var space [20]byte
		n, err := strconv.ParseInt(text, 10, 64)
		return err == nil && string(strconv.AppendInt(space[:0], n, 10)) == text
	case kindUUID:
		return isUUID(text)
	case kindBool:
		return text == "true" || text == "false"
	}
	return !strings.Contains(text, "\x00") // which PostgreSQL rejects even in a parameter
}

var isLowerHex = func() (is [256]bool) {
	for _, c := range "0123456789abcdef" {
		is[c] = true
	}
	return is
}()

func isUUID(text string) bool {
	if len(text) != 36 || text[8] != '-' || text[13] != '-' || text[18] != '-' || text[23] != '-' {
		return false
	}
	digits := 0
	for i := range len(text) {
		if isLowerHex[text[i]] {
			digits++
		}
	}
	return digits == 32
}

// A part is a path segment or a condition value: a column between two texts, or just the first text.
type part struct {
	prefix string
	column *column
	suffix string
}

// valueFor returns what the column has to be for the part to be this text.
func (p *part) valueFor(text string) (value string, ok bool) {
	if value, ok = strings.CutPrefix(text, p.prefix); ok {
		value, ok = strings.CutSuffix(value, p.suffix)
	}
	return value, ok && p.column.writes(value)
}

var unescape = strings.NewReplacer("%25", "%", "%2F", "/", "%2A", "*")

// valueInPath is valueFor for a segment.
func (p *part) valueInPath(segment string) (value string, ok bool) {
	if value, ok = p.valueFor(segment); !ok || p.column.kind != kindEscaped || !strings.Contains(value, "%") {
		return value, ok
	}
	plain := unescape.Replace(value)
	return plain, fsm.EscapeSegment(plain) == value
}

// segmentFor is the inverse of valueInPath.
func (p *part) segmentFor(value string) string {
	if p.column.kind == kindEscaped && strings.ContainsAny(value, "%/*") {
		value = fsm.EscapeSegment(value)
	}
	return p.prefix + value + p.suffix
}

// mayEqual reports whether two segments can be the same. It can err towards yes.
func (p *part) mayEqual(other *part) (ok bool) {
	switch {
	case p.column == nil && other.column == nil:
		return p.prefix == other.prefix
	case p.column == nil:
		return other.mayEqual(p)
	case other.column == nil:
		_, ok = p.valueInPath(other.prefix)
		return ok
	}
	return strings.HasPrefix(p.prefix, other.prefix) || strings.HasPrefix(other.prefix, p.prefix)
}
