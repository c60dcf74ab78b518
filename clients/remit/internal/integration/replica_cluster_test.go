package integration

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/test/bufconn"

	"github.com/remit-io/remit/clients/remit"
	"github.com/remit-io/remit/fsm"
	replicav1 "github.com/remit-io/remit/proto/replica/v1"
	"github.com/remit-io/remit/server"
	"github.com/remit-io/remit/server/seed"
)

const stalenessBound = 10 * time.Second

var (
	production      = fsm.Scope{Organisation: fsm.ID{1}, Project: fsm.ID{2}}
	rootKey, appKey = fsm.ID{3}, fsm.ID{4}
)

func secretOf(key fsm.ID) string { return "remit_" + key.String() }

func hashOf(key fsm.ID) [32]byte { return sha256.Sum256([]byte(secretOf(key))) }

// A cluster has real servers and gRPC connections, over a log in memory, so that it runs in virtual time. anna is a reader of /docs.
type cluster struct {
	testing.TB
	root  *remit.Client
	nodes []*node
	mu    sync.Mutex
	store *fsm.Store // the leader's

	follows, loads atomic.Int32  // calls of Follow: all, and those without a token
	delay          atomic.Int64  // of each message to a replica
	maxLevel       atomic.Uint32 // if set, what replicas say that they know
	holdsReports   atomic.Bool
}

// A node has its own state, which stands still once it is cut off from the leader.
type node struct {
	cluster  *cluster
	store    *fsm.Store
	server   *server.Server
	grpc     *grpc.Server
	listener *bufconn.Listener
	isCutOff atomic.Bool
}

func inCluster(t *testing.T, nodes int, test func(*cluster)) {
	synctest.Test(t, func(t *testing.T) { test(newCluster(t, nodes, 0)) })
}

func newCluster(t testing.TB, nodes int, memory uint64) *cluster {
	halt := func(err error) { t.Errorf("halted: %v", err) }
	c := &cluster{TB: t, store: fsm.NewStore(halt)}
	for range nodes {
		c.nodes = append(c.nodes, &node{cluster: c, store: fsm.NewStore(halt), listener: bufconn.Listen(1 << 16)})
	}
	c.propose(fsm.ID{}, &fsm.Init{Cluster: seed.NewID(), Epoch: seed.NewID(), Secret: seed.New(), Level: fsm.MaxLevel, CreateOrganisation: fsm.CreateOrganisation{
		Organisation: production.Organisation, Name: fsm.BootstrapOrganisation, BuiltIn: seed.NewID(), Project: production.Project, ProjectName: "production",
		Key: rootKey, KeyName: "root", KeyHash: hashOf(rootKey),
	}})
	for _, n := range c.nodes {
		n.start(memory)
	}
	c.root = c.client(rootKey, remit.Config{})
	c.addViewer(appKey, "")
	c.write(remit.CreatePermission{Name: "read"}, remit.CreateRole{Name: "reader", Permissions: []string{"read"}}, reads("anna", "/docs"))
	return c
}

func reads(principal, resource string) remit.Grant {
	return remit.Grant{Principal: principal, Resource: resource, Roles: reader}
}

func (n *node) start(memory uint64) {
	c := n.cluster
	n.server = server.New(server.Config{Log: n, Store: n.store, Logger: slog.New(slog.DiscardHandler), StalenessBound: stalenessBound, MemoryLimit: memory})
	n.grpc = grpc.NewServer(grpc.ForceServerCodecV2(server.Codec()), grpc.WaitForHandlers(true),
		grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{MinTime: time.Second, PermitWithoutStream: true}),
		grpc.UnaryInterceptor(n.server.Interceptor), grpc.StreamInterceptor(n.server.StreamInterceptor))
	n.server.RegisterForClients(n.grpc)
	var running sync.WaitGroup
	running.Go(func() { n.server.Run(c.Context()) })
	running.Go(func() { _ = n.grpc.Serve(n.listener) })
	c.Cleanup(running.Wait)
	c.Cleanup(n.grpc.Stop)
}

var errCutOff = errors.New("there is no leader")

func (n *node) Apply(_ context.Context, command []byte) (any, uint64, error) {
	result, revision := n.cluster.commit(command)
	return result, revision, nil
}

func (n *node) ReadIndex(context.Context) (uint64, error) {
	if n.isCutOff.Load() {
		return 0, errCutOff
	}
	return n.cluster.store.State().Revision, nil
}

func (n *node) Leader(ctx context.Context) (grpc.ClientConnInterface, bool, error) {
	_, err := n.ReadIndex(ctx)
	return nil, err == nil, err
}

func (c *cluster) commit(command []byte) (*fsm.Result, uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	entry := fsm.LogEntry{Index: c.store.State().Revision + 1, Command: command}
	for _, n := range c.nodes {
		if !n.isCutOff.Load() {
			n.store.Apply(entry)
		}
	}
	return c.store.Apply(entry), entry.Index
}

func (c *cluster) propose(key fsm.ID, bodies ...fsm.Body) {
	c.Helper()
	for _, body := range bodies {
		command := fsm.Command{Envelope: fsm.Envelope{Key: key, Request: seed.NewID(), Time: time.Now().UnixMilli()}, Body: body}
		if result, _ := c.commit(must(command.Encode())); result.Err != nil {
			c.Fatalf("%T: %v", body, result.Err)
		}
	}
}

