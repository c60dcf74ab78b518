package main

import (
	"context"
	"slices"
	"time"

	clusterv1 "github.com/remit-io/remit/proto/cluster/v1"
	"github.com/remit-io/remit/scripts/framework/harness"
	"github.com/remit-io/remit/scripts/framework/workload"
	"github.com/remit-io/remit/scripts/tests/simulation/network"
)

// faults does harm to a world.
type faults struct {
	*world
	clients *workload.Workload
	// A cluster survives the loss of a data folder only while it has three voters. So a schedule has one such loss, or
	// takes voters away, but not both.
	wiped, shrunk bool
}

// kinds are the faults. Each is given a node that runs.
var kinds = []func(*faults, *machine){
	(*faults).isolate, (*faults).split, (*faults).cutOneWay, (*faults).cutLink, (*faults).cutAtRandom, (*faults).spoil,
	(*faults).breakConnections, (*faults).loseAnswers, (*faults).holdMessages,
	(*faults).stop, (*faults).kill, (*faults).powerOff, (*faults).restart, (*faults).powerOffAll, (*faults).wipe,
	(*faults).handOver, (*faults).cutHandover, (*faults).leave, (*faults).remove, (*faults).demote,
}

// run does harm for a time, in rounds of a few faults that follow each other closely. Then it mends all.
func (f *faults) run(length time.Duration) {
	// With a few kinds in a schedule, the same ones meet again and again. With all of them, most would only keep the
	// cluster from doing anything.
	var chosen []func(*faults, *machine)
	for _, i := range f.random.Perm(len(kinds))[:2+f.random.IntN(4)] {
		chosen = append(chosen, kinds[i])
	}
	if f.nextSpare() != nil {
		chosen = append(chosen, (*faults).join, (*faults).join)
	}
	for began := time.Now(); time.Since(began) < length; {
		time.Sleep(f.upTo(time.Second))
		for range 1 + f.random.IntN(3) {
			kind := oneOf(f.random, chosen...)
			if victim := f.victim(); victim != nil {
				kind(f, victim)
			}
			time.Sleep(f.upTo(oneOf(f.random, 10*f.latency, 500*time.Millisecond)))
		}
		time.Sleep(f.upTo(oneOf(f.random, 500*time.Millisecond, 4*time.Second))) // an election takes one to three seconds
		if f.random.IntN(4) > 0 {
			f.mend()
		}
	}
	f.mend()
}

// victim draws a running node, every other time the leader.
func (f *faults) victim() *machine {
	if f.random.IntN(2) == 0 {
		if leader := f.leader(); leader != nil {
			return leader
		}
	}
	if running := f.runningMachines(); len(running) > 0 {
		return oneOf(f.random, running...)
	}
	return nil
}

func (f *faults) mend() {
	f.say("the network heals")
	f.network.Heal()
	f.startAll()
}

func (f *faults) others(m ...*machine) []*machine {
	return slices.DeleteFunc(slices.Clone(f.machines), func(other *machine) bool { return slices.Contains(m, other) })
}

func (f *faults) cut(from, to []*machine) {
	f.say("nothing passes from %s to %s", from, to)
	for _, a := range from {
		for _, b := range to {
			f.network.Cut(a.address, b.address)
		}
	}
}

// apart cuts some nodes off from all others. Clients still reach both sides.
func (f *faults) apart(some ...*machine) {
	f.cut(some, f.others(some...))
	f.cut(f.others(some...), some)
}

func (f *faults) isolate(m *machine) { f.apart(m) }

func (f *faults) split(m *machine) { f.apart(m, oneOf(f.random, f.others(m)...)) }

func (f *faults) cutOneWay(m *machine) {
	if f.random.IntN(2) == 0 {
		f.cut([]*machine{m}, f.others(m))
	} else {
		f.cut(f.others(m), []*machine{m})
	}
}

// cutLink cuts one direction of one link.
func (f *faults) cutLink(m *machine) {
	ends, from := []*machine{m, oneOf(f.random, f.others(m)...)}, f.random.IntN(2)
	f.cut([]*machine{ends[from]}, []*machine{ends[1-from]})
}

// cutAtRandom can make any shape, such as a bridge, a ring or a star.
func (f *faults) cutAtRandom(*machine) {
	for _, m := range f.machines {
		if to := slices.DeleteFunc(f.others(m), func(*machine) bool { return f.random.IntN(4) > 0 }); len(to) > 0 {
			f.cut([]*machine{m}, to)
		}
	}
}

