package main

import (
	"context"
	"fmt"
	"time"

	clusterv1 "github.com/remit-io/remit/proto/cluster/v1"
	"github.com/remit-io/remit/scripts/framework/harness"
)

// measureReload measures the peak memory of the two cases in which a node holds its data twice.
func measureReload(ctx context.Context, s settings) error {
	backup, err := s.makeBackup(ctx, s.remit, fmt.Sprint("documents-", s.grants), withDocuments(s.grants-10))
	if err != nil {
		return err
	}
	c, err := s.startCluster(ctx, layout{replicas: 1})
	if err != nil {
		return err
	}
	defer c.stop()
	progress("restoring")
	if _, _, err := c.timeCLI(ctx, "snapshot", "restore", backup, "--yes", "--hold=false"); err != nil {
		return err
	}
	// From here on, the replica starts from its own snapshot, and does not read the backup from its log again.
	replica := c.follower()
	if _, err := awaitSnapshot(ctx, replica); err != nil {
		return err
	}
	fmt.Printf("A voter and a replica with %d grants, ten per principal, and plenty of memory.\n\n", s.grants)
	return compare(ctx, 0, 1, []*row{
		{name: "a replica that gets a snapshot", measure: func(ctx context.Context) (metrics, error) {
			replica.Kill()
			if _, err := awaitSnapshot(ctx, c.leader); err != nil {
				return nil, err
			}
			if err := replica.StartReady(ctx); err != nil {
				return nil, err
			}
			return c.peakMemory(ctx, replica)
		}},
		{name: "the same replica, in a restore of the same data", measure: func(ctx context.Context) (metrics, error) {
			replica.Kill() // resets its peak
			if err := replica.StartReady(ctx); err != nil {
				return nil, err
			}
			if _, _, err := c.timeCLI(ctx, "snapshot", "restore", backup, "--yes", "--hold=false"); err != nil {
				return nil, err
			}
			return c.peakMemory(ctx, replica)
		}},
	})
}

// peakMemory waits until a node has caught up with the leader, and returns its highest RSS since it started.
func (c *cluster) peakMemory(ctx context.Context, n *harness.Node) (metrics, error) {
	leader, err := c.leader.Cluster().GetStatus(ctx, &clusterv1.GetStatusRequest{})
	if err != nil {
		return nil, err
	}
	err = harness.Until(ctx, largePatience, time.Second, n.Name+" has not caught up", func() (bool, error) {
		status, err := n.Cluster().GetStatus(ctx, &clusterv1.GetStatusRequest{})
		return status.GetNode().GetAppliedRevision() >= leader.GetNode().GetAppliedRevision(), err
	})
	size, peak := int64(leader.GetNode().GetStateBytes()), n.Memory("VmHWM")
	return metrics{{"data size, GiB", gib(size)}, {"peak RSS, GiB", gib(peak)}, {"times the data size", float64(peak) / float64(size)}}, err
}
