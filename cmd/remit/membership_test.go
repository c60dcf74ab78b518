package main

import (
	"context"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/remit-io/remit/cmd/remit/cli"
	clusterv1 "github.com/remit-io/remit/proto/cluster/v1"
	"github.com/remit-io/remit/proto/reason"
	"github.com/remit-io/remit/server/node"
)

func TestJoinCommand(t *testing.T) {
	t.Parallel()
	startEmptyNode(t, withGossip)
	other := field(t, "status", "node.gossip_address")
	f := startProxyFor(t, startEmptyNode(t, withGossip))
	says(t, cli.ExitError, []string{"join", other}, ", but this node belongs to cluster ")

	// TestProposalsToJoinWork joins a real cluster. There, the steps depend on timing.
	var steps []*clusterv1.JoinResponse
	for i, step := range []string{"found the cluster", "catching up", "catching up", "member of the cluster"} {
		steps = append(steps, &clusterv1.JoinResponse{Step: step, AppliedRevision: uint64(i), TargetRevision: uint64(i) * 2})
	}
	respond(f, nil, steps...)
	expect(t, outcome{cli.ExitOK, "the node at " + f.addr + " has joined the cluster at there:7603\n", trim(`
found the cluster
catching up (revision 1 of 2)
catching up (revision 2 of 4)
member of the cluster (revision 3 of 6)
`)}, "join", "there:7603")
	if got := last[*clusterv1.JoinRequest](t, f); got.GetAddress() != "there:7603" {
		t.Errorf("sent %v", got)
	}
	respond(f, nil, steps[0])
	expect(t, outcome{cli.ExitOK, "{\n  \"step\": \"found the cluster\",\n  \"applied_revision\": 0,\n  \"target_revision\": 0\n}\n", "found the cluster\n"},
		"join", "there:7603", "-o", "json")

	respond(f, status.Error(codes.PermissionDenied, "Permission denied: ClusterService/AddMember requires a cluster key"), steps[0])
	expect(t, outcome{cli.ExitError, "", trim(`
found the cluster
remit: Permission denied: ClusterService/AddMember requires a cluster key
hint: REMIT_KEY (or --key) must be a cluster key for the cluster at there:7603
`)}, "join", "there:7603")
	fails(t, "remit: ADDR is required\nhint: run remit join --help for usage\n", "join")
}

func TestLeaveCommand(t *testing.T) {
	t.Parallel()
	f := startProxy(t)
	respond(f, nil, &clusterv1.GetStatusResponse{Node: &clusterv1.Member{Id: "id-b", Name: "b"}})
	respond(f, nil, &clusterv1.ListMembersResponse{Members: []*clusterv1.Member{{Id: "id-b", Name: "b"}}})
	respond(f, nil, &clusterv1.LeaveResponse{Step: "drained"}, &clusterv1.LeaveResponse{Step: "removed"})
	expect(t, outcome{cli.ExitOK, "the node at " + f.addr + " has left the cluster\n", "drained\nremoved\n"}, "leave")
	if got := last[*clusterv1.LeaveRequest](t, f); got.GetNode() != "" || got.GetForce() {
		t.Errorf("sent %v", got)
	}
	expect(t, outcome{cli.ExitOK, "b has left the cluster\n", "drained\nremoved\n"}, "leave", "b", "--force")
	if got := last[*clusterv1.LeaveRequest](t, f); got.GetNode() != "b" || !got.GetForce() {
		t.Errorf("sent %v", got)
	}
	expect(t, outcome{cli.ExitOK, "{\n  \"step\": \"removed\",\n  \"node\": \"b\",\n  \"removed\": true\n}\n", "drained\nremoved\n"}, "leave", "b", "-o", "json")
	expect(t, outcome{cli.ExitOK, "c has left the cluster\nb has left the cluster\n", "drained\nremoved\ndrained\nremoved\n"}, "leave", "b", "c", "b")
	const both, steps = "c has left the cluster\nb has left the cluster\n", "drained\nremoved\ndrained\nremoved\n"
	expect(t, outcome{cli.ExitOK, both, steps}, "leave", "b", "c", "id-b", "c")

	for _, empty := range []string{"", " "} { // a variable that is not set must not remove the node that is asked
		fails(t, "remit: NODE must not be empty, so nothing was removed: specify a name or ID, or omit it to remove the node at --addr\n"+
			"hint: run remit leave --help for usage\n", "leave", "b", empty)
	}
	fails(t, "remit: --shut-down requires NODE, so nothing was removed: specify the name or ID of the node that no longer runs\n"+
		"hint: run remit leave --help for usage\n", "leave", "--shut-down")

	respond[*clusterv1.LeaveResponse](f, reason.Error(codes.NotFound, "MEMBER_NOT_FOUND", "node c is no member", nil))
	fails(t, "remit: node c is no member\nhint: remit members shows the existing ones\nhint: also not removed: d b\n", "leave", "b", "c", "d")
	prints(t, "c is not a member of the cluster\nb is not a member of the cluster\n", "leave", "b", "c", "--ignore-not-found")
	prints(t, "{\n  \"step\": \"it is no member\",\n  \"node\": \"b\",\n  \"removed\": false\n}\n", "leave", "b", "--ignore-not-found", "-o", "json")

	respond[*clusterv1.LeaveResponse](f, reason.Error(codes.FailedPrecondition, "QUORUM_AT_RISK", "1 of 2 voters would be left: force it", nil))
	fails(t, "remit: 1 of 2 voters would be left: force it\nhint: remit members lists the nodes; use --force to proceed anyway\n", "leave", "b")
	fails(t, "remit: 1 of 2 voters would be left: force it\n", "leave", "b", "--force")
	respond[*clusterv1.LeaveResponse](f, reason.NotApplied.With("there is no leader to remove node b"))
	fails(t, "remit: there is no leader to remove node b\nhint: restart a majority of the voters (remit members lists them); if they are permanently lost, see remit recover --help\n", "leave", "b")
}

