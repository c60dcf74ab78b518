package server

import (
	"context"
	"crypto/sha256"
	"testing"

	"google.golang.org/grpc/metadata"

	"github.com/remit-io/remit/fsm"
	clusterv1 "github.com/remit-io/remit/proto/cluster/v1"
)

// A check that arrives before a node has the hold must not be answered from the newer state that it waits for.
func TestHoldAppliesToTheStateThatIsRead(t *testing.T) {
	everyFollower(t, func(t *testing.T, f *follower, api *apiClient) {
		w := newWorld(api)
		f.replica.hold()
		f.leader.log.put(t, &fsm.HoldCluster{})
		f.log.hook(func(l *memoryLog) {
			l.onRead = func(context.Context) (uint64, error) {
				f.replica.release()
				return f.leader.store.State().Revision, nil
			}
		})
		check := readRequests()[7]
		_, err := w.call(metadata.AppendToOutgoingContext(api.ctx, "remit-consistency", "fully_consistent"), check)
		wantReason(t, err, "NODE_ON_HOLD")
	})
}

func TestRetriedHoldNoticesARelease(t *testing.T) {
	api := newNodeAt(t, fsm.MaxLevel).run().client(serviceName)
	holds := clusterv1.NewHoldServiceClient(api.conn)
	ctx := metadata.AppendToOutgoingContext(api.ctx, "remit-request-id", "0123456789abcdef0123456789abcdef")
	for range 2 {
		if held, err := holds.HoldCluster(ctx, &clusterv1.HoldClusterRequest{}); err != nil || len(held.Nodes) == 0 {
			t.Fatalf("%v, %v", held, err)
		}
	}
	do(api, holds.ReleaseCluster, &clusterv1.ReleaseClusterRequest{})
	_, err := holds.HoldCluster(ctx, &clusterv1.HoldClusterRequest{})
	wantReason(t, err, "RELEASED_AGAIN")
}

// The call that replaces the data places the hold itself, so that an application which restores through the API needs no second one.
func TestRestoreHoldsByDefault(t *testing.T) {
	api := newNode(t).run().client(serviceName)
	snapshot := api.save()
	sum := sha256.Sum256(snapshot)
	commit := &clusterv1.CommitRestoreRequest{RestoreId: api.begin(snapshot, 1000), Sha256: sum[:]}
	if _, err := api.operate().CommitRestore(api.ctx, commit); err != nil {
		t.Fatal(err)
	}
	_, err := clusterv1.NewHoldServiceClient(api.conn).ReleaseCluster(api.ctx, &clusterv1.ReleaseClusterRequest{})
	wantReason(t, err, "REPAIR_PENDING")
}
