package preview

import (
	"cmp"
	"maps"
	"slices"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/journal"
	"github.com/remit-io/remit/fsm/internal/project"
)

// ruleDependencies are what an effect depends on through requirements, stops on resources and limited links. A later change of those can
// widen a gain as well as a loss, so both directions conflict.
type ruleDependencies struct {
	*effectSearch                 // has the zone, and the affected permissions with their terms and dependents
	changed       map[number]bool // the affected permissions without those
	// lifts says that a requirement changes, a stop is lifted, or a limited link passes on something else. Then the effect also depends on
	// the grants of the permissions themselves.
	lifts bool
	// widens says that the changes may give access.
	widens bool
	// anyone says that holders does not tell who is affected. With hasRoles, it lacks the holders of changed roles. With hasGroups, a
	// member of any group may be affected. Otherwise groups has those of the affected users.
	anyone, hasRoles, hasGroups bool
	groups                      map[string]bool

	// These describe the limited links that the zone inherits through. limitingRoles has the included ones too.
	hasLimitedLinks bool
	usedPasses      map[number]bool
	limitingRoles   map[sideRole]bool

	holdsChanged, holdsNeeded map[string]bool // caches, by principal
}

// onRules returns the rule dependencies. They are found on first use, since few projects need them.
func (d *Dependencies) onRules() *ruleDependencies {
	if d.ruled != nil {
		return d.ruled
	}
	s := newSearch(newEffect(d.before.Project, d.after.Project))
	r := &ruleDependencies{
		effectSearch: s, groups: map[string]bool{}, holdsChanged: map[string]bool{}, holdsNeeded: map[string]bool{},
		usedPasses: map[number]bool{}, limitingRoles: map[sideRole]bool{},
	}
	d.ruled = r
	for _, c := range d.changes {
		s.addChange(c)
		if n, ok := r.numberOf(c.ID); ok && c.Type == journal.TypePermission && c.Requirements != c.Before.Requirements {
			s.concerned[n] = true // even if a later change has made the requirement redundant
		}
		r.lifts = r.lifts || c.Type == journal.TypeResourceStop && c.Action == journal.Started
		r.widens = r.widens || givesMore(c) || slices.Contains([]journal.Action{journal.Granted, journal.Started, journal.Opened, journal.Linked}, c.Action)
	}
	for _, m := range d.moves {
		s.relinked[m.From], s.relinked[m.To], s.all, r.widens = true, true, true, true
	}
	if s.concernsPass() {
		for _, scope := range s.scopes {
			s.passPatterns[scope] = true
		}
	}
	s.addRoleLinks()
	s.addPassLinks()
	for _, uri := range slices.AppendSeq(s.scopes, maps.Keys(s.relinked)) {
		s.addPlace(uri)
	}
	r.lifts = r.lifts || len(s.reruled) > 0 || s.changesLimits
	r.widens = r.widens || len(s.reruled) > 0 || s.changesLimits
	r.anyone, r.hasRoles = len(s.reruled)+len(s.relinked) > 0 || s.holders[base.Everyone], len(s.scopes) > 0
	r.hasGroups = r.hasRoles || base.Any(maps.Keys(s.holders), project.IsGroup)
	for holder := range s.holders {
		for _, side := range s.sides() {
			for group := range side.project.Holders(project.Subject{Principal: holder}) {
				r.groups[group] = true
			}
		}
	}
	r.changed = maps.Clone(s.concerned)
	s.useRules(s.concernTerms(), false)
	s.findZone(true, true)
	r.addLimits()
	return r
}

// dependsOnGrants reports whether the effect depends on other grants than those that the changes name.
func (d *Dependencies) dependsOnGrants() bool {
	hasRules := func(p project.View) bool { return p.HasRequirements() || p.HasLimitedLinks() }
	if !d.liftsStop && !hasRules(d.before) && !hasRules(d.after) {
		return false
	}
	r := d.onRules()
	return r.lifts || r.rules.hasTerms || r.hasLimitedLinks
}

// changesRules reports whether a later change can alter the effect: one of a requirement, a stop or a limiting role, or of who is granted
// a required permission or a pass.
func (d *Dependencies) changesRules(c *Change) bool {
	switch {
	case c.Type == journal.TypePermission:
		return c.Action != journal.Created && c.Requirements != c.Before.Requirements && d.onRules().changesRequirements(c)
	case c.Type == journal.TypeResourceStop:
		return d.onRules().changesStop(c)
	}
	return d.dependsOnGrants() && d.ruled.changesGrants(c)
}

func (r *ruleDependencies) changesRequirements(c *Change) bool {
	had := project.PermissionsIn(project.RequirementsIn(&c.Before))
	return r.isAffected(c.ID) || slices.ContainsFunc(had, func(old project.RequiredPermission) bool { return r.isAffected(old.ID) })
}

// changesStop counts a lifted stop whatever it was limited to, like the start of a principal in the project.
func (r *ruleDependencies) changesStop(c *Change) bool {
	isAffected := func(p *Permission) bool { return r.isAffected(p.ID) }
	isOfAny := c.Action == journal.Started || len(c.Grant.Permissions) == 0
	return (r.all || isOfAny && len(r.concerned) > 0 || slices.ContainsFunc(c.Grant.Permissions, isAffected)) &&
		r.isRelevant(c.Grant.URI) && r.isShared(c.Grant.Principal)
}

