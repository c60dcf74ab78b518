package policy

import (
	"crypto/sha256"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/client/catalogue"
	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/server/seed"
)

// A model is a project in the memory of the command, with what a file says. The state machine of the nodes makes it: so it has
// their limits and rules, and there is no second version of them.
type model struct {
	mistakes
	scope fsm.Scope
	state *fsm.State
	trial *fsm.Trial
	tried int // commands of the trial

	permissions, roles map[string]fsm.ID
	keys, sharedKeys   map[fsm.ID]bool // the latter are the file's, in the model of a test
	usesScopes         bool
}

const modelProject = "file"

// newModel returns a project with what the file says now. References to what is not in the file are taken for right.
func newModel(f *file, now time.Time) *model {
	m := &model{scope: fsm.Scope{Organisation: seed.NewID(), Project: seed.NewID()}, state: &fsm.State{},
		permissions: map[string]fsm.ID{}, roles: map[string]fsm.ID{}, keys: map[fsm.ID]bool{},
	}
	m.usesScopes = f.definesScoped()
	m.try(place{}, &fsm.Init{Cluster: seed.NewID(), Epoch: seed.NewID(), Level: fsm.MaxLevel, CreateOrganisation: fsm.CreateOrganisation{
		Organisation: m.scope.Organisation, Name: modelProject, BuiltIn: seed.NewID(), Project: m.scope.Project, ProjectName: modelProject,
		Key: seed.NewID(), KeyName: modelProject,
	}})
	for _, p := range f.permissions {
		m.putPermission(p.name, p.description)
	}
	outside := f.references()
	for _, permission := range outside.permissions {
		m.putPermission(permission, "")
	}
	for _, p := range f.permissions {
		for _, required := range p.requires { // one by one, so that an error has the line
			withID := func(a fsm.Alternative) fsm.Alternative { a.ID = m.permissions[a.Name]; return a }
			add := []fsm.RequiredPermission{fsm.AnyOf(mapped(required.alternatives(), withID)...)}
			m.try(required.at, &fsm.UpdateRules{Scope: m.scope, Permission: m.permissions[p.text], Add: add})
		}
	}
	for _, role := range outside.roles {
		m.putRole(role, "", nil, nil)
	}
	for _, group := range outside.groups {
		m.putGroup(group, "")
	}
	for _, r := range f.rolesInOrder(&m.mistakes) {
		m.putRole(r.name, r.description, r.permissions, r.includes)
		if len(r.conditions) > 0 {
			m.try(r.at, &fsm.SetConditions{Scope: m.scope, Role: m.roles[r.text], Conditions: textsOf(r.conditions)})
		}
	}
	for _, g := range f.groups {
		m.putGroup(g.name, g.description)
	}
	for _, g := range f.groups {
		for _, member := range g.members {
			if !isOver(member.until, now) {
				m.know(member.name)
				m.try(member.at, &fsm.AddMembers{Scope: m.scope, Group: g.text, Members: []string{member.text}})
			}
		}
	}
	m.give(f.grants, now)
	m.stop(f.stops)
	for _, c := range f.closed {
		m.try(c.at, &fsm.CloseResource{Scope: m.scope, URI: c.text})
	}
	m.link(f.links, now)
	for _, d := range f.principalNames {
		m.try(d.of.at, &fsm.SetPrincipalName{Scope: m.scope, Principal: d.of.text, Name: d.text})
	}
	if f.types.schema != nil {
		m.try(f.types.at, &fsm.SetResourceTypes{Scope: m.scope, Types: new(f.types.schema.String())})
	}
	m.settle()
	return m
}

// with returns a model that also has the grants, stops and links of a test.
func (m *model) with(t test, now time.Time) *model {
	if len(t.given)+len(t.stops)+len(t.links) == 0 {
		return m
	}
	more := *m
	more.mistakes = nil
	more.keys, more.sharedKeys = map[fsm.ID]bool{}, m.keys
	more.give(t.given, now)
	more.stop(t.stops)
	more.link(t.links, now)
	more.settle()
	return &more
}

func (m *model) give(grants []grant, now time.Time) {
	for _, g := range grants {
		put := &fsm.PutGrant{Scope: m.scope, Principal: g.principal.text, URI: g.resource.text}
		for _, r := range g.rights {
			switch {
			case isOver(r.until, now):
			case r.isRole:
				put.Roles = append(put.Roles, m.roles[r.text])
			default:
				put.Permissions = append(put.Permissions, m.permissions[r.text])
			}
		}
		if len(put.Roles)+len(put.Permissions) > 0 {
			m.know(g.principal)
			m.try(g.principal.at, put)
		}
	}
}

