package access

import (
	"context"
	"iter"

	"github.com/remit-io/remit/fsm"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	"github.com/remit-io/remit/server/internal/convert"
	"github.com/remit-io/remit/server/internal/problem"
	"github.com/remit-io/remit/server/internal/rpc"
	"github.com/remit-io/remit/server/internal/storedgrants"
)

// listStored is ListResources for callers that copy or revoke: it returns a page of the stored grants that apply to a principal on a
// resource or below it, whether or not they allow anything now.
func (s *Service) listStored(ctx context.Context, v convert.View, principal, below string, req *accessv1.ListResourcesRequest) (*accessv1.ListResourcesResponse, error) {
	if req.Permission != "" || req.Acting != nil || len(req.Groups)+len(req.Values) > 0 {
		return nil, problem.FieldsExclusive.With("stored", "permission, groups, acting or values")
	}
	if len(req.Parents) > 0 {
		return nil, problem.FieldsExclusive.With("stored", "parents")
	}
	redaction := rpc.CallOf(ctx).Redaction(v.Project)
	list := rpc.ListingOf(v, "stored grants", principal+"\n"+below)
	taken, next, token, err := rpc.VersionPage(ctx, s.versions, rpc.CallOf(ctx), v, list, req, func(v convert.View) (rpc.Source[*row], error) {
		from := rpc.Source[*row]{
			After: func(place string) iter.Seq[*row] {
				return storedRows(v.Project, principal, below, granteeAt(parseClosedPlace(place).row))
			},
			Place: (*row).place,
			Keep: func(r *row) bool {
				uri, ok := storedgrants.Locate(v.Project, below, r.grantee, r.stored)
				if !ok {
					return false
				}
				r.message = &accessv1.Holder{ResourceUri: uri}
				if !redaction.Hides(*r.stored) {
					source := v.SourceMessage(principal, *r.stored, nil)
					if seesLimits(v.Project, r.stored.Links, source, req) {
						r.message.Sources = []*accessv1.Source{source}
					}
				}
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
	resp.Redacted = convert.OnlyTrue(redaction.Applied)
	for _, r := range taken {
		if resp.ClosedResources = append(resp.ClosedResources, r.closed...); r.message != nil {
			resp.Holders = append(resp.Holders, r.message)
		}
	}
	resp.ClosedResources = convert.SortedOnce(resp.ClosedResources)
	return resp, nil
}

// seesLimits reports whether a client learns of every limit in the chain of a source. Otherwise it could copy the grant without them.
func seesLimits(p *fsm.Project, chain []fsm.Link, source *accessv1.Source, req *accessv1.ListResourcesRequest) bool {
	for i, link := range chain {
		hasLimits := !link.Limits.IsZero()
		if !req.GetAcceptLimitedLinks() && (hasLimits || p.LinkEnd(link) != 0) {
			return false
		}
		isShown := i < len(source.Links) && source.Links[i].ParentUri != "" // a chain can be truncated, and a link redacted
		if hasLimits && !isShown {
			return false
		}
	}
	return true
}

func storedRows(p *fsm.Project, principal, below string, after fsm.Grantee) iter.Seq[*row] {
	return func(yield func(*row) bool) {
		for grantee, by := range storedgrants.Candidates(p, principal, below, after) {
			if !yield(&row{grantee: grantee, stored: by}) {
				return
			}
		}
	}
}
