package access

import (
	"cmp"
	"context"
	"iter"
	"strings"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	paginationv1 "github.com/remit-io/remit/proto/pagination/v1"
	permiov1 "github.com/remit-io/remit/proto/permio/permissions/v1"
	"github.com/remit-io/remit/server/internal/convert"
	"github.com/remit-io/remit/server/internal/problem"
	"github.com/remit-io/remit/server/internal/rpc"
	"github.com/remit-io/remit/server/lookalike"
)

// ListAccess is ListResources for clients that know neither conditions nor closed resources. Roles with conditions count as in a check
// without values: not at all.
func (p *Permio) ListAccess(ctx context.Context, req *permiov1.ListAccessRequest) (*permiov1.ListAccessResponse, error) {
	c, v, w := rpc.Reading(ctx)
	who, err := subjectOfRequest(v, c, &accessv1.ListResourcesRequest{PrincipalId: req.PrincipalId}, nil)
	under, uriErr := index.ParseURI(req.UnderUri)
	if err := cmp.Or(err, uriErr, requirePermission(req.Permission)); err != nil {
		return nil, err
	}
	resp := &permiov1.ListAccessResponse{Pagination: &paginationv1.PaginationResponse{}, Token: p.service.TokenOf(v.State)}
	wanted, exists := v.Project.Permission(req.Permission)
	if !exists {
		return resp, nil
	}
	q := scopeQuery{v, w, who, under, wanted, v.Project.Intersection(who, under, wanted)}
	places := []string{under}
	if resp.CoversAll = q.allows(under); !resp.CoversAll {
		list := rpc.ListingOf(v, "permio access", rpc.DescribeSubject(who, req.Permission, under))
		if q.isIntersection() { // whose cursors have another format
			list.About += "\nintersection"
		}
		var rows []*row
		if rows, resp.Pagination, err = q.page(list, req.Pagination); err != nil {
			return nil, err
		}
		places = convert.All(rows, func(r *row) string { return r.message.ResourceUri })
		p.service.recordRows(v, rows)
	} else if _, err := v.Project.CheckUsing(who, []string{under}, []string{req.Permission}, p.service.recordUse(v)); err != nil {
		return nil, err
	}
	for _, place := range places {
		scope := &permiov1.AccessScope{Uri: place, Scope: permiov1.AccessScopeKind_ACCESS_SCOPE_KIND_SUBTREE}
		if strings.Contains(place, index.Wildcard) {
			if rpc.HasUnderscore(place) { // in a pattern, the client would take a literal _ for a wildcard
				continue
			}
			if scope.Scope = permiov1.AccessScopeKind_ACCESS_SCOPE_KIND_PATTERN; c.PermsKey {
				scope.Uri = withUnderscores(place)
			}
		}
		if closed := q.exception(place); closed != "" {
			return nil, cmp.Or(w.Err(), problem.ClosedInScope.With(closed))
		}
		resp.Scopes = append(resp.Scopes, scope)
	}
	return resp, w.Err()
}

// withUnderscores writes the wildcards of a pattern as _. Clients match scopes against the resources that they check, so nothing is escaped.
func withUnderscores(pattern string) string {
	return strings.ReplaceAll(pattern, index.Wildcard, rpc.Underscore)
}

// A scopeQuery asks where a subject has a permission, on a resource and below it.
type scopeQuery struct {
	convert.View
	work   *rpc.Work
	who    fsm.Subject
	under  string
	wanted *fsm.Permission
	access *fsm.Intersection
}

// allows reports whether the subject, and its actor if it has one, has the permission on a resource or pattern.
func (q scopeQuery) allows(place string) bool {
	principal, actor := q.who.Apart()
	return q.Project.Allows(principal, place, q.wanted) && (q.who.Actor == "" || q.Project.Allows(actor, place, q.wanted))
}

