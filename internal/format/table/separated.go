package table

import (
	"errors"
	"io"
	"slices"
	"strings"

	"github.com/remit-io/remit/server/lazyregexp"
)

// separators are those that spreadsheets and databases use. Excel takes a semicolon where the comma is for decimals.
var separators = []rune{',', ';', '\t', '|'}

// separatorLine is a first line by which Excel knows the separator.
var separatorLine = lazyregexp.New(`^"?sep=([^\r\n])"?[,;\t|]*(?:\r\n?|\n)`)

// maxPeek is how much of a text is read to see whether it begins with a header.
const maxPeek = 256 << 10

// A position is the rest of a text, from the beginning of a line.
type position struct {
	rest      string
	line      int
	separator rune
}

// NormalizeLines ends each line of a text with \n alone, and removes the byte order marks that begin lines of files that were concatenated.
func NormalizeLines(text string) string {
	text = strings.ReplaceAll(text, "\r\n", "\n")
	text = strings.ReplaceAll(text, "\r", "\n") // Excel's "CSV (Macintosh)"
	text = strings.ReplaceAll(text, "\n\ufeff", "\n")
	return strings.TrimPrefix(text, "\ufeff")
}

// readSeparated reads lines of values.
func (t *Table) readSeparated(text string, o Options) error {
	header, err := findHeader(NormalizeLines(text), o)
	if err != nil {
		return err
	}
	t.separator = header.separator
	t.reserve(header.rest)
	records := NewRecords(header.rest, header.separator, header.line)
	for {
		values, err := records.Read()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return wrong("line %d: %v", records.Line, err)
		}
		if err := t.addRecord(records.Line, values); err != nil {
			return err
		}
	}
}

// addRecord adds the header, or a row with a cell for each column and for each value to the right of them.
func (t *Table) addRecord(line int, values []string) error {
	width := len(values)
	for width > 0 && trim(values[width-1]) == "" {
		width--
	}
	if width == 0 {
		return nil
	}
	row := Row{Line: line, Cells: make([]string, max(width, len(t.Columns)))}
	for i, value := range values[:width] {
		row.Cells[i] = Plain(trim(value))
	}
	if t.Columns == nil {
		for _, cell := range row.Cells {
			t.Columns = append(t.Columns, name(cell))
		}
		return nil
	}
	if width > len(t.Columns) {
		row.Problem = t.tooWide(len(values))
	}
	return t.add(row)
}

// peek passes the cells of the record at a position that are not empty to take, until that returns false. An invalid record has none.
func peek(at position, take func(column int, cell string) bool) {
	values, _ := NewRecords(at.rest[:min(len(at.rest), maxPeek)], at.separator, at.line).Read() // the header's error is reported later
	for column, value := range values {
		if cell := trim(value); cell != "" && !take(column, cell) {
			return
		}
	}
}

// findHeader returns the position of the header, with its separator. No library does this: encoding/csv has to be told the separator,
// and sniffers choose the likeliest. This takes the only one with which a row names the columns, and rejects a file that has two.
func findHeader(text string, o Options) (*position, error) {
	start, tried := position{rest: text, line: 1}, separators
	if found := separatorLine.FindStringSubmatch(head(text)); found != nil && found[1] != `"` {
		start.rest, start.line, tried = text[len(found[0]):], 2, []rune(found[1])
	}
	if o.Separator != "" {
		tried = []rune(strings.ReplaceAll(o.Separator, `\t`, "\t"))
		if len(tried) > 1 || strings.ContainsRune("\"\n\r\ufffd", tried[0]) {
			return nil, unclear("separator", "invalid separator %q: expected a single character, such as a semicolon", o.Separator)
		}
	}
	var lines []position
	for at := start; len(lines) < maxTitles && at.rest != ""; at.line++ {
		if at.rest[0] != '\n' {
			lines = append(lines, at)
		}
		_, at.rest = cutLine(at.rest)
	}
	var found []*position
	var single *position // a header of one column is one with any separator
	s := &search{o: o}
	for _, separator := range tried {
		for i := range lines {
			lines[i].separator = separator
		}
		for i, at := range lines {
			peek(at, s.take)
			cells, isHeader := s.endRow(at.line)
			if !isHeader {
				continue
			}
			if i+1 < len(lines) {
				peek(lines[i+1], s.takeFirst)
				if s.outdoes(s.cells, cells) {
					at, cells = lines[i+1], s.cells
				}
				s.dropRow()
			}
			if len(cells) > 1 {
				found = append(found, &at)
			} else if single == nil {
				single = &at
			}
			break
		}
	}
	if len(found) == 0 && single != nil {
		found = append(found, single)
	}
	if len(found) == 0 || slices.ContainsFunc(found, func(at *position) bool { return isCode.MatchString(head(at.rest)) }) {
		if err := describe(start.rest, textKinds); err != nil {
			return nil, err
		}
	}
	switch len(found) {
	case 0:
		return nil, &Error{Message: "no header row found; the first line is: " + excerpt(start.rest), NoHeader: true, Header: s.best}
	case 1:
		return found[0], nil
	}
	return nil, unclear("separator", "the header's separator is ambiguous")
}
