package cluster

import (
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/cluster/clustertest"
	nodev1 "github.com/remit-io/remit/proto/node/v1"
	"github.com/remit-io/remit/scripts/framework/testsize"
)

func TestMergeBounds(t *testing.T) {
	bound := func(ns, declared int64) *nodev1.StalenessBound {
		return &nodev1.StalenessBound{BoundNs: ns, DeclaredNs: declared}
	}
	for name, c := range map[string]struct{ old, reported, want *nodev1.StalenessBound }{
		"the first report":                   {bound(0, 0), bound(5, 1), bound(5, 1)},
		"a restart with a longer bound":      {bound(5, 1), bound(9, 2), bound(9, 2)},
		"a restart with a shorter bound":     {bound(9, 1), bound(5, 2), bound(5, 2)},
		"a request from before the restart":  {bound(9, 2), bound(5, 1), bound(9, 2)},
		"a longer bound with an older clock": {bound(5, 2), bound(9, 1), bound(9, 2)},
		"a downgrade":                        {bound(5, 1), nil, bound(0, 1)},
		"a request from before that":         {bound(0, 1), bound(5, 1), bound(0, 1)},
		"an earlier release":                 {nil, nil, bound(0, 0)},
	} {
		if got := mergeBounds(c.old, c.reported); !proto.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

// lease makes the node declare a bound and obtain a read index.
func (c *testCluster) lease(m *testMember, bound time.Duration) {
	c.t.Helper()
	m.DeclareStalenessBound(bound)
	clustertest.WaitFor(c.t, "the node gets a read index", func() bool {
		_, err := m.ReadIndex(c.t.Context())
		return err == nil
	})
}

// leaseOf returns what a node learns about the lease of another; nil if it has none.
func (c *testCluster) leaseOf(asker, of *testMember) (found *nodev1.Lease) {
	c.t.Helper()
	clustertest.WaitFor(c.t, "the leader returns the leases", func() bool {
		leases, err := asker.Leases(c.t.Context())
		for _, lease := range leases {
			if err == nil && lease.GetNodeId() == of.ID() {
				found = lease
			}
		}
		return err == nil
	})
	return found
}

func (c *testCluster) wantBound(asker, of *testMember, want time.Duration) {
	c.t.Helper()
	if lease := c.leaseOf(asker, of); lease == nil || lease.GetBoundNs() != int64(want) {
		c.t.Fatalf("the lease is %v, want a bound of %s", lease, want)
	}
}

// startLeasedCluster returns three voters with a bound of a minute, all of which have a record.
func startLeasedCluster(t *testing.T) *testCluster {
	c := startCluster(t, 3)
	for _, m := range c.members {
		c.lease(m, time.Minute)
	}
	for _, m := range c.members {
		clustertest.WaitFor(t, "the node has a record", func() bool { return m.reads.bounds.local.record.Load() != nil })
	}
	return c
}

// A voter that was down when a bound was raised learns it from the other, although that one has restarted too.
func TestBoundSurvivesRestarts_Long(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	c := startLeasedCluster(t)
	far := c.leader()
	absent, witness := c.others(far)[0], c.others(far)[1]
	c.close(absent)
	c.lease(far, time.Hour)
	c.cut(far)
	c.close(witness)
	c.open(witness)
	c.open(absent)
	c.wantBound(absent, far, time.Hour)
	c.wantBound(witness, far, time.Hour)
}

func TestRemovedNodeKeepsItsLease_Long(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	for name, bound := range map[string]time.Duration{"until it is released": time.Hour, "until it expires": time.Millisecond} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := startLeasedCluster(t)
			far := c.follower()
			c.lease(far, bound)
			c.cut(far)
			asker := c.others(far)[0]
			clustertest.WaitFor(t, "the node is removed", func() bool { return c.leader().Remove(t.Context(), far.ID(), true) == nil })
			if bound == time.Hour {
				c.close(asker)
				c.open(asker)
				if lease := c.leaseOf(asker, far); !lease.GetRemoved() || lease.GetRemainingNs() < int64(bound/2) {
					t.Fatalf("the lease is %v", lease)
				}
				clustertest.WaitFor(t, "the lease is released", func() bool { return c.leader().ReleaseLease(t.Context(), far.ID()) == nil })
			}
			clustertest.WaitFor(t, "the lease is gone", func() bool { return c.leaseOf(asker, far) == nil })
		})
	}
}

// A voter without a record may have missed a write, so one other record proves nothing.
func TestBoundsNeedAMajorityOfRecords_Long(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	c := startLeasedCluster(t)
	far := c.leader()
	upgraded := c.others(far)[0]
	c.close(upgraded)
	c.close(far)
	if err := upgraded.folder.Remove(boundsFile); err != nil {
		t.Fatal(err)
	}
	c.open(upgraded)
	c.wantBound(upgraded, far, 0)
}

func TestBoundsSurviveATransferToANewVoter_Long(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	c := startCluster(t, 2)
	old := c.leader()
	promoted := c.others(old)[0]
	c.lease(old, time.Minute)

	// After a promotion, the record has not yet been stored on a majority of the new voters.
	register := old.reads.bounds
	register.lock <- struct{}{}
	register.storedFor = nil
	promoted.reads.bounds.local.record.Store(nil)
	<-register.lock

	clustertest.WaitFor(t, "the leadership is transferred", func() bool {
		_, err := old.Transfer(t.Context(), promoted.ID())
		return err == nil
	})
	c.wantBound(promoted, old, time.Minute)
}
