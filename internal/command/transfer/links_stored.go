package transfer

import (
	"context"
	"math"
	"path"
	"slices"

	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/internal/planner/stored"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
	paginationv1 "github.com/remit-io/remit/proto/pagination/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

// maxDescribed is how many resources one call describes.
const maxDescribed = 100

// storedLinks is what a project has for the resources of an import and their ancestors, as far as the key may read it.
type storedLinks struct {
	stored.Project
	links linkSet // in place of their records
}

// read reads some resources and, unless it is empty, the whole subtree that an import replaces. Otherwise it tries the subtree that has
// all the resources, for as many calls as describing them would take.
func (s *storedLinks) read(ctx context.Context, c *api.Connection, client clients, resources []string, replaced string) error {
	top, pages := replaced, math.MaxInt32
	if replaced == "" {
		if len(resources) == 0 {
			return nil
		}
		top, pages = planner.CommonAncestor(resources), 1+len(resources)/maxDescribed
	}
	isComplete, err := s.readSubtree(ctx, c, client, top, pages)
	if err != nil && (replaced != "" || !api.IsDenied(err)) {
		return api.ExplainLook(err, "--replace-below compares the file with all links on and below the resource")
	}
	return s.readAncestors(ctx, c, client, resources, func(uri string) bool { return isComplete && api.IsBelow(uri, top) })
}

func (s *storedLinks) readSubtree(ctx context.Context, c *api.Connection, client clients, top string, pages int) (isComplete bool, err error) {
	isComplete, err = s.Read(ctx, client.changes, stored.Query{
		Request: &changesv1.ExportRequest{
			ProjectName: c.Project, ResourceUri: top, LinksOnly: true, AcceptRestrictions: true, Consistency: organisationv1.Consistency_FULLY_CONSISTENT,
		},
		MaxPages: pages, Keep: s.index, OnRestart: func() { clear(s.links) },
	})
	for _, uri := range s.Restrictions.ClosedResources {
		s.Put(closedMark(uri), nil)
	}
	return isComplete, err
}

// index is the filter that keeps links apart from the other records.
func (s *storedLinks) index(e *stored.Entry) bool {
	if e.Kind == planner.Link {
		s.links.add(e.Record, e.Until, 0)
	}
	return e.Kind != planner.Link
}

func closedMark(uri string) planner.Record {
	return planner.Record{Kind: planner.Closed, Resource: uri}
}

// readAncestors describes the resources, and all that they inherit from, unless they are known. A cycle can run through any of them.
func (s *storedLinks) readAncestors(ctx context.Context, c *api.Connection, client clients, resources []string, isKnown func(string) bool) error {
	seen := map[string]bool{}
	for len(resources) > 0 {
		var level []string
		for _, uri := range resources {
			for ; !seen[uri]; uri = path.Dir(uri) {
				seen[uri], level = true, append(level, uri)
			}
		}
		for batch := range slices.Chunk(slices.DeleteFunc(slices.Clone(level), isKnown), maxDescribed) {
			answer, err := client.DescribeResources(ctx, &accessv1.DescribeResourcesRequest{
				ProjectName: c.Project, ResourceUris: batch, Consistency: permissionsv1.Consistency_FULLY_CONSISTENT,
			})
			if err != nil {
				return err
			}
			for _, r := range answer.Resources { // an incomplete export may have had them
				delete(s.links, r.ResourceUri)
				delete(s.Names, r.ResourceUri)
			}
			s.Take(stored.In(answer), s.index)
		}
		resources = nil
		for _, uri := range level {
			resources = append(resources, parentsOf(s.links[uri])...)
		}
	}
	return nil
}

// hasLinksBelow reports whether a subtree has links or display names.
func hasLinksBelow(ctx context.Context, c *api.Connection, client clients, top string) (bool, error) {
	answer, err := client.changes.Export(ctx, &changesv1.ExportRequest{
		ProjectName: c.Project, ResourceUri: top, GrantsOnly: true, Pagination: &paginationv1.PaginationRequest{Limit: new(int32(1))},
		Consistency: organisationv1.Consistency_FULLY_CONSISTENT,
	})
	return answer.GetOmitsLinks(), api.ExplainLook(err, "--replace-below compares the file with all grants and links on and below the resource")
}
