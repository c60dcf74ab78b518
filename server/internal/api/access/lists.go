package access

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
	"github.com/remit-io/remit/server/internal/convert"
	"github.com/remit-io/remit/server/internal/problem"
	"github.com/remit-io/remit/server/internal/rpc"
	"github.com/remit-io/remit/server/lookalike"
)

// A row is a grantee that a list looked at, with what it comes to.
type row struct {
	grantee     fsm.Grantee
	message     *accessv1.Holder
	stored      *fsm.Source  // in a list of stored grants
	by, actorBy []fsm.Source // what gives the access, including what the message omits
	requiredBy  []fsm.Source // what meets its requirements
	grantedOn   string       // where it would begin without requirements
	isNamed     bool         // whether it comes from namedHolders
	// position replaces the grantee in a list of restricted access. partial is a group that such a list cannot resolve.
	position, partial string
	// withClosed sets these.
	closed      []string // what the list leaves out since it has the row
	isTruncated bool     // whether there are more of them
	at          closedPlace
	resumes     *row // after which the next page goes on, if this page has come to one
}

// place and granteeAt encode where a page ended. The empty fields keep cursors valid on nodes of the previous release.
func (r *row) place() string {
	if r.position != "" {
		return r.position
	}
	g := r.grantee
	return strings.Join([]string{g.Grant.Pattern, g.Grant.Principal, g.Principal, g.Group, "", "", g.InheritedOn}, "\n")
}

func granteeAt(place string) fsm.Grantee {
	var parts [7]string
	copy(parts[:], strings.Split(place, "\n"))
	g := fsm.Grantee{Principal: parts[2], Grant: index.Grant{Principal: parts[1], Pattern: parts[0]}, InheritedOn: parts[6]}
	if parts[3] != "" {
		g.Membership = fsm.Membership{Member: parts[2], Group: parts[3]}
	}
	return g
}

// describe fills in the row for a holding.
func (r *row) describe(v convert.View, held fsm.Holding, wanted *fsm.Permission, omits func(fsm.Source) bool) {
	r.by, r.actorBy, r.requiredBy, r.grantedOn = held.By, held.ActorBy, held.RequiredBy, held.GrantedOn
	if omits != nil {
		held.By = slices.DeleteFunc(slices.Clone(held.By), omits)
		if held.Conditions != nil && slices.ContainsFunc(held.RequiredBy, omits) {
			held.Conditions = hiddenConditions
		}
	}
	r.message = &accessv1.Holder{ResourceUri: held.URI}
	r.message.PrincipalId, r.message.Everyone = convert.Named(held.Principal)
	r.message.Sources, r.message.MoreSources = v.SourceMessages(held.Principal, held.By, held.More, wanted)
	for _, source := range r.message.Sources {
		source.Permissions, source.Roles = withConditions(source.Permissions, held.Conditions), withConditions(source.Roles, held.Conditions)
	}
}

func (r *row) isListed() bool { return r.message != nil }

