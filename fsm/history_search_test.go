package fsm_test

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/fsm/internal/basetest"
	. "github.com/remit-io/remit/fsm/internal/fsmtest"
	"github.com/remit-io/remit/scripts/framework/testsize"
)

// The tests for conflicts come to the same with the index as when they read everything.
func TestConflictsAgreeWithScan(t *testing.T) {
	for seed := range testsize.Of[uint64](2, 10) {
		m := NewMachine(t)
		w := NewTenantWriter(m, rand.New(rand.NewPCG(seed, 2)), seed%2 == 0)
		conflicts := 0
		for range basetest.Sized(500, 1000) {
			s, body := m.State(), w.Command()
			if trial, err := s.Try(ByCluster(body)); err == nil {
				since := fsm.Since{s.Epoch, s.Revision - uint64(w.IntN(20))}
				got, want := s.Unchanged(since, trial.Changes(), nil), fsm.UnchangedByScan(s, since, trial.Changes())
				gotEffect, wantEffect := trial.EffectUnchanged(since, []fsm.Body{body}, nil), fsm.EffectUnchangedByScan(trial, since, []fsm.Body{body})
				if fmt.Sprint(got, gotEffect) != fmt.Sprint(want, wantEffect) {
					t.Fatalf("seed %d, %+v: got %v and %v, want %v and %v", seed, body, got, gotEffect, want, wantEffect)
				}
				if fmt.Sprint(want) != fmt.Sprint(wantEffect) {
					conflicts++
				}
			}
			m.Apply(body)
		}
		if conflicts < 10 {
			t.Errorf("seed %d: only %d effects had conflicts of their own", seed, conflicts)
		}
	}
}
