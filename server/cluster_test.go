package server

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/remit-io/remit/fsm"
	clusterv1 "github.com/remit-io/remit/proto/cluster/v1"
	nodev1 "github.com/remit-io/remit/proto/node/v1"
	"github.com/remit-io/remit/proto/reason"
	"github.com/remit-io/remit/server/internal/adminauth"
	"github.com/remit-io/remit/server/internal/api/cluster"
	"github.com/remit-io/remit/server/internal/rpc"
	"github.com/remit-io/remit/server/seed"
)

// A fakeCluster is the nodes around a server, as a test says they are.
type fakeCluster struct {
	id string

	mu       sync.Mutex
	bare     bool   // the node belongs to no cluster
	waits    string // why it takes no part
	stranger error  // why it takes no calls of the other node
	// difference is why it must not answer, and wrong whether its own state is wrong.
	difference string
	wrong      bool
	members    []*clusterv1.Member
	clocks     func(*clusterv1.Member) // says what the clock of a member shows
	done       []string                // what was asked of it
	fail       error                   // answered to what is asked of it
	// failures is how often that is answered, for ever if 0.
	failures int
	added    *clusterv1.Member
	// leave and join stand in for what the nodes do.
	leave  func(step func(string)) error
	join   func(add func(context.Context, grpc.ClientConnInterface, *clusterv1.AddMemberRequest) (bool, error), step func(string)) error
	others map[string]grpc.ClientConnInterface
	gaps   []*nodev1.EvidenceGap // of the nodes that have left
	// digest stands in for those of the other members.
	digest func(ctx context.Context, id string, revision uint64) ([]byte, error)
	// await says when a member has a revision. Without it, all have each at once.
	await func(ctx context.Context, id string, revision uint64) (time.Time, error)
}

// Ids of the members of a fakeCluster.
const (
	idA = "aaaaaaaa-0000-4000-8000-000000000001"
	idB = "bbbbbbbb-0000-4000-8000-000000000002"
	idC = "cccccccc-0000-4000-8000-000000000003"
)

// newFakeCluster is three nodes that support a level, of which the first is this
// one and leads.
func newFakeCluster(level uint32) *fakeCluster {
	member := func(id, name string) *clusterv1.Member {
		return &clusterv1.Member{Id: id, Name: name, Suffrage: rpc.SuffrageVoter, Reached: true, Version: "v1", SupportedLevel: level, Level: level, AppliedRevision: 100, LastIndex: 101, AgeMs: 1000, ClockOffsetMs: new(int64)}
	}
	a, b, c := member(idA, "a"), member(idB, "b"), member(idC, "c")
	a.Leader = true
	return &fakeCluster{id: idA, members: []*clusterv1.Member{a, b, c}}
}

// change changes it while the server runs.
func (f *fakeCluster) change(change func(f *fakeCluster)) {
	f.mu.Lock()
	defer f.mu.Unlock()
	change(f)
}

// takes notes what was asked of it and says how that ends.
func (f *fakeCluster) takes(format string, args ...any) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.done = append(f.done, fmt.Sprintf(format, args...))
	err := f.fail
	if f.failures--; f.failures == 0 {
		f.fail = nil
	}
	return err
}

// asked returns what was asked of it since the last time.
func (f *fakeCluster) asked() string {
	f.mu.Lock()
	defer f.mu.Unlock()
	all := strings.Join(f.done, "; ")
	f.done = nil
	return all
}

func (f *fakeCluster) ID() string { return f.id }

func (f *fakeCluster) HasState() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return !f.bare
}

func (f *fakeCluster) Waiting() string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.waits
}

func (f *fakeCluster) Difference() (string, bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.difference, f.wrong
}

func (f *fakeCluster) Compare(context.Context) {}

func (f *fakeCluster) DeclareStalenessBound(time.Duration) {}

