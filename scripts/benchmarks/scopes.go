package main

import (
	"context"
	"fmt"
	"path/filepath"
	"runtime/debug"
	"time"

	clusterv1 "github.com/remit-io/remit/proto/cluster/v1"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
	"github.com/remit-io/remit/scripts/framework/harness"
	"github.com/remit-io/remit/scripts/framework/harness/fixture"
)

// What a project of any size has to stay within.
const (
	maxWorkRatio    = 2
	maxTenantCall   = 50 * time.Millisecond
	maxBytesPerItem = 350
	maxTenantsStart = 15 * time.Second
)

const (
	fewTenants = 100
	// manyTenants is the size for which the memory is promised. In a smaller project, the history takes too large a share.
	manyTenants = 100_000
	// customPermission is what the tenants' roles add to the standard role.
	customPermission = "document.comment"
)

// A scopesRun is what one project of tenants took.
type scopesRun struct {
	tenants          int
	built, restarted int64 // bytes of heap
	state, snapshot  int64 // bytes
	restore, restart time.Duration
	costs            []tenantCost // for each of tenantCalls
}

// perItem divides bytes by the number of grants and memberships.
func (r *scopesRun) perItem(bytes int64) int64 {
	return bytes / int64(r.tenants*(fixture.TenantGrants+fixture.TenantMembers))
}

// measureScopes compares what the calls for one tenant cost in a small project and in a large one.
func measureScopes(ctx context.Context, s settings) error {
	small, large := &scopesRun{tenants: fewTenants}, &scopesRun{tenants: s.scopedTenants}
	for _, run := range []*scopesRun{small, large} {
		if err := run.measure(ctx, s); err != nil {
			return fmt.Errorf("%d tenants: %w", run.tenants, err)
		}
	}
	fmt.Printf("One node. Each tenant has 5 groups, 3 custom roles that include a standard role, 2 closed folders, 20 members and 50 grants, with "+
		"UUID names. A fifth of the grants and memberships expire. Each cell is for one tenant, %d tenants are measured, and times are those of "+
		"the client: the median, and the longest.\n\n", measuredTenants)
	var rows [][]string
	for i, call := range tenantCalls {
		a, b := small.costs[i], large.costs[i]
		rows = append(rows, append(append([]string{call.name}, a.cells()...), b.cells()...))
		if b.steps > maxWorkRatio*a.steps || b.entries > maxWorkRatio*a.entries {
			s.missed("%s does more than %d times the work in the large project", call.name, maxWorkRatio)
		}
		s.target(call.name, b.times.Sorted().At(0.5), maxTenantCall)
	}
	table([]string{
		"", fmt.Sprint(small.tenants, " tenants: steps"), "log entries", "time", fmt.Sprint(large.tenants, " tenants: steps"), "log entries", "time",
	}, rows)
	fmt.Println()
	perItem := func(bytes int64) string {
		return fmt.Sprintf("%s, %d bytes per grant or membership", gib(bytes), large.perItem(bytes))
	}
	table([]string{fmt.Sprint(large.tenants, " tenants"), "", "wanted"}, [][]string{
		{"heap of the state, built by commands", perItem(large.built), fmt.Sprint(maxBytesPerItem, " bytes")},
		{"heap of the node after a restart", perItem(large.restarted), fmt.Sprint(maxBytesPerItem, " bytes")},
		{"data, as quotas count it", perItem(large.state), ""},
		{"the snapshot's file", gib(large.snapshot), ""},
		{"remit snapshot restore", seconds(large.restore), ""},
		{"ready after a restart", seconds(large.restart), seconds(maxTenantsStart)},
	})
	if bytes := large.perItem(max(large.built, large.restarted)); large.tenants >= manyTenants && bytes > maxBytesPerItem {
		s.missed("a grant or membership takes %d bytes, and the target is %d", bytes, maxBytesPerItem)
	}
	s.target("the restart", large.restart, maxTenantsStart)
	return nil
}

func (r *scopesRun) measure(ctx context.Context, s settings) error {
	progress("building %d tenants", r.tenants)
	backup, err := r.makeBackup(ctx, s)
	if err != nil {
		return err
	}
	debug.FreeOSMemory() // the node needs it now
	n := newSingle(s.remit, filepath.Join(s.dir, fmt.Sprint("node-", r.tenants)), harness.TraceHeap, "REMIT_NO_RATE_LIMITS=true")
	defer n.Kill()
	if _, err := n.restart(ctx, "--snapshot-interval", "1s"); err != nil {
		return err
	}
	started := time.Now()
	if _, err := n.CLI(ctx, "snapshot", "restore", backup, "--yes"); err != nil {
		return err
	}
	r.restore = time.Since(started)
	progress("restarting with %d tenants", r.tenants)
	file, err := n.awaitSnapshot(ctx)
	if err != nil {
		return err
	}
	if r.snapshot, err = readAll(file); err != nil {
		return err
	}
	if r.restart, err = n.restart(ctx, withoutSnapshots...); err != nil {
		return err
	}
	status, err := n.Cluster().GetStatus(ctx, &clusterv1.GetStatusRequest{})
	if err != nil {
		return err
	}
	r.state = int64(status.GetNode().GetStateBytes())
	for _, call := range tenantCalls {
		cost, err := call.measure(ctx, n)
		if err != nil {
			return fmt.Errorf("%s: %w", call.name, err)
		}
		r.costs = append(r.costs, cost)
	}
	used, err := n.memory(ctx)
	r.restarted = int64(used.heap) << 20
	return err
}

// makeBackup returns the file of a backup with the tenants. It comes from another cluster, so that the node takes over its history.
func (r *scopesRun) makeBackup(ctx context.Context, s settings) (file string, err error) {
	c, err := formCluster(ctx, s, fleet{voters: 1})
	if err != nil {
		return "", err
	}
	defer c.end()
	n, file := c.nodes[0], filepath.Join(s.dir, fmt.Sprint(r.tenants, ".remit"))
	for _, command := range [][]string{
		{"permission", "create", customPermission}, {"role", "create", role, "--permission", permission}, {"snapshot", "save", file},
	} {
		if _, err := n.CLI(ctx, command...); err != nil {
			return "", err
		}
	}
	me, err := n.Organisations().WhoAmI(ctx, &organisationv1.WhoAmIRequest{})
	if err != nil {
		return "", err
	}
	r.built, err = fixture.PopulateTenants(file, me.GetOrganisation().GetId(), project, role, customPermission, r.tenants)
	return file, err
}
