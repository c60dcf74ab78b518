package fsm

import (
	"slices"

	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/index"
)

// EffectUnchanged is State.Unchanged for changes whose effect was reviewed: it also fails if a later write changed who gets what by
// them, and it ignores other projects. commands are those of the dry run. It runs before the log only, so its rules can change.
func (t *Trial) EffectUnchanged(since Since, commands []Body, budget *Budget) error {
	return t.effectUnchanged(since, commands, NewHistoryQuery, budget)
}

func (t *Trial) effectUnchanged(since Since, commands []Body, newQuery func(organisation ID) *HistoryQuery, budget *Budget) error {
	all := t.dependencies(commands, budget)
	if len(all) == 0 {
		return nil
	}
	own := footprintOf(t.changes)
	q := own.addTo(newQuery(all[0].scope.Organisation))
	for _, d := range all {
		d.addTo(q)
	}
	err := t.Before.noConflictSince(since, all[0].scope.Organisation, q, budget, func(e *Entry) bool {
		later := slices.DeleteFunc(slices.Clone(e.Changes), func(c Change) bool {
			return c.Type.row().identifier != byID && !slices.ContainsFunc(all, func(d *dependencies) bool { return d.scope.Project == c.Project })
		})
		return own.meets(footprintOf(later)) || slices.ContainsFunc(all, func(d *dependencies) bool { return d.conflictWith(e) })
	})
	if budget.Err() != nil { // then the dependencies are incomplete
		return changesNotKnown.with(since.Revision)
	}
	return err.orNil()
}

// dependencies are what the effect of some changes depends on in one project. Access is a path from a principal through groups, a grant
// and roles to a permission. A change adds one step, and depends on the other steps of the paths through it.
type dependencies struct {
	scope         Scope
	before, after view // the changes
	budget        *Budget

	targets   map[string]bool // patterns that the commands name, even those that change nothing now
	resources map[string]bool // patterns where something changes
	opened    []string
	moves     moves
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
	// isComplete is whether the grants of joined groups were read. They can be many, and few writes make them matter.
	isComplete bool
}

// A recordName is how a request names a role or a permission.
type recordName struct {
	of   RecordType
	name string
}

// dependencies returns those of each project that the dry run is about.
func (t *Trial) dependencies(commands []Body, budget *Budget) (all []*dependencies) {
	after := t.Next()
	in := func(scope Scope) *dependencies {
		if i := slices.IndexFunc(all, func(d *dependencies) bool { return d.scope == scope }); i >= 0 {
			return all[i]
		}
		all = append(all, newDependencies(scope, t.Before.projectIn(scope), after.projectIn(scope), budget))
		return all[len(all)-1]
	}
	target := func(scope Scope, text string) {
		if pattern, err := index.ParsePattern(text); err == nil {
			in(scope).addTarget(pattern)
		}
	}
	for _, command := range commands {
		switch c := command.(type) {
		case *PutGrant:
			target(c.Scope, c.URI)
		case *Revoke:
			target(c.Scope, c.URI)
		case *LinkResource:
			target(c.Scope, c.URI)
			target(c.Scope, c.Parent)
		case *UnlinkResource:
			target(c.Scope, c.URI)
		case *SetDisplayName:
			target(c.Scope, c.URI)
		case *CloseResource:
			target(c.Scope, c.URI)
		case *MoveResource: // its changes show only the grants that it carries, and there may be none
			in(c.Scope).addMove(c.move())
		}
	}
	for i := range t.changes {
		in(t.changes[i].Scope).add(&t.changes[i])
	}
	return all
}

