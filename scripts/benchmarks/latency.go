package main

import (
	"context"
	"fmt"
	"strings"
	"time"

	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/scripts/framework/harness"
)

// measureLatency compares sequential checks in every consistency mode, on every kind of node, with calls to an empty server.
func measureLatency(ctx context.Context, s settings) error {
	empty, err := s.startEcho(ctx, "grpc")
	if err != nil {
		return err
	}
	defer empty.stop()
	rows := []*row{s.latencyRow("an empty gRPC server", empty, empty.leader, permissionsv1.Consistency_MINIMIZE_LATENCY)}
	for _, binary := range s.binaries() {
		c, err := s.startCluster(ctx, layout{binary: binary, voters: 3, replicas: 1})
		if err != nil {
			return err
		}
		defer c.stop()
		err = harness.Each(ctx, loaders, s.grants, func(ctx context.Context, i int) error {
			_, err := grant(ctx, c.leader, 0, i)
			return err
		})
		if err != nil {
			return err
		}
		for i, n := range []*harness.Node{c.leader, c.follower(), c.nodes[3]} {
			// After this check, the node has all grants.
			if err := check(ctx, n, 0, permissionsv1.Consistency_FULLY_CONSISTENT, ""); err != nil {
				return err
			}
			for _, mode := range []permissionsv1.Consistency{
				permissionsv1.Consistency_MINIMIZE_LATENCY, permissionsv1.Consistency_AT_LEAST_AS_FRESH, permissionsv1.Consistency_FULLY_CONSISTENT,
			} {
				name := fmt.Sprintf("%s, %s, %s", binary, []string{"leader", "follower", "replica"}[i], strings.ToLower(mode.String()))
				rows = append(rows, s.latencyRow(name, c, n, mode))
			}
		}
	}
	fmt.Printf("Three voters and a replica, with %d grants. With at_least_as_fresh, each check follows a write, and has its token.\n\n", s.grants)
	return compare(ctx, 1, s.rounds, comparedWithFirst(rows))
}

// latencyRow measures sequential checks on a node, for a third of a slice per round. The time for writes is not counted.
func (s settings) latencyRow(name string, c *cluster, n *harness.Node, mode permissionsv1.Consistency) *row {
	return &row{name: name, measure: func(ctx context.Context) (metrics, error) {
		var took harness.Latencies
		_, err := harness.Load{During: s.slice / 3}.Run(ctx, func(ctx context.Context, _, i int) (err error) {
			token := ""
			if mode == permissionsv1.Consistency_AT_LEAST_AS_FRESH {
				if token, err = grant(ctx, c.leader, 1, newNumber()); err != nil {
					return err
				}
			}
			sent := time.Now()
			err = check(ctx, n, i*7919%s.grants, mode, token)
			took = append(took, time.Since(sent))
			return err
		})
		return metrics{{"p50, µs", microseconds(took.Sorted().At(0.5))}, {"p99, µs", microseconds(took.At(0.99))}}, err
	}}
}

// check verifies one of the initial grants, on a resource below it.
func check(ctx context.Context, n *harness.Node, i int, mode permissionsv1.Consistency, token string) error {
	principal, uri := granted(0, i)
	request := n.CheckRequest(principal, uri+"/page/1")
	request.Consistency, request.Token = mode, token
	return n.Check(ctx, request)
}