// Leases lists this node and the others, with unknown bounds.
func (f *fakeCluster) Leases(context.Context) ([]*nodev1.Lease, error) {
	leases := []*nodev1.Lease{{NodeId: f.id}}
	for id := range f.others {
		leases = append(leases, &nodev1.Lease{NodeId: id})
	}
	return leases, nil
}

func (f *fakeCluster) ReleaseLease(_ context.Context, id string) error {
	return f.takes("release %s", id)
}

func (f *fakeCluster) EvidenceGaps(context.Context) ([]*nodev1.EvidenceGap, []string) {
	return f.gaps, nil
}

func (f *fakeCluster) RequireMember(context.Context) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.stranger
}

func (f *fakeCluster) Others() map[string]grpc.ClientConnInterface { return f.others }

func (f *fakeCluster) Members(context.Context) ([]*clusterv1.Member, error) {
	f.mu.Lock()
	members, clocks := make([]*clusterv1.Member, len(f.members)), f.clocks
	for i, m := range f.members {
		members[i] = proto.CloneOf(m)
	}
	f.mu.Unlock()
	for _, m := range members {
		if clocks != nil {
			clocks(m)
		}
	}
	return members, nil
}

func (f *fakeCluster) Add(_ context.Context, node *clusterv1.AddMemberRequest) (*clusterv1.Member, string, error) {
	err := f.takes("add %s at %s replica=%v level=%d", node.Id, node.RaftAddress, node.Replica, node.SupportedLevel)
	return f.added, "", err
}

func (f *fakeCluster) Remove(_ context.Context, id string, force bool) error {
	return f.takes("remove %s force=%v", id, force)
}

func (f *fakeCluster) Promote(_ context.Context, id string) error { return f.takes("promote %s", id) }

func (f *fakeCluster) Demote(_ context.Context, id string, force bool) error {
	return f.takes("demote %s force=%v", id, force)
}

func (f *fakeCluster) Transfer(_ context.Context, id string) (string, error) {
	if err := f.takes("transfer to %q", id); err != nil {
		return "", err
	}
	if id == "" {
		id = idB
	}
	return id, nil
}

func (f *fakeCluster) Join(_ context.Context, address string, add func(context.Context, grpc.ClientConnInterface, *clusterv1.AddMemberRequest) (bool, error), step func(string)) error {
	if err := f.takes("join %s", address); err != nil {
		return err
	}
	if f.join == nil {
		return nil
	}
	return f.join(add, step)
}

func (f *fakeCluster) Leave(_ context.Context, id string, force bool, step func(string)) error {
	if err := f.takes("leave %s force=%v", id, force); err != nil {
		return err
	}
	if f.leave == nil {
		return nil
	}
	return f.leave(step)
}

func (f *fakeCluster) Await(ctx context.Context, id string, revision uint64) (time.Time, error) {
	if f.await == nil {
		return time.Now(), nil
	}
	return f.await(ctx, id, revision)
}

func (f *fakeCluster) Digest(ctx context.Context, id string, revision uint64) ([]byte, error) {
	if f.digest == nil {
		return nil, reason.NodeUnreachable.With("connection refused")
	}
	return f.digest(ctx, id, revision)
}

// operate calls the cluster service with the root key.
func (api *apiClient) operate() clusterv1.ClusterServiceClient {
	return clusterv1.NewClusterServiceClient(api.conn)
}

// all reads a stream to its end.
func all[M any](stream grpc.ServerStreamingClient[M], err error) ([]*M, error) {
	var messages []*M
	for err == nil {
		var m *M
		if m, err = stream.Recv(); err == nil {
			messages = append(messages, m)
		}
	}
	if err == io.EOF {
		err = nil
	}
	return messages, err
}

// stepsOf are the words of a stream of steps.
func stepsOf[M interface{ GetStep() string }](messages []M) string {
	var words []string
	for _, m := range messages {
		words = append(words, m.GetStep())
	}
	return strings.Join(words, "; ")
}

