package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"time"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	"go.etcd.io/bbolt"

	"github.com/remit-io/remit/scripts/framework/freeport"
	"github.com/remit-io/remit/scripts/framework/harness"
)

// A contender is a system that replicates writes.
type contender struct {
	name   string
	voters int
	// against is the name of the one with as many voters that it is compared with.
	against string
	open    opener
	rates   map[int][]float64 // by the number of writers, and by round
}

// An opener starts a system, with its data in a folder of its own, and returns how to write.
type opener func(ctx context.Context, s settings, dir string, voters int) (write harness.Call, end func(), err error)

// writers are how many write at a time.
var writers = []int{1, 64, 256}

// measureBeside compares the writes of remit with those of etcd, and with Raft and its log alone. They
// take turns, and each is alone on the machine.
func measureBeside(ctx context.Context, s settings) error {
	var all []*contender
	for _, voters := range []int{1, 3} {
		all = append(all, &contender{name: "etcd", voters: voters, against: "etcd", open: openEtcd})
		for _, program := range s.programs() {
			all = append(all, &contender{name: program.remit, voters: voters, against: "etcd", open: openRemit(program, false)})
			if voters > 1 {
				all = append(all, &contender{name: program.remit + ", through a follower", voters: voters, against: program.remit, open: openRemit(program, true)})
			}
		}
		all = append(all, &contender{name: "Raft behind gRPC", voters: voters, against: "etcd", open: openServedRaft})
	}
	all = append(all, &contender{name: "Raft alone", voters: 1, against: "etcd", open: openRaft})
	order := slices.Clone(all)
	for round := range s.rounds {
		progress("writes beside etcd, round %d of %d", round+1, s.rounds)
		for _, one := range order {
			if err := one.measure(ctx, s, filepath.Join(s.dir, fmt.Sprint(filepath.Base(one.name), one.voters, "-", round))); err != nil {
				return fmt.Errorf("%s with %d nodes: %w", one.name, one.voters, err)
			}
		}
		slices.Reverse(order)
	}
	reportBeside(s, all)
	return nil
}

// measure lets one system write with each number of writers.
func (c *contender) measure(ctx context.Context, s settings, dir string) error {
	write, end, err := c.open(ctx, s, dir, c.voters)
	if err != nil {
		return err
	}
	defer end()
	if c.rates == nil {
		c.rates = map[int][]float64{}
	}
	for n, callers := range writers {
		rate, err := writeRate(ctx, callers, s.slice, from(n*1_000_000, write))
		if err != nil {
			return err
		}
		c.rates[callers] = append(c.rates[callers], rate)
	}
	return nil
}

// writeRate warms a system up, and returns its writes per second.
func writeRate(ctx context.Context, callers int, during time.Duration, write harness.Call) (float64, error) {
	if _, err := (harness.Load{Callers: callers, During: during / 4}).Run(ctx, write); err != nil {
		return 0, err
	}
	result, err := harness.Load{Callers: callers, During: during}.Run(ctx, from(500_000, write))
	return result.Rate, err
}

func reportBeside(s settings, all []*contender) {
	fmt.Printf("Grants a second in remit, and puts a second in etcd. Beside them stands Raft with its log and no state, behind a gRPC server and without one. Medians of %d rounds of %s. Ratios are by round: their median, and in brackets within what half of the rounds lay. Wanted with 64 and 256 writers: 0.95 of etcd, and through a follower 0.85 of the leader.\n\n", s.rounds, s.slice)
	var rows [][]string
	for _, one := range all {
		against := all[slices.IndexFunc(all, func(c *contender) bool { return c.name == one.against && c.voters == one.voters })]
		for _, callers := range writers {
			rows = append(rows, []string{one.name, fmt.Sprint(one.voters), fmt.Sprint(callers),
				fmt.Sprintf("%.0f", median(one.rates[callers])), ratio(one.rates[callers], against.rates[callers]), one.against})
		}
	}
	table([]string{"system", "nodes", "writers", "writes/s", "ratio", "to"}, rows)
}

