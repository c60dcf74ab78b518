package server

import (
	"time"

	"github.com/remit-io/remit/fsm"
)

// Figures are the stats of this node at one moment, for metrics.
type Figures struct {
	Ready         bool
	Held          bool          // by the cluster's hold or the node's own
	StaleMappings int           // that are beyond their lag bound
	Age           time.Duration // of the state; -1 before the first response of the leader
	WaitingReads  int64         // for a newer state
	WaitingTurns  int           // expensive calls that wait for a turn
	ReadSteps     int64         // that reads and previews have used of their work budgets
	Watchers      int
	LocalReplicas int   // that follow this node
	MemoryLimit   int64 // for the state, of the smallest node; 0 if there is none
	EndingSoon    int   // what expires within a day, up to maxExpiringSoon
	ClockAhead    time.Duration
	// TypeErrors counts the requests that did not fit the resource types, and RejectedTypeErrors those that failed for it.
	TypeErrors, RejectedTypeErrors int64
}

// maxExpiringSoon limits what is counted for each scrape: some milliseconds of work.
const maxExpiringSoon = 10_000

// Figures returns the current stats.
func (s *Server) Figures() Figures {
	p := s.pipeline
	return Figures{
		Ready: s.Ready() == nil, Age: p.States.Age(), WaitingReads: p.States.Waiters.Load(), WaitingTurns: p.Reader.Turns.Waits(),
		Watchers: s.history.Watchers.Len(), LocalReplicas: s.replicas.Streams.Len(), MemoryLimit: p.Memory.Mark(), ReadSteps: p.Reader.Steps.Load(),
		EndingSoon: p.States.Store.State().CountEndings(time.Now().Add(24*time.Hour).UnixMilli(), maxExpiringSoon), ClockAhead: p.Clock.IsAhead(),
		TypeErrors: p.Reader.TypeErrors.Total.Load(), RejectedTypeErrors: p.Reader.TypeErrors.Rejected.Load(), Held: p.States.Store.State().IsHeld(),
		StaleMappings: countStaleMappings(p.States.Store.State()),
	}
}

func countStaleMappings(state *fsm.State) (n int) {
	for _, m := range state.Mappings() {
		if m.Lag.IsStale() {
			n++
		}
	}
	return n
}
