package remit

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

// LinkLimits restrict what a stored link passes on. Build them with [HoldersOf] or [UpTo]. The zero value has none.
//
// An empty name fails the write with INVALID_LINK, so that a missing value never creates a link without limits.
type LinkLimits struct{ holdersOf, upTo limit }

// A limit tells an empty name from an omitted one.
type limit struct {
	name  string
	isSet bool
}

// HoldersOf limits a link to the principals who have a permission, the pass, on the link's resource. They must have
// it by path, and without conditions.
func HoldersOf(permission string) LinkLimits { return LinkLimits{holdersOf: limit{permission, true}} }

// UpTo makes a link pass on only the unconditional permissions of a role.
func UpTo(role string) LinkLimits { return LinkLimits{}.AndUpTo(role) }

// AndUpTo returns a copy that has the limit of [UpTo].
func (l LinkLimits) AndUpTo(role string) LinkLimits {
	l.upTo = limit{role, true}
	return l
}

func (l LinkLimits) isZero() bool { return l == LinkLimits{} }

func (l LinkLimits) validate() *Error {
	switch {
	case l.holdersOf.isBlank():
		return invalidArgument("INVALID_LINK", "the permission of HoldersOf is empty: pass one, or omit the limit")
	case l.upTo.isBlank():
		return invalidArgument("INVALID_LINK", "the role of UpTo is empty: pass one, or omit the limit")
	}
	return nil
}

func (l limit) isBlank() bool { return l.isSet && strings.TrimSpace(l.name) == "" }

// field keeps an empty name, so that a node rejects it if it is sent without validation.
func (l limit) field() *string {
	if !l.isSet {
		return nil
	}
	return &l.name
}

// PutLink is [LinkResource] for a link that can have limits and expire. The limits are part of a link's identity, so
// it keeps any other links to that parent. To change a limit, set Previous.
type PutLink struct {
	Resource, Parent string
	Limits           LinkLimits
	// Until is the expiry time, or zero for no expiry. If the link exists, the later expiry wins.
	Until time.Time
	// Previous, if set, is replaced in the same write. The new link keeps its expiry, unless Until is set. If it does
	// not exist, the change fails with LINK_NOT_FOUND.
	Previous *PreviousLink
}

// A PreviousLink identifies one of a resource's links.
type PreviousLink struct {
	Parent string
	Limits LinkLimits
}

// DeleteLink removes the link that has exactly these limits, if it exists. [UnlinkResource] removes all links to a parent.
type DeleteLink struct {
	Resource, Parent string
	Limits           LinkLimits
	// At, if set, schedules the removal. It never extends the link's expiry.
	At time.Time
}

func (c PutLink) validate() *Error {
	if c.Previous == nil {
		return c.Limits.validate()
	}
	return cmp.Or(c.Limits.validate(), c.Previous.Limits.validate())
}

func (c PutLink) message() *changesv1.Change {
	if c.Limits.isZero() && c.Until.IsZero() && c.Previous == nil { // this works at any feature level
		return LinkResource{Resource: c.Resource, Parent: c.Parent}.message()
	}
	request := &changesv1.PutLinkRequest{
		ResourceUri: c.Resource, ParentUri: c.Parent, HoldersOf: c.Limits.holdersOf.field(), UpTo: c.Limits.upTo.field(),
	}
	if p := c.Previous; p != nil {
		request.Previous = &changesv1.PreviousLink{ParentUri: p.Parent, HoldersOf: p.Limits.holdersOf.field(), UpTo: p.Limits.upTo.field()}
	}
	return &changesv1.Change{Until: until(c.Until), Change: &changesv1.Change_PutLink{PutLink: request}}
}

func (c DeleteLink) validate() *Error { return c.Limits.validate() }

