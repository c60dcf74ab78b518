package revocations

import (
	"slices"
	"strings"

	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/planner"
)

// extent returns a subject that stands for many records. Its removal applies to all that the cluster has of them, whatever it found then.
func extent(a aspect, principal, resource string) subject {
	return subject{aspect: a, Record: planner.Record{Principal: principal, Resource: resource}}
}

func (s subject) isExtent() bool {
	return s.aspect == allAccess || s.aspect == allOnResource || s.aspect == grantsOn || s.aspect == grantsBelow || s.aspect == allBetween
}

// extentsOf returns those that include a record.
func extentsOf(r planner.Record, usesScopes bool) (all []subject) {
	scope := ""
	if usesScopes { // otherwise a name such as admin@/org/1 is ordinary text
		scope = api.ScopeInName(r.Name)
	}
	addUpwards := func(a aspect, principal, path string) {
		for ; len(path) > 1 && path[0] == '/'; path = path[:strings.LastIndexByte(path, '/')] {
			all = append(all, extent(a, principal, path))
		}
	}
	switch r.Kind {
	case planner.Grant:
		all = append(all, allAccessOf(r.Principal, ""), extent(grantsOn, r.Principal, r.Resource), extent(grantsBelow, r.Principal, "/"))
		addUpwards(allAccess, r.Principal, r.Resource)
		addUpwards(grantsBelow, r.Principal, r.Resource)
		addUpwards(allOnResource, "", r.Resource)
	case planner.Membership:
		all = append(all, allAccessOf(r.Principal, ""), allAccessOf(r.Name, ""))
		addUpwards(allAccess, r.Principal, scope)
		addUpwards(allOnResource, "", scope)
	case planner.Link:
		all = append(all, extent(allBetween, r.Name, r.Resource))
		addUpwards(allOnResource, "", r.Resource)
		addUpwards(allOnResource, "", r.Name)
	case planner.Role, planner.Group:
		addUpwards(allOnResource, "", scope)
	}
	return all
}

// addRemovalOfExtent gives a stored record the removal of an extent as its cause, unless it came back later.
func (p *projectPlan) addRemovalOfExtent(r planner.Record, usesScopes bool) {
	if len(p.extents) == 0 {
		return
	}
	for _, e := range extentsOf(r, usesScopes) {
		for _, removal := range p.extents[e] {
			old, hasCause := p.causes[r]
			namesFormerName := old.renamed == e.Principal && !removal.isCarried
			hasMovedAway := old.movedTo != "" && (e.Resource != "" || namesFormerName)
			endsSooner := hasCause && old.until < removal.until
			if !hasMovedAway && !endsSooner && !p.isDecidedSince(r, removal.at) {
				p.causes[r] = removal
			}
		}
	}
}

// isDecidedSince reports whether a lost change at or after a place is about a stored record.
func (p *projectPlan) isDecidedSince(r planner.Record, since place) bool {
	return slices.ContainsFunc(p.subjectsOf(r), func(s subject) bool {
		return p.decisions[s].at.compare(since) >= 0 || p.loss.mapped[scopedSubject{p.scope, s}].compare(since) >= 0
	})
}

// subjectsOf is the inverse of resolve: all that can stand for a stored record in the lost changes.
func (p *projectPlan) subjectsOf(r planner.Record) (all []subject) {
	s := subject{Record: r}
	if s.hasID() {
		for _, id := range p.idsOf(r.Name, r.IsRole || r.Kind == planner.Role) {
			s.Name = id
			all = append(all, s)
		}
		return all
	}
	passes, roles := []string{""}, []string{""}
	if r.HoldersOf != "" {
		passes = p.idsOf(r.HoldersOf, false)
	}
	if r.UpTo != "" {
		roles = p.idsOf(r.UpTo, true)
	}
	for _, pass := range passes {
		for _, role := range roles {
			s.HoldersOf = pass
			s.UpTo = role
			all = append(all, s)
		}
	}
	return all
}

// idsOf is the inverse of nameOf: the ID of a role or permission, and those of the lost ones that it replaces.
func (p *projectPlan) idsOf(name string, isRole bool) (ids []string) {
	if p.lostIDs == nil {
		p.lostIDs = map[string][]string{}
		for id, name := range p.loss.names {
			if id != "" {
				p.lostIDs[name] = append(p.lostIDs[name], id)
			}
		}
	}
	for _, id := range p.lostIDs[name] {
		if current, _ := p.nameOf(id, isRole); current == name {
			ids = append(ids, id)
		}
	}
	if isRole {
		return append(ids, p.getRole(name).GetId())
	}
	return append(ids, p.getPermission(name).GetId())
}
