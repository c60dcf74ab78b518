package lint

import (
	"context"
	"slices"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/internal/policy"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	paginationv1 "github.com/remit-io/remit/proto/pagination/v1"
)

// findBypassedLinks lists the limited links that a policy file could not have. Nodes accept them.
func findBypassedLinks(ctx context.Context, c *api.Connection, project string) ([]finding, error) {
	types, err := api.FetchTypes(ctx, c.Node(), &accessv1.GetResourceTypesRequest{ProjectName: project})
	if err != nil {
		return nil, err
	}
	links, err := readLinks(ctx, c, project)
	if err != nil {
		return nil, err
	}
	var found []finding
	for r, bypass := range policy.IneffectiveLinks(types.Schema, links) {
		found = append(found, finding{
			Subject: "link " + cli.Name(r.Resource) + " to " + cli.Name(r.Name) + r.LimitsText(),
			Problem: "it " + bypass.Problem,
			Fix:     bypass.Remedy,
		})
	}
	return found, nil
}

// readLinks returns all links of a project. It stops early if the node says that none has limits.
func readLinks(ctx context.Context, c *api.Connection, project string) (map[planner.Record]planner.Expiry, error) {
	client := changesv1.NewChangesServiceClient(c.Node())
	links := map[planner.Record]planner.Expiry{}
	err := api.EachPage(func(page *paginationv1.PaginationRequest) (*paginationv1.PaginationResponse, error) {
		response, err := client.Export(ctx, &changesv1.ExportRequest{
			ProjectName: project, ResourceUri: "/", LinksOnly: true, AcceptRestrictions: true, Pagination: page,
		})
		if err != nil || !response.GetUsesRequirements() { // which limited links set too
			return nil, err
		}
		for _, link := range slices.Concat(response.GetDefinitions().GetLinks(), response.GetDefinitions().GetLimitedLinks()) {
			r, value := planner.LinkOf(link)
			links[r] = value.Until
		}
		return response.GetPagination(), nil
	})
	return links, err
}
