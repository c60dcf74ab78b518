package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"strconv"
	"time"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	clusterv1 "github.com/remit-io/remit/proto/cluster/v1"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
	paginationv1 "github.com/remit-io/remit/proto/pagination/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/scripts/framework/harness"
	"github.com/remit-io/remit/scripts/framework/harness/fixture"
)

const measuredTenants = 21

// A tenantCall is something that a product does for one tenant. It returns how many results it got, so that a wrong one cannot pass as cheap.
type tenantCall struct {
	name string
	want int
	run  func(ctx context.Context, n *harness.Node, t fixture.Tenant) (int, error)
}

// tenantCalls run in this order, since the last ones remove what the others read.
var tenantCalls = []tenantCall{
	{"check", 1, func(ctx context.Context, n *harness.Node, t fixture.Tenant) (int, error) {
		return 1, n.Check(ctx, n.CheckRequest(t.Members[0], t.Resources[0]+"/doc/1"))
	}},
	{"who, in the whole tenant", 65, func(ctx context.Context, n *harness.Node, t fixture.Tenant) (int, error) {
		return allPages(func(page *paginationv1.PaginationRequest) (int, paged, error) {
			resp, err := accessv1.NewAccessServiceClient(n).ListHolders(ctx, &accessv1.ListHoldersRequest{
				ProjectName: project, Permission: permission, ResourceUri: t.Path, IncludeBelow: true, ExpandGroups: true, AcceptClosedResources: true, Pagination: page,
			})
			return len(resp.GetHolders()), resp, err
		})
	}},
	{"where", 3, func(ctx context.Context, n *harness.Node, t fixture.Tenant) (int, error) {
		return allPages(func(page *paginationv1.PaginationRequest) (int, paged, error) {
			resp, err := accessv1.NewAccessServiceClient(n).ListResources(ctx, &accessv1.ListResourcesRequest{
				ProjectName: project, PrincipalId: t.Members[0], Permission: permission, AcceptClosedResources: true, Pagination: page,
			})
			return len(resp.GetResourceUris()), resp, err
		})
	}},
	{"explain, allowed", 1, explainOf(0, true)},
	{"explain, denied", 1, explainOf(1, false)},
	{"preview of a role edit", 11, previewOf(func(t fixture.Tenant) *changesv1.Change {
		return &changesv1.Change{Change: &changesv1.Change_UpdateRole{UpdateRole: &permissionsv1.UpdateRoleRequest{Id: t.Roles[0]}}}
	})},
	{"preview of a standard role edit", 1, previewOfStandardRole},
	{"preview of deleting the tenant", fixture.TenantMembers, previewOf(func(t fixture.Tenant) *changesv1.Change {
		return &changesv1.Change{Change: &changesv1.Change_RemoveResource{RemoveResource: &changesv1.RemoveResourceRequest{ResourceUri: t.Path}}}
	})},
	{"export", fixture.TenantGrants + fixture.TenantMembers, func(ctx context.Context, n *harness.Node, t fixture.Tenant) (int, error) {
		return allPages(func(page *paginationv1.PaginationRequest) (int, paged, error) {
			resp, err := changesv1.NewChangesServiceClient(n).Export(ctx, &changesv1.ExportRequest{
				ProjectName: project, ResourceUri: t.Path, WithDefinitions: true, Pagination: page,
			})
			return len(resp.GetRows()), resp, err
		})
	}},
	{"history", 80, func(ctx context.Context, n *harness.Node, t fixture.Tenant) (int, error) {
		return allPages(func(page *paginationv1.PaginationRequest) (count int, _ paged, _ error) {
			resp, err := historyv1.NewHistoryServiceClient(n).ListEvents(ctx, &historyv1.ListEventsRequest{
				ProjectName: project, ResourceUri: t.Path, Pagination: page,
			})
			for _, event := range resp.GetEvents() {
				if event.GetChanges()[0].GetProjectName() == project { // not the restore
					count++
				}
			}
			return count, resp, err
		})
	}},
	{"removing a member", 3, func(ctx context.Context, n *harness.Node, t fixture.Tenant) (int, error) {
		resp, err := changesv1.NewChangesServiceClient(n).RemovePrincipalFromResource(ctx, &changesv1.RemovePrincipalFromResourceRequest{
			ProjectName: project, PrincipalId: t.Members[0], ResourceUri: t.Path,
		})
		return int(resp.GetRemoved()), err
	}},
	{"deleting the tenant", 48 + 3 + 5, func(ctx context.Context, n *harness.Node, t fixture.Tenant) (int, error) {
		resp, err := changesv1.NewChangesServiceClient(n).RemoveResource(ctx, &changesv1.RemoveResourceRequest{ProjectName: project, ResourceUri: t.Path})
		return int(resp.GetRemoved() + resp.GetDeletedRoles() + resp.GetDeletedGroups()), err
	}},
}