// Every method of the service is an operator's, over streams as over calls, but
// Join on a node that belongs to no cluster.
func TestOperatorsAlone(t *testing.T) {
	w := newWorld(newNode(t).run().client(serviceName))
	w.cluster.added = &clusterv1.Member{Id: idC, Suffrage: rpc.SuffrageVoter}
	ended := w.operator()
	w.invalidate(w.projectOf(ended), ended)
	unknown, _ := seed.NewSecret()
	callers := []struct {
		name   string
		ctx    context.Context
		reason string
	}{
		{"nobody", t.Context(), "API_KEY_MISSING"},
		{"an unknown key", withSecret(t.Context(), unknown), "API_KEY_INVALID"},
		{"an ended operator", ended.ctx, "API_KEY_INVALID"},
		{"an owner", w.key(fsm.BuiltInProject, fsm.RoleOwner).ctx, "OPERATOR_REQUIRED"},
		{"a project's key", w.key(project, "").ctx, "OPERATOR_REQUIRED"},
		{"another organisation's owner", w.stranger.ctx, "OPERATOR_REQUIRED"},
	}
	var methods []protoreflect.MethodDescriptor
	for _, file := range []protoreflect.FileDescriptor{clusterv1.File_proto_cluster_v1_cluster_service_proto, clusterv1.File_proto_cluster_v1_hold_service_proto} {
		all := file.Services().Get(0).Methods()
		for i := range all.Len() {
			methods = append(methods, all.Get(i))
		}
	}
	for _, m := range methods {
		service := m.Parent()
		name := string(service.Name()) + "/" + string(m.Name())
		if name == "HoldService/ConfirmRepair" { // each organisation's owner can
			continue
		}
		if got := rowOf(adminauth.Rules[name]); got != "operator" {
			t.Errorf("%s: the table asks for %q", name, got)
		}
		req, reply := newRequest(m), newMessage(m.Output())
		full := "/" + string(service.FullName()) + "/" + string(m.Name())
		invoke := func(ctx context.Context) error {
			if !m.IsStreamingServer() {
				return w.conn.Invoke(ctx, full, req, reply)
			}
			stream, err := w.conn.NewStream(ctx, &grpc.StreamDesc{ServerStreams: true}, full)
			if err == nil {
				err = stream.SendMsg(req)
			}
			if err == nil || err == io.EOF {
				err = stream.CloseSend()
			}
			for err == nil {
				err = stream.RecvMsg(newMessage(m.Output()))
			}
			if err == io.EOF {
				err = nil
			}
			return err
		}
		before := w.store.State()
		for _, c := range callers {
			wantReason(t, invoke(c.ctx), c.reason)
		}
		if asked := w.cluster.asked(); asked != "" || !sameContent(before, w.store.State()) {
			t.Errorf("%s: strangers had done: %s", name, asked)
		}
		if err := invoke(w.operator().ctx); err != nil && strings.Contains(err.Error(), "enied") {
			t.Errorf("%s by an operator: %v", name, err)
		}
		w.cluster.asked()
	}
}