func (d *dependencies) add(c *Change) {
	switch {
	case c.Type == TypeGrant:
		d.resources[c.Grant.URI] = true
		if c.Action == Granted {
			d.given[c.Grant.URI] = true
			d.addGrant(c.Grant)
		}
	case c.Type == TypeMembership && c.Action == Granted:
		d.addGainer(c.Grant.Principal)
		if !d.joined[c.Name] {
			for group := range d.after.Holders(Subject{Principal: c.Name}) {
				d.joined[group] = true
			}
		}
	case c.Type == TypePrincipal && c.Action == Started: // it regains whatever its groups have by then
		for holder := range d.after.Holders(Subject{Principal: c.Grant.Principal}) {
			d.joined[holder] = true
		}
	case c.Type == TypeResource:
		d.resources[c.Grant.URI] = true
		if c.Action == Opened {
			d.addOpened(c.Grant.URI)
			d.addInherited(c)
		}
	case c.Type == TypeLink:
		d.resources[c.Grant.URI] = true
		if c.Action == Linked {
			d.resources[c.Parent] = true
			d.addInherited(c)
		}
	case c.Type == TypeRole:
		d.names[recordName{c.Type, c.Name}] = true
		d.addRole(c.Name)
		if c.Action == Updated && givesMore(c) {
			d.widened[c.ID] = true
		}
	case c.Type == TypePermission:
		d.names[recordName{c.Type, c.Name}] = true
	}
}

// addMove adds what a resource inherits at its destination and did not inherit at its source.
func (d *dependencies) addMove(m move) {
	d.moves = append(d.moves, m)
	d.targets[m.from], d.targets[m.to], d.resources[m.from], d.resources[m.to] = true, true, true, true
	for g := range d.after.GranteesNear(m.to, true, false, nil, Grantee{}) {
		if !d.budget.Spend(holdingSteps) {
			return
		}
		if _, arrives := d.after.Narrow(g.Grant.Pattern, m.to); arrives && d.differsAcross(m, g.Grant.Pattern) {
			d.addGrant(d.after.Grant(g.Principal, g.Grant.Pattern))
		}
	}
	shared := d.before.Ancestors(m.from, nil)
	d.addSources(m.to, slices.DeleteFunc(d.after.Ancestors(m.to, nil), func(uri string) bool {
		return d.budget.Spend(len(shared)) && slices.Contains(shared, uri)
	}))
}

// differsAcross reports whether a grant or link on a pattern reaches other parts of a resource after a move than before.
func (d *dependencies) differsAcross(m move, pattern string) bool {
	left, wasReached := d.before.Narrow(pattern, m.from)
	arrived, isReached := d.after.Narrow(pattern, m.to)
	return wasReached != isReached || isReached && rebase(left, m.from, m.to) != arrived
}

// changesMove reports whether a later grant or link changed who gains or loses access by a move. What is inside the source moves along.
func (d *dependencies) changesMove(c *Change) bool {
	return (c.Type == TypeGrant || c.Type == TypeLink) && c.Grant.URI != "" && slices.ContainsFunc(d.moves, func(m move) bool {
		return !d.budget.Spend(resourceSteps) || !index.Covers(m.from, c.Grant.URI) && d.differsAcross(m, c.Grant.URI)
	})
}

func (d *dependencies) addGrant(g Grant) {
	d.addGainer(g.Principal)
	for _, r := range g.Roles {
		d.addRole(r.Name)
	}
}

// addOpened adds the grants above that reach into a resource once it is open.
func (d *dependencies) addOpened(uri string) {
	d.opened = append(d.opened, uri)
	for g := range d.after.GranteesNear(uri, false, false, nil, Grantee{}) {
		if !d.budget.Spend(holdingSteps) {
			return
		}
		if d.reachesIn(g.Grant.Pattern, uri) {
			d.addGrant(d.after.Grant(g.Principal, g.Grant.Pattern))
		}
	}
}

// reachesIn reports whether a grant on a pattern counts in a resource only because that is open.
func (d *dependencies) reachesIn(pattern, uri string) bool {
	return !d.after.IsClosed(uri) && d.after.closed.Stops(pattern, uri)
}

func (d *dependencies) addGainer(principal string) {
	if d.gainers[principal] || !d.budget.Spend(membershipSteps) {
		return
	}
	if d.gainers[principal] = true; IsGroup(principal) {
		for inner := range d.after.groupsIn(principal) {
			d.addGainer(inner)
		}
	}
}

