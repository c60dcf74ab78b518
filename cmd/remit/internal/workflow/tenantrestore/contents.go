package tenantrestore

import (
	"maps"
	"slices"

	"github.com/remit-io/remit/cmd/remit/internal/client/api"
	"github.com/remit-io/remit/cmd/remit/internal/planner"
	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
	"github.com/remit-io/remit/proto/reason"
	"github.com/remit-io/remit/server/rows"
)

// A tenant is a canonical path without wildcards, other than the root.
type tenant string

// has reports whether a resource or a pattern is on or below the tenant's path.
func (t tenant) has(resource string) bool { return api.IsBelow(resource, string(t)) }

// hasScopeOf reports whether the name of a role or group ends in a scope within the tenant.
func (t tenant) hasScopeOf(name string) bool {
	_, scope := index.SplitScopedName(name)
	return t.has(scope)
}

// contents are the records that a tenant owns at one revision.
type contents struct {
	planner.State
	tenant tenant
	// restrictions apply to the tenant from outside. Its stopped principals include the deactivated ones.
	restrictions                 changesv1.Restrictions
	reserved                     map[string]bool // permissions that are granted directly
	principals                   map[string]bool // those with a grant or a membership
	usesScopes, usesRequirements bool
	token                        string
}

func newContents(t tenant) *contents {
	return &contents{State: planner.NewState(), tenant: t, reserved: map[string]bool{}, principals: map[string]bool{}}
}

// ownsRole reports whether a role is the tenant's own, and not shared.
func (c *contents) ownsRole(name string) bool { return c.usesScopes && c.tenant.hasScopeOf(name) }

// ownsGroup is ownsRole for a principal.
func (c *contents) ownsGroup(principal string) bool {
	return fsm.IsGroup(principal) && c.ownsRole(principal)
}

// sorted returns the records in a fixed order.
func (c *contents) sorted() []planner.Record {
	return slices.SortedFunc(maps.Keys(c.Records), planner.Record.Compare)
}

// add takes the tenant's records from a page of an export, which also has the shared ones that they refer to.
func (c *contents) add(page *changesv1.ExportResponse) {
	c.usesScopes, c.usesRequirements, c.token = page.GetUsesScopes(), page.GetUsesRequirements(), page.Token
	defined := page.GetDefinitions()
	for _, d := range defined.GetScopedRoles() {
		if role := d.Role; c.tenant.has(d.Scope) {
			c.Put(planner.Record{Kind: planner.Role, Name: role.Name}, &planner.Definition{
				Permissions: planner.SetOf(role.Permissions), Includes: planner.SetOf(role.GetIncludedRoles().GetRoles()),
				Conditions: planner.SetOf(d.Conditions), WrittenConditions: d.Conditions, Description: role.Description,
			})
		}
	}
	for _, d := range defined.GetScopedGroups() {
		if c.tenant.has(d.Scope) {
			c.Put(planner.Record{Kind: planner.Group, Name: d.Group.Name}, &planner.Definition{Description: d.Group.Description})
		}
	}
	for _, uri := range defined.GetClosedResources() {
		c.Put(planner.Record{Kind: planner.Closed, Resource: uri}, nil)
	}
	for _, link := range defined.GetLinks() {
		c.Put(planner.Record{Kind: planner.Link, Resource: link.ResourceUri, Name: link.ParentUri}, nil)
	}
	for _, named := range defined.GetDisplayNames() {
		c.Names[named.ResourceUri] = planner.Label{Text: named.DisplayName}
	}
	for _, row := range page.Rows {
		if row.Group == "" || c.ownsGroup(row.Group) {
			for r := range planner.RecordsOf(row) {
				c.Add(r, planner.Value{Until: planner.ExpiryOf(row.Until)})
				if r.Kind != planner.StoppedOn {
					c.principals[r.Principal] = true
				}
			}
		}
	}
	for _, name := range page.ReservedPermissions {
		c.reserved[name] = true
	}
	all, more := &c.restrictions, page.GetRestrictions()
	all.ClosedResources = append(all.ClosedResources, more.GetClosedResources()...)
	all.StoppedPrincipals = append(append(all.StoppedPrincipals, more.GetStoppedPrincipals()...), more.GetDeactivatedPrincipals()...)
	all.StopsAbove = append(all.StopsAbove, more.GetStopsAbove()...)
}

// contentsIn reads a tenant from a project of a backup.
func contentsIn(p *fsm.Project, t tenant) *contents {
	page := &changesv1.ExportResponse{Definitions: &changesv1.Definitions{}, Restrictions: &changesv1.Restrictions{}, UsesScopes: new(p.UsesScopes())}
	selection := &rows.Selection{NeededOnly: true}
	for e := range selection.WithRestrictions(selection.WithDefinitions, true)(p, string(t), "") {
		e.Restriction.AddTo(page.Restrictions)
		e.AddTo(page.Definitions)
		e.AddOmittedTo(page)
		page.Rows = append(page.Rows, e.Rows...)
	}
	c := newContents(t)
	c.add(page)
	return c
}

// readContents reads the tenant from the cluster.
func (r *restore) readContents() (*contents, error) {
	const pageRows, maxRestarts = 1000, 3
	request := &changesv1.ExportRequest{
		ProjectName: r.c.Project, ResourceUri: string(r.tenant), WithDefinitions: true, NeededOnly: true, AcceptRestrictions: true, WithRules: true,
		Consistency: organisationv1.Consistency_FULLY_CONSISTENT, Pagination: api.Page(pageRows),
	}
	for c, restarts := newContents(r.tenant), 0; ; {
		page, err := r.changes.Export(r.cmd.Context(), request)
		if reason.ListExpired.Is(err) && restarts < maxRestarts {
			c, request.Pagination.Cursor, restarts = newContents(r.tenant), nil, restarts+1
			continue
		}
		if err != nil {
			return nil, api.ExplainLook(err, "a restore exports the tenant to compare it with the source")
		}
		if page.Definitions == nil {
			return nil, errTooOld
		}
		c.add(page)
		if request.Pagination.Cursor = api.Given(page.GetPagination().GetNextCursor()); request.Pagination.Cursor == nil {
			return c, nil
		}
	}
}

// readInboundLinks returns the links by which resources of other tenants inherit from this one.
func (r *restore) readInboundLinks() (all []planner.Record, err error) {
	listing := api.All()
	listing.Consistency = fullyConsistent
	found, err := api.Collect(r.cmd.Context(), listing, r.c.Access().ListLinks, &accessv1.ListLinksRequest{
		ProjectName: r.c.Project, ResourceUri: string(r.tenant), Children: true, IncludeBelow: true,
	})
	for _, link := range found.GetLinks() {
		if !r.tenant.has(link.ResourceUri) {
			all = append(all, planner.Record{Kind: planner.Link, Resource: link.ResourceUri, Name: link.ParentUri})
		}
	}
	slices.SortFunc(all, planner.Record.Compare)
	return all, err
}
