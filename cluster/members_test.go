package cluster

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/hashicorp/raft"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/remit-io/remit/cluster/clustertest"
	"github.com/remit-io/remit/cluster/disk"
	"github.com/remit-io/remit/cluster/gossip"
	clusterv1 "github.com/remit-io/remit/proto/cluster/v1"
	nodev1 "github.com/remit-io/remit/proto/node/v1"
	"github.com/remit-io/remit/proto/reason"
	"github.com/remit-io/remit/scripts/framework/testsize"
)

// join takes a node in until it is what it wants to be.
func (c *testCluster) join(m *testMember, replica bool) *clusterv1.Member {
	c.t.Helper()
	var is *clusterv1.Member
	clustertest.WaitFor(c.t, "the node is a member", func() bool {
		var err error
		is, _, err = c.leader().Add(c.t.Context(), &clusterv1.AddMemberRequest{Id: m.ID(), RaftAddress: m.RaftAddr(), Replica: replica})
		if err != nil && !reason.NotApplied.Is(err) && !reason.OutcomeUnknown.Is(err) && !reason.NodeUnreachable.Is(err) {
			c.t.Fatal(err)
		}
		return err == nil && (votes(is) || replica && is.GetAppliedRevision() >= c.leader().fsm.Revision())
	})
	return is
}

func votes(m *clusterv1.Member) bool { return m.GetSuffrage() == suffrageVoter }

// suffrages returns how many voters and how many other members there are.
func (c *testCluster) suffrages() (voters, others int) {
	c.t.Helper()
	members, err := c.leader().Members(c.t.Context())
	if err != nil {
		c.t.Fatal(err)
	}
	for _, m := range members {
		if votes(m) {
			voters++
		} else {
			others++
		}
	}
	return voters, others
}

// wantRefusal fails the test unless an error has the reason, and these values.
func wantRefusal(t testing.TB, what string, err error, want *reason.Problem, values ...string) {
	t.Helper()
	if !want.Is(err) || !isRefusal(err) {
		t.Errorf("%s: %s, %v", what, reason.Of(err), err)
	}
	for i := 0; i < len(values); i += 2 {
		if got := reason.Metadata(err)[values[i]]; got != values[i+1] {
			t.Errorf("%s: %s is %q, want %q", what, values[i], got, values[i+1])
		}
	}
}

func TestJoinAndMembers(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 1)
	leader := c.leader()
	mustApply(t, leader.Node, "a")
	second, third := c.add(), c.add(func(cfg *Config) { cfg.Replica = true })
	first, _, err := leader.Add(t.Context(), &clusterv1.AddMemberRequest{Id: second.ID(), RaftAddress: second.RaftAddr()})
	if err != nil || votes(first) {
		t.Errorf("a node that was just taken in: %+v, %v", first, err)
	}
	c.join(second, false)
	c.join(third, true)
	c.waitApplied(mustApply(t, leader.Node, "b"))
	again, _, err := leader.Add(t.Context(), &clusterv1.AddMemberRequest{Id: third.ID(), RaftAddress: third.RaftAddr(), Replica: true})
	if err != nil || votes(again) || !again.Reached {
		t.Errorf("a replica that asks again: %+v, %v", again, err)
	}
	wantRefusal(t, "promote a replica", leader.Promote(t.Context(), third.ID()), isReplica)

	for _, asked := range c.members {
		members, err := asked.Members(t.Context())
		if err != nil || len(members) != 3 {
			t.Fatalf("%d members, %v", len(members), err)
		}
		for _, m := range members {
			if !m.Reached || m.Leader != (m.Id == leader.ID()) || votes(m) == (m.Id == third.ID()) ||
				m.AppliedRevision != leader.fsm.Revision() || m.RaftAddress == "" {
				t.Errorf("member %+v", m)
			}
		}
	}
	c.close(third)
	members, err := leader.Members(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	i := slices.IndexFunc(members, func(m *clusterv1.Member) bool { return m.Id == third.ID() })
	if m := members[i]; m.Reached || m.RaftAddress != third.RaftAddr() || len(m.Problems) != 1 {
		t.Errorf("a member that was not reached: %+v", m)
	}

	absent, late := uuid.NewString(), c.add()
	if _, _, err := leader.Add(t.Context(), &clusterv1.AddMemberRequest{Id: absent, RaftAddress: "127.0.0.1:1"}); !reason.NodeUnreachable.Is(err) || !strings.Contains(err.Error(), "reached: call node "+absent) {
		t.Errorf("a node that nobody reaches: %v", err)
	}
	// One that was looked for at a wrong address is found at the right one at once.
	if _, _, err := leader.Add(t.Context(), &clusterv1.AddMemberRequest{Id: late.ID(), RaftAddress: "127.0.0.1:1"}); !reason.NodeUnreachable.Is(err) {
		t.Errorf("a node at a wrong address: %v", err)
	}
	if _, _, err := leader.Add(t.Context(), &clusterv1.AddMemberRequest{Id: late.ID(), RaftAddress: late.RaftAddr()}); err != nil {
		t.Errorf("the node at its address: %v", err)
	}
	if _, _, err := second.Add(t.Context(), &clusterv1.AddMemberRequest{Id: third.ID()}); !reason.NotApplied.Is(err) {
		t.Errorf("Add on a follower: %v", err)
	}
}

