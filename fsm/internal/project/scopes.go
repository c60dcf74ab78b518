package project

import (
	"iter"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/fsm/internal/membership"
	"github.com/remit-io/remit/index"
)

// UsesScopes reports whether the project has ever had a scoped role or group. Until then, a name like reviewer@/ws/1 is plain text, as it
// was in earlier releases.
func (p *Project) UsesScopes() bool { return p.roles.order == ByScope }

// ScopeOf returns the scope of the role with this full name, whether or not it exists, or "" if it has none.
func (p *Project) ScopeOf(name string) string {
	if !p.UsesScopes() {
		return ""
	}
	_, scope := index.SplitScopedName(name)
	return scope
}

// ScopeOfPrincipal is ScopeOf for a principal. Only groups have scopes.
func (p *Project) ScopeOfPrincipal(principal string) string {
	if !IsGroup(principal) {
		return ""
	}
	return p.ScopeOf(principal)
}

// RolesIn yields the roles whose scope is the canonical URI or below it, by scope and name, starting after the given full name. With an
// empty scope, it yields the unscoped roles.
func (p *Project) RolesIn(scope, after string) iter.Seq[*Role] {
	return inScope(p.roles.names, p.roles.order, scope, after)
}

// GroupsIn is RolesIn for the project's own groups.
func (p *Project) GroupsIn(scope, after string) iter.Seq[*Group] {
	return inScope(p.groupRecords(), p.roles.order, scope, after)
}

// A nameOrder says how the roles and groups of a project are sorted.
type nameOrder bool

const (
	byFullName nameOrder = false
	// ByScope puts unscoped names first, and keeps all names on and below a scope together.
	ByScope nameOrder = true
)

// The parts of a scoped name's key. Valid text contains none of them.
const (
	scopedKeyStart = "\xff"
	scopedKeyName  = "\x00" // before the local name
	scopedKeySlash = "\x01" // in place of '/', so that /ws/1/a precedes /ws/1-b
	scopedKeyEnd   = "\x02" // sorts after all keys on and below a scope
)

// key returns the key of a name in an OrderedMap.
func (o nameOrder) key(full string) string {
	if o == byFullName {
		return full
	}
	if strings.HasPrefix(full, scopedKeyStart) { // an invalid name must not find a record by its key
		return scopedKeyStart + full
	}
	name, scope := index.SplitScopedName(full)
	if scope == "" {
		return full
	}
	return scopeKey(scope) + scopedKeyName + name
}

func scopeKey(scope string) string {
	return scopedKeyStart + strings.ReplaceAll(strings.TrimSuffix(scope, "/"), "/", scopedKeySlash)
}

// ByAncestry orders canonical URIs so that each is followed directly by those below it.
func ByAncestry(a, b string) int { return strings.Compare(scopeKey(a), scopeKey(b)) }

func inScope[V any](records base.OrderedMap[V], order nameOrder, scope, after string) iter.Seq[V] {
	from, to := "", scopedKeyStart
	if scope != "" {
		from, to = scopeKey(scope), scopeKey(scope)+scopedKeyEnd
	}
	last := order.key(after)
	return func(yield func(V) bool) {
		records.Ascend(max(from, last), func(key string, v V) bool { return key < to && (key == last || yield(v)) })
	}
}

// IsWithinScope reports whether a resource, a pattern or another scope is on or below a scope. Without a scope, everything is.
func IsWithinScope(scope, uri string) bool {
	return scope == "" || uri != "" && index.Covers(scope, uri)
}

// ParseScope validates the scope of a role or group, and returns its canonical URI.
func ParseScope(text string) (string, error) {
	scope, err := index.ParseURI(text)
	switch {
	case text == "" || scope == "/":
		return "", base.ScopeNotNamed.With(text)
	case err != nil:
		return "", base.InvalidURI(err)
	}
	return scope, nil
}