func (r *ruleDependencies) changesGrants(c *Change) bool {
	who, p := c.Grant.Principal, r.after.project
	switch c.Type {
	case journal.TypeGrant:
		return r.givesNeeded(c.Grant.Permissions, c.Grant.Roles) && r.isRelevant(c.Grant.URI) && r.isShared(who)
	case journal.TypeMembership, journal.TypePushedMembership:
		return r.isShared(who) && base.Any(p.Holders(project.Subject{Principal: c.Name}), r.isGrantedNeeded)
	case journal.TypePrincipal, journal.TypePushedUser:
		return c.Action == journal.Started && r.lifts && r.isShared(who)
	case journal.TypeGroup, journal.TypePushedGroup: // its grants are gone, so any of them may have mattered
		return c.Action == journal.Deleted && r.isRelevant(cmp.Or(p.ScopeOfPrincipal(c.Name), "/"))
	case journal.TypeRole:
		return r.changesLimitingRole(c) || r.isRelevant(cmp.Or(p.ScopeOf(c.Name), "/")) && r.changesRole(c)
	case journal.TypeResource:
		return r.widens && r.isRelevant(c.Grant.URI)
	case journal.TypeLink:
		return r.widens && (r.isRelevant(c.Grant.URI) || r.isRead(c.Parent))
	}
	return false
}

func (r *ruleDependencies) changesRole(c *Change) bool {
	roles := slices.Concat(c.Included, c.Excluded)
	switch {
	case c.Action == journal.Deleted:
		return true
	case c.Action == journal.Created && !journal.IsUndeleted(c): // nobody has it yet
		return false
	case c.Action == journal.Created || c.Conditions != c.Before.Conditions:
		roles = append(roles, &Role{ID: c.ID})
	}
	return r.givesNeeded(slices.Concat(c.Added, c.Removed), roles)
}

// numberOf returns the number of a permission. Those of the history have only an ID.
func (r *ruleDependencies) numberOf(id ID) (_ number, ok bool) {
	for _, s := range r.sides() {
		if permission, ok := s.project.PermissionTable().ByID(id); ok {
			return project.NumberOf(permission), true
		}
	}
	return 0, false
}

func (r *ruleDependencies) isAffected(permission ID) bool {
	n, ok := r.numberOf(permission)
	return ok && (r.isConcerned(n) || r.usedPasses[n])
}

// isNeeded reports whether the effect depends on the grants of a permission: an affected one requires it, or it requires one that changes.
// It also depends on those of the passes.
func (r *ruleDependencies) isNeeded(n number) bool {
	if r.usedPasses[n] {
		return true
	}
	return n != stopped && r.isConcerned(n) && (r.lifts || slices.ContainsFunc([]*side{&r.before, &r.after}, func(s *side) bool {
		permission, ok := s.project.PermissionTable().ByNumber(n)
		return ok && r.budget.Spend(project.ResolveSteps) &&
			(s.project.RequiredBy(permission) != nil || slices.ContainsFunc(s.termsOf(n), func(t term) bool { return r.all || r.changed[t.permission] }))
	}))
}

func (r *ruleDependencies) givesNeeded(permissions []*Permission, roles []*Role) bool {
	return slices.ContainsFunc(permissions, func(p *Permission) bool {
		n, ok := r.numberOf(p.ID)
		return ok && r.isNeeded(n)
	}) || slices.ContainsFunc(roles, func(named *Role) bool {
		return slices.ContainsFunc([]*side{&r.before, &r.after}, func(s *side) bool {
			role, ok := s.project.RoleTable().ByID(named.ID)
			return ok && slices.ContainsFunc(r.itemGives(s, project.NumberOf(role)), func(l limited) bool { return r.budget.Spend(1) && r.isNeeded(l.permission) })
		})
	})
}

// isGrantedNeeded reports whether a principal has its own grant of a needed permission in the zone.
func (r *ruleDependencies) isGrantedNeeded(principal string) bool {
	return cached(r.holdsNeeded, principal, func() bool {
		return slices.ContainsFunc(r.grantedTo(&r.after, principal), func(g granted) bool { return r.isNeeded(g.permission) })
	})
}

// isShared reports whether a principal is affected by the changes, or may have a member that is.
func (r *ruleDependencies) isShared(principal string) bool {
	if r.anyone || principal == base.Everyone {
		return true
	}
	if project.IsGroup(principal) {
		return r.hasGroups || r.groups[principal]
	}
	return r.holders[principal] || base.Any(r.before.project.Holders(project.Subject{Principal: principal}), func(holder string) bool {
		return r.holders[holder] || r.hasRoles && cached(r.holdsChanged, holder, func() bool {
			return !slices.Equal(r.grantedTo(&r.before, holder), r.grantedTo(&r.after, holder))
		})
	})
}

// addRulesTo adds the changes that changesRules can report as conflicts. The query already has the permissions and the unscoped roles.
func (d *Dependencies) addRulesTo(q *journal.HistoryQuery) {
	if q.Unscoped(journal.TypeResourceStop); !d.dependsOnGrants() {
		return
	}
	z := d.ruled.rules.zone
	if z == nil {
		q.Everything()
		return
	}
	q.Unscoped(journal.TypeMembership, journal.TypePushedMembership, journal.TypeGroup, journal.TypePushedGroup)
	if !d.after.UsesScopes() {
		q.Scoped(journal.TypeMembership, journal.TypeGroup)
	}
	for _, place := range d.ruled.places {
		if q.Above(place); z.isSubtree[place] {
			q.Near(place)
		}
	}
}
