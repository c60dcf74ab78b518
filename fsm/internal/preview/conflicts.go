package preview

import (
	"maps"
	"slices"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/fsm/internal/journal"
	"github.com/remit-io/remit/fsm/internal/project"
	"github.com/remit-io/remit/index"
)

// Dependencies are what the effect of some changes depends on in one project. Access is a path from a principal through groups, a grant
// and roles to a permission. A change adds one step, and depends on the other steps of the paths through it.
type Dependencies struct {
	Scope         Scope
	before, after project.View // without and with the changes
	budget        *Budget

	targets   map[string]bool // patterns that the commands name, even those that change nothing now
	resources map[string]bool // patterns where something changes
	opened    []string
	moves     Moves
	given     map[string]bool     // patterns that are granted on, linked or opened
	heirs     map[string][]string // by ancestor, the linked or opened resources that inherit from it
	passedOn  map[string]bool     // patterns whose grants they inherit
	reached   map[string]bool     // patterns where a joined group has grants
	gainers   map[string]bool     // principals that gain something, and the groups inside them
	joined    map[string]bool     // groups that get members, and the groups that contain them
	roles     map[ID]*Role        // that are given or changed, and those that they include
	widened   map[ID]bool         // roles that give more than before
	carriers  map[ID]bool         // of the roles looked at so far, whether they are or include a widened one
	holders   map[string]bool     // of the principals looked at so far, whether they were granted a carrier
	names     map[recordName]bool
	// isComplete is set once the grants of joined groups were read. That is lazy: they can be many, and they matter to few writes.
	isComplete bool

	changes   []*Change
	liftsStop bool
	ruled     *ruleDependencies // see onRules
}

// A recordName is how a request names a role or a permission.
type recordName struct {
	of   journal.RecordType
	name string
}

// NewDependencies returns empty dependencies for two versions of a project.
func NewDependencies(scope Scope, before, after *Project, budget *Budget) *Dependencies {
	return &Dependencies{
		Scope: scope, before: project.ViewOf(before.WithBudget(budget)), after: project.ViewOf(after.WithBudget(budget)), budget: budget,
		targets: map[string]bool{}, resources: map[string]bool{}, reached: map[string]bool{}, gainers: map[string]bool{},
		joined: map[string]bool{}, roles: map[ID]*Role{}, names: map[recordName]bool{},
		widened: map[ID]bool{}, carriers: map[ID]bool{}, holders: map[string]bool{},
		given: map[string]bool{}, heirs: map[string][]string{}, passedOn: map[string]bool{},
	}
}

// AddTarget adds a pattern that a command names.
func (d *Dependencies) AddTarget(pattern string) { d.targets[pattern] = true }

// Add adds the dependencies of one of the previewed changes.
func (d *Dependencies) Add(c *Change) {
	switch d.changes = append(d.changes, c); {
	case c.Type == journal.TypeResourceStop:
		d.resources[c.Grant.URI], d.liftsStop = true, d.liftsStop || c.Action == journal.Started
	case c.Type == journal.TypeGrant:
		d.resources[c.Grant.URI] = true
		if c.Action == journal.Granted {
			d.given[c.Grant.URI] = true
			d.addGrant(c.Grant)
		}
	case c.Type == journal.TypeMembership && c.Action == journal.Granted:
		d.addGainer(c.Grant.Principal)
		if !d.joined[c.Name] {
			for group := range d.after.Holders(project.Subject{Principal: c.Name}) {
				d.joined[group] = true
			}
		}
	case c.Type == journal.TypePrincipal && c.Action == journal.Started: // it regains whatever its groups have by then
		for holder := range d.after.Holders(project.Subject{Principal: c.Grant.Principal}) {
			d.joined[holder] = true
		}
	case c.Type == journal.TypeResource:
		d.resources[c.Grant.URI] = true
		if c.Action == journal.Opened {
			d.addOpened(c.Grant.URI)
			d.addInherited(c)
		}
	case c.Type == journal.TypeLink:
		d.resources[c.Grant.URI] = true
		if c.Action == journal.Linked {
			d.resources[c.Parent] = true
			d.addInherited(c)
		}
	case c.Type == journal.TypeRole:
		d.names[recordName{c.Type, c.Name}] = true
		d.addRole(c.Name)
		if c.Action == journal.Updated && givesMore(c) {
			d.widened[c.ID] = true
		}
	case c.Type == journal.TypePermission:
		d.names[recordName{c.Type, c.Name}] = true
	}
}

