package mapping

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/server/lazyregexp"
)

// The ledger has a role as its rows spell it, with patterns and unknown names. What that means depends on the policy, so it is resolved
// whenever a role is sent or compared. A change of the policy then needs no evaluation of rows.

// PatternMark precedes a pattern among a role's permissions, and each of its exceptions. No text of PostgreSQL can contain it.
const PatternMark = "\x00"

// A pattern stands for the permissions whose names match it, and none of its exceptions. A * is any text.
type pattern struct {
	text   string
	except []string
}

func (p pattern) String() string {
	return PatternMark + strings.Join(append([]string{p.text}, p.except...), PatternMark)
}

func parsePattern(name string) (_ pattern, isOne bool) {
	rest, isOne := strings.CutPrefix(name, PatternMark)
	fields := strings.Split(rest, PatternMark)
	return pattern{text: fields[0], except: fields[1:]}, isOne
}

func (p pattern) hasWildcard() bool { return strings.Contains(p.text, "*") }

func (p pattern) excepts(name string) bool {
	return slices.ContainsFunc(p.except, func(text string) bool { return pattern{text: text}.matches(name) })
}

// CommonPermissions returns what gives no more than either of two lists. A name that both have keeps the exceptions of both.
func CommonPermissions(a, b planner.Set) planner.Set {
	type name struct {
		text      string
		isPattern bool
	}
	parse := func(entry string) (name, []string) {
		p, isMarked := parsePattern(entry)
		return name{p.text, isMarked && p.hasWildcard()}, p.except
	}
	exceptions := map[name][][]string{}
	for _, entry := range b {
		n, except := parse(entry)
		exceptions[n] = append(exceptions[n], except)
	}
	var all []string
	for _, entry := range a {
		if b.Has(entry) {
			all = append(all, entry)
			continue
		}
		n, except := parse(entry)
		for _, others := range exceptions[n] {
			all = append(all, pattern{n.text, planner.SetOf(except, others)}.String())
		}
	}
	return planner.SetOf(all)
}

// matches ignores the exceptions. It takes the first occurrence of each piece, which is never worse than a later one.
func (p pattern) matches(name string) bool {
	if !p.hasWildcard() {
		return name == p.text
	}
	pieces := strings.Split(p.text, "*")
	rest, isMatch := strings.CutPrefix(name, pieces[0])
	for _, piece := range pieces[1 : len(pieces)-1] {
		if !isMatch {
			break
		}
		_, rest, isMatch = strings.Cut(rest, piece)
	}
	return isMatch && strings.HasSuffix(rest, pieces[len(pieces)-1])
}

// An Omission is a name that a role's rows have, but the role does not get.
type Omission struct {
	// What is a noun and the name, as in: permission "doc.fax". Why completes a sentence about that.
	What, Why string
}

// Describe words it for one of the roles that lack it.
func (o Omission) Describe(role string) string {
	return fmt.Sprintf("%s %s, so mapped roles such as %.256q lack it: correct their rows or the policy", o.What, o.Why, role)
}

// Names are the permissions and roles that some roles mention.
type Names struct {
	Permissions, Roles planner.Set
	// HasPatterns means that any permission can matter.
	HasPatterns bool
}

// NamesIn takes the values of roles.
func (m *Mapping) NamesIn(roles []Value) (names Names) {
	for _, v := range roles {
		role := v.Role()
		names.Roles = append(names.Roles, role.Includes...)
		for _, name := range role.Permissions {
			if p, isPattern := parsePattern(name); isPattern && p.hasWildcard() {
				names.HasPatterns = true
			} else {
				names.Permissions = append(names.Permissions, p.text)
			}
		}
	}
	for _, role := range names.Roles {
		names.Roles = append(names.Roles, m.fixedIncludes(role)...)
	}
	names.Permissions = planner.SetOf(names.Permissions)
	names.Roles = planner.SetOf(names.Roles)
	return names
}

