// Package node puts a node together, for programs and for tests: its copy of the replicated log
// (package cluster), the state that the log leads to (package fsm), and what answers calls
// (package server).
//
// Open starts a node and Close ends it. A closed node leaves nothing behind but its data folder,
// and the next one can have the same folder and the same addresses. A node that fails to open
// leaves nothing running either.
package node

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"log/slog"
	"net"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/codes"

	"github.com/remit-io/remit/cluster"
	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/proto/reason"
	"github.com/remit-io/remit/server"
	"github.com/remit-io/remit/server/auditlog"
	"github.com/remit-io/remit/server/internal/metrics"
	"github.com/remit-io/remit/server/internal/nodeevents"
	"github.com/remit-io/remit/server/internal/rest"
	"github.com/remit-io/remit/server/internal/routes"
	"github.com/remit-io/remit/server/signin"
	"github.com/remit-io/remit/server/tracing"
)

// A Node is one node of a cluster, with its servers.
type Node struct {
	cfg     Config
	logger  *slog.Logger
	store   *fsm.Store
	cluster *cluster.Node
	// server is nil while the node opens. The cluster may ask for it before that.
	server  atomic.Pointer[server.Server]
	servers *servers
	calls   lateHandler                  // those over HTTP
	audit   atomic.Pointer[auditlog.Log] // nil without a target
	metrics *metrics.Metrics
	// decisions is nil without a target.
	decisions *auditlog.DecisionLog
	tracer    *tracing.Tracer // nil without an endpoint
	people    *signin.Verifier
	routes    *routes.File // nil without a route table

	bootstrap   bootstrap
	formed      atomic.Bool // Form has returned without an error
	drain       drain
	evidence    evidenceKeeper
	unconfirmed unconfirmedLog
	skipped     atomic.Pointer[skippedSpan] // for the backup
	urgent      chan struct{}               // see UrgentSource
	events      *nodeevents.Outbox

	stop    context.CancelFunc // ends what runs in the background
	running sync.WaitGroup
}

// Open opens a node and serves. A cluster of one node is ready when Open returns. Any other node,
// and a new one with Config.JoinKey, forms or finds its cluster in Form.
func Open(ctx context.Context, cfg Config) (_ *Node, err error) {
	n := &Node{cfg: cfg, logger: cfg.Logger, metrics: metrics.New(cmp.Or(cfg.Version, "unknown")), calls: lateHandler{open: make(chan struct{})}}
	n.evidence.node = n
	n.unconfirmed.node = n
	n.events = nodeevents.New(cfg.DataDir, cfg.Logger)
	if cfg.ForwardAuthRoutes != "" {
		if n.routes, err = routes.Open(cfg.ForwardAuthRoutes, cfg.Logger); err != nil {
			return nil, err
		}
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, n.Close())
		}
	}()
	var listenErr error
	if n.servers, listenErr = listen(&cfg); listenErr == nil {
		n.serveHTTP()
		n.logger.Info("loading the node's data", "data_dir", cfg.DataDir, "http_addr", n.HTTPAddr())
	}
	// The error of the cluster comes first. If somebody starts a node twice, it helps more to
	// know who has the data folder than which port is in use.
	if err = n.openCluster(); err != nil {
		return nil, err
	}
	if cfg.Decisions.Target != (auditlog.Target{}) {
		cfg.Decisions.Logger = cfg.Logger
		n.decisions = auditlog.OpenDecisions(cfg.Decisions)
	}
	if listenErr != nil {
		return nil, listenErr
	}
	if err = n.servers.listenForMetrics(&cfg); err != nil {
		return nil, err
	}
	n.people, n.urgent = n.newVerifier(), make(chan struct{}, 1)
	api := server.Config{
		Log: n.cluster, Store: n.store, Logger: cfg.Logger, Observer: n, Unconfirmed: n.unconfirmed.state,
		Cluster: n.cluster, Level: cfg.heldLevel(), StalenessBound: cfg.StalenessBound, MemoryLimit: cfg.MemoryLimit, People: n.people,
		Urgent: n.urgent, OnDownload: n.noteDownload, MinLevel: cfg.minLevel,
	}
	if cfg.TraceEndpoint != "" {
		about := tracing.Config{Endpoint: cfg.TraceEndpoint, Node: cmp.Or(cfg.NodeName, n.cluster.ID()), Version: cmp.Or(cfg.Version, "unknown"), Logger: cfg.Logger}
		if n.tracer, err = tracing.Open(about); err != nil {
			return nil, err
		}
		api.Tracer = n.tracer
	}
	s := server.New(api)
	n.server.Store(s)
	n.metrics.Watch(n.figures)

	background, stop := context.WithCancel(context.Background())
	n.stop = stop
	n.running.Go(func() { s.Run(background) })
	n.events.Load()
	n.running.Go(func() { n.events.Run(background, n.commitEvent) })
	n.running.Go(func() { n.takeKeyRequests(background) })
	n.running.Go(func() { n.unconfirmed.releaseWhenConfirmed(background) })
	n.running.Go(func() {
		select {
		case <-n.cluster.Failed():
			cfg.Halt(n.cluster.Err())
		case <-background.Done():
		}
	})
	if n.routes != nil {
		n.running.Go(func() { n.routes.Watch(background) })
	}
	n.evidence.load(s)
	n.running.Go(func() { n.evidence.run(background) })
	n.running.Go(func() { n.forgetCurrentMembers(background) })
	n.serve(s)
	if cfg.AuditLog != (auditlog.Target{}) {
		n.audit.Store(auditlog.Open(auditlog.Config{Target: cfg.AuditLog, Source: server.AuditSource{Server: s}, Folder: cfg.DataDir, Logger: cfg.Logger}))
	}
	if cfg.Backup != nil {
		n.running.Go(func() { cfg.Backup.Run(background, backupSource{n}) })
	}
	if cfg.JoinKey != "" || cfg.Disposable {
		n.running.Go(func() { n.joinByItself(background) })
	}
	if cfg.Expect == 1 && cfg.JoinKey == "" || n.cluster.IsSoleVoter() {
		if err := n.Form(ctx); err != nil {
			return nil, err
		}
	}
	return n, nil
}

