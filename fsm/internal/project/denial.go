package project

import (
	"cmp"
	"slices"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/index"
)

// A DenialReason says why a check was denied.
type DenialReason = eval.DenialReason

// These are the reasons. If several are true, the first is reported, except that the last three come right after DeniedStopped.
const (
	DeniedNoSuchPermission  = eval.NoSuchPermission
	DeniedStopped           = eval.Stopped
	DeniedConditionNotMet   = eval.ConditionNotMet
	DeniedHoldsNothing      = eval.HoldsNothing
	DeniedHeldElsewhere     = eval.HeldElsewhere
	DeniedNotHeld           = eval.NotHeld
	DeniedStoppedOnResource = eval.StoppedOnResource
	DeniedRequirementNotMet = eval.RequirementNotMet
	LinkLimited             = eval.LinkLimited
)

// A Denial says why a subject does not have a permission on a resource, and which grants come closest.
type Denial struct {
	Reason    DenialReason
	Unmet     []UnmetCondition
	ClosedOff *Source  // a grant that would give the permission if no resource was closed
	HeldOn    []string // where the subject has the permission
	// HeldWithParents replaces an empty HeldOn. It has where the subject has the permission if a request's parent meets UnmetRequirement.
	HeldWithParents  []string
	UnmetRequirement *Permission
	// HeldConditionally says that the subject has it in those places only with other values, and nowhere with those of the request.
	HeldConditionally bool
	// HoldsNothing says that neither the principal nor one of its groups has a grant. Those to everyone do not count.
	HoldsNothing bool
	// ClosedParent is like ClosedOff, for a grant that is blocked beyond a link, and not on the resource's own path.
	ClosedParent *ClosedParent
	// Stop is the stop for DeniedStoppedOnResource, unless it is redacted. Requirement is the first unmet one for DeniedRequirementNotMet.
	Stop        *ResourceStop
	Requirement *Term
	Clause      Clause  // Requirement and its alternatives
	Blocked     *Source // a grant that would give the permission without either; may be nil
	// BlockingLink is the link for LinkLimited, unless it is redacted.
	BlockingLink *BlockingLink
	// SearchedBelow is set if Reason and HeldOn describe only this subtree, because the subject has too many groups in other scopes.
	SearchedBelow string
}

// A ClosedParent is a closed resource on or above a linked ancestor, with a grant that it blocks.
type ClosedParent struct {
	URI    string
	Source Source
}

// An UnmetCondition is a condition that prevents a granted role from giving a permission. Role has the condition: it is the granted role,
// or one that it includes. URI is the pattern of the grant.
type UnmetCondition struct {
	Condition
	Role *Role
	URI  string
}

// WhyDenied explains why a subject does not have a permission on the canonical URI. wanted is nil if there is no such permission. It lists
// up to maxUnmet conditions, which must be at least 1, and up to maxHeldOn resources. If maxHeldOn is 0, it skips that search, and reports
// DeniedNotHeld in place of DeniedHeldElsewhere.
func (p *Project) WhyDenied(who Subject, uri string, wanted *Permission, maxUnmet, maxHeldOn int) (d Denial) {
	return p.WhyDeniedWithin("/", who, uri, wanted, maxUnmet, maxHeldOn)
}

// WhyDeniedWithin is WhyDenied for the grants that apply to one subtree, which contains the URI.
func (p *Project) WhyDeniedWithin(subtree string, who Subject, uri string, wanted *Permission, maxUnmet, maxHeldOn int) (d Denial) {
	switch {
	case wanted == nil:
		return Denial{Reason: DeniedNoSuchPermission}
	case p.isStopped(&who):
		return Denial{Reason: DeniedStopped}
	}
	if d, found := p.restriction(who, uri, wanted); found {
		return d
	}
	granting := p.WithoutRequirements()
	d.Unmet = granting.unmet(who, uri, wanted, maxUnmet)
	if subtree == "/" && p.hasGroupsByScope() && p.holdersNear(who, uri).omitted() > base.MaxMemberships {
		subtree = cmp.Or(p.ScopeAbove(uri), uri) // hints from thousands of other tenants are not worth the search
		d.SearchedBelow = subtree
	} else {
		d.HoldsNothing = p.holdsNothing(who, subtree)
	}
	d.ClosedOff, d.ClosedParent = granting.closedOff(who, uri, wanted)
	if maxHeldOn > 0 {
		d.HeldOn = p.heldOn(who, subtree, uri, wanted, maxHeldOn)
		if len(d.HeldOn) == 0 && len(d.Unmet) == 0 && (p.conditional.Len() > 0 || p.requirements != nil) {
			p.findHeldInOtherRequests(&d, who, subtree, uri, wanted, maxHeldOn)
		}
	}
	d.Reason = eval.ReasonOf(len(d.Unmet) > 0, d.HoldsNothing, len(d.HeldOn)+len(d.HeldWithParents) > 0)
	return d
}

