package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/remit-io/remit/clients/remit"
	"github.com/remit-io/remit/scripts/framework/harness"
)

const replicaKey = "REMIT_REPLICA_KEY=the-replica-key-of-the-benchmarks"

// addReplicas starts replicas at once, and waits until they are ready. The flags make them join.
func (s settings) addReplicas(ctx context.Context, c *cluster, count int, flags ...string) error {
	for range count {
		n, err := c.add(s.remit, s.dir, c.leader.Key, replicaKey, "GOMAXPROCS=1")
		if err != nil {
			return err
		}
		n.Seeds, n.Flags = c.leader.Seeds, slices.Concat(flags, withoutSnapshots, []string{"--log-level", "error"})
	}
	return c.nodes.Start(ctx)
}

// capCPU limits a process to a tenth of a core with a cgroup of its own, which needs root. Call remove after the process has ended.
func capCPU(pid int) (remove func(), err error) {
	// A tenth of every 20 ms. With the default of 100 ms, calls would have to queue for so long that the SDK fails over.
	root, settings := "/sys/fs/cgroup", map[string]string{"cpu.max": "2000 20000"}
	if _, err := os.Stat(root + "/cpu/cpu.cfs_quota_us"); err == nil { // version 1
		root, settings = root+"/cpu", map[string]string{"cpu.cfs_quota_us": "2000", "cpu.cfs_period_us": "20000"}
	}
	dir, err := os.MkdirTemp(root, "remit-measure-")
	if err != nil {
		return func() {}, fmt.Errorf("limiting the CPU needs root and Linux: %w", err)
	}
	settings["cgroup.procs"] = strconv.Itoa(pid)
	for name, value := range settings {
		err = cmp.Or(err, os.WriteFile(filepath.Join(dir, name), []byte(value), 0))
	}
	return func() { _ = os.Remove(dir) }, err
}

// measureScaling has the Go SDK spread batches of checks over more and more replicas.
func measureScaling(ctx context.Context, s settings) error {
	const most, batch = 8, 250
	c, _, err := s.startLoaded(ctx, s.remit, replicaKey)
	if err != nil {
		return err
	}
	defer c.stop()
	if err := s.addReplicas(ctx, c, most, "--disposable"); err != nil {
		return err
	}
	batches := make([][]remit.Question, s.grants/batch)
	for i := range len(batches) * batch {
		principal, uri := roleGrant(i)
		batches[i%len(batches)] = append(batches[i%len(batches)], remit.Question{Subject: remit.Principal(principal), Permission: permission, Resource: uri + "/document"})
	}
	var rows []*row
	for i, n := range c.nodes[1:] {
		// A new heap is slow until its pages are mapped, and one slow replica holds back a client that takes turns.
		if _, err := checkOn(ctx, c.nodes[i+1:i+2], batches, s.slice*3/2); err != nil {
			return err
		}
		remove, err := capCPU(n.Cmd.Process.Pid)
		defer func() { n.Kill(); remove() }()
		if err != nil {
			return err
		}
		serving := &cluster{nodes: c.nodes[1 : i+2]}
		rows = append(rows, &row{name: fmt.Sprint("replicas: ", i+1), measure: func(ctx context.Context) (metrics, error) {
			leader, replicas, started := c.leader.CPU(), serving.cpu(), time.Now()
			rate, err := checkOn(ctx, serving.nodes, batches, s.slice)
			percent := func(used time.Duration) float64 { return 100 * used.Seconds() / time.Since(started).Seconds() }
			return metrics{{"checks/s", rate}, {"replicas, % of a core", percent(serving.cpu() - replicas)}, {"leader", percent(c.leader.CPU() - leader)}}, err
		}})
	}
	return compare(ctx, 0, s.rounds, comparedWithFirst(rows))
}

// checkOn returns the checks per second of one SDK client that knows these nodes.
func checkOn(ctx context.Context, nodes []*harness.Node, batches [][]remit.Question, during time.Duration) (float64, error) {
	const callersEach = 5
	config := remit.Config{Key: nodes[0].Key, Project: project}
	for _, n := range nodes {
		config.Addresses = append(config.Addresses, n.GRPC)
	}
	client, err := remit.New(config)
	if err != nil {
		return 0, err
	}
	defer client.Close()
	result, err := harness.Load{Callers: callersEach * len(nodes), During: during}.Run(ctx, func(ctx context.Context, caller, i int) error {
		allowed, err := client.CheckMany(ctx, batches[(caller+i)%len(batches)])
		if slices.Contains(allowed, false) {
			return errors.New("a check was denied")
		}
		return err
	})
	return result.Rate * float64(len(batches[0])), err
}

// measureFanOut measures the leader's CPU time for writes that are too far apart to share a request. Permanent replicas are the baseline.
func measureFanOut(ctx context.Context, s settings) error {
	var rows []*row
	for _, count := range []int{1, 8, 32} {
		rows = append(rows, comparedWithFirst([]*row{s.fanOutRow(count, "--replica"), s.fanOutRow(count, "--disposable")})...)
	}
	return compare(ctx, 0, max(s.rounds/3, 1), rows)
}

func (s settings) fanOutRow(count int, kind string) *row {
	return &row{name: fmt.Sprint(count, " with ", kind), measure: func(ctx context.Context) (metrics, error) {
		c, err := s.startCluster(ctx, layout{env: []string{replicaKey}})
		if err != nil {
			return nil, err
		}
		defer c.stop()
		flags := []string{kind}
		if kind == "--replica" {
			flags = append(flags, "--join-key", c.leader.Key)
		}
		if err := cmp.Or(s.addReplicas(ctx, c, count, flags...), harness.Sleep(ctx, s.slice/2)); err != nil {
			return nil, err
		}
		before := c.leader.CPU()
		_ = harness.Sleep(ctx, s.slice) // the load reports it
		idle := (c.leader.CPU() - before).Seconds() / s.slice.Seconds()

		var delays harness.Latencies
		tick := time.Tick(time.Second / 20)
		before, started, replica := c.leader.CPU(), time.Now(), c.nodes[count]
		_, err = harness.Load{During: 2 * s.slice}.Run(ctx, func(ctx context.Context, caller, i int) error {
			<-tick
			sent := time.Now()
			if _, err := grant(ctx, c.leader, caller, i); err != nil {
				return err
			}
			defer func() { delays = append(delays, time.Since(sent)) }()
			principal, uri := granted(caller, i)
			return harness.Retry(ctx, harness.Timeout, 2*time.Millisecond, "the replica lacks a write", func() error { return replica.Check(ctx, replica.CheckRequest(principal, uri)) })
		})
		return metrics{
			{"idle, % of a core", 100 * idle}, {"with writes", 100 * (c.leader.CPU() - before).Seconds() / time.Since(started).Seconds()},
			{"writes/s", float64(len(delays)) / time.Since(started).Seconds()},
			{"ms until a replica has it", milliseconds(delays.Sorted().At(0.5))},
		}, err
	}}
}
