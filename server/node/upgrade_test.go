package node

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/remit-io/remit/fsm"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	clusterv1 "github.com/remit-io/remit/proto/cluster/v1"
	mappingsv1 "github.com/remit-io/remit/proto/mappings/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/proto/reason"
	"github.com/remit-io/remit/scripts/framework/testsize"
)

func (m *member) verify() (err error) {
	var answer *clusterv1.VerifyResponse
	m.until("the leader has redialled all restarted members", func() bool {
		err = m.call(func(ctx context.Context, conn *grpc.ClientConn) (err error) {
			answer, err = clusterv1.NewClusterServiceClient(conn).Verify(ctx, &clusterv1.VerifyRequest{})
			return err
		})
		return !strings.Contains(answer.String(), "connection refused")
	})
	if err == nil && !answer.GetAgree() {
		m.t.Errorf("the nodes disagree: %v", answer)
	}
	return err
}

func createDocumentRead() *changesv1.Change {
	create := &permissionsv1.CreatePermissionRequest{Name: "document.read"}
	return &changesv1.Change{Change: &changesv1.Change_CreatePermission{CreatePermission: create}}
}

func grantDocumentRead(user string) *changesv1.Change {
	grant := &permissionsv1.GrantUserPermissionsAndRolesOnResourceRequest{UserId: user, ResourceUri: "/doc", Permissions: []string{"document.read"}}
	return &changesv1.Change{Change: &changesv1.Change_Grant{Grant: grant}}
}

// startOfLevel starts three nodes of a release that supports a level, in which anna may read /doc.
func startOfLevel(t *testing.T, level uint32) (nodes []*member) {
	var seeds []string
	for _, name := range []string{"one", "two", "three"} {
		m := newMember(t, name, 3, seeds)
		m.cfg.GossipAddr = freeAddr(t)
		m.cfg.RaftAddr = freeAddr(t)
		m.open(level)
		seeds = append(seeds, m.cfg.GossipAddr)
		nodes = append(nodes, m)
	}
	for _, m := range nodes {
		m.ready()
	}
	nodes[0].apply(createDocumentRead(), grantDocumentRead("anna"))
	return nodes
}

// makeLeader transfers leadership to a node. That can fail while the leader redials a node that has restarted.
func makeLeader(t *testing.T, nodes []*member, m *member) {
	t.Helper()
	m.until(m.cfg.NodeName+" has become the leader", func() bool {
		_, err := leading(t, nodes).cluster.Transfer(t.Context(), m.cluster.ID())
		return err == nil
	})
}

// listHandMade needs the newest level, and the cursor of a mapping.
func (m *member) listHandMade() error {
	return m.call(func(ctx context.Context, conn *grpc.ClientConn) error {
		_, err := mappingsv1.NewMappingsServiceClient(conn).SetMapping(ctx, &mappingsv1.SetMappingRequest{
			ProjectName: project, Digest: "1", AddedHandMade: []*mappingsv1.MappedRecord{{Kind: "group", Name: "group:staff"}},
		})
		return err
	})
}

// recordDeployment needs the newest level.
func (m *member) recordDeployment() error {
	return m.call(func(ctx context.Context, conn *grpc.ClientConn) error {
		_, err := changesv1.NewChangesServiceClient(conn).UpdateDeployment(ctx, &changesv1.UpdateDeploymentRequest{
			ProjectName: project, Name: "billing", Added: []*changesv1.Declaration{{Kind: fsm.DeclaredPermission, Name: "document.read"}},
		})
		return err
	})
}

// TestRollingUpgrade_Long upgrades a cluster node by node: as long as one node lacks the newest level, nothing of that level is proposed,
// whoever leads. After that, the level rises by itself.
func TestRollingUpgrade_Long(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	const previous = fsm.MaxLevel - 1
	nodes := startOfLevel(t, previous)
	nodes[0].apply(&changesv1.Change{Change: &changesv1.Change_SetCursor{SetCursor: &changesv1.SetCursorRequest{Name: "mapping", Value: "1"}}})
	for i, old := range nodes {
		if i > 0 {
			makeLeader(t, nodes, nodes[0])
			nodes[0].logs(fmt.Sprintf("only supports up to level %d: upgrade it", previous))
			for _, m := range nodes {
				if m.level() != previous {
					t.Errorf("%s is at level %d while %s is not upgraded", m.cfg.NodeName, m.level(), old.cfg.NodeName)
				}
				if err := m.listHandMade(); reason.Of(err) != "LEVEL_TOO_LOW" {
					t.Errorf("a hand-made record at the previous level: %v", err)
				}
				if err := m.recordDeployment(); reason.Of(err) != "LEVEL_TOO_LOW" {
					t.Errorf("a deployment at the previous level: %v", err)
				}
			}
		}
		old.reopen(fsm.MaxLevel, 0)
	}
	for _, m := range nodes {
		m.until(m.cfg.NodeName+" is at the newest level", func() bool { return m.level() == fsm.MaxLevel })
	}
	for _, m := range nodes {
		if err := m.listHandMade(); err != nil {
			t.Errorf("a hand-made record at the newest level: %v", err)
		}
		if err := m.recordDeployment(); err != nil {
			t.Errorf("a deployment at the newest level: %v", err)
		}
		if err := m.verify(); err != nil {
			t.Error(err)
		}
	}

	// A node that supports less does not come in.
	late := newMember(t, "late", 0, nil)
	late.open(previous)
	want := fmt.Sprintf("only supports up to level %d: upgrade that node, then join again", previous)
	if err := late.join(nodes[0].cfg.GossipAddr); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("a node of the previous release joins: %v", err)
	}
	if _, ok := late.cluster.ClusterID(); ok {
		t.Error("a node that was refused belongs to the cluster")
	}
	late.close()
	late.open(0)
	if err := late.join(nodes[0].cfg.GossipAddr); err != nil {
		t.Errorf("a node of this release joins: %v", err)
	}
	late.ready()
	if late.level() != fsm.MaxLevel {
		t.Errorf("it is at level %d", late.level())
	}
}

