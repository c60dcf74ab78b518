package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"time"

	"google.golang.org/grpc/metadata"

	clusterv1 "github.com/remit-io/remit/proto/cluster/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/scripts/framework/harness"
)

// measureRecovery kills leaders under a client that writes, and then hands
// leadership over under clients at every node.
func measureRecovery(ctx context.Context, s settings) error {
	c, err := formCluster(ctx, s, fleet{voters: 3})
	if err != nil {
		return err
	}
	defer c.end()
	var gaps harness.Latencies
	seen := 0 // errors
	for run := range s.kills {
		progress("killing leader %d of %d", run+1, s.kills)
		gap, failed, err := killLeader(ctx, c, run)
		if err != nil {
			return err
		}
		gaps = append(gaps, gap)
		seen += failed
	}
	gaps.Sorted()
	fmt.Println("One client writes through a node that survives, one write after the other; each has a request id of its own, and is sent again under it after an error.")
	fmt.Println()
	table([]string{"the leader's SIGKILL", "runs", "median", "worst", "errors that the client saw"}, [][]string{
		{"from the last acknowledged write to the next one", strconv.Itoa(len(gaps)), seconds(gaps.At(0.5)), seconds(gaps.Max()), strconv.Itoa(seen)},
	})
	s.target("the median recovery", gaps.At(0.5), 3*time.Second)
	s.target("a recovery", gaps.Max(), 8*time.Second)

	var writes, reads, calls harness.Latencies
	seen = 0
	for run := range s.transfers {
		progress("handing leadership over, %d of %d", run+1, s.transfers)
		t, err := transfer(ctx, c, run)
		if err != nil {
			return err
		}
		writes, reads, calls = append(writes, t.writing), append(reads, t.reading), append(calls, t.call)
		seen += t.errors
	}
	fmt.Printf("\nAt each of the three nodes one client writes and one makes fully consistent checks; together they saw %d errors in %d transfers.\n\n", seen, s.transfers)
	row := func(name string, l harness.Latencies) []string {
		l.Sorted()
		return []string{name, strconv.Itoa(len(l)), ms(l.At(0.5)), ms(l.Max())}
	}
	table([]string{"a transfer of leadership", "runs", "median", "worst"}, [][]string{
		row("until the call is answered", calls),
		row("longest time between two acknowledged writes of a client", writes),
		row("longest time between two answered checks of a client", reads),
	})
	if seen > 0 {
		s.missed("%d callers saw an error during a leadership transfer, and the target is none", seen)
	}
	s.target("a write during a leadership transfer", writes.Max(), time.Second)
	return nil
}

// killLeader kills the leader while a client writes, and returns how long that had
// to wait and how many errors it saw. The cluster is whole again afterwards.
func killLeader(ctx context.Context, c *cluster, run int) (gap time.Duration, failed int, err error) {
	leader, err := c.nodes.AwaitHealthy(ctx, c.nodes[run%len(c.nodes)].Client)
	if err != nil {
		return 0, 0, err
	}
	survivor := c.nodes.Without(leader)[run%2]
	w := watch(ctx, from(run*1_000_000, survivor.grant), 0)
	defer w.stop()
	// Long enough for writes to flow, and at no certain point between heartbeats.
	if err := harness.Sleep(ctx, time.Second+rand.N(time.Second)); err != nil {
		return 0, 0, err
	}
	killed := time.Now()
	leader.Kill()
	// What is sent from now on only another leader can have taken.
	if err := w.acknowledges(ctx, time.Now()); err != nil {
		return 0, 0, err
	}
	w.stop()
	return w.longest(killed), w.seen.Failed, leader.StartReady(ctx)
}

// A handover is a transfer of leadership as it was noticed.
type handover struct {
	call, writing, reading time.Duration
	errors                 int
}

func transfer(ctx context.Context, c *cluster, run int) (t handover, err error) {
	asked := c.nodes[run%len(c.nodes)]
	if _, err := c.nodes.AwaitHealthy(ctx, asked.Client); err != nil {
		return t, err
	}
	if err := asked.grant(ctx, len(c.nodes), 0); err != nil {
		return t, err
	}
	var writers, readers []*watcher
	for i, n := range c.nodes {
		writers = append(writers, watch(ctx, from(run*1_000_000, n.grant), i))
		readers = append(readers, watch(ctx, func(ctx context.Context, caller, _ int) error {
			return n.check(ctx, caller, 0, permissionsv1.Consistency_FULLY_CONSISTENT, "")
		}, len(c.nodes)))
		defer writers[i].stop()
		defer readers[i].stop()
	}
	all := slices.Concat(writers, readers)
	if err := harness.Sleep(ctx, time.Second/2+rand.N(time.Second/2)); err != nil {
		return t, err
	}
	began := time.Now()
	if _, err := asked.Cluster().TransferLeadership(ctx, &clusterv1.TransferLeadershipRequest{}); err != nil {
		return t, fmt.Errorf("transfer leadership: %w", err)
	}
	answered := time.Now()
	t.call = answered.Sub(began)
	for _, w := range all {
		if err := w.acknowledges(ctx, answered); err != nil {
			return t, err
		}
	}
	for _, w := range all {
		w.stop()
		t.errors += w.seen.Failed
	}
	for i := range c.nodes {
		t.writing = max(t.writing, writers[i].longest(began))
		t.reading = max(t.reading, readers[i].longest(began))
	}
	return t, nil
}

// A watcher is a load of one caller that notes when it gets responses.
type watcher struct {
	stop func()
	seen harness.Result // once it has stopped, as is err
	err  error

	mu    sync.Mutex
	calls []answeredCall
}

type answeredCall struct{ sent, answered time.Time }

// newRequestID returns an idempotency key in the one form that all releases accept.
func newRequestID() string { return fmt.Sprintf("%016x%016x", rand.Uint64(), rand.Uint64()) }

// watch makes the calls of one caller in the background. One that fails is sent again with the same
// request id, as a client does that wants to know what became of it.
func watch(ctx context.Context, call harness.Call, caller int) *watcher {
	w := &watcher{}
	id, sent := newRequestID(), time.Now()
	stop := harness.Load{Timeout: harness.Timeout, Tolerate: transient, Backoff: retryDelay}.Start(ctx, func(ctx context.Context, _, _ int) error {
		if err := call(metadata.AppendToOutgoingContext(ctx, "remit-request-id", id), caller, len(w.calls)); err != nil {
			return err
		}
		w.mu.Lock()
		defer w.mu.Unlock()
		w.calls = append(w.calls, answeredCall{sent, time.Now()})
		id, sent = newRequestID(), time.Now()
		return nil
	})
	w.stop = func() { w.seen, w.err = stop() }
	return w
}

// acknowledges waits until a call is answered that was sent later than the given time.
func (w *watcher) acknowledges(ctx context.Context, sent time.Time) error {
	err := harness.Until(ctx, harness.Timeout, 5*time.Millisecond, "a client has no response", func() (bool, error) {
		w.mu.Lock()
		defer w.mu.Unlock()
		return len(w.calls) > 0 && w.calls[len(w.calls)-1].sent.After(sent), nil
	})
	if err != nil {
		w.stop()
		return errors.Join(err, w.err, w.seen.Last)
	}
	return nil
}

// longest returns the longest time between two answers of which the second came
// later than the given time. The watcher has stopped.
func (w *watcher) longest(from time.Time) (gap time.Duration) {
	for i := 1; i < len(w.calls); i++ {
		if w.calls[i].answered.After(from) {
			gap = max(gap, w.calls[i].answered.Sub(w.calls[i-1].answered))
		}
	}
	return gap
}
