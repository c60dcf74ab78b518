package access

import (
	"iter"
	"slices"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	"github.com/remit-io/remit/server/internal/convert"
	"github.com/remit-io/remit/server/internal/rpc"
)

// storedHolders is ListHolders for stored grants, whether or not they allow anything now. Reviews and copies need those, because a
// condition can be met, an empty role filled, and a stopped principal started.
type storedHolders struct {
	convert.View
	uri        string
	below      bool            // also grants that reach only something below the URI
	expand     bool            // the members of a group take its place, once for each membership
	permission *fsm.Permission // only what has this permission, if set
	role       *fsm.Role       // only this role, if set
	parents    *fsm.RequestLinks
}

// source lists a holder for each grant.
func (s storedHolders) source() rpc.Source[*row] {
	var above ancestry // of the group of the last membership, which the next one mostly shares
	return rpc.Source[*row]{
		After: s.after,
		Place: (*row).place,
		Keep: func(r *row) bool {
			g := r.grantee
			if g.Principal == "" || g.InheritedOn == "" && !s.applies(g.Grant) {
				return false
			}
			by, there := fsm.Source{Grant: s.matching(g.Grant)}, g.InheritedOn
			if !by.HoldsAnything() || s.expand && fsm.IsGroup(g.Principal) && hasMembers(s.View, g.Principal) {
				return false
			}
			if g.Group != "" {
				if scope := s.Project.ScopeOf(by.Principal); above.group != g.Group || above.scope != scope {
					above = ancestryOf(s.View, g.Group, scope)
				}
				by.Groups = above.pathTo(by.Principal)
			}
			if there == "" {
				there = index.Narrow(by.URI, s.uri)
			} else {
				by.Links, _ = s.Project.ChainTo(by.URI, there, s.parents)
				by.Links = s.Project.WidestChain(there, s.parents, &by)
			}
			r.message = &accessv1.Holder{
				ResourceUri: there,
				Sources:     []*accessv1.Source{s.SourceMessage(g.Principal, by, s.permission)},
				Stopped:     s.Project.IsStopped(g.Principal),
			}
			r.message.PrincipalId, r.message.Everyone = convert.Named(g.Principal)
			return true
		},
		Weigh: weighRow,
	}
}

// after yields the grants after a place, each followed by the memberships through which others have it.
func (s storedHolders) after(place string) iter.Seq[*row] {
	after, wanted := granteeAt(place), s.permission
	if s.role != nil {
		wanted = s.role.AsPermission()
	}
	return func(yield func(*row) bool) {
		members := func(grant index.Grant, after fsm.Membership) bool {
			if !s.expand || !fsm.IsGroup(grant.Principal) || !s.applies(grant) || !s.matching(grant).HoldsAnything() {
				return true
			}
			for m := range s.Project.AllMembers(grant.Principal, after) {
				if !yield(&row{grantee: fsm.Grantee{Principal: m.Member, Grant: grant, Membership: m}}) {
					return false
				}
			}
			return true
		}
		if after.Principal != "" && after.InheritedOn == "" && !members(after.Grant, after.Membership) {
			return
		}
		for g := range s.Project.GranteesNear(s.uri, s.below, false, wanted, after) {
			if !yield(&row{grantee: g}) || !members(g.Grant, fsm.Membership{}) {
				return
			}
		}
		inherited := fsm.Inheritance{URI: s.uri, Requested: s.parents, Below: s.below, FromOutside: true}
		inherited.Expands = func(g index.Grant) bool { return s.expand && s.matching(g).HoldsAnything() }
		s.Project.InheritedGrantees(inherited, after)(func(g fsm.Grantee) bool { return yield(&row{grantee: g}) })
	}
}

// applies reports whether a grant reaches the resource by its path, with no closed one in between.
func (s storedHolders) applies(g index.Grant) bool {
	there, ok := s.Project.Narrow(g.Pattern, s.uri)
	return ok && (s.below || there == s.uri)
}

// matching returns the parts of a grant that the list is about.
func (s storedHolders) matching(g index.Grant) fsm.Grant {
	grant := s.Project.StoredGrant(g.Principal, g.Pattern, s.permission)
	if s.role != nil {
		grant.Permissions, grant.Roles = nil, slices.DeleteFunc(grant.Roles, func(r *fsm.Role) bool { return r.ID != s.role.ID })
	}
	return grant
}

// An ancestry has the groups that a group is in, directly or not: at least those with one scope, or without any if that is empty.
type ancestry struct {
	group, scope string
	member       map[string]string // for each of them, its member on a shortest path from the group
}

func ancestryOf(v convert.View, group, scope string) ancestry {
	a := ancestry{group: group, scope: scope, member: map[string]string{}}
	var near []string
	if scope != "" {
		near = []string{scope}
	}
	for queue := []string{group}; len(queue) > 0; queue = queue[1:] {
		for outer := range v.Project.GroupsNear(queue[0], near...) {
			if !v.Project.IsMember(queue[0], outer) { // it spends the work budget, which GroupsOf does not
				break
			}
			if a.member[outer] == "" && outer != group {
				a.member[outer], queue = queue[0], append(queue, outer)
			}
		}
	}
	return a
}

// pathTo returns the groups from the first up to one that it is in, with both.
func (a ancestry) pathTo(outer string) (path []string) {
	for ; outer != ""; outer = a.member[outer] {
		path = append(path, outer)
	}
	slices.Reverse(path)
	return path
}
