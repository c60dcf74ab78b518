package transfer

import (
	"fmt"
	"slices"
	"strings"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/format/table"
	"github.com/remit-io/remit/internal/planner"
)

// A layout says where the rows of one table have what.
type layout struct {
	header []string
	named  map[field]string // by flags
	// places has several columns for a field only if they have the same name, and list roles, permissions or groups.
	places    map[field][]int
	templates map[field]*template
	others    []int // the columns that no field or flag takes
	stops     int   // the column stoppedOn, or -1
	// isExport says that remit may have written the file. Then each cell is exactly one name.
	isExport bool
}

// choose returns the layout of a table whose header isHeader has accepted.
func (c *columns) choose(t *table.Table) (*layout, error) {
	header := t.Columns
	m := c.find(header)
	stops, err := m.stopsColumn(t)
	if err != nil {
		return nil, err
	}
	l := &layout{header: header, named: c.named, places: m.found, templates: map[field]*template{}, isExport: isExport(t, c.ofLinks), stops: stops}
	for _, f := range slices.Concat(allFields, namedQualifiers) {
		found := m.found[f]
		if t := c.templates[f]; t != nil && len(found) > 0 {
			name := header[found[0]]
			return nil, &cli.Failure{
				Message: fmt.Sprintf("--%s sets the %s for all rows, but so does the column %s", f, f, cli.Name(name)),
				Hint:    fmt.Sprintf("use the column in --%s as {%s}, or ignore it: %s", f, cli.Printable(name), ignoring(name)),
			}
		} else if t != nil {
			if l.templates[f], err = t.bind(header); err != nil {
				return nil, err
			}
		}
		for _, i := range found[min(1, len(found)):] {
			switch first := header[found[0]]; {
			case !strings.EqualFold(first, header[i]):
				return nil, &cli.Failure{
					Message: fmt.Sprintf("the columns %s and %s could both be the %s", cli.Name(first), cli.Name(header[i]), f.noun()),
					Hint:    "choose one: --column " + cli.ShellWord(string(f)+"="+first),
				}
			case f != role && f != permission && f != group && f != parent:
				return nil, twice(first)
			}
		}
	}
	for i, column := range header {
		if !m.taken[i] && i != l.stops && column != "cause" { // which is that of rejected rows
			l.others = append(l.others, i)
		}
	}
	return l, nil
}

// exportColumns are those that remit export writes. The last two can be missing, and in JSON lines any.
var exportColumns = []string{"principal", "role", "permission", "resource", "group", "until", "everyone", stoppedOn}

func isExport(t *table.Table, ofLinks bool) bool {
	all, required := exportColumns, exportColumns[:len(exportColumns)-2]
	if ofLinks && slices.Contains(t.Columns, string(principal)) {
		all, required = nameColumns, nameColumns
	} else if ofLinks {
		all, required = limitedLinkColumns, linkColumns
	}
	n := len(t.Columns)
	return n >= len(required) && n <= len(all) && slices.Equal(t.Columns, all[:n]) || t.IsJSON() && every(t.Columns, planner.SetOf(all).Has)
}

func twice(column string) error {
	return &cli.Failure{Message: "two columns are named " + cli.Name(column), Hint: "rename or delete one of them"}
}

// ignoring is the flag that leaves out a column.
func ignoring(column string) string { return "--ignore-column " + cli.ShellWord(column) }

// has reports whether a column or a flag gives a field.
func (l *layout) has(f field) bool { return len(l.places[f]) > 0 || l.templates[f] != nil }