// A Resolver turns what rows spell into roles that remit accepts.
type Resolver struct {
	mapping *Mapping
	// definitions have at least the permissions and roles that the resolved roles mention, and all that those contain.
	definitions planner.State
	// isYielded reports whether a row yields a role, which remit may still lack.
	isYielded func(role string) bool

	permissions planner.Set
	matches     map[string]planner.Set
}

// NewResolver takes the fields of a Resolver.
func (m *Mapping) NewResolver(definitions planner.State, isYielded func(role string) bool) *Resolver {
	return &Resolver{mapping: m, definitions: definitions, isYielded: isYielded, matches: map[string]planner.Set{}}
}

// Resolve expands a role's patterns, and omits what is unknown or reserved. Any other value stays as it is.
func (r *Resolver) Resolve(kind planner.Kind, v Value) (_ Value, omitted []Omission) {
	if kind != planner.Role || !v.Exists() || v.IsVoidRole() {
		return v, nil
	}
	role := v.Role()
	var permissions, includes []string
	for _, name := range role.Permissions {
		meant, omission := r.permissionsFor(name)
		permissions = append(permissions, meant...)
		if omission != (Omission{}) {
			omitted = append(omitted, omission)
		}
	}
	for _, name := range role.Includes {
		if why := r.whyNotIncluded(name); why != "" {
			omitted = append(omitted, Omission{fmt.Sprintf("the role %.256q", name), why})
		} else {
			includes = append(includes, name)
		}
	}
	role.Permissions = planner.SetOf(permissions)
	role.Includes = includes
	return RoleValue(role), omitted
}

func (r *Resolver) permissionsFor(name string) ([]string, Omission) {
	p, isPattern := parsePattern(name)
	name = p.text
	if isPattern && p.hasWildcard() {
		all := r.matching(p)
		if len(all) == 0 {
			return nil, Omission{fmt.Sprintf("the pattern %.256q", p.text), "matches no permission that a role can have"}
		}
		return slices.DeleteFunc(slices.Clone(all), p.excepts), Omission{}
	}
	if p.excepts(name) {
		return nil, Omission{}
	}
	omission := Omission{What: fmt.Sprintf("the permission %.256q", name)}
	switch {
	case p.hasWildcard():
		omission.Why = "is a pattern, but its rule lacks patterns: true"
	case !r.definitions.Has(planner.Record{Kind: planner.Permission, Name: name}):
		omission.Why = "does not exist"
	case r.isReserved(name):
		omission.Why = "is reserved"
	default:
		return []string{name}, Omission{}
	}
	return nil, omission
}

func (r *Resolver) isReserved(permission string) bool {
	return r.definitions.Has(planner.Record{Kind: planner.Reserved, Name: permission})
}

func (r *Resolver) matching(p pattern) planner.Set {
	if known, isKnown := r.matches[p.text]; isKnown {
		return known
	}
	if r.permissions == nil {
		r.permissions = planner.Set{}
		for record := range r.definitions.Records {
			if record.Kind == planner.Permission && !r.isReserved(record.Name) {
				r.permissions = append(r.permissions, record.Name)
			}
		}
		slices.Sort(r.permissions)
	}
	r.matches[p.text] = slices.DeleteFunc(slices.Clone(r.permissions), func(name string) bool { return !p.matches(name) })
	return r.matches[p.text]
}

// whyNotIncluded leaves a reserved permission to a role that only the mapping itself can name, as it does for a grant.
func (r *Resolver) whyNotIncluded(role string) string {
	if !r.isYielded(role) && r.definitions.Role(role) == nil {
		return "does not exist"
	}
	switch {
	case !r.mapping.ExcludesAsReserved(role, r.isYielded(role), r.definitions.Role, r.isReserved):
		return ""
	case r.isYielded(role):
		return "has a name that a rule with a reserved permission can yield"
	}
	return "has a reserved permission"
}

