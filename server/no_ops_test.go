package server

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/remit-io/remit/fsm"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
)

// entriesOf tells a story, and returns how many entries that adds to the history.
func (s *story) entriesOf(lines string) int {
	s.t.Helper()
	before := s.store.State()
	s.tell(lines)
	entries, _ := s.store.State().HistoryAfter(before.Epoch, before.Revision)
	return len(slices.Collect(entries))
}

func TestNoOpsAreNoEvents(t *testing.T) {
	s := newStory(t, fsm.MaxLevel)
	s.tell("grant anna /a; grant ben /b; revoke ben /b; add anna; close /c; stop cleo; link /d /e; name /a A")
	before := sentences(s.events(s.ctx, &historyv1.ListEventsRequest{}))
	stream, token := s.watch(s.ctx, &historyv1.WatchEventsRequest{})
	const noOps = "grant anna /a; revoke ben /b; remove /b; add anna; close /c; stop cleo; link /d /e; name /a A"
	if got, want := s.entriesOf(noOps), strings.Count(noOps, ";")+1; got != want {
		t.Fatalf("the history has %d of %d no-ops", got, want)
	}
	if got := sentences(s.events(s.ctx, &historyv1.ListEventsRequest{})); !slices.Equal(got, before) {
		t.Errorf("the list has %q, want %q", got, before)
	}
	if got := s.events(s.ctx, &historyv1.ListEventsRequest{ProjectName: project, PrincipalId: "ben"}); len(got) != 2 {
		t.Errorf("ben's events are %q", sentences(got))
	}
	if response, err := s.awaitChange(s.ctx, token, 1); err != nil || response.Changed {
		t.Errorf("AwaitChange: %v, %v", response, err)
	}
	s.tell("grant dora /a")
	watched, watchErr := next(stream, 1)
	audited, _, auditErr := s.server.NextEvents(t.Context(), token)
	for _, got := range [][]*historyv1.Event{watched, audited} {
		if len(got) != 1 || got[0].Revision != s.store.Revision() {
			t.Errorf("got %q, want only dora's grant: %v, %v", sentences(got), watchErr, auditErr)
		}
	}
}

func TestRedundantNoOpsDoNotGrowTheHistory(t *testing.T) {
	s := newStory(t, fsm.MaxLevel)
	s.tell("grant anna /docs; grant ben /docs; grant anna /docs/other; add anna")
	for _, c := range []struct {
		line string // # is a counter
		want int
	}{
		{"grant anna /docs", 1}, // an undo of the first grant has to conflict with it
		{"grant anna /docs; grant ben /docs", 1},
		{"add anna", 1},
		{"drop user#", 0},
		{"revoke cleo /docs", 0},
		{"revoke anna /docs/#", 0},
		{"remove /docs/#", 0},
	} {
		got := 0
		for i := range 20 {
			got += s.entriesOf(strings.ReplaceAll(c.line, "#", fmt.Sprint(i)))
		}
		if got != c.want {
			t.Errorf("20 times %q add %d entries, want %d", c.line, got, c.want)
		}
	}
}
