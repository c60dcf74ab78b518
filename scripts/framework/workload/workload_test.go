package workload

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/remit-io/remit/scripts/framework/checker"
	"github.com/remit-io/remit/server/node"
)

// Torture meets a chain of undos on one fact only now and then. Here they are common, so a disagreement between a node and the model
// shows at once.
func TestContendedUndos(t *testing.T) {
	const anyPort = "127.0.0.1:0"
	n, err := node.Open(t.Context(), node.Config{
		DataDir: t.TempDir(), HTTPAddr: anyPort, GRPCAddr: anyPort, RaftAddr: anyPort, GossipAddr: anyPort,
		Expect: 1, BootstrapProject: Project, NoRateLimits: true, Logger: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		t.Fatal(err)
	}
	defer n.Close()
	conn, err := grpc.NewClient(n.GRPCAddr(), grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	w := New(Config{
		Seed: rand.Uint64(), Nodes: []Node{{Name: "node", GRPC: conn}}, Key: n.RootKey(), StalenessBound: time.Minute,
		Writers: 3, Pause: time.Millisecond / 2, Timeout: 2 * time.Second, Contended: true,
	})
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if err := w.Prepare(ctx); err != nil {
		t.Fatal(err)
	}
	running, stop := context.WithTimeout(ctx, 3*time.Second)
	defer stop()
	w.Run(running)
	record, err := w.Finish(ctx)
	if err != nil {
		t.Fatal(err)
	}
	report := checker.Verify(record)
	if report.Checked[checker.Undone] == 0 {
		t.Errorf("no undo among %d calls", len(record.Calls))
	}
	for _, finding := range report.Findings {
		t.Error(finding)
	}
}
