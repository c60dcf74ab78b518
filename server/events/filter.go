package events

import (
	"cmp"
	"slices"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
)

// A Filter says which changes a caller wants. Empty fields stand for all.
type Filter struct {
	Project     string          // its name
	Principals  []string        // any of them
	Held        map[fsm.ID]bool // the permissions and roles of the principals: what happens to them concerns them
	Resource    string          // canonical
	Role        string          // id or name, like Permission
	Permission  string
	Key         string // id
	OnBehalfOf  string
	Escalations bool
	Reviews     bool
	// Following says that the caller keeps what it learns. Then it also needs to hear what happens to
	// permissions, roles, groups and projects: that may end or widen what a principal may do on a resource.
	// It hears of the grants of all groups. Questions name groups of which remit does not know the members,
	// and a principal may have been in a group that it is not in any more.
	Following bool
	// Ancestors has, by project, what Resource inherits from through links. With Following, it also has that for all below Resource.
	Ancestors map[fsm.ID][]string
	// Required has the permissions that Permission requires, directly or through others. What happens to them concerns it.
	Required map[fsm.ID]bool
	// MayAct, if set, reports whether a principal may act for the Principals in a project. Then its grants change answers about them, too.
	MayAct func(project fsm.ID, principal string) bool
	// Organisation is the caller's. It tells which projects use scopes, and Query needs it.
	Organisation *fsm.Organisation
	// MaxChanges is how many changes of an entry the caller wants. The others are only counted.
	MaxChanges int
	// Requests includes the changes with the action fsm.Requested.
	Requests bool
}

// needles returns texts that an entry has to contain. Who follows needs to hear of restores, too, and
// these name nothing.
func (f *Filter) needles() []string {
	if f.Following {
		return nil
	}
	all := []string{f.OnBehalfOf}
	for _, idOrName := range []string{f.Role, f.Key} {
		all = append(all, storedForm(idOrName))
	}
	return slices.DeleteFunc(all, func(s string) bool { return s == "" })
}

func storedForm(idOrName string) string {
	if id, isID := fsm.ParseID(idOrName); isID {
		return string(id[:])
	}
	return idOrName
}

// manyHeld is how many permissions and roles are looked for without reading an entry.
const manyHeld = 32

// MayMatch reports whether a stored entry can match. It costs much less than to read the entry.
func (f *Filter) MayMatch(e fsm.StoredEntry) bool {
	if _, narrowed := e.Narrowed(); narrowed { // its few changes cost less to read than all of it to search
		return true
	}
	if len(f.Principals) > 0 && !f.Following && len(f.Held) <= manyHeld && !slices.ContainsFunc(f.Principals, e.MayName) && !e.MayName(fsm.Everyone) {
		mentioned := false
		for id := range f.Held {
			mentioned = mentioned || e.Mentions(string(id[:]))
		}
		if !mentioned {
			return false
		}
	}
	if f.Permission != "" && !f.Following && !e.Mentions(storedForm(f.Permission)) && !e.Mentions(f.Permission) { // a requirement has its ID as text
		return false
	}
	return !slices.ContainsFunc(f.needles(), func(text string) bool { return !e.Mentions(text) })
}

// matches reports whether the caller wants a change of an entry.
func (f *Filter) matches(e *fsm.Entry, c *fsm.Change) bool {
	grant, restored := c.Type == fsm.TypeGrant, c.Action == fsm.Restored
	switch {
	case f.Following && restored: // everything may have changed
		return true
	case f.Reviews && c.Type != fsm.TypeReview,
		f.Key != "" && f.Key != e.Key.String() && f.Key != cmp.Or(e.Person, e.KeyName), f.OnBehalfOf != "" && f.OnBehalfOf != e.OnBehalfOf:
		return false
	case restored:
		return true
	// What providers push counts in all projects, but would drown all else in the list of one.
	case f.Project != "" && f.Project != c.ProjectName && !(c.Type.IsOfProvider() && (f.Following || len(f.Principals) > 0)),
		f.Escalations && !c.Escalation,
		f.Role != "" && !named(f.Role, c.ID, c.Name, c.Type == fsm.TypeRole) && !slices.ContainsFunc(slices.Concat(c.Grant.Roles, c.Included, c.Excluded), func(r *fsm.Role) bool {
			return named(f.Role, r.ID, r.Name, true)
		}),
		f.Permission != "" && !f.concernsPermission(c):
		return false
	case c.Type == fsm.TypeDisplayName: // which changes nobody's access
		return len(f.Principals) == 0 && (f.Resource == "" || index.Covers(f.Resource, c.Grant.URI))
	case c.Type == fsm.TypePrincipalName: // likewise
		return f.Resource == "" && (len(f.Principals) == 0 || slices.Contains(f.Principals, c.Grant.Principal))
	case c.Type == fsm.TypeNode: // likewise
		return len(f.Principals) == 0 && f.Resource == ""
	case c.Type == fsm.TypeLink:
		return (len(f.Principals) == 0 || f.Following) && (f.Resource == "" || f.concernsResource(c) || index.Covers(f.Resource, c.Parent))
	case c.Type == fsm.TypeResourceStop:
		return f.concernsStopped(c.Project, c.Grant.Principal) && (f.Resource == "" || f.concernsResource(c))
	case !grant && f.Following:
		return !f.isElsewhere(c)
	case !grant && f.Held[c.ID] && c.Action != fsm.Created:
		return true
	}
	isAsked := func(principal string) bool {
		return principal != "" && slices.Contains(f.Principals, principal) || f.Following && fsm.IsGroup(principal)
	}
	return (len(f.Principals) == 0 || isAsked(c.Grant.Principal) || isAsked(c.Name) && recordTypes[c.Type].namesGroup ||
		grant && f.MayAct != nil && f.MayAct(c.Project, c.Grant.Principal)) &&
		(f.Resource == "" || f.concernsResource(c))
}

