package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime"
	"strings"
	"time"

	"github.com/remit-io/remit/clients/remit"
	"github.com/remit-io/remit/scripts/framework/harness/fixture"
)

const (
	// distinctChecks miss the CPU's cache in a large project, and repeatedChecks do not.
	distinctChecks, repeatedChecks = 100_000, 64
	// remoteShare is how many local checks a round makes for each one over gRPC.
	remoteShare = 200
	// replicaPatience is how long a replica may take to load or to catch up.
	replicaPatience = time.Minute
)

// measureReplicas measures the local replicas of the Go SDK, which run in this process.
func measureReplicas(ctx context.Context, s settings) error {
	for _, grants := range []int{s.grants / 100, s.grants} {
		if err := measureReplica(ctx, s, max(grants/fixture.TenantGrants, 2)); err != nil {
			return fmt.Errorf("%d grants: %w", grants, err)
		}
	}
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

// measureReplica loads a replica of a project with so many tenants, and compares its checks with those over gRPC.
func measureReplica(ctx context.Context, s settings, tenants int) error {
	backup, err := s.makeBackup(ctx, s.remit, fmt.Sprint("tenants-", tenants), withTenants(tenants))
	if err != nil {
		return err
	}
	c, err := s.startCluster(ctx, layout{flags: withoutSnapshots})
	if err != nil {
		return err
	}
	defer c.stop()
	if _, err := c.leader.CLI(ctx, "snapshot", "restore", backup, "--yes", "--hold=false"); err != nil {
		return err
	}
	remote, err := c.sdk(false)
	if err != nil {
		return err
	}
	defer remote.Close()
	allowed, denied := tenantChecks(tenants)
	heap, started := ownHeap(), time.Now()
	local, err := c.loadReplica(ctx)
	if err != nil {
		return err
	}
	defer local.Close()
	loaded := metrics{{"loading, s", time.Since(started).Seconds()}, {"heap, MiB", float64(ownHeap()-heap) / (1 << 20)}}
	printTable([]*row{{name: fmt.Sprint(tenants*fixture.TenantGrants, " grants"), rounds: []metrics{loaded}}})

	var all []*row
	for _, kind := range []checkKind{ // one after the other, so that the first finds the grants unused
		{"allowed, first use of each grant", allowed, max(len(allowed)/s.rounds, 1), true},
		{"allowed", allowed, len(allowed), true},
		{"denied", denied, len(denied), false},
		{fmt.Sprint("allowed, ", repeatedChecks, " repeated requests"), allowed[:repeatedChecks], len(allowed), true},
	} {
		pair := []*row{kind.row("local", local, kind.perRound), kind.row("over gRPC", remote, max(kind.perRound/remoteShare, 100))}
		if err := alternate(ctx, 0, s.rounds, pair); err != nil {
			return err
		}
		all = append(all, comparedWithFirst(pair)...)
	}
	if status := local.ReplicaStatus(); status.Fallbacks > 0 {
		return errors.Join(fmt.Errorf("the replica sent %d checks to a node", status.Fallbacks), status.Err)
	}
	printTable(all)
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

type checkKind struct {
	name     string
	checks   []sdkCheck
	perRound int
	allowed  bool
}

// row measures the mean time of sequential checks. Each round continues where the previous one stopped.
func (k checkKind) row(where string, client *remit.Client, count int) *row {
	next := 0
	return &row{name: k.name + ", " + where, measure: func(ctx context.Context) (metrics, error) {
		started := time.Now()
		for end := next + count; next < end; next++ {
			q := k.checks[next%len(k.checks)]
			switch allowed, err := client.Check(ctx, remit.Principal(q.principal), permission, q.resource); {
			case err != nil:
				return nil, err
			case allowed != k.allowed:
				return nil, fmt.Errorf("the check of %s on %s returned %t", q.principal, q.resource, allowed)
			}
		}
		return metrics{{"µs per check", microseconds(time.Since(started)) / float64(count)}}, nil
	}}
}