func TestListMembers(t *testing.T) {
	api := newNodeAt(t, fsm.MaxLevel).run().client(serviceName)
	api.cluster.change(func(f *fakeCluster) {
		f.members[0].AppliedRevision, f.members[0].Term, f.members[0].FreeDiskBytes = 120, 7, 1<<30
		f.members[1] = &clusterv1.Member{Id: idB, Name: "z", Suffrage: rpc.SuffrageVoter, AgeMs: -1, Problems: []string{"not reached: connection refused"}}
		f.members[2].Name, f.members[2].Version, f.members[2].SupportedLevel, f.members[2].AgeMs = "b", "v0", fsm.MaxLevel-1, -1
		f.members = append([]*clusterv1.Member{
			{Id: idC + "1", Name: "a replica", Suffrage: rpc.SuffrageNonvoter, Reached: true, Version: "v1", SupportedLevel: fsm.MaxLevel, AppliedRevision: 120, Problems: []string{"the disk is nearly full"}},
			{Id: idC + "0", Name: "a replica", Suffrage: rpc.SuffrageNonvoter, AgeMs: -1},
		}, f.members...)
	})
	got, err := api.operate().ListMembers(api.ctx, &clusterv1.ListMembersRequest{})
	if err != nil {
		t.Fatal(err)
	}
	want := []*clusterv1.Member{
		{Id: idA, Name: "a", Leader: true, Suffrage: "voter", Reached: true, Version: "v1", SupportedLevel: fsm.MaxLevel, Level: fsm.MaxLevel,
			AppliedRevision: 120, LastIndex: 101, AgeMs: 1000, Healthy: true, Term: 7, FreeDiskBytes: 1 << 30, ClockOffsetMs: proto.Int64(0)},
		{Id: idC, Name: "b", Suffrage: "voter", Reached: true, Version: "v0", SupportedLevel: fsm.MaxLevel - 1, Level: fsm.MaxLevel, AppliedRevision: 100, LastIndex: 101, Lag: 20, AgeMs: -1, ClockOffsetMs: proto.Int64(0),
			Problems: []string{"runs version v0, while others run v1: upgrade the older nodes", fmt.Sprintf("supports level %d, while others support level %d: upgrade this node", fsm.MaxLevel-1, fsm.MaxLevel)}},
		{Id: idB, Name: "z", Suffrage: "voter", AgeMs: -1, Problems: []string{"not reached: connection refused",
			"the cluster has lost its fault tolerance: one more failure stops writes; restart this voter, or remove it: remit leave " + idB}},
		{Id: idC + "0", Name: "a replica", Suffrage: "nonvoter", AgeMs: -1, Problems: []string{"unreachable"}},
		{Id: idC + "1", Name: "a replica", Suffrage: "nonvoter", Reached: true, Version: "v1", SupportedLevel: fsm.MaxLevel, AppliedRevision: 120, Problems: []string{"the disk is nearly full"}},
	}
	if len(got.Members) != len(want) || got.ClusterId != api.init.Cluster.String() {
		t.Fatalf("got %v", got)
	}
	for i := range want {
		if !proto.Equal(got.Members[i], want[i]) {
			t.Errorf("member %d:\n%v\nwant\n%v", i, got.Members[i], want[i])
		}
	}

	status, err := api.operate().GetStatus(api.ctx, &clusterv1.GetStatusRequest{})
	if err != nil {
		t.Fatal(err)
	}
	if !proto.Equal(status, &clusterv1.GetStatusResponse{Node: want[0], ClusterId: api.init.Cluster.String(), Epoch: api.init.Epoch.String(), LeaderId: idA, Voters: 3, Nonvoters: 2}) {
		t.Errorf("status %v", status)
	}
	api.cluster.change(func(f *fakeCluster) { f.members = f.members[:1] })
	_, err = api.operate().GetStatus(api.ctx, &clusterv1.GetStatusRequest{})
	wantReason(t, err, "NOT_A_MEMBER", idA)
}

func TestMembersAreNamed(t *testing.T) {
	api := newNode(t).run().client(serviceName)
	api.cluster.change(func(f *fakeCluster) { f.members[2].Name = "b" })
	for _, test := range []struct {
		node   string
		reason string
		values []string
		done   string
	}{
		{"a", "", nil, "promote " + idA},
		{idB, "", nil, "promote " + idB},
		{"b", "AMBIGUOUS_MEMBER", []string{"b", idB + " or " + idC}, ""},
		{"nope", "MEMBER_NOT_FOUND", []string{"nope"}, ""},
		{"", "INCOMPLETE_REQUEST", nil, ""},
	} {
		_, err := api.operate().Promote(api.ctx, &clusterv1.PromoteRequest{Node: test.node})
		wantReason(t, err, test.reason, test.values...)
		if got := api.cluster.asked(); got != test.done {
			t.Errorf("%q: %s, want %s", test.node, got, test.done)
		}
	}
}

