package node

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"path/filepath"
	"runtime"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/remit-io/remit/cluster/clustertest"
	clusterv1 "github.com/remit-io/remit/proto/cluster/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/proto/reason"
	"github.com/remit-io/remit/scripts/framework/freeport"
	"github.com/remit-io/remit/server/seed"
)

const (
	// patience is how long a test waits for what must happen.
	patience = time.Minute
	project  = "production"
)

func testConfig(t testing.TB, dataDir string) Config {
	return Config{
		DataDir: dataDir, HTTPAddr: "127.0.0.1:0", GRPCAddr: "127.0.0.1:0", RaftAddr: "127.0.0.1:0",
		Expect: 1, BootstrapProject: project,
		Logger: slog.New(slog.DiscardHandler),
		Halt:   func(err error) { panic(fmt.Sprintf("%s: the node halts: %v", t.Name(), err)) },
	}
}

// freeAddr returns an address that a node can bind again after a restart. A port that the kernel chose may go to anybody meanwhile.
func freeAddr(t testing.TB) string {
	t.Helper()
	addr, err := freeport.Addr()
	if err != nil {
		t.Fatal(err)
	}
	return addr
}

// openNode opens a node that is closed with the test, or before it by closeNode.
func openNode(t *testing.T, cfg Config) *Node {
	t.Helper()
	n, err := Open(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { n.Close() })
	return n
}

func closeNode(t *testing.T, n *Node) {
	t.Helper()
	if err := n.Close(); err != nil {
		t.Fatal(err)
	}
}

// httpGet asks a node over a connection that is not kept.
func httpGet(t *testing.T, n *Node, path string) (code int, body string) {
	t.Helper()
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	resp, err := client.Get("http://" + n.HTTPAddr() + path)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp.StatusCode, string(text)
}

