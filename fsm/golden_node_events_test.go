package fsm

import "testing"

func goldenNodeEvent(id byte, action Action) *RecordNodeEvent {
	return &RecordNodeEvent{
		ID: goldenID(id), Action: action, Time: 1_800_000_000_123, Node: goldenID(0xd0), NodeName: "node4", Description: "replica",
		Key: goldenID(0xd1), KeyName: "operator", Peer: "192.0.2.8:50124", Reason: "ticket 4711", OnBehalfOf: "zoë",
	}
}

// goldenStepsOfNodeEvents have each action, and one event twice. They follow goldenStepsOfLagBounds.
func goldenStepsOfNodeEvents() []goldenStep {
	return []goldenStep{
		{goldenNodeEvent(1, Joined), ""},
		{goldenNodeEvent(1, Joined), ""},
		{goldenNodeEvent(2, Promoted), ""},
		{goldenNodeEvent(3, Transferred), ""},
		{goldenNodeEvent(4, Downloaded), ""},
		{goldenNodeEvent(5, Demoted), ""},
		{goldenNodeEvent(6, Left), ""},
		{&RecordNodeEvent{ID: goldenID(7), Action: Recovered, Time: 1_800_000_000_456, Node: goldenID(0xd0)}, ""},
		{goldenNodeEvent(8, Restored), "INCOMPLETE_REQUEST"},
	}
}

func goldenStateOfNodeEvents(t testing.TB) *State {
	return stateAfterSteps(t, goldenStateOfLagBounds(t), goldenStepsOfNodeEvents(), 0xc3)
}

func TestRepeatedNodeEventIsRecordedOnce(t *testing.T) {
	before := goldenStateOfLagBounds(t)
	after := stateAfterSteps(t, before, goldenStepsOfNodeEvents()[:2], 0xc3)
	entries, _ := after.HistoryAfter(before.Epoch, before.Revision)
	var all []*Entry
	for stored := range entries {
		all = append(all, stored.Read())
	}
	if len(all) != 1 {
		t.Fatalf("got %d entries, want 1", len(all))
	}
	got, want := all[0], goldenNodeEvent(1, Joined)
	if got.Key != want.Key || got.KeyName != want.KeyName || got.Peer != want.Peer || got.Reason != want.Reason {
		t.Errorf("the entry does not name the requester: %+v", got)
	}
	if got.Changes[0].OccurredAt != want.Time || got.Time == want.Time {
		t.Errorf("got the times %d and %d, want that of the event and that of the command", got.Changes[0].OccurredAt, got.Time)
	}
}
