package main

import (
	"go/version"
	"runtime"
	"testing"

	"github.com/remit-io/remit/scripts/framework/checker"
	"github.com/remit-io/remit/scripts/framework/mutant"
	"github.com/remit-io/remit/scripts/framework/testsize"
)

// editedGo is the version of Go with which the simulation has to build.
const editedGo = "go1.26"

// TestSchedules runs a few seeds. Each takes the same course every time, however busy the machine is.
func TestSchedules(t *testing.T) {
	testsize.Slow(t)
	w, err := buildWorker(t.Context())
	if err != nil && version.Lang(runtime.Version()) != editedGo {
		t.Skipf("the edits of the runtime are for %s, and have to follow %s: %v", editedGo, runtime.Version(), err)
	}
	if err != nil {
		t.Fatal(err)
	}
	defer w.close()
	run := func(seed uint64) result {
		r, err := w.run(t.Context(), job{Seed: seed})
		if err != nil {
			t.Fatal(err)
		}
		if r.Problem != "" {
			t.Error(r.report(mistake{}))
		}
		return r
	}

	all, seeds := tally{guarantees: map[checker.Guarantee]int{}}, map[uint64]uint64{}
	for seed := uint64(1); seed <= 8; seed++ {
		r := run(seed)
		all.add(r)
		if other, seen := seeds[r.Trace]; seen {
			t.Errorf("seeds %d and %d have the same trace", other, seed)
		}
		seeds[r.Trace] = seed
		if seed <= 3 {
			if again := run(seed); again.Trace != r.Trace {
				t.Errorf("seed %d took two courses:\n%s\n%s", seed, r.diary, again.diary)
			}
		}
	}
	if c := all.checked; c.Elections == 0 || c.Terms == 0 || c.Entries == 0 {
		t.Errorf("the probe has missed steps of Raft: %+v", c)
	}
	for _, guarantee := range []checker.Guarantee{
		checker.Linearizable, checker.Tokens, checker.Staleness, checker.Durable, checker.Once, checker.Checks, checker.Holds, checker.Watchers,
	} {
		if all.guarantees[guarantee] == 0 {
			t.Errorf("nothing has put %q to the test", guarantee)
		}
	}
}

// TestMistakesFit finds a mistake that has not followed the code, without a build.
func TestMistakesFit(t *testing.T) {
	if err := mutant.Fit("../../..", withProbe); err != nil {
		t.Errorf("the probe: %v", err)
	}
	for _, m := range mistakes {
		if err := mutant.Fit("../../..", m.edits...); err != nil {
			t.Errorf("%s: %v", m.name, err)
		}
	}
}
