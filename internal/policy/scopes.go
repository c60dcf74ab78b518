package policy

import (
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/client/catalogue"
	"github.com/remit-io/remit/internal/planner"
)

// scopes reads the roles and groups of each scope. They are defined by their short names, and referred to by their full names.
func (r *reader) scopes(n *yaml.Node) {
	if isNothing(n) {
		r.add(at(n), "expected a mapping from scopes to their roles and groups: write {} for none, so that --prune deletes all that the file owns, "+
			"or omit scopes")
		return
	}
	r.file.hasScopes = true
	lines := map[string]int{}
	r.entries(n, "scopes to their roles and groups", func(key name, value *yaml.Node) {
		switch {
		case !r.canonical(&key, index.ParseURI):
		case key.text == "/":
			r.add(key.at, "/ cannot be a scope: define the roles and groups of the whole project at the top level of the file")
		case r.isFirstKey(lines, key):
			r.fields(value,
				field{"roles", func(n *yaml.Node) { r.roles(n, key.text) }},
				field{"groups", func(n *yaml.Node) { r.groups(n, key.text) }},
			)
		}
	})
}

// fullName returns the name of a role or group that is defined in a scope, which may be none.
func (r *reader) fullName(short name, scope string) (full name, ok bool) {
	if scope == "" {
		return short, true
	}
	full = name{index.ScopedName(short.text, scope), short.at}
	switch {
	case strings.Contains(short.text, "/"):
		r.add(short.at, "%s contains a slash: in a scope, write the short name, such as reviewer for %s",
			cli.Name(short.text), cli.Name(index.ScopedName("reviewer", scope)))
	case len(full.text) > fsm.MaxNameBytes:
		r.add(short.at, "the full name %s has %d bytes, but the limit is %d: shorten the name or the scope", cli.Name(full.text), len(full.text), fsm.MaxNameBytes)
	default:
		return full, true
	}
	return full, false
}

// shortName returns the name of a role or group within its scope. Without one, its name is plain text.
func shortName(full, scope string) string {
	if scope == "" {
		return full
	}
	return api.LocalName(full)
}

// definesScoped reports whether the file defines a role or group in a scope. Applying such a file makes the project use scopes.
func (f *file) definesScoped() bool {
	return slices.ContainsFunc(f.roles, func(r role) bool { return r.scope != "" }) ||
		slices.ContainsFunc(f.groups, func(g group) bool { return g.scope != "" })
}

// ownsDefinition reports whether --prune may delete a role or group with this scope. A file without scopes leaves scoped ones to others:
// it may be older than they are.
func (f *file) ownsDefinition(scope string, ownsUnscoped bool) bool {
	if scope == "" {
		return ownsUnscoped
	}
	return f.hasScopes && f.owns(scope)
}

func (f *file) ownsPermission(now *project, name string) bool {
	isOthers := now.hasOtherWriter(planner.Record{Kind: planner.Permission, Name: name})
	return !isOthers && f.ownsPermissions && !f.elsewhere.has(planner.Permission, name)
}

func (f *file) ownsRole(now *project, name string) bool {
	isOthers := now.hasOtherWriter(planner.Record{Kind: planner.Role, Name: name})
	return !isOthers && !f.elsewhere.has(planner.Role, name) && f.ownsDefinition(now.roles[name].GetScope(), f.ownsRoles)
}

func (f *file) ownsGroup(now *project, name string) bool {
	isOthers := now.hasOtherWriter(planner.Record{Kind: planner.Group, Name: name}) || now.mapped.usedGroups[name]
	return !isOthers && !f.elsewhere.has(planner.Group, name) && f.ownsDefinition(now.groups[name].GetScope(), f.ownsGroups)
}

// misplaced finds the full names that are defined at the top level of a file that also has scopes.
func (f *file) misplaced() (wrong mistakes) {
	check := func(n name, scope string) {
		if short, inName := index.SplitScopedName(n.text); scope == "" && inName != "" {
			wrong.add(n.at, "%s is the name of a scoped role or group: define it as %s under scopes, in %s", cli.Name(n.text), cli.Name(short), cli.Name(inName))
		}
	}
	for _, r := range f.roles {
		check(r.name, r.scope)
	}
	for _, g := range f.groups {
		check(g.name, g.scope)
	}
	return wrong
}

// outsideScopes finds what breaks the rules of scopes, if the project uses them.
func (f *file) outsideScopes() (wrong mistakes) {
	for _, r := range f.roles {
		for _, included := range r.includes {
			wrong.check(included.at, catalogue.CheckIncluded(included.text, r.text))
		}
	}
	for _, g := range f.groups {
		for _, m := range g.members {
			wrong.check(m.at, catalogue.CheckMember(m.text, g.text))
		}
	}
	for _, g := range f.allGrants() {
		if len(g.rights) > 0 {
			wrong.check(g.principal.at, catalogue.CheckPrincipalOn(g.principal.text, g.resource.text))
		}
		for _, r := range g.rights {
			if r.isRole {
				wrong.check(r.at, catalogue.CheckRoleOn(r.text, g.resource.text))
			}
		}
	}
	for _, l := range f.allLinks() {
		for _, p := range l.parents {
			if catalogue.CheckRoleOn(p.upTo.text, l.text) != nil {
				wrong.add(p.upTo.at, "role %s cannot limit a link from %s: use a role whose scope contains that resource",
					cli.Name(p.upTo.text), cli.Name(l.text))
			}
		}
	}
	return wrong
}

// doubtShortGroups warns of grants to group:eng where the file defines group:eng@/ws/1. Short names are never resolved.
func (r *reader) doubtShortGroups() {
	defined := setOfNames(r.file.groups)
	for _, g := range r.file.allGrants() {
		if !fsm.IsGroup(g.principal.text) || defined[g.principal.text] {
			continue
		}
		for scope := g.resource.text; len(scope) > 1; scope = parentOf(scope) {
			if full := index.ScopedName(g.principal.text, scope); defined[full] {
				r.doubt(g.principal, cli.Name(g.principal.text)+" is not the scoped group of that name: to grant to that one, write "+cli.Name(full))
				break
			}
		}
	}
}

// scopeMistakes finds what breaks the rules of scopes in a file that defines none, if its project uses them.
func (l looker) scopeMistakes(f *file) (wrong mistakes, err error) {
	if f.definesScoped() { // the reader has checked the rules
		return nil, nil
	}
	if wrong = f.outsideScopes(); len(wrong) == 0 {
		return nil, nil
	}
	top := "/"
	if owned := f.spans(); len(owned) > 0 {
		top = owned[0].top
	}
	if usesScopes, err := l.names.UsesScopes(top); !usesScopes {
		return nil, err
	}
	return wrong, nil
}

// scopeConflicts finds the scoped roles and groups of a file that its project cannot have.
func (l looker) scopeConflicts(f *file) (wrong mistakes) {
	if !f.definesScoped() {
		return nil
	}
	const taken = "project %s has an unscoped %s named %s, so it cannot use scopes: rename or delete that %[2]s first"
	for _, r := range f.roles {
		if now := l.roles[r.text]; now != nil && now.GetScope() != r.scope {
			wrong.add(r.at, taken, cli.Name(l.name), "role", cli.Name(r.text))
		}
	}
	for _, g := range f.groups {
		if now := l.groups[g.text]; now != nil && now.GetScope() != g.scope {
			wrong.add(g.at, taken, cli.Name(l.name), "group", cli.Name(g.text))
		}
	}
	return wrong
}
