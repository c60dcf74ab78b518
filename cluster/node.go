// Package cluster runs one node of a Raft cluster. It replicates commands as
// bytes and says which revision a read has to wait for; what a command means is
// the state machine's business.
package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/google/uuid"
	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"golang.org/x/sync/semaphore"
	"google.golang.org/grpc"

	"github.com/remit-io/remit/cluster/disk"
	"github.com/remit-io/remit/cluster/gossip"
	"github.com/remit-io/remit/cluster/limit"
	"github.com/remit-io/remit/cluster/wire"
)

const (
	// closeTimeout is how long Close waits for Raft, counted in ticks of closeTick. After a slow commit, Raft gets closeGrace at least.
	closeTimeout, closeTick, closeGrace = 5 * time.Second, 100 * time.Millisecond, time.Second

	// Config.RaftMultiplier scales these three.
	heartbeatTimeout   = time.Second
	electionTimeout    = time.Second
	leaderLeaseTimeout = 500 * time.Millisecond

	commitTimeout = 500 * time.Millisecond

	// One commit serves between minBatch and maxBatch entries at most, by the memory of the node.
	minBatch, maxBatch = 64, 256
)

var errClosed = errors.New("the node is closed")

// Node is one node of a cluster. Its methods may be called from any goroutine.
type Node struct {
	*raftNode
	*peers
	*identity
	cfg Config

	formation *formation
	joiner    *joiner
	snapshots *snapshotter
	space     *spaceWatch
	stalls    *stallWatch
	changes   *memberChanges
	callers   *callerCheck
	reads     *readIndex

	folder    *disk.Folder
	storage   *disk.Storage
	raftLog   hclog.Logger
	listener  *wire.Listener
	transport *raftTransport
	grpc      *grpc.Server   // of the node service
	gossip    *gossip.Gossip // nil for a node that stays alone

	applying  *semaphore.Weighted // bytes of commands
	proposals *proposals

	inbox      *evidenceInbox
	handedOver atomic.Bool // a voter has this node's evidence, or there is none
	superseded atomic.Pointer[error]

	leaving  atomic.Bool
	removed  atomic.Bool // from the cluster, as others say
	refusals limit.Rate  // of lines about connections of nodes that are no members

	cancel  context.CancelCauseFunc // ends ctx
	left    chan struct{}           // closed when the node has left its cluster
	failed  chan struct{}           // closed after the first failed write
	stopped chan struct{}           // closed when Raft has ended

	closeOnce sync.Once
	closeErr  error
}

// Open opens the node of a data folder and starts it. A folder without state belongs to no
// cluster yet: see Form and Join.
func Open(cfg Config) (*Node, error) { return open(cfg, options{}) }

// options are what tests change about a node.
type options struct {
	disk         disk.Hooks
	voters       voterConfirmer
	diskInterval time.Duration // between two looks at how much room there is
	lease        time.Duration // for which a leader leads on without word of a majority
	// address changes the address by which a node reaches another.
	address func(from, to uuid.UUID, address string) (string, error)
	// hidden keeps a node from seeing another that it gossips with.
	hidden func(self, other uuid.UUID) bool
	// silent keeps a node that closes from telling others, as if it were killed.
	silent bool
	// step is called at each step of forming a cluster; its error ends it there, as
	// if the node were killed.
	step func(formStep) error
}

func open(cfg Config, opts options) (_ *Node, err error) {
	if err := cfg.complete(); err != nil {
		return nil, err
	}
	n := &Node{
		raftNode: &raftNode{multiplier: cfg.RaftMultiplier, started: make(chan struct{}), snapshotting: semaphore.NewWeighted(1)}, cfg: cfg,
		applying: semaphore.NewWeighted(maxApplyingBytes), refusals: limit.Rate{Every: time.Second, Burst: 10},
		left: make(chan struct{}), failed: make(chan struct{}), stopped: make(chan struct{}),
	}
	n.ctx, n.cancel = context.WithCancelCause(context.Background())
	for _, step := range []func(options) error{n.openFolder, n.connect, n.startRaft, n.start} {
		if err := step(opts); err != nil {
			n.cancel(err)
			if n.raft != nil {
				return nil, errors.Join(err, n.Close())
			}
			return nil, errors.Join(err, n.release())
		}
	}
	return n, nil
}

