package access

import (
	"cmp"
	"context"
	"iter"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	paginationv1 "github.com/remit-io/remit/proto/pagination/v1"
	permiov1 "github.com/remit-io/remit/proto/permio/permissions/v1"
	"github.com/remit-io/remit/server/internal/convert"
	"github.com/remit-io/remit/server/internal/problem"
	"github.com/remit-io/remit/server/internal/rpc"
	"github.com/remit-io/remit/server/lookalike"
)

// ListPrincipalsWithAccess is ListHolders for one resource, sorted by principal. Its clients have no way to show everyone, so it omits
// those grants.
func (p *Permio) ListPrincipalsWithAccess(ctx context.Context, req *permiov1.ListPrincipalsWithAccessRequest) (*permiov1.ListPrincipalsWithAccessResponse, error) {
	c, v, w := rpc.Reading(ctx)
	uri, err := index.ParseURI(req.ResourceUri)
	if err != nil {
		return nil, err
	}
	actor := c.Caller.Actor()
	if err := bothNeedOne(fsm.Subject{Actor: actor}, req.GetPermission()); err != nil {
		return nil, err
	}
	resp := &permiov1.ListPrincipalsWithAccessResponse{Pagination: &paginationv1.PaginationResponse{}, Token: p.service.TokenOf(v.State)}
	wanted, err := permissionOrAny(v, req.GetPermission())
	if problem.PermissionNotFound.Is(err) || actor != "" && !v.Project.Allows(fsm.Subject{Principal: actor}, uri, wanted) {
		return resp, w.Err()
	}
	whole := v.Project
	v.Project = withVisibleMembers(c, whole).WithRedaction(c.Redaction(whole))
	q := &principalQuery{View: v, call: c, whole: whole, uri: uri, wanted: wanted, expand: req.ExpandGroups, grants: map[entry][]*permiov1.AccessGrant{}}
	list := rpc.ListingOf(v, "permio principals", strings.Join([]string{req.GetPermission(), uri, actor}, "\n"))
	entries, next, err := rpc.Page(w, list, req.Pagination, rpc.Source[entry]{
		After: func(place string) iter.Seq[entry] { return sorted(w, place, q.scan) },
		Place: entry.key,
		Keep:  func(e entry) bool { return len(q.grantsOf(e)) > 0 && q.takesEffect(e.principal) },
		Weigh: func(e entry) int { return proto.Size(q.message(e)) },
	})
	if err = cmp.Or(err, q.err); err != nil {
		return nil, err
	}
	resp.Principals = convert.All(entries, q.message)
	if len(entries) == 1 && proto.Size(resp) > maxRowBytes {
		return nil, problem.InheritedTooLarge.With(entries[0].holder(), uri)
	}
	resp.Pagination = next
	return resp, nil
}

// An entry is a principal with its own grants, or with those of a group.
type entry struct{ principal, group string }

func (e entry) key() string { return e.principal + "\x00" + e.group }

func (e entry) holder() string { return cmp.Or(e.group, e.principal) }

// A principalQuery asks who has a permission, or any, on a resource.
type principalQuery struct {
	convert.View
	call   *rpc.Call
	whole  *fsm.Project // with all members and links
	uri    string
	wanted *fsm.Permission
	expand bool
	grants map[entry][]*permiov1.AccessGrant // of the holders that give access
	err    error                             // of a holder with too many grants
}

// takesEffect reports whether a principal to which a grant applies is not stopped, and meets the requirements.
func (q *principalQuery) takesEffect(principal string) bool {
	if !q.whole.IsRestricted(q.wanted) {
		return !q.whole.IsStopped(principal)
	}
	return q.whole.Allows(fsm.Subject{Principal: principal}, q.uri, q.wanted)
}

// granting returns the project in which a holder's grants count although only some of its members meet a requirement or have a pass.
func (q *principalQuery) granting() *fsm.Project {
	return q.Project.WithoutRequirements().WithoutPasses()
}

func (q *principalQuery) message(e entry) *permiov1.PrincipalAccess {
	return &permiov1.PrincipalAccess{PrincipalId: e.principal, IsGroup: fsm.IsGroup(e.principal), ViaGroup: shortName(e.group), Via: q.grantsOf(e)}
}

