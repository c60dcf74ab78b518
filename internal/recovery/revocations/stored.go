package revocations

import (
	"maps"
	"slices"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/internal/planner/stored"
	"github.com/remit-io/remit/internal/relay/owners"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	identityv1 "github.com/remit-io/remit/proto/identity/v1"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

const fullyConsistent = permissionsv1.Consistency_FULLY_CONSISTENT

func newest() *api.Listing {
	listing := api.All()
	listing.Consistency = fullyConsistent
	return listing
}

// readStored returns the project's records that have a cause.
func (p *projectPlan) readStored() (*stored.Project, error) {
	ctx, current := p.contextIn(p.organisation), stored.NewProject()
	usesScopes := false
	onPage := func(page *changesv1.ExportResponse) { usesScopes = page.GetUsesScopes() }
	keep := func(e *stored.Entry) bool {
		p.addRemovalOfExtent(e.Record, usesScopes)
		_, hasCause := p.causes[e.Record]
		return hasCause
	}
	_, err := current.Read(ctx, changesv1.NewChangesServiceClient(p.c.Node()), stored.Query{Keep: keep, OnPage: onPage, Request: &changesv1.ExportRequest{
		ProjectName: p.project, WithDefinitions: true, Live: true, Consistency: organisationv1.Consistency_FULLY_CONSISTENT,
	}})
	if err != nil {
		return nil, err
	}
	stopped, err := api.Collect(ctx, newest(), p.c.Access().ListStoppedPrincipals, &accessv1.ListStoppedPrincipalsRequest{ProjectName: p.project})
	if err != nil {
		return nil, err
	}
	current.Take(stored.In(stopped), keep)
	return current, nil
}

// separateMapped keeps a mapping's restrictions apart from an operator's. One that only a mapping has placed counts as missing, so that an
// operator's is placed beside it. It returns the owners of the other records.
func (p *projectPlan) separateMapped(current *stored.Project) (owners.Owners, error) {
	ctx := p.contextIn(p.organisation)
	placers, err := p.c.ReadPlacers(ctx, p.project, "")
	if err != nil && !api.IsDenied(err) { // without the mappings, each restriction counts as an operator's
		return owners.Owners{}, err
	}
	for r := range p.causes {
		if !r.Kind.IsRestriction() {
			continue
		}
		isMapped, err := placers.IsOnlyMapped(ctx, r.Principal, r.Resource, r.Name)
		if err != nil {
			return owners.Owners{}, err
		}
		if isMapped {
			delete(current.Records, r)
		}
	}
	return owners.Of(ctx, p.c, p.project, placers.MappingNames())
}

// lookUp caches a call. Its result is nil if there is no such record.
func lookUp[T any](p *projectPlan, cache map[string]*T, text string, get func() (*T, error)) *T {
	if _, isKnown := cache[text]; !isKnown && p.err == nil {
		var err error
		if cache[text], err = get(); status.Code(err) != codes.NotFound {
			p.err = err
		}
	}
	return cache[text]
}

func (p *projectPlan) getRole(idOrName string) *permissionsv1.GetRoleResponse {
	return lookUp(p, p.roles, idOrName, func() (*permissionsv1.GetRoleResponse, error) { return p.readRole(p.scope, idOrName) })
}

func (r *repair) readRole(in scope, idOrName string) (*permissionsv1.GetRoleResponse, error) {
	role, err := permissionsv1.NewPermissionsServiceClient(r.c.Node()).GetRole(r.contextIn(in.organisation), &permissionsv1.GetRoleRequest{
		ProjectName: in.project, Id: idOrName, Consistency: fullyConsistent,
	})
	if err == nil {
		role.Token = "" // so that two reads can be compared
	}
	return role, err
}

func (p *projectPlan) getPermission(idOrName string) *permissionsv1.GetPermissionResponse {
	return lookUp(p, p.permissions, idOrName, func() (*permissionsv1.GetPermissionResponse, error) {
		return permissionsv1.NewPermissionsServiceClient(p.c.Node()).GetPermission(p.contextIn(p.organisation), &permissionsv1.GetPermissionRequest{
			ProjectName: p.project, Name: idOrName, Consistency: fullyConsistent,
		})
	})
}

// compareKeys adds the invalidations of keys, which the planner has no records for.
func (p *projectPlan) compareKeys(subjects []subject) error {
	if len(subjects) == 0 {
		return nil
	}
	found, err := api.Collect(p.contextIn(p.organisation), newest(), organisationv1.NewOrganisationServiceClient(p.c.Node()).ListAPIKeys,
		&organisationv1.ListAPIKeysRequest{OrganisationId: p.organisation, ProjectName: p.project})
	for _, key := range found.GetApiKeys() {
		s := subject{aspect: apiKey, part: key.Id}
		d, isDecided := p.decisions[s]
		if problem := p.recent.problemOf(key.Id); isDecided && d.until <= p.now && problem != "" {
			p.add(d, "revert the changes of key "+cli.Name(key.Name), problem)
		}
		if !isDecided || key.Invalidated || planner.ExpiryOf(key.Until) <= d.until {
			continue
		}
		r := p.add(d, p.describe(s), "")
		p.Notes = slices.Compact(append(p.Notes, "the listed keys could read and remove access since the recovery: see remit history --by"))
		r.changes = []*changesv1.Change{{Change: &changesv1.Change_InvalidateKey{InvalidateKey: &organisationv1.InvalidateAPIKeyRequest{
			OrganisationId: p.organisation, Id: key.Id,
		}}}}
		if d.until > p.now {
			r.Description, r.changes[0].Until = r.Description+" at "+d.until.String(), new(d.until.String())
		} else if key.Id == p.me.ApiKey.GetId() {
			r.Problem = "this is your key: run the command with another, such as one from remit recover key"
		}
	}
	return err
}

// stopProviderUsers stops deactivated and deleted users who are active again in every project, because only their provider can change them.
func (r *repair) stopProviderUsers(organisation string) error {
	ctx := r.contextIn(organisation)
	stops := map[subject]decision{}
	for s, d := range r.loss.decisions[scope{organisation, api.AdminProject}] {
		if s.aspect != providerUser || d.until != 0 {
			continue
		}
		name := r.loss.names[s.part]
		provider, _, _ := strings.Cut(name, "/")
		found, err := identityv1.NewIdentityServiceClient(r.c.Node()).ListEntries(ctx, &identityv1.ListEntriesRequest{
			Provider: provider, Kind: identityv1.EntryKind_USER, Id: &s.part, Count: 1, Consistency: fullyConsistent,
		})
		if api.IsDenied(err) {
			found = &identityv1.ListEntriesResponse{Entries: []*identityv1.Entry{{PrincipalId: name}}}
		} else if err != nil && status.Code(err) != codes.NotFound {
			return err
		}
		for _, user := range found.GetEntries() { // under its name here, since a rename can have been lost too
			if !user.Deactivated {
				stops[subject{Record: planner.Record{Kind: planner.Stopped, Principal: user.PrincipalId}}] = d
			}
		}
	}
	if len(stops) == 0 {
		return nil
	}
	found, err := api.Collect(ctx, newest(), organisationv1.NewOrganisationServiceClient(r.c.Node()).GetProjectsForOrganisation,
		&organisationv1.GetProjectsForOrganisationRequest{OrganisationId: organisation})
	for _, project := range append(cli.Names(found.GetProjects()), api.AdminProject) {
		maps.Copy(r.loss.in(scope{organisation, project}), stops)
	}
	const note = "users whom an identity provider had deactivated or deleted get stops instead: lift those once it has caught up"
	r.Notes = slices.Compact(append(r.Notes, note))
	return err
}
