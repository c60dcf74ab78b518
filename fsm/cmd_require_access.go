package fsm

import (
	"maps"
	"slices"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/fsm/internal/project"
	"github.com/remit-io/remit/index"
)

// AccessSources are where the access to a resource can come from. The leader finds them, so that apply follows no links.
//
// A precondition on access is decided in two steps. The leader reads the history from the caller's token up to its own state, and asks
// that state whom the grants there reach (State.AccessUnchanged). Apply reads only what has entered the log since, and rejects whatever
// might matter, whereupon the leader starts over.
type AccessSources struct {
	// Subtree is a resource that counts with everything below it. It is empty if there is none.
	Subtree string `msgpack:"subtree"`
	// Resources count without what is below them.
	Resources []string `msgpack:"resources"`
}

// maxAccessSources limits the size of the command, and the work of apply for each change that it reads.
const maxAccessSources = 1000

// AccessSourcesOf returns the sources of the access to a canonical URI. If there are too many, it returns the whole project.
func AccessSourcesOf(p *Project, uri string, below bool, requested *RequestLinks) *AccessSources {
	if !below {
		return limitSources("", append(p.Ancestors(uri, requested), uri))
	}
	outside := map[string]bool{}
	for linked := range p.LinkedWithin(uri, requested, "") {
		if uri == "/" || len(outside) > maxAccessSources {
			break
		}
		for _, ancestor := range p.Ancestors(linked, requested) {
			if !index.Covers(uri, ancestor) {
				outside[ancestor] = true
			}
		}
	}
	return limitSources(uri, slices.Sorted(maps.Keys(outside)))
}

func limitSources(subtree string, resources []string) *AccessSources {
	if len(resources) > maxAccessSources {
		return &AccessSources{Subtree: "/"}
	}
	return &AccessSources{Subtree: subtree, Resources: resources}
}

// areReachedBy reports whether a grant, stop or link on a pattern applies to one of the sources.
func (a *AccessSources) areReachedBy(pattern string) bool {
	if a.Subtree != "" && eval.Overlaps(pattern, a.Subtree) {
		return true
	}
	return slices.ContainsFunc(a.Resources, func(uri string) bool { return index.Covers(pattern, uri) })
}

// mayBeChangedBy reports whether a change can alter who has access, judging by the change alone. Apply depends on it, so it is frozen.
func (a *AccessSources) mayBeChangedBy(c *Change, p *Project) bool {
	if c.Type.IsOfProvider() {
		return c.Type != TypeProvider
	}
	if c.Type == TypeKey { // its admin permissions end with it
		return c.Action == Invalidated && p.Name == BuiltInProject
	}
	if c.Project != p.ID {
		return false
	}
	isInScope := func(scope string) bool { return scope == "" || a.areReachedBy(scope) }
	switch c.Type {
	case TypeGrant, TypeResourceStop, TypeResource, TypeLink:
		return c.Grant.URI != "" && a.areReachedBy(c.Grant.URI)
	case TypeGroup, TypeMembership:
		return isInScope(p.ScopeOfPrincipal(c.Name))
	case TypeRole:
		return isInScope(p.ScopeOf(c.Name))
	case TypePermission, TypePrincipal:
		return true
	}
	return false
}

// requireAccessUnchanged fails if something that may matter has entered the log since the leader decided the precondition.
func (b *batch) requireAccessUnchanged(since Since, scope Scope, sources *AccessSources) *Error {
	_, p, err := b.project(scope)
	if err := base.FirstOf(b.requireLevel(base.LevelOfConditionalWrites), err); err != nil {
		return err
	}
	budget := lateBudget(since)
	mayMatter := func(c Change) bool {
		return !budget.Spend(len(sources.Resources)) || sources.mayBeChangedBy(&c, p.Project)
	}
	err = b.state.noConflictSince(since, scope.Organisation, nil, budget, func(e *Entry) bool { return slices.ContainsFunc(e.Changes, mayMatter) })
	if err != nil {
		return base.ChangedMeanwhile.With()
	}
	return nil
}