// ListHolders returns a page of those who have a permission on a resource, by the resource of the grant.
func (s *Service) ListHolders(ctx context.Context, req *accessv1.ListHoldersRequest) (*accessv1.ListHoldersResponse, error) {
	c, v := rpc.InProject(ctx)
	uri, err := index.ParseURI(req.ResourceUri)
	if err != nil {
		return nil, err
	}
	of := fsm.Subject{Principal: fsm.Everyone, WithoutGroups: !req.ExpandGroups, WithoutEveryone: true, Values: req.Values, OnConditions: req.IncludeConditional}
	if of.Actor, err = c.Actor(req.ActorId); err != nil {
		return nil, err
	}
	of.Parents, err = convert.RequestLinks(req.Parents, uri)
	if err := cmp.Or(err, of.Validate(), bothNeedOne(of, req.Permission+req.Role)); err != nil {
		return nil, err
	}
	about := fmt.Sprintf("%s\n%s\n%s\n%t %t", req.Permission, uri, req.Role, req.IncludeBelow, req.ExpandGroups)
	if req.Stored {
		if of.Actor != "" || len(of.Values) > 0 {
			return nil, problem.FieldsExclusive.With("stored", "an actor or values")
		}
		about += "\nstored"
	}
	if req.PrincipalPrefix != "" {
		about += "\nprefix " + req.PrincipalPrefix
	}
	list := rpc.ListingOf(v, "holders", about+rpc.ActorAndValues(of)).WithStopsNear(uri, req.IncludeBelow, fsm.Subject{Parents: of.Parents})
	var closed string
	redaction := c.Redaction(v.Project)
	holders, next, token, err := rpc.VersionPage(ctx, s.versions, c, v, list, req, func(v convert.View) (rpc.Source[*row], error) {
		if closed = v.Project.ClosedAbove(uri); req.ExpandGroups {
			v.Project = c.Confine(v.Project)
		}
		whole := v.Project
		v.Project = whole.WithRedaction(redaction)
		v.Project.Ancestors(uri, of.Parents) // so that every page has the flag
		inherited := fsm.Inheritance{URI: uri, Requested: of.Parents, Below: req.IncludeBelow}
		wanted, err := permissionOrAny(v, req.Permission)
		var role *fsm.Role
		if req.Role != "" && err == nil {
			role, err = v.FindRole(req.Role)
		}
		if req.Stored {
			stored := storedHolders{View: v, uri: uri, below: req.IncludeBelow, expand: req.ExpandGroups, permission: wanted, role: role, parents: of.Parents}
			return withClosed(v.Project, withPrefix(stored.source(), req), req), err
		}
		if role != nil && wanted == nil && v.Project.RoleHas(role, nil) {
			wanted = role.AsPermission() // which takes less work than to look at all grants
		}
		restricted := &fsm.HolderList{Subject: of, URI: uri, Wanted: wanted, Below: req.IncludeBelow, Expand: req.ExpandGroups}
		restricted.OmitsStopsBelow = req.OmitStopsBelow && !req.IncludeBelow
		if err == nil && (of.Actor != "" && req.IncludeBelow || v.Project.NeedsHolderList(restricted)) {
			v.Project = withVisibleMembers(c, v.Project)
			from := holderRows(v, restricted, redaction)
			if role != nil {
				from.Keep = grantedRole(role, uri, from.Keep)
			}
			return withClosed(v.Project, withPrefix(from, req), req), nil
		}
		named := &namedHolders{View: v, call: c, whole: whole, req: req, of: of, uri: uri, wanted: wanted, users: whole.NamedUsers(of.Values)}
		of, actorMay := of, func(string) bool { return true }
		if of.Actor != "" && err == nil { // the list is about one resource
			of.Actor, actorMay = "", named.actorTest()
		}
		if req.ExpandGroups {
			inherited.Expands = func(g index.Grant) bool { return v.Project.StoredGrant(g.Principal, g.Pattern, wanted).HoldsAnything() }
		}
		inherited.Heirs = fsm.Heirs(uri, of.Parents, wanted)
		from := holdersOf(v, of, uri, wanted, nil, func(g fsm.Grantee) (isAsked bool) {
			isExpanded := req.ExpandGroups && fsm.IsGroup(g.Principal) && hasMembers(v, g.Principal)
			return !g.Again && !isExpanded && (req.IncludeBelow || g.InheritedOn != "" || index.Covers(g.Grant.Pattern, uri)) && actorMay(g.Principal)
		}, func(after fsm.Grantee) iter.Seq[fsm.Grantee] {
			return rpc.Concat(v.Project.GranteesNear(uri, req.IncludeBelow, req.ExpandGroups, wanted, after), v.Project.InheritedGrantees(inherited, after))
		})
		if inherited.Heirs != nil {
			from.Survey = inherited.Heirs
		}
		if from = named.after(from); role != nil {
			from.Keep = grantedRole(role, uri, from.Keep)
		}
		if len(named.users) == 0 && !actorMay(fsm.Everyone) {
			from.After = func(string) iter.Seq[*row] { return slices.Values([]*row{}) }
		}
		return withClosed(v.Project, withPrefix(from, req), req), err
	})
	if err != nil {
		return nil, err
	}
	resp := &accessv1.ListHoldersResponse{Pagination: next, Token: token, ClosedResource: closed, ActorId: of.Actor, Stored: convert.OnlyTrue(req.Stored)}
	resp.PrincipalPrefix = echoed(req.PrincipalPrefix)
	resp.MoreClosedResources, resp.Redacted = moreClosed(holders), convert.OnlyTrue(redaction.Applied)
	if resp.TypeError = convert.TypeErrorMessage(v.Project.Schema(), v.Project.CheckTypes(&of, uri)); !req.Stored && v.Project.Schema() != nil {
		resp.Omitted = convert.Omitted(v.Project.Schema(), uri, &of, v.Project.TestedValues())
		resp.RowTypes = rowTypes(v.Project, uri, req)
	} else if wanted, ok := v.Project.Permission(req.Permission); ok && !req.Stored && req.IncludeBelow {
		resp.DependsOnParents = convert.OnlyTrue(v.Project.IsRequiring(wanted))
	}
	if resp.ClosedResources, err = closedIn(holders, req.AcceptClosedResources); err != nil {
		return nil, err
	}
	if err := addRestrictions(resp, holders, req.AcceptStops); err != nil {
		return nil, err
	}
	for _, h := range withMessages(holders) {
		if req.ExpandGroups && fsm.IsGroup(h.message.PrincipalId) {
			resp.UnresolvedGroups = append(resp.UnresolvedGroups, h.message.PrincipalId)
		}
		if hasPrefix(h.message, req.PrincipalPrefix) {
			resp.Holders = append(resp.Holders, h.message)
		}
	}
	resp.UnresolvedGroups = convert.SortedOnce(resp.UnresolvedGroups)
	return resp, nil
}

