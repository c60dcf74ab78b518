package outbox

import (
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/fsm"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	"github.com/remit-io/remit/server/moment"
)

// FuzzParse: an accepted row can be sent, sets no cursor, and has no expiry that depends on when remit reads it.
func FuzzParse(f *testing.F) {
	for _, text := range []string{
		`null`, `{"changes": [null]}`, `{"changes": [{}]}`, `{"changes": [{"set_cursor": {}}]}`, `{"dry_run": true, "changes": [{"grant": {}}]}`,
		`{"changes": [{"grant": {}, "until": "8h"}, {"revoke": {}, "until": "1m"}, {"add_members": {}, "until": "2020-01-01"}]}`,
		`{"on_behalf_of": "a\u00adb", "extra": 1, "changes": [{"close_resource": {"resource_uri": "/a/b"}}, {"grnat": {}}]}`, "{\"reason\": \"\xff\"}",
		`{"reason": "x", "changes": [{"require": {"unchanged_since": "x"}}, {"link_resource": {}, "until": "soon"}]}`,
	} {
		f.Add([]byte(text), 0)
		f.Add([]byte(text), 1)
	}
	created := time.Date(2027, 1, 5, 0, 0, 0, 0, time.UTC)
	now := created.Add(time.Hour)
	f.Fuzz(func(t *testing.T, text []byte, progress int) {
		r := &row{progress: progress}
		err := r.parse(text, created, now)
		for _, change := range r.request.Changes { // also of an invalid row
			if restriction := restrictionOf(change); restriction != nil && len(lifted([]*changesv1.Change{restriction})) > 0 {
				t.Fatalf("would apply %v early", restriction)
			} else if restriction != nil {
				restricted(restriction)
			}
		}
		if invalid := fsm.ValidateOrigin(r.request.Reason, r.request.OnBehalfOf, fsm.MaxLevel); invalid != nil {
			t.Fatalf("a label would reject the row: %v", invalid)
		}
		if err != nil {
			return
		}
		r.planDelivery()
		session := &Session{outbox: &Outbox{Database: new(Database)}}
		session.outbox.layout.Store(new(Layout))
		request := session.planBatch([]*row{r})[0].request
		if _, err := proto.Marshal(request); err != nil || r.request.DryRun || r.request.ProjectName != "" {
			t.Fatalf("accepted %v: %v", r.request, err)
		}
		for _, change := range request.Changes {
			early, _ := moment.ParseEnd(change.GetUntil(), created, time.UTC)
			late, _ := moment.ParseEnd(change.GetUntil(), now, time.UTC)
			if change == nil || change.GetSetCursor() != nil || !late.Equal(early) {
				t.Fatalf("would send %v", change)
			}
		}
	})
}

func TestOpenRejectsAmbiguousURLs(t *testing.T) {
	for password, isValid := range map[string]bool{
		"hunter2": true, "a%40%2Fhunter2": true, "1/hunter2": false, "a@hunter2": false, "1?hunter2": false, "1#hunter2": false, "%zzhunter2": false,
	} {
		db, err := Open(t.Context(), "postgres://app:"+password+"@/app?host="+t.TempDir(), Options{})
		if (err == nil) != isValid || err != nil && strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: %v", password, err)
		}
		if err == nil {
			db.Close()
		}
	}
}

func TestOpenChecksTheScheme(t *testing.T) {
	for url, isValid := range map[string]bool{
		"postgresql:///app?user=a@b": true, "dbname=app password=a://b": true, "jdbc:postgresql://db/app?user=a": false, "postgresql+psycopg://db/app?user=a": false,
	} {
		db, err := Open(t.Context(), url, Options{})
		if (err == nil) != isValid {
			t.Errorf("%s: %v", url, err)
		}
		if err == nil {
			db.Close()
		}
	}
}