// TestWipedVoterIsReplaced has a voter lose its data and keep its id, as with a
// certificate. It counts for nothing until it joins, which takes one step.
func TestWipedVoterIsReplaced(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3)
	leader, voter := c.leader(), c.follower()
	mustApply(t, leader.Node, "a")
	id := voter.id
	_, _, err := leader.Add(t.Context(), &clusterv1.AddMemberRequest{Id: id.String(), RaftAddress: voter.RaftAddr(), New: true})
	wantRefusal(t, "a second node with the id of one that runs", err, nodeIDInUse)
	c.close(voter)
	voter.cfg.DataDir = t.TempDir()
	if err := os.WriteFile(filepath.Join(voter.cfg.DataDir, disk.NodeIDFile), []byte(id.String()), 0o600); err != nil {
		t.Fatal(err)
	}
	c.open(voter) // without a cluster, so that no log reaches it
	clustertest.WaitFor(t, "the wiped node is reached", func() bool {
		is, err := leader.statusOf(t.Context(), id)
		return err == nil && is.GetLastIndex() == 0
	})
	// It answers, and adds to no majority.
	other := c.others(leader)[0]
	if other == voter {
		other = c.others(leader)[1]
	}
	wantRefusal(t, "the only other voter is removed", leader.Remove(t.Context(), other.ID(), false), quorumAtRisk, "needed", "2", "available", "1")
	if _, err := leader.Transfer(t.Context(), id.String()); !isRefusal(err) {
		t.Errorf("a wiped voter is to lead: %v", err)
	}
	if err := leader.Leave(t.Context(), id.String(), false, func(string) {}); !reason.NodeUnreachable.Is(err) {
		t.Errorf("a wiped voter is asked to leave: %v, want that it has to be removed without it", err)
	}
	again := &clusterv1.AddMemberRequest{Id: id.String(), RaftAddress: voter.RaftAddr(), New: true}
	c.hold(other)
	_, _, err = leader.Add(t.Context(), again)
	wantRefusal(t, "it joins while the cluster needs every voter", err, quorumAtRisk, "available", "1")
	c.heal(other)
	c.leader()
	var is *clusterv1.Member
	var replaced string
	clustertest.WaitFor(t, "it is taken in", func() bool { is, replaced, err = c.leader().Add(t.Context(), again); return !reason.NotApplied.Is(err) })
	if err != nil || replaced != id.String() || votes(is) {
		t.Fatalf("it is taken in as %+v, %v", is, err)
	}
	c.introduce(voter)
	if is := c.join(voter, false); !votes(is) {
		t.Errorf("it comes in as %+v", is)
	}
	c.waitApplied(mustApply(t, c.leader().Node, "b"))
}

func TestWipedReplicaLeavesAGap(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 1)
	replica := c.add()
	replica.DeclareStalenessBound(time.Second)
	c.join(replica, true)
	c.close(replica)
	replica.cfg.DataDir = t.TempDir()
	if err := os.WriteFile(filepath.Join(replica.cfg.DataDir, disk.NodeIDFile), []byte(replica.ID()), 0o600); err != nil {
		t.Fatal(err)
	}
	c.open(replica)
	replica.DeclareStalenessBound(time.Second)
	// As in a real join, no log reaches the node before the leader has accepted it.
	request := &clusterv1.AddMemberRequest{Id: replica.ID(), RaftAddress: replica.RaftAddr(), Replica: true, New: true}
	clustertest.WaitFor(t, "the wiped node is accepted", func() bool {
		_, _, err := c.leader().Add(t.Context(), request)
		return err == nil
	})
	c.introduce(replica)
	c.join(replica, true)
	if gaps, _ := c.leader().EvidenceGaps(t.Context()); len(gaps) != 1 || gaps[0].GetNodeId() != replica.ID() {
		t.Errorf("the gaps are %v", gaps)
	}
}

