package access

import (
	"slices"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/server/internal/convert"
	"github.com/remit-io/remit/server/internal/rpc"
)

// pastLinks collects every group and role to which a path from a subject has led at any time, for one resource. Only their changes can
// have taken its access there.
type pastLinks struct {
	project      *fsm.Project // as it is now, without closed resources
	organisation fsm.ID
	ancestry     pastAncestry
	holders      []string
	roles        []fsm.ID
	// These have the place of each in its list, from 1.
	holderNumbers map[string]int
	roleNumbers   map[fsm.ID]int
}

// lostAccessQuery returns a query for the changes that lostAccess.find needs. It returns nil if finding them takes too long: the latest
// events may still have the answer.
func lostAccessQuery(w *rpc.Work, v convert.View, who fsm.Subject, ancestry pastAncestry, limits pastLimits) *fsm.HistoryQuery {
	l := &pastLinks{
		project: v.Project.AllOpen(), organisation: v.Organisation, ancestry: ancestry, holderNumbers: map[string]int{}, roleNumbers: map[fsm.ID]int{},
	}
	for _, name := range append([]string{who.Principal, fsm.Everyone}, who.Groups...) {
		l.addHolder(name)
	}
	l.addRoles(limits.roles)
	limit := w.Used() + historySteps/2
	for readHolders, readRoles := 0, 0; readHolders < len(l.holders) || readRoles < len(l.roles); {
		q := l.linksOf(l.holders[readHolders:], l.roles[readRoles:])
		readHolders, readRoles = len(l.holders), len(l.roles)
		for stored := range v.State.SearchBefore(q, fsm.Epoch{}, 0, 0, w.Budget) {
			if !w.Spend(rpc.StepsToRead(stored, 1)) || w.Used() > limit {
				return nil
			}
			if stored.Organisation() == l.organisation {
				l.follow(stored.Read().Changes, readHolders, readRoles)
			}
		}
	}
	q := l.linksOf(l.holders, l.roles).Unscoped(fsm.TypePermission)
	for _, name := range l.holders {
		if fsm.IsGroup(name) {
			q.Group(name)
		}
	}
	return q.Both(ancestry.above(q.New()), q.New().Unscoped(fsm.TypeResource, fsm.TypeLink))
}

// linksOf returns a query for the changes of the links from some holders and roles.
func (l *pastLinks) linksOf(holders []string, roles []fsm.ID) *fsm.HistoryQuery {
	q := fsm.NewHistoryQuery(l.organisation)
	from := q.New()
	for _, name := range holders {
		if name == fsm.Everyone { // which has no memberships: with those of others, its grants in all tenants would match everywhere
			q.Both(q.New().Principal(name), l.ancestry.above(q.New()))
		} else {
			from.Principal(name)
		}
	}
	for _, id := range roles {
		q.Record(id)
	}
	to := l.ancestry.above(q.New()).Unscoped(fsm.TypeMembership, fsm.TypePushedMembership)
	if !l.project.UsesScopes() { // otherwise the groups of other tenants do not matter, and a consultant can be in all of them
		to.Scoped(fsm.TypeMembership)
	}
	return q.Both(from, to)
}

// follow adds what changes have linked the first holders and roles to, or unlinked them from.
func (l *pastLinks) follow(changes []fsm.Change, holders, roles int) {
	for i := range changes {
		c := &changes[i]
		if c.Project != l.project.ID && !c.Type.IsOfProvider() {
			continue
		}
		if n := l.roleNumbers[c.ID]; c.Type == fsm.TypeRole && 0 < n && n <= roles {
			l.addRoles(slices.Concat(c.Included, c.Excluded))
		}
		switch n := l.holderNumbers[c.Grant.Principal]; {
		case n == 0 || n > holders:
		case c.Type == fsm.TypeMembership || c.Type == fsm.TypePushedMembership:
			l.addHolder(c.Name)
		case c.Type == fsm.TypeGrant && l.ancestry.isCoveredBy(c.Grant.URI):
			l.addRoles(c.Grant.Roles)
		}
	}
}

// addHolder adds a principal, and what it is linked to today.
func (l *pastLinks) addHolder(name string) {
	scope := l.project.ScopeOfPrincipal(name)
	if l.holderNumbers[name] != 0 || scope != "" && !l.ancestry.isCoveredBy(scope) {
		return
	}
	l.holders = append(l.holders, name)
	l.holderNumbers[name] = len(l.holders)
	for group := range l.project.GroupsNear(name, l.ancestry...) {
		l.addHolder(group)
	}
	for granted := range l.ancestry.grantsOf(l.project, name) {
		l.addRoles(granted.Roles)
	}
}

// addRoles adds roles, and those that they include today. It reads only their ids, since they may come from the history.
func (l *pastLinks) addRoles(roles []*fsm.Role) {
	for _, named := range roles {
		if l.roleNumbers[named.ID] != 0 {
			continue
		}
		l.roles = append(l.roles, named.ID)
		l.roleNumbers[named.ID] = len(l.roles)
		if role, exists := l.project.Role(named.ID.String()); exists {
			l.addRoles(l.project.IncludedRoles(role))
		}
	}
}