// scan offers the holders of each pattern that applies to the resource. It offers the members of a group if they were asked for, or if the
// group itself does not meet the requirements.
func (q *principalQuery) scan(w *window[entry]) {
	first, _, _ := strings.Cut(w.after, "\x00")
	expanded := map[string]bool{}
	for pattern := range q.Project.ApplicablePatterns(q.uri) {
		for holder := range q.holders(pattern, first) {
			if e := (entry{principal: holder}); w.endsBefore(e.key()) || !w.offer(e.key(), e) {
				break
			}
		}
		if !q.expand && !q.Project.HasRequirements() && !q.Project.HasLimitedLinks() {
			continue
		}
		for group := range q.holders(pattern, fsm.GroupPrefix) {
			if !fsm.IsGroup(group) || !w.work.Spend(seekSteps) {
				break
			}
			if !expanded[group] && q.granting().Allows(fsm.Subject{Principal: group, WithoutGroups: true}, q.uri, q.wanted) &&
				(q.expand || !q.takesEffect(group)) {
				q.scanMembers(w, group, first)
			}
			expanded[group] = true
		}
	}
}

// scanMembers offers the members of a group and of the groups nested in it, from a principal on.
func (q *principalQuery) scanMembers(w *window[entry], group, first string) {
	seen := map[string]bool{group: true}
	for queue := []string{group}; len(queue) > 0 && w.work.Spend(2*seekSteps); queue = queue[1:] {
		for member := range q.Project.Members(queue[0], lookalike.JustBefore(first)) {
			if e := (entry{member, group}); w.endsBefore(e.key()) || !w.offer(e.key(), e) {
				break
			}
		}
		for nested := range q.Project.Members(queue[0], fsm.GroupPrefix) {
			if !fsm.IsGroup(nested) || !w.work.Spend(1) {
				break
			}
			if !seen[nested] {
				seen[nested], queue = true, append(queue, nested)
			}
		}
	}
}

// holders yields the principals with a grant on exactly this pattern, from one on.
func (q *principalQuery) holders(pattern, first string) iter.Seq[string] {
	return func(yield func(string) bool) {
		after := fsm.Grantee{Grant: index.Grant{Principal: lookalike.JustBefore(first), Pattern: pattern}}
		for g := range q.Project.GranteesNear("/", true, false, q.wanted, after) {
			if g.Grant.Pattern != pattern || g.Principal != fsm.Everyone && !yield(g.Principal) {
				return
			}
		}
	}
}

// grantsOf returns the own grants of an entry's holder that give the access, the most specific first.
func (q *principalQuery) grantsOf(e entry) []*permiov1.AccessGrant {
	holder := e.holder()
	if !q.Project.HasLimitedLinks() { // only passes make them differ between the members of a group
		e = entry{principal: holder}
	}
	grants, known := q.grants[e]
	if known {
		return grants
	}
	var sources []fsm.Source
	who := fsm.Subject{Principal: e.principal, WithoutGroups: e.group == ""}
	for source, err := range q.Project.WithoutRequirements().Giving(who, q.uri, q.wanted) {
		if err != nil {
			q.err = err
			return nil
		}
		if source.Principal == holder {
			sources = append(sources, source)
		}
	}
	slices.SortFunc(sources, func(a, b fsm.Source) int {
		return cmp.Or(depthOf(b.URI)-depthOf(a.URI), strings.Count(a.URI, index.Wildcard)-strings.Count(b.URI, index.Wildcard), strings.Compare(a.URI, b.URI))
	})
	for _, source := range sources {
		if len(source.Permissions) > 0 {
			g := q.grantOn(source.URI)
			g.Source = &permiov1.AccessGrant_Direct{Direct: &permiov1.AccessGrantDirect{}}
			grants = append(grants, g)
		}
		for _, role := range source.Roles {
			g := q.grantOn(source.URI)
			g.Source = &permiov1.AccessGrant_Role{Role: &permiov1.AccessGrantRole{Id: role.ID.String(), Name: role.Name}}
			grants = append(grants, g)
		}
	}
	if len(grants) > 0 {
		q.grants[e] = grants
	}
	return grants
}

func (q *principalQuery) grantOn(pattern string) *permiov1.AccessGrant {
	match := permiov1.AccessGrantMatch_ACCESS_GRANT_MATCH_ANCESTOR
	switch {
	case pattern == q.uri:
		match = permiov1.AccessGrantMatch_ACCESS_GRANT_MATCH_EXACT
	case strings.Contains(pattern, index.Wildcard):
		match = permiov1.AccessGrantMatch_ACCESS_GRANT_MATCH_WILDCARD
	}
	return &permiov1.AccessGrant{ResourceUri: q.call.ShowPattern(pattern), Inherited: pattern != q.uri, Match: match}
}

func depthOf(pattern string) int { return strings.Count(strings.TrimSuffix(pattern, "/"), "/") }