// openFolder opens the data folder, and reads who the node is.
func (n *Node) openFolder(opts options) (err error) {
	if n.folder, err = disk.OpenFolder(n.cfg.DataDir); err != nil {
		return err
	}
	if err = n.folder.RequireRecovered(); err != nil {
		return err
	}
	if err = n.setAsideIfSuperseded(); err != nil {
		return err
	}
	if n.id, err = n.nodeID(); err != nil {
		return err
	}
	n.log = n.cfg.Logger.With("node", n.cfg.NodeName, "node_id", n.id.String())
	n.raftLog = newRaftLogger(n.log)

	if err = n.openStorage(opts); err != nil {
		return err
	}
	if err = n.markDisposable(); err != nil {
		return err
	}
	if err = n.openMismatch(); err != nil {
		return err
	}

	switch own := n.cluster.Load(); {
	case n.cfg.ClusterID == uuid.Nil, own == nil && n.cfg.Disposable:
	case own == nil:
		n.log.Warn("the data directory is empty; if the node had data before, its disk is not mounted", "data_dir", n.cfg.DataDir, "cluster_id", n.cfg.ClusterID.String())
	case *own != n.cfg.ClusterID:
		return fmt.Errorf("data directory %s belongs to cluster %s, but this node belongs to cluster %s (--cluster-id): check that the right disk is mounted",
			n.cfg.DataDir, own, n.cfg.ClusterID)
	}
	return nil
}

// connect opens the connections to other nodes. They are answered when the node has started.
func (n *Node) connect(opts options) error {
	n.addresses = gossip.OpenAddressBook(n.folder.File(disk.AddressesFile), n.log)
	n.gossip = n.newGossip(opts)
	tcp, err := wire.ListenOn(n.cfg.Network, n.cfg.RaftAddr)
	if err != nil {
		return fmt.Errorf("listen for other nodes: %w", err)
	}
	address := n.addressOf
	if opts.address != nil {
		address = func(id uuid.UUID) (string, error) {
			real, err := n.addressOf(id)
			if err != nil {
				return "", err
			}
			return opts.address(n.id, id, real)
		}
	}
	n.listener = wire.Listen(tcp, n.log, wire.Config{
		Self:    n.id,
		Cluster: n.cluster.Load,
		Epoch:   n.logEpoch,
		Joining: n.joining.Load,
		Address: address,
		TLS:     n.cfg.TLS,
		Network: n.cfg.Network,

		Insecure:          n.cfg.Insecure,
		TimeoutMultiplier: n.multiplier,
	})
	n.peers = &peers{n.raftNode, wire.NewCalls(n.listener), n.status}
	n.joiner = &joiner{
		peers: n.peers, identity: n.identity, gossip: n.gossip, cfg: &n.cfg, quiet: limit.Rate{Every: attemptsInterval}, left: n.left,
	}
	n.formation = &formation{peers: n.peers, identity: n.identity, gossip: n.gossip, cfg: &n.cfg, seeds: &n.joiner.seeds, step: opts.step}
	n.callers = &callerCheck{peers: n.peers}
	n.changes = &memberChanges{
		peers: n.peers, cfg: &n.cfg, storage: n.storage, gossip: n.gossip, fsm: n.cfg.FSM, admits: len(n.cfg.ReplicaKeys) > 0,
		applying: n.applying, lock: make(chan struct{}, 1), missed: map[uuid.UUID]time.Time{},
	}
	n.inbox = newEvidenceInbox(n.cfg.MemoryLimit)
	n.serveNodes()
	n.transport = newRaftTransport(n)
	n.changes.network = n.transport.network
	return nil
}

