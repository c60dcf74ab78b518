// Package eventtest gives tests a real event for every type of record and action, from the scenarios of server/internal/recordtest.
package eventtest

import (
	"encoding/json"
	"maps"
	"os"
	"slices"
	"testing"

	"google.golang.org/protobuf/encoding/protojson"

	historyv1 "github.com/remit-io/remit/proto/history/v1"
)

// An Example is the event of a scenario, with one change.
type Example struct {
	Name  string
	Event *historyv1.Event
}

// Examples returns all of them. The test has to be two directories below internal.
func Examples(t *testing.T) (all []Example) {
	t.Helper()
	var stored []struct {
		Name  string
		Event json.RawMessage
	}
	data, err := os.ReadFile("../../../server/internal/recordtest/testdata/events.json")
	if err == nil {
		err = json.Unmarshal(data, &stored)
	}
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range stored {
		e := Example{s.Name, &historyv1.Event{}}
		if err := protojson.Unmarshal(s.Event, e.Event); err != nil {
			t.Fatal(err)
		}
		all = append(all, e)
	}
	return all
}

// Compare fails unless the words for each scenario are those of a table, which has no other rows.
func Compare(t *testing.T, got, want map[string]string) {
	t.Helper()
	for _, name := range slices.Sorted(maps.Keys(got)) {
		if words, ok := want[name]; !ok {
			t.Errorf("the table lacks a row. If these words are right, add it:\n%q: %q,", name, got[name])
		} else if got[name] != words {
			t.Errorf("%s: got %q, want %q", name, got[name], words)
		}
	}
	for name := range want {
		if _, ok := got[name]; !ok {
			t.Errorf("there is no scenario %q", name)
		}
	}
}
