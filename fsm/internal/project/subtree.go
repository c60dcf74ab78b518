package project

import (
	"iter"
	"maps"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/fsm/internal/packed"
	"github.com/remit-io/remit/index"
)

// A Subtree is a resource and everything below it, as an export reads it: its principals by name, and the records that it refers to. The
// indexes have neither in that order, so the first method call surveys the subtree. All methods must get the same version of one project.
//
// A subtree with more than maxSurveyed records is not surveyed. It is a large part of its project, so going through all principals and
// all unscoped records costs little more.
type Subtree struct {
	URI string // canonical, and not the root
	*survey
}

// maxSurveyed records take about a third of a read's budget, and some 15 MB.
const maxSurveyed = 250_000

// A survey never changes, so the pages of a list can share it.
type survey struct {
	isLarge    bool
	principals []string
	// These are the records from outside of the subtree that it refers to.
	permissions []*Permission
	roles       []*Role
	groups      []*Group
	// stopped are the stopped or deactivated principals among those that may have access, if knowsStopped is true.
	stopped      []string
	knowsStopped bool
	bytes        int64
}

// Bytes returns about how much memory the survey takes, or 0 if there is none yet.
func (s *Subtree) Bytes() int64 {
	if s.survey == nil {
		return 0
	}
	return s.bytes
}

// Result returns the survey, for Reuse.
func (s *Subtree) Result() any { return s.survey }

// Reuse adopts the Result of an identical subtree.
func (s *Subtree) Reuse(result any) { s.survey = result.(*survey) }

// IsLarge reports whether the subtree is too large for a survey. Then the other methods yield more than it needs, but no record that is
// scoped to another subtree.
func (s *Subtree) IsLarge(p *Project) bool {
	if s.survey == nil {
		s.survey = p.survey(s.URI, maxSurveyed)
	}
	return s.isLarge
}

// Principals yields those with a grant in the subtree, in order, starting after the given one.
func (s *Subtree) Principals(p *Project, after string) iter.Seq[string] {
	if s.IsLarge(p) {
		return p.AllPrincipals(after)
	}
	return following(s.principals, after, func(name string) string { return name })
}

// Permissions yields those that the grants, stops, links and Roles refer to, and all that these require, starting after the given name.
func (s *Subtree) Permissions(p *Project, after string) iter.Seq[*Permission] {
	if s.IsLarge(p) {
		return p.Permissions(after)
	}
	return following(s.permissions, after, func(x *Permission) string { return x.Name })
}

// Roles yields those that are scoped in the subtree, granted there or limit its links, and those that they include, in the order of
// Project.Roles.
func (s *Subtree) Roles(p *Project, after string) iter.Seq[*Role] {
	order := p.roles.order
	if s.IsLarge(p) {
		return base.Chained(usableOn(p.roles.names, order, eval.Parent(s.URI), after), p.RolesIn(s.URI, after))
	}
	return base.Chained(following(s.roles, order.key(after), func(r *Role) string { return order.key(r.Name) }), p.RolesIn(s.URI, after))
}

// Groups is Roles for the project's own groups, with those that are nested in them.
func (s *Subtree) Groups(p *Project, after string) iter.Seq[*Group] {
	order := p.roles.order
	if s.IsLarge(p) {
		return base.Chained(usableOn(p.groupRecords(), order, eval.Parent(s.URI), after), p.GroupsIn(s.URI, after))
	}
	return base.Chained(following(s.groups, order.key(after), func(g *Group) string { return order.key(g.Name) }), p.GroupsIn(s.URI, after))
}

// Stopped is Project.Stopped, without many that have no access in the subtree and are in none of its Groups.
func (s *Subtree) Stopped(p *Project, after string) iter.Seq[string] {
	return s.among(p, after, p.Stopped, p.HasStop)
}

// Deactivated is Stopped for Project.Deactivated.
func (s *Subtree) Deactivated(p *Project, after string) iter.Seq[string] {
	return s.among(p, after, p.Deactivated, p.providers.HasDeactivated)
}

func (s *Subtree) among(p *Project, after string, all func(after string) iter.Seq[string], is func(string) bool) iter.Seq[string] {
	if s.IsLarge(p) || !s.knowsStopped {
		return all(after)
	}
	return base.Where(following(s.stopped, after, func(name string) string { return name }), is)
}

// A surveyor collects what a subtree has, up to a number of records.
type surveyor struct {
	*Project
	left   int
	items  map[number]bool // permissions and roles
	nested map[string]bool // groups
}