// exception returns the first closed or stopped resource in which the subject lacks the access that a scope would imply, or "".
func (q scopeQuery) exception(place string) string {
	if stopped := q.access.StoppedIn(place); len(stopped) > 0 {
		return stopped[0]
	}
	plain, _, _ := strings.Cut(place, "/"+index.Wildcard)
	for closed := range q.Project.ClosedBelow(cmp.Or(plain, "/"), "") {
		if (index.Covers(place, closed) || index.ReachesBelow(place, closed)) && !q.allows(closed) && !q.allows(index.Narrow(place, closed)) {
			return closed
		}
	}
	return ""
}

// isIntersection reports whether a scope takes several grants.
func (q scopeQuery) isIntersection() bool {
	return q.who.Actor != "" || q.Project.Terms(q.wanted) != nil
}

// page returns a page of the resources and patterns that ListResources would return.
func (q scopeQuery) page(list rpc.Listing, page *paginationv1.PaginationRequest) ([]*row, *paginationv1.PaginationResponse, error) {
	from := holdersOf(q.View, q.who, q.under, q.wanted, nil, func(fsm.Grantee) bool { return true }, func(after fsm.Grantee) iter.Seq[fsm.Grantee] {
		return sorted(q.work, q.keyOf(after), func(w *window[fsm.Grantee]) {
			q.scan(w)
			q.scanLinked(w, q.access.Survey)
		})
	})
	if q.isIntersection() { // the order of the grants is not that of the scopes
		from = intersectionRows(q.View, q.access, q.wanted, nil)
	}
	from.Weigh = func(r *row) int { return len(r.message.ResourceUri) }
	return rpc.Page(q.work, list, page, from)
}

// keyOf sorts grants by their scopes as the SDKs show them. The zero grant comes before all that reach below the resource.
func (q scopeQuery) keyOf(grantee fsm.Grantee) string {
	g := grantee.Grant
	if grantee.InheritedOn != "" {
		return grantee.InheritedOn + "\x00"
	}
	if g.Principal == "" {
		return strings.TrimSuffix(q.under, "/") + "/"
	}
	return withUnderscores(index.Narrow(g.Pattern, q.under)) + "\x00" + g.Pattern + "\x00" + g.Principal
}

// scan offers the grants of the subject and its groups. The index sorts * earlier than the keys sort _. So a grant that belongs after a
// scope either follows it in the index, or begins with some of its segments and then has a wildcard.
func (q scopeQuery) scan(w *window[fsm.Grantee]) {
	scope, _, _ := strings.Cut(w.after, "\x00")
	for holder := range q.Project.HoldersNear(q.who, q.under) {
		offer := func(from string, within func(pattern string) bool) {
			alone := fsm.Subject{Principal: holder, WithoutGroups: true}
			if !w.work.Spend(seekSteps) {
				return
			}
			for g := range q.Project.GrantsOf(alone, q.under, q.wanted, index.Grant{Principal: holder, Pattern: lookalike.JustBefore(from)}) {
				grantee, key := fsm.Grantee{Principal: q.who.Principal, Grant: g}, "" // which no window takes
				if index.ReachesBelow(g.Pattern, q.under) {
					key = q.keyOf(grantee)
				}
				if !within(g.Pattern) || !w.offer(key, grantee) {
					return
				}
			}
		}
		offer(scope, func(pattern string) bool { return !w.endsBefore(pattern) })
		for i := range len(scope) {
			if prefix := scope[:i+1] + index.Wildcard; scope[i] == '/' {
				offer(prefix, func(pattern string) bool { return strings.HasPrefix(pattern, prefix) })
			}
		}
	}
}

// scanLinked offers the resources on which the subject may inherit the permission through links.
func (q scopeQuery) scanLinked(w *window[fsm.Grantee], descendants *fsm.Descendants) {
	scope, _, _ := strings.Cut(w.after, "\x00")
	for on := range descendants.After(q.Project, scope) {
		if g := (fsm.Grantee{Principal: q.who.Principal, InheritedOn: on}); w.endsBefore(on) || !w.offer(q.keyOf(g), g) {
			return
		}
	}
}

// seekSteps is the cost of starting to read the index at some place.
const seekSteps = 8