func (d *dependencies) addRole(name string) {
	r, ok := d.after.RoleNamed(name)
	if !ok || d.roles[r.ID] != nil || !d.budget.Spend(resolveSteps) {
		return
	}
	d.roles[r.ID] = r
	for _, included := range d.after.IncludedRoles(r) {
		d.addRole(included.Name)
	}
}

// complete adds what the joined groups were granted.
func (d *dependencies) complete() {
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

// conflictWith reports whether a later entry changed one of the dependencies.
func (d *dependencies) conflictWith(e *Entry) bool {
	for i := range e.Changes {
		if c := &e.Changes[i]; (c.Project == d.scope.Project || c.Type.IsOfProvider()) &&
			(d.changedBy(c) || d.spreadBy(c) || d.widensInherited(c) || d.spreadThroughLinks(c) || d.changesMove(c)) {
			return true
		}
	}
	return slices.ContainsFunc(e.Causes, func(c Cause) bool {
		return (c.Project == d.scope.Project || c.Project == ID{}) && d.outdatedBy(c, e.Changes[c.First:c.First+c.Count])
	})
}

// outdatedBy reports whether a move, rename or removal made a name in the changes mean something else.
func (d *dependencies) outdatedBy(c Cause, changes []Change) bool {
	switch {
	case c.Kind == PrincipalRenamed || c.Kind == PrincipalRemoved:
		return d.gainers[c.From] || d.gainers[c.To]
	case c.Kind == PrincipalRemovedFrom:
		return d.gainers[c.From]
	case c.Kind == ResourceRemoved:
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
func (d *dependencies) changedBy(c *Change) bool {
	who, uri := c.Grant.Principal, c.Grant.URI
	switch c.Type {
	case TypeGrant:
		return c.Action == Granted && (d.joined[who] || slices.ContainsFunc(d.opened, func(opened string) bool {
			return d.budget.Spend(1) && d.reachesIn(uri, opened)
		}))
	case TypeMembership, TypePushedMembership:
		return c.Action == Granted && (d.gainers[c.Name] || d.joined[who])
	case TypePrincipal, TypePushedUser:
		return c.Action == Started && d.gains(who)
	case TypeResource:
		if d.any(d.resources, func(pattern string) bool { return d.isBoundary(uri, pattern) }) {
			return true
		}
		if c.Action != Opened {
			return false
		}
		d.complete()
		return d.any(d.reached, func(pattern string) bool { return d.reachesIn(pattern, uri) })
	case TypeRole, TypePermission:
		return d.names[recordName{c.Type, c.Name}] || d.names[recordName{c.Type, c.Before.Name}] || d.widensRole(c)
	}
	return false
}

// spreadBy reports whether a later change gave a widened role to more principals, or on more resources.
func (d *dependencies) spreadBy(c *Change) bool {
	if len(d.widened) == 0 {
		return false
	}
	switch c.Type {
	case TypeGrant:
		return c.Action == Granted && slices.ContainsFunc(c.Grant.Roles, d.carries)
	case TypeMembership, TypePushedMembership:
		return c.Action == Granted && d.holdsWidened(c.Name)
	case TypePrincipal, TypePushedUser:
		return c.Action == Started && d.holdsWidened(c.Grant.Principal)
	case TypeResource:
		return c.Action == Opened && d.widenedReachesIn(c.Grant.URI)
	case TypeRole:
		return slices.ContainsFunc(c.Included, d.carries) || (c.Action == Created || losesCondition(c)) && d.carries(&Role{ID: c.ID})
	}
	return false
}

// carries reports whether a role is a widened one or includes one. Only its id is read, since it may come from the history.
func (d *dependencies) carries(named *Role) bool {
	is, isKnown := d.carriers[named.ID]
	if !isKnown && d.budget.Spend(resolveSteps) {
		r, ok := d.after.roles.byID(named.ID)
		is = ok && (d.widened[r.ID] || slices.ContainsFunc(d.after.IncludedRoles(r), d.carries))
		d.carriers[named.ID] = is
	}
	return is
}

// holdsWidened reports whether a principal has a widened role, itself or as a member. What everyone gains was reviewed as that.
func (d *dependencies) holdsWidened(principal string) bool {
	for holder := range d.after.Holders(Subject{Principal: principal, WithoutEveryone: true}) {
		if _, isKnown := d.holders[holder]; !isKnown {
			d.holders[holder] = d.wasGrantedWidened(holder)
		}
		if d.holders[holder] {
			return true
		}
	}
	return false
}

func (d *dependencies) wasGrantedWidened(principal string) bool {
	for g := range d.after.Grants(principal, "") {
		if slices.ContainsFunc(g.Roles, d.carries) {
			return true
		}
	}
	return false
}

// widenedReachesIn reports whether a grant of a widened role counts in a resource only because that is open.
func (d *dependencies) widenedReachesIn(uri string) bool {
	for g := range d.after.GranteesNear(uri, false, false, nil, Grantee{}) {
		if !d.budget.Spend(holdingSteps) {
			return true
		}
		if d.reachesIn(g.Grant.Pattern, uri) && slices.ContainsFunc(d.after.Grant(g.Principal, g.Grant.Pattern).Roles, d.carries) {
			return true
		}
	}
	return false
}

// givesMore reports whether a change of a role lets it give more.
func givesMore(c *Change) bool { return len(c.Added)+len(c.Included) > 0 || losesCondition(c) }

func losesCondition(c *Change) bool { return dropsCondition(c.Before.Conditions, c.Conditions) }

// gains reports whether a principal gains something, itself or as a member.
func (d *dependencies) gains(principal string) bool {
	for group := range d.after.GroupsOf(principal, "") {
		if d.gainers[group] {
			return true
		}
	}
	return d.gainers[principal]
}

// widensRole reports whether a change of a role or a permission lets one of the roles give more.
func (d *dependencies) widensRole(c *Change) bool {
	if c.Type == TypeRole {
		if c.Action != Created && !givesMore(c) {
			return false
		}
		d.complete()
		return d.roles[c.ID] != nil
	}
	// A permission whose deletion was undone is back in its roles.
	permission, ok := d.after.Permission(c.ID.String())
	if !ok || c.Action != Created {
		return false
	}
	d.complete()
	for _, r := range d.roles { // included ones too
		if d.budget.Spend(1) && r.HasOwn(permission) {
			return true
		}
	}
	return false
}

// isBoundary reports whether it matters on a pattern that a resource is closed: it is on the pattern, above or below it, and no other
// closed resource lies between them.
func (d *dependencies) isBoundary(uri, pattern string) bool {
	if index.Covers(uri, pattern) {
		return len(d.before.ClosedAbove(pattern)) <= len(uri)
	}
	return d.before.closed.Reaches(pattern, uri)
}

// any reports whether something is true of one of the patterns.
func (d *dependencies) any(patterns map[string]bool, is func(pattern string) bool) bool {
	for pattern := range patterns {
		if !d.budget.Spend(resourceSteps) || is(pattern) {
			return true
		}
	}
	return false
}

// newDependencies returns empty dependencies for two versions of a project.
func newDependencies(scope Scope, before, after *Project, budget *Budget) *dependencies {
	return &dependencies{
		scope: scope, before: viewOf(before.WithBudget(budget)), after: viewOf(after.WithBudget(budget)), budget: budget,
		targets: map[string]bool{}, resources: map[string]bool{}, reached: map[string]bool{}, gainers: map[string]bool{},
		joined: map[string]bool{}, roles: map[ID]*Role{}, names: map[recordName]bool{},
		widened: map[ID]bool{}, carriers: map[ID]bool{}, holders: map[string]bool{},
		given: map[string]bool{}, heirs: map[string][]string{}, passedOn: map[string]bool{},
	}
}

// addTarget adds a pattern that a command names.
func (d *dependencies) addTarget(pattern string) { d.targets[pattern] = true }