// FirstScopedName returns the first role or group whose name would change its meaning if scopes were turned on.
func (d *Draft) FirstScopedName() (name string, found bool) {
	scopeOf := func(name string) string {
		_, scope := index.SplitScopedName(name)
		return scope
	}
	for role := range d.Roles("") {
		if scopeOf(role.Name) != "" {
			return role.Name, true
		}
	}
	for group := range d.Groups("") {
		if scopeOf(group.Name) != "" {
			return group.Name, true
		}
	}
	grants := d.Builder.Index()
	for group := range base.WithPrefix(&grants, base.GroupPrefix) { // groups that callers name in checks need no record
		scope := scopeOf(group)
		if scope == "" || d.isDeletedGroup(group) {
			continue
		}
		for pattern := range grants.Held(group, "") {
			if !IsWithinScope(scope, pattern) {
				return group, true
			}
		}
	}
	return "", false
}

// UseScopes turns scopes on. No key changes, since no name has the form of a scoped one yet.
func (d *Draft) UseScopes() { d.roles.order = ByScope }

// RequireGrantInScope fails if a grant is outside the scope of its group, or of one of its roles.
func (p View) RequireGrantInScope(principal, pattern string, numbers []number) *Error {
	if !p.UsesScopes() {
		return nil
	}
	if scope := p.ScopeOfPrincipal(principal); !IsWithinScope(scope, pattern) {
		return base.GrantOutsideScope.With(principal, scope, base.Excerpt(pattern))
	}
	for _, n := range numbers {
		if !n.IsRole() {
			continue
		}
		if role, ok := p.roles.ByNumber(n); ok && !IsWithinScope(p.ScopeOf(role.Name), pattern) {
			return base.GrantOutsideScope.With(role.Name, p.ScopeOf(role.Name), base.Excerpt(pattern))
		}
	}
	return nil
}

// RequireIncludesInScope fails if a role would carry one that it includes out of that one's scope.
func (p View) RequireIncludesInScope(name string, includes *IncludedRoles) *Error {
	if includes == nil || !p.UsesScopes() {
		return nil
	}
	for _, id := range includes.Roles {
		if role, ok := p.roles.ByID(id); ok && !IsWithinScope(p.ScopeOf(role.Name), p.ScopeOf(name)) {
			return base.IncludeOutsideScope.With(role.Name, p.ScopeOf(role.Name), name)
		}
	}
	return nil
}

// RequireMembersInScope fails if a group would pass on access outside the scope of one of its members.
func (p View) RequireMembersInScope(group string, members []string) *Error {
	for _, member := range members {
		if scope := p.ScopeOfPrincipal(member); !IsWithinScope(scope, p.ScopeOf(group)) {
			return base.MemberOutsideScope.With(member, scope, group)
		}
	}
	return nil
}

// RequireSameScope fails if a rename would change the scope of a role.
func (p View) RequireSameScope(old, name string) *Error {
	if p.ScopeOf(old) != p.ScopeOf(name) {
		return base.ScopeImmutable.With(old, name)
	}
	return nil
}

// HasScoped reports whether any roles, and any groups, have their scope on a resource or below it.
func (p View) HasScoped(uri string) (roles, groups bool) {
	if !p.UsesScopes() {
		return false, false
	}
	return hasAny(p.RolesIn(uri, "")), hasAny(p.GroupsIn(uri, ""))
}

// GroupsWithin returns the groups of a principal whose scope is on a resource or below it.
func (p View) GroupsWithin(principal, uri string) []string {
	isWithin := func(group string) bool { return IsWithinScope(uri, p.ScopeOf(group)) }
	return slices.Collect(base.Where(p.groupsNear(principal, p.areaOf(nil, uri)), isWithin))
}

// areaOf returns the area of the grants that apply, by their path, to some patterns or to something in some subtrees. It is nil if that
// saves no work.
func (p *Project) areaOf(patterns []string, subtrees ...string) *membership.Area {
	if !p.hasGroupsByScope() || slices.Contains(subtrees, "/") {
		return nil
	}
	area := new(membership.Area)
	for _, pattern := range patterns {
		area.AddPath(&p.groups.memberships, pattern)
	}
	for _, uri := range subtrees {
		area.AddSubtree(&p.groups.memberships, uri)
	}
	return area
}