func TestMembership(t *testing.T) {
	api := newNodeAt(t, fsm.MaxLevel).run().client(serviceName)
	api.log.hook(func(l *memoryLog) { l.index = 300 })
	api.permission("read")
	c := api.operate()
	did := func(want string, err error) {
		t.Helper()
		if got := api.cluster.asked(); got != want || err != nil {
			t.Errorf("%s, %v, want %s", got, err, want)
		}
	}
	_, err := c.RemoveMember(api.ctx, &clusterv1.RemoveMemberRequest{Node: "b", Force: true})
	did("remove "+idB+" force=true", err)
	_, err = c.Demote(api.ctx, &clusterv1.DemoteRequest{Node: "c"})
	did("demote "+idC+" force=false", err)
	moved, err := c.TransferLeadership(api.ctx, &clusterv1.TransferLeadershipRequest{})
	did(`transfer to ""`, err)
	if moved.GetLeaderId() != idB || moved.GetLeaderName() != "b" {
		t.Errorf("transferred to %v", moved)
	}
	moved, err = c.TransferLeadership(api.ctx, &clusterv1.TransferLeadershipRequest{Node: "c"})
	did(`transfer to "`+idC+`"`, err)
	if moved.GetLeaderId() != idC {
		t.Errorf("transferred to %v", moved)
	}
	for _, test := range []struct {
		added     *clusterv1.Member
		replica   bool
		wantState string
		done      bool
	}{
		{&clusterv1.Member{AppliedRevision: 3}, false, "nonvoter", false},
		{&clusterv1.Member{AppliedRevision: 90, Suffrage: rpc.SuffrageVoter, Reached: true}, false, "voter", true},
		{&clusterv1.Member{Reached: true}, true, "nonvoter", false},
		{&clusterv1.Member{AppliedRevision: 3, Reached: true}, true, "nonvoter", false},
		{&clusterv1.Member{AppliedRevision: 250, Reached: true}, true, "nonvoter", true},
	} {
		api.cluster.change(func(f *fakeCluster) { f.added = test.added })
		got, err := c.AddMember(api.ctx, &clusterv1.AddMemberRequest{Id: "new", RaftAddress: "there:1", Replica: test.replica, SupportedLevel: fsm.MaxLevel})
		did(fmt.Sprintf("add new at there:1 replica=%v level=%d", test.replica, fsm.MaxLevel), err)
		if got.GetSuffrage() != test.wantState || got.GetDone() != test.done || got.GetAppliedRevision() != test.added.AppliedRevision || got.GetLeaderRevision() != api.store.State().Revision {
			t.Errorf("%v, replica %v: %v", test.added, test.replica, got)
		}
	}
	api.cluster.change(func(f *fakeCluster) {
		f.fail = problemOfTest.With("2 of 3 voters would be left, and one of them is down")
	})
	_, err = c.RemoveMember(api.ctx, &clusterv1.RemoveMemberRequest{Node: "b"})
	wantReason(t, err, "TEST_PROBLEM")
	_, err = c.AddMember(api.ctx, &clusterv1.AddMemberRequest{Id: "new", SupportedLevel: fsm.MaxLevel})
	wantReason(t, err, "TEST_PROBLEM")
	api.cluster.asked()

	// Where the node does not lead any more, the next leader is asked.
	api.cluster.change(func(f *fakeCluster) {
		f.fail, f.failures = reason.NotApplied.With("this node does not lead"), 2
	})
	_, err = c.RemoveMember(api.ctx, &clusterv1.RemoveMemberRequest{Node: "b"})
	again := "remove " + idB + " force=false"
	did(again+"; "+again+"; "+again, err)

	_, err = c.AddMember(api.ctx, &clusterv1.AddMemberRequest{Id: "old", SupportedLevel: api.store.State().Level - 1})
	wantReason(t, err, "LEVEL_TOO_LOW")
	if asked := api.cluster.asked(); asked != "" {
		t.Errorf("a node below the level: %s", asked)
	}
}