// TestFormerSelfIsReplaced_Long has nodes join under new ids, of which some have the name or
// the address of members that are gone.
func TestFormerSelfIsReplaced_Long(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	for name, test := range map[string]struct {
		nodeName       string
		sameAddress    bool
		alive, another bool // the old one answers; there are two such
		byItself       bool // the node joins by itself
		replaced       bool
	}{
		"same name and address":    {nodeName: "test", sameAddress: true, replaced: true},
		"same address alone":       {nodeName: "new", sameAddress: true},
		"same name alone":          {nodeName: "test"},
		"the old one is there":     {nodeName: "test", sameAddress: true, alive: true},
		"two were at that address": {nodeName: "test", sameAddress: true, another: true},
		"by itself":                {nodeName: "lost", byItself: true, replaced: true},
		"by itself, new name":      {nodeName: "new", byItself: true},
		"by itself, still there":   {nodeName: "lost", byItself: true, alive: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var c *testCluster
			var old, joining *testMember
			var replaced string
			// Only this leader gets the false addresses. If a stall of the machine costs it its lease or a call, the case starts over.
			for attempt := 1; ; attempt++ {
				if attempt > 5 {
					t.Fatal("each attempt lost its leader, or did not reach the joining node")
				}
				c = startCluster(t, 5)
				leader := c.leader()
				term, others := leader.raft.CurrentTerm(), c.others(leader)
				other := others[1]
				old = others[0]
				_, _, applyErr := leader.Apply(t.Context(), []byte("a"))
				if !test.alive {
					c.close(old)
				}
				joining = c.add(func(cfg *Config) { cfg.NodeName = test.nodeName })
				var gone []*testMember
				if test.sameAddress {
					gone = append(gone, old)
				}
				clustertest.WaitFor(t, "the old one responds only if it is open", func() bool {
					_, err := leader.statusOf(t.Context(), old.id) // over a connection that stays
					return (err == nil) == test.alive
				})
				if test.another {
					c.close(other)
					gone = append(gone, other)
				}
				for _, m := range gone {
					leader.addresses.Put(gossip.Address{ID: m.id, Name: "test", RaftAddr: joining.RaftAddr()})
				}
				if test.byItself {
					leader.addresses.Put(gossip.Address{ID: old.id, Name: "lost", RaftAddr: old.RaftAddr()})
				}
				var err error
				_, replaced, err = leader.Add(t.Context(), &clusterv1.AddMemberRequest{
					Id: joining.ID(), RaftAddress: joining.RaftAddr(), New: true, ByItself: test.byItself,
				})
				if leader.raft.State() != raft.Leader || leader.raft.CurrentTerm() != term || reason.NodeUnreachable.Is(err) {
					continue
				}
				if err := errors.Join(applyErr, err); err != nil {
					t.Fatal(err)
				}
				break
			}
			want := ""
			if test.replaced {
				want = old.ID()
			}
			if replaced != want {
				t.Errorf("replaced %q, want %q", replaced, want)
			}
			c.join(joining, false)
			voters, _ := c.suffrages()
			if wantVoters := 6 - min(len(want), 1); voters != wantVoters {
				t.Errorf("%d voters, want %d", voters, wantVoters)
			}
		})
	}
}

// A node that is taken in asks no more. So it has to wait while the member that it was cannot be removed.
func TestFormerSelfIsNotLeftBehind(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3)
	leader := c.leader()
	servers, err := leader.configuration()
	if err != nil {
		t.Fatal(err)
	}
	old, away := c.others(leader)[0], c.others(leader)[1]
	c.close(old)
	c.close(away)
	leader.addresses.Put(gossip.Address{ID: old.id, Name: "lost", RaftAddr: old.RaftAddr()})
	_, err = leader.changes.replace(t.Context(), servers, uuid.New(), &nodev1.StatusResponse{Name: "lost"}, &clusterv1.AddMemberRequest{ByItself: true})
	if !reason.NotApplied.Is(err) || final(err) {
		t.Errorf("got %v, want that the node asks again", err)
	}
}

