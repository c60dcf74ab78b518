package access

import (
	"cmp"
	"slices"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	"github.com/remit-io/remit/server/internal/rpc"
	"github.com/remit-io/remit/server/internal/typecheck"
)

// maxRemaining limits the resources in a report of remaining access, the permissions of each, and the grants that heldByAnybody tries.
const maxRemaining = 100

// remainingAccess returns where a stopped permission remains, among the resources outside a stop that are linked to something under it,
// directly or not. The stop stands whatever this finds, so it never fails.
func remainingAccess(c *rpc.Call, w *rpc.Work, p *fsm.Project, stop fsm.ResourceStop) (all []*accessv1.RemainingAccess, more bool) {
	isUsable, seen := c.UsablePermissions(), map[string]bool{}
	for queue := []string{stop.URI}; len(queue) > 0; queue = queue[1:] {
		more = more || typecheck.HasRowsOutside(p.Schema(), queue[0])
		for link := range p.LinksTo(queue[0], fsm.Link{}) {
			if len(all) == maxRemaining || w.Used() > rpc.PageSteps {
				return all, true
			}
			if seen[link.Child] || index.Covers(stop.URI, link.Child) {
				continue
			}
			if seen[link.Child] = true; !c.Caller.ReadsGrantsOn(p, link.Child) {
				more = true
				continue
			}
			held, isComplete := heldDespite(p, stop, link.Child)
			shown := slices.DeleteFunc(slices.Clone(held), func(name string) bool { return !isUsable(name) })
			if shown = shown[:min(len(shown), maxRemaining)]; len(shown) > 0 {
				all = append(all, &accessv1.RemainingAccess{ResourceUri: link.Child, Permissions: shown})
			}
			more, queue = more || !isComplete || len(shown) < len(held), append(queue, link.Child)
		}
	}
	return all, more || w.Err() != nil
}

// heldDespite returns the stopped permissions that the principal of a stop, or anybody if that is everyone, has on a resource or below it.
func heldDespite(p *fsm.Project, stop fsm.ResourceStop, uri string) (held []string, isComplete bool) {
	left := slices.Clone(stop.Permissions)
	if stop.All {
		left = slices.Collect(p.Permissions(""))
	}
	defer func() { slices.Sort(held) }()
	if stop.Principal == fsm.Everyone { // a member of a group can meet requirements, and have passes, that the group does not
		return heldByAnybody(p.WithoutRequirements().WithoutPasses(), uri, left)
	}
	who := fsm.Subject{Principal: stop.Principal, OnConditions: true}
	for _, permission := range left {
		if isHeldWithin(p, who, uri, permission) {
			held = append(held, permission.Name)
		}
	}
	return held, true
}

// isHeldWithin reports whether a subject has a permission on a resource or below it, at least with the parents of a request.
func isHeldWithin(p *fsm.Project, who fsm.Subject, uri string, permission *fsm.Permission) bool {
	for _, holding := range p.Intersection(who, uri, permission).After("") {
		if holding != nil {
			return true
		}
	}
	return p.DependsOnParents(who, uri, permission)
}

// heldByAnybody returns which of some permissions any principal has on a resource or below it. It modifies the slice.
func heldByAnybody(p *fsm.Project, uri string, left []*fsm.Permission) (held []string, isComplete bool) {
	grantees := rpc.Concat(p.GranteesNear(uri, true, false, nil, fsm.Grantee{}), p.InheritedGrantees(fsm.Inheritance{URI: uri, Below: true}, fsm.Grantee{}))
	grants := rpc.Map(grantees, func(g fsm.Grantee) index.Grant {
		return index.Grant{Principal: cmp.Or(g.Grant.Principal, fsm.Everyone), Pattern: cmp.Or(g.InheritedOn, g.Grant.Pattern)}
	})
	who, tried := fsm.Subject{OnConditions: true}, 0
	for g := range rpc.Concat(slices.Values([]index.Grant{{Principal: fsm.Everyone, Pattern: uri}}), grants) {
		if tried++; len(left) == 0 || tried > maxRemaining {
			return held, len(left) == 0
		}
		place, overlaps := index.Meet(g.Pattern, uri)
		if who.Principal = g.Principal; !overlaps {
			place = uri
		}
		left = slices.DeleteFunc(left, func(permission *fsm.Permission) bool {
			isHeld := p.Allows(who, place, permission)
			if isHeld {
				held = append(held, permission.Name)
			}
			return isHeld
		})
	}
	return held, true
}
