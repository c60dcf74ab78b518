package main

import (
	"net/netip"

	"github.com/remit-io/remit/scripts/tests/simulation/network"
)

// holdUntilNextTerm lets only one kind of Raft's requests reach a node. The other messages arrive just after its term has changed.
func (f *faults) holdUntilNextTerm(m *machine) {
	// Each kind takes its own path through Raft. Heartbeats are favored, since other faults rarely let one come first.
	passing := oneOf(f.random, voteRequests, appends, heartbeats, heartbeats)
	f.say("Raft's messages to %s are held back, except %s", m, passing)
	f.hold(f.others(m), []*machine{m}, func(kind messageKind) bool { return kind != passing && kind != otherMessages })
	f.await(changesTerm, electionTime, m)
	shuffled := f.random.IntN(3) == 0
	f.say("%d held messages arrive; shuffled: %t", f.network.Release(shuffled), shuffled)
}

// holdMessages holds back a kind or a share of the messages to or from a node, until the network heals.
func (f *faults) holdMessages(m *machine) {
	from, to := []*machine{m}, f.others(m)
	if f.random.IntN(2) == 0 {
		from, to = to, from
	}
	if f.random.IntN(2) == 0 {
		share := oneOf(f.random, 0.05, 0.3, 0.7)
		f.say("%.0f %% of the messages from %s to %s are held back", 100*share, from, to)
		f.hold(from, to, func(messageKind) bool { return f.random.Float64() < share })
	} else {
		held := oneOf(f.random, voteRequests, voteResponses, appends, heartbeats, acks, otherMessages)
		f.say("%s from %s to %s are held back", held, from, to)
		f.hold(from, to, func(kind messageKind) bool { return kind == held })
	}
}

func (f *faults) hold(from, to []*machine, pick func(messageKind) bool) {
	links := map[[2]netip.Addr]bool{}
	for _, a := range from {
		for _, b := range to {
			links[[2]netip.Addr{a.address, b.address}] = true
		}
	}
	f.network.Hold(func(m network.Message) bool { return links[[2]netip.Addr{m.From, m.To}] && pick(kindOf(m.Data)) })
}
