package table

import (
	"errors"
	"strings"
	"unicode"
	"unicode/utf8"
)

// A splitter reads records as encoding/csv does. That package copies each line three times and keeps 40 bytes for each separator before
// its caller can apply a limit. This one returns parts of the text, and passes over empty cells.
type splitter struct {
	rest      string
	line      int // of rest
	separator string
	// peeks says that the beginning of a long cell is enough.
	peeks bool
}

var errQuote = errors.New("a quote is unmatched or inside an unquoted value: " +
	"enclose such a value in quotes, and double each quote inside it")

var unescaper = strings.NewReplacer(`""`, `"`, "\r\n", "\n", "\r", "\n")

// next moves to the next record, and reports whether there is one. Concatenated files have byte order marks between their lines.
func (s *splitter) next() bool {
	rest, line := s.rest, s.line
	for {
		rest = strings.TrimPrefix(rest, "\ufeff")
		size := lineBreak(rest)
		if size == 0 {
			s.rest, s.line = rest, line
			return rest != ""
		}
		rest, line = rest[size:], line+1
	}
}

// record passes the cells that are not empty to take, trimmed, until that returns false. It returns how many cells it has read.
func (s *splitter) record(take func(column int, cell string) bool) (cells int, err error) {
	for {
		if first := s.separator[0]; len(s.separator) == 1 && (first > ' ' || first == '\t') { // empty cells, quickly
			empty := 0
			for empty < len(s.rest) && s.rest[empty] == first {
				empty++
			}
			s.rest, cells = s.rest[empty:], cells+empty
		}
		cell, err := s.cell()
		if err != nil {
			return 0, err
		}
		cells++
		if cell = trim(cell); cell != "" && !take(cells-1, cell) {
			return cells, nil
		}
		if size := lineBreak(s.rest); size > 0 || s.rest == "" {
			s.rest, s.line = s.rest[size:], s.line+1
			return cells, nil
		}
		var separated bool
		if s.rest, separated = strings.CutPrefix(s.rest, s.separator); !separated {
			return 0, errQuote
		}
	}
}

// cell reads up to the end of a cell, or to a quotation mark that must not be there.
func (s *splitter) cell() (string, error) {
	text := s.rest
	if text != "" && (text[0] <= ' ' || text[0] >= utf8.RuneSelf) && s.separator != "\t" { // which is a space, too
		text = strings.TrimLeftFunc(text, func(r rune) bool { return r != '\n' && r != '\r' && unicode.IsSpace(r) })
	}
	if !strings.HasPrefix(text, `"`) {
		end, first := 0, s.separator[0]
		for ; end < len(text); end++ {
			if b := text[end]; b == '\n' || b == '\r' || b == '"' || b == first && strings.HasPrefix(text[end:], s.separator) {
				break
			}
		}
		s.rest = text[end:]
		return text[:end], nil
	}
	escaped := false
	for end := 1; end < len(text); end++ {
		switch b := text[end]; {
		case b == '\n':
			s.line++
		case b == '\r':
			if escaped = true; lineBreak(text[end:]) == 1 {
				s.line++
			}
		case b != '"':
		case end+1 < len(text) && text[end+1] == '"':
			escaped, end = true, end+1
		default:
			cell := text[1:end]
			if s.rest = text[end+1:]; s.peeks {
				cell = clip(cell, maxName)
			}
			if escaped {
				var plain strings.Builder
				plain.Grow(len(cell))
				_, _ = unescaper.WriteString(&plain, cell)
				cell = plain.String()
			}
			return cell, nil
		}
	}
	return "", errQuote
}
