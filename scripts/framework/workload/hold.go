package workload

import (
	"context"
	"time"

	"google.golang.org/grpc"

	clusterv1 "github.com/remit-io/remit/proto/cluster/v1"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
	"github.com/remit-io/remit/scripts/framework/checker"
	"github.com/remit-io/remit/scripts/framework/harness"
)

const (
	// levelOfRepairs is the feature level from which a restore places a hold.
	levelOfRepairs = 34
	// holdPause is the time between two looks for a hold.
	holdPause = 500 * time.Millisecond
)

// endHolds releases the cluster whenever it finds it on hold. Restore cannot do that, because a commit whose outcome is unknown may be
// applied later, and a fault may outlast it.
func (c *client) endHolds(ctx context.Context) {
	for harness.Sleep(ctx, holdPause) == nil {
		if c.restores.Load() == 0 {
			continue
		}
		waives := c.oneIn(3)
		if c.prepareRelease(ctx, waives) {
			c.release(ctx, waives)
		}
	}
}

// prepareRelease reports whether the cluster is on hold, and is repaired unless that is waived. It repeats no removals: the model expects
// exactly the restored data.
func (c *client) prepareRelease(ctx context.Context, waives bool) bool {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	conn := c.Nodes[c.random.IntN(len(c.Nodes))].GRPC
	status, err := clusterv1.NewClusterServiceClient(conn).GetStatus(ctx, &clusterv1.GetStatusRequest{})
	if err != nil || status.HeldSince == nil {
		return false
	}
	return waives || confirmRepairs(ctx, conn, status.Epoch) == nil
}

func confirmRepairs(ctx context.Context, conn grpc.ClientConnInterface, epoch string) error {
	me, err := organisationv1.NewOrganisationServiceClient(conn).WhoAmI(ctx, &organisationv1.WhoAmIRequest{})
	if err != nil {
		return err
	}
	for _, lost := range me.GetLineage().GetAncestors() {
		if !lost.NeedsRepair {
			continue
		}
		request := &clusterv1.ConfirmRepairRequest{Epoch: epoch, LostEpoch: lost.Epoch}
		if _, err := clusterv1.NewHoldServiceClient(conn).ConfirmRepair(ctx, request); err != nil {
			return err
		}
	}
	return nil
}

func (c *client) release(ctx context.Context, waives bool) {
	c.calls++
	call := &checker.Call{Kind: checker.Release}
	c.attempt(ctx, call, c.requestID(), attempts, func(ctx context.Context, _ grpc.ClientConnInterface) (string, error) {
		node := c.Nodes[c.random.IntN(len(c.Nodes))] // REST has no such call
		call.Node, call.REST = node.Name, false
		request := &clusterv1.ReleaseClusterRequest{AcceptRestoredAccess: waives}
		response, err := clusterv1.NewHoldServiceClient(node.GRPC).ReleaseCluster(ctx, request)
		call.Token.Revision = response.GetRevision()
		return "", err
	})
}
