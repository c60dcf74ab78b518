package main

import "time"

// electionTime is about how long an election takes at most, if nothing disturbs it.
const electionTime = 2500 * time.Millisecond

// disturbElections causes one election after the other, and strikes a node just as it takes a step in it. It mends all after each.
func (f *faults) disturbElections(rounds int) {
	for range rounds {
		leader := f.leader()
		if leader == nil {
			leader = f.await(wins, electionTime, f.machines...)
			time.Sleep(f.upTo(20 * f.latency))
		}
		if leader != nil {
			oneOf(f.random, (*faults).handOver, (*faults).handOver, (*faults).restart, (*faults).isolate)(f, leader)
		}
		// A campaign has the most steps ahead of it.
		step := oneOf(f.random, campaigns, campaigns, oneOf(f.random, votes, wins, changesTerm))
		if m := f.await(step, electionTime, f.machines...); m != nil {
			f.mend() // the old leader takes part again
			f.strike(m)
		}
		time.Sleep(f.upTo(300 * time.Millisecond))
		f.mend()
	}
}

// strike harms a node until the election has moved on.
func (f *faults) strike(m *machine) {
	if f.random.IntN(3) > 0 {
		f.holdUntilNextTerm(m)
		return
	}
	oneOf(f.random, (*faults).holdMessages, (*faults).holdMessages, (*faults).cutOneWay, (*faults).cutLink, (*faults).restart)(f, m)
	f.await(wins, electionTime, f.machines...)
}
