package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	clusterv1 "github.com/remit-io/remit/proto/cluster/v1"
	"github.com/remit-io/remit/scripts/framework/harness"
)

// orderTime is how long the operator waits for an answer.
const orderTime = 5 * time.Second

func asOperator(within time.Duration) (context.Context, context.CancelFunc) {
	return context.WithTimeout(harness.WithKey(context.Background(), rootKey), within)
}

func (m *machine) cluster() clusterv1.ClusterServiceClient {
	return clusterv1.NewClusterServiceClient(m.operator)
}

// leader returns a running node that takes itself for the leader; nil if none does.
func (w *world) leader() *machine {
	for _, m := range w.runningMachines() {
		ctx, cancel := asOperator(10 * w.latency)
		status, err := m.cluster().GetStatus(ctx, &clusterv1.GetStatusRequest{})
		cancel()
		if err == nil && status.Node.Leader {
			return m
		}
	}
	return nil
}

// order makes a call of the operator, and does not wait for it: the next faults are to meet it half done. The cluster
// may refuse it.
func (w *world) order(through *machine, what string, call func(context.Context, clusterv1.ClusterServiceClient) error) {
	w.say("%s, through %s", what, through)
	go func() {
		ctx, cancel := asOperator(orderTime)
		defer cancel()
		if err := call(ctx, through.cluster()); err != nil {
			w.say("failed: %s: %v", what, err)
		} else {
			w.say("done: %s", what)
		}
	}()
}

// awaitHealth waits until there is a leader, and all members are healthy.
func (w *world) awaitHealth(ctx context.Context) error {
	return w.askLeaderUntil(ctx, func(ctx context.Context, leader clusterv1.ClusterServiceClient) error {
		list, err := leader.ListMembers(ctx, &clusterv1.ListMembersRequest{})
		for _, member := range list.GetMembers() {
			if !member.Healthy {
				return fmt.Errorf("member %s is not healthy: %q", member.Name, member.Problems)
			}
		}
		return err
	})
}

// awaitAgreement waits until all members hold the same state, as remit verify sees it.
func (w *world) awaitAgreement(ctx context.Context) error {
	return w.askLeaderUntil(ctx, func(ctx context.Context, leader clusterv1.ClusterServiceClient) error {
		verdict, err := leader.Verify(ctx, &clusterv1.VerifyRequest{})
		if err != nil || verdict.Agree {
			return err
		}
		var digests []string
		for _, member := range verdict.Members {
			digests = append(digests, fmt.Sprintf("%s has %.8s%s", member.Name, member.Digest, member.Problem))
		}
		return errors.New(strings.Join(digests, ", "))
	})
}

// askLeaderUntil repeats a question until it has no error, or the context ends. Then it returns the last error.
func (w *world) askLeaderUntil(ctx context.Context, ask func(context.Context, clusterv1.ClusterServiceClient) error) error {
	for pause := 200 * time.Millisecond; ; pause = min(2*pause, time.Second) {
		err := errors.New("no node leads")
		if leader := w.leader(); leader != nil {
			attempt, cancel := asOperator(orderTime)
			err = ask(attempt, leader.cluster())
			cancel()
		}
		if err == nil || ctx.Err() != nil {
			return err
		}
		time.Sleep(pause)
	}
}
