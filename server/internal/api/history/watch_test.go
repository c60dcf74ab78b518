package history

import (
	"testing"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/server/internal/problem"
	"github.com/remit-io/remit/server/seed"
)

func TestWatchersAreLimited(t *testing.T) {
	w, own := watcherSlots(), seed.NewID()
	of := func(organisation fsm.ID) fsm.Caller {
		return fsm.CallerWith(&fsm.Key{ID: seed.NewID()}, &fsm.Organisation{ID: organisation}, nil)
	}
	var ends []func()
	for range ownWatchers {
		end, err := w.Take(of(own))
		if err != nil {
			t.Fatal(err)
		}
		ends = append(ends, end)
	}
	if _, err := w.Take(of(own)); !problem.TooManyWatchers.Is(err) {
		t.Errorf("one more: %v", err)
	}
	for range maxWatchers - ownWatchers {
		if _, err := w.Take(of(seed.NewID())); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := w.Take(of(seed.NewID())); !problem.TooManyWatchers.Is(err) {
		t.Errorf("one more of the node: %v", err)
	}
	ends[0]()
	if _, err := w.Take(of(own)); err != nil {
		t.Error(err)
	}
}
