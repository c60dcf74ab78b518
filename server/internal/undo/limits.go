package undo

import (
	"cmp"
	"slices"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
)

// limits are the restrictions and definitions that cannot be restored. Neither is the access that they limited.
type limits struct {
	// byName has the groups, the principals that stay started with their groups, and by id the roles and permissions that stay deleted
	// or wider than they were.
	byName map[string]*unit
	// byPlace has where the resources that stay open or lack a limited link inherit from, and the scopes of those roles. "" stands for the
	// whole project.
	byPlace []place
	// byRule has the stops on resources and the requirements that stay lifted, and what the other limits mean for required permissions.
	byRule []*ruleLimit
	// copies become limits if the unit stays that deletes the new permission of their split.
	copies map[*unit][]leftCopy
}

type place struct {
	uri string
	*unit
}

// maxPlaces is how many places are told apart. Any more stand for the whole project.
const maxPlaces = 100

func (p *Plan) addLimit(u *unit) {
	var names, uris []string
	switch p.addRuleLimit(u); {
	case u.Type == fsm.TypeResourceStop:
	case u.Type == fsm.TypeLink:
		uris = p.sourcesPastLimit(u)
	case u.Type == fsm.TypeGroup && (u.gives() || u.isReplaced):
		names = []string{u.On}
	case u.Type == fsm.TypePrincipal && u.gives():
		if names = slices.AppendSeq([]string{fsm.Everyone}, p.Project.Holders(fsm.Subject{Principal: u.Who})); len(names) == 1 {
			uris = []string{""} // a deactivated user has no holders, so any grant may be theirs
		}
	case u.Type == fsm.TypeResource && u.gives():
		uris = append(p.Project.Ancestors(u.On, nil), u.On)
	case u.ID != fsm.ID{} && u.Type != fsm.TypeGrant && u.gives():
		names = []string{u.ID.String()}
	case u.Type == fsm.TypeRole && u.want.exists() && u.have.widens(u.want):
		names, uris = []string{u.ID.String()}, []string{p.Project.ScopeOf(u.have.definition().name)}
	}
	for _, name := range names {
		p.byName[name] = u
	}
	for _, uri := range uris {
		if len(p.byPlace) <= maxPlaces {
			p.byPlace = append(p.byPlace, place{uri, u})
		}
	}
}

// isHeldBack reports whether a unit would give access that lacks its limit, and keeps it then.
func (p *Plan) isHeldBack(u *unit) bool {
	by := p.limitOf(u)
	for i := 0; by == nil && u.phase == ruling && i < len(u.with); i++ {
		by = p.limitOf(u.with[i])
	}
	switch {
	case by == nil:
		return false
	case by.Type == fsm.TypeGroup && by.entries[0] == u.entries[0]:
		p.keep(u, removedSince, by.later, "")
	case by.Type == fsm.TypeGroup || by.isDefinition() && by.gives():
		p.keep(u, removedSince, by.later, "cannot be restored, because its group, role or permission from revision %d cannot", by.entries[0].Revision)
	default:
		p.keep(u, by.reason, by.later, "is not restored, because a restriction from revision %d that limited it cannot be", by.entries[0].Revision)
	}
	return true
}

// limitOf returns the unit that would have to limit what another one gives, or nil. Where that is hard to tell, it assumes so.
func (p *Plan) limitOf(u *unit) *unit {
	if len(p.byName)+len(p.byPlace)+len(p.byRule) == 0 {
		return nil
	}
	widens := (u.phase == defining && u.Type != fsm.TypeGroup || u.phase == ruling && u.Type == fsm.TypeRole) && u.want.widens(u.have)
	lifts := u.phase == lifting || u.phase == ruling && (u.Type == fsm.TypePermission && u.want.widens(u.have) || u.Type == fsm.TypeResourceStop && !u.gives())
	links := u.phase == linking && u.gives()
	if !widens && !lifts && !links && u.phase != granting && u.phase != joining {
		return nil
	} else if by := cmp.Or(p.ruleLimitOf(u), p.limitOfLinks(u)); by != nil {
		return by
	}
	reach, names := u.On, []string{u.Who, u.On, u.ID.String()} // where it gives, and to whom or what
	if u.phase == joining || widens {
		reach, names = p.Project.ScopeOf(u.On+u.want.definition().name), append(names, u.want.definition().roles.without(u.have.definition().roles)...)
	}
	for i, seen := 0, map[string]bool{}; i < len(names) && p.Budget.Spend(1); i++ {
		if by := p.byName[names[i]]; by != nil && !lifts && (i < 3 || !by.gives()) {
			return by
		} else if id, isID := fsm.ParseID(names[i]); isID && !seen[names[i]] && (i > 2 || !widens) {
			_, included := p.Project.OwnOf(id)
			seen[names[i]], names = true, append(names, mapped(included, fsm.ID.String)...)
		}
	}
	if len(p.byPlace) > maxPlaces {
		return p.byPlace[maxPlaces].unit
	}
	for _, at := range p.byPlace {
		isInside := at.Type == fsm.TypeResource && isWithin(reach, at.On) && (reach != at.On || u.phase != linking) && u.Type != fsm.TypeResourceStop
		isByID := at.Type == fsm.TypeRole && (u.phase == granting || widens)
		if p.Budget.Spend(1) && !isInside && !isByID && overlaps(reach, at.uri) {
			return at.unit
		}
	}
	return nil
}

// overlaps reports whether a pattern applies on, above or below a resource. "" stands for the whole project.
func overlaps(pattern, uri string) bool {
	return pattern == "" || uri == "" || index.Covers(pattern, uri) || index.ReachesBelow(pattern, uri)
}
