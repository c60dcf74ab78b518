// Package server serves the API: it wires the request pipeline (internal/rpc), the services
// (internal/api) and the leader's jobs (internal/leader). It knows the state, but not how commands are replicated. DESIGN.md
// says what it promises, and why it is built this way.
package server

import (
	"cmp"
	"context"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/health"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"

	"github.com/remit-io/remit/fsm"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	clusterv1 "github.com/remit-io/remit/proto/cluster/v1"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
	identityv1 "github.com/remit-io/remit/proto/identity/v1"
	mappingsv1 "github.com/remit-io/remit/proto/mappings/v1"
	nodev1 "github.com/remit-io/remit/proto/node/v1"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
	permioorganisationv1 "github.com/remit-io/remit/proto/permio/organisation/v1"
	permiov1 "github.com/remit-io/remit/proto/permio/permissions/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	replicav1 "github.com/remit-io/remit/proto/replica/v1"
	usagev1 "github.com/remit-io/remit/proto/usage/v1"
	"github.com/remit-io/remit/server/internal/api/access"
	"github.com/remit-io/remit/server/internal/api/changes"
	"github.com/remit-io/remit/server/internal/api/cluster"
	"github.com/remit-io/remit/server/internal/api/history"
	"github.com/remit-io/remit/server/internal/api/identity"
	"github.com/remit-io/remit/server/internal/api/mappings"
	"github.com/remit-io/remit/server/internal/api/organisation"
	"github.com/remit-io/remit/server/internal/api/permissions"
	"github.com/remit-io/remit/server/internal/api/replica"
	usageapi "github.com/remit-io/remit/server/internal/api/usage"
	"github.com/remit-io/remit/server/internal/leader"
	"github.com/remit-io/remit/server/internal/mux"
	"github.com/remit-io/remit/server/internal/problem"
	"github.com/remit-io/remit/server/internal/rpc"
	"github.com/remit-io/remit/server/internal/wait"
)

// A Server puts the pipeline, the services and the leader's jobs together.
type Server struct {
	pipeline *rpc.Pipeline
	services []service
	history  *history.Service
	replicas *replica.Service
	jobs     *leader.Jobs

	draining atomic.Int32 // reasons to
	healthMu sync.Mutex   // held while ready is looked at and health told
	health   *health.Server
}

// A service has the handlers of a service that clients call.
type service struct {
	*grpc.ServiceDesc
	handlers any
}

// New returns a server that is not ready until Run has made its first round.
func New(cfg Config) *Server {
	p := rpc.New(cfg)
	s := &Server{pipeline: p, jobs: leader.New(p, cfg.Level), health: health.NewServer()}
	s.history, s.replicas = history.New(p, s.Ready), replica.New(p, s.Ready)
	s.addServices()
	s.setHealth()
	return s
}

// addServices makes the handlers, and declares their operations.
func (s *Server) addServices() {
	p := s.pipeline
	add := func(handlers interface{ Operations() rpc.Operations }, desc *grpc.ServiceDesc) {
		p.Operations.Add(desc, handlers.Operations())
		s.services = append(s.services, service{desc, handlers})
	}
	self := NewLocal(s.LocalInterceptor)
	transactions := changes.New(p, self, s.requireNotDraining)
	self.RegisterService(&changesv1.ChangesService_ServiceDesc, transactions)
	grants, organisations, stats, queries := permissions.New(p), organisation.New(p, s.jobs.FirstRates), usageapi.New(p), access.New(p)
	add(grants, &permissionsv1.PermissionsService_ServiceDesc)
	add(organisations, &organisationv1.OrganisationService_ServiceDesc)
	add(permioPermissions{grants, access.NewPermio(queries), organisation.NewPermioOverview(organisations)}, &permiov1.PermissionsService_ServiceDesc)
	add(permioOrganisations{organisations, usageapi.NewPermioUsage(stats)}, &permioorganisationv1.OrganisationService_ServiceDesc)
	add(s.history, &historyv1.HistoryService_ServiceDesc)
	add(s.replicas, &replicav1.ReplicaService_ServiceDesc)
	add(stats, &usagev1.UsageService_ServiceDesc)
	add(queries, &accessv1.AccessService_ServiceDesc)
	add(transactions, &changesv1.ChangesService_ServiceDesc)
	add(mappings.New(p), &mappingsv1.MappingsService_ServiceDesc)
	add(identity.New(p), &identityv1.IdentityService_ServiceDesc)
	if p.Peers.Cluster != nil {
		add(cluster.New(p, s.jobs.Levels), &clusterv1.ClusterService_ServiceDesc)
		add(cluster.NewHolds(p), &clusterv1.HoldService_ServiceDesc)
	}
	p.Operations.Add(&healthpb.Health_ServiceDesc, rpc.Operations{"Check": {Public: true}, "List": {Public: true}, "Watch": {Public: true}})
	transactions.UseOperations(p.Operations)
}

