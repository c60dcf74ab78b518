package reconcile

import (
	"context"
	"math"
	"slices"

	"github.com/remit-io/remit/cmd/remit/internal/cli"
	"github.com/remit-io/remit/cmd/remit/internal/client/api"
	"github.com/remit-io/remit/cmd/remit/internal/planner"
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
	planner.State
	ignored map[string]bool // what else remit stores there
	// mentioned and stopColumns are those of the desired side.
	mentioned        map[string]bool
	stopColumns      planner.StopColumns
	usesRequirements bool
	types            *enforcedTypes
}

func (d *Desired) stored(ctx context.Context) (*stored, error) {
	types, err := d.enforcedTypes(ctx)
	if err != nil {
		return nil, err
	}
	s := &stored{
		Comparison: d.Comparison, State: planner.NewState(), ignored: map[string]bool{}, mentioned: d.mentioned, stopColumns: d.stopColumns, types: types,
	}
	// The rows that follow the definitions would include the members of every group with a grant, so they come from a second export.
	for _, withDefinitions := range []bool{true, false} {
		if err := s.export(ctx, withDefinitions); err != nil {
			return nil, err
		}
	}
	if d.On != "/" {
		return s, nil
	}
	return s, s.readStops(ctx, d.State)
}

func (s *stored) export(ctx context.Context, withDefinitions bool) error {
	req := &changesv1.ExportRequest{
		ProjectName: s.Remit.Project, ResourceUri: s.On, Consistency: organisationv1.Consistency_FULLY_CONSISTENT,
		NeededOnly: true, WithDefinitions: withDefinitions, WithRules: true,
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

// addPage adds the records of a page that are part of the comparison.
func (s *stored) addPage(ctx context.Context, page *changesv1.ExportResponse) (err error) {
	compares := func(r planner.Record) (isCovered bool) {
		if err == nil {
			isCovered, err = s.covers(ctx, r)
		}
		if isCovered && s.Queries[r.Kind] == "" {
			s.ignored[Plural(r.Kind)] = true
			return false
		}
		return isCovered
	}
	put := func(r planner.Record, d *planner.Definition) {
		if compares(r) {
			s.Put(r, d)
		}
	}
	definitions := page.GetDefinitions()
	for _, role := range definitions.GetScopedRoles() {
		put(planner.Record{Kind: planner.Role, Name: role.Role.Name}, &planner.Definition{
			Permissions: planner.SetOf(role.Role.Permissions), Includes: planner.SetOf(role.Role.IncludedRoles.GetRoles()),
			Conditions: planner.SetOf(role.Conditions), Description: role.Role.Description,
		})
	}
	for _, group := range definitions.GetScopedGroups() {
		put(planner.Record{Kind: planner.Group, Name: group.Group.Name}, nil)
	}
	for _, group := range definitions.GetGroups() {
		if s.On == "/" { // whatever its name looks like, it has no scope
			put(planner.Record{Kind: planner.Group, Name: group.Name}, nil)
		}
	}
	for _, uri := range definitions.GetClosedResources() {
		put(planner.Record{Kind: planner.Closed, Resource: uri}, nil)
	}
	for _, link := range definitions.GetLinks() {
		s.types.noteUse(link.ResourceUri)
		s.types.noteUse(link.ParentUri)
		put(planner.Record{Kind: planner.Link, Resource: link.ResourceUri, Name: link.ParentUri}, nil)
	}
	for _, named := range definitions.GetDisplayNames() {
		if compares(planner.Record{Kind: planner.DisplayName, Resource: named.ResourceUri}) {
			s.Names[named.ResourceUri] = planner.Label{Text: named.DisplayName}
		}
	}
	for _, named := range definitions.GetPrincipalNames() {
		if compares(planner.NameOf(named.PrincipalId)) {
			s.PrincipalNames[named.PrincipalId] = planner.Label{Text: named.DisplayName}
		}
	}
	for _, row := range page.GetRows() {
		s.types.noteUse(row.ResourceUri)
		for r := range planner.RecordsOf(row) {
			switch {
			case !compares(r):
			case s.stopColumns.Lacks(r) != "":
				s.ignored["stops that need the column "+s.stopColumns.Lacks(r)+" in --resource-stops"] = true
			case r.IsDirectGrant() && !s.mentioned[r.Name] && slices.Contains(page.ReservedPermissions, r.Name):
				s.ignored["grants of the reserved permission "+cli.Name(r.Name)+" (see --reserved)"] = true
			default:
				s.Add(r, planner.Value{Until: planner.ExpiryOf(row.Until)})
			}
		}
	}
	s.usesRequirements = page.GetUsesRequirements()
	return err
}

// readStops hides the stops that must not be lifted: operators stop API keys and an identity provider's users in an emergency, without
// telling the application. A provider's deactivation is a separate record, which neither this list nor a start affects.
func (s *stored) readStops(ctx context.Context, desired planner.State) error {
	list, err := api.Collect(ctx, api.All(), accessv1.NewAccessServiceClient(s.Remit.Node()).ListStoppedPrincipals,
		&accessv1.ListStoppedPrincipalsRequest{ProjectName: s.Remit.Project, Consistency: permissionsv1.Consistency_FULLY_CONSISTENT})
	if err != nil {
		return err
	}
	for _, principal := range list.PrincipalIds {
		r := planner.Record{Kind: planner.Stopped, Principal: principal}
		switch provider, err := s.Remit.ProviderOf(ctx, principal); {
		case err != nil:
			return err
		case s.Queries[planner.Stopped] == "":
			s.ignored[Plural(planner.Stopped)] = true
		case !desired.Has(r) && (provider != "" || fsm.IsKeyPrincipal(principal)):
			s.ignored["stops of API keys and identity providers' users"] = true
		default:
			s.Put(r, nil)
		}
	}
	return nil
}
