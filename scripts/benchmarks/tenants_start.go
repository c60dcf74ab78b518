package main

import (
	"context"
	"time"

	"github.com/remit-io/remit/scripts/framework/harness"
)

// starts is how long the two nodes took until they were ready.
type starts struct {
	entries                         uint64 // of the large node's log
	fromLog, emptyFromLog           time.Duration
	fromSnapshot, emptyFromSnapshot time.Duration
}

// restart ends and starts both nodes: first with nothing but their log, which is
// the worst that can be, then with a snapshot of all of it. It leaves them running
// with the given flags.
func restart(ctx context.Context, large, empty *node, m *made, flags []string) (starts, error) {
	s := starts{entries: m.revision}
	progress("starting again from the log")
	var err error
	if s.emptyFromLog, err = empty.restart(ctx, withoutSnapshots...); err != nil {
		return s, err
	}
	if s.fromLog, err = large.restart(ctx, withoutSnapshots...); err != nil {
		return s, err
	}
	progress("starting again from a snapshot")
	for _, n := range []*node{empty, large} {
		if _, err := n.restart(ctx, withSnapshots...); err != nil {
			return s, err
		}
	}
	err = harness.Until(ctx, time.Minute, 10*time.Millisecond, "the nodes took no snapshots", func() (bool, error) {
		ofEmpty, _ := empty.newestSnapshot()
		ofLarge, _ := large.newestSnapshot()
		return ofEmpty > 0 && ofLarge >= m.revision, nil
	})
	if err != nil {
		return s, err
	}
	if s.emptyFromSnapshot, err = empty.restart(ctx, flags...); err != nil {
		return s, err
	}
	s.fromSnapshot, err = large.restart(ctx, flags...)
	return s, err
}
