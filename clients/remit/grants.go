package remit

import (
	"context"

	"github.com/remit-io/remit/index"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

// A StoredGrant is everything granted to one principal on one resource, whether or not it allows anything now.
type StoredGrant struct {
	Principal          string // empty for everyone
	Everyone           bool
	Resource           string
	Permissions, Roles []Granted
	Links              []Link // with [Inherited], the chain through which it is inherited
	// LimitedChain is as in [Source].
	LimitedChain []StoredLink
}

// Inherited makes [Client.ResourceGrants] include the grants that apply through ancestors, wildcards and links.
func Inherited() QuestionOption { return func(o *questionOptions) { o.inherited = true } }

// ResourceGrants returns the grants on exactly one resource, which cannot have wildcards. See also [Inherited].
func (c *Client) ResourceGrants(ctx context.Context, resource string, options ...QuestionOption) (Listing[StoredGrant], error) {
	o := questionOptionsOf(options)
	request := &accessv1.ListHoldersRequest{ProjectName: c.project, ResourceUri: resource, Stored: true, Parents: linkMessages(o.parents)}
	pages, err := c.holderPages(ctx, request, o)
	if err != nil {
		return Listing[StoredGrant]{}, err
	}
	canonical, _ := index.ParseURI(resource) // the node has validated it
	list := Listing[StoredGrant]{Token: pages[0].Token}
	for _, p := range pages {
		if !p.GetStored() { // the list has effective access, which can omit grants
			return Listing[StoredGrant]{}, olderNode()
		}
		list.Redacted = list.Redacted || o.inherited && p.GetRedacted()
		for _, holder := range p.Holders {
			for _, s := range mapSlice(holder.Sources, sourceOf) {
				if o.inherited || s.Resource == canonical {
					grant := StoredGrant{holder.PrincipalId, holder.Everyone, s.Resource, s.Permissions, s.Roles, s.Links, s.LimitedChain}
					list.Items = append(list.Items, grant)
				}
			}
		}
	}
	return list, nil
}

// PrincipalGrants returns the direct grants to a principal or to everyone, sorted by resource. The subject's
// groups and actor do not matter. Use [Below] to select a tenant.
func (c *Client) PrincipalGrants(ctx context.Context, who Subject, options ...QuestionOption) (Listing[StoredGrant], error) {
	o := questionOptionsOf(options)
	request := &permissionsv1.GetAllAssignmentsForPrincipalRequest{ProjectName: c.project, PrincipalId: who.Principal, Everyone: who.Everyone, Below: o.below}
	pages, err := readPages[permissionsv1.GetAllAssignmentsForPrincipalResponse](ctx, c.reading(o),
		permissionsv1.PermissionsService_GetAllAssignmentsForPrincipal_FullMethodName, request, pageSize)
	return listingOf(pages, (*permissionsv1.GetAllAssignmentsForPrincipalResponse).GetAssignments, func(m *permissionsv1.Assignment) StoredGrant {
		return StoredGrant{
			Principal: who.Principal, Everyone: who.Everyone, Resource: m.ResourceUri,
			Permissions: mapSlice(m.Permissions, func(p *permissionsv1.Permission) Granted { return Granted{p.Name, timeOf(p.Until), nil} }),
			Roles:       mapSlice(m.Roles, func(r *permissionsv1.Role) Granted { return Granted{r.Name, timeOf(r.Until), r.Conditions} }),
		}
	}), asError(err)
}
