package remitoutbox

import (
	"strings"
	"testing"

	"github.com/remit-io/remit/clients/remit"
)

func TestLabelsAreCleanedAndIdentifiersAreNot(t *testing.T) {
	const label, cleaned = "a\x00\xff\u2028ë😀", "\"a\u2028ë😀\""
	entry := Entry{OrderingKey: "/ws/1", Reason: label, Changes: []remit.Change{
		remit.SetDisplayName{Resource: "/ws/1", Name: label},
		remit.CreatePermission{Description: label}, remit.UpdatePermission{Description: label},
		remit.CreateRole{Description: label}, remit.CreateScopedRole{Description: label}, remit.UpdateRole{Description: label},
		remit.CreateGroup{Description: label}, remit.CreateScopedGroup{Description: label},
	}}
	if row, err := entry.Row(); err != nil || strings.Count(row.Request, cleaned) != len(entry.Changes)+1 {
		t.Errorf("got %q: %v", row.Request, err)
	}

	entry = Entry{OrderingKey: "/ws/1", OnBehalfOf: "a\x00", Changes: []remit.Change{remit.CreateRole{Name: "a\x00"}}}
	if row, err := entry.Row(); err != nil || strings.Count(row.Request, `"a\u0000"`) != 2 {
		t.Errorf("got %q: %v", row.Request, err)
	}
	entry.Changes = []remit.Change{remit.CreateRole{Name: "a\xff"}}
	if _, err := entry.Row(); remit.Reason(err) != "INVALID_TEXT" {
		t.Errorf("got %v", err)
	}
}
