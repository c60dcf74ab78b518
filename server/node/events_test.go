package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"github.com/remit-io/remit/fsm"
	clusterv1 "github.com/remit-io/remit/proto/cluster/v1"
	"github.com/remit-io/remit/scripts/framework/testsize"
)

// nodeEntries returns the entries of the node's history that are about nodes, oldest first.
func (m *member) nodeEntries() (all []*fsm.Entry) {
	for stored := range m.store.State().HistoryBefore(fsm.Epoch{}, 0, 0) {
		if e := stored.Read(); len(e.Changes) > 0 && e.Changes[0].Type == fsm.TypeNode {
			all = append(all, e)
		}
	}
	slices.Reverse(all)
	return all
}

func summaryOf(e *fsm.Entry) string {
	c := e.Changes[0]
	description := c.Description
	if c.Action == fsm.Downloaded {
		_, description, _ = strings.Cut(description, ", ") // without the revision
	}
	return fmt.Sprintf("%s %s (%s) by %q for %q", c.Action, c.Name, description, e.KeyName, e.Reason)
}

// A trail follows the node events in a member's history.
type trail struct {
	*member
	seen int
}

// expect waits for the next events, and fails if they are others. Those of different nodes can come in any order.
func (t *trail) expect(want ...string) []*fsm.Entry {
	t.t.Helper()
	t.until(fmt.Sprintf("the history has %q", want), func() bool { return len(t.nodeEntries()) >= t.seen+len(want) })
	entries := t.nodeEntries()[t.seen:][:len(want)]
	t.seen += len(want)
	var got []string
	for _, e := range entries {
		got = append(got, summaryOf(e))
		if e.KeyName != "" && !strings.HasPrefix(e.Peer, "127.0.0.1:") {
			t.t.Errorf("%s has the address %q", summaryOf(e), e.Peer)
		}
	}
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		t.t.Fatalf("got the events %q, want %q", got, want)
	}
	return entries
}

// operate makes a call of ClusterService with the root key and a reason.
func (m *member) operate(reason string, send func(context.Context, clusterv1.ClusterServiceClient) error) error {
	m.t.Helper()
	return m.call(func(ctx context.Context, conn *grpc.ClientConn) error {
		return send(metadata.AppendToOutgoingContext(ctx, "remit-reason", reason), clusterv1.NewClusterServiceClient(conn))
	})
}

func (m *member) mustOperate(reason string, send func(context.Context, clusterv1.ClusterServiceClient) error) {
	m.t.Helper()
	if err := m.operate(reason, send); err != nil {
		m.t.Fatal(err)
	}
}

func readToEnd[M any](stream grpc.ServerStreamingClient[M], err error) error {
	for err == nil {
		_, err = stream.Recv()
	}
	if errors.Is(err, io.EOF) {
		return nil
	}
	return err
}

type operation = func(context.Context, clusterv1.ClusterServiceClient) error

func joining(address string) operation {
	return func(ctx context.Context, c clusterv1.ClusterServiceClient) error {
		return readToEnd(c.Join(ctx, &clusterv1.JoinRequest{Address: address}))
	}
}

func leaving(node string, force bool) operation {
	return func(ctx context.Context, c clusterv1.ClusterServiceClient) error {
		return readToEnd(c.Leave(ctx, &clusterv1.LeaveRequest{Node: node, Force: force}))
	}
}

func downloading(stale bool) operation {
	return func(ctx context.Context, c clusterv1.ClusterServiceClient) error {
		return readToEnd(c.SaveSnapshot(ctx, &clusterv1.SaveSnapshotRequest{Stale: stale}))
	}
}

func transferring(node string) operation {
	return func(ctx context.Context, c clusterv1.ClusterServiceClient) error {
		_, err := c.TransferLeadership(ctx, &clusterv1.TransferLeadershipRequest{Node: node})
		return err
	}
}

func promoting(node string) operation {
	return func(ctx context.Context, c clusterv1.ClusterServiceClient) error {
		_, err := c.Promote(ctx, &clusterv1.PromoteRequest{Node: node})
		return err
	}
}

func demoting(node string) operation {
	return func(ctx context.Context, c clusterv1.ClusterServiceClient) error {
		_, err := c.Demote(ctx, &clusterv1.DemoteRequest{Node: node})
		return err
	}
}

// restartable returns a node that has yet to open, and keeps its addresses when it opens again.
func restartable(t *testing.T, name string, expect int, seeds ...string) *member {
	m := newMember(t, name, expect, seeds)
	m.cfg.GossipAddr = freeAddr(t)
	m.cfg.RaftAddr = freeAddr(t)
	return m
}

// addVoter joins a new node, and expects its events.
func (t *trail) addVoter(name string) *member {
	t.t.Helper()
	m := restartable(t.t, name, 0, t.cfg.GossipAddr)
	m.open(0)
	m.mustOperate("growth", joining(t.cfg.GossipAddr))
	m.ready()
	t.expect(`joined `+name+` (to become a voter) by "root" for "growth"`, `promoted `+name+` () by "root" for "growth"`)
	return m
}

