package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"net"
	"time"
	"unicode/utf8"

	"github.com/google/uuid"
	"github.com/hashicorp/raft"

	"github.com/remit-io/remit/cluster/gossip"
	"github.com/remit-io/remit/cluster/mismatch"
	"github.com/remit-io/remit/cluster/wire"
	clusterv1 "github.com/remit-io/remit/proto/cluster/v1"
	nodev1 "github.com/remit-io/remit/proto/node/v1"
)

// FSM is the state machine the node replicates commands to.
type FSM interface {
	raft.FSM
	// Revision is the log index of the newest command applied, zero before the
	// first. It is called at any time, from any goroutine.
	Revision() uint64
}

// A verifyingFSM rejects a corrupt snapshot in Restore, so the node need not read the file twice when it starts.
type verifyingFSM interface{ VerifiesSnapshots() }

// Config says how to open a node. DataDir, RaftAddr and FSM are required.
type Config struct {
	// DataDir is the folder that holds everything durable. It is made where it is missing.
	DataDir string
	// NodeName names the node to people. A node that has lost its data also replaces its old member by it.
	NodeName string
	// RaftAddr is the host:port to listen on for other nodes. Port 0 takes a free one.
	RaftAddr string
	// AdvertiseAddr is the host under which other nodes reach this one, where it is
	// not that of the addresses listened on.
	AdvertiseAddr string
	// AdvertiseRaftPort and AdvertiseGossipPort are the ports at which other nodes reach this one, where
	// they are not those listened on.
	AdvertiseRaftPort, AdvertiseGossipPort int
	// GossipAddr is the host:port to gossip on, over UDP and TCP; empty for a node
	// that stays alone.
	GossipAddr string
	// GossipKey encrypts gossip: 16, 24 or 32 bytes that all nodes accept; nil
	// leaves it open.
	GossipKey []byte
	// SecondaryGossipKeys only decrypt gossip, so that nodes can change GossipKey one at a time.
	SecondaryGossipKeys [][]byte
	// Seeds are gossip addresses of other nodes, to find the cluster by.
	Seeds []string
	// Expect is the Formation.Expect of a node that joins by itself, too. Others have to know it from the first
	// moment: otherwise each of them could take itself for the only one that forms a cluster.
	Expect int
	// ClusterID is the cluster that the node is part of; the zero one if that is not said.
	// The node then takes no data folder of another cluster and joins no other.
	ClusterID uuid.UUID
	// BootstrapRecord, if set, is the file that shows that DataDir has held a cluster. A node without state names it while it waits.
	BootstrapRecord string
	// HTTPAddr and GRPCAddr are where clients reach the node; members are told.
	HTTPAddr, GRPCAddr string
	// TLS is the node's certificate and the authority it trusts; nil leaves
	// connections between nodes unencrypted.
	TLS *wire.TLS
	// Insecure allows unencrypted connections to other machines.
	Insecure bool
	// Network stands in for the sockets of the machine, unless it is nil.
	Network wire.Network
	// Replica makes the node one that will never vote.
	Replica bool
	// Disposable makes the node a replica that joins with StayJoined, and leaves with Withdraw. The cluster removes it
	// once it has been unreachable for DisposableTimeout, a minute by default.
	Disposable        bool
	DisposableTimeout time.Duration
	// ReplicaKeys are the secrets with which a leader admits disposable replicas. Such a replica sends the first.
	ReplicaKeys []string
	// Heir, unless nil, takes over the evidence of nodes that leave.
	Heir Heir
	// Admit, unless nil, can reject a disposable replica for its level or its memory limit. The leader calls done once it has decided.
	Admit func(id string, level uint32, memory uint64) (done func(), err error)
	// Version is the release the node runs, and Level the newest level of formats
	// and semantics it supports; members are told.
	Version string
	Level   uint32
	// MaxLevel, unless zero, is a level above which the node does not let the cluster rise.
	MaxLevel uint32
	// OnCommit hears how long each command took that this node put into the log, until it was applied.
	// OnApply hears how long each batch of entries took the state machine. Both may be nil.
	OnCommit, OnApply func(took time.Duration)
	// Describe returns what the state machine's side knows of itself; nil for nothing.
	Describe func() Description
	// Digest returns the digest of the state at a checkpoint, as soon as there is
	// one; nil where there are no checkpoints.
	Digest func(ctx context.Context, revision uint64) ([]byte, error)
	// Await waits until the state has a revision. It is for those who ask when the node had it; nil if nobody does.
	Await func(ctx context.Context, revision uint64) error
	// Sums returns the newest running sums of the state that are known at or below a
	// revision, newest first; none where the state has none. Members compare theirs all
	// the time. Nil leaves that out.
	Sums func(revision uint64) []mismatch.Sum
	// ApplyNoop writes a command that changes nothing, on the leader. It goes with Sums.
	ApplyNoop func(ctx context.Context) error
	// OnLeave is told true when the node begins to leave its cluster, so that no new
	// clients come, and false if it then stays.
	OnLeave func(leaving bool)
	// OnMemberChange hears of each change that this node makes as the leader. It must not block, and may be nil.
	OnMemberChange func(MemberChange)
	// Requester returns who has made the API call that a context belongs to, or nil. It may be nil itself.
	Requester func(ctx context.Context) *nodev1.Requester
	// IsRoutine, unless nil, reports whether members propose such a command in normal operation. The leader warns of all others.
	IsRoutine func(command []byte) bool
	// FSM receives the commands. It may also be a raft.BatchingFSM.
	FSM FSM
	// Logger receives the node's log lines; nil discards them.
	Logger *slog.Logger

	// SnapshotThreshold is how many log entries make the next snapshot due (default 8192).
	SnapshotThreshold uint64
	// SnapshotInterval is how often that is looked at, to twice as long (default 30 s).
	SnapshotInterval time.Duration
	// SnapshotBytes is how many bytes of new log entries make a snapshot due at once
	// (default 64 MiB), unless the newest snapshot is larger: then it is as many as that.
	SnapshotBytes uint64
	// TrailingLogs is how many log entries stay behind a snapshot (default 10240), or
	// as many as take SnapshotBytes if those are fewer.
	TrailingLogs uint64
	// RaftMultiplier scales Raft's heartbeat, election and leader lease timeouts, and those for connecting to other
	// nodes: from 1, the default, to MaxRaftMultiplier.
	RaftMultiplier int
	// HungStoreTimeout is how long a write to the log may take (default 10 s). After
	// that the disk counts as hung, and the node fails as if the write had.
	HungStoreTimeout time.Duration
	// MinFreeDisk is the number of free bytes below which the disk of the data folder
	// is low (default 256 MiB), until a quarter more is free. A leader whose disk is
	// low hands leadership over, or refuses commands where no other voter can lead.
	MinFreeDisk uint64
	// MemoryLimit is how many bytes of memory the node may use, 0 if it does not know;
	// members are told.
	MemoryLimit uint64
	// RetainFrom returns the lowest index that compaction should keep for a backup; nil for none. It keeps
	// no entry for that purpose beyond the newest RetainBytes of the log.
	RetainFrom  func() uint64
	RetainBytes uint64
}

