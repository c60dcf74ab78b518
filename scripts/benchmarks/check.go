package main

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/scripts/framework/harness"
)

const (
	checkedGrants   = 1000
	consistentReads = 64 // at a time
)

// A checking is a way to check, and what was measured of it.
type checking struct {
	place, mode string
	*node
	consistency permissionsv1.Consistency
	token       func(ctx context.Context) (string, error) // of a write that was just acknowledged

	all harness.Latencies
	p50 []float64 // by round
}

// prepareChecks fills a cluster with grants, and returns every mode on every kind of node.
func (c *cluster) prepareChecks(ctx context.Context) (all []*checking, err error) {
	grant := func(ctx context.Context, caller, i int) (token string, err error) {
		principal, uri := granted(caller, i)
		return c.leader.Assign(ctx, principal, uri, []string{permission}, nil)
	}
	token := ""
	for i := range checkedGrants {
		if token, err = grant(ctx, 0, i); err != nil {
			return nil, err
		}
	}
	// From here on every node has them all.
	for _, n := range c.nodes {
		if err := n.check(ctx, 0, 0, permissionsv1.Consistency_AT_LEAST_AS_FRESH, token); err != nil {
			return nil, err
		}
	}
	written := 0
	fresh := func(ctx context.Context) (string, error) {
		written++
		return grant(ctx, 1, written)
	}
	for _, place := range []struct {
		name string
		*node
	}{{"leader", c.leader}, {"follower", c.follower()}, {"replica", c.nodes[3]}} {
		place.name = c.leader.Binary + ", " + place.name
		all = append(all,
			&checking{place: place.name, mode: "minimize_latency", node: place.node, consistency: permissionsv1.Consistency_MINIMIZE_LATENCY},
			&checking{place: place.name, mode: "at_least_as_fresh", node: place.node, consistency: permissionsv1.Consistency_AT_LEAST_AS_FRESH, token: fresh},
			&checking{place: place.name, mode: "fully_consistent", node: place.node, consistency: permissionsv1.Consistency_FULLY_CONSISTENT})
	}
	return all, nil
}

// measureChecks compares the latency of checks, in one cluster per program.
func measureChecks(ctx context.Context, s settings) error {
	bare, err := startEcho(ctx, harness.NewKey(), nil)
	if err != nil {
		return err
	}
	defer bare.Kill()
	all := []*checking{{place: "a bare gRPC echo", node: bare}}
	var clusters []*cluster
	for _, program := range s.programs() {
		c, err := formCluster(ctx, program, fleet{voters: 3, replicas: 1})
		if err != nil {
			return err
		}
		defer c.end()
		modes, err := c.prepareChecks(ctx)
		if err != nil {
			return err
		}
		all, clusters = append(all, modes...), append(clusters, c)
	}
	order := slices.Clone(all)
	for round := range s.rounds + 1 {
		progress("checks, round %d of %d", round, s.rounds)
		for _, k := range order {
			took, err := k.drive(ctx, s.slice/3)
			if err != nil {
				return fmt.Errorf("%s, %s: %w", k.place, k.mode, err)
			}
			if round == 0 {
				continue // all are warm now
			}
			k.all = append(k.all, took...)
			k.p50 = append(k.p50, took.At(0.5).Seconds())
		}
		slices.Reverse(order)
	}
	reportChecks(s, all)
	return shareRounds(ctx, s, clusters[0].leader, clusters[0].follower())
}

// drive makes checks for a while, one after the other. What writes a token takes is
// not counted.
func (k *checking) drive(ctx context.Context, during time.Duration) (took harness.Latencies, err error) {
	_, err = harness.Load{During: during}.Run(ctx, func(ctx context.Context, _, i int) (err error) {
		token := ""
		if k.token != nil {
			if token, err = k.token(ctx); err != nil {
				return err
			}
		}
		sent := time.Now()
		err = k.check(ctx, 0, i*7919%checkedGrants, k.consistency, token)
		took = append(took, time.Since(sent))
		return err
	})
	return took.Sorted(), err
}

func reportChecks(s settings, all []*checking) {
	fmt.Printf("One check after the other, in a cluster of 3 voters and 1 replica; %d rounds of %s. With at_least_as_fresh the token is that of a write which the leader has acknowledged just before, so that the other nodes may have to wait for it. Ratios are of medians, by round: their median, and in brackets within what half of the rounds lay.\n\n", s.rounds, s.slice/3)
	var rows [][]string
	for _, k := range all {
		k.all.Sorted()
		rows = append(rows, []string{k.place, k.mode, strconv.Itoa(len(k.all)), us(k.all.At(0.5)), us(k.all.At(0.99)), ratio(k.p50, all[0].p50)})
	}
	table([]string{"on", "mode", "checks", "p50", "p99", "p50 / echo's"}, rows)
}

// shareRounds makes many fully consistent checks at a time on a follower and
// counts the rounds that the leader ran for them.
func shareRounds(ctx context.Context, s settings, leader, follower *node) error {
	progress("fully consistent checks at a time")
	rounds := func() (uint64, error) {
		members, err := leader.Members(ctx)
		for _, m := range members {
			if m.GetName() == leader.Name {
				return m.GetReadIndexRounds(), nil
			}
		}
		return 0, err
	}
	before, err := rounds()
	if err != nil {
		return err
	}
	// What the nodes ask for by themselves, to know how old their state is.
	idle := s.slice
	if err := harness.Sleep(ctx, idle); err != nil {
		return err
	}
	began, err := rounds()
	if err != nil {
		return err
	}
	took, err := harness.Load{Callers: consistentReads, During: s.slice}.Run(ctx, func(ctx context.Context, _, i int) error {
		return follower.check(ctx, 0, i*7919%checkedGrants, permissionsv1.Consistency_FULLY_CONSISTENT, "")
	})
	if err != nil {
		return err
	}
	ended, err := rounds()
	if err != nil {
		return err
	}
	fmt.Printf("\n%d callers at a time on a follower, fully consistent:\n\n", consistentReads)
	table([]string{"checks", "rounds of the leader", "checks a round", "checks/s", "p50", "p99", "rounds/s of the idle cluster"}, [][]string{{
		strconv.Itoa(len(took.Latencies)), strconv.FormatUint(ended-began, 10), fmt.Sprintf("%.1f", float64(len(took.Latencies))/float64(ended-began)),
		fmt.Sprintf("%.0f", took.Rate), us(took.At(0.5)), us(took.At(0.99)), fmt.Sprintf("%.1f", float64(began-before)/idle.Seconds()),
	}})
	return nil
}
