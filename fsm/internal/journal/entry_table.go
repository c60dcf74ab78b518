package journal

import (
	"encoding/binary"
	"io"
	"math"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/remit-io/remit/fsm/internal/packed"
)

// The changes of one command are often alike: an import grants one role to thousands. So they are stored as a table. A template is a change
// without its principal, URI and expiry. A row begins with the number of its template, or with 0 and a new template. The principal, URI
// and expiry follow, delta-encoded against the previous row.

// writeTable appends changes as a table.
func (w *fieldWriter) writeTable(changes []Change) {
	known, last, number := map[string]uint64{}, []byte(nil), uint64(0)
	var rest fieldWriter
	principal, uri, until := "", "", int64(0)
	for i := range changes {
		c := &changes[i]
		expiry := c.Until
		c.Until, rest = 0, rest[:0]
		c.write(&rest, false)
		c.Until = expiry
		if string(rest) != string(last) {
			number, last = known[string(rest)], append(last[:0], rest...)
		}
		if *w = binary.AppendUvarint(*w, number); number == 0 {
			*w = protowire.AppendBytes(*w, rest)
			number = uint64(len(known) + 1)
			known[string(rest)] = number
		}
		*w = packed.AppendText(*w, principal, c.Grant.Principal)
		*w = packed.AppendText(*w, uri, c.Grant.URI)
		*w = binary.AppendVarint(*w, expiry-until)
		principal, uri, until = c.Grant.Principal, c.Grant.URI, expiry
	}
}

// maxTableBytes exceeds the total size of the principals and URIs of any table: see base.MaxEntryBytes.
const maxTableBytes = 4 << 20

// anyTemplates is for a reader that does not count templates.
const anyTemplates = math.MaxInt32 - 1

// parseTable reads what writeTable wrote.
func parseTable(data []byte, organisation ID) ([]Change, error) {
	count := 0 // a change is large, so counting first costs less than growing
	for rows := newTableRows(data); rows.next(anyTemplates); {
		count++
	}
	rows, changes, first := newTableRows(data), make([]Change, 0, count), []int(nil) // the first change with each template
	for rows.next(len(first)) {
		if rows.template == nil {
			changes = append(changes, changes[first[rows.number-1]])
		} else if c, err := parseChange(rows.template, organisation); err == nil {
			changes, first = append(changes, c), append(first, len(changes))
		} else {
			return nil, err
		}
		rows.fill(&changes[len(changes)-1])
	}
	if rows.texts.Err != nil {
		return nil, rows.texts.Err
	}
	return changes, nil
}

// tableRows iterates over the rows of a table, and reuses its buffers for each.
type tableRows struct {
	texts packed.Texts
	size  int
	// number identifies the row's template. template is set only if the row is the first to use it.
	number         int
	template       []byte
	templateOffset int

	principal, uri           []byte
	until                    int64
	samePrincipal, sameURI   int  // how many bytes they share with the row before
	isNewPrincipal, isNewURI bool // they differ from it
	filled                   Grant
}

func newTableRows(data []byte) *tableRows {
	return &tableRows{texts: packed.Texts{Rest: data, Room: maxTableBytes}, size: len(data)}
}

// resume sets the values of the previous row, to start in the middle of a table.
func (t *tableRows) resume(principal, uri []byte, until int64) {
	t.principal, t.uri, t.until = slices.Clone(principal), slices.Clone(uri), until
}

// offset returns where the next row starts.
func (t *tableRows) offset() int { return t.size - len(t.texts.Rest) }

// next reads a row, given how many templates came before it. It returns false at the end and on an error.
func (t *tableRows) next(templates int) bool {
	if len(t.texts.Rest) == 0 {
		return false
	}
	if t.number, t.template = t.texts.Number(templates), nil; t.number == 0 && t.texts.Err == nil {
		template, size := protowire.ConsumeBytes(t.texts.Rest)
		if size < 0 {
			t.texts.Err = protowire.ParseError(size)
			return false
		}
		t.number, t.template, t.templateOffset = templates+1, template, t.offset()
		t.texts.Rest = t.texts.Rest[size:]
	}
	t.principal, t.samePrincipal, t.isNewPrincipal = t.nextText(t.principal)
	t.uri, t.sameURI, t.isNewURI = t.nextText(t.uri)
	later, size := binary.Varint(t.texts.Rest)
	if t.texts.Err == nil && size <= 0 {
		t.texts.Err = io.ErrUnexpectedEOF
	}
	t.texts.Rest, t.until = t.texts.Rest[max(size, 0):], t.until+later
	return t.texts.Err == nil
}

func (t *tableRows) nextText(before []byte) (text []byte, same int, isNew bool) {
	same, rest := t.texts.NextPieces(len(before))
	return append(before[:same], rest...), same, same < len(before) || len(rest) > 0
}

// fill gives a change the principal, URI and expiry of the row.
func (t *tableRows) fill(c *Change) {
	if t.filled.Principal != string(t.principal) {
		t.filled.Principal = string(t.principal)
	}
	if t.filled.URI != string(t.uri) {
		t.filled.URI = string(t.uri)
	}
	c.Grant.Principal, c.Grant.URI, c.Until = t.filled.Principal, t.filled.URI, t.until
}
