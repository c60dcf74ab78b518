package fsm

import (
	"iter"
	"strings"

	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/index"
)

// usableOn yields the records that can be granted on a canonical URI: the unscoped ones, and those whose scope is the URI or above it. They
// come by scope and name, starting after the given full name.
func usableOn[V any](records orderedMap[V], order nameOrder, uri, after string) iter.Seq[V] {
	all := []iter.Seq[V]{inScope(records, order, "", after)}
	for end := 2; end <= len(uri) && order == byScope; end++ {
		if end == len(uri) || uri[end] == '/' {
			all = append(all, withScope(records, uri[:end], order.key(after)))
		}
	}
	return chained(all...)
}

// withScope yields the records with exactly this scope, starting after the given key.
func withScope[V any](records orderedMap[V], scope, after string) iter.Seq[V] {
	return withKeyPrefix(records, scopeKey(scope)+scopedKeyName, after)
}

func withKeyPrefix[V any](records orderedMap[V], prefix, after string) iter.Seq[V] {
	return func(yield func(V) bool) {
		if records.tree != nil {
			records.tree.Ascend(max(prefix, after), func(key string, v V) bool { return strings.HasPrefix(key, prefix) && (key == after || yield(v)) })
		}
	}
}

func (p *Project) groupRecords() (records orderedMap[*Group]) {
	if p.groups != nil {
		records = p.groups.records
	}
	return records
}

// ScopeAbove returns the nearest resource on the canonical URI or above it that is the scope of a role or a group, or "". That is the
// tenant to which the URI belongs.
func (p *Project) ScopeAbove(uri string) string {
	for ; p.UsesScopes() && uri != "/" && p.budget.Spend(2*holdingSteps); uri = eval.Parent(uri) {
		for range withScope(p.roles.names, uri, "") {
			return uri
		}
		for range withScope(p.groupRecords(), uri, "") {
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

// suggestionSteps is how much of a budget RolesGiving takes at most: a few milliseconds.
const suggestionSteps = 1 << 16

// RolesGiving yields roles that have a permission and can be granted on the canonical URI, by scope and name. They are suggestions: among
// very many roles, it does not find all.
func (p *Project) RolesGiving(uri string, wanted *Permission) iter.Seq[*Role] {
	return func(yield func(*Role) bool) {
		last := p.budget.Used() + suggestionSteps
		for role := range metered(p, 1, usableOn(p.roles.names, p.roles.order, uri, "")) {
			if p.RoleHas(role, wanted) && !yield(role) || p.budget.Used() > last {
				return
			}
		}
	}
}

// RoleHas reports whether a role has a permission, whatever its conditions are.
func (p *Project) RoleHas(r *Role, wanted *Permission) bool {
	return p.evaluator(&anyCondition).ItemGives(r.number, wanted.target())
}

// PrincipalsIn yields the principals with a grant on the canonical URI or below it, and the members of the groups that are scoped there.
// Some come more than once.
func (p *Project) PrincipalsIn(uri string) iter.Seq[string] {
	return metered(p, 1, func(yield func(string) bool) {
		for _, principal := range p.grants.Within(uri) {
			if !yield(principal) {
				return
			}
		}
		for group := range metered(p, membershipSteps, p.GroupsIn(uri, "")) {
			for member := range p.Members(group.Name, "") {
				if !yield(member) {
					return
				}
			}
		}
	})
}

// grantsWithin yields the stored grants on the canonical URI and below it, as long as the budget lasts. A wildcard counts as text.
func (p *Project) grantsWithin(uri string) iter.Seq[index.Grant] {
	if uri == "/" {
		return metered(p, 1, p.grants.Grants(index.Grant{}))
	}
	return metered(p, holdingSteps, func(yield func(index.Grant) bool) {
		for pattern, principal := range p.grants.Within(uri) {
			value, _ := p.grants.Get(principal, pattern)
			if !yield(index.Grant{Principal: principal, Pattern: pattern, Value: value}) {
				return
			}
		}
	})
}

// GrantsWithin yields the principal's grants on the canonical URI and below it, in order, starting after the given pattern. A wildcard
// counts as text. Like AllGrants, it yields empty ones too.
func (p *Project) GrantsWithin(principal, uri, after string) iter.Seq[Grant] {
	return p.resolved(principal, func(yield func(pattern, value string) bool) {
		grants, after := p.grantsOf(principal), after
		if uri != "/" {
			if value, ok := grants.Get(principal, uri); ok && uri > after && !yield(uri, value) {
				return
			}
			after = max(after, uri+"/")
		}
		for pattern, value := range grants.Held(principal, after) {
			if !index.Covers(uri, pattern) || !yield(pattern, value) {
				return
			}
		}
	})
}
