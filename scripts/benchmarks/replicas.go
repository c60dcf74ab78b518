package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"runtime"
	"strings"
	"time"

	"github.com/remit-io/remit/clients/remit"
	"github.com/remit-io/remit/scripts/framework/harness/fixture"
)

const (
	wantedLocalCheck = 2 * time.Microsecond
	wantedLoad       = 5 * time.Second
	// distinctChecks miss the CPU's cache in a large project, and repeatedChecks do not.
	distinctChecks, repeatedChecks = 100_000, 64
	// remoteShare is how many local checks a round makes for each one over gRPC.
	remoteShare = 200
	// replicaPatience is how long a replica may take to load or to catch up.
	replicaPatience = time.Minute
)

// replicaTables has the rows for all sizes.
type replicaTables struct{ checks, loads [][]string }

// measureReplicas measures the local replicas of the Go SDK, which run in this process.
func measureReplicas(ctx context.Context, s settings) error {
	var t replicaTables
	for _, grants := range []int{s.grants / 100, s.grants} {
		if err := t.measure(ctx, s, max(grants/fixture.TenantGrants, 2)); err != nil {
			return fmt.Errorf("%d grants: %w", grants, err)
		}
	}
	fmt.Printf("Sequential calls of Client.Check, for up to %d grants in random order. Each tenant has 50 grants, 20 members, 5 groups and 3 custom "+
		"roles, with UUID names, and a fifth of the grants and memberships expire.\n\n", distinctChecks)
	table([]string{"grants", "check", "local replica", "over gRPC", "times as fast", "wanted", "CPU time of the local check"}, t.checks)
	fmt.Println()
	table([]string{
		"grants", "a replica loads", "remit snapshot restore", "ratio", "wanted",
		"CPU time: replica", "node", "heap: replica", "a node's state",
	}, t.loads)
	fmt.Println()
	return measurePropagation(ctx, s)
}

func (c *cluster) sdk(local bool) (*remit.Client, error) {
	config := remit.Config{Key: c.leader.Key, Project: project, LocalReplica: local}
	for _, n := range c.nodes {
		config.Addresses = append(config.Addresses, n.GRPC)
	}
	return remit.New(config)
}

// loadReplica returns a client whose replica is ready.
func (c *cluster) loadReplica(ctx context.Context) (*remit.Client, error) {
	client, err := c.sdk(true)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, replicaPatience)
	defer cancel()
	if err := client.WaitForReplica(ctx, ""); err != nil {
		return nil, errors.Join(err, client.Close())
	}
	return client, nil
}

func ownHeap() int64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}

func (t *replicaTables) measure(ctx context.Context, s settings, tenants int) error {
	state, grants := scopesRun{tenants: tenants}, fmt.Sprint(tenants*fixture.TenantGrants)
	progress("a local replica of %s grants", grants)
	backup, err := state.makeBackup(ctx, s)
	if err != nil {
		return err
	}
	defer os.Remove(backup)
	c, err := formCluster(ctx, s, fleet{voters: 1}, withoutSnapshots...)
	if err != nil {
		return err
	}
	defer c.end()
	restore, _, err := c.run(ctx, "snapshot", "restore", backup, "--yes")
	if err != nil {
		return err
	}
	remote, err := c.sdk(false)
	if err != nil {
		return err
	}
	defer remote.Close()
	allowed, denied := tenantChecks(tenants)
	heap, own, node, started := ownHeap(), ownCPU(), c.leader.cpu(), time.Now()
	local, err := c.loadReplica(ctx)
	if err != nil {
		return err
	}
	defer local.Close()
	load := time.Since(started)
	t.loads = append(t.loads, []string{
		grants, seconds(load), seconds(restore.elapsed), fmt.Sprintf("%.2f", load.Seconds()/restore.elapsed.Seconds()), seconds(wantedLoad),
		seconds(ownCPU() - own), seconds(c.leader.cpu() - node), mib(ownHeap() - heap), mib(state.built),
	})
	for _, row := range []checkRow{
		{"allowed, first use of each grant", allowed, max(len(allowed)/s.rounds, 1), true},
		{"allowed", allowed, len(allowed), true},
		{"denied", denied, len(denied), false},
		{fmt.Sprint("allowed, ", repeatedChecks, " repeated requests"), allowed[:repeatedChecks], len(allowed), true},
	} {
		cells, err := row.compare(ctx, s.rounds, local, remote)
		if err != nil {
			return fmt.Errorf("%s: %w", row.name, err)
		}
		t.checks = append(t.checks, append([]string{grants, row.name}, cells...))
	}
	if status := local.ReplicaStatus(); status.Fallbacks > 0 {
		return errors.Join(fmt.Errorf("the replica sent %d checks to a node", status.Fallbacks), status.Err)
	}
	return nil
}

type sdkCheck struct{ principal, resource string }

// tenantChecks returns checks that each use another grant, and the same by another member of the tenant. Their strings are allocated in
// order, so that reading a request costs no cache miss, as in an application that has just parsed it.
func tenantChecks(count int) (allowed, denied []sdkCheck) {
	tenants := make([]fixture.Tenant, count)
	for i := range tenants {
		tenants[i] = fixture.NewTenant(i)
	}
	order := rand.New(rand.NewPCG(1, 2)).Perm(count * fixture.TenantGrants)
	for _, grant := range order[:min(len(order), distinctChecks)] {
		tenant, i := &tenants[grant/fixture.TenantGrants], grant%fixture.TenantGrants
		resource := strings.Clone(tenant.Resources[i])
		allowed = append(allowed, sdkCheck{strings.Clone(tenant.Members[i%fixture.TenantMembers]), resource})
		denied = append(denied, sdkCheck{strings.Clone(tenant.Members[(i+1)%fixture.TenantMembers]), resource})
	}
	return allowed, denied
}

type checkRow struct {
	name     string
	checks   []sdkCheck
	perRound int
	allowed  bool
}

// compare alternates between the clients.
func (r checkRow) compare(ctx context.Context, rounds int, local, remote *remit.Client) (cells []string, err error) {
	ours, cpu, baseline := make([]float64, rounds), make([]float64, rounds), make([]float64, rounds)
	for round := range rounds {
		before := ownCPU()
		if ours[round], err = r.microseconds(ctx, local, round, r.perRound); err != nil {
			return nil, err
		}
		cpu[round] = float64((ownCPU() - before).Microseconds()) / float64(r.perRound)
		if baseline[round], err = r.microseconds(ctx, remote, round, max(r.perRound/remoteShare, 100)); err != nil {
			return nil, err
		}
	}
	return []string{
		fmt.Sprintf("%.2f µs", median(ours)), fmt.Sprintf("%.0f µs", median(baseline)), ratio(baseline, ours), us(wantedLocalCheck),
		fmt.Sprintf("%.2f µs", median(cpu)),
	}, nil
}

// microseconds returns the mean time of a round's checks.
func (r checkRow) microseconds(ctx context.Context, client *remit.Client, round, count int) (float64, error) {
	started := time.Now()
	for i := range count {
		q := r.checks[(round*count+i)%len(r.checks)]
		switch allowed, err := client.Check(ctx, remit.Principal(q.principal), permission, q.resource); {
		case err != nil:
			return 0, err
		case allowed != r.allowed:
			return 0, fmt.Errorf("the check of %s on %s returned %t", q.principal, q.resource, allowed)
		}
	}
	return float64(time.Since(started)) / float64(time.Microsecond) / float64(count), nil
}