// openRemit forms a cluster of a program, and writes grants to its leader or to a follower.
func openRemit(program settings, toFollower bool) opener {
	return func(ctx context.Context, _ settings, _ string, voters int) (harness.Call, func(), error) {
		c, err := formCluster(ctx, program, fleet{voters: voters})
		if err != nil {
			return nil, nil, err
		}
		if toFollower {
			return c.follower().grant, c.end, nil
		}
		return c.leader.grant, c.end, nil
	}
}

// openServedRaft runs the same as openRaft behind a gRPC server, each node in a process of its own.
func openServedRaft(ctx context.Context, _ settings, dir string, voters int) (harness.Call, func(), error) {
	addresses, err := freeAddresses(voters)
	if err != nil {
		return nil, nil, err
	}
	var nodes harness.Cluster[*node]
	for i, address := range addresses {
		flags := []string{"-raft", filepath.Join(dir, fmt.Sprint(i)), address}
		if i == voters-1 { // the others wait for it
			flags = append(flags, addresses...)
		}
		n, err := startEcho(ctx, "no key", nil, flags...)
		if err != nil {
			nodes.Kill()
			return nil, nil, err
		}
		nodes = append(nodes, n)
	}
	return nodes[voters-1].grant, nodes.Kill, nil
}

func freeAddresses(count int) (addresses []string, err error) {
	first, err := freeport.Take(count)
	for port := first; port < first+count; port++ {
		addresses = append(addresses, fmt.Sprint("127.0.0.1:", port))
	}
	return addresses, err
}

// openRaft runs Raft in this process, alone.
func openRaft(_ context.Context, _ settings, dir string, _ int) (harness.Call, func(), error) {
	address, err := freeport.Addr()
	if err != nil {
		return nil, nil, err
	}
	return runRaft(dir, address, address)
}

// runRaft runs a node of Raft, with the log and the settings of remit, and a state machine that does nothing. If it is told the voters,
// it begins the cluster, and leads.
func runRaft(dir, address string, voters ...string) (harness.Call, func(), error) {
	snapshots, err := raft.NewFileSnapshotStore(dir, 1, io.Discard)
	if err != nil {
		return nil, nil, err
	}
	bolt, err := raftboltdb.New(raftboltdb.Options{
		Path: filepath.Join(dir, "raft.db"), BoltOptions: &bbolt.Options{NoFreelistSync: true, FreelistType: bbolt.FreelistMapType},
	})
	if err != nil {
		return nil, nil, err
	}
	log, err := raft.NewLogCache(1024, bolt)
	if err != nil {
		return nil, nil, err
	}
	cfg := raft.DefaultConfig()
	cfg.LocalID, cfg.LogOutput = raft.ServerID(address), io.Discard
	cfg.BatchApplyCh, cfg.MaxAppendEntries = true, 256
	var servers []raft.Server
	for _, voter := range voters {
		servers = append(servers, raft.Server{ID: raft.ServerID(voter), Address: raft.ServerAddress(voter)})
	}
	transport, err := raft.NewTCPTransport(address, nil, 3, 10*time.Second, io.Discard)
	if err == nil && len(servers) > 0 {
		err = raft.BootstrapCluster(cfg, log, bolt, snapshots, transport, raft.Configuration{Servers: servers})
	}
	var node *raft.Raft
	if err == nil {
		node, err = raft.NewRaft(cfg, nothing{}, log, bolt, snapshots, transport)
	}
	if err != nil {
		return nil, nil, errors.Join(err, bolt.Close())
	}
	if len(servers) > 0 {
		<-node.LeaderCh()
	}
	command := make([]byte, 590) // as long as a grant
	return func(context.Context, int, int) error { return node.Apply(command, time.Minute).Error() },
		func() {
			_ = node.Shutdown().Error()
			_ = transport.Close()
			_ = bolt.Close()
		}, nil
}

// nothing is a state machine without a state.
type nothing struct{}

func (nothing) Apply(*raft.Log) any                  { return nil }
func (nothing) Snapshot() (raft.FSMSnapshot, error)  { return nothing{}, nil }
func (nothing) Restore(r io.ReadCloser) error        { return r.Close() }
func (nothing) Persist(sink raft.SnapshotSink) error { return sink.Close() }
func (nothing) Release()                             {}