// A node that belongs to no cluster takes Join from anybody with a key, and
// nothing else: the cluster to be joined judges the key.
func TestJoin(t *testing.T) {
	leader := newNodeAt(t, fsm.MaxLevel).run().client(serviceName)
	api := newNodeAt(t, fsm.MaxLevel).client(serviceName)
	api.cluster.change(func(f *fakeCluster) { f.bare = true })
	for _, ctx := range []context.Context{api.ctx, t.Context()} {
		_, err := api.operate().ListMembers(ctx, &clusterv1.ListMembersRequest{})
		wantReason(t, err, "NODE_WITHOUT_CLUSTER")
	}
	_, err := all(api.operate().Join(t.Context(), &clusterv1.JoinRequest{Address: "there:1"}))
	wantReason(t, err, "API_KEY_MISSING")
	_, err = all(api.operate().Join(api.ctx, &clusterv1.JoinRequest{}))
	wantReason(t, err, "INCOMPLETE_REQUEST")
	if asked := api.cluster.asked(); asked != "" {
		t.Errorf("asked for %s", asked)
	}

	var refusal error
	api.cluster.join = func(add func(context.Context, grpc.ClientConnInterface, *clusterv1.AddMemberRequest) (bool, error), step func(string)) error {
		step("found the cluster")
		for _, added := range []*clusterv1.Member{{AppliedRevision: 5}, {AppliedRevision: 80, Suffrage: rpc.SuffrageVoter, Reached: true}} {
			leader.cluster.change(func(f *fakeCluster) { f.added = added })
			done, err := add(context.Background(), leader.conn, &clusterv1.AddMemberRequest{Id: idC, RaftAddress: "here:2", SupportedLevel: fsm.MaxLevel})
			if err != nil {
				refusal = err
				return err
			}
			if done != rpc.IsVoter(added) {
				return errors.New("done at the wrong time")
			}
		}
		return nil
	}
	got, err := all(api.operate().Join(api.ctx, &clusterv1.JoinRequest{Address: "there:1"}))
	if err != nil {
		t.Fatal(err)
	}
	if words := stepsOf(got); words != "found the cluster; catching up before becoming a voter; joined the cluster as a voter" {
		t.Errorf("told %s", words)
	}
	if last := got[2]; last.AppliedRevision != 80 || last.TargetRevision != leader.store.State().Revision {
		t.Errorf("told %v", last)
	}
	want := fmt.Sprintf("add %s at here:2 replica=false level=%d", idC, fsm.MaxLevel)
	if asked := leader.cluster.asked(); asked != want+"; "+want || api.cluster.asked() != "join there:1" {
		t.Errorf("the cluster was asked for %s", asked)
	}

	// Who is no operator there is refused there, in its words.
	stranger := leader.key(project, fsm.RoleOwner)
	_, err = all(api.operate().Join(stranger.ctx, &clusterv1.JoinRequest{Address: "there:1"}))
	wantReason(t, err, "OPERATOR_REQUIRED")
	wantCode(t, refusal, codes.PermissionDenied)

	// On a member, where a joining may have been cut short, it takes an operator.
	api.cluster.change(func(f *fakeCluster) { f.bare = false })
	api.ready()
	api.cluster.asked()
	for ctx, code := range map[context.Context]codes.Code{t.Context(): codes.Unauthenticated, api.key(project, fsm.RoleOwner).ctx: codes.PermissionDenied} {
		_, err = all(api.operate().Join(ctx, &clusterv1.JoinRequest{Address: "there:1"}))
		wantCode(t, err, code)
	}
	if asked := api.cluster.asked(); asked != "" {
		t.Errorf("asked for %s", asked)
	}
	if _, err = all(api.operate().Join(api.ctx, &clusterv1.JoinRequest{Address: "there:1"})); err != nil || api.cluster.asked() != "join there:1" {
		t.Errorf("an operator on a member: %v", err)
	}
}

