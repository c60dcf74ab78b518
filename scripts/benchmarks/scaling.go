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
	const most, callersEach, batch = 8, 5, 250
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
	var addresses []string
	for i, n := range c.nodes[1:] {
		remove, err := capCPU(n.Cmd.Process.Pid)
		defer func() { n.Kill(); remove() }()
		if err != nil {
			return err
		}
		addresses = append(addresses, n.GRPC)
		client, err := remit.New(remit.Config{Addresses: slices.Clone(addresses), Key: n.Key, Project: project})
		if err != nil {
			return err
		}
		defer client.Close()
		rows = append(rows, &row{name: fmt.Sprint("replicas: ", i+1), measure: func(ctx context.Context) (metrics, error) {
			before, started := c.leader.CPU(), time.Now()
			result, err := harness.Load{Callers: callersEach * (i + 1), During: s.slice}.Run(ctx, func(ctx context.Context, caller, i int) error {
				allowed, err := client.CheckMany(ctx, batches[(caller+i)%len(batches)])
				if slices.Contains(allowed, false) {
					return errors.New("a check was denied")
				}
				return err
			})
			return metrics{{"checks/s", result.Rate * batch}, {"leader, % of a core", 100 * (c.leader.CPU() - before).Seconds() / time.Since(started).Seconds()}}, err
		}})
	}
	return compare(ctx, 1, s.rounds, comparedWithFirst(rows))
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
		before, started, replica := c.leader.CPU(), time.Now(), c.nodes[count]
		_, err = harness.Load{During: 2 * s.slice, Pause: 50 * time.Millisecond}.Run(ctx, func(ctx context.Context, caller, i int) error {
			sent := time.Now()
			if _, err := grant(ctx, c.leader, caller, i); err != nil {
				return err
			}
			defer func() { delays = append(delays, time.Since(sent)) }()
			principal, uri := granted(caller, i)
			return harness.Retry(ctx, harness.Timeout, 2*time.Millisecond, "the replica lacks a write", func() error { return replica.Check(ctx, replica.CheckRequest(principal, uri)) })
		})
		used := (c.leader.CPU() - before).Seconds() - idle*time.Since(started).Seconds()
		return metrics{
			{"idle, % of a core", 100 * idle}, {"CPU ms per write", 1000 * used / float64(len(delays))},
			{"ms until a replica has it", milliseconds(delays.Sorted().At(0.5))},
		}, err
	}}
}
