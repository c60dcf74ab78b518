package node

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/gob"
	"errors"
	"hash/crc32"
	"os"
	"slices"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/types/known/timestamppb"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	usagev1 "github.com/remit-io/remit/proto/usage/v1"
	"github.com/remit-io/remit/scripts/framework/testsize"
	"github.com/remit-io/remit/server/internal/usage"
)

const replicaKey = "the key of the disposable replicas"

// mustCall calls a method of a service on a node.
func mustCall[C, Q, R any](m *member, client func(grpc.ClientConnInterface) C, method func(C, context.Context, Q, ...grpc.CallOption) (R, error), request Q) (response R) {
	m.t.Helper()
	err := m.call(func(ctx context.Context, conn *grpc.ClientConn) (err error) {
		response, err = method(client(conn), ctx, request)
		return err
	})
	if err != nil {
		m.t.Fatal(err)
	}
	return response
}

// startScalable starts a cluster that admits disposable replicas, with a resource type and a grant.
func startScalable(t *testing.T) *member {
	m := newMember(t, "a", 1, nil)
	m.cfg.GossipAddr = freeAddr(t) // where replicas find it after a restart
	m.cfg.ReplicaKeys = []string{replicaKey}
	m.open(0)
	m.ready()
	if err := createPermission(t, m.Node, rootKey, "read"); err != nil {
		t.Fatal(err)
	}
	mustCall(m, permissionsv1.NewPermissionsServiceClient, permissionsv1.PermissionsServiceClient.GrantUserPermissionsAndRolesOnResource,
		&permissionsv1.GrantUserPermissionsAndRolesOnResourceRequest{ProjectName: project, UserId: "anna", ResourceUri: "/a", Permissions: []string{"read"}})
	m.setType("/doc/{id:int}")
	return m
}

func (m *member) setType(path string) {
	types := &accessv1.ResourceTypes{Types: []*accessv1.ResourceType{{Name: "doc", Path: path}}}
	mustCall(m, accessv1.NewAccessServiceClient, accessv1.AccessServiceClient.SetResourceTypes,
		&accessv1.SetResourceTypesRequest{ProjectName: project, ResourceTypes: types, Enforced: new(false)})
}

func (m *member) addDisposable(name string) *member {
	replica := newMember(m.t, name, 0, []string{m.cluster.GossipAddr()})
	replica.cfg.Disposable = true
	replica.cfg.ReplicaKeys = []string{replicaKey}
	replica.cfg.DisposableTimeout = time.Hour
	replica.open(0)
	replica.ready()
	return replica
}

// addVoter adds one without the replica key, whose keys of grants therefore differ from everybody else's.
func (m *member) addVoter(name string) *member {
	voter := newMember(m.t, name, 0, nil)
	voter.open(0)
	if err := voter.join(m.cluster.GossipAddr()); err != nil {
		m.t.Fatal(err)
	}
	voter.ready()
	return voter
}

// vanish ends a node without a word to the leader.
func (m *member) vanish() {
	m.stop() // a node can be ready before Form has returned
	if err := m.cluster.Close(); err != nil {
		m.t.Fatal(err)
	}
	m.close()
}

func (m *member) leaveCluster() {
	m.until("the node leaves", func() bool { return m.cluster.Leave(m.t.Context(), "", false, func(string) {}) == nil })
	m.close()
}

// witness sends a check that uses the grant, fits no type, and disagrees with the other system.
func (m *member) witness() { m.compares("anna", false) }

func (m *member) typeErrors(since *timestamppb.Timestamp) *usagev1.GetTypeErrorsResponse {
	return mustCall(m, usagev1.NewUsageServiceClient, usagev1.UsageServiceClient.GetTypeErrors, &usagev1.GetTypeErrorsRequest{ProjectName: project, Since: since})
}

