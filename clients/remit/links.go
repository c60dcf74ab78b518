package remit

import (
	"context"
	"slices"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

// A Link makes a resource inherit from a parent, for one request. [LinkResource] stores one.
//
// Take parents from your database row, never from the URL or the request body: a user who can choose the
// parent can access any resource.
type Link struct {
	Resource string // if empty, the resource that is checked
	Parent   string
}

// Parents supplies parents of every resource that is checked, such as a document's folder. See [Link].
func Parents(parents ...string) QuestionOption {
	return func(o *questionOptions) {
		for _, parent := range parents {
			o.parents = append(o.parents, Link{Parent: parent})
		}
	}
}

// Links supplies links in addition to the stored ones and to [Parents]. For [Client.Where], each needs a
// Resource. [Client.Filter] sends all of them with each batch, so if thousands of resources each have their
// own parent, use [Client.CheckMany].
func Links(links ...Link) QuestionOption {
	return func(o *questionOptions) { o.parents = append(o.parents, links...) }
}

func linkMessages(links []Link) (all []*permissionsv1.Link) {
	for _, link := range links {
		all = append(all, &permissionsv1.Link{ResourceUri: link.Resource, ParentUri: link.Parent})
	}
	return all
}

// Link stores one link, or moves a resource to another parent, and returns the revision token.
func (c *Client) Link(ctx context.Context, link LinkResource, options ...WriteOption) (token string, err error) {
	return c.Apply(ctx, []Change{link}, options...)
}

// Unlink removes all links from a resource to a parent, and returns the revision token.
func (c *Client) Unlink(ctx context.Context, link UnlinkResource, options ...WriteOption) (token string, err error) {
	return c.Apply(ctx, []Change{link}, options...)
}

// SetDisplayName sets the name by which people find a resource, or removes it if the name is empty.
func (c *Client) SetDisplayName(ctx context.Context, resource, name string, options ...WriteOption) (token string, err error) {
	return c.Apply(ctx, []Change{SetDisplayName{resource, name}}, options...)
}

// A ResourceDescription is what remit stores about a resource besides its grants.
type ResourceDescription struct {
	Resource    string
	DisplayName string
	Parents     []string // to which it has a permanent link without limits, sorted
	Closed      bool     // if so, its links have no effect
	// LimitedLinks are its links that have limits or expire, sorted by parent.
	LimitedLinks []StoredLink
}

// DescribeResources describes any number of resources, in order. It omits those whose grants the API key
// cannot read.
func (c *Client) DescribeResources(ctx context.Context, resources []string, options ...QuestionOption) ([]ResourceDescription, error) {
	const batchSize = 100
	r, all := c.reading(questionOptionsOf(options)), []ResourceDescription{}
	for batch := range slices.Chunk(resources, batchSize) {
		request, answer := &accessv1.DescribeResourcesRequest{ProjectName: c.project, ResourceUris: batch}, new(accessv1.DescribeResourcesResponse)
		if err := r.ask(ctx, accessv1.AccessService_DescribeResources_FullMethodName, request, &request.Consistency, &request.Token, answer); err != nil {
			return nil, err
		}
		for _, m := range answer.Resources {
			all = append(all, ResourceDescription{m.ResourceUri, m.DisplayName, m.ParentUris, m.Closed, mapSlice(m.LimitedLinks, storedLinkOf)})
		}
	}
	return all, nil
}

// LinkedChildren returns the resources that have a permanent link without limits to exactly this parent, sorted.
// [Client.LinksTo] also returns the other links.
func (c *Client) LinkedChildren(ctx context.Context, parent string, options ...QuestionOption) ([]string, error) {
	request := &accessv1.ListLinksRequest{ProjectName: c.project, ResourceUri: parent, Children: true}
	pages, err := readPages[accessv1.ListLinksResponse](ctx, c.reading(questionOptionsOf(options)),
		accessv1.AccessService_ListLinks_FullMethodName, request, pageSize)
	if err != nil {
		return nil, err
	}
	return append([]string{}, listingOf(pages, (*accessv1.ListLinksResponse).GetLinks, (*permissionsv1.Link).GetResourceUri).Items...), nil
}