func (m *model) stop(stops []stop) {
	for _, s := range stops {
		permissions := mapped(s.permissions, func(p name) fsm.ID { return m.permissions[p.text] })
		m.try(s.principal.at, &fsm.StopOnResource{Scope: m.scope, Principal: s.principal.text, URI: s.resource.text, Permissions: permissions})
	}
}

func (m *model) link(links []linked, now time.Time) {
	for _, l := range links {
		for _, p := range l.parents {
			if !isOver(p.until, now) {
				pass, role := m.permissions[p.holdersOf.text], m.roles[p.upTo.text]
				m.try(p.at, &fsm.PutLink{Scope: m.scope, URI: l.text, Parent: p.text, Pass: pass, Role: role})
			}
		}
	}
}

// know makes sure that there is the API key that a principal may be. Only the node can say whether there is.
func (m *model) know(principal name) {
	_, text, _ := strings.Cut(principal.text, ":")
	if id, ok := fsm.ParseID(text); ok && fsm.KeyPrincipal(id) == principal.text && !m.keys[id] && !m.sharedKeys[id] {
		m.keys[id] = true
		m.try(principal.at, &fsm.CreateKey{Scope: m.scope, ID: id, Name: principal.text, Hash: sha256.Sum256([]byte(principal.text))})
	}
}

func (m *model) putPermission(n name, description string) {
	m.permissions[n.text] = seed.NewID()
	m.try(n.at, &fsm.PutPermission{Scope: m.scope, ID: m.permissions[n.text], Name: n.text, Description: description})
}

func (m *model) putRole(n name, description string, permissions, includes []name) {
	m.roles[n.text] = seed.NewID()
	put := &fsm.PutRole{Scope: m.scope, ID: m.roles[n.text], Name: n.text, Description: description, Includes: &fsm.IncludedRoles{}}
	put.Permissions = mapped(permissions, func(p name) fsm.ID { return m.permissions[p.text] })
	put.Includes.Roles = mapped(includes, func(r name) fsm.ID { return m.roles[r.text] })
	if m.isScoped(n) {
		m.try(n.at, (*fsm.PutScopedRole)(put))
	} else {
		m.try(n.at, put)
	}
}

func (m *model) putGroup(n name, description string) {
	put := &fsm.PutGroup{Scope: m.scope, Name: n.text, Description: description}
	if m.isScoped(n) {
		m.try(n.at, (*fsm.PutScopedGroup)(put))
	} else {
		m.try(n.at, put)
	}
}

func (m *model) isScoped(n name) bool { return m.usesScopes && api.ScopeInName(n.text) != "" }

// mostTried is how many commands one trial takes. It has a limit for what they change together, and a file has none.
const mostTried = 1000

// try carries a command out, unless one before it has failed: then it may fail only for that.
func (m *model) try(at place, command fsm.Body) {
	if len(m.mistakes) > 0 {
		return
	}
	var err error
	if m.trial == nil {
		m.trial, err = m.state.Try()
	}
	if err == nil {
		_, err = m.trial.Add(&fsm.Command{Body: command})
	}
	if err != nil {
		m.add(at, "%v", err)
		return
	}
	if m.tried++; m.tried >= mostTried {
		m.settle()
	}
}

// settle ends the trial.
func (m *model) settle() {
	if m.trial != nil && len(m.mistakes) == 0 {
		m.state = m.trial.Next()
	}
	m.trial, m.tried = nil, 0
}

func (m *model) project() *fsm.Project {
	o, _ := m.state.Organisation(m.scope.Organisation)
	p, _ := o.Project(modelProject)
	return p
}

// references are the permissions, roles and groups that have to exist, and that a file does not define, each once. A grant can be to
// a group that only an identity provider knows.
type references struct{ permissions, roles, groups []name }

// areMany reports whether the model has to wait until a node has said that they exist: it creates each, which costs more than a grant.
func (r references) areMany() bool {
	return len(r.permissions)+len(r.roles)+len(r.groups) > maxMistakes
}

func (f *file) references() (r references) {
	permissions, roles, groups := f.defined()
	note := func(seen map[string]bool, into *[]name, names ...name) {
		for _, n := range names {
			if !seen[n.text] {
				seen[n.text], *into = true, append(*into, n)
			}
		}
	}
	for _, p := range f.permissions {
		for _, required := range permissionsIn(p.requires) {
			note(permissions, &r.permissions, required.name)
		}
	}
	note(permissions, &r.permissions, f.types.permissions...)
	for _, s := range f.allStops() {
		note(permissions, &r.permissions, s.permissions...)
	}
	passes, limiting := limitsOf(f.allLinks())
	note(permissions, &r.permissions, passes...)
	note(roles, &r.roles, limiting...)
	for _, role := range f.roles {
		note(permissions, &r.permissions, role.permissions...)
		note(roles, &r.roles, role.includes...)
	}
	for _, g := range f.groups {
		for _, m := range g.members {
			if fsm.IsGroup(m.text) {
				note(groups, &r.groups, m.name)
			}
		}
	}
	for _, g := range f.allGrants() {
		for _, given := range g.rights {
			if given.isRole {
				note(roles, &r.roles, given.name)
			} else {
				note(permissions, &r.permissions, given.name)
			}
		}
	}
	return r
}