// wantEvidence expects every report to have so many calls of witness, and to name the missing nodes.
func (m *member) wantEvidence(checks int64, missing ...string) {
	m.t.Helper()
	m.until("all members respond", func() bool { return slices.Equal(m.mismatches().MissingNodes, missing) })
	typeErrors := m.typeErrors(nil)
	if typeErrors.Count != checks || len(typeErrors.Groups) != 1 || typeErrors.Groups[0].Count != checks {
		m.t.Errorf("want %d type errors, got %v", checks, typeErrors)
	}
	if got := m.mismatches(); got.Compared != checks || len(got.Checks) != 1 || got.Checks[0].Count != checks || got.IncompleteUntil != nil {
		m.t.Errorf("want %d mismatches, got %v", checks, got)
	}
	usage := mustCall(m, usagev1.NewUsageServiceClient, usagev1.UsageServiceClient.GetUsage, &usagev1.GetUsageRequest{})
	var allowed int64
	for _, day := range usage.Days {
		allowed += day.Allowed
	}
	if allowed != checks || len(usage.Principals) != 1 || usage.Principals[0].Count != checks {
		m.t.Errorf("want %d checks, got %v", checks, usage)
	}
	described := mustCall(m, accessv1.NewAccessServiceClient, accessv1.AccessServiceClient.DescribeGrants,
		&accessv1.DescribeGrantsRequest{ProjectName: project, Grants: []*accessv1.GrantName{{PrincipalId: "anna", ResourceUri: "/a"}}})
	if described.Grants[0].LastNeeded == "" {
		m.t.Errorf("the grant's use is lost: %v", described)
	}
	unused := mustCall(m, usagev1.NewUsageServiceClient, usagev1.UsageServiceClient.ListUnusedGrants, &usagev1.ListUnusedGrantsRequest{ProjectName: project})
	for i, got := range [][]string{typeErrors.MissingNodes, usage.MissingNodes, described.MissingNodes, unused.MissingNodes} {
		if !slices.Equal(got, missing) {
			m.t.Errorf("report %d lacks the nodes %q, want %q", i, got, missing)
		}
	}
}

func TestEvidenceOutlivesItsNodes_Long(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	a := startScalable(t)
	replica := a.addDisposable("replica")
	replica.witness()
	replica.close()
	a.wantEvidence(1)
	if _, err := os.Stat(a.evidence.usageFile()); err != nil {
		t.Errorf("a crash of the heir would lose the evidence: %v", err)
	}

	replica.open(0) // with its data directory
	replica.ready()
	replica.witness()
	replica.wantEvidence(2)
	replica.close()
	a.wantEvidence(2)

	b := a.addVoter("b")
	a.leaveCluster()
	b.wantEvidence(2)
	b.close()
	b.open(0)
	b.ready()
	b.wantEvidence(2)
}

func TestVanishedReplicaLeavesAGap_Long(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	a := startScalable(t)
	a.witness()
	replica := a.addDisposable("replica")
	replica.witness()
	replica.vanish()
	id := replica.cluster.ID()
	if got := a.typeErrors(nil); !slices.Equal(got.MissingNodes, []string{id}) {
		t.Errorf("before the replica is removed, got %v", got)
	}
	if err := a.verify(); err != nil {
		t.Fatal(err)
	}
	a.addDisposable("replica").close() // which replaces it
	a.wantEvidence(1, id)

	b := a.addVoter("b") // has never seen the replica
	a.leaveCluster()
	b.close()
	b.open(0)
	b.ready()
	b.wantEvidence(1, id)
	if err := b.cluster.ReleaseLease(t.Context(), id); err != nil {
		t.Fatal(err)
	}
	gaps := b.typeErrors(nil).Gaps
	if len(gaps) != 1 || gaps[0].NodeName != "replica" || time.Until(gaps[0].Until.AsTime()) > time.Second {
		t.Fatalf("the gaps are %v", gaps)
	}
	later := mustCall(b, usagev1.NewUsageServiceClient, usagev1.UsageServiceClient.GetMismatches,
		&usagev1.GetMismatchesRequest{ProjectName: project, Since: gaps[0].Until})
	if missing := append(later.MissingNodes, b.typeErrors(gaps[0].Until).MissingNodes...); len(missing) > 0 {
		t.Errorf("the period after the gap lacks %q", missing)
	}
	mustCall(b, accessv1.NewAccessServiceClient, accessv1.AccessServiceClient.SetResourceTypes,
		&accessv1.SetResourceTypesRequest{ProjectName: project, Enforced: new(true)})
	b.wantEvidence(1, id)
	b.setType("/docs/{id:int}")
	if got := b.typeErrors(nil); got.Count != 0 || len(got.MissingNodes) > 0 {
		t.Errorf("with new types, got %v", got)
	}
}