func (n *Node) openCluster() (err error) {
	cfg := n.cfg
	n.store = fsm.NewStore(cfg.Halt)
	n.store.LimitParsing(func(pending uint64) bool { return hasRoom(cfg.MemoryLimit, pending) })
	own := cluster.Config{
		DataDir: cfg.DataDir, NodeName: cfg.NodeName, FSM: stateMachine{n.store}, Logger: cfg.Logger,
		RaftAddr: cfg.RaftAddr, GossipAddr: cfg.GossipAddr, AdvertiseAddr: cfg.AdvertiseAddr,
		AdvertiseRaftPort: cfg.AdvertiseRaftPort, AdvertiseGossipPort: cfg.AdvertiseGossipPort,
		Seeds: cfg.Seeds, ClusterID: cfg.ClusterID, TLS: cfg.TLS, Insecure: cfg.Insecure, Network: cfg.Network,
		GossipKey: cfg.GossipKey, SecondaryGossipKeys: cfg.SecondaryGossipKeys,
		Replica: cfg.Replica, Version: cmp.Or(cfg.Version, "unknown"), Level: cmp.Or(cfg.Level, fsm.MaxLevel), MaxLevel: cfg.MaxLevel,
		SnapshotThreshold: cfg.SnapshotThreshold, SnapshotInterval: cfg.SnapshotInterval, SnapshotBytes: cfg.SnapshotBytes,
		TrailingLogs: cfg.TrailingLogs, MinFreeDisk: cfg.MinFreeDisk, HungStoreTimeout: cfg.HungStoreTimeout, MemoryLimit: cfg.MemoryLimit,
		Describe: n.describe, Digest: n.digest, Await: n.await, Sums: n.sums, ApplyNoop: n.applyNoop, OnLeave: n.onLeave,
		OnCommit: n.metrics.Committed, OnApply: n.metrics.Applied, RaftMultiplier: cfg.RaftMultiplier,
		Disposable: cfg.Disposable, DisposableTimeout: cfg.DisposableTimeout, ReplicaKeys: cfg.ReplicaKeys, Admit: n.admit,
		Heir: &n.evidence, BootstrapRecord: cfg.BootstrapRecord,
		OnMemberChange: n.noteMemberChange, Requester: server.RequesterOf, IsRoutine: isNodeEvent,
	}
	if cfg.JoinKey != "" {
		own.Expect = cfg.Expect
	}
	if cfg.Backup != nil {
		own.FSM = &spanTracker{stateMachine: stateMachine{n.store}, skipped: &n.skipped}
		own.RetainFrom, own.RetainBytes = func() uint64 { return cfg.Backup.Status().GetRevision() }, cfg.BackupBuffer
	}
	if n.servers.httpListener != nil && n.servers.grpcListener != nil {
		own.HTTPAddr = n.advertised(n.servers.httpListener, cfg.AdvertiseHTTPPort)
		own.GRPCAddr = n.advertised(n.servers.grpcListener, cfg.AdvertiseGRPCPort)
	}
	n.cluster, err = cluster.Open(own)
	return err
}