func TestChangesToTheClusterNameTheirKey_Long(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	a := restartable(t, "a", 1)
	a.open(0)
	history := &trail{member: a}
	b := history.addVoter("b")
	c := history.addVoter("c")
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("the log of a:\n%s", a.log)
		}
	})

	b.mustOperate("audit", downloading(false))
	history.expect(`downloaded b () by "root" for "audit"`)
	b.mustOperate("repair", demoting("c"))
	history.expect(`demoted c () by "root" for "repair"`)

	// These fail or change nothing, so the next event is the promotion.
	b.mustOperate("again", demoting("c"))
	b.mustOperate("again", promoting("b"))
	b.mustOperate("again", transferring(leading(t, []*member{a, b}).cfg.NodeName))
	if b.operate("no voter", transferring("c")) == nil {
		t.Error("a replica became the leader")
	}
	if b.operate(strings.Repeat("x", 300), downloading(false)) == nil {
		t.Error("a reason of 300 bytes was accepted")
	}
	b.mustOperate("repaired", promoting("c"))
	history.expect(`promoted c () by "root" for "repaired"`)

	// On a busy machine, the target can win an election first. The transfer then changes nothing, and is no event.
	var next *member
	a.until("a transfer moves the leadership", func() bool {
		next = b
		if leading(t, []*member{a, b, c}) == b {
			next = c
		}
		a.mustOperate("maintenance", transferring(next.cfg.NodeName))
		return slices.ContainsFunc([]*member{a, b, c}, func(m *member) bool {
			return strings.Contains(m.log.String(), `msg="cluster event" action=transferred`)
		})
	})
	name := next.cfg.NodeName
	history.expect(`transferred ` + name + ` () by "root" for "maintenance"`)

	// The leader is asked to remove itself, so another node makes and records the change.
	next.mustOperate("retired", leaving("", false))
	history.expect(`left ` + name + ` () by "root" for "retired"`)

	for _, m := range []*member{a, b, c} {
		if log := m.log.String(); strings.Contains(log, "proposed by another member") {
			t.Errorf("%s warns of a routine record:\n%s", m.cfg.NodeName, log)
		}
	}
}

func TestEventsWaitForAQuorum_Long(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	a := restartable(t, "a", 1)
	a.open(0)
	history := &trail{member: a}
	b := history.addVoter("b")
	b.close()

	a.until("the quorum is lost", func() bool {
		_, _, err := a.cluster.Leader(t.Context())
		return err != nil
	})
	a.mustOperate("outage", downloading(true))
	a.logs(`msg="cluster event" action=downloaded`)
	a.close()
	restarted := time.Now().UnixMilli()
	a.cfg.Expect = 0 // or it would not open before b does
	a.open(0)
	b.open(0)
	e := history.expect(`downloaded a (without a quorum) by "root" for "outage"`)[0]
	if occurred := e.Changes[0].OccurredAt; occurred > restarted || e.Time < restarted {
		t.Errorf("it occurred at %d and was recorded at %d, but the restart was at %d", occurred, e.Time, restarted)
	}
	a.until("the outbox's file is gone", func() bool {
		_, err := os.Stat(filepath.Join(a.cfg.DataDir, "pending-events.json"))
		return errors.Is(err, os.ErrNotExist)
	})

	b.close()
	a.close()
	if _, err := Recover(RecoverConfig{DataDir: a.cfg.DataDir, Logger: a.cfg.Logger, Halt: a.cfg.Halt}); err != nil {
		t.Fatal(err)
	}
	a.open(0)
	history.expect(`recovered a () by "" for ""`)
}

// A forced removal that costs the quorum fails, and takes effect when a voter returns.
func TestUnconfirmedRemovalIsRecordedOnceItTakesEffect_Long(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	a := restartable(t, "a", 1)
	a.open(0)
	history := &trail{member: a}
	b := history.addVoter("b")
	c := history.addVoter("c")
	if leading(t, []*member{a, b, c}) != a {
		t.Skip("a busy machine has caused an election")
	}
	b.close()
	err := a.operate("mistake", func(ctx context.Context, client clusterv1.ClusterServiceClient) error {
		ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
		defer cancel()
		_, err := client.RemoveMember(ctx, &clusterv1.RemoveMemberRequest{Node: "c", Force: true})
		return err
	})
	if err == nil {
		t.Fatal("the removal was confirmed without a quorum")
	}
	a.logs("confirmed=false")
	b.open(0)
	history.expect(`left c (forced) by "root" for "mistake"`)
}

func TestEventsWaitForTheLevel_Long(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	a := restartable(t, "a", 1)
	a.cfg.MaxLevel = fsm.MinLevel
	a.open(0)
	a.mustOperate("upgrade", downloading(false))
	a.reopen(0, 0)
	history := &trail{member: a}
	history.expect(`downloaded a () by "root" for "upgrade"`)
}

func TestMembersWithoutAKeyAreRecorded_Long(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	a := restartable(t, "a", 2)
	b := restartable(t, "b", 2, a.cfg.GossipAddr)
	for _, m := range []*member{a, b} {
		m.cfg.GossipKey = []byte("0123456789abcdef")
		m.cfg.ReplicaKeys = []string{"the replica key of the tests of events"}
		m.open(0)
	}
	history := &trail{member: a}
	history.expect(
		`joined a (as a founding voter, with the gossip key) by "" for ""`,
		`joined b (as a founding voter, with the gossip key) by "" for ""`)

	replica := newMember(t, "replica", 0, []string{a.cfg.GossipAddr})
	replica.cfg.GossipKey = a.cfg.GossipKey
	replica.cfg.ReplicaKeys = a.cfg.ReplicaKeys
	replica.cfg.Replica = true
	replica.cfg.Disposable = true
	replica.open(0)
	history.expect(`joined replica (as a disposable replica, with the replica key) by "" for ""`)
	replica.ready()
	replica.close()
	history.expect(`left replica (a disposable replica that shut down) by "" for ""`)
}