// findHeldInOtherRequests adds to a denial where the subject has the permission with other values, or else with other parents, or both.
func (p *Project) findHeldInOtherRequests(d *Denial, who Subject, subtree, uri string, wanted *Permission, most int) {
	anyValues := who
	anyValues.OnConditions = true
	d.HeldOn = p.heldOn(anyValues, subtree, uri, wanted, most)
	d.HeldConditionally = len(d.HeldOn) > 0
	if d.HeldConditionally || !p.requirements.of(wanted.number).takesGrants() {
		return
	}
	search := NewParentSearch(p)
	d.HeldWithParents, d.UnmetRequirement = search.heldWithParents(who, subtree, uri, wanted, most)
	if d.UnmetRequirement == nil {
		d.HeldWithParents, d.UnmetRequirement = search.heldWithParents(anyValues, subtree, uri, wanted, most)
		d.HeldConditionally = d.UnmetRequirement != nil
	}
}

// closedOff returns grants that would give the permission if no resource was closed, by where they are blocked.
func (p *Project) closedOff(who Subject, uri string, wanted *Permission) (own *Source, parent *ClosedParent) {
	isClosed := func(uri string) bool { return p.ClosedAbove(uri) != "" }
	if p.closed == nil || !isClosed(uri) && !slices.ContainsFunc(p.Ancestors(uri, who.Parents), isClosed) {
		return nil, nil
	}
	for by, err := range p.AllOpen().Giving(who, uri, wanted) {
		if err != nil {
			break
		}
		switch at := p.blockedAt(uri, by); {
		case at == uri:
			return &by, parent
		case at != "" && parent == nil && !p.redaction.hides(at):
			parent = &ClosedParent{p.ClosedAbove(at), by}
		}
	}
	return nil, parent
}

// blockedAt follows the links of a source from the canonical URI, and returns the first resource at which a closed one blocks it, if any.
func (p *Project) blockedAt(uri string, by Source) string {
	for _, link := range by.Links {
		if len(link.Child) <= len(p.ClosedAbove(uri)) {
			return uri
		}
		uri = link.Parent
	}
	if p.Applies(by.URI, uri) {
		return ""
	}
	return uri
}

// heldOn returns some resources on which the subject has a permission. Within a scope, it leaves out what other tenants have granted to
// everyone: that says nothing about the subject, and grows with the project.
func (p *Project) heldOn(who Subject, subtree, uri string, wanted *Permission, most int) (all []string) {
	holdings, grants := p.Holdings(who, subtree, wanted), p.GrantsOf(who, subtree, wanted, index.Grant{})
	if p.toEveryone && !who.WithoutEveryone && !who.WithoutGroups && (who.Principal == base.Everyone || !IsGroup(who.Principal)) {
		if scope := p.ScopeAbove(uri); scope != "" && subtree == "/" {
			own := who
			own.WithoutEveryone = true
			grants = p.GrantsOf(Subject{Principal: base.Everyone}, scope, wanted, index.Grant{})
			if grants = base.Where(grants, func(g index.Grant) bool { return eval.Overlaps(g.Pattern, scope) }); who.Principal != base.Everyone {
				grants = base.Chained(p.GrantsOf(own, "/", wanted, index.Grant{}), grants)
			}
		}
	}
	for g := range Metered(p, 1, grants) {
		if held, ok := holdings.Of(who.Principal, g); ok {
			if all = append(all, held.URI); len(all) == most {
				break
			}
		}
	}
	return all
}

func (p *Project) unmet(who Subject, uri string, wanted *Permission, most int) (all []UnmetCondition) {
	who.OnConditions = true
	for by := range p.Giving(who, uri, wanted) { // an error comes last, and without roles
		for _, role := range by.rolesOnWays() {
			for _, c := range role.Conditions() {
				if c.rule().IsMetBy(who.Values, who.user()) {
					continue
				}
				if all = append(all, UnmetCondition{c, role, by.URI}); len(all) >= most {
					return all
				}
			}
		}
	}
	return all
}

// rolesOnWays returns the granted roles, and the included ones through which they give the permission, each once.
func (s *Source) rolesOnWays() []*Role {
	var all []*Role
	for _, role := range s.Roles {
		all = append(all, role)
		for _, way := range s.Ways[role] {
			all = append(all, way.Included...)
		}
	}
	seen := map[*Role]bool{}
	return slices.DeleteFunc(all, func(r *Role) (isRepeated bool) {
		isRepeated, seen[r] = seen[r], true
		return isRepeated
	})
}

func (p *Project) holdsNothing(who Subject, subtree string) bool {
	who.WithoutEveryone = true
	for g := range p.GrantsOf(who, subtree, nil, index.Grant{}) {
		if !p.budget.Spend(1) {
			break
		}
		if eval.Overlaps(g.Pattern, subtree) && p.Grant(g.Principal, g.Pattern).HoldsAnything() {
			return false
		}
	}
	return true
}

// A ChainEnd is an ancestor from which no link leads further.
type ChainEnd struct {
	URI   string
	Links []Link // that lead to it
}

// ChainEnds returns up to so many of the canonical URI's ancestors that have no parents, or whose parents a closed resource cuts off.
func (p *Project) ChainEnds(uri string, requested *RequestLinks, most int) (ends []ChainEnd) {
	if !p.followsLinks(requested) {
		return nil
	}
	all, graph := p.ancestry(nil, uri, requested), p.graph(requested)
	for i := 1; i < len(all) && len(ends) < most; i++ {
		if !graph.HasParents(all[i]) && !p.redaction.hides(all[i].URI) {
			ends = append(ends, ChainEnd{all[i].URI, all.Chain(i, p.links)})
		}
	}
	return ends
}
