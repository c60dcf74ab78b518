package table

import (
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"
)

const (
	// maxColumns bounds the different names in JSON lines. The other forms have a header.
	maxColumns = 200
	// maxList bounds the values of one list.
	maxList = 100_000
)

// Why a JSON value is unreadable.
const (
	nestedObject = "is a JSON object: use a string instead"
	nestedList   = "is a list that contains objects or lists: use a list of strings"
	longList     = "is a list of more than 100000 values: split it over several lines"
)

var errNoObject = errors.New("is not a JSON object")

// A jsonReader reads an object from each line. Each can have its names in another order.
type jsonReader struct {
	*Table
	needsValue func(key string) bool // or nil
	places     map[string]int
	buffer     []byte
	listed     int // values in all lists
	broken     int // lines
}

func (t *Table) readJSONLines(text string, o Options) error {
	t.form = jsonLines
	t.reserve(text)
	r := &jsonReader{Table: t, needsValue: o.NeedsValue, places: map[string]int{}}
	var unreadable map[int]string
	for rest, number := text, 1; rest != ""; number++ {
		var line string
		line, rest = cutLine(rest)
		if line = trim(line); line == "" {
			continue
		}
		row := Row{Line: number}
		if err := r.readObject(line, &row); err != nil {
			row = Row{Line: number, Cells: r.pad([]string{line}), Problem: err.Error()}
		} else if row.Cells == nil {
			continue
		}
		if r.listed > maxCells {
			return wrong("the lists in the file have more than %d values: split it into several files", maxCells)
		}
		if err := t.add(row); err != nil {
			return err
		}
		if last := len(t.Rows) - 1; last >= 0 && t.Rows[last].Unreadable != nil { // mostly the same in each line, and larger than the row
			if maps.Equal(t.Rows[last].Unreadable, unreadable) {
				t.Rows[last].Unreadable = unreadable
			}
			unreadable = t.Rows[last].Unreadable
		}
	}
	if err := t.checkNames(text, o); err != nil {
		return err
	}
	if len(t.Rows)*len(t.Columns) > maxCells {
		return t.fits(maxCells + 1)
	}
	for i := range t.Rows { // those before the last name
		t.Rows[i].Cells = r.pad(t.Rows[i].Cells)
	}
	return nil
}

// checkNames returns an error if the objects are not the rows of a table.
func (t *Table) checkNames(text string, o Options) error {
	if len(t.Rows) > 0 && !slices.ContainsFunc(t.Rows, func(row Row) bool { return row.Problem == "" }) && !o.IsHeader(t.Columns) {
		return wrong("no line is valid JSON Lines: line %d %s; it reads: %s", t.Rows[0].Line, t.Rows[0].Problem, excerpt(t.Rows[0].Cells[0]))
	}
	flat := slices.Clone(t.Columns)
	if len(t.Rows) == 1 { // it may be a whole document, whose users and groups are not columns
		for column := range t.Rows[0].Unreadable {
			if column < len(flat) {
				flat[column] = ""
			}
		}
	}
	if o.IsHeader(flat) {
		return nil
	}
	if err := describe(text, jsonKinds); err != nil {
		return err
	}
	if o.IsHeader(t.Columns) {
		return nil
	}
	if len(t.Rows) == 1 && slices.Contains(slices.Collect(maps.Values(t.Rows[0].Unreadable)), nestedList) {
		return describeJSON(trim(text))
	}
	return &Error{Message: "no object has the required keys; the first one is: " + excerpt(text), NoHeader: true, Header: t.Columns}
}

// pad returns a cell for each of the columns that are known so far.
func (r *jsonReader) pad(cells []string) []string {
	if len(cells) >= len(r.Columns) {
		return cells
	}
	return append(make([]string, 0, len(r.Columns)), cells...)[:len(r.Columns)]
}