// RegisterForClients adds the services to a gRPC server that anybody reaches. Its calls
// must go through Interceptor and StreamInterceptor.
func (s *Server) RegisterForClients(r grpc.ServiceRegistrar) { s.Register(s.pipeline.ForClients(r)) }

// RegisterForNodes adds the services to a gRPC server for other nodes, which has NodeInterceptor. So do the calls that they relay.
func (s *Server) RegisterForNodes(r grpc.ServiceRegistrar) {
	relayed := NewLocal(s.NodeInterceptor)
	s.Register(r)
	s.Register(relayed)
	nodev1.RegisterRelayServiceServer(r, mux.Handler(relayed.Handle))
}

// Register adds the services to a Local, or to a gRPC server.
func (s *Server) Register(r grpc.ServiceRegistrar) {
	healthpb.RegisterHealthServer(r, s.health)
	for _, service := range s.services {
		r.RegisterService(service.ServiceDesc, service.handlers)
	}
}

// Run keeps the state fresh and runs the leader's jobs, until the context ends.
func (s *Server) Run(ctx context.Context) {
	var background sync.WaitGroup
	background.Go(func() { s.jobs.Run(ctx) })
	background.Go(func() { s.watchHealth(ctx) })
	s.pipeline.Maintain(ctx, s.setHealth)
	background.Wait()
}

// Age is how old the state may be at most; -1 before the first round.
func (s *Server) Age() time.Duration { return s.pipeline.States.Age() }

// Digest returns the digest of this node's state at a checkpoint, as soon as the node has reached that.
func (s *Server) Digest(ctx context.Context, revision uint64) ([]byte, error) {
	return s.pipeline.States.Digest(ctx, revision)
}

// NextEvents waits for events after a revision token, of all organisations, and returns them with the token to go on from.
// The empty token stands for the oldest event that the cluster keeps.
func (s *Server) NextEvents(ctx context.Context, after string) ([]*historyv1.Event, string, error) {
	return s.history.Next(ctx, after, false)
}

// SetFirstRateLimits sets the rate limits of a new cluster, if this node leads and they are missing.
func (s *Server) SetFirstRateLimits(ctx context.Context) error { return s.jobs.FirstRates.Set(ctx) }

// Ready says why the server may not answer default reads, nil if it may: it has
// heard from the leader since it started, not longer ago than the staleness
// bound, and it is not draining.
func (s *Server) Ready() error {
	return cmp.Or(s.requireNotDraining(), s.pipeline.Ready())
}

// requireNotDraining fails while the node drains.
func (s *Server) requireNotDraining() error {
	if s.draining.Load() > 0 {
		return problem.NodeDraining.With()
	}
	return nil
}

// Drain makes the server not ready, so that load balancers turn away. Calls are
// still answered.
func (s *Server) Drain() {
	s.draining.Add(1)
	s.setHealth()
}

// Resume takes a Drain back.
func (s *Server) Resume() {
	s.draining.Add(-1)
	s.setHealth()
}

// watchHealth tells the health service when the state becomes too old, until the
// context ends: rounds may hang then.
func (s *Server) watchHealth(ctx context.Context) {
	for ready := false; ; {
		if now := s.Ready() == nil; now != ready {
			ready = now
			s.setHealth()
		}
		pause := rpc.HealthInterval
		if ready {
			pause = max(pause, min(s.pipeline.States.Fresh.Left(), rpc.ReadyInterval))
		}
		if !wait.Sleep(ctx, pause) {
			return
		}
	}
}

// setHealth makes the health service say what Ready does.
func (s *Server) setHealth() {
	s.healthMu.Lock()
	defer s.healthMu.Unlock()
	status := healthpb.HealthCheckResponse_NOT_SERVING
	if s.Ready() == nil {
		status = healthpb.HealthCheckResponse_SERVING
	}
	s.health.SetServingStatus("", status)
	for _, service := range s.services {
		s.health.SetServingStatus(service.ServiceName, status)
	}
}

// Touch writes a command that changes nothing, on the leader, so that nodes which differ
// in what came last show it.
func (s *Server) Touch(ctx context.Context) error {
	return s.pipeline.Writer.Propose(ctx, &fsm.RaiseLevel{Level: s.pipeline.States.Store.State().Level})
}

// AdmitReplica fails unless a disposable replica with this level and memory limit can hold the data. The level does not rise until done.
func (s *Server) AdmitReplica(id string, level uint32, memory uint64) (done func(), err error) {
	return s.jobs.Levels.AdmitReplica(id, level, memory)
}