// Gossip does not tell a new node about a member that is down, so it has to ask the others.
func TestMemberThatWasNeverSeen(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3)
	leader := c.leader()
	servers, err := leader.configuration()
	if err != nil {
		t.Fatal(err)
	}
	old, other := c.others(leader)[0], c.others(leader)[1]
	c.close(old)
	other.addresses.Put(gossip.Address{ID: old.id, Name: "lost", RaftAddr: old.RaftAddr()})

	leader.addresses.Remove(old.id)
	clustertest.WaitFor(t, "it is listed by its name", func() bool {
		members, _ := leader.Members(t.Context())
		return slices.ContainsFunc(members, func(m *clusterv1.Member) bool { return m.Name == "lost" && m.RaftAddress == old.RaftAddr() })
	})

	clustertest.WaitFor(t, "a node with its name replaces it", func() bool {
		leader := c.leader()
		c.others(leader)[0].addresses.Put(gossip.Address{ID: old.id, Name: "lost", RaftAddr: old.RaftAddr()})
		leader.addresses.Remove(old.id)
		ctx, cancel := context.WithTimeout(t.Context(), changeTimeout)
		defer cancel()
		replaced, _ := leader.changes.replace(ctx, servers, uuid.New(), &nodev1.StatusResponse{Name: "lost"}, &clusterv1.AddMemberRequest{ByItself: true})
		return replaced == old.id || !slices.Contains(leader.members(), old.id) // an unconfirmed removal may still commit
	})
}

func TestQuorumIsKept(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3, func(cfg *Config) {
		cfg.OnLeave = func(bool) { t.Error("clients turn away from a node that has to stay") }
	})
	leader := c.leader()
	others := c.others(leader)
	dead, alive := others[0], others[1]
	c.close(dead)
	ctx := t.Context()
	wantRefusal(t, "remove one of the two that are left", leader.Remove(ctx, alive.ID(), false), quorumAtRisk, "voters", "2", "needed", "2", "available", "1")
	wantRefusal(t, "demote one of the two that are left", alive.Demote(ctx, alive.ID(), false), quorumAtRisk, "voters", "2")
	wantRefusal(t, "the leader leaves", leader.Leave(ctx, "", false, func(string) {}), quorumAtRisk, "voters", "2")
	refused := leader.Leave(ctx, alive.ID(), false, func(string) {})
	wantRefusal(t, "another leaves", refused, quorumAtRisk, "voters", "2")
	if strings.Contains(refused.Error(), "rpc error") {
		t.Errorf("words of gRPC are in %q", refused)
	}
	if err := leader.Leave(ctx, dead.ID(), false, func(string) {}); !reason.NodeUnreachable.Is(err) {
		t.Errorf("a node that is away is made to leave: %v", err)
	}
	if err := alive.Remove(ctx, dead.ID(), false); !reason.NotApplied.Is(err) {
		t.Errorf("a follower removes the one that is away: %v", err)
	}
	if err := leader.Remove(ctx, dead.ID(), false); err != nil {
		t.Errorf("remove the one that is away: %v", err)
	}
	if err := leader.Remove(ctx, dead.ID(), false); err != nil {
		t.Errorf("remove what is no member: %v", err)
	}
	if _, known := leader.addresses.Get(dead.id); known {
		t.Error("the address of the removed node is still known")
	}
	if err := leader.Demote(ctx, alive.ID(), false); err != nil {
		t.Errorf("demote: %v", err)
	}
	if voters, rest := c.suffrages(); voters != 1 || rest != 1 {
		t.Errorf("%d voters, %d others", voters, rest)
	}
	wantRefusal(t, "remove the last voter", leader.Remove(ctx, leader.ID(), true), lastVoter)
	wantRefusal(t, "demote the last voter", leader.Demote(ctx, leader.ID(), true), lastVoter)
	if _, err := leader.Transfer(ctx, ""); !isRefusal(err) {
		t.Errorf("transfer to nobody: %v", err)
	}
	if err := leader.StepDown(ctx); err != nil {
		t.Errorf("a sole voter steps down: %v", err)
	}
	if err := leader.Promote(ctx, alive.ID()); err != nil {
		t.Errorf("promote: %v", err)
	}
	if voters, rest := c.suffrages(); voters != 2 || rest != 0 {
		t.Errorf("%d voters, %d others", voters, rest)
	}
	c.waitApplied(mustApply(t, leader.Node, "after"))
}

// A change of members that its caller does not wait for any more is not made later,
// beside the next one.
func TestLateChanges(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3)
	leader := c.leader()
	late, cancel := context.WithTimeout(t.Context(), 0)
	defer cancel()
	other := c.others(leader)[0]
	if err := leader.changes.change(late, leader.changes.removeServer, MemberChange{Action: Removed, ID: other.id}); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("a change whose time is over: %v", err)
	}
	_, unlock, err := leader.changes.begin(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for name, wait := range map[string]func(context.Context) error{
		"remove":    func(ctx context.Context) error { return leader.Remove(ctx, other.ID(), false) },
		"promote":   func(ctx context.Context) error { return leader.Promote(ctx, other.ID()) },
		"step down": leader.StepDown,
		"add": func(ctx context.Context) error {
			_, _, err := leader.Add(ctx, &clusterv1.AddMemberRequest{Id: other.ID()})
			return err
		},
	} {
		ctx, cancel := context.WithCancel(t.Context())
		answer := make(chan error, 1)
		go func() { answer <- wait(ctx) }()
		cancel()
		if err := <-answer; status.Code(err) != codes.Canceled {
			t.Errorf("%s, behind another change: %v", name, err)
		}
	}
	unlock()
	if voters, rest := c.suffrages(); voters != 3 || rest != 0 {
		t.Errorf("%d voters, %d others", voters, rest)
	}
}