// warnIf logs an error that the node can live with.
func (n *Node) warnIf(err error, message string) {
	if err != nil {
		n.logger.Warn(message, "reason", err)
	}
}

// advertised is how others reach an address that the node listens on, at a port of its own unless that is 0.
func (n *Node) advertised(l net.Listener, port int) string {
	address := reachable(l.Addr().String(), n.cfg.AdvertiseAddr, n.cfg.RaftAddr)
	if port == 0 {
		return address
	}
	host, _, _ := net.SplitHostPort(address)
	return net.JoinHostPort(host, strconv.Itoa(port))
}

// reachable puts the advertised host, if there is one, in place of that on which a node listens. If that is every
// address of the machine, it takes the one by which other machines reach the node for Raft.
func reachable(listens, advertised, raftAddr string) string {
	host, port, _ := net.SplitHostPort(listens)
	if ip := net.ParseIP(host); advertised == "" && ip != nil && ip.IsUnspecified() {
		raftHost, _, _ := net.SplitHostPort(raftAddr)
		if ip := net.ParseIP(raftHost); raftHost != "localhost" && !ip.IsLoopback() {
			advertised = raftHost
		}
	}
	return net.JoinHostPort(cmp.Or(advertised, host), port)
}

// MetricsAddr is where the node listens for Prometheus; empty if it does not.
func (n *Node) MetricsAddr() string {
	if n.servers.metricsListener == nil {
		return ""
	}
	return n.servers.metricsListener.Addr().String()
}

// HTTPAddr is where the node listens for REST and health checks.
func (n *Node) HTTPAddr() string { return n.servers.httpListener.Addr().String() }

// GRPCAddr is where the node listens for gRPC.
func (n *Node) GRPCAddr() string { return n.servers.grpcListener.Addr().String() }

// HasState reports whether the node belongs to a cluster.
func (n *Node) HasState() bool { return n.cluster.HasState() }

// ClusterID is the cluster that the node belongs to; zero if it belongs to none.
func (n *Node) ClusterID() fsm.ID {
	id, _ := n.cluster.ClusterID()
	return id
}

// Waiting says why the node belongs to no cluster yet.
func (n *Node) Waiting() string { return n.cluster.Waiting() }

// HasKey reports whether a secret is a valid key of the cluster.
func (n *Node) HasKey(secret string) bool {
	_, _, ok := n.store.State().Key(sha256.Sum256([]byte(secret)))
	return ok
}

// Left is closed once the node has left its cluster.
func (n *Node) Left() <-chan struct{} { return n.cluster.Left() }

// Failed receives an error if a port for clients stops serving by itself, or if a disposable replica predates a recovery.
func (n *Node) Failed() <-chan error { return n.servers.failed }

var notStarted = reason.New(codes.Unavailable, "NODE_NOT_READY", "this node failed to start: see its log for the reason, and use another node")

// Close lets calls finish and ends the node, within ten seconds and Config.DrainDelay.
func (n *Node) Close() error {
	n.turnAway()
	n.calls.set(rest.Failing(notStarted.With())) // if it has not opened
	if n.cluster != nil {
		n.stepDown()
		if n.drain.wait() {
			n.stepDown() // it may lead again
		}
	}
	handoverDeadline := time.Now().Add(handoverTimeout)
	errs := []error{n.servers.close()}
	if n.stop != nil {
		n.flushEvents()
	}
	if audit := n.audit.Load(); audit != nil {
		audit.Close()
	}
	if n.decisions != nil {
		n.decisions.Close()
	}
	if n.tracer != nil {
		n.tracer.Close()
	}
	if n.people != nil {
		n.people.Close()
	}
	if n.stop != nil {
		n.stop()
	}
	n.running.Wait()
	if n.cluster != nil {
		n.evidence.close(handoverDeadline)
		n.withdraw()
		n.releaseLease()
		n.warnOfLostEvents()
		errs = append(errs, n.cluster.Close())
	}
	return errors.Join(errs...)
}

// releaseLease reports that a node which has left its cluster serves no more. If that fails, stops wait until its staleness bound has passed.
func (n *Node) releaseLease() {
	if !n.hasLeft() {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), withdrawTimeout)
	defer cancel()
	if err := n.cluster.ReleaseLease(ctx, n.cluster.ID()); err != nil {
		n.logger.Info("cannot tell the leader that this node has shut down", "error", err)
	}
}

func (n *Node) hasLeft() bool {
	select {
	case <-n.cluster.Left():
		return true
	default:
		return false
	}
}
