package preview

import (
	"cmp"
	"iter"
	"maps"
	"slices"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/fsm/internal/journal"
	"github.com/remit-io/remit/fsm/internal/packed"
	"github.com/remit-io/remit/fsm/internal/project"
	"github.com/remit-io/remit/index"
)

// An effectSearch finds the principals and resources that changes may affect. The comparison drops its false positives.
type effectSearch struct {
	*Effect
	budget  *eval.Budget
	holders map[string]bool
	found   map[string]bool   // the patterns for Effect.places; nil once they are too many to help
	read    map[sideName]bool // principals whose patterns were added
	listed  map[sideName]bool // patterns whose principals were added
	// lastStep is the step of the budget by which all holders should be compared, or 0 if the search must find them all.
	lastStep int
	// isSample says that the search has skipped grants on purpose. Unlike after isPartial, its later steps still run.
	isSample    bool
	sampleSteps int
	// isPreview is false in a search for conflicts, which also needs the resources that matter only after somebody else's change.
	isPreview bool

	redefined    []number        // roles and permissions that give something else now
	scopes       []string        // in which grants may give different permissions now
	relinked     map[string]bool // resources that are linked, unlinked, closed or opened
	reruled      map[number]bool // permissions whose terms differ
	changesStops bool
	// passPatterns are where a pass may have other holders now. changesLimits says that this, or a limiting role, concerns a link.
	passPatterns  map[string]bool
	changesLimits bool
	passChildren  []string // of the links in passPatterns that have a pass
}

type sideName struct {
	*side
	name string
}

const (
	// effectSteps is the budget of one read. A search that would exhaust it stops early enough to compare the principals found so far.
	effectSteps = 10_000_000
	// maxPlaces limits Effect.places.
	maxPlaces = 100_000
)

func newSearch(e *Effect) *effectSearch {
	return &effectSearch{
		Effect: e, budget: e.before.project.Budget(),
		holders: map[string]bool{}, found: map[string]bool{}, read: map[sideName]bool{}, listed: map[sideName]bool{},
		relinked: map[string]bool{}, reruled: map[number]bool{}, passPatterns: map[string]bool{},
	}
}

// EffectOf returns the effect of changes that led from one version of a project to another.
func EffectOf(before, after *Project, changes []Change) *Effect {
	return effectWithin(before, after, changes, effectSteps, sampleSteps)
}

func effectWithin(before, after *Project, changes []Change, steps, sample int) *Effect {
	e := newEffect(before, after)
	s := newSearch(e)
	s.isPreview = true
	if e.steps, s.sampleSteps = steps, sample; s.budget != nil {
		s.lastStep = s.budget.Used() + steps
	}
	for i := range changes {
		s.addChange(&changes[i])
	}
	s.addRoleLinks()
	s.addRedefined()
	s.addPassLinks()
	hasTerms := e.concernTerms()
	if hasTerms || e.hasStops() || e.hasLinkLimits {
		s.useRules(hasTerms, len(s.relinked) > 0)
	}
	for _, uri := range slices.Sorted(maps.Keys(s.relinked)) {
		if s.changesLimits && !s.hasRoom(0) { // a role can limit any number of links
			break
		}
		s.addRelinked(uri)
	}
	if s.addClosed(); e.rules != nil {
		e.rules.changedChildren = s.changedChildren()
		s.finishWithRules(hasTerms || s.changesStops, hasTerms)
	} else {
		s.addAncestors()
		if e.principals = s.principals(); s.found != nil && !e.isPartial && s.budget.Spend(project.SortSteps*len(s.found)) {
			s.setPlaces()
		}
	}
	e.isPartial = e.isPartial || s.isSample
	return e
}

func (s *effectSearch) addChange(c *Change) {
	switch {
	case c.Project != s.before.project.ID:
	case c.Type == journal.TypeGrant:
		s.add(c.Grant.Principal, c.Grant.URI)
		s.concern(c.Grant)
		s.notePasses(c.Grant)
	case c.Type == journal.TypeMembership:
		s.addAll(c.Grant.Principal, c.Name)
	case c.Type == journal.TypePrincipal: // a stopped principal has no access
		s.addAll(c.Grant.Principal, c.Grant.Principal)
	case c.Type == journal.TypeGroup && c.Action == journal.Deleted:
		s.addAll(c.Name, c.Name)
	case c.Type == journal.TypeKey && c.Action == journal.Invalidated && s.before.project.IsBuiltIn(): // elsewhere, its grants stay
		s.addAll(project.KeyPrincipal(c.ID), project.KeyPrincipal(c.ID))
	case c.Type == journal.TypeRole || c.Type == journal.TypePermission:
		if n, scope, ok := s.concernRecord(c); ok {
			s.redefined, s.scopes = append(s.redefined, n), append(s.scopes, scope)
		}
		if c.Type == journal.TypePermission && s.addReruled(c.ID) {
			s.scopes = append(s.scopes, "/")
		}
	case c.Type == journal.TypeResource:
		s.closed, s.relinked[c.Grant.URI], s.all = s.closed.Add(c.Grant.URI), true, true
		s.passPatterns[c.Grant.URI] = true // a pass that was granted above it does not reach the links below it
	case c.Type == journal.TypeLink:
		s.relinked[c.Grant.URI], s.all = true, true
	case c.Type == journal.TypeResourceStop:
		s.add(c.Grant.Principal, c.Grant.URI)
		s.concern(c.Grant)
		s.notePasses(c.Grant)
		s.changesStops, s.all = true, s.all || len(c.Grant.Permissions) == 0
	}
}

func (s *effectSearch) setPlaces() {
	s.places = slices.AppendSeq(make([]string, 0, len(s.found)), maps.Keys(s.found))
	slices.Sort(s.places)
	s.region = commonAncestor(s.places)
}