// AddMove adds what a resource inherits at its destination and did not inherit at its source.
func (d *Dependencies) AddMove(m Move) {
	d.moves = append(d.moves, m)
	d.targets[m.From], d.targets[m.To], d.resources[m.From], d.resources[m.To] = true, true, true, true
	for g := range d.after.GranteesNear(m.To, true, false, nil, project.Grantee{}) {
		if !d.budget.Spend(project.HoldingSteps) {
			return
		}
		if _, arrives := d.after.Narrow(g.Grant.Pattern, m.To); arrives && d.differsAcross(m, g.Grant.Pattern) {
			d.addGrant(d.after.Grant(g.Principal, g.Grant.Pattern))
		}
	}
	shared := d.before.Ancestors(m.From, nil)
	d.addSources(m.To, slices.DeleteFunc(d.after.Ancestors(m.To, nil), func(uri string) bool {
		return d.budget.Spend(len(shared)) && slices.Contains(shared, uri)
	}))
}

// differsAcross reports whether a grant or link on a pattern reaches other parts of a resource after a move than before.
func (d *Dependencies) differsAcross(m Move, pattern string) bool {
	left, wasReached := d.before.Narrow(pattern, m.From)
	arrived, isReached := d.after.Narrow(pattern, m.To)
	return wasReached != isReached || isReached && Rebase(left, m.From, m.To) != arrived
}

// changesMove reports whether a later grant or link changed who gains or loses access by a move. What is inside the source moves along.
func (d *Dependencies) changesMove(c *Change) bool {
	return (c.Type == journal.TypeGrant || c.Type == journal.TypeLink) && c.Grant.URI != "" && slices.ContainsFunc(d.moves, func(m Move) bool {
		return !d.budget.Spend(project.ResourceSteps) || !index.Covers(m.From, c.Grant.URI) && d.differsAcross(m, c.Grant.URI)
	})
}

func (d *Dependencies) addGrant(g Grant) {
	d.addGainer(g.Principal)
	for _, r := range g.Roles {
		d.addRole(r.Name)
	}
}

// addOpened adds the grants above that reach into a resource once it is open.
func (d *Dependencies) addOpened(uri string) {
	d.opened = append(d.opened, uri)
	for g := range project.Metered(d.after.Project, project.HoldingSteps, d.after.GranteesNear(uri, false, false, nil, project.Grantee{})) {
		if d.reachesIn(g.Grant.Pattern, uri) {
			d.addGrant(d.after.Grant(g.Principal, g.Grant.Pattern))
		}
	}
}

// reachesIn reports whether a grant on a pattern applies to a resource only because that is open.
func (d *Dependencies) reachesIn(pattern, uri string) bool {
	return !d.after.IsClosed(uri) && d.after.ClosedSet().Stops(pattern, uri)
}

func (d *Dependencies) addGainer(principal string) {
	if d.gainers[principal] || !d.budget.Spend(project.MembershipSteps) {
		return
	}
	if d.gainers[principal] = true; project.IsGroup(principal) {
		for inner := range d.after.NestedGroups(principal) {
			d.addGainer(inner)
		}
	}
}

func (d *Dependencies) addRole(name string) {
	r, ok := d.after.RoleNamed(name)
	if !ok || d.roles[r.ID] != nil || !d.budget.Spend(project.ResolveSteps) {
		return
	}
	d.roles[r.ID] = r
	for _, included := range d.after.IncludedRoles(r) {
		d.addRole(included.Name)
	}
}

