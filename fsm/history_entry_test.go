package fsm

import (
	"reflect"
	"strings"
	"testing"

	"github.com/remit-io/remit/fsm/history"
	"github.com/remit-io/remit/fsm/internal/journal"
)

// Each field of a record's content comes back from the history, alone and in a table.
func TestEntriesKeepAllContent(t *testing.T) {
	for _, path := range leafFields(reflect.TypeFor[Content]()) {
		c := Change{Action: Updated, Type: TypeRole}
		alter(reflect.ValueOf(&c.Content), strings.Split(path, ".")[1:])
		c.Before = c.Content
		for _, changes := range [][]Change{{c}, {c, c}} {
			e, err := journal.ParseEntry(history.Record{Data: journal.AppendEntry((&Entry{Changes: changes}), nil, MaxLevel)})
			if err != nil || !reflect.DeepEqual(e.Changes, changes) {
				t.Errorf("Content%s is lost in an entry of %d changes (%v): see Content.stored", path, len(changes), err)
			}
		}
	}
}
