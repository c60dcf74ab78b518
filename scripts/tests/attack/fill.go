package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/remit-io/remit/scripts/framework/harness"
)

// filling is how long a tenant may try to fill a node.
const filling = 5 * time.Minute

// attackFill fills a node's memory with a key that may grant one permission, until the
// node refuses. Then the node has to start again, three times.
func attackFill(ctx context.Context, s *scene) error {
	limit := s.size(1024, 256)
	s.sent = fmt.Sprintf("the largest grants there are, with a key that may grant one permission, until a node with %d MiB refuses", limit)
	n := s.node()
	n.limit = limit
	if help, err := n.CLI(ctx, "serve", "--help"); err != nil {
		return err
	} else if strings.Contains(help, "--memory-limit ") { // an older build may not have it
		n.Flags = append(n.Flags, "--memory-limit", fmt.Sprint(limit))
	}
	hostile, honest, err := s.neighbours(ctx, n)
	if err != nil {
		return err
	}
	if err := hostile.confine(ctx); err != nil {
		return err
	}
	testify := witness(ctx, patience, honest.check)
	started := time.Now()
	trying, cancel := context.WithTimeout(ctx, filling)
	defer cancel()
	var granted atomic.Int64
	err = harness.Each(trying, 256, 1<<30, func(ctx context.Context, i int) error {
		principal, uri := fmt.Sprintf("%s%010d", strings.Repeat("p", 246), i), fmt.Sprintf("/%010d/%s", i, strings.Repeat("u", 2036))
		for {
			err := hostile.Grant(ctx, principal, uri)
			if err == nil {
				granted.Add(1)
			}
			// A node that has too much to do is not full yet.
			if status.Code(err) != codes.Unavailable || n.death() != nil {
				return err
			}
		}
	})
	took := time.Since(started)
	saw := testify()
	s.judge("checks of another tenant", saw.String(), "none fails", saw.Failed == 0)
	refused := status.Code(err) == codes.ResourceExhausted
	s.judge("what ends it", fmt.Sprintf("after %d grants in %.0f s: %.100s", granted.Load(), took.Seconds(), err), "RESOURCE_EXHAUSTED", refused)
	for start := range 3 {
		again := fmt.Sprintf("start %d with what it holds", start+1)
		if n.death() == nil {
			if err := n.end(); err != nil {
				return err
			}
		}
		began := time.Now()
		err := n.start(ctx)
		if err == nil {
			err = honest.freshCheck(ctx)
		}
		if err != nil {
			s.judge(again, err.Error(), "it answers a check", false)
			return ctx.Err()
		}
		s.judge(again, fmt.Sprintf("answers after %.1f s", time.Since(began).Seconds()), "it answers a check", true)
	}
	return nil
}

// confine gives the tenant a key that may do nothing but grant one permission.
func (t *tenant) confine(ctx context.Context) error {
	id, secret, err := t.CreateKey(ctx, "confined")
	if err != nil {
		return err
	}
	for right, uri := range map[string]string{
		"permission.get":              fmt.Sprintf("/organisation/%s/permission/%s", t.id, permission),
		"principal.assignment.create": fmt.Sprintf("/organisation/%s/principal", t.id),
	} {
		_, grantErr := t.In("remit").Assign(ctx, "key:"+id, uri, []string{right}, nil)
		err = errors.Join(err, grantErr)
	}
	t.Key = secret
	return err
}
