package tenantrestore

import (
	"maps"
	"slices"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/internal/planner/stored"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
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
	*stored.Project // the stopped principals of its restrictions include the deactivated ones
	tenant          tenant
	principals      map[string]bool // those with a grant or a membership
}

// keeps selects the tenant's records from an export, which also has the shared ones that they refer to.
func (t tenant) keeps(e *stored.Entry) bool {
	switch e.Kind {
	case planner.Role, planner.Group:
		return !e.Definition.IsUnscoped && t.hasScopeOf(e.Name)
	case planner.Membership:
		return t.hasScopeOf(e.Name)
	case planner.Permission, planner.Requirement, planner.Reserved, planner.PrincipalName:
		return false
	}
	return true
}

func newContents(t tenant, read *stored.Project) *contents {
	c := &contents{Project: read, tenant: t, principals: map[string]bool{}}
	for r := range c.Records {
		if r.Kind == planner.Membership && !c.ownsGroup(r.Name) { // without scopes, a name is plain text
			delete(c.Records, r)
		} else if r.Kind == planner.Membership || r.Kind == planner.Grant {
			c.principals[r.Principal] = true
		}
	}
	c.Restrictions.StoppedPrincipals = append(c.Restrictions.StoppedPrincipals, c.Restrictions.DeactivatedPrincipals...)
	return c
}

// ownsRole reports whether a role is the tenant's own, and not shared.
func (c *contents) ownsRole(name string) bool { return c.UsesScopes && c.tenant.hasScopeOf(name) }

// ownsGroup is ownsRole for a principal.
func (c *contents) ownsGroup(principal string) bool {
	return fsm.IsGroup(principal) && c.ownsRole(principal)
}

// sorted returns the records in a fixed order.
func (c *contents) sorted() []planner.Record { return sorted(c.State) }

func sorted(s planner.State) []planner.Record {
	return slices.SortedFunc(maps.Keys(s.Records), planner.Record.Compare)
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
	read := stored.NewProject()
	read.TakePage(page, t.keeps)
	return newContents(t, read)
}

// readContents reads the tenant from the cluster.
func (r *restore) readContents() (*contents, error) {
	read := stored.NewProject()
	_, err := read.Read(r.cmd.Context(), r.changes, stored.Query{
		Request: &changesv1.ExportRequest{
			ProjectName: r.c.Project, ResourceUri: string(r.tenant), WithDefinitions: true, NeededOnly: true, AcceptRestrictions: true,
			Consistency: organisationv1.Consistency_FULLY_CONSISTENT,
		},
		Keep: r.tenant.keeps,
	})
	if err != nil {
		return nil, api.ExplainLook(err, "a restore exports the tenant to compare it with the source")
	}
	return newContents(r.tenant, read), nil
}

// readInboundLinks returns the links by which resources of other tenants inherit from this one.
func (r *restore) readInboundLinks() (all []planner.Record, err error) {
	listing := api.All()
	listing.Consistency = fullyConsistent
	found, err := api.Collect(r.cmd.Context(), listing, r.c.Access().ListLinks, &accessv1.ListLinksRequest{
		ProjectName: r.c.Project, ResourceUri: string(r.tenant), Children: true, IncludeBelow: true,
	})
	for _, link := range stored.In(found) {
		if !r.tenant.has(link.Resource) {
			all = append(all, link.Record)
		}
	}
	slices.SortFunc(all, planner.Record.Compare)
	return all, err
}