// wantUnserved waits until the node has caught up, and wants it to be unready and unhealthy because of the level.
func (m *member) wantUnserved() {
	m.t.Helper()
	m.until(m.cfg.NodeName+" has caught up", func() bool { return reason.Of(m.server.Load().Ready()) == "LEVEL_NOT_SERVED" })
	m.logs("finalize the previous upgrade first")
	if code, text := m.request(http.MethodGet, "/readyz", nil); code != http.StatusServiceUnavailable || !strings.Contains(text, "finalize") {
		m.t.Errorf("/readyz responds %d %q", code, text)
	}
	if self := m.status(); self.Healthy || !strings.Contains(strings.Join(self.Problems, "\n"), "finalize") {
		m.t.Errorf("its status is %v", self)
	}
	if err := m.tryApply([]*changesv1.Change{grantDocumentRead("eve")}); reason.Of(err) != "LEVEL_NOT_SERVED" {
		m.t.Errorf("a write: %v", err)
	}
}

// A node that is upgraded too early stops the rollout. It does not take the writes of the others with it, even as their leader.
func TestUpgradeOfAClusterThatIsHeldLower_Long(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	nodes := startOfLevel(t, fsm.MinLevel-1)
	early := nodes[0]
	early.close()
	early.open(0)
	early.wantUnserved()

	// On a busy machine, an election can take the leadership from the node before it has transferred it.
	early.until("the upgraded node has transferred the leadership", func() bool {
		makeLeader(t, nodes, early)
		nodes[1].apply(grantDocumentRead("ben"))
		return strings.Contains(early.log.String(), "leadership transferred to a node that serves the cluster's level")
	})

	for _, m := range nodes[1:] {
		m.close()
		m.open(0)
	}
	for _, m := range nodes {
		m.ready()
		m.until(m.cfg.NodeName+" allows ben", func() bool { return m.mayRead("ben", "/doc") })
		if !m.mayRead("anna", "/doc") || m.mayRead("eve", "/doc") {
			t.Errorf("%s has other grants than were acknowledged", m.cfg.NodeName)
		}
	}
}

// A member that does not return from the upgrade keeps the level from rising, until an operator removes it.
func TestUpgradeWithALostMember_Long(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	nodes := startOfLevel(t, 16)
	for _, m := range nodes {
		m.close()
	}
	rest := nodes[:2]
	for _, m := range rest {
		m.open(0)
	}
	for _, m := range rest {
		m.wantUnserved()
		m.logs("or remove it with remit leave")
	}
	request := &clusterv1.RemoveMemberRequest{Node: nodes[2].cluster.ID()}
	var err error
	rest[0].until("the two have a leader, which needs both of them", func() bool {
		err = rest[0].call(func(ctx context.Context, conn *grpc.ClientConn) error {
			_, err := clusterv1.NewClusterServiceClient(conn).RemoveMember(ctx, request)
			return err
		})
		return status.Code(err) != codes.Unavailable
	})
	if err != nil && status.Code(err) != codes.NotFound { // a call that seemed to fail can have removed it
		t.Fatal(err)
	}
	for _, m := range rest {
		m.ready()
		if !m.mayRead("anna", "/doc") {
			t.Errorf("%s has lost the grant", m.cfg.NodeName)
		}
	}
}

// A recovery raises the level of old data, so that it can place a hold.
func TestRecoverOldDataOnHold_Long(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	m := newMember(t, "old", 1, nil)
	m.open(16)
	m.ready()
	m.apply(createDocumentRead(), grantDocumentRead("anna"))
	m.close()
	state, err := Recover(RecoverConfig{DataDir: m.cfg.DataDir, Logger: m.cfg.Logger, Halt: m.cfg.Halt})
	if err != nil {
		t.Fatal(err)
	}
	if state.Level != fsm.MinLevel || !state.IsHeld() {
		t.Errorf("the level is %d, and on hold: %t", state.Level, state.IsHeld())
	}
	m.open(0)
	m.ready()
	if !m.store.State().IsHeld() {
		t.Error("the node has started without the hold")
	}
	mustCall(m, clusterv1.NewHoldServiceClient, clusterv1.HoldServiceClient.ReleaseCluster, &clusterv1.ReleaseClusterRequest{})
	if !m.mayRead("anna", "/doc") {
		t.Error("the grant is lost")
	}
}
