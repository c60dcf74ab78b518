package server

import (
	"context"
	"iter"
	"strings"

	"google.golang.org/grpc/metadata"

	"github.com/remit-io/remit/index"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	"github.com/remit-io/remit/server/rows"
)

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
	if !req.GrantsOnly && (req.AcceptRestrictions || !isCLI(ctx)) {
		all = rows.WithRestrictions(all, req.WithDefinitions)
	}
	taken, next, token, err := versionPage(ctx, s.versions, c, v, list, req, func(v view) (source[rows.Exported], error) {
		return source[rows.Exported]{
			behind: func(place string) iter.Seq[rows.Exported] { return all(v.project, below, place) },
			place:  rows.Exported.Place,
			keep: func(e rows.Exported) bool {
				// Conditions come with the roles of the target, and deactivations with its provider. So they are no reason to fail.
				kind := e.Restriction.Kind
				return !e.IsEmpty() && (req.AcceptRestrictions || kind != rows.Conditional && kind != rows.Deactivated)
			},
			weigh: rows.Exported.Weigh,
		}, nil
	})
	resp := &changesv1.ExportResponse{Pagination: next, Token: token}
	if req.WithDefinitions {
		resp.Definitions = &changesv1.Definitions{}
	}
	if req.AcceptRestrictions && !req.GrantsOnly {
		resp.Restrictions = &changesv1.Restrictions{}
	}
	for _, e := range taken {
		if r := e.Restriction; r.Name != "" && !req.AcceptRestrictions {
			return nil, restrictionsNotAccepted.With(r.Name, r.Kind)
		}
		e.Restriction.AddTo(resp.Restrictions)
		e.AddTo(resp.Definitions)
		resp.Rows = append(resp.Rows, e.Rows...)
	}
	return resp, err
}

// isCLI reports whether the caller is the remit command. Its diff and apply read grants through Export, and earlier releases cannot set
// accept_restrictions: an error would break them in every project with a closed resource. This guards against mistakes, not attacks.
func isCLI(ctx context.Context) bool {
	agents := metadata.ValueFromIncomingContext(ctx, "user-agent")
	return len(agents) > 0 && strings.HasPrefix(agents[0], "remit/")
}
