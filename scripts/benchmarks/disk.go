package main

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/remit-io/remit/scripts/framework/harness"
)

const (
	diskWriters = 64
	// circle is how many grants each writer makes before it takes them back: so many
	// that the state has a size, and the size an end.
	circle = 500
)

// measureDisk watches the data folders during a long run of writes, with
// snapshots as by default and with frequent ones.
func measureDisk(ctx context.Context, s settings) error {
	runs := []struct {
		name   string
		during time.Duration
		flags  []string
	}{
		{"default settings", s.disk, nil},
		{"--snapshot-threshold 1000 --snapshot-interval 1s --trailing-logs 1000", s.disk / 5,
			[]string{"--snapshot-threshold", "1000", "--snapshot-interval", "1s", "--trailing-logs", "1000"}},
	}
	fmt.Printf("%d writers at the leader of 3 voters grant and revoke, up to %d grants at a time. Sizes are the largest of the three nodes, sampled each second, since the row before.\n", diskWriters, diskWriters*circle)
	for _, run := range runs {
		progress("writing for %s", run.during)
		c, err := formCluster(ctx, s, fleet{voters: 3}, run.flags...)
		if err != nil {
			return err
		}
		rows, err := watchDisk(ctx, c, run.during, s.samples)
		c.end()
		if err != nil {
			return err
		}
		fmt.Printf("\n`%s`\n\n", run.name)
		table([]string{"after", "writes", "writes/s", "last entry", "newest snapshot at", "log file", "snapshots", "longest write", "errors"}, rows)
	}
	return nil
}

// watchDisk grants and revokes, and returns a row for each part of the run.
func watchDisk(ctx context.Context, c *cluster, during time.Duration, samples int) (rows [][]string, err error) {
	var made [diskWriters]int // by each writer, through all parts
	write := func(ctx context.Context, caller, _ int) error {
		n := made[caller] % (2 * circle)
		if made[caller]++; n < circle {
			return c.leader.grant(ctx, caller, n)
		}
		return c.leader.revoke(ctx, caller, n-circle)
	}
	started, part, writes := time.Now(), during/time.Duration(samples), 0
	for range samples {
		stop := harness.Load{Callers: diskWriters, Tolerate: transient, Backoff: retryDelay}.Start(ctx, write)
		log, snapshots, sampleErr := c.largestFiles(ctx, part)
		result, writeErr := stop()
		members, err := c.leader.Members(ctx)
		if err := cmp.Or(sampleErr, writeErr, err); err != nil {
			return nil, err
		}
		if result.Last != nil {
			progress("%d writes failed, the last with: %v", result.Failed, result.Last)
		}
		var last, snapshot uint64
		for _, m := range members {
			last, snapshot = max(last, m.GetLastIndex()), max(snapshot, m.GetSnapshotIndex())
		}
		writes += len(result.Latencies) - result.Failed
		rows = append(rows, []string{
			time.Since(started).Round(time.Second).String(), strconv.Itoa(writes), fmt.Sprintf("%.0f", result.Rate),
			strconv.FormatUint(last, 10), strconv.FormatUint(snapshot, 10), mib(log), mib(snapshots), ms(result.Max()), strconv.Itoa(result.Failed),
		})
	}
	return rows, nil
}

// largestFiles samples the nodes' disks for a while.
func (c *cluster) largestFiles(ctx context.Context, during time.Duration) (log, snapshots int64, err error) {
	for ends := time.Now().Add(during); time.Now().Before(ends); {
		if err := harness.Sleep(ctx, min(time.Second, time.Until(ends))); err != nil {
			return 0, 0, err
		}
		for _, n := range c.nodes {
			l, s, err := n.disk()
			if err != nil {
				return 0, 0, err
			}
			log, snapshots = max(log, l), max(snapshots, s)
		}
	}
	return log, snapshots, nil
}
