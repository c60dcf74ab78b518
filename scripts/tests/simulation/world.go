package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"

	"github.com/remit-io/remit/scripts/framework/harness"
	"github.com/remit-io/remit/scripts/framework/workload"
	"github.com/remit-io/remit/scripts/tests/simulation/network"
	"github.com/remit-io/remit/server/node"
)

const rootKey = "the-root-key-of-a-simulated-cluster"

var operatorAddress, clientsAddress = netip.MustParseAddr("10.0.1.1"), netip.MustParseAddr("10.0.1.2")

// A world is the machines of one schedule, and the network between them. It needs no lock: in a worker, a
// goroutine runs alone until it waits.
type world struct {
	*diary
	random   *rand.Rand // draws the settings and the faults
	latency  time.Duration
	network  *network.Network
	operator *network.Process
	settings node.Config // that all nodes have
	machines []*machine

	invariants *invariants
	waiter     *waiter // nil if no fault waits for an event
}

// newWorld draws the settings of a cluster, and its machines.
func newWorld(seed uint64, d *diary) *world {
	w := &world{diary: d, random: rand.New(rand.NewPCG(seed, 0)), invariants: newInvariants()}
	w.latency = oneOf(w.random, 200*time.Microsecond, 2*time.Millisecond, 10*time.Millisecond)
	w.network = network.New(seed, w.latency)
	w.operator = w.network.Start(operatorAddress)
	w.settings = node.Config{
		Insecure: true, RootKey: rootKey, BootstrapProject: workload.Project, NoRateLimits: true,
		StalenessBound:    oneOf(w.random, 2*time.Second, 10*time.Second),
		SnapshotThreshold: oneOf[uint64](w.random, 4, 16, 1000), SnapshotInterval: 500 * time.Millisecond,
		TrailingLogs: oneOf[uint64](w.random, 1, 8, 1000),
		MinFreeDisk:  1, // how full the real disk is must not count
	}
	voters := oneOf(w.random, 3, 3, 3, 4, 5)
	for i := range voters {
		w.settings.Seeds = append(w.settings.Seeds, netip.AddrPortFrom(nodeAddress(i), gossipPort).String())
	}
	w.say("%d voters, latency %s, staleness bound %s, a snapshot after %d entries, %d stay", voters, w.latency,
		w.settings.StalenessBound, w.settings.SnapshotThreshold, w.settings.TrailingLogs)
	for range voters {
		w.addMachine().config.Expect = voters
	}
	for range oneOf(w.random, 0, 0, 0, 0, 1, 2) {
		m := w.addMachine()
		m.spare, m.config.JoinKey, m.config.Replica = true, rootKey, w.random.IntN(3) == 0
	}
	return w
}

func nodeAddress(i int) netip.Addr { return netip.AddrFrom4([4]byte{10, 0, 0, byte(i + 1)}) }

func (w *world) addMachine() *machine {
	i := len(w.machines)
	m := &machine{world: w, name: fmt.Sprintf("n%d", i+1), address: nodeAddress(i), config: w.settings}
	c := &m.config
	c.NodeName, c.HTTPAddr, c.GRPCAddr, c.RaftAddr, c.GossipAddr = m.name, m.at(httpPort), m.at(grpcPort), m.at(raftPort), m.at(gossipPort)
	m.newFolder()
	m.operator = connect(w.operator, c.GRPCAddr)
	w.machines = append(w.machines, m)
	return m
}

func (w *world) startAll() {
	for _, m := range w.machines {
		m.start()
	}
}

// awaitReady waits until all nodes that run have answered for the first time.
func (w *world) awaitReady(ctx context.Context) error {
	for _, m := range w.runningMachines() {
		select {
		case <-m.running.ready:
		case <-ctx.Done():
			return fmt.Errorf("%s is not ready", m)
		}
	}
	return nil
}

// runningMachines are those whose nodes run, and have not left.
func (w *world) runningMachines() (running []*machine) {
	for _, m := range w.machines {
		if m.running != nil && !m.hasLeft() {
			running = append(running, m)
		}
	}
	return running
}

// connect returns a connection to a node, which is opened at the first call, and soon again after it breaks.
func connect(from *network.Process, address string) *grpc.ClientConn {
	conn, err := harness.Dial("passthrough:///"+address, nil,
		grpc.WithContextDialer(func(ctx context.Context, address string) (net.Conn, error) { return from.Dial(ctx, address, 0) }),
		grpc.WithConnectParams(grpc.ConnectParams{
			Backoff: backoff.Config{BaseDelay: 200 * time.Millisecond, MaxDelay: 200 * time.Millisecond}, MinConnectTimeout: time.Second,
		}))
	if err != nil {
		panic(err) // only options can be wrong
	}
	return conn
}

func oneOf[T any](random *rand.Rand, choices ...T) T { return choices[random.IntN(len(choices))] }

// upTo draws a time below a limit.
func (w *world) upTo(limit time.Duration) time.Duration {
	return time.Duration(w.random.Int64N(int64(limit)))
}
