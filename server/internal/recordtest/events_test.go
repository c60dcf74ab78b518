package recordtest

import (
	"bytes"
	"encoding/json"
	"flag"
	"maps"
	"os"
	"slices"
	"testing"

	"google.golang.org/protobuf/encoding/protojson"

	"github.com/remit-io/remit/fsm"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
)

var update = flag.Bool("update", false, "rewrite testdata/events.json")

// An example is the event of a scenario as REST sends it, with only the change that the scenario is about.
type example struct {
	Name     string          `json:"name"`
	Undoable bool            `json:"undoable"`
	Event    json.RawMessage `json:"event"`
}

// TestExamplesForClients keeps testdata/events.json current. The tests of the CLI and the console need words for each event in it.
func TestExamplesForClients(t *testing.T) {
	t.Parallel()
	var lines [][]byte
	names, types := map[string]bool{}, map[historyv1.RecordType]fsm.RecordType{}
	for _, name := range slices.Sorted(maps.Keys(recordTypes)) {
		for _, s := range recordTypes[name].scenarios {
			if names[s.name] {
				t.Errorf("two scenarios are named %q", s.name)
			}
			if names[s.name] = true; !s.hasEvent(recordTypes[name]) {
				continue
			}
			r := start(t, name, s)
			event, change := r.event(rootKey, &historyv1.ListEventsRequest{}), r.message()
			if change == nil {
				t.Fatalf("%s has no event", s.name)
			}
			if other, taken := types[change.Type]; taken && other != name {
				t.Errorf("the API calls both %q and %q %s", other, name, change.Type)
			}
			types[change.Type], event.Token, event.Changes = name, "", []*historyv1.Change{change}
			event.Revision = 0 // it would change with the fixture

			e := example{Name: s.name}
			e.Undoable = r.tryUndo() == nil
			var err error
			e.Event, err = protojson.MarshalOptions{UseProtoNames: true, EmitUnpopulated: true}.Marshal(event)
			r.check(err)
			line, err := json.Marshal(e) // which also removes the random spaces of protojson
			r.check(err)
			lines = append(lines, line)
		}
	}
	const path = "testdata/events.json"
	want := slices.Concat([]byte("[\n"), bytes.Join(lines, []byte(",\n")), []byte("\n]\n"))
	if *update {
		if err := os.WriteFile(path, want, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := os.ReadFile(path); err != nil || !bytes.Equal(got, want) {
		t.Errorf("%s is out of date (%v): run go test ./server/internal/recordtest -run TestExamplesForClients -update", path, err)
	}
}