func (f *faults) spoil(m *machine) {
	slow, loss := f.upTo(oneOf(f.random, 50*time.Millisecond, time.Second)), oneOf(f.random, 0, 0.1, 0.4)
	f.say("the links of %s take up to %s longer, and lose %.0f %%", m, slow, 100*loss)
	for _, other := range f.others(m) {
		f.network.Spoil(m.address, other.address, slow, loss)
		f.network.Spoil(other.address, m.address, slow, loss)
	}
}

func (f *faults) breakConnections(m *machine) {
	f.say("all connections of %s break", m)
	for _, other := range f.others(m) {
		f.network.Break(m.address, other.address)
	}
	f.network.Break(m.address, clientsAddress)
}

// loseAnswers lets a node do what clients ask, and keeps them from hearing of it.
func (f *faults) loseAnswers(m *machine) {
	f.say("nothing passes from %s to the clients", m)
	f.network.Cut(m.address, clientsAddress)
}

func (f *faults) stop(m *machine) {
	f.say("%s is stopped", m)
	m.stop()
}

func (f *faults) kill(m *machine) {
	f.say("%s is killed", m)
	m.crash((*network.Process).Kill)
}

func (f *faults) powerOff(m *machine) {
	f.say("%s loses power", m)
	m.crash((*network.Process).PowerOff)
}

// restart brings a node back while its last election or commit is still under way.
func (f *faults) restart(m *machine) {
	f.kill(m)
	m.start()
}

func (f *faults) powerOffAll(*machine) {
	for _, m := range f.runningMachines() {
		f.powerOff(m)
	}
}

func (f *faults) wipe(m *machine) {
	if f.wiped || f.shrunk {
		return
	}
	f.wiped = true
	f.kill(m)
	f.say("%s loses its data", m)
	m.newFolder()
	m.config.Expect, m.config.JoinKey = 0, rootKey
}

func (f *faults) handOver(m *machine) {
	f.order(m, "hand over", func(ctx context.Context, c clusterv1.ClusterServiceClient) error {
		_, err := c.TransferLeadership(ctx, &clusterv1.TransferLeadershipRequest{})
		return err
	})
}

// cutHandover makes a leader deaf in the middle of a handover. For a moment two nodes may then believe that they lead.
func (f *faults) cutHandover(*machine) {
	if m := f.leader(); m != nil {
		f.handOver(m)
		time.Sleep(4*f.latency + f.upTo(4*f.latency)) // about when its successor hears of it
		f.cut(f.others(m), []*machine{m})
	}
}

func (f *faults) join(*machine) {
	if m := f.nextSpare(); m != nil {
		f.say("%s is to join; as a replica: %t", m, m.config.Replica)
		m.spare = false
		m.start()
	}
}

func (f *faults) nextSpare() *machine {
	if i := slices.IndexFunc(f.machines, func(m *machine) bool { return m.spare }); i >= 0 {
		return f.machines[i]
	}
	return nil
}

// shrink gives an order that may take a voter away.
func (f *faults) shrink(what string, call func(context.Context, clusterv1.ClusterServiceClient) error) {
	if running := f.runningMachines(); !f.wiped && len(running) > 0 {
		f.shrunk = true
		f.order(oneOf(f.random, running...), what, call)
	}
}

func (f *faults) leave(m *machine) {
	f.clients.Removing(m.name) // if it is not reached
	f.shrink("let "+m.name+" leave", func(ctx context.Context, c clusterv1.ClusterServiceClient) error {
		return harness.Drain(c.Leave(ctx, &clusterv1.LeaveRequest{Node: m.name}))
	})
}

// remove takes out a node that goes on running.
func (f *faults) remove(m *machine) {
	f.clients.Removing(m.name)
	f.shrink("remove "+m.name, func(ctx context.Context, c clusterv1.ClusterServiceClient) error {
		_, err := c.RemoveMember(ctx, &clusterv1.RemoveMemberRequest{Node: m.name})
		return err
	})
}

// demote takes a node's vote, and gives it back a moment later.
func (f *faults) demote(m *machine) {
	pause := f.upTo(2 * time.Second)
	f.shrink("demote and promote "+m.name, func(ctx context.Context, c clusterv1.ClusterServiceClient) error {
		if _, err := c.Demote(ctx, &clusterv1.DemoteRequest{Node: m.name}); err != nil {
			return err
		}
		time.Sleep(pause)
		_, err := c.Promote(ctx, &clusterv1.PromoteRequest{Node: m.name})
		return err
	})
}
