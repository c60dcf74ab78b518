package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/google/uuid"
	"github.com/hashicorp/raft"
	"golang.org/x/sync/semaphore"

	"github.com/remit-io/remit/cluster/gossip"
	"github.com/remit-io/remit/cluster/mismatch"
)

// A raftNode is Raft, and what the parts of a node ask it.
type raftNode struct {
	id        uuid.UUID
	log       *slog.Logger
	ctx       context.Context // ends when the node fails or closes, with the reason as its cause
	raft      *raft.Raft
	mismatch  *mismatch.Detector
	addresses *gossip.AddressBook

	multiplier int           // of timeouts: see Config.RaftMultiplier
	started    chan struct{} // closed when all parts of the Node are set

	leaders       leaderWatch
	leaderChanges atomic.Uint64 // times that the node found a leader
	heardTerm     atomic.Uint64 // the newest in which another node has led; Raft may not have stored it yet
	barriers      termBarrier

	// snapshotting is held while a snapshot is taken or installed. Of two that overlap, Raft would take the one that finishes last for
	// the newest (v1.7.3).
	snapshotting *semaphore.Weighted
}

// Err says why the node ended; nil while it runs.
func (r *raftNode) Err() error { return context.Cause(r.ctx) }

// awaitStart waits until the node has started. It returns false if the node stops first.
func (r *raftNode) awaitStart() bool {
	select {
	case <-r.started:
		return true
	case <-r.ctx.Done():
		return false
	}
}

func (r *raftNode) serverID() raft.ServerID { return raft.ServerID(r.id.String()) }

// header identifies this node in a Raft message.
func (r *raftNode) header() raft.RPCHeader {
	self := []byte(r.serverID())
	return raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: self, Addr: self}
}

// scaled applies the multiplier to a timeout for other nodes.
func (r *raftNode) scaled(timeout time.Duration) time.Duration {
	return timeout * time.Duration(max(r.multiplier, 1))
}

// voters are the voters of the latest configuration.
func (r *raftNode) voters() ([]raft.Server, error) {
	servers, err := r.configuration()
	return votersOf(servers), err
}

// IsSoleVoter reports whether the node is the whole of its cluster.
func (r *raftNode) IsSoleVoter() bool {
	voters, err := r.voters()
	return err == nil && len(voters) == 1 && voters[0].ID == r.serverID()
}

// campaign makes a follower that hears of no leader start its election now
// instead of after a heartbeat timeout: Raft looks at its timer at once when the
// timeout becomes shorter. A node that does hear of a leader does nothing.
func (r *raftNode) campaign() {
	c, heartbeat, election := r.raft.ReloadableConfig(), r.scaled(heartbeatTimeout), r.scaled(electionTimeout)
	c.HeartbeatTimeout, c.ElectionTimeout = heartbeat+time.Millisecond, election+time.Millisecond
	err := r.raft.ReloadConfig(c)
	c.HeartbeatTimeout, c.ElectionTimeout = heartbeat, election
	if err = errors.Join(err, r.raft.ReloadConfig(c)); err != nil {
		r.log.Warn("cannot start the election early; it will start after the usual timeout", "error", err)
	}
}

// await runs f, which blocks on Raft, and returns its error; or, when ctx or the
// node ends first, the reason for that. f may then still be running: Raft answers
// some of what it was asked for never once it has ended.
func (r *raftNode) await(ctx context.Context, f func() error) error {
	done := make(chan error, 1)
	go func() { done <- f() }()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
	case <-r.ctx.Done():
	}
	select {
	case err := <-done:
		return err
	default:
	}
	return cmp.Or(ctx.Err(), r.Err())
}

// configuration is the latest configuration, committed or not.
func (r *raftNode) configuration() ([]raft.Server, error) {
	future := r.raft.GetConfiguration()
	if err := future.Error(); err != nil {
		return nil, fmt.Errorf("read the configuration: %w", err)
	}
	return future.Configuration().Servers, nil
}

// members are the ids in the node's latest configuration; none before it has one.
func (r *raftNode) members() []uuid.UUID {
	servers, _ := r.configuration()
	return memberIDs(servers)
}

func memberIDs(servers []raft.Server) []uuid.UUID {
	ids := make([]uuid.UUID, 0, len(servers))
	for _, server := range servers {
		if id, err := uuid.Parse(string(server.ID)); err == nil {
			ids = append(ids, id)
		}
	}
	return ids
}

// find returns the server of an id.
func find(servers []raft.Server, id uuid.UUID) (raft.Server, bool) {
	for _, server := range servers {
		if server.ID == raft.ServerID(id.String()) {
			return server, true
		}
	}
	return raft.Server{}, false
}

func votersOf(servers []raft.Server) []raft.Server {
	return slices.DeleteFunc(slices.Clone(servers), func(s raft.Server) bool { return s.Suffrage != raft.Voter })
}

func voterIDs(servers []raft.Server) []uuid.UUID { return memberIDs(votersOf(servers)) }

func compareIDs(a, b uuid.UUID) int { return slices.Compare(a[:], b[:]) }

// newConfiguration makes these nodes the voters. Within Raft, a node's address is its ID.
func newConfiguration(voters ...uuid.UUID) (c raft.Configuration) {
	for _, id := range voters {
		c.Servers = append(c.Servers, raft.Server{Suffrage: raft.Voter, ID: raft.ServerID(id.String()), Address: raft.ServerAddress(id.String())})
	}
	return c
}

// HasState reports whether the node has Raft state: it was bootstrapped, or a
// cluster's leader has spoken to it.
func (r *raftNode) HasState() bool {
	return r.raft.LastIndex() > 0 || r.raft.CurrentTerm() > 0
}

// ID is the node's identity: a UUID drawn when its data folder was first opened.
func (r *raftNode) ID() string { return r.id.String() }

// sleep waits for a duration. It returns false if the context is done first.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}
