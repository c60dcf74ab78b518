package journal_test

import (
	"maps"
	"testing"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/fsm/internal/journal"
)

// This package cannot import fsm, so it repeats the kinds of commands whose causes it infers.
func TestInferredCallsAreKindsOfCommands(t *testing.T) {
	want := map[string]fsm.Kind{
		"RemovePrincipal": fsm.KindRemovePrincipal, "RemoveResource": fsm.KindRemoveResource, "MoveResource": fsm.KindMoveResource, "Push": fsm.KindPush,
	}
	if !maps.Equal(journal.InferredCalls, want) {
		t.Errorf("got %v, want %v", journal.InferredCalls, want)
	}
}
