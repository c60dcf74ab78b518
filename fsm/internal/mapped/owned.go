package mapped

import (
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm/internal/base"
)

// These kinds occur only in patterns.
const (
	// UnscopedRole has the names without a scope that a Role pattern covers. A pattern for any role does not cover the policy's.
	UnscopedRole Kind = "unscoped_role"
	// RolePart has the permissions and roles that a role rule can name, including its exceptions, or the limits of a link rule.
	RolePart Kind = "role_part"
)

// TableClass marks the name of a table among the principals of a pattern. No Line has that class, so it matches nothing.
const TableClass = "table"

// AnyName is among the names of each pattern that has a role or permission. It stands for whichever one is granted.
const AnyName = "\x00"

const (
	rolePrefix       = "role:"
	permissionPrefix = "permission:"
)

// Owned are the patterns of the records that a mapping's rules could yield. The zero value has none.
//
// They are stored as a regular expression for Lines, with one alternative for each pattern. Every node tests every written record against
// them, and one that it left untested would count as anybody's. So they are matched by kind and field, without the budget of Patterns.
type Owned struct {
	byKind map[Kind][]*pattern
}

// A pattern matches a record if each field matches one of its globs.
type pattern struct {
	text string
	// key is the same for two patterns that differ only in their tables, which are those whose rules have it.
	key    string
	tables []string
	// principals are by the class of a Line.
	principals map[string]globs
	resources  globs
	names      globs
	// roles and permissions are the names that have the prefix of a grant's, without it.
	roles, permissions globs
}

var errNotPatterns = errors.New("it is not a list of record patterns")

// ParseOwned takes the expression of a mapping's record.
func ParseOwned(expression string) (Owned, error) {
	o := Owned{byKind: map[Kind][]*pattern{}}
	if expression == "" {
		return o, nil
	}
	for _, text := range splitOutsideGroups(expression, '|') {
		kind, p, err := parsePattern(text)
		if err != nil {
			return Owned{}, err
		}
		o.byKind[kind] = append(o.byKind[kind], p)
	}
	return o, nil
}

func parsePattern(text string) (Kind, *pattern, error) {
	fields := splitOutsideGroups(text, '\n')
	if len(fields) == 5 { // a plain Line, in which the class is a field of its own
		fields = []string{fields[0], fields[1] + "\n" + fields[2], fields[3], fields[4]}
	}
	if len(fields) != 4 {
		return "", nil, errNotPatterns
	}
	p := &pattern{text: text, principals: map[string]globs{}}
	var parser globParser
	key := []string{fields[0], fields[2], fields[3]}
	for _, principal := range alternativesOf(fields[1]) {
		classes, name, _ := strings.Cut(principal, "\n")
		g := parser.parse(name)
		if classes == TableClass {
			p.tables = append(p.tables, g.suffix)
			continue
		}
		key = append(key, principal)
		for _, class := range alternativesOf(classes) {
			p.principals[class] = append(p.principals[class], g)
		}
	}
	p.key = strings.Join(key, "\n")
	for _, resource := range alternativesOf(fields[2]) {
		p.resources = append(p.resources, parser.parse(resource))
	}
	for _, name := range alternativesOf(fields[3]) {
		p.addName(&parser, name)
	}
	return Kind(fields[0]), p, parser.err
}

func (p *pattern) addName(parser *globParser, text string) {
	g := parser.parse(text)
	p.names = append(p.names, g)
	if role, isRole := strings.CutPrefix(text, rolePrefix); isRole {
		p.roles = append(p.roles, parser.parse(role))
	} else if permission, isPermission := strings.CutPrefix(text, permissionPrefix); isPermission {
		p.permissions = append(p.permissions, parser.parse(permission))
	} else if text == anyText {
		p.roles = append(p.roles, g)
		p.permissions = append(p.permissions, g)
	}
}

// alternativesOf returns those of a group, or else the text itself.
func alternativesOf(text string) []string {
	inner, isGroup := strings.CutPrefix(text, "(?:")
	if !isGroup {
		return []string{text}
	}
	return splitOutsideGroups(strings.TrimSuffix(inner, ")"), '|')
}

func splitOutsideGroups(text string, separator byte) (parts []string) {
	depth := 0
	start := 0
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '\\':
			i++
		case c == '(':
			depth++
		case c == ')':
			depth--
		case c == separator && depth == 0:
			parts = append(parts, text[start:i])
			start = i + 1
		}
	}
	return append(parts, text[start:])
}

