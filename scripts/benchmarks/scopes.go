package main

import (
	"context"
	"fmt"

	"github.com/remit-io/remit/scripts/framework/harness"
	"github.com/remit-io/remit/scripts/framework/harness/fixture"
)

// fewTenants is the size of the small project.
const fewTenants = 100

// measureScopes compares what the calls for one tenant cost in a small project and in a large one.
func measureScopes(ctx context.Context, s settings) error {
	_, small, err := s.measureProject(ctx, fewTenants)
	if err != nil {
		return err
	}
	size, large, err := s.measureProject(ctx, s.tenants)
	if err != nil {
		return err
	}
	var rows []*row
	for i := range tenantCalls {
		rows = append(rows, comparedWithFirst([]*row{small[i], large[i]})...)
	}
	fmt.Printf("The cost of a call for one tenant, measured for %d of them.\n\n", measuredTenants)
	printTable(rows)
	printTable([]*row{size})
	return nil
}

// measureProject starts a node with so many tenants. It returns the node's size, and a row for each of tenantCalls.
func (s settings) measureProject(ctx context.Context, tenants int) (size *row, calls []*row, err error) {
	backup, err := s.makeBackup(ctx, s.remit, fmt.Sprint("tenants-", tenants), withTenants(tenants))
	if err != nil {
		return nil, nil, err
	}
	c, err := s.startCluster(ctx, layout{env: []string{harness.TraceHeap}, flags: []string{"--snapshot-interval", "1s"}})
	if err != nil {
		return nil, nil, err
	}
	defer c.stop()
	measured, err := c.restoreAndRestart(ctx, backup)
	if err != nil {
		return nil, nil, err
	}
	for _, call := range tenantCalls {
		name := fmt.Sprintf("%s, among %d", call.name, tenants)
		cost, err := call.measure(ctx, c.leader)
		if err != nil {
			return nil, nil, fmt.Errorf("%s: %w", name, err)
		}
		calls = append(calls, &row{name: name, rounds: []metrics{cost}})
	}
	heap, err := c.liveHeap(ctx)
	records := tenants * (fixture.TenantGrants + fixture.TenantMembers)
	measured = append(measured, metric{"heap, GiB", gib(heap)}, metric{"bytes per grant or membership", float64(heap) / float64(records)})
	return &row{name: fmt.Sprint(tenants, " tenants"), rounds: []metrics{measured}}, calls, err
}

func withTenants(count int) populator {
	return func(file, organisation string) error {
		return fixture.PopulateTenants(file, organisation, project, role, customPermission, count)
	}
}
