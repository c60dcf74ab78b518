package remit

import (
	"cmp"
	"context"
	"math"
	"time"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	paginationv1 "github.com/remit-io/remit/proto/pagination/v1"
)

// A Person is what is stored for a principal in a tenant.
type Person struct {
	Principal, DisplayName string
	// Access has its own roles and permissions, and then those of its groups.
	Access []PersonAccess
	Groups []string
	Stops  []ResourceStop
	// Suspended means that all its checks in the tenant are denied.
	Suspended bool
	// Truncated means that one of the lists was cut.
	Truncated bool
	// Mapped means that a mapping owns one of its grants or memberships.
	Mapped bool
}

// PersonAccess summarizes the grants of one role or permission.
type PersonAccess struct {
	Role, Permission string
	Group            string    // that has the grants; empty for the person's own
	Resource         string    // the shortest of those on which it is granted
	Resources        int       // how many there are
	Until            time.Time // of the grant on Resource; zero if it does not expire
}

// A PeopleQuery selects a page of a tenant's people.
type PeopleQuery struct {
	Search string // a part of an ID or a display name
	Limit  int    // up to 100, which is the default
	Cursor string // the NextCursor of the previous page
}

// A PeoplePage is a page of a tenant's people, sorted by principal.
type PeoplePage struct {
	People     []Person
	NextCursor string // empty on the last page
	// NamesHidden means that the key may not read display names.
	NamesHidden bool
	// These groups have access too, but the key may not see their members, or checks supply them.
	HiddenGroups, UnresolvedGroups []string
	Token                          string
}

// People returns a page of the principals that have a stored grant in a tenant, such as /ws/1, or are in a group that is scoped or has a grant
// there. It includes suspended members, so it is for display, not for decisions.
func (c *Client) People(ctx context.Context, tenant string, query PeopleQuery, options ...QuestionOption) (PeoplePage, error) {
	o := questionOptionsOf(options)
	request := &accessv1.ListPeopleRequest{
		ProjectName: c.project, ResourceUri: tenant, Search: query.Search, PrincipalPrefix: o.prefix,
		Pagination: &paginationv1.PaginationRequest{Limit: new(int32(min(max(cmp.Or(query.Limit, pageSize), -1), math.MaxInt32))), Cursor: &query.Cursor},
	}
	r, page := c.reading(o), &accessv1.ListPeopleResponse{}
	if err := r.read(ctx, accessv1.AccessService_ListPeople_FullMethodName, request, page); err != nil {
		return PeoplePage{}, err
	}
	if page.GetPrincipalPrefix() != o.prefix {
		return PeoplePage{}, olderNode()
	}
	return PeoplePage{
		People: mapSlice(page.People, personOf), NextCursor: page.Pagination.GetNextCursor(), NamesHidden: page.NamesHidden,
		HiddenGroups: page.HiddenGroups, UnresolvedGroups: page.UnresolvedGroups, Token: page.Token,
	}, nil
}

func personOf(m *accessv1.TenantPerson) Person {
	return Person{
		Principal: m.PrincipalId, DisplayName: m.DisplayName, Groups: m.Groups, Stops: mapSlice(m.Stops, resourceStopOf),
		Suspended: m.Suspended, Truncated: m.Truncated, Mapped: m.Mapped,
		Access: mapSlice(m.Access, func(a *accessv1.TenantAccess) PersonAccess {
			return PersonAccess{a.Role, a.Permission, a.Group, a.ResourceUri, int(a.Resources), timeOf(a.Until)}
		}),
	}
}