// sorted returns a field of all patterns.
func (o Owned) sorted(field func(*pattern) string) (all []string) {
	for _, kind := range slices.Sorted(maps.Keys(o.byKind)) {
		for _, p := range o.byKind[kind] {
			all = append(all, field(p))
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// String returns the expression, which is the same for the same patterns.
func (o Owned) String() string {
	return strings.Join(o.sorted(func(p *pattern) string { return p.text }), "|")
}

// With returns the patterns of both. One that both have gets the tables of the other.
func (o Owned) With(other Owned) Owned {
	union := o.Without(other)
	for kind, patterns := range other.byKind {
		union.byKind[kind] = append(union.byKind[kind], patterns...)
	}
	return union
}

// Without returns the patterns that the other does not have. It compares their texts, and not the records that they match.
func (o Owned) Without(other Owned) Owned {
	theirs := other.sorted(func(p *pattern) string { return p.key })
	rest := Owned{byKind: map[Kind][]*pattern{}}
	for kind, patterns := range o.byKind {
		for _, p := range patterns {
			if _, isShared := slices.BinarySearch(theirs, p.key); !isShared {
				rest.byKind[kind] = append(rest.byKind[kind], p)
			}
		}
	}
	return rest
}

// IsEmpty reports whether there is no pattern.
func (o Owned) IsEmpty() bool { return len(o.byKind) == 0 }

// Has reports whether a pattern matches a record. Whose a restriction is, only its claim tells.
func (o Owned) Has(r Record) bool {
	if r.Kind == Role && !strings.Contains(r.Name, "@/") && !o.Has(Record{Kind: UnscopedRole, Name: r.Name}) {
		return false
	}
	class, principal := classOf(r.Kind, r.Principal, r.Name)
	path := segmentsOf(r.Resource)
	for _, p := range o.byKind[r.Kind] {
		if p.resources.mayMatch(&path) && p.matches(&r, class, principal) {
			return true
		}
	}
	return false
}

// HasThrough is Has, also for what some redirects may have made of a record that a pattern matches.
func (o Owned) HasThrough(r Record, redirects *Redirects) bool {
	const maxSources = 1024
	if redirects.IsEmpty() {
		return o.Has(r)
	}
	return slices.ContainsFunc(redirects.Sources(r, maxSources), func(s Step) bool { return o.Has(s.Record) })
}

// TablesOf returns the tables whose rules could yield a record, in order. A relay of level 33 has named none.
func (o Owned) TablesOf(r Record) (all []string) {
	class, principal := classOf(r.Kind, r.Principal, r.Name)
	for _, p := range o.byKind[r.Kind] {
		if p.matches(&r, class, principal) {
			all = append(all, p.tables...)
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

func (p *pattern) matches(r *Record, class, principal string) bool {
	return p.namesFor(r).match(r.Name) && p.resources.match(r.Resource) && p.principals[class].match(principal)
}

func (p *pattern) namesFor(r *Record) globs {
	switch {
	case r.Kind != Grant || r.Name == AnyName:
		return p.names
	case r.IsRole:
		return p.roles
	default:
		return p.permissions
	}
}

// CanNameRole reports whether a rule could grant, include or define a role, or limit a link to it.
func (o Owned) CanNameRole(name string) bool {
	matches := func(p *pattern) bool { return p.roles.match(name) }
	return o.canName(matches) || o.Has(Record{Kind: Role, Name: name})
}

// CanNamePermission reports whether a rule could grant or stop a permission, or have it as a pass, in a role or among its exceptions.
func (o Owned) CanNamePermission(name string) bool {
	matches := func(p *pattern) bool { return p.permissions.match(name) }
	stopsIt := func(p *pattern) bool { // a rule that stops all permissions has anyText
		return slices.ContainsFunc(p.names, func(g glob) bool { return g.text != anyText && g.match(name) })
	}
	return o.canName(matches) || slices.ContainsFunc(o.byKind[ResourceStop], stopsIt)
}

func (o Owned) canName(matches func(*pattern) bool) bool {
	lacksRoleParts := len(o.byKind[Role]) > 0 && len(o.byKind[RolePart]) == 0 // as in the records of level 33
	return lacksRoleParts || slices.ContainsFunc(o.byKind[Grant], matches) || slices.ContainsFunc(o.byKind[RolePart], matches)
}

// SharedKind returns a kind of which some record matches both, or nothing. It ignores restrictions, which have claims. If the patterns are
// too intricate to tell, it assumes that they share one.
func (o Owned) SharedKind(other Owned) Kind {
	var search overlapSearch
	for _, kind := range []Kind{Grant, Membership, Link, Group, Role, DisplayName, PrincipalName} {
		for _, ours := range o.byKind[kind] {
			if slices.ContainsFunc(other.byKind[kind], func(theirs *pattern) bool { return search.patternsOverlap(kind, ours, theirs) }) {
				return kind
			}
		}
	}
	return ""
}

// classOf returns the two fields that a Line has for a principal.
func classOf(kind Kind, principal, name string) (class, text string) {
	switch {
	case (kind == Group || kind == Membership) && (isProvided(principal) || isProvided(name)):
		return "provided", principal
	case principal == base.Everyone:
		return "everyone", ""
	case strings.HasPrefix(principal, base.GroupPrefix):
		return "group", principal
	case strings.HasPrefix(principal, keyPrefix):
		return "key", principal
	default:
		return "user", principal
	}
}
