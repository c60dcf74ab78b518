package transfer

import (
	"errors"
	"fmt"
	"strings"

	"github.com/remit-io/remit/index"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/server/lazyregexp"
)

// A template gives a field of all rows, such as /app or /projects/{project}. A name in braces stands for the cell of that column.
type template struct {
	text  string
	parts []part
}

// A part is a literal text, and the column after it, if there is one.
type part struct {
	literal, column string
	place           int
	isPath          bool // whether the cell may have several segments: {folder...}
}

var placeholder = lazyregexp.New(`\{([^{}]+?)(\.\.\.)?\}`)

// A templateFlag is the flag that gives one field.
type templateFlag struct {
	columns *columns
	field   field
}

// Set reads the template.
func (f templateFlag) Set(text string) error {
	if strings.TrimSpace(text) == "" {
		return errors.New("is empty")
	}
	if strings.ContainsAny(placeholder.ReplaceAllString(text, ""), "{}") {
		return errors.New("has an empty or unmatched brace: write a column as {name}")
	}
	if f.field == resource || f.field == parent {
		if _, err := index.ParsePattern(placeholder.ReplaceAllString(text, "x")); err != nil {
			return fmt.Errorf("must be a path such as /app or /projects/{project}: %w", err)
		}
	}
	t, from := &template{text: text}, 0
	for _, at := range placeholder.FindAllStringSubmatchIndex(text, -1) {
		t.parts = append(t.parts, part{literal: text[from:at[0]], column: text[at[2]:at[3]], isPath: at[4] >= 0})
		from = at[1]
	}
	t.parts = append(t.parts, part{literal: text[from:]})
	if f.columns.templates == nil {
		f.columns.templates = map[field]*template{}
	}
	f.columns.templates[f.field] = t
	return nil
}

func (f templateFlag) String() string { return "" }

// Type names the value in the help.
func (f templateFlag) Type() string { return "template" }

// columns returns the names of the columns that a template, which may be nil, uses.
func (t *template) columns() (names []string) {
	if t == nil {
		return nil
	}
	for _, p := range t.parts[:len(t.parts)-1] {
		names = append(names, p.column)
	}
	return names
}

// bind returns the template with the places of its columns in a header that has them all.
func (t *template) bind(header []string) (*template, error) {
	bound := &template{text: t.text, parts: append([]part(nil), t.parts...)}
	for i, name := range t.columns() {
		places := placesOf(header, name)
		if len(places) > 1 {
			return nil, twice(name)
		}
		bound.parts[i].place = places[0]
	}
	return bound, nil
}

// fill returns the value of a field in a row. A cell cannot make a resource wider than its template: it is never empty or a wildcard.
func (t *template) fill(f field, cell func(place int) string) (value, cause string) {
	var text strings.Builder
	for _, p := range t.parts {
		if text.WriteString(p.literal); p.column == "" {
			continue
		}
		value := cell(p.place)
		if p.isPath {
			value = strings.Trim(strings.ReplaceAll(value, `\`, "/"), "/")
		}
		switch {
		case value == "" && f == parent: // a top folder
			return "", ""
		case value == "":
			return "", fmt.Sprintf("the column %s is empty, but --%s needs it", cli.Name(p.column), f)
		case f != resource && f != parent:
		case strings.Contains(value, index.Wildcard):
			return "", fmt.Sprintf("the column %s contains %s, and * would be a wildcard in the %s", cli.Name(p.column), quoted(value), f)
		case !p.isPath && strings.Contains(value, "/"):
			return "", fmt.Sprintf("the column %s contains a slash: if it holds paths, write {%s...} in --%s", cli.Name(p.column), p.column, f)
		}
		text.WriteString(value)
	}
	return text.String(), ""
}

// given returns the templates as one text, which is empty without any.
func (c *columns) given() (text string) {
	for _, f := range allFields {
		if t := c.templates[f]; t != nil {
			text += fmt.Sprintf(" %s=%q", f, t.text)
		}
	}
	if c.ofLinks { // the same file can also be imported for its grants
		text += " links"
	}
	return text
}