func (c *cluster) write(changes ...remit.Change) (token string) {
	return must(c.root.Apply(c.Context(), changes))
}

func (c *cluster) addViewer(key fsm.ID, actor string) {
	c.propose(rootKey, &fsm.CreateKey{Scope: production, ID: key, Name: key.String(), Hash: hashOf(key), Actor: actor})
	c.setViewer(key, true)
}

func (c *cluster) setViewer(key fsm.ID, is bool) {
	admin := c.client(rootKey, remit.Config{Project: fsm.BuiltInProject})
	principal, resource, viewer := fsm.KeyPrincipal(key), fsm.ManagementURI(production.Organisation), []string{fsm.RoleViewer}
	if is {
		must(admin.Grant(c.Context(), remit.Grant{Principal: principal, Resource: resource, Roles: viewer}))
	} else {
		must(admin.Revoke(c.Context(), remit.Revoke{Principal: principal, Resource: resource, Roles: viewer}))
	}
}

func (c *cluster) client(key fsm.ID, config remit.Config) *remit.Client {
	listeners := map[string]*bufconn.Listener{}
	for i, n := range c.nodes {
		config.Addresses = append(config.Addresses, fmt.Sprint("127.0.0.1:", i+1))
		listeners[config.Addresses[i]] = n.listener
	}
	config.Key, config.Project = secretOf(key), cmp.Or(config.Project, "production")
	config.DialOptions = []grpc.DialOption{
		grpc.WithContextDialer(func(ctx context.Context, address string) (net.Conn, error) {
			return listeners[address].DialContext(ctx)
		}),
		grpc.WithUnaryInterceptor(c.intercept), grpc.WithStreamInterceptor(c.interceptStream),
		grpc.WithStaticStreamWindowSize(64 << 10), // so that a slow replica holds up its node
	}
	client := must(remit.New(config))
	c.Cleanup(func() { client.Close() })
	return client
}

// replica returns a client whose local replica is ready.
func (c *cluster) replica(key fsm.ID) *remit.Client {
	c.Helper()
	client := c.client(key, remit.Config{LocalReplica: true})
	c.await(client, "")
	return client
}

func (c *cluster) await(client *remit.Client, token string) {
	c.Helper()
	ctx, cancel := context.WithTimeout(c.Context(), time.Minute)
	defer cancel()
	if err := client.WaitForReplica(ctx, token); err != nil {
		c.Fatal(err)
	}
}

// followed returns the node that the only replica follows, and the other one.
func (c *cluster) followed() (followed, other *node) {
	c.Helper()
	for i, n := range c.nodes {
		if n.server.Figures().LocalReplicas == 1 {
			return n, c.nodes[1-i]
		}
	}
	c.Fatal("no node counts the replica")
	return nil, nil
}

func (c *cluster) intercept(ctx context.Context, method string, req, resp any, conn *grpc.ClientConn, invoke grpc.UnaryInvoker, o ...grpc.CallOption) error {
	if method == replicav1.ReplicaService_ReportUse_FullMethodName && c.holdsReports.Load() {
		<-ctx.Done()
		return ctx.Err()
	}
	return invoke(ctx, method, req, resp, conn, o...)
}

func (c *cluster) interceptStream(
	ctx context.Context, desc *grpc.StreamDesc, conn *grpc.ClientConn, method string, open grpc.Streamer, o ...grpc.CallOption,
) (grpc.ClientStream, error) {
	c.follows.Add(1)
	stream, err := open(ctx, desc, conn, method, o...)
	return followStream{stream, c}, err
}

type followStream struct {
	grpc.ClientStream
	cluster *cluster
}

func (s followStream) SendMsg(m any) error {
	request := m.(*replicav1.FollowRequest)
	if request.MaxLevel = cmp.Or(s.cluster.maxLevel.Load(), request.MaxLevel); request.After == "" {
		s.cluster.loads.Add(1)
	}
	return s.ClientStream.SendMsg(m)
}

func (s followStream) RecvMsg(m any) error {
	err := s.ClientStream.RecvMsg(m)
	time.Sleep(time.Duration(s.cluster.delay.Load()))
	return err
}

// expect checks whether a principal may read /docs/1. It wants an error reason, or a result such as "true from the replica".
func (c *cluster) expect(client *remit.Client, principal, want string, options ...remit.QuestionOption) {
	c.Helper()
	before := client.ReplicaStatus()
	allowed, err := client.Check(c.Context(), remit.Principal(principal), "read", "/docs/1", options...)
	got := fmt.Sprint(allowed, " from a node")
	if client.ReplicaStatus().Fallbacks == before.Fallbacks {
		got = fmt.Sprint(allowed, " from the replica")
	}
	if got = cmp.Or(remit.Reason(err), got); got != want {
		c.Errorf("%s: got %s (%v), want %s; the status was %+v", principal, got, err, want, before)
	}
}

func (c *cluster) expectLoads(want int32) {
	c.Helper()
	if got := c.loads.Load(); got != want {
		c.Errorf("the project was loaded %d times, want %d", got, want)
	}
}