// complete adds the grants of the joined groups.
func (d *Dependencies) complete() {
	if d.isComplete {
		return
	}
	d.isComplete = true
	for group := range d.joined {
		for g := range d.after.Grants(group, "") {
			d.reached[g.URI] = true
			for _, r := range g.Roles {
				d.addRole(r.Name)
			}
		}
	}
}

// ConflictWith reports whether a later entry changed one of the dependencies.
func (d *Dependencies) ConflictWith(e *journal.Entry) bool {
	for i := range e.Changes {
		if c := &e.Changes[i]; (c.Project == d.Scope.Project || c.Type.IsOfProvider()) &&
			(d.changedBy(c) || d.spreadBy(c) || d.widensInherited(c) || d.spreadThroughLinks(c) || d.changesMove(c) || d.changesRules(c)) {
			return true
		}
	}
	return slices.ContainsFunc(e.Causes, func(c journal.Cause) bool {
		return (c.Project == d.Scope.Project || c.Project == ID{}) && d.outdatedBy(c, e.Changes[c.First:c.First+c.Count])
	})
}

// outdatedBy reports whether a move, rename or removal made a name in the changes mean something else.
func (d *Dependencies) outdatedBy(c journal.Cause, changes []Change) bool {
	switch {
	case c.Kind == journal.PrincipalRenamed || c.Kind == journal.PrincipalRemoved:
		return d.gainers[c.From] || d.gainers[c.To]
	case c.Kind == journal.PrincipalRemovedFrom, c.Kind == journal.GrantsRevoked, c.Kind == journal.GrantsRevokedBelow:
		return d.gainers[c.From]
	case c.Kind == journal.ResourceRemoved:
		return c.From != "" && d.any(d.resources, func(pattern string) bool { return index.Covers(c.From, pattern) })
	case c.From == "": // below level 17, only the changes tell what was moved
		return slices.ContainsFunc(changes, func(moved Change) bool {
			return d.any(d.targets, func(pattern string) bool { return eval.Overlaps(pattern, moved.Grant.URI) })
		})
	}
	return d.any(d.targets, func(pattern string) bool { // a move that stays inside a pattern changes nothing for it
		return index.Covers(c.From, pattern) || index.Covers(c.To, pattern) || eval.Overlaps(pattern, c.From) != eval.Overlaps(pattern, c.To)
	})
}

// changedBy reports whether a later change matters. Of groups and roles, only what widens access does.
func (d *Dependencies) changedBy(c *Change) bool {
	who, uri := c.Grant.Principal, c.Grant.URI
	switch c.Type {
	case journal.TypeGrant:
		return c.Action == journal.Granted && (d.joined[who] || slices.ContainsFunc(d.opened, func(opened string) bool {
			return d.budget.Spend(1) && d.reachesIn(uri, opened)
		}))
	case journal.TypeMembership, journal.TypePushedMembership:
		return c.Action == journal.Granted && (d.gainers[c.Name] || d.joined[who])
	case journal.TypePrincipal, journal.TypePushedUser:
		return c.Action == journal.Started && d.gains(who)
	case journal.TypeResource:
		if d.any(d.resources, func(pattern string) bool { return d.isBoundary(uri, pattern) }) {
			return true
		}
		if c.Action != journal.Opened {
			return false
		}
		d.complete()
		return d.any(d.reached, func(pattern string) bool { return d.reachesIn(pattern, uri) })
	case journal.TypeRole, journal.TypePermission:
		return d.names[recordName{c.Type, c.Name}] || d.names[recordName{c.Type, c.Before.Name}] || d.widensRole(c)
	}
	return false
}

