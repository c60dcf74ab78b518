package rpc

import (
	"errors"
	"iter"
	"slices"
	"strconv"
	"testing"

	"github.com/remit-io/remit/fsm"
)

// TestRareItems: a page looks as far whether it has found something or not, and the next goes on behind that.
func TestRareItems(t *testing.T) {
	const entries, every = 5_000_000, PageSteps * 2 / 5
	numbers := Source[int]{
		After: func(place string) iter.Seq[int] {
			return func(yield func(int) bool) {
				after, _ := strconv.Atoi(place)
				for i := after + 1; i <= entries && yield(i); i++ {
				}
			}
		},
		Place: strconv.Itoa,
		Keep:  func(i int) bool { return i%every == 0 },
		Weigh: func(int) int { return 1 },
	}
	var found, steps []int
	for place, more := "", true; more; {
		w := &Work{Budget: fsm.NewBudget(MaxSteps, nil), Granted: MaxSteps}
		var taken []int
		var last int
		taken, last, more = take(w, numbers, place, 100)
		found, steps, place = append(found, taken...), append(steps, w.Used()), strconv.Itoa(last)
	}
	if len(found) != entries/every || found[0] != every || found[len(found)-1] != entries/every*every {
		t.Errorf("found %d, want every %dth", found, every)
	}
	if want := []int{PageSteps, PageSteps, PageSteps, PageSteps, entries - 4*PageSteps}; !slices.Equal(steps, want) {
		t.Errorf("the pages took %d steps, want %d", steps, want)
	}
}

func TestPageIsEmptyIfItsBudgetFails(t *testing.T) {
	busy := errors.New("no turn")
	w := &Work{Budget: fsm.NewBudget(2, func() (int, error) { return 0, busy }), Granted: 2, Call: &Call{State: &fsm.State{}}}
	names := Names(func(string) iter.Seq[string] { return slices.Values([]string{"a", "b", "c", "d"}) }, nil)
	if taken, _, err := Page(w, Listing{}, nil, names); len(taken) > 0 || !errors.Is(err, busy) {
		t.Errorf("got %q and %v, want nothing and %v", taken, err, busy)
	}
}
