package fsm

import (
	"iter"
	"strings"

	"github.com/remit-io/remit/index"
)

// levelOfScopes is the level from which on roles and groups can have a scope, and only the memory quota limits how many there are.
const levelOfScopes = 18

// UsesScopes reports whether the project has ever had a scoped role or group. Until then, a name like reviewer@/ws/1 is plain text, as it
// was in earlier releases.
func (p *Project) UsesScopes() bool { return p.roles.order == byScope }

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
	var records orderedMap[*Group]
	if p.groups != nil {
		records = p.groups.records
	}
	return inScope(records, p.roles.order, scope, after)
}

// A nameOrder says how the roles and groups of a project are sorted.
type nameOrder bool

const (
	byFullName nameOrder = false
	// byScope puts unscoped names first, and keeps all names on and below a scope together.
	byScope nameOrder = true
)

// The parts of a scoped name's key. Valid text contains none of them.
const (
	scopedKeyStart = "\xff"
	scopedKeyName  = "\x00" // before the local name
	scopedKeySlash = "\x01" // in place of '/', so that /ws/1/a precedes /ws/1-b
	scopedKeyEnd   = "\x02" // sorts after all keys on and below a scope
)

// key returns the key of a name in an orderedMap.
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

// byAncestry orders canonical URIs so that each is followed directly by those below it.
func byAncestry(a, b string) int { return strings.Compare(scopeKey(a), scopeKey(b)) }

func inScope[V any](records orderedMap[V], order nameOrder, scope, after string) iter.Seq[V] {
	from, to := "", scopedKeyStart
	if scope != "" {
		from, to = scopeKey(scope), scopeKey(scope)+scopedKeyEnd
	}
	last := order.key(after)
	return func(yield func(V) bool) {
		if records.tree != nil {
			records.tree.Ascend(max(from, last), func(key string, v V) bool { return key < to && (key == last || yield(v)) })
		}
	}
}

// isWithinScope reports whether a resource, a pattern or another scope is on or below a scope. Without a scope, everything is.
func isWithinScope(scope, uri string) bool {
	return scope == "" || uri != "" && index.Covers(scope, uri)
}