// concernsStopped reports whether a stop of a principal, or of everyone, applies to the filter's principals or to those who act for them.
func (f *Filter) concernsStopped(project fsm.ID, principal string) bool {
	return len(f.Principals) == 0 || principal == fsm.Everyone || slices.Contains(f.Principals, principal) ||
		f.MayAct != nil && f.MayAct(project, principal)
}

// concernsResource reports whether a change applies to the resource or below it, or is scoped there.
func (f *Filter) concernsResource(c *fsm.Change) bool {
	if c.Grant.URI != "" {
		return index.Covers(c.Grant.URI, f.Resource) || !f.Reviews && index.ReachesBelow(c.Grant.URI, f.Resource) || f.coversAncestor(c.Project, c.Grant.URI)
	}
	scope := f.scopeOf(c)
	return scope != "" && index.Covers(f.Resource, scope)
}

// isElsewhere reports whether a scoped record or a closed resource is neither above nor below the resource, so that it cannot change
// access there. Projects without scopes have always reported all closed resources, and still do.
func (f *Filter) isElsewhere(c *fsm.Change) bool {
	if f.Resource == "" {
		return false
	}
	path := f.scopeOf(c)
	if c.Type == fsm.TypeResource && f.usesScopes(c.ProjectName) {
		path = c.Grant.URI
	}
	return path != "" && !index.Covers(path, f.Resource) && !index.Covers(f.Resource, path) && !f.coversAncestor(c.Project, path)
}

func (f *Filter) coversAncestor(project fsm.ID, pattern string) bool {
	return slices.ContainsFunc(f.Ancestors[project], func(uri string) bool { return index.Covers(pattern, uri) })
}

// scopeOf returns the scope of a role, a group or the group of a membership, or "".
func (f *Filter) scopeOf(c *fsm.Change) (scope string) {
	if slices.Contains(scopedTypes, c.Type) && f.usesScopes(c.ProjectName) {
		_, scope = index.SplitScopedName(c.Name)
	}
	return scope
}

func (f *Filter) usesScopes(project string) bool {
	if f.Organisation == nil {
		return false
	}
	p, exists := f.Organisation.Project(project)
	return exists && p.UsesScopes()
}

// tellsCaller reports whether a match gives away who made the change.
func (f *Filter) tellsCaller(c *fsm.Change) bool {
	return (f.Key != "" || f.OnBehalfOf != "") && !(f.Following && c.Action == fsm.Restored)
}

func (f *Filter) concernsPermission(c *fsm.Change) bool {
	concerns := func(id fsm.ID, name string) bool { return named(f.Permission, id, name, true) || f.Required[id] }
	switch {
	case c.Type == fsm.TypePermission:
		return concerns(c.ID, c.Name) ||
			slices.ContainsFunc(c.ChangedRequirements(), func(r fsm.RequiredPermission) bool { return named(f.Permission, r.ID, r.Name, true) })
	case c.Type == fsm.TypeResourceStop && len(c.Grant.Permissions) == 0: // it stops all permissions, but names none
		return f.Following
	}
	return slices.ContainsFunc(slices.Concat(c.Grant.Permissions, c.Added, c.Removed), func(p *fsm.Permission) bool { return concerns(p.ID, p.Name) })
}

// FindRequired sets Required from the filter's organisation. The current requirements also suffice for earlier events: the change that
// removed one is among those that they match.
func (f *Filter) FindRequired(budget *fsm.Budget) {
	if f.Required = nil; f.Permission == "" {
		return
	}
	f.Required = map[fsm.ID]bool{}
	for p := range f.Organisation.SelectProjects(f.Project) {
		if !p.HasRequirements() || !budget.Spend(1) {
			continue
		}
		wanted, _ := p.Permission(f.Permission)
		for _, term := range p.Terms(wanted) {
			if term.Conditions() == nil {
				f.Required[term.Permission.ID] = true
			}
		}
	}
}

// named reports whether a record of the right type has this id or name.
func named(idOrName string, id fsm.ID, name string, rightType bool) bool {
	return rightType && (idOrName == name || idOrName == id.String())
}