// bothNeedOne fails for a list of where two have any permission: it may not be the same one.
func bothNeedOne(who fsm.Subject, permission string) error {
	if who.Actor != "" && permission == "" {
		return problem.PermissionNotNamed.With()
	}
	return nil
}

// grantedRole keeps the grants of a role where they are on the resource of the row, and of each only that.
func grantedRole(role *fsm.Role, uri string, keep func(*row) bool) func(*row) bool {
	record := convert.RoleRecord(role)
	return func(r *row) bool {
		if !keep(r) {
			return false
		}
		r.message.Sources = slices.DeleteFunc(r.message.Sources, func(s *accessv1.Source) bool {
			s.Roles = slices.DeleteFunc(append(s.Roles, s.Permissions...), func(role *historyv1.NamedRecord) bool { return role.Id != record.Id })
			for _, role := range s.Roles {
				if role.Conditions == nil { // as for one that stands in for a permission
					role.Conditions = record.Conditions
				}
			}
			s.Permissions, s.IncludedRoles = nil, nil
			on := s.ResourceUri
			if len(s.Links) > 0 { // a hidden link is above the resource of the list
				on = cmp.Or(s.Links[0].ResourceUri, uri)
			}
			return len(s.Roles) == 0 || index.Narrow(on, uri) != cmp.Or(r.grantedOn, r.message.ResourceUri)
		})
		return len(r.message.Sources) > 0
	}
}

func hasMembers(v convert.View, group string) bool {
	for range v.Project.Members(group, "") {
		return true
	}
	return false
}

