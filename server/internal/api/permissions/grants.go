package permissions

import (
	"cmp"
	"context"
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/server/internal/convert"
	"github.com/remit-io/remit/server/internal/problem"
	"github.com/remit-io/remit/server/internal/rpc"
)

// GrantUserPermissionsAndRolesOnResource adds to what a principal holds on a
// resource and below it.
func (s *Service) GrantUserPermissionsAndRolesOnResource(ctx context.Context, req *permissionsv1.GrantUserPermissionsAndRolesOnResourceRequest) (*permissionsv1.GrantUserPermissionsAndRolesOnResourceResponse, error) {
	c, v := rpc.InProject(ctx)
	permissions, roles, err := v.IDs(req.Permissions, req.Roles)
	if err = cmp.Or(asInvalid(c, err), requireGroup(c, v, req.UserId)); err != nil {
		return nil, err
	}
	result, token, err := s.Write(ctx, c, &fsm.PutGrant{
		Scope: v.Scope(), Principal: req.UserId, URI: req.ResourceUri, Permissions: permissions, Roles: roles,
	})
	if err != nil {
		return nil, err
	}
	if len(result.Changes) > 0 {
		s.usage.Grant(c.Caller.Organisation.ID, time.Now())
	}
	return &permissionsv1.GrantUserPermissionsAndRolesOnResourceResponse{
		Changed: c.Changed(v.Project.Name, req.ResourceUri, result.Changes), Token: token,
	}, nil
}

// RevokeUserPermissionsAndRolesOnResource takes away what was granted on exactly
// this resource. What was not granted is no error.
func (s *Service) RevokeUserPermissionsAndRolesOnResource(ctx context.Context, req *permissionsv1.RevokeUserPermissionsAndRolesOnResourceRequest) (*permissionsv1.RevokeUserPermissionsAndRolesOnResourceResponse, error) {
	c, v := rpc.InProject(ctx)
	permissions, roles, err := v.IDs(withoutUnknown(c, v, req))
	if err != nil {
		return nil, err
	}
	if c.FromPermio() && len(permissions)+len(roles) == 0 {
		return s.revokeNothing(c, req)
	}
	result, token, err := s.Write(ctx, c, &fsm.Revoke{
		Scope: v.Scope(), Principal: req.UserId, URI: req.ResourceUri, Permissions: permissions, Roles: roles,
	})
	if err != nil {
		return nil, err
	}
	if len(result.Changes) > 0 {
		s.usage.Revoke(c.Caller.Organisation.ID, time.Now())
	}
	return &permissionsv1.RevokeUserPermissionsAndRolesOnResourceResponse{
		Changed: c.Changed(v.Project.Name, req.ResourceUri, result.Changes), Token: token,
	}, nil
}

// GetUserPermissionsAndRolesOnResource returns what was granted on exactly this
// resource and, if asked, what comes from above.
func (s *Service) GetUserPermissionsAndRolesOnResource(ctx context.Context, req *permissionsv1.GetUserPermissionsAndRolesOnResourceRequest) (*permissionsv1.GetUserPermissionsAndRolesOnResourceResponse, error) {
	c, v, w := rpc.Reading(ctx)
	uri, err := parseGrant(req.UserId, req.ResourceUri)
	if err != nil {
		return nil, err
	}
	resp := &permissionsv1.GetUserPermissionsAndRolesOnResourceResponse{
		ProjectName: v.Project.Name, ResourceUri: c.ShowPattern(req.ResourceUri), Token: s.TokenOf(v.State),
	}
	resp.UserId, _ = convert.Named(req.UserId)
	here := v.Project.Grant(req.UserId, uri)
	resp.Permissions = convert.All(here.Permissions, convert.PermissionName)
	resp.Roles = convert.All(here.Roles, func(r *fsm.Role) string { return r.ID.String() })
	resp.Until = v.Expiries(here)
	if req.IncludeLookAlikes {
		resp.LookAlikes = convert.All(rpc.LookAlikes(v, w, c, uri), c.ShowPattern)
	}
	if !req.IncludeInherited {
		return resp, w.Err()
	}
	weight := 0
	inherited := &inheritance{View: v, principal: req.UserId, uri: uri, ancestors: map[*fsm.Permission][]string{}}
	for a := range v.Project.WithRedaction(c.Redaction(v.Project)).Reaching(req.UserId, uri) {
		if a.URI == uri {
			continue
		}
		if weight += (located{a, v}).weigh(); a.URI == "" || weight > convert.MaxPageBytes {
			return nil, problem.InheritedTooLarge.With(fsm.InWords(req.UserId), uri)
		}
		if err := w.Err(); err != nil { // then the weight is too low
			return nil, err
		}
		permissions, roles := inherited.messages(a)
		for _, p := range permissions {
			resp.InheritedPermissions = append(resp.InheritedPermissions, &permissionsv1.InheritedPermission{Permission: p, InheritedFrom: c.ShowPattern(a.URI)})
		}
		for _, r := range roles {
			resp.InheritedRoles = append(resp.InheritedRoles, &permissionsv1.InheritedRole{Role: r, InheritedFrom: c.ShowPattern(a.URI)})
		}
	}
	return resp, w.Err()
}

// parseGrant validates the principal and the resource that a request names, and returns the resource in its canonical form.
func parseGrant(principal, pattern string) (uri string, err error) {
	uri, err = index.ParsePattern(pattern)
	return uri, cmp.Or((&fsm.Subject{Principal: principal}).Validate(), err)
}

