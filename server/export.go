package server

import (
	"context"
	"iter"

	"github.com/remit-io/remit/index"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	"github.com/remit-io/remit/server/rows"
)

// maxRestrictionsNamed is how many restrictions of each kind the first page names for a caller that did not ask for them.
const maxRestrictionsNamed = 100

// Export returns a page of all grants and memberships of a project, or of the grants on a resource and below it. It can also have the
// permissions, roles and groups, all at the same revision.
func (s *changesService) Export(ctx context.Context, req *changesv1.ExportRequest) (*changesv1.ExportResponse, error) {
	c := callOf(ctx)
	v, err := c.project(req.ProjectName)
	if err != nil {
		return nil, err
	}
	below := "/"
	if req.ResourceUri != "" {
		if below, err = index.ParseURI(req.ResourceUri); err != nil {
			return nil, invalidResource(err)
		}
	}
	list, all := v.listing("export", below), rows.Of
	switch {
	case req.GrantsOnly && req.WithDefinitions:
		return nil, fieldsExclusive.With("grants_only", "with_definitions")
	case req.GrantsOnly:
		list, all = v.listing("export of grants", below), rows.Grants
	case req.WithDefinitions:
		list, all = v.listing("export with definitions", below), rows.WithDefinitions
	}
	if req.AcceptRestrictions && !req.GrantsOnly {
		all = rows.WithRestrictions(all, req.WithDefinitions)
	}
	taken, next, token, err := versionPage(ctx, s.versions, c, v, list, req, func(v view) (source[rows.Exported], error) {
		return source[rows.Exported]{
			behind: func(place string) iter.Seq[rows.Exported] { return all(v.project, below, place) },
			place:  rows.Exported.Place,
			keep:   func(e rows.Exported) bool { return !e.IsEmpty() },
			weigh:  rows.Exported.Weigh,
		}, nil
	})
	if err != nil {
		return nil, err
	}
	resp := &changesv1.ExportResponse{Pagination: next, Token: token}
	if req.WithDefinitions {
		resp.Definitions = &changesv1.Definitions{}
	}
	switch {
	case req.GrantsOnly:
	case req.AcceptRestrictions:
		resp.Restrictions = &changesv1.Restrictions{}
	case req.GetPagination().GetCursor() == "":
		resp.Restrictions = s.firstRestrictions(ctx, c, v, below, req.WithDefinitions)
	}
	for _, e := range taken {
		e.Restriction.AddTo(resp.Restrictions)
		e.AddTo(resp.Definitions)
		resp.Rows = append(resp.Rows, e.Rows...)
	}
	return resp, nil
}

// firstRestrictions returns some of the restrictions that an export leaves out, or nil if it is certain that there are none. It has a
// budget of its own and never fails, so that restrictions change nothing else for programs that do not know them.
func (s *changesService) firstRestrictions(ctx context.Context, c *call, v view, below string, hasDefinitions bool) *changesv1.Restrictions {
	w := s.versions.work(ctx, c)
	defer w.done()
	hasSteps := func() bool { return w.Spend(1) && w.used() < pageSteps }
	return rows.FirstRestrictions(v.project.WithBudget(w.Budget), below, hasDefinitions, maxRestrictionsNamed, hasSteps)
}
