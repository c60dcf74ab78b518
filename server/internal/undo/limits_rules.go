package undo

import (
	"slices"

	"github.com/remit-io/remit/fsm"
)

// A ruleLimit says what a restriction that stays lifted would have denied. An empty field stands for all.
type ruleLimit struct {
	*unit
	principal   string
	places      []string // where what it denied can come from
	permissions map[fsm.ID]bool
}

// addRuleLimit notes a stop on a resource or a requirement that stays lifted. With requirements, a resource that stays open and a role that
// stays wider also limit more: what they give can complete what the undo gives. A pass counts as a requirement of every permission.
func (p *Plan) addRuleLimit(u *unit) {
	if len(p.byRule) > maxPlaces {
		return
	}
	l, isLimited := &ruleLimit{unit: u}, true
	var ids []fsm.ID
	switch {
	case u.Type == fsm.TypeResourceStop && u.gives():
		if isLimited = u.ID != (fsm.ID{}); isLimited && (p.exists(u.ID) || p.definitions[u.ID]) {
			ids = p.decidedWith(u.ID)
		}
		if u.Who != fsm.Everyone {
			l.principal = u.Who
		}
	case u.Type == fsm.TypePermission && u.want.exists() && u.have.widens(u.want):
		ids = p.decidedWith(u.ID)
	case !p.hasRequirements():
		return
	case u.Type == fsm.TypeResource && u.gives():
		p.readRules()
		for id, required := range p.requires {
			ids = append(append(ids, id), required...)
		}
	case u.Type == fsm.TypeRole && u.want.exists() && u.have.widens(u.want):
		p.readRules()
		isPassedOn := p.limitsLinks(u.ID)
		ids = p.decidedWith(slices.DeleteFunc(p.givenBy(u.ID), func(id fsm.ID) bool {
			return !isPassedOn && p.requires[id] == nil && p.requiredBy[id] == nil && !slices.Contains(p.passes(), id)
		})...)
	default:
		return
	}
	isPass := func(id fsm.ID) bool { return slices.Contains(p.passes(), id) }
	if slices.ContainsFunc(ids, isPass) || u.Type == fsm.TypeResource && len(p.passes()) > 0 {
		isLimited, ids = false, nil
	} else if isLimited {
		ids = append(ids, p.passes()...)
	}
	if isLimited && len(ids) == 0 {
		return
	}
	// The permissions of one stop are one limit, and so are the requirements of one entry. Too many limits stand for the whole project.
	same := slices.IndexFunc(p.byRule, func(other *ruleLimit) bool {
		return isLimited && other.permissions != nil && u.Type != fsm.TypeRole && other.Type == u.Type && other.Who == u.Who && other.On == u.On &&
			other.entries[0] == u.entries[0]
	})
	if same >= 0 {
		l = p.byRule[same]
	} else if p.byRule = append(p.byRule, l); len(p.byRule) > maxPlaces {
		*l = ruleLimit{unit: u}
		return
	} else if path := p.pathOf(u); path != "" {
		l.places = p.sourcesOf(path)
	}
	if isLimited && l.permissions == nil {
		l.permissions = map[fsm.ID]bool{}
	}
	for _, id := range ids {
		l.permissions[id] = true
	}
}

// pathOf returns the resource or scope to which a unit's record applies, or "" for the whole project.
func (p *Plan) pathOf(u *unit) string {
	switch u.Type {
	case fsm.TypeRole:
		return p.Project.ScopeOf(longer(u.have, u.want).definition().name)
	case fsm.TypeMembership:
		return p.Project.ScopeOf(u.On)
	}
	return u.On
}

// sourcesOf returns a resource, and those outside that it or one below it inherits from. It returns nil if those are too many, or if a
// resource outside can get a required permission through it.
func (p *Plan) sourcesOf(uri string) []string {
	project := p.Project.AllOpen()
	for link := range project.LinksTo(uri, fsm.Link{}) {
		if !p.hasRequirements() {
			break
		} else if !p.Budget.Spend(1) || !isWithin(link.Child, uri) {
			return nil
		}
	}
	all := append(project.Ancestors(uri, nil), uri)
	for link := range project.LinksFrom(uri, fsm.Link{}) {
		if !isWithin(link.Parent, uri) && !slices.Contains(all, link.Parent) {
			all = append(append(all, link.Parent), project.Ancestors(link.Parent, nil)...)
		}
		if !p.Budget.Spend(1) || len(all) > maxPlaces {
			return nil
		}
	}
	return all
}

// givenBy returns some permissions and roles, and all that those roles have.
func (p *Plan) givenBy(ids ...fsm.ID) (all []fsm.ID) {
	for seen := map[fsm.ID]bool{}; len(ids) > 0 && p.Budget.Spend(1); ids = ids[1:] {
		if id := ids[0]; !seen[id] {
			permissions, roles := p.Project.OwnOf(id)
			seen[id], all, ids = true, append(all, id), append(append(ids, permissions...), roles...)
		}
	}
	return all
}

// ruleLimitOf is limitOf for a ruleLimit, and for a stop in the whole project that would limit a unit that lifts a rule.
func (p *Plan) ruleLimitOf(u *unit) *unit {
	stopped := u.Who
	if u.Type == fsm.TypePermission && u.have.exists() {
		stopped = fsm.Everyone
	}
	if by := p.byName[stopped]; by != nil && by.Type == fsm.TypePrincipal && (u.Type == fsm.TypeResourceStop || u.Type == fsm.TypePermission) {
		return by
	} else if len(p.byRule) == 0 {
		return nil
	}
	var given []fsm.ID // nil if it can be anything
	if u.Type == fsm.TypeRole {
		given = p.givenBy(append(mapped(u.want.parts().ids(), func(text string) fsm.ID { id, _ := fsm.ParseID(text); return id }), u.ID)...)
	} else if u.ID != (fsm.ID{}) && u.Type != fsm.TypeLink {
		given = p.givenBy(u.ID)
	}
	for _, l := range p.byRule {
		// A request can name any group for a principal, and everyone counts as a group.
		isToOther := l.principal != "" && u.Who != "" && u.Type != fsm.TypeLink && u.Who != l.principal && !fsm.IsGroup(u.Who)
		isUnrelated := l.permissions != nil && given != nil && !slices.ContainsFunc(given, func(id fsm.ID) bool { return l.permissions[id] })
		if p.Budget.Spend(1+len(given)) && !isToOther && !isUnrelated && p.reaches(u, l) {
			return l.unit
		}
	}
	return nil
}

// reaches reports whether what a unit gives can apply where a limit would, or pass through there.
func (p *Plan) reaches(u *unit, l *ruleLimit) bool {
	reach, limited := p.pathOf(u), p.pathOf(l.unit)
	if l.places == nil || slices.ContainsFunc(l.places, func(uri string) bool { return overlaps(reach, uri) }) {
		return true
	}
	return u.Type == fsm.TypeLink && slices.ContainsFunc(u.all(), func(link *unit) bool {
		parents := append(p.Project.AllOpen().Ancestors(link.Who, nil), link.Who)
		return link.gives() && slices.ContainsFunc(parents, func(uri string) bool { return isWithin(uri, limited) })
	})
}