// startRaft starts Raft with what the folder holds.
func (n *Node) startRaft(opts options) error {
	err := n.storage.Read(func() (err error) {
		if err := n.storage.DiscardSuperseded(); err != nil { // a crash or an earlier release may have left some
			return err
		}
		log := n.storage.Log.ForRaft()
		config := n.raftConfig()
		config.LeaderLeaseTimeout = cmp.Or(opts.lease, config.LeaderLeaseTimeout)
		if _, ok := n.cfg.FSM.(verifyingFSM); ok {
			n.storage.Snapshots.SkipChecksumOnce()
		}
		entries := earlyLog{log, n.transport.early}
		n.raft, err = raft.NewRaft(config, n.stateMachine(), entries, log, n.storage.Snapshots, n.transport)
		if err != nil {
			err = n.storage.Damaged(err) // the settings are right, so it is what Raft read
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("start Raft: %w", err)
	}
	n.proposals = newProposals(n.raftNode, n.transport.commits)
	go n.transport.commits.run()
	go n.proposals.enter()
	go n.proposals.answer()
	n.reads = newReadIndex(n, opts.voters)
	n.snapshots = &snapshotter{raftNode: n.raftNode, storage: n.storage, fsm: n.cfg.FSM, cfg: &n.cfg}
	n.space = &spaceWatch{raftNode: n.raftNode, changes: n.changes, space: n.storage.Space, folder: n.cfg.DataDir, isNew: n.hasNoCommand}
	n.space.refusing.Store(n.storage.Space.Low() && n.hasNoCommand())
	n.stalls = &stallWatch{peers: n.peers, store: n.storage.Log, network: n.transport.network}
	n.watchLeader()
	go n.stopRaft()
	if n.HasState() { // the agreement has done its part
		if err = n.folder.Remove(disk.FormationFile); err != nil {
			return fmt.Errorf("data directory %s: %w", n.cfg.DataDir, err)
		}
	}
	return nil
}

// start begins all that goes on by itself.
func (n *Node) start(opts options) error {
	if err := n.gossip.Start(); err != nil {
		return err
	}
	close(n.started)

	go n.snapshots.run()
	go n.stalls.run()
	go n.watchMembers()
	go (&reaper{n.changes, &n.transport.responded, map[raft.ServerID]time.Duration{}}).run()
	go n.mismatch.Run(n.ctx)
	go n.space.run(cmp.Or(opts.diskInterval, diskInterval))
	if n.IsSoleVoter() {
		n.campaign()
	}
	n.log.Info("node opened", "data_dir", n.cfg.DataDir, "raft_addr", n.RaftAddr(), "has_state", n.HasState())
	return nil
}

// nodeID returns the id of the data folder, which is that of the certificate if there is one.
func (n *Node) nodeID() (uuid.UUID, error) {
	files := n.cfg.TLS
	if files == nil {
		return n.folder.NodeID(uuid.Nil, "")
	}
	if files.CAKeyFile != "" { // the certificate takes its id from the folder
		id, err := n.folder.NodeID(uuid.Nil, "")
		if err != nil {
			return uuid.Nil, err
		}
		if err := files.MakeFor(id); err != nil {
			return uuid.Nil, fmt.Errorf("TLS between nodes: %w", err)
		}
		return id, nil
	}
	certified, err := files.NodeID()
	if err != nil {
		return uuid.Nil, fmt.Errorf("TLS between nodes: %w", err)
	}
	return n.folder.NodeID(certified, files.CertFile)
}

func (n *Node) raftConfig() *raft.Config {
	c := raft.DefaultConfig()
	c.ProtocolVersion = raft.ProtocolVersionMax
	c.HeartbeatTimeout = n.scaled(heartbeatTimeout)
	c.ElectionTimeout = n.scaled(electionTimeout)
	c.LeaderLeaseTimeout = n.scaled(leaderLeaseTimeout)
	c.CommitTimeout = commitTimeout
	c.BatchApplyCh = true
	// Raft reads as many entries at a time for each follower that is behind, however large they are.
	c.MaxAppendEntries = int(min(max(n.cfg.MemoryLimit/32/MaxCommandSize, minBatch), maxBatch))
	// Only Close and a failed write end Raft, so that waiting calls always hear of it.
	c.ShutdownOnRemove = false
	c.SnapshotThreshold, c.SnapshotInterval = never, time.Hour
	c.TrailingLogs = n.cfg.TrailingLogs
	c.LocalID = n.serverID()
	c.Logger = n.raftLog
	return c
}

// RaftAddr is the address the node listens on for other nodes.
func (n *Node) RaftAddr() string { return n.listener.Addr().String() }

// Failed is closed when a write to the disk has failed, or the log turned out to be damaged.
// The node then takes part in nothing more; the process should end, saying Err.
func (n *Node) Failed() <-chan struct{} { return n.failed }

// Close stops the node. What was acknowledged is durable already, so Close writes nothing. It returns an error if Raft has not
// stopped within five seconds, not counting a commit that is under way and has not hung. The data directory then stays locked,
// since something may still write to it.
func (n *Node) Close() error {
	n.closeOnce.Do(func() {
		n.cancel(errClosed)
		told := make(chan struct{})
		go func() {
			defer close(told)
			n.gossip.Close()
		}()
		late := time.After(closeTimeout)
		if !n.awaitRaft() {
			n.closeErr = fmt.Errorf("cluster: Raft did not stop within %s; data directory %s remains locked until the process exits", closeTimeout, n.cfg.DataDir)
			if cause := n.Err(); cause != errClosed {
				n.closeErr = fmt.Errorf("%w; the node had failed: %w", n.closeErr, cause)
			}
			return
		}
		select {
		case <-told: // nothing writes to the data folder any more
		case <-late:
		}
		n.closeErr = n.release()
	})
	return n.closeErr
}

// awaitRaft reports whether Raft has stopped in time. Like the log's watchdog it counts ticks, so a process that is paused or starved of
// CPU does not blame Raft. Raft cannot stop during a commit, and it is for that watchdog to decide when one has hung.
func (n *Node) awaitRaft() bool {
	ticker := time.NewTicker(closeTick)
	defer ticker.Stop()
	for left := closeTimeout; left > 0; left -= closeTick {
		select {
		case <-n.stopped:
			return true
		case <-ticker.C:
		}
		if n.storage.Log.Committing() {
			left = max(left, closeGrace)
		}
	}
	return false
}

// fail ends the node after a failed write, or a damaged entry. It logs last: the log may go
// to the disk that hangs.
func (n *Node) fail(err error) {
	n.cancel(err)
	close(n.failed)
	n.log.Error("cannot read or write the Raft log; stopping the node", "error", err)
}

// stopRaft ends Raft when the node fails or closes.
func (n *Node) stopRaft() {
	<-n.ctx.Done()
	raftEnd := n.raft.Shutdown()
	// Before waiting: a goroutine of Raft's may be waiting for another node's answer, for
	// minutes where it sends a snapshot. And if a write has failed, Raft's main goroutine
	// may hang in it, and its heartbeats go on until it returns: without connections
	// they reach nobody.
	if err := n.listener.Close(); err != nil {
		n.log.Error("failed to close the connections to other nodes", "error", err)
	}
	n.transport.CloseStreams()
	if err := errors.Join(n.transport.Close(), raftEnd.Error()); err != nil {
		n.log.Error("failed to stop Raft", "error", err)
	}
	_ = n.snapshotting.Acquire(context.Background(), 1) // an install may still be discarding entries
	close(n.stopped)
}

// release closes what is open. Raft must have ended.
func (n *Node) release() error {
	var errs []error
	if n.transport != nil {
		errs = append(errs, n.transport.Close())
	}
	if n.listener != nil {
		n.conns.Close()
		n.grpc.Stop()
		errs = append(errs, n.listener.Close())
	}
	if n.storage != nil {
		errs = append(errs, n.storage.Close())
	}
	if n.addresses != nil {
		n.addresses.Close()
	}
	if n.folder != nil {
		errs = append(errs, n.folder.Close())
	}
	return errors.Join(errs...)
}
