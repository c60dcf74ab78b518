package namecheck

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	paginationv1 "github.com/remit-io/remit/proto/pagination/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/server/lookalike"
)

func warn(cmd *cobra.Command, warning string) {
	if warning != "" {
		cmd.PrintErrln("warning: " + warning)
	}
}

// warnOfName warns that a new name looks like others, or that it has more than can be seen.
func warnOfName(cmd *cobra.Command, kind, name string, alike []string) {
	for _, other := range alike {
		warn(cmd, alikeWarning(kind, name, other))
	}
	if len(alike) == 0 {
		warn(cmd, nameWarning(kind, name, "remit grant --everyone"))
	}
}

// MaxNames is how many names a command reads at most in search of look-alikes.
const MaxNames = 1000

// A NameSearch lists a page of the names that hold a text.
type NameSearch func(ctx context.Context, text string, page *paginationv1.PaginationRequest) ([]string, *paginationv1.PaginationResponse, error)

// WarnOfLookAlikes warns if a new name looks like another one. In a rename, the present name
// does not count. It says nothing if it cannot look, and nothing with JSON, which is for
// scripts.
func WarnOfLookAlikes(c *api.Connection, cmd *cobra.Command, kind, name, present string, search NameSearch) {
	if c.Output == cli.AsJSON {
		return
	}
	ctx, cancel := api.Aside(cmd.Context())
	defer cancel()
	if alike, known := lookAlikes(ctx, name, present, search); !known {
		warnOfName(cmd, kind, name, alike)
	}
}

// lookAlikes returns the names that look like one, and whether that one exists. In a project so large that the node ends a page before
// it is full, it does not ask for the rest.
func lookAlikes(ctx context.Context, name, present string, search NameSearch) (alike []string, known bool) {
	part := api.Paging{Limit: MaxNames}
	_, _ = part.Each(func(page *paginationv1.PaginationRequest) (int, *paginationv1.PaginationResponse, error) {
		found, next, err := search(ctx, strings.TrimSpace(name), page)
		for _, other := range found {
			known = known || other == name
			if other != present && lookalike.Are(other, name) {
				alike = append(alike, other)
			}
		}
		if len(found) < int(page.GetLimit()) {
			next = nil
		}
		return len(found), next, err
	})
	return alike, known
}

func principalsNamed(c *api.Connection) NameSearch {
	return func(ctx context.Context, text string, _ *paginationv1.PaginationRequest) ([]string, *paginationv1.PaginationResponse, error) {
		found, err := c.Access().Search(ctx, &accessv1.SearchRequest{ProjectName: c.Project, Search: text, LookAlikesOnly: true})
		return slices.Concat(found.GetPrincipals(), found.GetGroups()), nil, err
	}
}

// principalsIn searches the principals that have grants or memberships in a scope, as far as one page has them.
func principalsIn(c *api.Connection, scope string) NameSearch {
	var names []string
	isRead := false
	return func(ctx context.Context, _ string, _ *paginationv1.PaginationRequest) ([]string, *paginationv1.PaginationResponse, error) {
		if isRead {
			return names, nil, nil
		}
		answer, err := c.Access().ListHolders(ctx, &accessv1.ListHoldersRequest{
			ProjectName: c.Project, ResourceUri: scope, IncludeBelow: true, ExpandGroups: true, Stored: true, AcceptClosedResources: true,
			Pagination: api.Page(MaxNames),
		})
		for _, h := range answer.GetHolders() {
			names = append(names, h.GetPrincipalId())
			for _, s := range h.GetSources() {
				names = append(names, s.GetGroups()...)
			}
		}
		names, isRead = cli.Distinct(names), true
		return names, nil, err
	}
}

// principalsNear searches the principals that could be taken for that of a grant: those of its tenant, if a scoped name tells which
// that is, and otherwise all.
func principalsNear(c *api.Connection, principal string, roles []string) NameSearch {
	for _, name := range append(slices.Clone(roles), principal) {
		if scope := api.ScopeInName(name); scope != "" {
			return principalsIn(c, scope)
		}
	}
	return principalsNamed(c)
}

// maxWarned is for how many names of a call a command looks for others.
const maxWarned = 10

// WarnOfNewGroup is warnOfName for a group, if it is new. A scoped one is compared with those of its scope.
func WarnOfNewGroup(c *api.Connection, cmd *cobra.Command, name string) {
	scope := api.ScopeInName(name)
	if scope == "" {
		warnOfUnknown(c, cmd, "group", "", name)
		return
	}
	WarnOfLookAlikes(c, cmd, "group", name, "",
		func(ctx context.Context, _ string, page *paginationv1.PaginationRequest) ([]string, *paginationv1.PaginationResponse, error) {
			answer, err := c.Access().ListScopedGroups(ctx, &accessv1.ListScopedGroupsRequest{ProjectName: c.Project, Scope: scope, Pagination: page})
			return cli.Names(answer.GetGroups()), answer.GetPagination(), err
		})
}

