package checker

import "time"

// checkReads compares each response with the model at its revision, however old that is.
func (c *checker) checkReads() {
	for _, call := range c.Calls {
		if call.Outcome != Done || !call.Kind.reads() {
			continue
		}
		state := c.timeline.at(call.Token.Revision)
		if call.State != nil {
			rows := *state
			clear(rows[Rows:])
			c.expect(Checks, rows == *call.State, "in %s, at revision %d, %s", call, call.Token.Revision, lazy(func() string { return rows.differences(call.State) }))
		}
		if call.Asked != 0 {
			want := state.decisions() & call.Asked
			c.expect(Checks, call.Allowed == want, "%s allows %030b at revision %d, and not %030b", call, call.Allowed, call.Token.Revision, want)
		}
	}
}

const (
	// lateness is how long access may outlast its expiry in a period without faults.
	lateness = time.Second
	// slowCalls is how many times the slowest plain call of that time comes on top, since a busy machine slows the leader as it does
	// the clients: it asks the voters for the time, notices what is due, and writes.
	slowCalls = 4
)

// checkLateExpiries looks for access that consistent reads see after its expiry, in periods without faults.
func (c *checker) checkLateExpiries() {
	for _, calm := range c.Calm {
		var reads []*Call
		var slowest time.Duration
		for _, call := range c.Calls {
			if plain := call.Kind != Import && !call.Everywhere && call.Retried == nil; plain && call.End >= calm.From-2*lateness && call.Begin <= calm.To {
				slowest = max(slowest, call.End-call.Begin)
			}
			if call.Begin >= calm.From && call.End <= calm.To && call.Outcome == Done && call.Mode == FullyConsistent {
				reads = append(reads, call)
			}
		}
		if lateness+slowCalls*slowest >= calm.To-calm.From {
			c.TooBusy++
		}
		for _, read := range reads {
			place := c.timeline.index(read.Token.Revision)
			for f, until := range c.timeline[place].state {
				if until == Absent || until == ForEver {
					continue
				}
				late := read.Begin - max(until.Time().Sub(c.Began), calm.From, c.heldSince(place, Fact(f)))
				c.LatestEnd = max(c.LatestEnd, late)
				c.expect(Ends, late <= lateness+slowCalls*slowest, "%s was %s, and %s sees it %s later, while the slowest call took %s",
					Fact(f), until, read, late, slowest)
			}
		}
	}
}

// heldSince returns when clients first saw a fact as it is at a position of the timeline. It may have been granted after its expiry.
func (c *checker) heldSince(place int, f Fact) time.Duration {
	for c.timeline[place-1].state[f] == c.timeline[place].state[f] {
		place--
	}
	at, _ := c.seen.reached(c.timeline[place].revision)
	return at
}
