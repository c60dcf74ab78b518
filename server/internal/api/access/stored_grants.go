package access

import (
	"context"
	"iter"
	"strings"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	"github.com/remit-io/remit/server/internal/convert"
	"github.com/remit-io/remit/server/internal/problem"
	"github.com/remit-io/remit/server/internal/rpc"
)

// listStored is ListResources for callers that copy or revoke: it returns a page of the stored grants that apply to a principal on a
// resource or below it, whether or not they allow anything now.
func (s *Service) listStored(ctx context.Context, v convert.View, principal, below string, req *accessv1.ListResourcesRequest) (*accessv1.ListResourcesResponse, error) {
	if req.Permission != "" || req.Acting != nil || len(req.Groups)+len(req.Values) > 0 {
		return nil, problem.FieldsExclusive.With("stored", "permission, groups, acting or values")
	}
	list := rpc.ListingOf(v, "stored grants", principal+"\n"+below)
	taken, next, token, err := rpc.VersionPage(ctx, s.versions, rpc.CallOf(ctx), v, list, req, func(v convert.View) (rpc.Source[*row], error) {
		from := rpc.Source[*row]{
			After: func(place string) iter.Seq[*row] {
				var after index.Grant
				after.Principal, after.Pattern, _ = strings.Cut(parseClosedPlace(place).row, "\n")
				return rpc.Map(v.Project.StoredGrantsOf(principal, below, after), func(by fsm.Source) *row { return &row{stored: &by} })
			},
			Place: func(r *row) string { return r.stored.Principal + "\n" + r.stored.URI },
			Keep: func(r *row) bool {
				uri, ok := v.Project.Narrow(r.stored.URI, below)
				if !ok || !r.stored.HoldsAnything() {
					return false
				}
				r.message = &accessv1.Holder{ResourceUri: uri, Sources: []*accessv1.Source{v.SourceMessage(principal, *r.stored, nil)}}
				r.message.Stopped = v.Project.IsStopped(principal)
				r.message.PrincipalId, r.message.Everyone = convert.Named(principal)
				return true
			},
			Weigh: weighRow,
		}
		if req.AcceptClosedResources {
			from = withClosed(v.Project, from, req)
		}
		return from, nil
	})
	if err != nil {
		return nil, err
	}
	resp := &accessv1.ListResourcesResponse{Pagination: next, Token: token, Stored: new(true), MoreClosedResources: moreClosed(taken)}
	for _, r := range taken {
		if resp.ClosedResources = append(resp.ClosedResources, r.closed...); r.message != nil {
			resp.Holders = append(resp.Holders, r.message)
		}
	}
	resp.ClosedResources = convert.SortedOnce(resp.ClosedResources)
	return resp, nil
}