// AccessUnchanged fails if a write after a revision has changed who has access from some sources, or if the history or the budget does
// not reach that far. It runs before the log only, so its rules can change.
func (s *State) AccessUnchanged(since Since, scope Scope, sources *AccessSources, budget *Budget) error {
	reached := &reachedRecords{project: s.projectIn(scope).WithBudget(budget), sources: sources}
	matters := func(c Change) bool {
		return budget.Spend(len(sources.Resources)) && sources.mayBeChangedBy(&c, reached.project) && reached.areChangedBy(&c)
	}
	err := s.noConflictSince(since, scope.Organisation, nil, budget, func(e *Entry) bool { return slices.ContainsFunc(e.Changes, matters) })
	if budget.Err() != nil { // then the records are incomplete
		return base.ChangesNotKnown.With(since.Revision)
	}
	return base.OrNil(err)
}

// reachedRecords are the principals, roles and permissions that the grants on some sources, and the limits of their links, name now.
// One that they named only at the time of the token has left through a change of a grant, of a link or of a record that they still name,
// or through its deletion.
type reachedRecords struct {
	project    *Project
	sources    *AccessSources
	principals map[string]bool // nil until a change needs them
	ids        map[ID]bool
}

// areChangedBy reports whether a change that may matter does.
func (r *reachedRecords) areChangedBy(c *Change) bool {
	if c.Action == Deleted {
		return true
	}
	switch c.Type {
	case TypeRole, TypePermission:
		r.load()
		return r.ids[c.ID]
	case TypeMembership, TypePushedMembership:
		return r.reach(c.Name)
	case TypePrincipal, TypePushedUser, TypePushedGroup:
		return r.reach(c.Grant.Principal)
	case TypeGroup: // its description
		return false
	}
	return true
}

// reach reports whether the grants reach a principal by name, or as a member. Unlike Project.Holders, it ignores stops.
func (r *reachedRecords) reach(principal string) bool {
	r.load()
	seen := map[string]bool{principal: true}
	for pending := []string{principal}; len(pending) > 0; pending = pending[1:] {
		if r.principals[pending[0]] {
			return true
		}
		for group := range project.Metered(r.project, project.MembershipSteps, r.project.GroupsOf(pending[0], "")) {
			if !seen[group] {
				seen[group] = true
				pending = append(pending, group)
			}
		}
	}
	return false
}

func (r *reachedRecords) load() {
	if r.principals != nil {
		return
	}
	r.principals = map[string]bool{}
	r.ids = map[ID]bool{}
	if r.sources.Subtree != "" {
		r.addGrantsNear(r.sources.Subtree, true)
	}
	for _, uri := range r.sources.Resources {
		r.addGrantsNear(uri, false)
	}
	if r.project.HasLimitedLinks() {
		r.addLimits()
	}
}

// addLimits adds the passes and roles of the links on, above and within the sources.
func (r *reachedRecords) addLimits() {
	uris := r.sources.Resources
	if subtree := r.sources.Subtree; subtree != "" {
		for link := range r.project.LinksFrom(subtree, Link{}) {
			r.addLimitsOf(link)
		}
		uris = append(slices.Clone(uris), subtree)
	}
	seen := map[string]bool{"/": true}
	for _, uri := range uris {
		for ; !seen[uri] && project.ViewOf(r.project).Budget().Spend(project.ResourceSteps); uri = eval.Parent(uri) {
			seen[uri] = true
			for _, link := range r.project.LinksOf(uri) {
				r.addLimitsOf(link)
			}
		}
	}
}

func (r *reachedRecords) addLimitsOf(link Link) {
	pass, role := r.project.LimitsOf(link)
	if pass != nil {
		r.ids[pass.ID] = true
	}
	if role != nil {
		r.addRole(role)
	}
}

func (r *reachedRecords) addGrantsNear(uri string, below bool) {
	grantees := r.project.GranteesNear(uri, below, false, nil, project.Grantee{})
	for g := range project.Metered(r.project, project.HoldingSteps, grantees) {
		if !r.sources.areReachedBy(g.Grant.Pattern) {
			continue
		}
		r.principals[g.Principal] = true
		grant := r.project.Grant(g.Principal, g.Grant.Pattern)
		for _, permission := range grant.Permissions {
			r.ids[permission.ID] = true
		}
		for _, role := range grant.Roles {
			r.addRole(role)
		}
	}
}

func (r *reachedRecords) addRole(role *Role) {
	if r.ids[role.ID] {
		return
	}
	r.ids[role.ID] = true
	for _, permission := range r.project.RolePermissions(role) {
		r.ids[permission.ID] = true
	}
	for _, included := range r.project.IncludedRoles(role) {
		r.addRole(included)
	}
}