// heldLevel is the highest level to which the node lets the cluster rise.
func (c *Config) heldLevel() uint32 { return min(c.Level, cmp.Or(c.MaxLevel, c.Level)) }

// Description is what is above the log: the part of a node's status that this
// room does not know.
type Description struct {
	// Level is that of the state.
	Level uint32
	// NotReady says why the node does not answer default reads; empty if it does.
	NotReady string
	// Age is how old the state may be; negative before the first word of a leader.
	Age time.Duration
	// Problem is what operators should look at although the node answers; empty if there is nothing.
	Problem string
	// StateBytes is about how much memory the state takes.
	StateBytes uint64
	// Backup is the progress of the continuous backup; nil without one.
	Backup *clusterv1.BackupStatus
}

// MaxRaftMultiplier is the largest Config.RaftMultiplier.
const MaxRaftMultiplier = 10

const (
	defaultSnapshotThreshold = 8192
	defaultSnapshotInterval  = 30 * time.Second
	defaultSnapshotBytes     = 64 << 20
	defaultTrailingLogs      = 10240

	// never is a threshold that Raft does not reach by itself: see snapshotter.
	never = math.MaxUint64
)

// complete refuses what makes no sense, and fills in what is left out.
func (c *Config) complete() error {
	switch {
	case c.DataDir == "":
		return errors.New("cluster: a data directory is required")
	case c.RaftAddr == "":
		return errors.New("cluster: a listen address for other nodes is required")
	case c.FSM == nil:
		return errors.New("cluster: a state machine is required")
	case c.Disposable && (len(c.ReplicaKeys) == 0 || len(c.Seeds) == 0 || c.GossipAddr == ""):
		return errors.New("cluster: a disposable replica needs a replica key, seeds and a gossip address")
	case c.RaftMultiplier < 0 || c.RaftMultiplier > MaxRaftMultiplier:
		return fmt.Errorf("cluster: invalid Raft multiplier %d: expected 1 to %d", c.RaftMultiplier, MaxRaftMultiplier)
	}
	c.Logger = cmp.Or(c.Logger, slog.New(slog.DiscardHandler))
	c.Replica, c.DisposableTimeout = c.Replica || c.Disposable, cmp.Or(c.DisposableTimeout, DefaultDisposableTimeout)
	c.setStorageDefaults()
	return c.checkAddresses()
}