// explainOf asks why the first member may, or may not, read in the folder of a group.
func explainOf(folder int, allowed bool) func(context.Context, *harness.Node, fixture.Tenant) (int, error) {
	return func(ctx context.Context, n *harness.Node, t fixture.Tenant) (int, error) {
		resp, err := accessv1.NewAccessServiceClient(n).Explain(ctx, &accessv1.ExplainRequest{
			ProjectName: project, PrincipalId: t.Members[0], Permission: permission, ResourceUri: t.Resources[folder] + "/doc/1",
		})
		if resp.GetAllowed() != allowed {
			return 0, err
		}
		return 1, err
	}
}

// previewOf counts who would lose access.
func previewOf(change func(fixture.Tenant) *changesv1.Change) func(context.Context, *harness.Node, fixture.Tenant) (int, error) {
	return func(ctx context.Context, n *harness.Node, t fixture.Tenant) (int, error) {
		resp, err := changesv1.NewChangesServiceClient(n).Apply(ctx, &changesv1.ApplyRequest{
			ProjectName: project, DryRun: true, Changes: []*changesv1.Change{change(t)},
		})
		if resp.GetEffect().GetMore() {
			return 0, errors.New("the preview is incomplete")
		}
		return int(resp.GetEffect().GetLosing()), err
	}
}

// previewOfStandardRole adds a permission to the role that all custom roles include. It is the one call that concerns every tenant.
func previewOfStandardRole(ctx context.Context, n *harness.Node, _ fixture.Tenant) (int, error) {
	const added = "document.pin"
	resp, err := changesv1.NewChangesServiceClient(n).Apply(ctx, &changesv1.ApplyRequest{ProjectName: project, DryRun: true, Changes: []*changesv1.Change{
		{Change: &changesv1.Change_CreatePermission{CreatePermission: &permissionsv1.CreatePermissionRequest{Name: added}}},
		{Change: &changesv1.Change_UpdateRole{UpdateRole: &permissionsv1.UpdateRoleRequest{Id: role, Permissions: []string{permission, added}}}},
	}})
	if e := resp.GetEffect(); err == nil && (!e.GetOnlyAdds() || e.GetGaining() == 0 || len(e.GetRoleDifferences()) != 2 || e.GetMoreRoles()) {
		return 0, fmt.Errorf("%d principals gain access, only_adds is %t, and the roles are %v", e.GetGaining(), e.GetOnlyAdds(), e.GetRoleDifferences())
	}
	return 1, err
}

type paged interface {
	GetPagination() *paginationv1.PaginationResponse
}

func allPages(get func(*paginationv1.PaginationRequest) (int, paged, error)) (total int, err error) {
	page := &paginationv1.PaginationRequest{Limit: new(int32(100))}
	for {
		count, resp, err := get(page)
		total, page.Cursor = total+count, new(resp.GetPagination().GetNextCursor())
		if err != nil || *page.Cursor == "" {
			return total, err
		}
	}
}

// measure makes the call for each measured tenant, and returns the cost per tenant.
func (c tenantCall) measure(ctx context.Context, n *harness.Node) (metrics, error) {
	before, err := workOf(ctx, n)
	if err != nil {
		return nil, err
	}
	var times harness.Latencies
	for number := range measuredTenants {
		t, started := fixture.NewTenant(number), time.Now()
		got, err := c.run(ctx, n, t)
		times = append(times, time.Since(started))
		if err == nil && got != c.want {
			err = fmt.Errorf("got %d results, want %d", got, c.want)
		}
		if err != nil {
			return nil, err
		}
	}
	// Sweeps that the calls have caused count, too.
	after := before
	err = harness.Until(ctx, largePatience, 0, "the node keeps writing", func() (bool, error) {
		last := after
		after, err = workOf(ctx, n)
		return after == last, err
	})
	return metrics{
		{"steps", (after.steps - before.steps) / measuredTenants},
		{"log entries", (after.entries - before.entries) / measuredTenants},
		{"median, ms", milliseconds(times.Sorted().At(0.5))},
	}, err
}

// work counts the budget steps that a node has spent, and the log entries that it has applied.
type work struct{ steps, entries float64 }

// metricsAge is longer than a node caches its metrics.
const metricsAge = 1100 * time.Millisecond

// scrape returns the current values of some of a node's time series.
func scrape(ctx context.Context, n *harness.Node, series ...string) ([]float64, error) {
	if err := harness.Sleep(ctx, metricsAge); err != nil {
		return nil, err
	}
	page, err := harness.Request(ctx, n.Web, http.MethodGet, "http://"+n.Metrics+"/metrics", "", "")
	if err != nil {
		return nil, err
	}
	values := make([]float64, len(series))
	for i, name := range series {
		match := regexp.MustCompile(`(?m)^` + regexp.QuoteMeta(name) + ` (\S+)$`).FindStringSubmatch(page)
		if match == nil {
			return nil, errors.New("the node does not report " + name)
		}
		if values[i], err = strconv.ParseFloat(match[1], 64); err != nil {
			return nil, err
		}
	}
	return values, nil
}

func workOf(ctx context.Context, n *harness.Node) (total work, err error) {
	values, err := scrape(ctx, n, "remit_read_steps_total")
	if err != nil {
		return total, err
	}
	total.steps = values[0]
	status, err := n.Cluster().GetStatus(ctx, &clusterv1.GetStatusRequest{})
	total.entries = float64(status.GetNode().GetAppliedRevision())
	return total, err
}
