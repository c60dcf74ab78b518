package remit

import (
	"context"
	"fmt"
	"slices"
	"time"

	"google.golang.org/grpc/codes"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

// ExpandGroups makes [Client.Who] list the members of a group instead of the group, and [Client.Members]
// include the members of nested groups.
func ExpandGroups() QuestionOption { return func(o *questionOptions) { o.expandGroups = true } }

// IncludeConditional makes [Client.Who] also list access that depends on conditions. The roles of its sources
// have the conditions.
func IncludeConditional() QuestionOption { return func(o *questionOptions) { o.conditional = true } }

// SharedWithActor limits [Client.Who] to the access that an actor also has. Other reads take [Subject.Actor].
func SharedWithActor(actor string) QuestionOption {
	return func(o *questionOptions) { o.actor = actor }
}

// PrincipalPrefix limits [Client.Who] and [Client.People] to principals whose ID starts with a prefix, such as "user:".
// Who still lists grants to everyone.
func PrincipalPrefix(prefix string) QuestionOption {
	return func(o *questionOptions) { o.prefix = prefix }
}

// AcceptStops lets [Client.Who] list a group, or everyone, although some members are stopped. You must then apply
// [Holder.Exceptions]. Without it, such a list fails with [StoppedResources].
func AcceptStops() QuestionOption { return func(o *questionOptions) { o.acceptStops = true } }

// AcceptIncomplete lets [Client.Who] return a list with [Holders.PartialGroups]. Without it, such a list fails with
// [ListIncomplete].
func AcceptIncomplete() QuestionOption { return func(o *questionOptions) { o.acceptIncomplete = true } }

// A Source is a grant that provides access, and the way by which it does.
type Source struct {
	Resource           string // of the grant, which may have wildcards
	Permissions, Roles []Granted
	Everyone           bool // it is a grant to everyone
	// Groups is the chain from the principal's own group to the one that has the grant.
	Groups []string
	// IncludedRoles is the chain through which the first role has the permission.
	IncludedRoles []string
	// Links is the chain through which the resource inherits the grant. MoreLinks means that it is truncated.
	Links     []Link
	MoreLinks bool
	Until     time.Time // when the grant, or a membership or link on the way, expires, or zero
	// LimitedChain is the chain of up to 100 links, if one of them has limits or expires. Links is then truncated before that one.
	LimitedChain []StoredLink
}

// Granted is a permission or role in a grant.
type Granted struct {
	Name       string
	Until      time.Time // zero for no expiry
	Conditions []string  // of a role
}

func grantedOf(m *historyv1.NamedRecord) Granted {
	return Granted{m.Name, timeOf(m.Until), m.Conditions}
}

func namesOf(records []*historyv1.NamedRecord) []string {
	return mapSlice(records, (*historyv1.NamedRecord).GetName)
}

func linkOf(m *permissionsv1.Link) Link { return Link{m.ResourceUri, m.ParentUri} }

func sourceOf(m *accessv1.Source) Source {
	links, limited := chainOf(m.Links)
	return Source{
		Resource: m.ResourceUri, Permissions: mapSlice(m.Permissions, grantedOf), Roles: mapSlice(m.Roles, grantedOf), Everyone: m.Everyone,
		Groups: m.Groups, IncludedRoles: namesOf(m.IncludedRoles), Until: timeOf(m.Until),
		Links: links, MoreLinks: m.GetMoreLinks() || limited != nil, LimitedChain: limited,
	}
}

// A Holder has access to a resource.
type Holder struct {
	Principal   string // empty for everyone
	Everyone    bool
	Sources     []Source
	MoreSources bool // Sources is truncated
	// Exceptions, with [AcceptStops], are the members of a group or of everyone that lack this access.
	Exceptions     []string
	MoreExceptions bool // Exceptions is truncated
}

func holderOf(m *accessv1.Holder) Holder {
	var exceptions []string
	for _, e := range m.Exceptions {
		if e.ResourceUri == m.ResourceUri { // those below it do not matter
			exceptions = append(exceptions, e.PrincipalId)
		}
	}
	return Holder{m.PrincipalId, m.Everyone, mapSlice(m.Sources, sourceOf), m.MoreSources, exceptions, m.GetMoreExceptions()}
}

// Holders is the result of [Client.Who].
type Holders struct {
	Listing[Holder]
	// ClosedResource is the nearest closed resource at or above the requested one, if any.
	ClosedResource string
	// UnresolvedGroups, with [ExpandGroups], have access but no members in remit.
	UnresolvedGroups []string
	// Incomplete, with [AcceptIncomplete], means that others may have access through PartialGroups. Those have only
	// some of the permission and its requirements, and their members cannot be listed.
	Incomplete    bool
	PartialGroups []string
	// Omitted is set if others may have access through parents or values that the request did not send.
	Omitted *Omitted
	// TypeError is set if the request does not fit the project's resource types. If they are enforced, a check fails.
	TypeError *TypeError
}

// Who returns who has a permission on a resource now, and why. An empty permission matches any. To revoke or
// copy access, read [Client.ResourceGrants] instead.
func (c *Client) Who(ctx context.Context, resource, permission string, options ...QuestionOption) (Holders, error) {
	o := questionOptionsOf(options)
	request := &accessv1.ListHoldersRequest{
		ProjectName: c.project, ResourceUri: resource, Permission: permission, Values: o.values, Parents: linkMessages(o.parents),
		ExpandGroups: o.expandGroups, IncludeConditional: o.conditional, ActorId: o.actor, AcceptStops: true, OmitStopsBelow: true,
		PrincipalPrefix: o.prefix,
	}
	pages, err := c.holderPages(ctx, request, o)
	if err != nil {
		return Holders{}, err
	}
	holders := Holders{Listing: listingOf(pages, (*accessv1.ListHoldersResponse).GetHolders, holderOf), ClosedResource: pages[0].ClosedResource}
	holders.Omitted, holders.TypeError = omittedOf(pages[0].Omitted), typeErrorOf(pages[0].TypeError)
	var unresolved, partial []string
	for _, p := range pages {
		if o.actor != "" && p.ActorId == "" { // the list is not limited to the actor's access
			return Holders{}, olderNode()
		}
		if p.GetPrincipalPrefix() != o.prefix {
			return Holders{}, olderNode()
		}
		unresolved, partial = append(unresolved, p.UnresolvedGroups...), append(partial, p.PartialGroups...)
		holders.Incomplete = holders.Incomplete || p.GetIncomplete()
	}
	slices.Sort(unresolved)
	slices.Sort(partial)
	holders.UnresolvedGroups, holders.PartialGroups = slices.Compact(unresolved), slices.Compact(partial)
	if !o.acceptStops && slices.ContainsFunc(holders.Items, func(h Holder) bool { return len(h.Exceptions) > 0 || h.MoreExceptions }) {
		return Holders{}, &Error{Code: codes.FailedPrecondition, Reason: StoppedResources, Message: fmt.Sprintf(
			"a group or everyone has access to %q, but some members are stopped: pass AcceptStops, and read the Exceptions of each holder", resource)}
	}
	if holders.Incomplete && !o.acceptIncomplete {
		return Holders{}, &Error{Code: codes.FailedPrecondition, Reason: ListIncomplete, Message: fmt.Sprintf(
			"others may have access to %q through groups whose members cannot be listed: pass AcceptIncomplete, and read PartialGroups", resource)}
	}
	return holders, nil
}

func (c *Client) holderPages(ctx context.Context, request *accessv1.ListHoldersRequest, o *questionOptions) ([]*accessv1.ListHoldersResponse, *Error) {
	// The list is about one resource, so the closed resources below it do not matter.
	request.AcceptClosedResources, request.MaxClosedResources = true, 1
	return readPages[accessv1.ListHoldersResponse](ctx, c.reading(o),
		accessv1.AccessService_ListHolders_FullMethodName, request, snapshotPageSize)
}

// HeldPermissions returns the permissions that a subject has on a resource, sorted by name.
func (c *Client) HeldPermissions(ctx context.Context, who Subject, resource string, options ...QuestionOption) (Listing[string], error) {
	o := questionOptionsOf(options)
	request := &accessv1.ListHeldPermissionsRequest{
		ProjectName: c.project, ResourceUri: resource, Groups: who.Groups, Values: o.values, Parents: linkMessages(o.parents),
	}
	request.PrincipalId, request.Everyone, request.Acting = who.fields()
	pages, err := readPages[accessv1.ListHeldPermissionsResponse](ctx, c.reading(o),
		accessv1.AccessService_ListHeldPermissions_FullMethodName, request, pageSize)
	return listingOf(pages, (*accessv1.ListHeldPermissionsResponse).GetPermissions, func(name string) string { return name }), asError(err)
}
