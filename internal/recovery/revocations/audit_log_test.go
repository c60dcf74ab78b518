package revocations

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/client/api"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
	"github.com/remit-io/remit/proto/revision"
)

func FuzzAuditLog(f *testing.F) {
	token := revision.Token{Revision: 7}.String()
	f.Add(`{"gap":{"after":1}}` + "\n" + `{"time":"2027-01-01T00:00:00Z","token":"` + token + `","change":1,"of":2,"action":"updated","type":"permission",` +
		`"organisation_id":"o","id":"1","requirements":["a on /b"],"roles":["r"],"role_ids":["2"],"before":{"reserved":true}}`)
	f.Fuzz(func(t *testing.T, text string) {
		r := &repair{cmd: &cobra.Command{}, loss: newLoss(fsm.Ancestor{}, api.Position{Epoch: fsm.Epoch{1}}, nil)}
		r.cmd.SetContext(t.Context())
		a := &auditReader{repair: r, missing: map[api.Position]int{}, seen: map[lineID]bool{}}
		read := func() string {
			err := a.read("log", strings.NewReader(text))
			a.findGaps()
			return fmt.Sprint(err, r.loss.decisions, a.missing)
		}
		if once, twice := read(), read(); once != twice && len(a.missing) < 2 { // with more, the times can contradict the revisions
			t.Errorf("a duplicate file changes %s to %s", once, twice)
		}
	})
}

func TestEveryRecordTypeIsDecided(t *testing.T) {
	givesNoAccess := strings.Fields("RECORD_TYPE_UNSPECIFIED CLUSTER BACKUP REVIEW DISPLAY_NAME PRINCIPAL_NAME RESOURCE_TYPES NODE")
	for number, name := range historyv1.RecordType_name {
		l := newLoss(fsm.Ancestor{}, api.Position{Epoch: fsm.Epoch{1}}, nil)
		l.add(place{Position: api.Position{Revision: 1}}, "o", &historyv1.Change{
			Type: historyv1.RecordType(number), Action: historyv1.Action_DELETED, Roles: []*historyv1.NamedRecord{{}},
		})
		if isIgnored := len(l.in(scope{organisation: "o"})) == 0; isIgnored != slices.Contains(givesNoAccess, name) {
			t.Errorf("decide ignores %s: %t", name, isIgnored)
		}
	}
}
