package cluster

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/google/uuid"

	"github.com/remit-io/remit/cluster/disk"
	nodev1 "github.com/remit-io/remit/proto/node/v1"
)

const (
	// probeTimeout is how long the disks of other voters may take for a write, if they are to take over from one that stalls.
	probeTimeout = 500 * time.Millisecond
	// stallPause is how long no leader gives way after one has. A large commit may stall on all disks, and one of them has to make it.
	stallPause = time.Minute
)

// stallWatch keeps a node from leading while a write to its log stalls. Raft's own handover would wait for that write, and its
// heartbeats go on: so nobody would be elected until the node ends.
type stallWatch struct {
	*peers
	store   *disk.Log
	network network
	heard   atomic.Pointer[time.Time] // of a leader that stalls: this node or another one; nil if never
}

// probe shows a leader that stalls whether this node's disk works.
func (w *stallWatch) probe() bool {
	w.heard.Store(new(time.Now()))
	return w.store.Probe()
}

// run watches until the node ends.
func (w *stallWatch) run() {
	for {
		select {
		case <-w.store.Stalls():
		case <-w.ctx.Done():
			return
		}
		term, leads := w.leaderTerm()
		if heard := w.heard.Load(); !leads || heard != nil && time.Since(*heard) < stallPause {
			continue
		}
		to, ok := w.successor(term)
		if now, leads := w.leaderTerm(); !ok || !leads || now != term || !w.store.Stalled() {
			continue
		}
		err := w.network.tellToCampaign(w.header(), to)
		if err == nil {
			w.heard.Store(new(time.Now()))
		}
		// Only now, and by itself: the log may go to the same disk.
		go w.log.Warn("a write to the Raft log has stalled, so leadership is being transferred: check the disk", "to", to, "error", err)
	}
}

// successor returns a voter that a majority can elect without this node. All of them show first that their disks work. Disks that
// stall together could hold no election, and this leader still confirms reads.
func (w *stallWatch) successor(term uint64) (best uuid.UUID, ok bool) {
	voters, _ := w.voters()
	others := slices.DeleteFunc(voterIDs(voters), func(id uuid.UUID) bool { return id == w.id })
	ctx, cancel := context.WithTimeout(w.ctx, probeTimeout)
	defer cancel()
	answers := w.ask(ctx, others, &nodev1.StatusRequest{ProbeDisk: true})
	var logs []uint64 // the last index of each who can vote
	var longest uint64
	for _, id := range others {
		is := answers[id]
		if !is.GetDiskWorks() || is.GetTerm() != term || is.GetLeaderId() != w.ID() {
			continue
		}
		logs = append(logs, is.GetLastIndex())
		if !is.GetWrongState() && !is.GetLowDisk() && is.GetLastIndex() > longest {
			best, longest = id, is.GetLastIndex()
		}
	}
	votes := slices.DeleteFunc(logs, func(last uint64) bool { return last > longest })
	return best, best != uuid.Nil && len(votes) > len(voters)/2
}
