package zanzibar

import (
	"bufio"
	"encoding/csv"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// The columns that OpenFGA writes. The first five are required.
const (
	userType = iota
	userID
	relationName
	objectTypeName
	objectID
	userRelation
	conditionName
	conditionContext
)

var csvColumns = []string{"user_type", "user_id", "relation", "object_type", "object_id", "user_relation", "condition_name", "condition_context"}

// A csvReader reads each record by itself. So a stray quote spoils only its own line, and a wide line is rejected before it is split.
type csvReader struct {
	buffer  *bufio.Reader
	header  []string
	columns []int // for each of the header, its index in csvColumns, or -1
}

var (
	errStrayQuote = errors.New(`it has a stray quote: a value with a quote must be quoted, with "" for the quote`)
	errLongLine   = fmt.Errorf("it is longer than %d KiB", maxLine>>10)
)

// split returns the values of a record.
func (r *csvReader) split(record string) ([]string, error) {
	if len(record) > maxLine {
		return nil, errLongLine
	}
	if !strings.Contains(record, `"`) {
		if n := strings.Count(record, ",") + 1; r.header != nil && n != len(r.header) {
			return nil, r.wrongWidth(n)
		}
		return strings.Split(strings.TrimRight(record, "\r\n"), ","), nil
	}
	r.buffer.Reset(strings.NewReader(record))
	values, err := csv.NewReader(r.buffer).Read()
	if err != nil {
		return nil, errStrayQuote
	}
	if r.header != nil && len(values) != len(r.header) {
		return nil, r.wrongWidth(len(values))
	}
	return values, nil
}

func (r *csvReader) wrongWidth(n int) error {
	return fmt.Errorf("the header has %d columns, but this line has %d", len(r.header), n)
}

// next reads the record at the start of a text. Only a context or a comment can span lines.
func (r *csvReader) next(text string) (record string, values []string, err error) {
	line := text[:min(lineLength(text)+1, len(text))]
	if strings.Count(line, `"`)%2 == 0 {
		values, err = r.split(line)
		return line, values, err
	}
	end := len(line)
	for more := range strings.Lines(text[end:]) {
		if end += len(more); strings.Count(more, `"`)%2 == 1 {
			break
		}
	}
	if values, err = r.split(text[:end]); err != nil {
		return line, nil, errStrayQuote
	}
	for i, column := range r.columns {
		if column >= 0 && column != conditionContext && strings.Contains(values[i], newline) {
			return line, nil, errStrayQuote
		}
	}
	return text[:end], values, nil
}

func (r *csvReader) setHeader(where place, names []string) {
	r.header = names
	for i, name := range names {
		names[i] = strings.TrimSpace(name)
		column := slices.Index(csvColumns, strings.ToLower(names[i]))
		if column >= 0 && slices.Contains(r.columns, column) {
			where.failf("duplicate column %s", names[i])
		}
		r.columns = append(r.columns, column)
	}
	for column, name := range csvColumns[:userRelation] {
		if !slices.Contains(r.columns, column) {
			where.failf("the column %s is missing", name)
		}
	}
}

// readCSV reads tuples with the columns that OpenFGA writes.
func (s *Store) readCSV(file, text string) {
	r := &csvReader{buffer: bufio.NewReader(nil)}
	for where := (place{file, 1}); text != ""; {
		if text[0] == '\n' || text[0] == '\r' {
			where.line += strings.Count(text[:1], newline)
			text = text[1:]
			continue
		}
		record, values, err := r.next(text)
		switch {
		case err != nil && r.header == nil:
			where.failf("invalid header: %v", err)
		case err != nil:
			s.reject(where, strings.TrimSpace(record), err)
		case r.header == nil:
			r.setHeader(where, values)
		default:
			s.addRow(where, r, values)
		}
		where.line += strings.Count(record, newline)
		text = text[len(record):]
	}
}

func (s *Store) addRow(where place, r *csvReader, values []string) {
	var of [conditionContext + 1]string
	var problem error
	for i, value := range values {
		if column := r.columns[i]; column >= 0 {
			of[column] = value
		} else if value != "" && problem == nil {
			problem = s.otherKey(where, "column", r.header[i])
		}
	}
	// fga tuple read leaves user_relation empty, and writes core#member as the user_id.
	key := tupleKey{
		user: of[userType] + ":" + of[userID], relation: of[relationName], object: of[objectTypeName] + ":" + of[objectID], condition: of[conditionName],
	}
	if of[userRelation] != "" {
		key.user += "#" + of[userRelation]
	}
	if text := strings.TrimSpace(of[conditionContext]); text != "" {
		context, rest, ok := parseContext(text)
		switch key.context = context; {
		case !ok || rest != "":
			problem = errors.New("its condition_context is not a JSON object with distinct keys")
		case key.condition == "" && len(context.Content) > 0:
			problem = errors.New("it has a condition_context, but no condition_name")
		}
	}
	s.addKey(where, key, problem)
}
