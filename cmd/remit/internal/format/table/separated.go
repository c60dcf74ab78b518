package table

import (
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"
)

// separators are those that spreadsheets and databases use. Excel takes a semicolon where the comma is for decimals.
var separators = []rune{',', ';', '\t', '|'}

// separatorLine is a first line by which Excel knows the separator.
var separatorLine = regexp.MustCompile(`^"?sep=([^\r\n])"?[,;\t|]*(?:\r\n?|\n)`)

// readSeparated reads lines of values.
func (t *Table) readSeparated(text string, o Options) error {
	rows, err := findHeader(text, o)
	if err != nil {
		return err
	}
	t.separator, _ = utf8.DecodeRuneInString(rows.separator)
	line := rows.line
	if t.Columns, _, err = t.readRecord(rows, line); err != nil {
		return err
	}
	for i, cell := range t.Columns {
		if cell != "" {
			t.Columns[i] = name(cell)
		}
	}
	t.reserve(rows.rest)
	for rows.next() {
		row, values := Row{Line: rows.line}, 0
		if row.Cells, values, err = t.readRecord(rows, row.Line); err != nil {
			return err
		}
		if row.Cells == nil {
			continue
		}
		if len(row.Cells) > len(t.Columns) {
			row.Problem = t.tooWide(values)
		}
		if err := t.add(row); err != nil {
			return err
		}
	}
	return nil
}

// readRecord returns a cell for each column, and for each value to the right of them. An empty record has none.
func (t *Table) readRecord(rows *splitter, line int) (cells []string, values int, err error) {
	again, width := *rows, len(t.Columns)
	take := func(column int, cell string) bool {
		if cells == nil {
			cells = make([]string, width)
		}
		if column < len(cells) {
			cells[column] = Plain(cell)
		}
		width = max(width, column+1)
		return width <= maxCells
	}
	if values, err = rows.record(take); err != nil {
		return nil, 0, wrong("line %d: %v", line, err)
	}
	if cells != nil && width > len(cells) { // only now is it known that there is room
		if err := t.fits(width); err != nil {
			return nil, 0, err
		}
		cells = nil
		_, err = again.record(take)
	}
	return cells, values, err
}

// findHeader returns a splitter that is at the header.
func findHeader(text string, o Options) (*splitter, error) {
	start, tried := splitter{rest: text, line: 1}, separators
	if found := separatorLine.FindStringSubmatch(head(text)); found != nil && found[1] != `"` {
		start.rest, start.line, tried = text[len(found[0]):], 2, []rune(found[1])
	}
	if o.Separator != "" {
		tried = []rune(strings.ReplaceAll(o.Separator, `\t`, "\t"))
		if len(tried) > 1 || strings.ContainsRune("\"\n\r\ufffd", tried[0]) {
			return nil, unclear("separator", "invalid separator %q: expected a single character, such as a semicolon", o.Separator)
		}
	}
	var lines []splitter
	for at := start; len(lines) < maxTitles && at.next(); at.line++ {
		lines = append(lines, at)
		_, at.rest = cutLine(at.rest)
	}
	var found []*splitter
	var single *splitter // a header of one column is one with any separator
	s := &search{o: o}
	for _, separator := range tried {
		peek := func(at splitter, take func(int, string) bool) {
			at.separator, at.peeks = string(separator), true
			if _, err := at.record(take); err != nil {
				s.dropRow()
			}
		}
		for i, at := range lines {
			peek(at, s.take)
			cells, isHeader := s.endRow(at.line)
			if !isHeader {
				continue
			}
			if i+1 < len(lines) {
				if peek(lines[i+1], s.takeFirst); s.outdoes(s.cells, cells) {
					at, cells = lines[i+1], s.cells
				}
				s.dropRow()
			}
			at.separator = string(separator)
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
	if len(found) == 0 || slices.ContainsFunc(found, func(at *splitter) bool { return isCode.MatchString(head(at.rest)) }) {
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
