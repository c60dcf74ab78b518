package main

import (
	"context"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"path/filepath"
	"time"

	"github.com/remit-io/remit/scripts/framework/harness"
)

// tenantSettings say how much the section tenants creates, and for how long it measures.
type tenantSettings struct {
	organisations int
	projects      int // of each organisation, the one called default among them
	keys          int // of each project
	managing      int // grants in the built-in project on a project that is deleted
	callers       int
	snapshots     bool // taken as by default while deletions are measured

	checkRounds int           // on each node
	checks      int           // of a round
	baseline    time.Duration // of writes before a deletion
	quiet       time.Duration // without a command of the sweep, after which it is done
}

// measureTenants measures one node with many organisations: their memory, the time to start, whether a check is slower than on an empty
// node, and whether deleting a large organisation delays the writes of another.
func measureTenants(ctx context.Context, s settings) error {
	large := newSingle(s.remit, filepath.Join(s.dir, "large"), harness.TraceHeap)
	empty := newSingle(s.remit, filepath.Join(s.dir, "empty"), harness.TraceHeap)
	for _, n := range []*node{large, empty} {
		defer n.Kill()
		if _, err := n.restart(ctx, withoutSnapshots...); err != nil {
			return err
		}
	}
	made, stages, err := populate(ctx, large, s)
	if err != nil {
		return err
	}
	reportMemory(s, stages)
	flags := withoutSnapshots
	if s.snapshots {
		flags = nil
	}
	starts, err := restart(ctx, large, empty, made, flags)
	if err != nil {
		return err
	}
	reportStarts(starts)
	if err := made.verify(ctx, large, s); err != nil {
		return err
	}
	onLarge, onEmpty, err := compareTenantChecks(ctx, large, empty, made, s)
	if err != nil {
		return err
	}
	reportTenantChecks(onLarge, onEmpty)
	if err := empty.Stop(); err != nil {
		return err
	}
	deletions, err := measureDeletions(ctx, large, made, s)
	if err != nil {
		return err
	}
	reportDeletions(s, deletions)
	return nil
}

// revisionOf reads the revision in a token. Tokens are opaque to clients of the
// API; here they tell how many commands the sweeps put between two writes.
func revisionOf(token string) (uint64, error) {
	const place = 1 + 16 + 16 // behind the version, the cluster and the epoch
	b, err := base64.RawURLEncoding.DecodeString(token)
	if err != nil || len(b) < place+8 {
		return 0, fmt.Errorf("the token %q has no revision where it was", token)
	}
	return binary.BigEndian.Uint64(b[place:]), nil
}