// ListResources returns a page of the resources on which a principal has a permission: first by its own grants, then by
// those of its groups, then through links.
func (s *Service) ListResources(ctx context.Context, req *accessv1.ListResourcesRequest) (*accessv1.ListResourcesResponse, error) {
	c, v := rpc.InProject(ctx)
	who, err := subjectOfRequest(v, c, req, req.Groups)
	below, uriErr := index.ParseURI(cmp.Or(req.Below, "/"))
	if err := cmp.Or(err, bothNeedOne(who, req.Permission), uriErr); err != nil {
		return nil, err
	}
	who.OnConditions = req.IncludeConditional
	if scope := v.Project.ScopeOfPrincipal(who.Principal); req.Below == "" && scope != "" {
		below = c.Subtree(v.Project, scope) // links can lead from the group's grants into other tenants
	}
	if req.Stored {
		return s.listStored(ctx, v, who.Principal, below, req)
	}
	list := rpc.ListingOf(v, "resources", rpc.DescribeSubject(who, req.Permission, below)).WithStopsNear(below, true, who)
	redaction := c.Redaction(v.Project)
	omits := func(by fsm.Source) bool { return !req.IncludeSources || redaction.Hides(by) }
	holders, next, token, err := rpc.VersionPage(ctx, s.versions, c, v, list, req, func(v convert.View) (rpc.Source[*row], error) {
		wanted, err := permissionOrAny(v, req.Permission)
		if who.Actor != "" || v.Project.IsRestricted(wanted) {
			access := v.Project.Intersection(who, below, wanted)
			access.Survey.IsReused = true
			return withClosed(access, intersectionRows(v, access, wanted, omits), req), err
		}
		descendants := &fsm.Descendants{Subject: who, URI: below, Wanted: wanted, IsReused: true}
		from := holdersOf(v, who, below, wanted, omits, func(fsm.Grantee) bool { return true }, func(after fsm.Grantee) iter.Seq[fsm.Grantee] {
			return descendants.Grantees(v.Project, after)
		})
		from.Survey = descendants
		return withClosed(v.Project, from, req), err
	})
	if err != nil {
		return nil, err
	}
	resp := &accessv1.ListResourcesResponse{Pagination: next, Token: token}
	resp.MoreClosedResources, resp.Redacted = moreClosed(holders), convert.OnlyTrue(redaction.Applied)
	if req.IncludeSources && req.GetPagination().GetCursor() == "" && v.Project.HasRequirements() {
		resp.DependsOnParents = convert.OnlyTrue(s.dependsOnParents(ctx, v, who, below, req.Permission))
	}
	if resp.ClosedResources, err = closedIn(holders, req.AcceptClosedResources); err != nil {
		return nil, err
	}
	if req.Permission != "" && !req.IncludeSources && !req.IncludeConditional { // otherwise it is a review, which must not hide unused grants
		s.recordRows(v, holders)
	}
	for _, h := range withMessages(holders) {
		resp.ResourceUris = append(resp.ResourceUris, h.message.ResourceUri)
		if req.IncludeSources {
			resp.Holders = append(resp.Holders, h.message)
		}
	}
	return resp, nil
}

// dependsOnParents reports whether a list of resources may lack access that a request's parents give to the subject, or to its actor. It
// has its own budget, so it never fails the list.
func (s *Service) dependsOnParents(ctx context.Context, v convert.View, who fsm.Subject, below, permission string) bool {
	c, _ := rpc.InProject(ctx)
	w := s.Work(ctx, c)
	defer w.Done()
	p := v.Project.WithBudget(w.Budget)
	wanted, _ := permissionOrAny(v, permission) // the list has found it
	own, actor := who.Apart()
	return p.DependsOnParents(own, below, wanted) || who.Actor != "" && p.DependsOnParents(actor, below, wanted)
}

// recordUse returns a function that keeps a grant from being listed as unused.
func (s *Service) recordUse(v convert.View) func(holder, uri string) {
	project, now := v.Project.ID, time.Now()
	return func(holder, uri string) { s.peers.Usage.Use(project, holder, uri, now) }
}

// recordRows records the use of the grants behind a list of resources.
func (s *Service) recordRows(v convert.View, rows []*row) {
	used := s.recordUse(v)
	for _, r := range rows {
		for _, sources := range [...][]fsm.Source{r.by, r.actorBy, r.requiredBy} {
			for i := range sources {
				sources[i].ReportUse(used)
			}
		}
	}
}

// ListHeldPermissions returns a page of the permissions that a principal has on a resource.
func (s *Service) ListHeldPermissions(ctx context.Context, req *accessv1.ListHeldPermissionsRequest) (*accessv1.ListHeldPermissionsResponse, error) {
	c, v := rpc.InProject(ctx)
	who, err := subjectOfRequest(v, c, req, req.Groups)
	uri, uriErr := index.ParseURI(req.ResourceUri)
	if err := cmp.Or(err, uriErr); err != nil {
		return nil, err
	}
	if err := s.TypeErrors.Note(v.Project, c.Name(), v.Project.CheckTypes(&who, uri)); err != nil {
		return nil, err
	}
	list := rpc.ListingOf(v, "held permissions", rpc.DescribeSubject(who, uri)).WithStopsNear(uri, false, who)
	permissions, next, token, err := rpc.VersionPage(ctx, s.versions, c, v, list, req, func(v convert.View) (rpc.Source[checkedPermission], error) {
		return rpc.Source[checkedPermission]{
			After: func(place string) iter.Seq[checkedPermission] {
				return checkAll(v.Project, who, uri, v.Project.Permissions(place), s.recordUse(v))
			},
			Place: func(p checkedPermission) string { return p.name },
			Keep:  func(p checkedPermission) bool { return p.isHeld },
			Weigh: func(p checkedPermission) int { return len(p.name) },
		}, nil
	})
	names := convert.All(permissions, func(p checkedPermission) string { return p.name })
	return &accessv1.ListHeldPermissionsResponse{Permissions: names, Pagination: next, Token: token}, err
}