// If no voter accepts a handover, the replica is reported as missing, and keeps its evidence.
func TestEvidenceWithoutAnHeir_Long(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	a := startScalable(t)
	a.evidence.setOpen(false)
	replica := a.addDisposable("replica")
	a.witness()
	replica.witness()
	a.wantEvidence(2)
	replica.close()
	a.wantEvidence(1, replica.cluster.ID())
	replica.open(0)
	replica.ready()
	a.until("its counts are back", func() bool { return a.mismatches().Compared == 2 })
}

// usageFileWith returns a usage file from below level 33, which lists the members that its node has seen today.
func usageFileWith(t *testing.T, members ...string) []byte {
	const shards = 64
	seen := map[string]int32{}
	for _, id := range members {
		seen[id] = usage.DayOf(time.Now())
	}
	var file bytes.Buffer
	encoder := gob.NewEncoder(&file)
	err := encoder.Encode(struct{ Members map[string]int32 }{seen})
	for range shards {
		err = errors.Join(err, encoder.Encode(struct{ Missed int32 }{}))
	}
	if err != nil {
		t.Fatal(err)
	}
	return binary.BigEndian.AppendUint32(file.Bytes(), crc32.ChecksumIEEE(file.Bytes()))
}

// A node that left before the upgrade to level 33 remains a gap. One that is still a member then leaves none.
func TestGapFromBeforeAnUpgrade_Long(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	const departed = "dddddddd-0000-4000-8000-000000000004"
	a := startScalable(t)
	replica := a.addDisposable("replica")
	a.close()
	if err := os.WriteFile(a.evidence.usageFile(), usageFileWith(t, departed, replica.cluster.ID()), 0o600); err != nil {
		t.Fatal(err)
	}
	a.open(0)
	a.ready()
	a.until("the current member is forgotten", func() bool {
		evidence, err := a.server.Load().ExportEvidence()
		return err == nil && !bytes.Contains(evidence.Usage, []byte(replica.cluster.ID()))
	})
	gaps := a.typeErrors(nil).Gaps
	if len(gaps) != 1 || gaps[0].NodeId != departed || time.Until(gaps[0].Until.AsTime()) > 24*time.Hour {
		t.Fatalf("the gaps are %v", gaps)
	}
	later := mustCall(a, usagev1.NewUsageServiceClient, usagev1.UsageServiceClient.GetMismatches,
		&usagev1.GetMismatchesRequest{ProjectName: project, Since: gaps[0].Until})
	if missing := append(later.MissingNodes, a.typeErrors(gaps[0].Until).MissingNodes...); slices.Contains(missing, departed) {
		t.Errorf("the period after the gap lacks %q", missing)
	}
}

// A replica that is scaled down while it joins finds no heir either.
func TestReplicaWithoutEvidenceLeavesNoGap_Long(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	a := startScalable(t)
	a.evidence.setOpen(false)
	a.addDisposable("idle").close()
	busy := a.addDisposable("busy")
	busy.witness()
	busy.close()
	if gaps := a.typeErrors(nil).Gaps; len(gaps) != 1 || gaps[0].NodeName != "busy" {
		t.Errorf("the gaps are %v", gaps)
	}
}

// A handover empties the files first, so a node that is killed in it returns without its counts.
func TestInterruptedHandoverLeavesAGap_Long(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	a := startScalable(t)
	replica := a.addDisposable("replica")
	replica.witness()
	replica.vanish()
	if err := os.Truncate(replica.evidence.typeErrorsFile(), 0); err != nil {
		t.Fatal(err)
	}
	replica.open(0)
	replica.ready()
	for _, m := range []*member{a, replica} {
		m.until("the gap is reported", func() bool { return len(m.typeErrors(nil).Gaps) == 1 })
		got := m.typeErrors(nil)
		if !slices.Equal(got.MissingNodes, []string{replica.cluster.ID()}) {
			t.Errorf("got %v", got)
		}
		m.until("the period after the gap is complete", func() bool { return len(m.typeErrors(got.Gaps[0].Until).MissingNodes) == 0 })
	}
}
