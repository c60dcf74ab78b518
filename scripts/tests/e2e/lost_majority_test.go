package e2e

import (
	"os"
	"regexp"
	"strings"
	"testing"

	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

// Two of three nodes are lost for good. The third one continues as the whole cluster, with all its
// data. New nodes can join it, and a lost node that comes back with its old data cannot.
func TestLostMajority(t *testing.T) {
	t.Parallel()
	f := newFleet(t, 3, "--log-level", "info")
	f.form(inOrder(3))
	survivor, wiped, old := f.nodes[0], f.nodes[1], f.nodes[2]
	if err := create(t.Context(), survivor.process, rootKey, "before.loss"); err != nil {
		t.Fatal(err)
	}
	token := checkAt(t, survivor, permissionsv1.Consistency_FULLY_CONSISTENT, "") // everything is there
	for _, n := range f.nodes {
		n.kill()
	}

	if _, err := runRemit(t, nil, "recover", "--data-dir", survivor.data, "--yes"); err != nil {
		t.Fatal(err)
	}
	f.start(survivor).ready()
	expectMembers(t, survivor, 1, 0)
	_, err := survivor.remit("release")
	wantRefused(t, "a release before the repair", err, "remit recover revocations")
	survivor.must("release", "--accept-restored-access") // the cluster has neither a backup nor an audit log
	if _, err := survivor.client().GetPermission(t.Context(), &permissionsv1.GetPermissionRequest{ProjectName: project, Name: "before.loss"}); err != nil {
		t.Errorf("what was written before: %v", err)
	}
	if _, err := survivor.client().Check(t.Context(), checkRequest(permissionsv1.Consistency_AT_LEAST_AS_FRESH, token)); err == nil || !strings.Contains(err.Error(), "predates a restore") {
		t.Errorf("a token from before: %v", err)
	}
	if err := create(t.Context(), survivor.process, rootKey, "after.loss"); err != nil {
		t.Error(err)
	}

	// A node that was lost has the old history.
	f.start(old).waitsBecause("recovered", "delete that node's data directory")
	if _, err := old.remit("join", survivor.gossip); err == nil || !regexp.MustCompile(`delete (its|that node.s) data directory`).MatchString(err.Error()) {
		t.Errorf("an old node joins: %v", err)
	}
	expectMembers(t, survivor, 1, 0)
	old.kill()
	for _, n := range []*fleetNode{wiped, old} {
		if err := os.RemoveAll(n.data); err != nil {
			t.Fatal(err)
		}
		n.flags = nil
		f.start(n).serves()
		n.must("join", survivor.gossip)
		n.ready()
	}
	expectMembers(t, survivor, 3, 0)
	for _, n := range f.nodes {
		for _, name := range []string{"before.loss", "after.loss"} {
			_, err := n.client().GetPermission(t.Context(), &permissionsv1.GetPermissionRequest{ProjectName: project, Name: name, Consistency: permissionsv1.Consistency_FULLY_CONSISTENT})
			if err != nil {
				t.Errorf("%s at %s: %v", name, n.name, err)
			}
		}
	}
	if report := old.must("verify"); !strings.Contains(report, "all nodes agree") {
		t.Errorf("verify says %s", report)
	}
}

// A replica in another region has the whole log, so the cluster can be recovered from it once all voters are lost.
func TestRecoverFromReplica(t *testing.T) {
	t.Parallel()
	f := newFleet(t, 1)
	f.form(inOrder(1))
	voter, replica := f.nodes[0], f.add("--replica")
	f.start(replica).serves()
	replica.must("join", voter.gossip)
	replica.ready()
	expectMembers(t, voter, 1, 1)
	voter.must("permission", "create", "read")
	voter.must("grant", "anna", "--permission", "read", "--on", "/a")
	replica.must("check", "anna", "read", "--on", "/a", "--consistent")
	voter.kill()
	replica.kill()

	_, err := runRemit(t, nil, "recover", "--data-dir", replica.data, "--yes")
	noError(t, err)
	f.start(replica).ready() // still with --replica, as someone in a hurry would leave it
	expectMembers(t, replica, 1, 0)
	replica.must("grant", "ben", "--permission", "read", "--on", "/a")

	added := f.add()
	f.start(added).serves()
	added.must("join", replica.gossip)
	added.ready()
	expectMembers(t, replica, 2, 0)
	_, err = added.remit("check", "anna", "read", "--on", "/a", "--consistent")
	wantRefused(t, "a check at a node that joined during the hold", err, "on hold")
	replica.must("release", "--accept-restored-access")
	for _, principal := range []string{"anna", "ben"} {
		added.must("check", principal, "read", "--on", "/a", "--consistent")
	}
}

// checkAt makes a check at a node and returns the token of its answer.
func checkAt(t *testing.T, n *fleetNode, mode permissionsv1.Consistency, token string) string {
	t.Helper()
	answer, err := n.client().Check(t.Context(), checkRequest(mode, token))
	if err != nil {
		t.Fatal(err)
	}
	return answer.GetToken()
}

func checkRequest(mode permissionsv1.Consistency, token string) *permissionsv1.CheckPermissionRequest {
	return &permissionsv1.CheckPermissionRequest{
		ProjectName: project, PrincipalId: "bob", ResourceUris: []string{"/folder"}, Permissions: []string{"before.loss"},
		Consistency: mode, Token: token,
	}
}