// ListChildResources returns a page of the resources directly below another.
func (s *Service) ListChildResources(ctx context.Context, req *accessv1.ListChildResourcesRequest) (*accessv1.ListChildResourcesResponse, error) {
	c, v := rpc.InProject(ctx)
	uri, err := index.ParseURI(req.ResourceUri)
	if err != nil {
		return nil, err
	}
	list := rpc.ListingOf(v, "child resources", uri+"\n"+req.GetSearch())
	isAlikeOnly := req.LookAlikesOnly && req.GetSearch() != ""
	if isAlikeOnly {
		list.Call = "child resources that look alike"
	}
	uris, next, token, err := rpc.VersionPage(ctx, s.versions, c, v, list, req, func(v convert.View) (rpc.Source[string], error) {
		if isAlikeOnly {
			return childrenAlike(v.Project, uri, req.GetSearch()), nil
		}
		match := lookalike.Containing(req.GetSearch())
		return rpc.Names(func(place string) iter.Seq[string] { return v.Project.Children(uri, place) }, func(child string) bool {
			return match(child[strings.LastIndexByte(child, '/')+1:]) && v.Project.IsGranted(child)
		}), nil
	})
	return &accessv1.ListChildResourcesResponse{ResourceUris: uris, Pagination: next, Token: token}, err
}

func childrenAlike(p *fsm.Project, parent, segment string) rpc.Source[string] {
	return rpc.Names(func(after string) iter.Seq[string] {
		all := lookalike.Sorted(p.Resources).AlikeChildren(parent, segment, func(string) bool { return true }) // Resources is metered
		return slices.Values(slices.DeleteFunc(all, func(child string) bool { return child <= after }))
	}, p.IsGranted)
}

type checkedPermission struct {
	name   string
	isHeld bool
}

// checkedAtOnce is how many permissions one walk through the grants of a principal asks for.
const checkedAtOnce = 100

// checkAll yields each of some permissions, and whether the subject has it.
func checkAll(project *fsm.Project, who fsm.Subject, uri string, permissions iter.Seq[*fsm.Permission], used func(holder, uri string)) iter.Seq[checkedPermission] {
	return func(yield func(checkedPermission) bool) {
		var names []string
		checker := project.Checker()
		ask := func() bool {
			decision, err := checker.Check(who, []string{uri}, names, used)
			missing := map[string]bool{}
			for _, m := range decision.Missing {
				for _, name := range m.Permissions {
					missing[name] = true
				}
			}
			for _, name := range names {
				if !yield(checkedPermission{name, err == nil && !missing[name]}) {
					return false
				}
			}
			names = names[:0]
			return true
		}
		for p := range permissions {
			if names = append(names, p.Name); len(names) == checkedAtOnce && !ask() {
				return
			}
		}
		if len(names) > 0 {
			ask()
		}
	}
}

// permissionOrAny finds a permission by name. It returns nil for an empty name, which stands for any.
func permissionOrAny(v convert.View, name string) (*fsm.Permission, error) {
	if name == "" {
		return nil, nil
	}
	return v.FindPermission(name)
}

// holdersOf is the source of a list of what single grants come to, on a resource and below it. isAsked says whether a grantee may be in the
// list. omits, if set, drops sources but not their rows.
func holdersOf(
	v convert.View, of fsm.Subject, uri string, wanted *fsm.Permission, omits func(fsm.Source) bool,
	isAsked func(fsm.Grantee) bool, grantees func(after fsm.Grantee) iter.Seq[fsm.Grantee],
) rpc.Source[*row] {
	holdings := v.Project.Holdings(of, uri, wanted)
	return rpc.Source[*row]{
		After: func(place string) iter.Seq[*row] {
			return rpc.Map(grantees(granteeAt(place)), func(g fsm.Grantee) *row { return &row{grantee: g} })
		},
		Place: (*row).place,
		Keep: func(r *row) bool {
			if !isAsked(r.grantee) {
				return false
			}
			held, ok := holdings.OfGrantee(r.grantee)
			if ok {
				r.describe(v, held, wanted, omits)
			}
			return ok
		},
		Weigh: weighRow,
	}
}
