// Package table reads tables as people save them: CSV and TSV from spreadsheets and databases, JSON lines, and XLSX. What could mean
// two things is an error that says which option settles it.
package table

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"unicode"
)

// maxValue is the size in bytes above which a cell is unreadable. No name, path or list of names comes near it.
const maxValue = 1 << 20

// maxDetails is how many unreadable cells or lines get a message of their own. The others share theirs.
const maxDetails = 10_000

// Bounds of what a table may take. They are variables for tests.
var (
	// MaxBytes is how large a file may be.
	MaxBytes int64 = 256 << 20
	maxUnzip int64 = 512 << 20 // of an XLSX file, unpacked
	maxTexts       = 4_000_000 // in it that differ
	maxRows        = 2_000_000
	maxCells       = 32_000_000
)

// Options says what a file is, where it does not say so itself.
type Options struct {
	// IsHeader reports whether a row names the columns. Titles may stand above it.
	IsHeader func(cells []string) bool
	// Score returns how many cells of a row are recognised as names of columns. It chooses Error.Header, and is also asked about single
	// columns. It may be nil.
	Score func(cells []string) int
	// NeedsValue reports whether a line of JSON is invalid if it has this key with null or an empty value. It may be nil.
	NeedsValue func(key string) bool
	// Encoding of a text, such as windows-1252. By default, it is UTF-8. A byte order mark takes precedence.
	Encoding string
	// Separator between the values of a line. By default, it is the one with which there is a header.
	Separator string
	// Sheet of an XLSX file. By default, it is the visible one that has a header.
	Sheet string
}

// A Table has the rows of a file below its header, but not those that are empty.
type Table struct {
	Columns []string
	Rows    []Row
	// Notes are what the user must be told, such as a sheet that was skipped. They contain text from the file.
	Notes []string

	form      form
	sheet     string
	separator rune
	encoding  string
	cells     int
}

// A Row has a value for each column, without blanks around it.
type Row struct {
	// Line is the number of the row, as editors and spreadsheets count.
	Line  int
	Cells []string
	// Problem says why the row cannot be read. Then it may have more cells, or fewer.
	Problem string
	// Unreadable says, by column, why a value cannot be trusted, worded to follow "the principal ". Such a cell is never empty.
	// Rows may share the map.
	Unreadable map[int]string
	// Lists has, by column, the values of a JSON list. The cell has the JSON text, or is empty if the list is.
	Lists map[int][]string
}

type form int

const (
	separated form = iota
	jsonLines
	workbook
)

// IsJSON reports whether the file has JSON lines.
func (t *Table) IsJSON() bool { return t.form == jsonLines }

// IsWorkbook reports whether the file is XLSX.
func (t *Table) IsWorkbook() bool { return t.form == workbook }

// Place says where a row is.
func (t *Table) Place() string {
	if t.form == workbook {
		return "row"
	}
	return "line"
}

// An Error says why a file cannot be read.
type Error struct {
	Message string
	// Option is the one that settles it: encoding, separator or sheet. It is empty if none does.
	Option string
	// NoHeader is whether no row names the columns.
	NoHeader bool
	// Header is the row that is most like a header then, or the names in JSON lines. It may be empty.
	Header []string
}

func (e *Error) Error() string { return e.Message }

func wrong(format string, args ...any) *Error { return &Error{Message: fmt.Sprintf(format, args...)} }

func unclear(option, format string, args ...any) *Error {
	return &Error{Message: fmt.Sprintf(format, args...), Option: option}
}

// IsWorkbook reports whether a file begins as XLSX does.
func IsWorkbook(content []byte) bool { return bytes.HasPrefix(content, []byte("PK\x03\x04")) }

// Read reads a table. It neither changes the content nor keeps it. The error is an *Error or a *fileutil.EncodingError.
func Read(content []byte, o Options) (*Table, error) {
	switch {
	case int64(len(content)) > MaxBytes:
		return nil, tooLarge()
	case IsWorkbook(content):
		return readWorkbook(content, o)
	}
	if err := byMagic(content); err != nil {
		return nil, err
	}
	t := &Table{}
	text, err := t.decode(content, o.Encoding)
	if err != nil {
		return nil, err
	}
	start := strings.TrimLeftFunc(text, isSpace)
	switch {
	case start == "":
		return nil, &Error{Message: "the file is empty", NoHeader: true}
	case isDocument(start):
		return nil, describeJSON(start)
	case start[0] == '{':
		return t, t.readJSONLines(text, o)
	}
	return t, t.readSeparated(text, o)
}

// reserve makes room for the rows of a text at once. Growing in steps would take several times the memory.
func (t *Table) reserve(text string) {
	t.Rows = make([]Row, 0, min(strings.Count(text, "\n")+1, maxRows))
}

// fits returns an error if the table has no room for another row of so many cells.
func (t *Table) fits(cells int) error {
	if len(t.Rows) >= maxRows || t.cells+cells > maxCells {
		return wrong("the table has more than %d rows, or %d cells: split it into several files", maxRows, maxCells)
	}
	return nil
}

// add adds a row, unless it repeats the header, as in files that were concatenated.
func (t *Table) add(row Row) error {
	if row.Problem == "" && slices.Equal(row.Cells, t.Columns) {
		return nil
	}
	if err := t.fits(len(row.Cells)); err != nil {
		return err
	}
	for i, cell := range row.Cells {
		switch {
		case row.Unreadable[i] != "" || row.Lists[i] != nil:
		case len(cell) > maxValue:
			row.distrust(i, fmt.Sprintf("is longer than %d MiB: look for a missing separator or quotation mark", maxValue>>20))
		case strings.HasPrefix(cell, fixMark):
			row.distrust(i, "is still marked with "+fixMark+": replace the whole cell with the correct value")
		}
	}
	t.Rows, t.cells = append(t.Rows, row), t.cells+len(row.Cells)
	return nil
}

func (r *Row) distrust(column int, why string) {
	if r.Unreadable == nil {
		r.Unreadable = map[int]string{}
	}
	r.Unreadable[column] = why
}

// tooWide is the problem of a row with values to the right of the last column.
func (t *Table) tooWide(values int) string {
	advice := "quote any value that contains the separator"
	if t.form == workbook {
		advice = "name every column, or delete the cells beside the table"
	}
	return fmt.Sprintf("has %d values, but the header has %d: %s", values, len(t.Columns), advice)
}

func isSpace(r rune) bool { return unicode.IsSpace(r) || r == '\ufeff' }

// trim removes spaces, and what only looks like one.
func trim(cell string) string { return strings.TrimFunc(cell, isSpace) }

// cutLine returns the first line of a text, and the rest. Old Mac programs end lines with \r alone.
func cutLine(text string) (line, rest string) {
	for i := range len(text) {
		if text[i] == '\n' || text[i] == '\r' {
			return text[:i], text[i+lineBreak(text[i:]):]
		}
	}
	return text, ""
}

// lineBreak returns the length of the line break with which a text begins, or 0.
func lineBreak(text string) int {
	switch {
	case text == "" || text[0] != '\n' && text[0] != '\r':
		return 0
	case text[0] == '\r' && len(text) > 1 && text[1] == '\n':
		return 2
	}
	return 1
}

// clip shortens a text to at most so many characters, and an ellipsis.
func clip(text string, most int) string {
	if len(text) <= most {
		return text
	}
	for i := range text {
		if most--; most < 0 {
			return text[:i] + "…"
		}
	}
	return text
}

// excerpt is the beginning of a text, for a message.
func excerpt(text string) string {
	line, _ := cutLine(clip(strings.TrimLeftFunc(text, isSpace), 60))
	return line
}
