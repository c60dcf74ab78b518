package reconcile

import (
	"context"
	"maps"
	"math"
	"slices"

	"github.com/remit-io/remit/cmd/remit/api"
	"github.com/remit-io/remit/fsm"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
	paginationv1 "github.com/remit-io/remit/proto/pagination/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

// stored is remit's side. It has only the kinds with a query.
type stored struct {
	*Comparison
	side
	ignored map[string]bool // what else remit stores there
}

func (s *stored) notCompared() []string { return slices.Sorted(maps.Keys(s.ignored)) }

func (d *Desired) stored(ctx context.Context) (*stored, error) {
	s := &stored{d.Comparison, newSide(), map[string]bool{}}
	// The rows that follow the definitions would include the members of every group with a grant, so they come from a second export.
	for _, withDefinitions := range []bool{true, false} {
		if err := s.export(ctx, withDefinitions); err != nil {
			return nil, err
		}
	}
	if d.On != "/" {
		return s, nil
	}
	return s, s.readStops(ctx, d.records)
}

func (s *stored) export(ctx context.Context, withDefinitions bool) error {
	req := &changesv1.ExportRequest{
		ProjectName: s.Remit.Project, ResourceUri: s.On, Consistency: organisationv1.Consistency_FULLY_CONSISTENT,
		NeededOnly: true, WithDefinitions: withDefinitions,
	}
	var pages []*changesv1.ExportResponse
	paging := api.Paging{Limit: math.MaxInt32}
	_, err := paging.EachKept(func() { pages = nil }, func(page *paginationv1.PaginationRequest) (int, *paginationv1.PaginationResponse, error) {
		req.Pagination = page
		resp, err := changesv1.NewChangesServiceClient(s.Remit.Node()).Export(ctx, req)
		if pages = append(pages, resp); withDefinitions && len(resp.GetRows()) > 0 {
			resp.Rows, resp.Pagination = nil, nil
		}
		return 0, resp.GetPagination(), err
	})
	for i := 0; i < len(pages) && err == nil; i++ {
		err, pages[i] = s.addPage(ctx, pages[i]), nil
	}
	return err
}

// compares reports whether a record that remit stores is part of the comparison.
func (s *stored) compares(ctx context.Context, r Record) (bool, error) {
	isCovered, err := s.covers(ctx, r)
	if isCovered && s.Queries[r.Kind] == "" {
		s.ignored[r.Kind.Plural()] = true
		return false, err
	}
	return isCovered, err
}

func (s *stored) addPage(ctx context.Context, page *changesv1.ExportResponse) error {
	found := s.exported(page)
	for r, until := range found.records {
		switch ok, err := s.compares(ctx, r); {
		case err != nil:
			return err
		case !ok:
		case r.Kind == Role:
			s.roles[r.Role] = found.roles[r.Role]
		case r.Kind == DisplayName:
			s.names[r.Resource] = found.names[r.Resource]
		default:
			s.records.add(r, until)
		}
	}
	return nil
}

// exported returns the content of a page. Its records also list the roles and display names.
func (s *stored) exported(page *changesv1.ExportResponse) side {
	found, definitions := newSide(), page.GetDefinitions()
	add := func(r Record) { found.records.add(r, never) }
	for _, role := range definitions.GetScopedRoles() {
		add(Record{Kind: Role, Role: role.Role.Name})
		found.roles[role.Role.Name] = &Definition{
			setOf(role.Role.Permissions), setOf(role.Role.IncludedRoles.GetRoles()), setOf(role.Conditions), role.Role.Description,
		}
	}
	for _, group := range definitions.GetScopedGroups() {
		add(Record{Kind: Group, Group: group.Group.Name})
	}
	for _, group := range definitions.GetGroups() {
		if s.On == "/" { // whatever its name looks like, it has no scope
			add(Record{Kind: Group, Group: group.Name})
		}
	}
	for _, uri := range definitions.GetClosedResources() {
		add(Record{Kind: Closed, Resource: uri})
	}
	for _, link := range definitions.GetLinks() {
		add(Record{Kind: Link, Resource: link.ResourceUri, Parent: link.ParentUri})
	}
	for _, named := range definitions.GetDisplayNames() {
		add(Record{Kind: DisplayName, Resource: named.ResourceUri})
		found.names[named.ResourceUri] = named.DisplayName
	}
	for _, row := range page.GetRows() {
		found.records.addExported(row)
	}
	return found
}

func (all records) addExported(row *changesv1.Row) {
	until := never
	if row.Until != nil {
		until = expiryAt(row.Until.AsTime())
	}
	if row.Group != "" {
		all.add(Record{Kind: Membership, Group: row.Group, Principal: row.PrincipalId}, until)
	}
	for _, name := range row.Roles {
		all.add(Record{Kind: Grant, Principal: row.PrincipalId, Everyone: row.Everyone, Resource: row.ResourceUri, Role: name}, until)
	}
	for _, name := range row.Permissions {
		all.add(Record{Kind: Grant, Principal: row.PrincipalId, Everyone: row.Everyone, Resource: row.ResourceUri, Permission: name}, until)
	}
}

// readStops hides the stops that must not be lifted: operators stop API keys and an identity provider's users in an emergency, without
// telling the application. A provider's deactivation is a separate record, which neither this list nor a start affects.
func (s *stored) readStops(ctx context.Context, desired records) error {
	list, err := api.Collect(ctx, api.All(), accessv1.NewAccessServiceClient(s.Remit.Node()).ListStoppedPrincipals,
		&accessv1.ListStoppedPrincipalsRequest{ProjectName: s.Remit.Project, Consistency: permissionsv1.Consistency_FULLY_CONSISTENT})
	if err != nil {
		return err
	}
	for _, principal := range list.PrincipalIds {
		r := Record{Kind: Stopped, Principal: principal}
		switch provider, err := s.Remit.ProviderOf(ctx, principal); {
		case err != nil:
			return err
		case s.Queries[Stopped] == "":
			s.ignored[Stopped.Plural()] = true
		case desired[r] == 0 && (provider != "" || fsm.IsKeyPrincipal(principal)):
			s.ignored["stops of API keys and identity providers' users"] = true
		default:
			s.records.add(r, never)
		}
	}
	return nil
}