// spreadBy reports whether a later change gave a widened role to more principals, or on more resources.
func (d *Dependencies) spreadBy(c *Change) bool {
	if len(d.widened) == 0 {
		return false
	}
	switch c.Type {
	case journal.TypeGrant:
		return c.Action == journal.Granted && d.givesWidened(c.Grant)
	case journal.TypeMembership, journal.TypePushedMembership:
		return c.Action == journal.Granted && d.holdsWidened(c.Name)
	case journal.TypePrincipal, journal.TypePushedUser:
		return c.Action == journal.Started && d.holdsWidened(c.Grant.Principal)
	case journal.TypeResource:
		return c.Action == journal.Opened && d.widenedReachesIn(c.Grant.URI)
	case journal.TypeRole:
		return slices.ContainsFunc(c.Included, d.carries) || (c.Action == journal.Created || losesCondition(c)) && d.carries(&Role{ID: c.ID})
	}
	return false
}

// carries reports whether a role is a widened one or includes one. Only its ID is read, since it may come from the history.
func (d *Dependencies) carries(named *Role) bool {
	is, isKnown := d.carriers[named.ID]
	if !isKnown && d.budget.Spend(project.ResolveSteps) {
		r, ok := d.after.RoleTable().ByID(named.ID)
		is = ok && (d.widened[r.ID] || slices.ContainsFunc(d.after.IncludedRoles(r), d.carries))
		d.carriers[named.ID] = is
	}
	return is
}

// holdsWidened reports whether a principal has a widened role, itself or as a member. What everyone gains was reviewed as that.
func (d *Dependencies) holdsWidened(principal string) bool {
	return base.Any(d.after.Holders(project.Subject{Principal: principal, WithoutEveryone: true}), func(holder string) bool {
		return cached(d.holders, holder, func() bool { return base.Any(d.after.Grants(holder, ""), d.givesWidened) })
	})
}

// givesWidened reports whether a grant has a role that is or includes a widened one.
func (d *Dependencies) givesWidened(g Grant) bool { return slices.ContainsFunc(g.Roles, d.carries) }

// widenedReachesIn reports whether a grant of a widened role applies to a resource only because that is open.
func (d *Dependencies) widenedReachesIn(uri string) bool {
	return base.Any(d.after.GranteesNear(uri, false, false, nil, project.Grantee{}), func(g project.Grantee) bool {
		return !d.budget.Spend(project.HoldingSteps) || d.reachesIn(g.Grant.Pattern, uri) && d.givesWidened(d.after.Grant(g.Principal, g.Grant.Pattern))
	})
}

// givesMore reports whether a change of a role lets it give more.
func givesMore(c *Change) bool { return len(c.Added)+len(c.Included) > 0 || losesCondition(c) }

func losesCondition(c *Change) bool { return project.DropsCondition(c.Before.Conditions, c.Conditions) }

// gains reports whether a principal gains something, itself or as a member.
func (d *Dependencies) gains(principal string) bool {
	return base.Any(d.after.GroupsOf(principal, ""), func(group string) bool { return d.gainers[group] }) || d.gainers[principal]
}

// widensRole reports whether a change of a role or a permission lets one of the roles give more.
func (d *Dependencies) widensRole(c *Change) bool {
	if c.Type == journal.TypeRole {
		if c.Action != journal.Created && !givesMore(c) {
			return false
		}
		d.complete()
		return d.roles[c.ID] != nil
	}
	// A permission whose deletion was undone is back in its roles.
	permission, ok := d.after.Permission(c.ID.String())
	if !ok || c.Action != journal.Created {
		return false
	}
	d.complete()
	return base.Any(maps.Values(d.roles), func(r *Role) bool { return d.budget.Spend(1) && r.HasOwn(permission) }) // included roles too
}

// isBoundary reports whether closing a resource affects a pattern: the resource is on, above or below the pattern, and no other closed
// resource lies between them.
func (d *Dependencies) isBoundary(uri, pattern string) bool {
	if index.Covers(uri, pattern) {
		return len(d.before.ClosedAbove(pattern)) <= len(uri)
	}
	return d.before.ClosedSet().Reaches(pattern, uri)
}

// any reports whether one of the patterns matches, or the budget runs out.
func (d *Dependencies) any(patterns map[string]bool, is func(pattern string) bool) bool {
	return base.Any(maps.Keys(patterns), func(pattern string) bool { return !d.budget.Spend(project.ResourceSteps) || is(pattern) })
}