func TestTransfer(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3)
	old := c.leader()
	target := c.others(old)[1]
	ctx, cancel := context.WithCancel(t.Context())
	var writing sync.WaitGroup
	for range 4 { // the log grows meanwhile
		writing.Go(func() {
			for ctx.Err() == nil {
				if _, _, err := old.Apply(ctx, []byte("x")); reason.NotApplied.Is(err) {
					return
				}
			}
		})
	}
	got, err := old.Transfer(ctx, target.ID())
	cancel()
	writing.Wait()
	if err != nil || got != target.ID() {
		t.Fatalf("transfer to %s: %s, %v", target.ID(), got, err)
	}
	began := time.Now()
	mustApply(t, c.leader().Node, "after the transfer")
	t.Logf("the first write after the transfer took %s", time.Since(began))
	if leader := c.leader(); leader != target {
		t.Errorf("%s leads", leader.ID())
	}
	if _, err := old.Transfer(t.Context(), ""); !reason.NotApplied.Is(err) {
		t.Errorf("transfer on a follower: %v", err)
	}
	if _, err := target.Transfer(t.Context(), uuid.NewString()); !isRefusal(err) {
		t.Errorf("transfer to a stranger: %v", err)
	}
	if err := target.StepDown(t.Context()); err != nil {
		t.Errorf("step down: %v", err)
	}
	if c.leader() == target {
		t.Error("the node that stepped down leads")
	}
}

func TestLeave(t *testing.T) {
	t.Parallel()
	var leaving sync.Map
	c := startCluster(t, 3, func(cfg *Config) {
		dir := cfg.DataDir
		cfg.OnLeave = func(is bool) { leaving.Store(dir, is) }
	})
	leader := c.leader()
	mustApply(t, leader.Node, "a")
	var steps []string
	if err := leader.Leave(t.Context(), "", false, func(step string) { steps = append(steps, step) }); err != nil {
		t.Fatal(err)
	}
	<-leader.Left()
	if is, _ := leaving.Load(leader.cfg.DataDir); is != true || len(steps) < 3 {
		t.Errorf("leaving %v, steps %q", is, steps)
	}
	c.close(leader)
	if _, err := Open(leader.cfg); err == nil || !strings.Contains(err.Error(), "has left") {
		t.Errorf("the data folder of a node that has left opens: %v", err)
	}
	next, other := c.leader(), c.follower()
	steps = nil
	if err := next.Leave(t.Context(), other.ID(), false, func(step string) { steps = append(steps, step) }); err != nil {
		t.Fatal(err)
	}
	<-other.Left()
	c.close(other)
	if len(steps) < 3 {
		t.Errorf("steps %q", steps)
	}
	if voters, rest := c.suffrages(); voters != 1 || rest != 0 {
		t.Errorf("%d voters, %d others", voters, rest)
	}
	wantRefusal(t, "the last one leaves", next.Leave(t.Context(), "", true, func(string) {}), lastVoter)
	if _, turned := leaving.Load(next.cfg.DataDir); turned {
		t.Error("clients turn away from a node that may not leave")
	}
	mustApply(t, next.Node, "b")
}

// TestCallsReachTheLeadersAPI serves something on the API listener of each node.
func TestCallsReachTheLeadersAPI(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 2)
	for _, m := range c.members {
		s := grpc.NewServer()
		nodev1.RegisterNodeServiceServer(s, nodeService{node: m.Node})
		go func() { _ = s.Serve(m.APIListener()) }()
		t.Cleanup(s.Stop)
	}
	leader, follower := c.leader(), c.follower()
	conn, self, err := follower.Leader(t.Context())
	if err != nil || self {
		t.Fatalf("Leader = %v, %v on a follower", self, err)
	}
	answer, err := nodev1.NewNodeServiceClient(conn).Status(t.Context(), &nodev1.StatusRequest{})
	if err != nil || answer.GetId() != leader.ID() {
		t.Errorf("the leader's API: %v, %v", answer, err)
	}
}