func TestVotes(t *testing.T) {
	t.Parallel()
	startEmptyNode(t, withGossip)
	seed := field(t, "status", "node.gossip_address")
	first := getenv(t, "REMIT_ADDR")
	startEmptyNode(t, withGossip, func(config *node.Config) {
		config.NodeName, config.Expect, config.Seeds, config.JoinKey = "b", 0, []string{seed}, testKey
	})
	setenv(t, "REMIT_ADDR", first)
	eventually(t, "Members:    2 voting", "status")
	prints(t, "b is a voter\n", "promote", "b")
	prints(t, "b is the leader (<id>)\n", "transfer-leadership")
	prints(t, "{\n  \"leader_id\": \"<id>\",\n  \"leader_name\": \"a\"\n}\n", "transfer-leadership", "a", "-o", "json")
	fails(t, "remit: node \"nope\" is not a member of the cluster: specify a member's ID or name\nhint: remit members shows the existing ones\n", "transfer-leadership", "nope")
	prints(t, "b is a replica\n", "demote", "b", "--force")
	prints(t, "{}\n", "demote", "b", "--force", "-o", "json")
}

func TestDemoteAtRisk(t *testing.T) {
	t.Parallel()
	f := startProxy(t)
	f.fail = reason.Error(codes.FailedPrecondition, "QUORUM_AT_RISK", "1 of 2 voters would be left: force it", nil)
	fails(t, "remit: 1 of 2 voters would be left: force it\nhint: remit members lists the nodes; use --force to proceed anyway\n", "demote", "b")
	if remit(t, "demote", "b", "--force"); !last[*clusterv1.DemoteRequest](t, f).GetForce() {
		t.Error("--force was not sent")
	}
}

// What may take long waits for as long as it takes, unless told otherwise, and a
// signal ends it.
func TestPatience(t *testing.T) {
	t.Parallel()
	f := startProxy(t)
	hang[*clusterv1.LeaveResponse](f)
	arrived := hang[*clusterv1.JoinResponse](f)
	timesOut(t, 100*time.Millisecond, "remit: no response from "+f.addr+" within LIMIT\nhint: use --timeout (REMIT_TIMEOUT) to wait longer; a change may still have been applied\n", "leave")
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan outcome)
	go func() { ended <- remitContext(ctx, t, "join", "there:7603") }()
	<-arrived
	cancel()
	if got := <-ended; got.code != cli.ExitError || got.stderr != "remit: interrupted\n" {
		t.Errorf("%+v", got)
	}
	fails(t, "remit: --timeout -1s: must be greater than 0\nhint: run remit leave --help for usage\n", "leave", "--timeout", "-1s")
	fails(t, "remit: --timeout 0s: must be greater than 0\nhint: run remit members --help for usage\n", "members", "--timeout", "0s")
}
