package node

import (
	"context"
	"testing"

	"google.golang.org/grpc"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	usagev1 "github.com/remit-io/remit/proto/usage/v1"
	"github.com/remit-io/remit/scripts/framework/testsize"
)

func TestTypeErrorsOfCluster_Long(t *testing.T) {
	testsize.Slow(t)
	a, b := newMember(t, "a", 1, nil), newMember(t, "b", 0, nil)
	a.open(0)
	a.ready()
	b.open(0)
	if err := b.join(a.cluster.GossipAddr()); err != nil {
		t.Fatal(err)
	}
	b.ready()
	must := func(m *member, call func(context.Context, *grpc.ClientConn) error) {
		t.Helper()
		if err := m.call(call); err != nil {
			t.Fatal(err)
		}
	}
	must(b, func(ctx context.Context, conn *grpc.ClientConn) error {
		types := &accessv1.ResourceTypes{Types: []*accessv1.ResourceType{{Name: "doc", Path: "/doc/{id:int}"}}}
		request := &accessv1.SetResourceTypesRequest{ProjectName: project, ResourceTypes: types, Enforced: new(false)}
		_, err := accessv1.NewAccessServiceClient(conn).SetResourceTypes(ctx, request)
		return err
	})
	for uri, m := range map[string]*member{"/docs/1": a, "/docs/2": b, "/doc/null": b} {
		must(m, func(ctx context.Context, conn *grpc.ClientConn) error {
			_, err := permissionsv1.NewPermissionsServiceClient(conn).Check(ctx, &permissionsv1.CheckPermissionRequest{
				ProjectName: project, PrincipalId: "anna", ResourceUris: []string{uri}, Permissions: []string{"read"},
				Consistency: permissionsv1.Consistency_FULLY_CONSISTENT,
			})
			return err
		})
	}
	for _, m := range []*member{a, b} {
		must(m, func(ctx context.Context, conn *grpc.ClientConn) error {
			got, err := usagev1.NewUsageServiceClient(conn).GetTypeErrors(ctx, &usagev1.GetTypeErrorsRequest{ProjectName: project})
			if err == nil && (got.Count != 3 || len(got.Groups) != 2 || got.Groups[0].Count != 2 || len(got.MissingNodes) > 0) {
				t.Errorf("node %s reports %v", m.cfg.NodeName, got)
			}
			return err
		})
	}
}
