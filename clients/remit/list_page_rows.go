package remit

import (
	"cmp"
	"database/sql"
	"database/sql/driver"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
)

// A rowBinder turns the rows of any table into checks. Unlike the methods of a ResourceType, it does not fail for data that a
// list filter passes over, because one such row would break the list for everyone.
type rowBinder struct {
	kinds    map[string]fsm.ColumnKind
	columns  []string
	resource fsm.Template
	links    [][2]fsm.Template
	values   map[string]fsm.TemplatePart
}

func newRowBinder(table Table) (b *rowBinder, failure *Error) {
	b = &rowBinder{kinds: map[string]fsm.ColumnKind{}, values: map[string]fsm.TemplatePart{}}
	part := func(text string) fsm.TemplatePart {
		p, err := fsm.ParseTemplatePart(text)
		if err != nil {
			failure = invalidArgument("INVALID_TEMPLATE", "invalid template: %v", err)
		} else if p.Column != "" {
			b.kinds[p.Column] = cmp.Or(b.kinds[p.Column], p.Kind)
		}
		return p
	}
	path := func(text string) fsm.Template {
		segments, isSegments := strings.CutPrefix(text, "/")
		if isSegments {
			return mapSlice(strings.Split(strings.TrimSuffix(segments, "/"), "/"), part)
		}
		whole := part(text)
		if whole.Column == "" {
			failure = invalidArgument("INVALID_TEMPLATE", "invalid template %q: expected a path such as /doc/{id}, or {name:path}", text)
		}
		b.kinds[whole.Column] = fsm.ColumnPath
		return fsm.Template{whole}
	}
	b.resource = path(table.Resource)
	for _, link := range table.links() {
		b.links = append(b.links, [2]fsm.Template{path(cmp.Or(link.Resource, table.Resource)), path(link.Parent)})
	}
	for name, text := range table.Values {
		b.values[name] = part(text)
	}
	b.columns = slices.Sorted(maps.Keys(b.kinds))
	return b, failure
}

// read returns the text of each column that is not NULL.
func (b *rowBinder) read(columns map[string]any) (fsm.Row, *Error) {
	row := make(fsm.Row, len(b.columns))
	for _, name := range b.columns {
		value, ok := columns[name]
		if !ok {
			return nil, invalidArgument(InvalidRow, "the row has no column %s: return it, with nil for NULL", name).with("column", name)
		}
		kind := cmp.Or(b.kinds[name], fsm.ColumnText)
		switch text, isNull, ok := columnText(kind, value); {
		case isNull, ok && kind == fsm.ColumnDecimal && !kind.Accepts(text): // such as NaN, which meets no condition
		case !ok || !kind.Accepts(text):
			return nil, invalidArgument(InvalidRow, "the column %s is the %T %.64q: expected the type %s", name, value, text, kind).with("column", name)
		default:
			row[name] = text
		}
	}
	return row, nil
}

// bind returns the resource, parents and values of a row. The resource is empty if the row has none.
func (b *rowBinder) bind(row fsm.Row, shared map[string]string) Question {
	q := Question{Resource: b.fill(b.resource, row), Values: make(map[string]string, len(shared)+len(b.values))}
	for _, ends := range b.links {
		if link := (Link{b.fill(ends[0], row), b.fill(ends[1], row)}); len(link.Resource) > 1 && len(link.Parent) > 1 { // the root has no links
			q.Parents = append(q.Parents, link)
		}
	}
	maps.Copy(q.Values, shared)
	for name, p := range b.values {
		text, ok := row[p.Column]
		if text = p.Prefix + text + p.Suffix; ok && len(text) <= fsm.MaxValueBytes && utf8.ValidString(text) {
			q.Values[name] = text
		}
	}
	return q
}

// fill returns the resource of a template, or the empty string if a column is NULL or does not form a valid one.
func (b *rowBinder) fill(template fsm.Template, row fsm.Row) (uri string) {
	for _, p := range template {
		text, isSet := row[p.Column]
		if b.kinds[p.Column] == fsm.ColumnEscaped {
			text = escape.Replace(text)
		}
		switch text = p.Prefix + text + p.Suffix; {
		case b.kinds[p.Column] == fsm.ColumnPath:
			uri = text
		case p.Column != "" && !isSet, text == "", strings.Contains(text, "/"):
			return ""
		default:
			uri += "/" + text
		}
	}
	if canonical, _ := index.ParseURI(uri); canonical != uri {
		return ""
	}
	return uri
}

// columnText writes a value as a list filter does. Without a kind, it takes any value that some kind does.
func columnText(kind fsm.ColumnKind, value any) (text string, isNull, ok bool) {
	bits := 64
	switch value.(type) {
	case float32, *float32, sql.Null[float32]: // as a float64, 0.1 would become 0.10000000149
		bits = 32
	}
	value, err := driver.DefaultParameterConverter.ConvertValue(value)
	if err != nil {
		return "", false, false
	}
	switch v := value.(type) {
	case nil:
		return "", true, true
	case string:
		return v, false, true
	case []byte:
		return string(v), v == nil, true
	case int64:
		if kind == fsm.ColumnBool && (v == 0 || v == 1) { // as MySQL and SQLite return it
			return strconv.FormatBool(v == 1), false, true
		}
		return strconv.FormatInt(v, 10), false, true
	case bool:
		return strconv.FormatBool(v), false, cmp.Or(kind, fsm.ColumnBool) == fsm.ColumnBool
	case float64:
		return strconv.FormatFloat(v, 'f', -1, bits), false, cmp.Or(kind, fsm.ColumnDecimal) == fsm.ColumnDecimal
	}
	return fmt.Sprint(value), false, false
}
