package main

import (
	"context"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/remit-io/remit/scripts/framework/harness"
)

// newSingle returns a node in development mode that has yet to start.
func newSingle(binary, data string, env ...string) *node {
	n := newNode(binary, data, harness.NewKey(), env...)
	n.Flags, n.Log = append(n.Flags, "--dev"), os.Stderr
	return n
}

// Flags for a node whose snapshots are not to happen at some time or other.
var (
	withoutSnapshots = []string{"--snapshot-threshold", "1000000000"}
	withSnapshots    = []string{"--snapshot-threshold", "1", "--snapshot-interval", "1s"}
)

// restart stops the node if it is running, starts it, and returns how long it took until it was ready.
func (n *node) restart(ctx context.Context, flags ...string) (time.Duration, error) {
	if n.Process != nil {
		if err := n.Stop(); err != nil {
			return 0, err
		}
		n.Unset = []string{"REMIT_ROOT_KEY"} // its state has it
	}
	if slices.Contains(n.Env, harness.TraceHeap) {
		n.heap = &harness.Heap{Log: func(line string) { fmt.Fprintln(os.Stderr, line) }}
		n.Log = n.heap
	}
	started := time.Now()
	err := n.StartReady(ctx, flags...)
	return time.Since(started), err
}

// memory is what a node takes, in MiB.
type memory struct {
	heap     int // reachable objects, as of a collection
	resident int // all of it
	file     int // of that, pages of files that the kernel may drop
}

// memory makes the node collect its garbage, by sending it work, and says what is
// left.
func (n *node) memory(ctx context.Context) (memory, error) {
	live, err := n.heap.Live(ctx, n.Litter(1000, "litter"))
	if err != nil {
		return memory{}, err
	}
	return memory{live, int(n.Memory("VmRSS") >> 20), int(n.Memory("RssFile") >> 20)}, nil
}