// ExcludesAsReserved reports whether rows cannot include a role, because it may have a reserved permission, also through others.
func (m *Mapping) ExcludesAsReserved(role string, isMapped bool, roles planner.Roles, isReserved func(permission string) bool) bool {
	inside := []string{role}
	if isMapped { // its rules decide, because its rows can change at any time
		inside = m.fixedIncludes(role)
	}
	return m.mayIncludeFromColumn(role) && slices.ContainsFunc(roles.IncludedFirst(inside), func(name string) bool {
		return roles(name) != nil && slices.ContainsFunc(roles(name).Permissions, isReserved)
	})
}

// fixedIncludes returns the roles that the rules may put into a mapped role without a scope, whatever its row says. Those of a scoped one
// are its tenant's anyway.
func (m *Mapping) fixedIncludes(role string) (all []string) {
	for _, r := range m.roleRules() {
		fits := func(pattern *regexp.Regexp) bool { return pattern.MatchString(role) }
		if api.ScopeInName(role) == "" && slices.ContainsFunc(r.patterns[roleSlot], fits) {
			all = append(all, r.constants(includesSlot)...)
		}
	}
	return all
}

// roleRules returns those of both versions.
func (m *Mapping) roleRules() (all []*rule) {
	for _, rules := range m.rules {
		for _, r := range rules {
			if r.kind == planner.Role {
				all = append(all, r)
			}
		}
	}
	if m.previous != nil {
		all = append(all, m.previous.roleRules()...)
	}
	return all
}

func (m *Mapping) mayIncludeFromColumn(role string) bool {
	return slices.ContainsFunc(m.roleRules(), func(r *rule) bool {
		for i, t := range r.templates[includesSlot] {
			if len(t.parts) > 0 && r.patterns[includesSlot][i].MatchString(role) {
				return true
			}
		}
		return false
	})
}

// FollowsPolicy reports whether a change of the policy can change a role that omits nothing.
func (m *Mapping) FollowsPolicy() bool {
	return m.IncludesFromColumns() || slices.ContainsFunc(m.roleRules(), func(r *rule) bool { return r.Patterns || r.yieldsUnscoped() })
}

// IncludesFromColumns reports whether a row can decide which roles its role includes.
func (m *Mapping) IncludesFromColumns() bool {
	return slices.ContainsFunc(m.roleRules(), func(r *rule) bool { return len(r.constants(includesSlot)) < len(r.templates[includesSlot]) })
}

// A role without a scope shares its names with the policy. A prefix keeps the two apart, so that no row can name a role of the policy.
var rolePrefix = lazyregexp.New(`^[^{}@/:]+:.`)

// MayBeMapped reports whether a role has a scope or a prefix, without which no row can yield it.
func MayBeMapped(role string) bool {
	return api.ScopeInName(role) != "" || rolePrefix.MatchString(role)
}

// isUnscoped is true for the name of a role rule that has a prefix instead of a scope.
func (t *template) isUnscoped() bool {
	return rolePrefix.MatchString(t.text) && !strings.Contains(t.text, "@") && !strings.Contains(t.text, ":path}")
}

func (r *rule) yieldsUnscoped() bool {
	return r.kind == planner.Role && slices.ContainsFunc(r.templates[roleSlot], (*template).isUnscoped)
}

// HasUnscopedRoles reports whether a rule yields any.
func (m *Mapping) HasUnscopedRoles() bool { return len(m.unscopedRoles) > 0 }

func (m *Mapping) mayYieldUnscoped(role string) bool {
	return slices.ContainsFunc(m.unscopedRoles, func(pattern *regexp.Regexp) bool { return pattern.MatchString(role) })
}

// OwnsRole is Owns for a role.
func (m *Mapping) OwnsRole(name string) bool {
	return m.Owns(planner.Record{Kind: planner.Role, Name: name})
}
