package cluster

import (
	"bytes"
	"slices"
	"testing"

	"github.com/google/uuid"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/remit-io/remit/cluster/clustertest"
	"github.com/remit-io/remit/cluster/gossip"
	nodev1 "github.com/remit-io/remit/proto/node/v1"
)

func TestNodesAnswerEachOther(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3, func(cfg *Config) {
		cfg.Version, cfg.Level = "v9", 7
		cfg.Describe = func() Description { return Description{Level: 3, NotReady: "too old", Age: -1} }
	})
	leader := c.leader()
	revision := mustApply(t, leader.Node, "a")
	c.waitApplied(revision)
	follower := c.follower()
	got, err := follower.nodeClient(leader.id).Status(t.Context(), &nodev1.StatusRequest{})
	if err != nil {
		t.Fatal(err)
	}
	if got.GetId() != leader.ID() || got.GetLeaderId() != leader.ID() || got.GetTerm() != leader.raft.CurrentTerm() ||
		got.GetAppliedRevision() != revision || got.GetVersion() != "v9" || got.GetSupportedLevel() != 7 ||
		got.GetLevel() != 3 || got.GetReady() || got.GetNotReadyReason() != "too old" || got.GetAgeMs() != -1 ||
		got.GetRaftAddress() != leader.RaftAddr() || got.GetLogBytes() == 0 || got.GetReadIndexRounds() == 0 {
		t.Errorf("the leader says of itself: %v", got)
	}

	// A node comes back under another address.
	c.close(follower)
	c.open(follower)
	clustertest.WaitFor(t, "the node that came back answers", func() bool {
		answer, err := leader.nodeClient(follower.id).Term(t.Context(), &nodev1.TermRequest{})
		return err == nil && answer.GetTerm() > 0
	})
	// It is told apart from another that took over its address.
	third := c.others(leader)[0]
	if third == follower {
		third = c.others(leader)[1]
	}
	c.cut(third)
	c.heal(third)
	leader.addresses.Put(gossip.Address{ID: third.id, RaftAddr: follower.RaftAddr()})
	if _, err := leader.nodeClient(third.id).Term(t.Context(), &nodev1.TermRequest{}); status.Code(err) != codes.Unavailable {
		t.Errorf("a call to a node whose address another has: %v", err)
	}
}

// TestNodesAskForThemselves has a member ask what is for others to ask.
func TestNodesAskForThemselves(t *testing.T) {
	t.Parallel()
	ca := clustertest.NewAuthority(t)
	for name, configure := range map[string]func(*Config){
		"with certificates": func(cfg *Config) { cfg.TLS = nodeFiles(t, ca, uuid.New()) },
		"without":           func(*Config) {},
	} {
		t.Run(name, func(t *testing.T) {
			c := startCluster(t, 3, configure)
			leader, member := c.leader(), c.follower()
			third := c.others(leader)[0]
			if third == member {
				third = c.others(leader)[1]
			}
			for _, id := range []string{third.ID(), leader.ID(), uuid.NewString(), ""} {
				for _, request := range []*nodev1.RemoveRequest{{Id: id}, {Id: id, Force: true}, {Id: id, VoteOnly: true}} {
					if _, err := member.nodeClient(leader.id).Remove(t.Context(), request); status.Code(err) != codes.PermissionDenied {
						t.Errorf("%v: %v", request, err)
					}
				}
			}
			bootstrap := func(ids ...uuid.UUID) error {
				slices.SortFunc(ids, func(a, b uuid.UUID) int { return bytes.Compare(a[:], b[:]) })
				request := &nodev1.ConfirmBootstrapRequest{ClusterId: c.id[:], Epoch: c.epoch[:]}
				for _, id := range ids {
					request.NodeIds = append(request.NodeIds, id.String())
				}
				_, err := member.nodeClient(leader.id).ConfirmBootstrap(t.Context(), request)
				return err
			}
			if err := bootstrap(uuid.UUID{15: 1}, member.id, leader.id); status.Code(err) != codes.PermissionDenied {
				t.Errorf("a cluster that another forms: %v", err)
			}
			if err := bootstrap(member.id, uuid.Max); status.Code(err) != codes.FailedPrecondition {
				t.Errorf("its own cluster: %v, want a refusal because of the state", err)
			}
			if voters, _ := c.suffrages(); voters != 3 {
				t.Errorf("%d voters are left", voters)
			}
			if _, err := member.nodeClient(leader.id).Remove(t.Context(), &nodev1.RemoveRequest{Id: member.ID()}); err != nil {
				t.Errorf("itself: %v", err)
			}
			if voters, _ := c.suffrages(); voters != 2 {
				t.Errorf("%d voters after one had itself removed", voters)
			}
		})
	}
}

// TestStartingNodeSaysNoTerm asks a node that has not read its disk yet.
func TestStartingNodeSaysNoTerm(t *testing.T) {
	t.Parallel()
	starting := nodeService{node: &Node{raftNode: &raftNode{started: make(chan struct{})}}}
	if answer, err := starting.Term(t.Context(), &nodev1.TermRequest{}); status.Code(err) != codes.Unavailable {
		t.Errorf("a starting node answered %v, %v", answer, err)
	}
	n := startTest(t, testConfig(t.TempDir(), &listFSM{}), options{})
	closeTest(t, n)
	if answer, err := (nodeService{node: n}).Term(t.Context(), &nodev1.TermRequest{}); status.Code(err) != codes.Unavailable {
		t.Errorf("a closed node answered %v, %v", answer, err)
	}
}
