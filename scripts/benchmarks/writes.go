package main

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/remit-io/remit/scripts/framework/harness"
)

// A system is remit or etcd.
type system struct {
	name  string
	start func(ctx context.Context, voters int) (*cluster, error)
	write func(ctx context.Context, n *harness.Node, caller, i int) error
}

// systems returns etcd, and then each build of remit.
func (s settings) systems() []system {
	all := []system{{"etcd", s.startEtcd, put}}
	for _, binary := range s.binaries() {
		all = append(all, system{
			name: binary,
			start: func(ctx context.Context, voters int) (*cluster, error) {
				return s.startCluster(ctx, layout{binary: binary, voters: voters})
			},
			write: func(ctx context.Context, n *harness.Node, caller, i int) error {
				_, err := grant(ctx, n, caller, i)
				return err
			},
		})
	}
	return all
}

// measureWrites compares grants in remit with puts in etcd, and grants through a follower with those to the leader.
func measureWrites(ctx context.Context, s settings) error {
	var all []*row
	for _, voters := range []int{1, 3} {
		var leaders, followers []*row
		for i, one := range s.systems() {
			name := fmt.Sprintf("%s, cluster of %d", one.name, voters)
			leaders = append(leaders, s.writeRow(name, one, voters, func(c *cluster) *harness.Node { return c.leader }))
			if voters > 1 && i > 0 {
				follower := s.writeRow(name+", through a follower", one, voters, (*cluster).follower)
				follower.baseline, followers = leaders[i], append(followers, follower)
			}
		}
		all = append(append(all, comparedWithFirst(leaders)...), followers...)
	}
	return compare(ctx, 0, s.rounds, all)
}

// writeRow starts a new cluster in each round, so that it is alone on the machine.
func (s settings) writeRow(name string, one system, voters int, through func(*cluster) *harness.Node) *row {
	return &row{name: name, measure: func(ctx context.Context) (rates metrics, err error) {
		c, err := one.start(ctx, voters)
		if err != nil {
			return nil, err
		}
		defer c.stop()
		n := through(c)
		write := func(ctx context.Context, caller, _ int) error { return one.write(ctx, n, caller, newNumber()) }
		for _, writers := range []int{1, 64, 256} {
			var result harness.Result
			for _, during := range []time.Duration{s.slice / 4, s.slice} { // the first is a warm-up
				if result, err = (harness.Load{Callers: writers, During: during}).Run(ctx, write); err != nil {
					return nil, err
				}
			}
			rates = append(rates, metric{fmt.Sprint("writes/s, ", writers, " at a time"), result.Rate})
		}
		return rates, nil
	}}
}

// measureIdle compares the CPU usage of three nodes without clients.
func measureIdle(ctx context.Context, s settings) error {
	var rows []*row
	for _, one := range s.systems() {
		c, err := one.start(ctx, 3)
		if err != nil {
			return err
		}
		defer c.stop()
		rows = append(rows, &row{name: one.name, measure: func(ctx context.Context) (metrics, error) {
			before, started := c.cpu(), time.Now()
			err := harness.Sleep(ctx, 10*s.slice)
			return metrics{{"% of a core", 100 * (c.cpu() - before).Seconds() / time.Since(started).Seconds()}}, err
		}})
	}
	return compare(ctx, 1, max(s.rounds/3, 1), rows)
}

// measureForwarding compares builds on clusters that keep running, so that rounds can be short.
func measureForwarding(ctx context.Context, s settings) error {
	var rows []*row
	for _, binary := range slices.Backward(s.binaries()) {
		c, err := s.startCluster(ctx, layout{binary: binary, voters: 3, flags: withoutSnapshots})
		if err != nil {
			return err
		}
		defer c.stop()
		follower := c.follower()
		rows = append(rows, &row{name: binary, measure: func(ctx context.Context) (times metrics, err error) {
			for _, writers := range []int{1, 64, 256} {
				result, err := harness.Load{Callers: writers, During: s.slice / 8}.Run(ctx, func(ctx context.Context, caller, _ int) error {
					_, err := grant(ctx, follower, caller, newNumber())
					return err
				})
				if err != nil {
					return nil, err
				}
				times = append(times, metric{fmt.Sprint("µs per write, ", writers, " at a time"), 1e6 / result.Rate})
			}
			return times, nil
		}})
	}
	return compare(ctx, 1, 3*s.rounds, comparedWithFirst(rows))
}
