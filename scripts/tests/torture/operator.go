package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	clusterv1 "github.com/remit-io/remit/proto/cluster/v1"
	"github.com/remit-io/remit/proto/reason"
	"github.com/remit-io/remit/scripts/framework/checker"
	"github.com/remit-io/remit/scripts/framework/harness"
)

// These guarantees are checked from what an operator sees.
const (
	running  checker.Guarantee = "running"  // no node crashes, and none ends while its disk works
	recovers checker.Guarantee = "recovers" // once the faults are over, all members are healthy and hold the same data
)

const (
	// recoveryTime is how long that may take. It is generous, since TCP and gossip wait long after long faults.
	recoveryTime = 3 * time.Minute
	// commandTime is how long the operator waits for one attempt.
	commandTime = 20 * time.Second
	retryPause  = 500 * time.Millisecond
)

// operate makes one call as an operator.
func (c *cluster) operate(ctx context.Context, n *node, limit time.Duration, call func(context.Context, clusterv1.ClusterServiceClient) error) error {
	ctx, cancel := context.WithTimeout(harness.WithKey(ctx, c.key), limit)
	defer cancel()
	return call(ctx, clusterv1.NewClusterServiceClient(n.GRPC))
}

func (c *cluster) currentMembers() []*node {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.members)
}

// anyMember is for attempts, whose number no seed decides.
func (c *cluster) anyMember() *node {
	members := c.currentMembers()
	return members[rand.IntN(len(members))]
}

// leader returns a node that says that it leads, or nil.
func (c *cluster) leader(ctx context.Context) *node {
	members := c.currentMembers()
	answers := make(chan *node, len(members))
	for _, n := range members {
		go func() {
			var leader *node
			_ = c.operate(ctx, n, time.Second, func(ctx context.Context, api clusterv1.ClusterServiceClient) error {
				status, err := api.GetStatus(ctx, &clusterv1.GetStatusRequest{})
				if status.GetNode().GetLeader() {
					leader = n
				}
				return err
			})
			answers <- leader
		}()
	}
	for range members {
		if n := <-answers; n != nil {
			return n
		}
	}
	return nil
}

// change makes one change of the members, beside the faults that follow: it repeats each step until that has worked. As the docs
// ask of operators, it begins none while another is open.
func (c *cluster) change(ctx context.Context, what string, steps ...func(context.Context) error) {
	note := func(text string) {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.changing = text
	}
	note(what)
	go func() {
		for _, step := range steps {
			for err := step(ctx); err != nil; err = step(ctx) {
				note(what + ": " + err.Error())
				if harness.Sleep(ctx, retryPause) != nil {
					return
				}
			}
		}
		c.say("done: %s", what)
		note("")
	}()
}

// openChange returns what is being done to the members, with its last error.
func (c *cluster) openChange() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.changing
}

// join is the step by which a node with an empty folder becomes a voter.
func (c *cluster) join(n *node) func(context.Context) error {
	return func(ctx context.Context) error {
		others := slices.DeleteFunc(c.currentMembers(), func(m *node) bool { return m == n })
		through := others[rand.IntN(len(others))]
		return c.operate(ctx, n, commandTime, func(ctx context.Context, api clusterv1.ClusterServiceClient) error {
			return harness.Drain(api.Join(ctx, &clusterv1.JoinRequest{Address: through.serve.Gossip}))
		})
	}
}

// leave is the step that removes a node, and switches it off for good.
func (c *cluster) leave(n *node) func(context.Context) error {
	over := n.excuse()
	return func(ctx context.Context) error {
		err := c.operate(ctx, c.anyMember(), commandTime, func(ctx context.Context, api clusterv1.ClusterServiceClient) error {
			return harness.Drain(api.Leave(ctx, &clusterv1.LeaveRequest{Node: n.Name}))
		})
		if err != nil && reason.Of(err) != "MEMBER_NOT_FOUND" {
			return err
		}
		n.stop(syscall.SIGKILL)
		over()
		c.mu.Lock()
		defer c.mu.Unlock()
		c.members = slices.DeleteFunc(c.members, func(m *node) bool { return m == n })
		return nil
	}
}

// setVote is the step that gives a node its vote, or takes it.
func (c *cluster) setVote(n *node, votes bool) func(context.Context) error {
	return func(ctx context.Context) error {
		return c.operate(ctx, c.anyMember(), commandTime, func(ctx context.Context, api clusterv1.ClusterServiceClient) (err error) {
			if votes {
				_, err = api.Promote(ctx, &clusterv1.PromoteRequest{Node: n.Name})
			} else {
				_, err = api.Demote(ctx, &clusterv1.DemoteRequest{Node: n.Name})
			}
			return err
		})
	}
}

// awaitWell waits until the members are those that the operator wants, all are healthy, and all hold the same data.
func (c *cluster) awaitWell(ctx context.Context) error {
	first := time.Now()
	for left := recoveryTime; ; {
		began := time.Now()
		err := c.operate(ctx, c.anyMember(), commandTime, c.isWell)
		if err == nil || harness.Sleep(ctx, retryPause) != nil {
			return err
		}
		if !isOverloaded() {
			left -= time.Since(began)
		}
		if left <= 0 || time.Since(first) > 5*recoveryTime {
			return fmt.Errorf("the cluster is not well after %s without faults: %w", time.Since(first).Round(time.Second), err)
		}
	}
}

// isOverloaded reports whether so many wait for each processor that nodes pause for seconds. That is a fault, too.
func isOverloaded() bool {
	const waiting, one = 20, 1 << unix.SI_LOAD_SHIFT
	var machine unix.Sysinfo_t
	return unix.Sysinfo(&machine) == nil && int(machine.Loads[0]/one) > waiting*runtime.NumCPU()
}

func (c *cluster) isWell(ctx context.Context, api clusterv1.ClusterServiceClient) error {
	if open := c.openChange(); open != "" {
		return errors.New(open)
	}
	if c.rotating.Load() {
		return errors.New("the gossip key is being rotated")
	}
	list, err := api.ListMembers(ctx, &clusterv1.ListMembersRequest{})
	if err != nil {
		return err
	}
	var got, want []string
	for _, m := range list.Members {
		if got = append(got, m.Name); !m.Healthy || (m.Suffrage == "voter") == m.GetDisposable() {
			return fmt.Errorf("%s is a %s: %s", m.Name, m.Suffrage, strings.Join(m.Problems, "; "))
		}
	}
	for _, n := range slices.Concat(c.currentMembers(), c.disposable) {
		want = append(want, n.Name)
	}
	if slices.Sort(want); !slices.Equal(got, want) {
		return fmt.Errorf("the members are %s, and not %s", got, want)
	}
	compared, err := api.Verify(ctx, &clusterv1.VerifyRequest{})
	if err == nil && !compared.Agree {
		err = fmt.Errorf("the members do not agree: %v", compared.Members)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.id = list.ClusterId
	return err
}
