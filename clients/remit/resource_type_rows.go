package remit

import (
	"cmp"
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/remit-io/remit/fsm"
)

// parseType returns as much of a type as Bind needs. fsm.NewSchema would need all the types that its parents have.
func parseType(name string, table Table) (t *fsm.ResourceType, failure *Error) {
	t = &fsm.ResourceType{Declaration: fsm.TypeDeclaration{Name: name}}
	part := func(text string) fsm.TemplatePart {
		p, err := fsm.ParseTemplatePart(text)
		if err != nil {
			failure = invalidArgument("INVALID_TEMPLATE", "%v: upgrade the SDK, and run remit generate again", err)
		}
		if column := (fsm.Column{Name: p.Column, Kind: p.Kind}); p.Column != "" && !slices.Contains(t.Columns, column) {
			t.Columns = append(t.Columns, column)
		}
		return p
	}
	path := func(text string) fsm.Template { return mapSlice(strings.Split(text, "/")[1:], part) }
	t.Resource = path(table.Resource)
	for _, link := range table.links() {
		t.Edges = append(t.Edges, fsm.TypeEdge{Child: path(cmp.Or(link.Resource, table.Resource)), Parent: path(link.Parent)})
	}
	for name, text := range table.Values {
		t.RowValues = append(t.RowValues, fsm.TypeValue{Name: name, Part: part(text)})
	}
	return t, failure
}

// rowTexts leaves out the columns that are NULL.
func rowTexts(columns map[string]any) fsm.Row {
	row := fsm.Row{}
	for name, column := range columns {
		switch plain := column.(type) {
		case string:
			row[name] = plain
		case int64:
			row[name] = strconv.FormatInt(plain, 10)
		default:
			if value := reflect.Indirect(reflect.ValueOf(column)); value.IsValid() {
				row[name] = fmt.Sprint(value.Interface())
			}
		}
	}
	return row
}

// setRandomID replaces the last column of the path, if there is one. A number is negative, unlike those of sequences.
func setRandomID(t *fsm.ResourceType, row fsm.Row) bool {
	for _, part := range slices.Backward(t.Resource) {
		if part.Column == "" {
			continue
		}
		var id [16]byte
		_, _ = rand.Read(id[:]) // which never fails
		if row[part.Column] = fmt.Sprintf("%x-%x-%x-%x-%x", id[:4], id[4:6], id[6:8], id[8:10], id[10:]); part.Kind == fsm.ColumnInt {
			row[part.Column] = fmt.Sprint(int64(binary.BigEndian.Uint64(id[8:]) | 1<<63))
		}
		return true
	}
	return false
}