// readObject fills a row. It leaves the cells nil if all values are empty.
func (r *jsonReader) readObject(line string, row *Row) error {
	if line[0] != '{' {
		return errNoObject
	}
	if r.buffer = append(r.buffer[:0], line...); !json.Valid(r.buffer) {
		if r.broken++; r.broken > maxDetails {
			return errNoObject
		}
		return fmt.Errorf("%w: %w", errNoObject, json.Unmarshal(r.buffer, &struct{}{}))
	}
	key := ""
	for value := range items(line) {
		if key == "" {
			key = value
			continue
		}
		column := clip(scalar(key), maxName)
		if r.needsValue != nil && isBlank(value) && r.needsValue(column) {
			return fmt.Errorf("has no value for the key %q: give it one, or omit the key", excerpt(column))
		}
		if key = ""; value == "null" {
			continue
		}
		place, known := r.places[column]
		if !known {
			if place = len(r.Columns); place == maxColumns {
				return fmt.Errorf("the file has more than %d distinct keys", maxColumns)
			}
			r.places[column], r.Columns = place, append(r.Columns, column)
		}
		if place < len(row.Cells) && row.Cells[place] != "" {
			return fmt.Errorf("has the key %q twice", excerpt(column))
		}
		if cell := r.readValue(value, row, place); cell != "" {
			row.Cells = r.pad(row.Cells)
			row.Cells[place] = cell
		}
	}
	if row.Cells != nil {
		row.Cells = r.pad(row.Cells)
	}
	return nil
}

// isBlank reports whether a JSON value is null, a string of nothing but spaces, or a list of nothing else.
func isBlank(value string) bool {
	if value[0] == '[' {
		for item := range items(value) {
			if item[0] == '[' || !isBlank(item) {
				return false
			}
		}
		return true
	}
	return value == "null" || value[0] == '"' && trim(scalar(value)) == ""
}

// readValue returns the cell for a value.
func (r *jsonReader) readValue(value string, row *Row, place int) string {
	delete(row.Lists, place) // an empty one with the same name
	if value[0] == '{' {
		row.distrust(place, nestedObject)
		return value
	}
	if value[0] != '[' {
		return trim(scalar(value))
	}
	list := []string{}
	for item := range items(value) {
		switch {
		case item[0] == '{' || item[0] == '[':
			row.distrust(place, nestedList)
			return value
		case len(list) == maxList:
			row.distrust(place, longList)
			return value
		case item == "null":
			item = ""
		}
		list = append(list, trim(scalar(item)))
	}
	if row.Lists == nil {
		row.Lists = map[int][]string{}
	}
	if row.Lists[place], r.listed = list, r.listed+len(list); len(list) == 0 {
		return ""
	}
	return value
}

// items returns the values of a list, or the names and values of an object in turn, as parts of the text. That must be valid JSON.
// A json.Decoder would copy each value several times.
func items(text string) iter.Seq[string] {
	return func(yield func(string) bool) {
		depth, from := 0, 1
		for i := 1; i < len(text); i++ {
			switch b := text[i]; {
			case b == '"':
				for i++; text[i] != '"'; i++ {
					if text[i] == '\\' {
						i++
					}
				}
			case b == '{' || b == '[':
				depth++
			case depth > 0 && (b == '}' || b == ']'):
				depth--
			case depth == 0 && (b == ',' || b == ':' || b == '}' || b == ']'):
				if item := strings.TrimSpace(text[from:i]); item != "" && !yield(item) {
					return
				}
				from = i + 1
			}
		}
	}
}

// scalar returns a valid JSON string without its quotes and escapes, and a number or boolean as it is written.
func scalar(value string) string {
	if value[0] != '"' {
		return value
	}
	if len(value) > 6*maxValue+2 || !strings.Contains(value, `\`) { // too long for a cell, however much of it is escapes
		return value[1 : len(value)-1]
	}
	var text string
	_ = json.Unmarshal([]byte(value), &text)
	return text
}