// allGrants returns the grants of the file, and those of its tests.
func (f *file) allGrants() []grant {
	all := slices.Clip(f.grants)
	for _, t := range f.tests {
		all = append(all, t.given...)
	}
	return all
}

// defined returns the names that a file defines.
func (f *file) defined() (permissions, roles, groups map[string]bool) {
	return setOfNames(f.permissions), setOfNames(f.roles), setOfNames(f.groups)
}

// resolve finds the references to what neither the file nor a project has. Where says who could have it.
func (f *file) resolve(where string, now *project) (wrong mistakes) {
	knownPermissions, knownRoles, knownGroups := known(f.permissions, now.permissions), known(f.roles, now.roles), known(f.groups, now.groups)
	missing := f.references()
	roles, groups := lazyIndex(knownRoles), lazyIndex(knownGroups)
	wrong = missingPermissions(where, missing.permissions, knownPermissions)
	_, limiting := limitsOf(f.allLinks())
	for _, g := range missing.groups {
		if !knownGroups[g.text] && !wrong.isFull() {
			wrong.add(g.at, "%s has no %s%s", where, cli.Name(g.text), suggest(g.text, groups()))
		}
	}
	for _, r := range missing.roles {
		switch {
		case knownRoles[r.text], wrong.isFull():
		case knownPermissions[r.text] && slices.Contains(limiting, r):
			wrong.add(r.at, "%s is a permission, but up_to takes a role: define a role that has it", cli.Name(r.text))
		case knownPermissions[r.text]:
			wrong.add(r.at, "%s is a permission: write {permission: %s}", cli.Name(r.text), cli.Printable(r.text))
		case separated.MatchString(r.text):
			wrong.add(r.at, "%s has no role %s: write multiple roles as a list such as [a, b]", where, cli.Name(r.text))
		default:
			wrong.add(r.at, "%s has no role %s%s", where, cli.Name(r.text), suggest(r.text, roles()))
		}
	}
	return wrong
}

// missingPermissions finds the references to permissions that are not known.
func missingPermissions(where string, references []name, known map[string]bool) (wrong mistakes) {
	permissions := lazyIndex(known)
	for _, p := range references {
		if !known[p.text] && !wrong.isFull() {
			advice := suggest(p.text, permissions())
			if advice == "" && strings.ContainsAny(p.text, ",; ") {
				advice = ": write multiple permissions as a list such as [a, b]"
			}
			wrong.add(p.at, "%s has no permission %s%s", where, cli.Name(p.text), advice)
		}
	}
	return wrong
}

// known returns the names that a file defines or a project has.
func known[T named, V any](defined []T, stored map[string]V) map[string]bool {
	all := setOfNames(defined)
	for name := range stored {
		all[name] = true
	}
	return all
}

// lazyIndex indexes names once a mistake needs them.
func lazyIndex(names map[string]bool) func() *catalogue.Suggestions {
	return sync.OnceValue(func() *catalogue.Suggestions { return catalogue.NewSuggestions(maps.Keys(names)) })
}

// suggest continues an error about a permission, role or group that does not exist.
func suggest(wrong string, others *catalogue.Suggestions) string {
	if full := others.Scoped(wrong); full != "" {
		return ": refer to a scoped one by its full name, such as " + cli.Name(full)
	}
	return didYouMean(wrong, others.Nearest(wrong))
}

func (f *file) roleDefinitions() planner.Roles {
	all := map[string]*planner.Definition{}
	for _, r := range f.roles {
		all[r.text] = r.definition()
	}
	return func(name string) *planner.Definition { return all[name] }
}

// rolesInOrder returns the roles, each after those that it includes.
func (f *file) rolesInOrder(wrong *mistakes) (all []role) {
	byName, isDone := map[string]role{}, map[string]bool{}
	for _, r := range f.roles {
		byName[r.text] = r
	}
	for _, text := range planner.PostOrder(textsOf(f.roles), func(role string) []string { return textsOf(byName[role].includes) }) {
		r, isHere := byName[text]
		for _, included := range r.includes {
			if !isDone[included.text] {
				wrong.add(included.at, "%s and %s include each other: remove one of the inclusions", cli.Name(r.text), cli.Name(included.text))
			}
		}
		if isDone[text] = true; isHere {
			all = append(all, r)
		}
	}
	return all
}
