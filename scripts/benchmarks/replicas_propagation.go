package main

import (
	"context"
	"fmt"
	"time"

	"github.com/remit-io/remit/clients/remit"
	"github.com/remit-io/remit/scripts/framework/harness"
)

const (
	followingReplicas = 200
	writeInterval     = 10 * time.Millisecond
	// timedEvery keeps the goroutines that wait for a write from taking much CPU time away from the replicas.
	timedEvery = 4
)

// measurePropagation times how long after its acknowledgement a write has reached 99% of the replicas. One replica is the baseline.
func measurePropagation(ctx context.Context, s settings) error {
	c, err := s.startCluster(ctx, layout{voters: 3})
	if err != nil {
		return err
	}
	defer c.stop()
	var (
		replicas []*remit.Client
		rows     []*row
	)
	defer func() {
		for _, r := range replicas {
			_ = r.Close() // it has no used grants to report
		}
	}()
	writes := max(int(5*s.slice/writeInterval), 1)
	for _, count := range []int{1, followingReplicas} {
		progress("writes with %d local replicas", count)
		for len(replicas) < count {
			r, err := c.loadReplica(ctx)
			if err != nil {
				return err
			}
			replicas = append(replicas, r)
		}
		delays, err := c.propagate(ctx, replicas, writes)
		if err != nil {
			return err
		}
		measured := metrics{{"median, ms", milliseconds(delays.At(0.5))}, {"p99, ms", milliseconds(delays.At(0.99))}}
		rows = append(rows, &row{name: fmt.Sprint(count, " replicas"), rounds: []metrics{measured}})
	}
	fmt.Printf("Three nodes, and a write every %s. The time from its acknowledgement until 99%% of the replicas have it.\n\n", writeInterval)
	printTable(rows)
	return nil
}

// propagate writes on a fixed schedule, however long earlier writes take, and returns the sorted delays.
func (c *cluster) propagate(ctx context.Context, replicas []*remit.Client, writes int) (harness.Latencies, error) {
	delays, started := make(harness.Latencies, (writes+timedEvery-1)/timedEvery), time.Now()
	err := harness.Each(ctx, writes, writes, func(ctx context.Context, i int) error {
		if err := harness.Sleep(ctx, time.Duration(i)*writeInterval-time.Since(started)); err != nil {
			return err
		}
		ctx, cancel := context.WithTimeout(ctx, replicaPatience)
		defer cancel()
		token, err := grant(ctx, c.leader, len(replicas), i)
		if err != nil || i%timedEvery != 0 {
			return err
		}
		acknowledged, arrivals := time.Now(), make(harness.Latencies, len(replicas))
		err = harness.Each(ctx, len(replicas), len(replicas), func(ctx context.Context, r int) error {
			err := replicas[r].WaitForReplica(ctx, token)
			arrivals[r] = time.Since(acknowledged)
			return err
		})
		delays[i/timedEvery] = arrivals.Sorted().At(0.99)
		return err
	})
	return delays.Sorted(), err
}