func (c DeleteLink) message() *changesv1.Change {
	if c.Limits.isZero() && c.At.IsZero() { // this works at any feature level
		m := UnlinkResource{Resource: c.Resource, Parent: c.Parent}.message()
		m.GetUnlinkResource().KeepLimited = new(true)
		return m
	}
	request := &changesv1.DeleteLinkRequest{
		ResourceUri: c.Resource, ParentUri: c.Parent, HoldersOf: c.Limits.holdersOf.field(), UpTo: c.Limits.upTo.field(),
	}
	return &changesv1.Change{Until: until(c.At), Change: &changesv1.Change_DeleteLink{DeleteLink: request}}
}

// PutLink stores or replaces one link, and returns the revision token.
func (c *Client) PutLink(ctx context.Context, link PutLink, options ...WriteOption) (token string, err error) {
	return c.Apply(ctx, []Change{link}, options...)
}

// DeleteLink removes one link and returns the revision token.
func (c *Client) DeleteLink(ctx context.Context, link DeleteLink, options ...WriteOption) (token string, err error) {
	return c.Apply(ctx, []Change{link}, options...)
}

// A StoredLink is a link with its limits and expiry. Unlike a [Link], it cannot be sent with a check, where it would lose them.
type StoredLink struct {
	Resource, Parent string
	HoldersOf        string    // the pass, or empty
	UpTo             string    // the role, or empty
	Until            time.Time // zero for no expiry
}

// Limits returns the limits as a change takes them.
func (l StoredLink) Limits() LinkLimits {
	return LinkLimits{holdersOf: limit{l.HoldersOf, l.HoldersOf != ""}, upTo: limit{l.UpTo, l.UpTo != ""}}
}

func storedLinkOf(m *permissionsv1.Link) StoredLink {
	return StoredLink{
		Resource: m.GetResourceUri(), Parent: m.GetParentUri(), HoldersOf: m.GetHoldersOf(), UpTo: m.GetUpTo(), Until: timeOf(m.GetUntil()),
	}
}

// chainOf returns the links before the first one that has limits or expires. If there is one, it also returns the whole chain.
func chainOf(links []*permissionsv1.Link) (plain []Link, limited []StoredLink) {
	first := slices.IndexFunc(links, func(m *permissionsv1.Link) bool { return m.HoldersOf != nil || m.UpTo != nil || m.Until != nil })
	if first < 0 {
		return mapSlice(links, linkOf), nil
	}
	return mapSlice(links[:first], linkOf), mapSlice(links, storedLinkOf)
}

// LinksFrom returns all stored links from exactly this resource, sorted by parent and limits.
func (c *Client) LinksFrom(ctx context.Context, resource string, options ...QuestionOption) (Listing[StoredLink], error) {
	return c.storedLinks(ctx, &accessv1.ListLinksRequest{ProjectName: c.project, ResourceUri: resource}, options)
}

// LinksTo returns all stored links to exactly this parent, sorted by resource and limits.
func (c *Client) LinksTo(ctx context.Context, parent string, options ...QuestionOption) (Listing[StoredLink], error) {
	return c.storedLinks(ctx, &accessv1.ListLinksRequest{ProjectName: c.project, ResourceUri: parent, Children: true}, options)
}

func (c *Client) storedLinks(ctx context.Context, list *accessv1.ListLinksRequest, options []QuestionOption) (Listing[StoredLink], error) {
	pages, err := readPages[accessv1.ListLinksResponse](ctx, c.reading(questionOptionsOf(options)),
		accessv1.AccessService_ListLinks_FullMethodName, list, pageSize)
	if err != nil {
		return Listing[StoredLink]{}, err
	}
	allLinks := func(page *accessv1.ListLinksResponse) []*permissionsv1.Link {
		return slices.Concat(page.Links, page.LimitedLinks)
	}
	links := listingOf(pages, allLinks, storedLinkOf)
	slices.SortFunc(links.Items, func(a, b StoredLink) int {
		return cmp.Or(
			cmp.Compare(a.Resource, b.Resource), cmp.Compare(a.Parent, b.Parent),
			cmp.Compare(a.HoldersOf, b.HoldersOf), cmp.Compare(a.UpTo, b.UpTo),
		)
	})
	return links, nil
}