// WarnOfMembers is warnOfName for the members that a group gets, as far as they are new.
func WarnOfMembers(c *api.Connection, cmd *cobra.Command, group string, members []string) {
	warnOfUnknown(c, cmd, "principal", api.ScopeInName(group), members...)
}

func warnOfUnknown(c *api.Connection, cmd *cobra.Command, kind, scope string, names ...string) {
	if c.Output != cli.AsJSON {
		eachUnknown(c, cmd, scope, names, func(name string, alike []string) { warnOfName(cmd, kind, name, alike) })
	}
}

// HintAtAlike says on stderr what looks like a principal or a resource about which there is nothing to tell.
func HintAtAlike(c *api.Connection, cmd *cobra.Command, names ...string) {
	if cmd.Flag("everyone") != nil && cli.MistakenForEveryone(names[0]) != "" {
		cmd.PrintErrln("hint: to refer to everyone, use --everyone instead of a name")
		return
	}
	HintInScope(c, cmd, "", names)
}

// IsUnknown reports whether a principal has no grants and is in no group. It returns false if its grants cannot be read.
func IsUnknown(ctx context.Context, c *api.Connection, principal string) bool {
	ctx, cancel := api.Aside(ctx)
	defer cancel()
	return HasNoGrants(c, ctx, permissionsv1.NewPermissionsServiceClient(c.Node()), principal) && !isMember(ctx, c, principal)
}

// HintIfUnknown says on stderr that a principal may be mistyped, and returns true, if it has no grants and is in no group.
func HintIfUnknown(c *api.Connection, cmd *cobra.Command, principal string) bool {
	if !IsUnknown(cmd.Context(), c, principal) {
		return false
	}
	cmd.PrintErrf("hint: %s has no grants in project %s: check the name\n", cli.Principal(cli.Holder(principal), cli.Name), c.Project)
	HintAtAlike(c, cmd, principal)
	return true
}

// HintAtMembers is HintAtAlike for principals that are not in a group.
func HintAtMembers(c *api.Connection, cmd *cobra.Command, group string, members []string) {
	scope := api.ScopeInName(group)
	HintInScope(c, cmd, scope, members)
	if len(members) == 1 && strings.HasPrefix(members[0], fsm.GroupPrefix) {
		ctx, cancel := api.Aside(cmd.Context())
		defer cancel()
		if meant := c.FullNames(ctx, members[0], scope); len(meant) > 0 {
			cmd.PrintErrln("hint: " + api.DidYouMean(meant))
		}
	}
}

// HintInScope is HintAtAlike with principals compared only with those of a scope, unless that is empty.
func HintInScope(c *api.Connection, cmd *cobra.Command, scope string, names []string) {
	eachUnknown(c, cmd, scope, names, func(name string, alike []string) {
		for _, other := range alike {
			cmd.PrintErrf("hint: %s looks like %s: did you mean that?\n", cli.Apart(name, other), cli.Apart(other, name))
		}
	})
}

// eachUnknown tells each of the first names that the project does not have, with those that look like it. With a scope, principals are
// compared only with those there.
func eachUnknown(c *api.Connection, cmd *cobra.Command, scope string, names []string, tell func(name string, alike []string)) {
	ctx, cancel := api.Aside(cmd.Context())
	defer cancel()
	inScope := principalsIn(c, scope)
	for _, name := range names[:min(len(names), maxWarned)] {
		var known []string
		switch isPath := strings.HasPrefix(name, "/"); {
		case name == "", !isPath && isInUse(ctx, c, name):
			continue
		case isPath && !HasLookAlike(ctx, c, name):
		case scope != "" && !isPath:
			known, _, _ = inScope(ctx, name, nil)
		default:
			found, _ := c.Access().Search(ctx, &accessv1.SearchRequest{ProjectName: c.Project, Search: name, LookAlikesOnly: !isPath})
			known = slices.Concat(found.GetPrincipals(), found.GetGroups(), found.GetResourceUris())
		}
		if !slices.Contains(known, name) {
			tell(name, slices.DeleteFunc(slices.Clone(known), func(other string) bool { return !lookalike.Are(other, name) }))
		}
	}
}

// isInUse reports whether a principal has a grant or a membership. Unlike a search, that takes two lookups in a project of any size.
func isInUse(ctx context.Context, c *api.Connection, principal string) bool {
	held, _ := api.Collect(ctx, api.First(1), permissionsv1.NewPermissionsServiceClient(c.Node()).GetAllAssignmentsForPrincipal,
		&permissionsv1.GetAllAssignmentsForPrincipalRequest{ProjectName: c.Project, PrincipalId: principal})
	return len(held.GetAssignments()) > 0 || isMember(ctx, c, principal)
}