func (p *Project) survey(uri string, most int) *survey {
	const surveyBytes, entryBytes = 500, 24
	s := &surveyor{Project: p, left: most, items: map[number]bool{}, nested: map[string]bool{}}
	principals := s.collect(uri)
	if s.left < 0 || !p.budget.Spend(SortSteps*(len(principals)+len(s.items)+len(s.nested))) {
		return &survey{isLarge: true, bytes: surveyBytes}
	}
	isOutside := func(scope string) bool { return scope == "" || !index.Covers(uri, scope) }
	items, order := slices.Collect(maps.Keys(s.items)), p.roles.order
	found := &survey{principals: slices.Sorted(maps.Keys(principals)), permissions: p.permissions.Existing(items)}
	found.roles = slices.DeleteFunc(p.roles.Existing(items), func(r *Role) bool { return !isOutside(p.ScopeOf(r.Name)) })
	slices.SortFunc(found.roles, func(a, b *Role) int { return strings.Compare(order.key(a.Name), order.key(b.Name)) })
	for name := range s.nested {
		if group, ok := p.Group(name); ok && !p.IsProvisioned(name) && isOutside(p.ScopeOf(name)) {
			found.groups = append(found.groups, group)
		}
	}
	slices.SortFunc(found.groups, func(a, b *Group) int { return strings.Compare(order.key(a.Name), order.key(b.Name)) })
	if !principals[base.Everyone] || p.HidesMembers(base.Everyone) { // a tenant is not told who is stopped in others
		found.stopped, found.knowsStopped = s.stoppedAmong(found.principals)
	}
	found.bytes = surveyBytes + entryBytes*int64(len(items)+len(found.groups))
	for _, names := range [][]string{found.principals, found.stopped} {
		for _, name := range names {
			found.bytes += entryBytes + TextBytes(name)
		}
	}
	return found
}

// count accounts for one record, and reports whether the survey can continue.
func (s *surveyor) count(steps int) bool {
	if s.left--; !s.budget.Spend(steps) {
		s.left = -1
	}
	return s.left >= 0
}

// collect notes the permissions, roles and groups of a subtree, and returns its principals.
func (s *surveyor) collect(uri string) map[string]bool {
	grants := 0
	for range Metered(s.Project, 1, base.KeysOf(s.grants.Within(uri))) { // far cheaper than what follows, which a large subtree skips
		if grants++; grants > s.left {
			s.left = -1
			return nil
		}
	}
	principals, values := map[string]bool{}, map[string]bool{}
	for g := range s.grantsWithin(uri) {
		if !s.count(0) {
			return nil
		}
		if principals[g.Principal] = true; IsGroup(g.Principal) && !s.nested[g.Principal] && s.Grant(g.Principal, g.Pattern).HoldsAnything() {
			s.addGroup(g.Principal)
		}
		if !values[g.Value] && !s.isDeletedGroup(g.Principal) {
			values[g.Value] = true
			s.addItems(packed.Set(g.Value).Numbers())
		}
	}
	for stop := range s.ResourceStops(uri, ResourceStop{}) {
		if !s.count(0) {
			return nil
		}
		for _, permission := range stop.Permissions {
			s.addItems([]number{permission.number})
		}
	}
	if !s.addLimits(uri) {
		return nil
	}
	for role := range s.RolesIn(uri, "") {
		if s.addItems([]number{role.number}); s.left < 0 {
			return nil
		}
	}
	for group := range s.GroupsIn(uri, "") {
		if s.addGroup(group.Name); s.left < 0 {
			return nil
		}
	}
	return principals
}

// addLimits notes the passes and roles of the links in a subtree, and reports whether the survey can continue.
func (s *surveyor) addLimits(uri string) bool {
	if !s.HasLimitedLinks() {
		return true
	}
	for link := range s.visible(s.links.LimitedFrom(uri, Link{})) {
		if !s.count(LookSteps) {
			return false
		}
		if pass, ok := link.Limits.Pass(); ok {
			s.addItems([]number{pass})
		}
		if role, ok := link.Limits.Role(); ok {
			s.addItems([]number{role})
		}
	}
	return true
}

// addItems notes permissions and roles, with all that the roles refer to and the permissions require.
func (s *surveyor) addItems(items []number) {
	for len(items) > 0 {
		n := items[len(items)-1]
		if items = items[:len(items)-1]; s.items[n] {
			continue
		}
		if s.items[n] = true; !s.count(ResolveSteps) {
			return
		}
		if role, ok := s.roles.ByNumber(n); ok {
			own := role.own
			s.left -= len(own) / 8 // most are known already, which is quick to see
			s.budget.Spend(len(own) / 2)
			items = append(append(items, own...), role.includes...)
		}
		items = append(items, s.requirements.namedBy(n)...)
	}
}

// addGroup notes a group, with all groups in it.
func (s *surveyor) addGroup(group string) {
	if !s.count(MembershipSteps) || s.nested[group] {
		return
	}
	s.nested[group] = true
	for inner := range s.groupsIn(group) {
		if s.addGroup(inner); s.left < 0 {
			return
		}
	}
}

// stoppedAmong returns those of the principals and of the groups' members that are stopped or deactivated. ok is false if testing each
// stopped principal of the project costs less.
func (s *surveyor) stoppedAmong(principals []string) (stopped []string, ok bool) {
	restricted := s.stopped.Len()
	for _, provider := range s.providers.all() {
		restricted += provider.deactivated.Len()
	}
	s.left = min(s.left, 8*restricted)
	all := []iter.Seq[string]{slices.Values(principals)}
	for group := range s.nested {
		all = append(all, s.Members(group, ""))
	}
	for principal := range base.Chained(all...) {
		if !s.count(LookSteps) {
			return nil, false
		}
		if s.IsStopped(principal) {
			stopped = append(stopped, principal)
		}
	}
	slices.Sort(stopped)
	return slices.Compact(stopped), true
}