// setStorageDefaults fills in what says nothing of storage.
func (c *Config) setStorageDefaults() {
	c.SnapshotThreshold = cmp.Or(c.SnapshotThreshold, defaultSnapshotThreshold)
	c.SnapshotInterval = cmp.Or(c.SnapshotInterval, defaultSnapshotInterval)
	c.SnapshotBytes = cmp.Or(c.SnapshotBytes, defaultSnapshotBytes)
	c.TrailingLogs = cmp.Or(c.TrailingLogs, defaultTrailingLogs)
}

// checkAddresses refuses what other nodes could not use.
func (c Config) checkAddresses() error {
	if c.GossipAddr == "" {
		return nil
	}
	if len(c.NodeName) > gossip.MaxNameBytes || !utf8.ValidString(c.NodeName) {
		return fmt.Errorf("cluster: invalid node name %q: expected valid UTF-8 of at most %d bytes", c.NodeName, gossip.MaxNameBytes)
	}
	switch len(c.GossipKey) {
	case 0, 16, 24, 32:
	default:
		return fmt.Errorf("cluster: the gossip key is %d bytes long: expected 16, 24 or 32", len(c.GossipKey))
	}
	for _, seed := range c.Seeds {
		if host, port, err := net.SplitHostPort(seed); err != nil || host == "" || port == "" {
			return fmt.Errorf("cluster: invalid gossip address %q: expected the host:port of another node", seed)
		}
	}
	if c.AdvertiseAddr != "" {
		host := c.AdvertiseAddr
		if _, _, err := net.SplitHostPort(host); err == nil || len(host) > gossip.MaxHostBytes || unspecified(host) {
			return fmt.Errorf("cluster: invalid advertised address %q: expected a host name or IP address that other nodes can reach, without a port", host)
		}
		return nil
	}
	for what, address := range map[string]string{"for other nodes": c.RaftAddr, "for gossip": c.GossipAddr} {
		host, _, err := net.SplitHostPort(address)
		if err != nil {
			return fmt.Errorf("cluster: invalid listen address %s: %w", what, err)
		}
		if host == "" || unspecified(host) {
			return fmt.Errorf("cluster: the node listens %s on the wildcard address %s, so other nodes cannot tell where to reach it: "+
				"set --advertise-addr, or listen on a specific address", what, address)
		}
	}
	return nil
}

func unspecified(host string) bool {
	ip := net.ParseIP(host)
	return ip != nil && ip.IsUnspecified()
}
