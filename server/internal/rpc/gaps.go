package rpc

import (
	"cmp"
	"context"
	"slices"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	nodev1 "github.com/remit-io/remit/proto/node/v1"
	usagev1 "github.com/remit-io/remit/proto/usage/v1"
	"github.com/remit-io/remit/server/internal/convert"
	"github.com/remit-io/remit/server/usage"
)

// LevelOfHandover is the first at which every node that could lead records which nodes have left without handing over their counts.
const LevelOfHandover = 33

// A gapSource is a Cluster that records that.
type gapSource interface {
	EvidenceGaps(ctx context.Context) (gaps []*nodev1.EvidenceGap, silent []string)
}

// RecordsGaps reports whether the cluster knows whose counts are missing. Otherwise each node remembers the members that it has seen.
func (p *Peers) RecordsGaps() bool {
	_, ok := p.Cluster.(gapSource)
	return ok && p.store.State().Level >= LevelOfHandover
}

// Gaps are the nodes whose counts have left the cluster with them.
type Gaps struct {
	peers    *Peers
	recorded []*nodev1.EvidenceGap // the latest first
	silent   []string              // the voters that may know of more
}

// Gaps must be read before any counts. Otherwise a handover in between would leave neither its counts nor a gap.
func (p *Peers) Gaps(ctx context.Context) Gaps {
	gaps := Gaps{peers: p}
	if isForwarded(ctx) || !p.RecordsGaps() { // a node that asks has read them itself
		return gaps
	}
	timeout := usageTimeout
	if deadline, ok := ctx.Deadline(); ok {
		timeout = min(timeout, time.Until(deadline)/3) // leaves time for the counts
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	gaps.recorded, gaps.silent = p.Cluster.(gapSource).EvidenceGaps(ctx)
	slices.SortFunc(gaps.recorded, func(a, b *nodev1.EvidenceGap) int { return cmp.Compare(b.UntilMs, a.UntilMs) })
	return gaps
}

// Since returns some of the nodes whose counts are missing from the period since a time, and the details that are known.
func (g Gaps) Since(start time.Time) (missing []string, details []*usagev1.Gap) {
	missing = slices.Concat(g.silent, g.peers.Departed(usage.DayOf(start)))
	for _, gap := range g.recorded[:min(len(g.recorded), maxDeparted)] {
		until := time.UnixMilli(gap.UntilMs)
		if !until.After(start) {
			break
		}
		nextSecond := until.Truncate(time.Second).Add(time.Second) // so that a printed time works with --since
		missing = append(missing, gap.NodeId)
		details = append(details, &usagev1.Gap{NodeId: gap.NodeId, NodeName: gap.Name, Until: timestamppb.New(nextSecond)})
	}
	return convert.SortedOnce(missing), details
}

// SinceDay is Since for the start of a day.
func (g Gaps) SinceDay(day int32) (missing []string, details []*usagev1.Gap) {
	return g.Since(time.Unix(0, 0).UTC().AddDate(0, 0, int(day)))
}
