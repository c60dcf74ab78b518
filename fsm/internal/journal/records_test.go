package journal_test

import (
	"testing"

	. "github.com/remit-io/remit/fsm/internal/fsmtest"
	"github.com/remit-io/remit/fsm/internal/journal"
)

func TestRecordHashNeverChanges(t *testing.T) {
	id := func(b byte) ID { return ID{b, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, b} }
	if got := (journal.Record{Type: journal.TypeGrant, Who: "zoë", On: "/büro/*", ID: id(3)}).Hash(id(0x0b)); got != 0xa56557506518b4e {
		t.Errorf("got %#x", got)
	}
}
