package access

import (
	"context"
	"fmt"
	"iter"

	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/server/internal/convert"
	"github.com/remit-io/remit/server/internal/problem"
	"github.com/remit-io/remit/server/internal/rpc"
)

// MaxDescribedResources limits the resources of one call.
const MaxDescribedResources = 100

// DescribeResources returns the display names and stored parents of the resources that the caller may read.
func (s *Service) DescribeResources(ctx context.Context, req *accessv1.DescribeResourcesRequest) (*accessv1.DescribeResourcesResponse, error) {
	c, v := rpc.InProject(ctx)
	if n := len(req.ResourceUris); n == 0 || n > MaxDescribedResources {
		return nil, problem.ResourceCountWrong.With(n, MaxDescribedResources)
	}
	resp := &accessv1.DescribeResourcesResponse{Token: s.TokenOf(v.State)}
	parentBytes := 0
	for _, text := range req.ResourceUris {
		uri, err := index.ParseURI(text)
		if err != nil {
			return nil, err
		}
		if !c.Caller.ReadsGrantsOn(v.Project, uri) {
			continue
		}
		described := resourceMessage(v, uri)
		if parentBytes += bytesOfParents(described); parentBytes > maxParentBytes {
			return nil, problem.TooManyParentsDescribed.With(len(req.ResourceUris), len(resp.Resources))
		}
		resp.Resources = append(resp.Resources, described)
	}
	return resp, nil
}

// maxParentBytes keeps a response within the 4 MiB that gRPC clients accept by default. The parents of one resource always fit.
const maxParentBytes = MaxDescribedResources * fsm.MaxParents * index.MaxURIBytes

func bytesOfParents(r *accessv1.Resource) (bytes int) {
	for _, parent := range r.ParentUris {
		bytes += len(parent)
	}
	for _, link := range r.LimitedLinks {
		bytes += proto.Size(link)
	}
	return bytes
}

func resourceMessage(v convert.View, uri string) *accessv1.Resource {
	plain, limited := v.LinkMessages(v.Project.LinksOf(uri))
	return &accessv1.Resource{
		ResourceUri: uri, DisplayName: v.Project.DisplayName(uri), Closed: v.Project.IsClosed(uri),
		ParentUris: convert.All(plain, (*permissionsv1.Link).GetParentUri), LimitedLinks: limited,
	}
}

// ListLinks returns a page of the stored links from a resource, or to it.
func (s *Service) ListLinks(ctx context.Context, req *accessv1.ListLinksRequest) (*accessv1.ListLinksResponse, error) {
	c, v := rpc.InProject(ctx)
	uri, err := index.ParseURI(req.ResourceUri)
	if err != nil {
		return nil, err
	}
	list := rpc.ListingOf(v, "links", fmt.Sprintf("%s\n%t %t", uri, req.Children, req.IncludeBelow))
	listed := v // the version that has the page, and so the names and expiries of its links
	links, next, token, err := rpc.VersionPage(ctx, s.versions, c, v, list, req, func(v convert.View) (rpc.Source[fsm.Link], error) {
		listed = v
		within, end := v.Project.LinksFrom, func(l fsm.Link) string { return l.Child }
		if req.Children {
			within, end = v.Project.LinksTo, func(l fsm.Link) string { return l.Parent }
		}
		return rpc.Source[fsm.Link]{
			After: func(place string) iter.Seq[fsm.Link] {
				after := convert.LinkAt(place)
				return func(yield func(fsm.Link) bool) { // the resource's own links come first
					within(uri, after)(func(l fsm.Link) bool { return (req.IncludeBelow || end(l) == uri) && yield(l) })
				}
			},
			Place: convert.LinkPlace,
			Weigh: convert.WeighLink,
		}, nil
	})
	listed.Project = listed.Project.WithBudget(nil) // the work of the page has ended
	plain, limited := listed.LinkMessages(links)
	return &accessv1.ListLinksResponse{Links: plain, LimitedLinks: limited, Pagination: next, Token: token}, err
}

// displayNameSteps is how far a search looks for display names, which have no index: through about two million.
const displayNameSteps = 4 * searchSteps

// findNamed returns readable resources whose display name matches. A text such as "Salaries@/ws/1" searches one subtree.
func (f *finder) findNamed(p *fsm.Project, within, text string) (found []*accessv1.Resource) {
	match, before := f.match, f.Used()
	if name, scope := index.SplitScopedName(text); scope != "" && index.Covers(within, scope) {
		within, match = scope, f.Search(name)
	} else if text[0] == '/' {
		return nil
	}
	parentBytes := 0
	for _, subtree := range f.Call.Caller.ReadableSubtrees(p, within) {
		for r := range p.NamedResources(subtree, "") {
			isFound := match(r.Name) && f.Call.Caller.ReadsGrantsOn(p, r.URI)
			if !f.mayGoOn(before, displayNameSteps) || isFound && (len(found) == MaxFound || parentBytes > maxParentBytes/4) {
				f.more = true
				return found
			}
			if isFound {
				found = append(found, resourceMessage(f.Call.View(p), r.URI))
				parentBytes += bytesOfParents(found[len(found)-1])
			}
		}
	}
	return found
}