// commonAncestor returns the lowest resource that covers all of the patterns.
func commonAncestor(patterns []string) string {
	if len(patterns) == 0 {
		return "/"
	}
	uri := eval.Plain(patterns[0])
	for _, pattern := range patterns {
		for !index.Covers(uri, pattern) {
			uri = eval.Parent(uri)
		}
	}
	return uri
}

// concern notes the permissions of a grant, and those of its roles before and after the changes.
func (e *Effect) concern(g Grant) {
	for _, p := range g.Permissions {
		e.concerned[project.NumberOf(p)] = true
	}
	for _, role := range g.Roles {
		for _, s := range []*side{&e.before, &e.after} {
			for _, given := range e.itemGives(s, project.NumberOf(role)) {
				e.concerned[given.permission] = true
			}
		}
	}
}

// concernRecord notes the permissions that a role or a permission gives on one side only. If there are any, it returns its number, and the
// subtree that contains all grants of the record, including those of the roles that include a scoped role.
func (e *Effect) concernRecord(c *Change) (n number, scope string, ok bool) {
	for _, p := range []project.View{e.before.project, e.after.project} {
		if role, exists := p.RoleTable().ByID(c.ID); exists && c.Type == journal.TypeRole {
			n, scope = project.NumberOf(role), p.ScopeOf(role.Name)
		} else if permission, exists := p.PermissionTable().ByID(c.ID); exists && c.Type == journal.TypePermission {
			n = project.NumberOf(permission)
		} else {
			continue
		}
		if e.isNew(n) {
			return n, "", false
		}
		had, has := e.itemGives(&e.before, n), e.itemGives(&e.after, n)
		for _, lists := range [][2][]limited{{had, has}, {has, had}} {
			for _, given := range lists[0] {
				if _, same := slices.BinarySearchFunc(lists[1], given, limited.order); !same {
					e.concerned[given.permission], ok = true, true
				}
			}
		}
		break
	}
	return n, cmp.Or(scope, "/"), ok
}

// hasRoom spends steps, and reports whether the search can go on.
func (s *effectSearch) hasRoom(steps int) bool {
	if s.lastStep > 0 && s.budget.Used()+project.PrincipalSteps*len(s.holders) > s.lastStep {
		s.isPartial = true
	}
	return s.budget.Spend(steps) && !s.isPartial
}

func (s *effectSearch) add(holder, pattern string) {
	s.holders[holder] = true
	s.addPlace(pattern)
}

func (s *effectSearch) addPlace(pattern string) {
	if s.found != nil {
		if s.found[pattern] = true; len(s.found) > maxPlaces {
			s.found = nil
		}
	}
}

// addAll adds a holder that gains or loses all that a principal has, itself and through its groups.
func (s *effectSearch) addAll(holder, principal string) {
	s.holders[holder], s.all = true, true
	for _, side := range []*side{&s.before, &s.after} {
		if s.read[sideName{side, principal}] {
			continue
		}
		for name := range side.project.Holders(project.Subject{Principal: principal}) {
			if s.read[sideName{side, name}] {
				continue
			}
			s.read[sideName{side, name}] = true
			for pattern, value := range side.project.GrantIndexOf(name).Held(name, "") {
				if s.found == nil || !s.budget.Spend(project.LookSteps) {
					return
				}
				s.addPlace(pattern)
				if s.givesPass(side, packed.Set(value)) {
					s.passPatterns[pattern] = true
				}
			}
		}
	}
}

// addClosed adds the grants that are in a resource that is closed on one side only, or reach into it.
func (s *effectSearch) addClosed() {
	if s.closed == nil {
		return
	}
	for _, pattern := range slices.Sorted(maps.Keys(s.found)) {
		for uri := range s.closedNear(pattern) {
			s.addPlace(index.Narrow(pattern, uri))
		}
	}
	for uri := range s.closed.Below("/", "") {
		for g := range s.before.project.GranteesNear(uri, true, false, nil, project.Grantee{}) {
			if !s.hasRoom(1) {
				return
			}
			if pattern := g.Grant.Pattern; eval.Overlaps(pattern, uri) {
				s.add(g.Principal, index.Narrow(pattern, uri))
			} else if !s.before.project.UsesScopes() { // a neighbour gains and loses what everyone does; with scopes, it is another tenant
				s.holders[g.Principal] = true
			}
		}
	}
}

// closedNear yields the resources that are closed on one side only, and that a pattern reaches into.
func (e *Effect) closedNear(pattern string) iter.Seq[string] {
	plain := eval.Plain(pattern)
	return base.Where(project.Metered(e.before.project.Project, 1, e.closed.Below(plain, plain)), func(uri string) bool { return eval.Overlaps(pattern, uri) })
}

// principals returns the holders and all direct and indirect members of the groups among them, in order.
func (s *effectSearch) principals() []string {
	groups := slices.Sorted(base.Where(maps.Keys(s.holders), project.IsGroup)) // a partial result must not depend on map order
	for _, side := range []*side{&s.before, &s.after} {
		seen := map[string]bool{}
		for queue := slices.Clone(groups); len(queue) > 0 && s.hasRoom(project.MembershipSteps); queue = queue[1:] {
			if seen[queue[0]] {
				continue
			}
			seen[queue[0]] = true
			for member := range side.project.Members(queue[0], "") {
				if !s.hasRoom(project.LookSteps) {
					break
				}
				if s.holders[member] = true; project.IsGroup(member) {
					queue = append(queue, member)
				}
			}
		}
	}
	if !s.budget.Spend(project.SortSteps * len(s.holders)) {
		return nil
	}
	return slices.Sorted(maps.Keys(s.holders))
}