// A followerLog is a log on another node than the leader.
type followerLog struct {
	*memoryLog
	leader grpc.ClientConnInterface
	err    error
}

func (l followerLog) Leader(context.Context) (grpc.ClientConnInterface, bool, error) {
	return l.leader, false, l.err
}

func TestLeave(t *testing.T) {
	api := newNode(t).run().client(serviceName)
	api.cluster.leave = func(step func(string)) error {
		step("drained")
		return nil
	}
	leave := func(node string, force bool) (string, error) {
		got, err := all(api.operate().Leave(api.ctx, &clusterv1.LeaveRequest{Node: node, Force: force}))
		return stepsOf(got), err
	}
	if got, err := leave("", false); err != nil || got != "drained" || api.cluster.asked() != "leave "+idA+" force=false" {
		t.Errorf("%s, %v", got, err)
	}
	if got, err := leave("b", true); err != nil || got != "drained" || api.cluster.asked() != "leave "+idB+" force=true" {
		t.Errorf("%s, %v", got, err)
	}
	_, err := leave("nope", true)
	wantReason(t, err, "MEMBER_NOT_FOUND", "nope")
	api.cluster.leave = func(func(string)) error { return problemOfTest.With("it is the last voter") }
	_, err = leave("b", false)
	wantReason(t, err, "TEST_PROBLEM")
	api.cluster.asked()

	// One that is gone is removed without it, from any node.
	api.cluster.leave = func(func(string)) error { return reason.NodeUnreachable.With("connection refused") }
	const told = "the node is unreachable, so the leader is removing it; the node was removed: delete its data directory before restarting it"
	if got, err := leave("c", true); err != nil || got != told || api.cluster.asked() != "leave "+idC+" force=true; remove "+idC+" force=true" {
		t.Errorf("%s, %v", got, err)
	}
	leader := newNode(t).run().client(serviceName)
	api.server.pipeline.States.Log = followerLog{api.log, leader.conn, nil}
	if got, err := leave("c", false); err != nil || got != told || leader.cluster.asked() != "remove "+idC+" force=false" {
		t.Errorf("%s, %v", got, err)
	}
	// It may have led: then the next leader removes it.
	api.server.pipeline.States.Log = &electingLog{followerLog{api.log, leader.conn, errors.New("an election is under way")}, 3}
	if got, err := leave("c", false); err != nil || got != told || leader.cluster.asked() != "remove "+idC+" force=false" {
		t.Errorf("%s, %v", got, err)
	}
}

// A node that leaves asks for that itself, so who may say so is judged by the newest
// state, of which the node that was asked need not have heard.
func TestLeaveIsJudgedAtTheNewestState(t *testing.T) {
	w := newWorld(newNode(t).ready().client(serviceName))
	k := w.operator()
	w.cluster.asked()
	w.whenRead(func() { w.log.put(t, &fsm.InvalidateKey{Scope: w.builtIn().Scope(), ID: k.id}) })
	_, err := all(w.operate().Leave(k.ctx, &clusterv1.LeaveRequest{Node: "b", Force: true}))
	wantReason(t, err, "API_KEY_INVALID")
	if asked := w.cluster.asked(); asked != "" {
		t.Errorf("the cluster was asked to %s", asked)
	}
}