// ListPrincipals returns a page of those who have a grant, by id.
func (s *Service) ListPrincipals(ctx context.Context, req *permissionsv1.ListPrincipalsRequest) (*permissionsv1.ListPrincipalsResponse, error) {
	_, v, w := rpc.Reading(ctx)
	match := w.Search(req.GetSearch())
	principals := rpc.Names(v.Project.AllPrincipals, func(name string) bool { return name != fsm.Everyone && match(name) && v.Project.HoldsAnything(name) })
	taken, next, err := rpc.Page(w, rpc.ListingOf(v, "principals", req.GetSearch()), req.Pagination, principals)
	return &permissionsv1.ListPrincipalsResponse{Principals: taken, Pagination: next, Token: s.TokenOf(v.State)}, err
}

// GetAllAssignmentsForPrincipal returns a page of what a principal was granted,
// by URI, in one project or, without its name, in each that the key may see.
func (s *Service) GetAllAssignmentsForPrincipal(ctx context.Context, req *permissionsv1.GetAllAssignmentsForPrincipalRequest) (*permissionsv1.GetAllAssignmentsForPrincipalResponse, error) {
	c := rpc.CallOf(ctx)
	below, err := parseGrant(req.PrincipalId, cmp.Or(req.Below, "/"))
	if err != nil {
		return nil, err
	}
	w := s.Work(ctx, c)
	defer w.Done()
	about := req.PrincipalId
	if req.Below != "" {
		about += below
	}
	list := rpc.Listing{Call: "assignments of all projects", Organisation: c.Caller.Organisation.ID, About: about}
	behind := func(place string) iter.Seq[located] { return grantsIn(c, w, req.PrincipalId, below, place) }
	if req.ProjectName != "" {
		v, err := c.Project(req.ProjectName)
		if err != nil {
			return nil, err
		}
		list = rpc.ListingOf(v, "assignments", about)
		behind = func(place string) iter.Seq[located] { return locate(v, w, req.PrincipalId, below, place) }
	}
	taken, next, err := rpc.Page(w, list, req.Pagination, rpc.Source[located]{
		After: behind,
		Place: func(l located) string { return l.in.Project.Name + "\n" + l.URI },
		Keep:  func(l located) bool { return l.HoldsAnything() && index.ReachesBelow(l.URI, below) },
		Weigh: located.weigh,
	})
	if err != nil {
		return nil, err
	}
	if len(taken) == 1 && taken[0].weigh() > convert.MaxPageBytes {
		return nil, problem.ResponseTooLarge.With(fsm.InWords(req.PrincipalId), taken[0].URI)
	}
	if err := w.Err(); err != nil { // then the weight is too low
		return nil, err
	}
	resp := &permissionsv1.GetAllAssignmentsForPrincipalResponse{Pagination: next, Token: s.TokenOf(c.State)}
	for _, a := range taken {
		resp.Assignments = append(resp.Assignments, &permissionsv1.Assignment{
			ResourceUri: c.ShowPattern(a.URI), Permissions: a.in.GrantedPermissions(a.Grant), Roles: a.in.GrantedRoles(a.Grant), ProjectName: a.in.Project.Name,
		})
	}
	return resp, w.Err()
}

// patternsOf returns the field of a request that holds the resource of a grant.
func patternsOf(request any) []*string {
	switch r := request.(type) {
	case *permissionsv1.GrantUserPermissionsAndRolesOnResourceRequest:
		return []*string{&r.ResourceUri}
	case *permissionsv1.RevokeUserPermissionsAndRolesOnResourceRequest:
		return []*string{&r.ResourceUri}
	case *permissionsv1.GetUserPermissionsAndRolesOnResourceRequest:
		return []*string{&r.ResourceUri}
	}
	return []*string{&request.(*permissionsv1.GetAllAssignmentsForPrincipalRequest).Below}
}

// located is a grant in its project.
type located struct {
	fsm.Grant
	in convert.View
}

func (l located) weigh() int {
	return convert.WeighPermissions(l.Permissions) + l.in.WeighRoles(l.Roles)
}

// locate yields a principal's grants in the project that may reach below a URI,
// from after a place: the project's name and the URI, a line each.
func locate(v convert.View, w *rpc.Work, principal, below, behind string) iter.Seq[located] {
	_, uri, _ := strings.Cut(behind, "\n")
	v.Project = v.Project.WithBudget(w.Budget)
	return rpc.Map(v.Project.AllGrants(principal, below, uri), func(g fsm.Grant) located { return located{g, v} })
}

// grantsIn yields a principal's grants project by project, from after a
// place. An empty one begins each project, so that a page can end between two
// where the principal holds nothing.
func grantsIn(c *rpc.Call, w *rpc.Work, principal, below, behind string) iter.Seq[located] {
	name, _, _ := strings.Cut(behind, "\n")
	later := rpc.FlatMap(c.Caller.Organisation.Projects(name), func(p *fsm.Project) iter.Seq[located] {
		return rpc.Concat(slices.Values([]located{{in: c.View(p)}}), locate(c.View(p), w, principal, below, ""))
	})
	if p, ok := c.Caller.Organisation.Project(name); ok {
		return rpc.Concat(locate(c.View(p), w, principal, below, behind), later)
	}
	return later
}