// createPermission creates one over gRPC, with a key.
func createPermission(t *testing.T, n *Node, key, name string) error {
	t.Helper()
	conn, err := grpc.NewClient(n.GRPCAddr(), grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	ctx := metadata.AppendToOutgoingContext(t.Context(), "authorization", "Bearer "+key)
	_, err = permissionsv1.NewPermissionsServiceClient(conn).CreatePermission(ctx,
		&permissionsv1.CreatePermissionRequest{ProjectName: project, Name: name})
	return err
}

// awaitGoroutines waits until no more than a number of goroutines are left.
func awaitGoroutines(t *testing.T, most int) {
	t.Helper()
	for deadline := time.Now().Add(patience); runtime.NumGoroutine() > most; time.Sleep(2 * time.Millisecond) {
		if time.Now().After(deadline) {
			stacks := make([]byte, 1<<20)
			t.Fatalf("%d goroutines, %d before:\n%s", runtime.NumGoroutine(), most, stacks[:runtime.Stack(stacks, true)])
		}
	}
}

const rootKey = "remit_root_key_of_the_cluster_tests"

// A member is one node of a cluster. It can be closed, and opened again on its folder, where it
// may claim to support another level.
type member struct {
	*Node
	t   *testing.T
	cfg Config
	log *clustertest.Log
	// stop ends the forming of the node's cluster.
	stop func()
}

// newMember returns a node that has yet to open. It starts a cluster of so many nodes with those
// at the seeds; with 0 it waits until it joins one.
func newMember(t *testing.T, name string, expect int, seeds []string) *member {
	t.Helper()
	cfg := testConfig(t, filepath.Join(t.TempDir(), name))
	cfg.NodeName, cfg.GossipAddr, cfg.RootKey, cfg.Expect, cfg.Seeds = name, "127.0.0.1:0", rootKey, expect, seeds
	return &member{t: t, cfg: cfg}
}

// open opens the node, which then forms its cluster, or finds it. With a level, it stands for a release that supports that level, and
// serves all lower ones. With 0, it is this release.
func (m *member) open(level uint32) {
	m.t.Helper()
	m.log = &clustertest.Log{}
	m.cfg.Level, m.cfg.Logger = level, slog.New(slog.NewTextHandler(m.log, nil))
	name, log := m.cfg.NodeName, m.log
	m.t.Cleanup(func() {
		if m.t.Failed() {
			m.t.Logf("the log of %s:\n%s", name, log)
		}
	})
	m.cfg.minLevel = min(level, 1)
	m.Node = openNode(m.t, m.cfg)
	node := m.Node
	forming, stop := context.WithCancel(context.Background())
	formed := make(chan struct{})
	go func() {
		defer close(formed)
		if err := node.Form(forming); err != nil && forming.Err() == nil {
			m.t.Errorf("%s: %v", m.cfg.NodeName, err)
		}
	}()
	m.stop = func() { stop(); <-formed }
	m.t.Cleanup(m.stop)
}

func (m *member) close() {
	m.t.Helper()
	m.stop()
	closeNode(m.t, m.Node)
}

// ready waits until the node answers.
func (m *member) ready() {
	m.t.Helper()
	m.until(m.cfg.NodeName+" is ready", func() bool { return m.Node.ready(true) == nil })
}

func (m *member) until(what string, holds func() bool) {
	m.t.Helper()
	for deadline := time.Now().Add(patience); !holds(); time.Sleep(2 * time.Millisecond) {
		if time.Now().After(deadline) {
			m.t.Fatalf("not within %s: %s", patience, what)
		}
	}
}

// level is that of the node's state.
func (m *member) level() uint32 { return m.store.State().Level }

// call calls the node with the root key.
func (m *member) call(send func(context.Context, *grpc.ClientConn) error) error {
	m.t.Helper()
	conn, err := grpc.NewClient(m.GRPCAddr(), grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithUnaryInterceptor(repeating))
	if err != nil {
		m.t.Fatal(err)
	}
	defer conn.Close()
	ctx, cancel := context.WithTimeout(m.t.Context(), patience)
	defer cancel()
	return send(metadata.AppendToOutgoingContext(ctx, "authorization", "Bearer "+rootKey), conn)
}

// repeating repeats a call that an election has interrupted, as the error says to. A busy machine can cause one at any time.
func repeating(ctx context.Context, method string, request, answer any, conn *grpc.ClientConn, invoke grpc.UnaryInvoker, opts ...grpc.CallOption) error {
	for {
		err := invoke(ctx, method, request, answer, conn, opts...)
		if why := reason.Of(err); why != "OUTCOME_UNKNOWN" && why != "NOT_APPLIED" {
			return err
		}
		if id := reason.Metadata(err)["request_id"]; id != "" {
			sent, _ := metadata.FromOutgoingContext(ctx)
			sent.Set("remit-request-id", id)
			ctx = metadata.NewOutgoingContext(ctx, sent)
		}
	}
}

// leading returns the one of the nodes that leads.
func leading(t *testing.T, nodes []*member) (leader *member) {
	t.Helper()
	nodes[0].until("a node leads", func() bool {
		for _, m := range nodes {
			if _, self, err := m.cluster.Leader(t.Context()); err == nil && self {
				leader = m
			}
		}
		return leader != nil
	})
	return leader
}

// join makes the node a member of the cluster that it finds at a gossip address.
func (m *member) join(seed string) error {
	m.t.Helper()
	return m.call(func(ctx context.Context, conn *grpc.ClientConn) error {
		steps, err := clusterv1.NewClusterServiceClient(conn).Join(ctx, &clusterv1.JoinRequest{Address: seed})
		for err == nil {
			_, err = steps.Recv()
		}
		if errors.Is(err, io.EOF) {
			return nil
		}
		return err
	})
}

// saveSnapshot returns a snapshot of the whole state.
func (m *member) saveSnapshot() (snapshot []byte, err error) {
	m.t.Helper()
	err = m.call(func(ctx context.Context, conn *grpc.ClientConn) error {
		pieces, err := clusterv1.NewClusterServiceClient(conn).SaveSnapshot(ctx, &clusterv1.SaveSnapshotRequest{})
		for err == nil {
			var piece *clusterv1.SaveSnapshotResponse
			piece, err = pieces.Recv()
			snapshot = append(snapshot, piece.GetData()...)
		}
		if errors.Is(err, io.EOF) {
			return nil
		}
		return err
	})
	return snapshot, err
}

// restoreSnapshot replaces the state of the cluster by a snapshot.
func (m *member) restoreSnapshot(snapshot []byte) error {
	m.t.Helper()
	return m.call(func(ctx context.Context, conn *grpc.ClientConn) error {
		client := clusterv1.NewClusterServiceClient(conn)
		begun, err := client.BeginRestore(ctx, &clusterv1.BeginRestoreRequest{Size: uint64(len(snapshot))})
		if err != nil {
			return err
		}
		for sent := 0; sent < len(snapshot); sent += int(begun.GetChunkBytes()) {
			_, err := client.RestoreChunk(ctx, &clusterv1.RestoreChunkRequest{
				RestoreId: begun.GetRestoreId(), Offset: uint64(sent), Data: snapshot[sent:min(sent+int(begun.GetChunkBytes()), len(snapshot))]})
			if err != nil {
				return err
			}
		}
		sum, id := sha256.Sum256(snapshot), seed.NewID()
		ctx = metadata.AppendToOutgoingContext(ctx, "remit-request-id", hex.EncodeToString(id[:]))
		m.until("the nodes have read the snapshot", func() bool {
			_, err = client.CommitRestore(ctx, &clusterv1.CommitRestoreRequest{RestoreId: begun.GetRestoreId(), Sha256: sum[:], NoHold: true})
			return status.Code(err) != codes.Unavailable
		})
		return err
	})
}