// usableOn yields the records that can be granted on a canonical URI: the unscoped ones, and those whose scope is the URI or above it. They
// come by scope and name, starting after the given full name.
func usableOn[V any](records base.OrderedMap[V], order nameOrder, uri, after string) iter.Seq[V] {
	all := []iter.Seq[V]{inScope(records, order, "", after)}
	for end := 2; end <= len(uri) && order == ByScope; end++ {
		if end == len(uri) || uri[end] == '/' {
			all = append(all, withScope(records, uri[:end], order.key(after)))
		}
	}
	return base.Chained(all...)
}

// withScope yields the records with exactly this scope, starting after the given key.
func withScope[V any](records base.OrderedMap[V], scope, after string) iter.Seq[V] {
	return withKeyPrefix(records, scopeKey(scope)+scopedKeyName, after)
}

func withKeyPrefix[V any](records base.OrderedMap[V], prefix, after string) iter.Seq[V] {
	return func(yield func(V) bool) {
		records.Ascend(max(prefix, after), func(key string, v V) bool { return strings.HasPrefix(key, prefix) && (key == after || yield(v)) })
	}
}

// ScopeAbove returns the nearest resource on the canonical URI or above it that is the scope of a role or a group, or "". That is the
// tenant to which the URI belongs.
func (p *Project) ScopeAbove(uri string) string {
	for ; p.UsesScopes() && uri != "/" && p.budget.Spend(2*HoldingSteps); uri = eval.Parent(uri) {
		if hasAny(withScope(p.roles.names, uri, "")) || hasAny(withScope(p.groupRecords(), uri, "")) {
			return uri
		}
	}
	return ""
}

// RolesByScopePrefix yields the roles whose scope begins with a text, such as /ws/1 and /ws/12, by scope and name.
func (p *Project) RolesByScopePrefix(text string) iter.Seq[*Role] {
	return withKeyPrefix(p.roles.names, scopePrefixKey(text), "")
}

// GroupsByScopePrefix is RolesByScopePrefix for groups.
func (p *Project) GroupsByScopePrefix(text string) iter.Seq[*Group] {
	return withKeyPrefix(p.groupRecords(), scopePrefixKey(text), "")
}

func scopePrefixKey(text string) string {
	return scopedKeyStart + strings.ReplaceAll(text, "/", scopedKeySlash)
}

// suggestionSteps limits the budget that RolesGiving spends to a few milliseconds.
const suggestionSteps = 1 << 16

// RolesGiving yields roles that have a permission and can be granted on the canonical URI, by scope and name. They are suggestions: among
// very many roles, it does not find all.
func (p *Project) RolesGiving(uri string, wanted *Permission) iter.Seq[*Role] {
	return func(yield func(*Role) bool) {
		last := p.budget.Used() + suggestionSteps
		for role := range Metered(p, 1, usableOn(p.roles.names, p.roles.order, uri, "")) {
			if p.RoleHas(role, wanted) && !yield(role) || p.budget.Used() > last {
				return
			}
		}
	}
}

// GranteesIn yields the principal of each grant on the canonical URI or below it that holds anything. It reads only the grants of
// wanted principals.
func (p *Project) GranteesIn(uri string, isWanted func(principal string) bool) iter.Seq[string] {
	return func(yield func(string) bool) {
		for pattern, principal := range p.grants.Within(uri) {
			holds := isWanted(principal) && !p.isDeletedGroup(principal) && p.budget.Spend(HoldingSteps) && p.StoredGrant(principal, pattern, nil).HoldsAnything()
			if !p.budget.Spend(1) || holds && !yield(principal) {
				return
			}
		}
	}
}

// PrincipalsIn yields the principals with a grant on the canonical URI or below it, and the members of the groups that are scoped there.
// Some come more than once.
func (p *Project) PrincipalsIn(uri string) iter.Seq[string] {
	return Metered(p, 1, func(yield func(string) bool) {
		for _, principal := range p.grants.Within(uri) {
			if !yield(principal) {
				return
			}
		}
		for group := range Metered(p, MembershipSteps, p.GroupsIn(uri, "")) {
			for member := range p.Members(group.Name, "") {
				if !yield(member) {
					return
				}
			}
		}
	})
}