// A change of members that may have been made is not said to have failed, nor asked
// for again where that would not find the member.
func TestMembersMayBeChanged(t *testing.T) {
	api := newNode(t).run().client(serviceName)
	for name, change := range map[string]func() error{
		"promote": func() error {
			_, err := api.operate().Promote(api.ctx, &clusterv1.PromoteRequest{Node: "b"})
			return err
		},
		"demote": func() error {
			_, err := api.operate().Demote(api.ctx, &clusterv1.DemoteRequest{Node: "b"})
			return err
		},
		"remove": func() error {
			_, err := api.operate().RemoveMember(api.ctx, &clusterv1.RemoveMemberRequest{Node: "b"})
			return err
		},
	} {
		api.cluster.asked()
		api.cluster.change(func(f *fakeCluster) { f.fail = reason.OutcomeUnknown.With("leadership was lost") })
		err := change()
		wantReason(t, err, "OUTCOME_UNKNOWN")
		if asked := api.cluster.asked(); strings.Contains(asked, ";") || asked == "" {
			t.Errorf("%s: the cluster was asked to %s", name, asked)
		}
	}
}

// An electingLog knows the leader after a while.
type electingLog struct {
	followerLog
	failures int
}

func (l *electingLog) Leader(context.Context) (grpc.ClientConnInterface, bool, error) {
	if l.failures--; l.failures >= 0 {
		return nil, false, l.err
	}
	return l.leader, false, nil
}

// A snapshot is of all that was acknowledged before, and whole.
func TestSaveSnapshot(t *testing.T) {
	api := newNodeAt(t, fsm.MaxLevel).run().client(serviceName)
	api.sample()
	for i := range 40 {
		for j := range 8 {
			api.log.put(t, &fsm.PutPermission{Scope: api.scope(), ID: seed.NewID(), Name: fmt.Sprintf("p%d.%d", i, j), Description: strings.Repeat("x", 1000)})
		}
	}
	got, err := all(api.operate().SaveSnapshot(api.ctx, &clusterv1.SaveSnapshotRequest{}))
	if err != nil {
		t.Fatal(err)
	}
	state := api.store.State().Backup()
	var whole bytes.Buffer
	for i, piece := range got {
		if len(piece.Data) > cluster.SavePiece || i < len(got)-1 && len(piece.Data) != cluster.SavePiece || (piece.Revision != 0) != (i == 0) {
			t.Errorf("piece %d: %d bytes, revision %d", i, len(piece.Data), piece.Revision)
		}
		whole.Write(piece.Data)
	}
	if len(got) < 2 || got[0].Revision != state.Revision {
		t.Errorf("%d pieces of revision %d", len(got), got[0].Revision)
	}
	read, err := fsm.ReadSnapshot(&whole)
	if err != nil || read.Digest() != state.Digest() {
		t.Errorf("the snapshot is another state: %v", err)
	}

	// Without a leader there is no saying what was acknowledged.
	api.log.hook(func(l *memoryLog) {
		l.onRead = func(context.Context) (uint64, error) { return 0, errors.New("no leader") }
	})
	_, err = all(api.operate().SaveSnapshot(api.ctx, &clusterv1.SaveSnapshotRequest{}))
	wantReason(t, err, "READ_NOT_CONFIRMED")
	// And a caller elsewhere, whose key may be invalid by now, gets nothing older.
	_, err = all(api.operate().SaveSnapshot(api.ctx, &clusterv1.SaveSnapshotRequest{Stale: true}))
	wantReason(t, err, "STALE_NOT_LOCAL")
}

// Whoever goes away ends the stream, and no more than that.
func TestSaveSnapshotCancelled(t *testing.T) {
	api := newNode(t).run().client(serviceName)
	for i := range 3000 {
		api.log.put(t, &fsm.PutPermission{Scope: api.scope(), ID: seed.NewID(), Name: fmt.Sprint("p", i), Description: strings.Repeat("x", 1000)})
	}
	ctx, cancel := context.WithCancel(api.ctx)
	stream, err := api.operate().SaveSnapshot(ctx, &clusterv1.SaveSnapshotRequest{})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := stream.Recv(); err != nil {
		t.Fatal(err)
	}
	cancel()
	for err == nil {
		_, err = stream.Recv()
	}
	wantCode(t, err, codes.Canceled)
	api.permission("later")
}
