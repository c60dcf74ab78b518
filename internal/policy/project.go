package policy

import (
	"cmp"
	"context"
	"math"
	"slices"

	"google.golang.org/grpc"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/client/catalogue"
	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/internal/planner/stored"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
	paginationv1 "github.com/remit-io/remit/proto/pagination/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

// A project is what a node says that a project has, as far as a file is about it. It can have more permissions, roles and groups.
type project struct {
	// token is of the first answer. What changed after it may or may not be here, so changes are made only if nothing has that
	// they are about.
	token       string
	permissions map[string]*permissionsv1.Permission
	roles       map[string]*permissionsv1.Role
	groups      map[string]*accessv1.Group
	// State has the memberships that were read, and the grants, closed resources, links and display names that the file owns.
	stored.Project
	// mayHaveLinks is whether an export of grants said that it omits links or display names.
	mayHaveLinks bool
	// strays has the members and all grants of each stray group, also those that the file does not own. See file.strayGroups.
	strays map[string]*stored.Project
	// stopped has the permissions that --prune cannot delete, each with the resource of a stop that names it.
	stopped map[string]string
	// passes are likewise those that a link needs.
	passes map[string]planner.Record
	types  typeState
	mapped mappedRecords
	// deployed are the deployments whose records the file must leave alone.
	deployed Deployments
}

// A looker asks a node for a project.
type looker struct {
	ctx         context.Context
	permissions permissionsv1.PermissionsServiceClient
	access      accessv1.AccessServiceClient
	changes     changesv1.ChangesServiceClient
	name        string // of the project
	names       *catalogue.Catalogue
	*project
}

func newLooker(ctx context.Context, node grpc.ClientConnInterface, name string) looker {
	names := catalogue.New(ctx, node, name)
	permissions, access := permissionsv1.NewPermissionsServiceClient(node), accessv1.NewAccessServiceClient(node)
	return looker{ctx, permissions, access, changesv1.NewChangesServiceClient(node), name, names, &project{
		permissions: names.Permissions.Known, roles: names.Roles.Known, groups: names.Groups.Known,
		Project: *stored.NewProject(), strays: map[string]*stored.Project{}, stopped: map[string]string{},
	}}
}

// look reads what a file is about. With prune, that is all that it owns.
func (l looker) look(f *file, prune bool) error {
	owned := f.spans()
	withGrants, withClosed, withLinks, withStops := owned, owned, owned, owned
	if !prune {
		withGrants, withLinks = spansWith(f.granted(), owned), spansWith(f.described(), owned)
		withClosed, withStops = spansWith(slices.Concat(f.closed, f.described()), owned), spansWith(f.stopped(), owned)
	}
	steps := []func() error{func() error { return l.lookAtDefinitions(f, prune) }}
	listing := slices.DeleteFunc(slices.Clone(f.groups), func(g group) bool { return !g.hasMembers })
	members, below := func() error { return l.lookAtMembers(textsOf(listing)) }, func() error { return l.lookBelow(f, withGrants) }
	switch isLarge := prune || len(f.principals()) > few; {
	case slices.Contains(f.ownsResources, "/") && (isLarge || len(f.groups) > few):
		steps = append(steps, func() error {
			_, err := l.readRows(f, span{top: "/"}, math.MaxInt, true)
			return err
		})
	case isLarge:
		steps = append(steps, members, below)
	default:
		steps = append(steps, members, func() error { return l.lookAtPrincipals(f, withGrants) })
	}
	if f.hasClosed {
		steps = append(steps, func() error { return l.lookAtClosed(f, withClosed) })
	}
	if f.hasStops {
		steps = append(steps, func() error { return l.lookAtStops(f, withStops) })
	}
	if prune && f.ownsPermissions {
		steps = append(steps, func() error { return l.lookAtStopped(f) })
	}
	if f.hasLinks || f.hasDisplayNames {
		steps = append(steps, func() error { return l.lookAtLinks(f, withLinks) })
	}
	if f.hasPrincipalNames {
		steps = append(steps, func() error { return l.lookAtPrincipalNames(f, prune) })
	}
	if prune {
		steps = append(steps, func() error { return l.lookAtStrays(f) })
	}
	steps = append(steps, func() error { return l.lookAtOmitted(f, prune) })
	for _, step := range steps {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

// lookAtMembers reads the members of those of some groups that exist.
func (l looker) lookAtMembers(names []string) error {
	var groups []string
	var scopes []span
	for _, group := range names {
		if now := l.groups[group]; now != nil {
			groups, scopes = append(groups, group), append(scopes, span{top: cmp.Or(now.GetScope(), "/")})
		}
	}
	if len(groups) > few {
		isComplete, err := l.readRows(newFile(""), span{top: commonTop(scopes)}, len(groups)/requestsPerPage, true)
		if isComplete || err != nil && !api.IsDenied(err) {
			return err
		}
	}
	for _, group := range groups {
		if err := l.lookAtGroup(group, &l.Project); err != nil {
			return err
		}
	}
	return nil
}

func (l looker) lookAtGroup(group string, into *stored.Project) error {
	return api.EachPage(func(page *paginationv1.PaginationRequest) (*paginationv1.PaginationResponse, error) {
		return l.pageOfMembers(group, page, into)
	})
}

func (l looker) pageOfMembers(group string, page *paginationv1.PaginationRequest, into *stored.Project) (*paginationv1.PaginationResponse, error) {
	answer, err := l.access.ListGroupMembers(l.ctx, &accessv1.ListGroupMembersRequest{
		ProjectName: l.name, Name: group, Pagination: page, Consistency: l.names.Freshness(), Token: l.names.Token(),
	})
	into.Take(stored.Members(group, answer), nil)
	return answer.GetPagination(), err
}

// lookAtStrays reads the members and the grants of the stray groups.
func (l looker) lookAtStrays(f *file) error {
	for _, group := range f.strayGroups(l.project) {
		l.strays[group] = stored.NewProject()
		if err := l.readAssignments(group, "", l.strays[group], nil); err != nil {
			return err
		}
		if err := l.lookAtGroup(group, l.strays[group]); err != nil {
			return err
		}
	}
	return nil
}

// few is up to how many principals or groups it is quicker to ask for the grants or members of each than for all that there are.
const few = 50

// requestsPerPage is about how many small requests cost as much as a page of an export.
const requestsPerPage = 10

// principals returns those that have grants in the file.
func (f *file) principals() map[string]bool {
	return setOfNames(mapped(f.grants, func(g grant) name { return g.principal }))
}

// lookAtPrincipals reads what each principal of a file has in the spans where the file grants to it.
func (l looker) lookAtPrincipals(f *file, spans []span) error {
	type pair struct{ principal, top string }
	pairs := map[pair]bool{}
	for _, g := range f.grants {
		pairs[pair{g.principal.text, spanOf(g.resource.text, spans).top}] = true
	}
	if len(pairs) > few {
		if err := l.lookBelow(f, spans); !api.IsDenied(err) {
			return err
		}
	}
	for pair := range pairs {
		err := l.readAssignments(pair.principal, pair.top, &l.Project, f.ownsEntry)
		if api.IsDenied(err) { // a tenant's key may read the grants on its resources instead
			if other := l.lookBelow(f, spans); !api.IsDenied(other) {
				return other
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// eachSpan reads spans. If they are many, it first tries the subtree that has them all, for about as long as a request for each would take.
func eachSpan(spans []span, read func(s span, pages int) (isComplete bool, err error)) error {
	if pages := len(spans) / requestsPerPage; pages > 0 {
		if isComplete, err := read(span{top: commonTop(spans)}, pages); isComplete || err != nil && !api.IsDenied(err) {
			return err
		}
	}
	for _, s := range spans {
		if _, err := read(s, math.MaxInt); err != nil {
			return err
		}
	}
	return nil
}

// export reads up to so many pages of an export, until isDone says that it has all that it needs.
func (l looker) export(request *changesv1.ExportRequest, pages int, keep stored.Filter, isDone func(*changesv1.ExportResponse) (bool, error)) (isComplete bool, err error) {
	request.ProjectName, request.Consistency, request.Token = l.name, organisationv1.Consistency(l.names.Freshness()), l.names.Token()
	return l.Read(l.ctx, l.changes, stored.Query{Request: request, MaxPages: pages, Keep: keep, IsDone: isDone})
}

func (f *file) ownsEntry(e *stored.Entry) bool { return f.owns(e.Resource) }

// lookBelow reads the grants that a file owns in some spans.
func (l looker) lookBelow(f *file, spans []span) error {
	return eachSpan(spans, func(s span, pages int) (bool, error) { return l.readRows(f, s, pages, false) })
}

// readRows reads the grants that a file owns in a span and, if asked, the memberships that its export has.
func (l looker) readRows(f *file, s span, pages int, withMembers bool) (isComplete bool, err error) {
	request := &changesv1.ExportRequest{ResourceUri: s.top, GrantsOnly: !withMembers, NeededOnly: withMembers && s.top != "/"}
	keep := func(e *stored.Entry) bool {
		return e.Kind == planner.Membership || e.Kind == planner.Grant && f.ownsEntry(e)
	}
	return l.export(request, pages, keep, func(answer *changesv1.ExportResponse) (isDone bool, err error) {
		l.mayHaveLinks = l.mayHaveLinks || answer.GetOmitsLinks()
		row := last(answer.Rows)
		return row != nil && row.GetStoppedOn() == "" && s.isPast(row.ResourceUri), nil
	})
}

// lookAtClosed reads the closed resources that a file owns in some spans.
func (l looker) lookAtClosed(f *file, spans []span) error {
	return eachSpan(spans, func(s span, pages int) (bool, error) {
		request := &changesv1.ExportRequest{ResourceUri: s.top, ClosedOnly: true}
		keep := func(e *stored.Entry) bool { return e.Kind == planner.Closed && f.ownsEntry(e) }
		return l.export(request, pages, keep, func(answer *changesv1.ExportResponse) (isDone bool, err error) {
			uri := last(answer.GetDefinitions().GetClosedResources())
			return uri != "" && s.isPast(uri), nil
		})
	})
}

// readAssignments reads the stored grants of a principal below a resource, or all of them if that is empty.
func (l looker) readAssignments(principal, below string, into *stored.Project, keep stored.Filter) error {
	who := cli.Holder(principal)
	return api.EachPage(func(page *paginationv1.PaginationRequest) (*paginationv1.PaginationResponse, error) {
		answer, err := l.permissions.GetAllAssignmentsForPrincipal(l.ctx, &permissionsv1.GetAllAssignmentsForPrincipalRequest{
			ProjectName: l.name, PrincipalId: who.GetPrincipalId(), Everyone: who.GetEveryone(), Below: below, Pagination: page,
			Consistency: l.names.Freshness(), Token: l.names.Token(),
		})
		into.Take(stored.Assignments(principal, answer), keep)
		return answer.GetPagination(), err
	})
}