// HasLookAlike reports whether a search may find a resource that looks like this one. The node looks only at its siblings for that.
func HasLookAlike(ctx context.Context, c *api.Connection, uri string) bool {
	around, err := permissionsv1.NewPermissionsServiceClient(c.Node()).GetUserPermissionsAndRolesOnResource(ctx,
		&permissionsv1.GetUserPermissionsAndRolesOnResourceRequest{
			ProjectName: c.Project, Everyone: true, ResourceUri: uri, IncludeLookAlikes: true, Stored: new(true),
		})
	return err != nil || len(around.GetLookAlikes()) > 0
}

// WarnOfGroup warns if a new grant or member may be meant for a group, and is not. On is the resource of the grant, or the scope of the
// group that gets the member.
func WarnOfGroup(c *api.Connection, cmd *cobra.Command, principal, on string) {
	ctx, cancel := api.Aside(cmd.Context())
	defer cancel()
	_, err := c.Access().GetGroup(ctx, &accessv1.GetGroupRequest{ProjectName: c.Project, Name: cli.GroupName(principal)})
	found, err := cli.Exists(err)
	warning := ""
	if err == nil {
		warning = groupWarning(ctx, c, principal, found)
	}
	if strings.HasPrefix(principal, fsm.GroupPrefix) && !found && (warning != "" || api.IsDenied(err)) {
		if meant := c.FullNames(ctx, principal, on); len(meant) > 0 {
			warning = cmp.Or(warning, "this key is not allowed to see whether "+cli.Name(principal)+" exists") + "; " + api.DidYouMean(meant)
		}
	}
	warn(cmd, warning)
}

// isMember reports whether a principal is in a group, as far as the key may see.
func isMember(ctx context.Context, c *api.Connection, principal string) bool {
	if c.Project == api.AdminProject {
		return false
	}
	in, _ := api.Collect(ctx, api.First(1), c.Access().ListGroups, &accessv1.ListGroupsRequest{ProjectName: c.Project, Member: principal})
	return len(in.GetGroups()) > 0
}

// WarnOfGrant warns of what is probably a mistake in a grant: a new principal or resource
// that looks like another one, and a key outside of remit admin.
func WarnOfGrant(c *api.Connection, cmd *cobra.Command, client permissionsv1.PermissionsServiceClient, principal, uri string, roles []string) {
	ctx, cancel := api.Aside(cmd.Context())
	defer cancel()
	warn(cmd, keyWarning(ctx, c, principal))
	if c.Output == cli.AsJSON {
		return
	}
	if c.Project != api.AdminProject {
		WarnOfGroup(c, cmd, principal, uri)
	}
	if HasNoGrants(c, ctx, client, principal) && !isMember(ctx, c, principal) {
		WarnOfLookAlikes(c, cmd, "principal", principal, "", principalsNear(c, principal, roles))
	}
	around, _ := client.GetUserPermissionsAndRolesOnResource(ctx, &permissionsv1.GetUserPermissionsAndRolesOnResourceRequest{
		ProjectName: c.Project, UserId: principal, ResourceUri: uri, IncludeLookAlikes: true, Stored: new(true),
	})
	for _, other := range around.GetLookAlikes() {
		warnOfName(cmd, "resource", FirstSegments(uri, strings.Count(other, "/")), []string{other})
	}
	if len(around.GetLookAlikes()) == 0 {
		warnOfName(cmd, "resource", uri, nil)
	}
}

// FirstSegments is the beginning of a resource's path.
func FirstSegments(uri string, n int) string {
	segments := strings.Split(uri, "/") // the first one is empty
	return strings.Join(segments[:min(n+1, len(segments))], "/")
}

// HasNoGrants reports whether a principal has no grants, as far as the key may see.
func HasNoGrants(c *api.Connection, ctx context.Context, client permissionsv1.PermissionsServiceClient, principal string) bool {
	held, err := client.GetAllAssignmentsForPrincipal(ctx, &permissionsv1.GetAllAssignmentsForPrincipalRequest{
		ProjectName: c.Project, PrincipalId: principal, Pagination: api.Page(1),
	})
	return err == nil && len(held.GetAssignments()) == 0 && held.GetPagination().GetNextCursor() == ""
}

// WarnOfPaths warns about paths that are valid, but probably mistyped.
func WarnOfPaths(c *api.Connection, cmd *cobra.Command, uris ...string) {
	if c.Output == cli.AsJSON {
		return
	}
	for _, uri := range uris {
		warnOfName(cmd, "resource", uri, nil)
	}
}

// SimilarPrincipals returns the principals that look like one without grants. A member of a group is known, and gets none.
func SimilarPrincipals(ctx context.Context, c *api.Connection, principal string, roles []string) []string {
	if isMember(ctx, c, principal) {
		return nil
	}
	alike, _ := lookAlikes(ctx, principal, "", principalsNear(c, principal, roles))
	return alike
}
