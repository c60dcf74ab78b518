package node

import (
	"cmp"
	"crypto/x509"
	"log/slog"
	"net/netip"
	"net/url"
	"time"

	"github.com/google/uuid"

	"github.com/remit-io/remit/cluster/wire"
	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/server/auditlog"
	"github.com/remit-io/remit/server/authzen"
	"github.com/remit-io/remit/server/ingress"
)

// Config says how to open a node. The addresses may have port 0.
type Config struct {
	// DataDir is the folder for all that lasts. It is created if it does not exist.
	DataDir string
	// NodeName is for people.
	NodeName string
	// Version is the release that the node says it runs; "unknown" if empty.
	Version string

	HTTPAddr string
	GRPCAddr string
	// MetricsAddr is where Prometheus needs no key; nowhere if empty.
	MetricsAddr string
	// MetricsOptional lets the node start without metrics if it cannot listen there.
	MetricsOptional bool
	// RaftAddr is for other nodes.
	RaftAddr string
	// GossipAddr is where the node finds others. A node that stays alone needs none.
	GossipAddr string
	// AdvertiseAddr is the host by which others reach the node, if it is not the one that it
	// listens on.
	AdvertiseAddr string
	// These are the ports at which others reach the node, where they are not the ones that it listens on.
	AdvertiseHTTPPort, AdvertiseGRPCPort, AdvertiseRaftPort, AdvertiseGossipPort int
	// Seeds are gossip addresses of other nodes.
	Seeds []string
	// GossipKey encrypts gossip and console sessions. SecondaryGossipKeys only decrypt them, during a rotation.
	GossipKey           []byte
	SecondaryGossipKeys [][]byte
	// TLS is for all connections but gossip; nil for none.
	TLS *wire.TLS
	// Insecure allows connections to other machines without encryption.
	Insecure bool
	// Network stands in for the sockets at all these addresses, and for those to other nodes; nil for the machine's own.
	Network wire.Network

	// Replica makes a node that never votes.
	Replica bool
	// Disposable makes the node a replica that joins the cluster at Seeds by itself, and leaves when it shuts down. The cluster removes it
	// once it has been unreachable for DisposableTimeout, a minute by default.
	Disposable        bool
	DisposableTimeout time.Duration
	// ReplicaKeys are the secrets with which a leader admits disposable replicas. Such a replica sends the first.
	ReplicaKeys []string
	// Expect is the number of nodes of the cluster that the node starts if its data folder is
	// empty. With 0 it waits until somebody makes it join a cluster.
	Expect int
	// JoinKey is a cluster key. With it, a node whose data folder is empty joins the cluster at
	// Seeds by itself. With Expect, it starts a cluster only if there is none.
	JoinKey string
	// ClusterID, if set, is the only cluster that the node belongs to or joins.
	ClusterID uuid.UUID
	// BootstrapRecord, if set, is the file that shows that DataDir has held a cluster, which is why Expect is 0.
	BootstrapRecord string
	// OnMember, if set, is called by Form once the node has a cluster's log, and before it writes the cluster's first command.
	OnMember func()
	// Level is the newest level of formats and semantics that the node claims to support;
	// fsm.MaxLevel if zero.
	Level uint32
	// MaxLevel, unless zero, keeps the cluster's level from rising above it, so that an upgrade can be rolled back. A new cluster starts
	// there. The node still works in a cluster whose level is higher.
	MaxLevel uint32
	// minLevel is server.Config.MinLevel, for tests.
	minLevel uint32
	// RootKey is the secret of the first key of a new cluster; random if empty.
	RootKey string
	// RootKeyHash, unless zero, takes the place of RootKey: it is the SHA-256 hash of that secret.
	RootKeyHash [32]byte
	// SaveRootKey, if set, gets a random root key before that becomes valid. If it fails, the cluster does not start.
	SaveRootKey func(key string) error
	// BootstrapProject is the name of the first project of a new cluster.
	BootstrapProject string
	// NoRateLimits starts a new cluster without rate limits.
	NoRateLimits bool

	// These say when to take snapshots, and how much of the log to keep after one. Package
	// cluster has defaults for them.
	SnapshotThreshold uint64
	SnapshotInterval  time.Duration
	SnapshotBytes     uint64
	TrailingLogs      uint64
	// HungStoreTimeout and MinFreeDisk (bytes) also have defaults in package cluster, and
	// StalenessBound in package server.
	HungStoreTimeout time.Duration
	MinFreeDisk      uint64
	StalenessBound   time.Duration
	// RaftMultiplier scales Raft's timeouts, from 1 to cluster.MaxRaftMultiplier; 1 if zero.
	RaftMultiplier int
	// DrainDelay is how long a node that closes still takes new connections and calls. It says at once
	// that it is not ready, but load balancers ask only now and then. A node without other members, or
	// one that was not ready, does not wait.
	DrainDelay time.Duration
	// MaxConnectionAge is how old clients' connections get, a tenth more or less; 0 for any age. Then clients are asked
	// to connect anew, so that load balancers can spread them again.
	MaxConnectionAge time.Duration
	// TrustedProxies say in X-Forwarded-For for whom they call. From anybody else the node ignores that header.
	TrustedProxies ingress.Proxies
	// PrivateIssuers are the private or loopback networks in which identity providers may be.
	PrivateIssuers []netip.Prefix
	// IssuerCAs sign the certificates of identity providers; nil for those of the machine.
	IssuerCAs *x509.CertPool
	// IssuerProxy leads to identity providers outside PrivateIssuers; nil for none.
	IssuerProxy *url.URL
	// AuditLog is where the node writes every change of the cluster; nowhere if zero.
	AuditLog auditlog.Target
	// Backup is the continuous backup; nil for none. BackupBuffer is how many bytes of log the node keeps for it at most.
	Backup       Backup
	BackupBuffer uint64
	// Decisions says which checks the node writes, and where; nowhere if its target is zero.
	Decisions auditlog.DecisionConfig
	// TraceEndpoint is the URL of the OpenTelemetry collector that gets a span of each call; nowhere if empty.
	TraceEndpoint string
	// ResourceTemplates say which URIs the resources of AuthZEN have, where they are not the usual ones.
	ResourceTemplates authzen.Templates
	// ForwardAuthRoutes is the file with the route table for reverse proxies; none if empty. The node reloads it when it changes.
	ForwardAuthRoutes string
	// MemoryLimit is how many bytes of memory the node may use; 0 for no limit.
	MemoryLimit uint64

	Logger *slog.Logger
	// Halt ends the process, because the node cannot go on. It must not return.
	Halt func(error)
}

// heldLevel is the highest level at which the node starts a cluster, or to which it raises one.
func (c *Config) heldLevel() uint32 {
	return min(cmp.Or(c.Level, fsm.MaxLevel), cmp.Or(c.MaxLevel, fsm.MaxLevel))
}
