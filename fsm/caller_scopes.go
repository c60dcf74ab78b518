package fsm

import (
	"iter"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/fsm/internal/packed"
	"github.com/remit-io/remit/fsm/internal/project"
	"github.com/remit-io/remit/index"
)

// In a project that uses scopes, admin permissions on a resource also cover the roles and groups whose scope is there, and the queries
// whose results stay there. In other projects they cover only grants, so that existing keys gain nothing.

// HoldsWithin reports whether a project uses scopes, and the caller has an admin permission on one of its resources.
func (a Caller) HoldsWithin(p *Project, right, uri string) bool {
	return p.UsesScopes() && a.Holds(right, project.ViewOf(p).ResourceURI(a.Organisation.ID, uri))
}

// Subtrees returns the outermost resources and patterns for which HoldsWithin is true. Some may be covered by a wildcard in another.
func (a Caller) Subtrees(p *Project, right string) []string {
	if !p.UsesScopes() {
		return nil
	}
	root := project.ViewOf(p).ResourceURI(a.Organisation.ID, "/")
	var all []string
	for pattern := range a.grantsTouching(root, project.Management.Named[right]) {
		all = append(all, "/"+strings.TrimPrefix(index.Narrow(pattern, root)[len(root):], "/"))
	}
	return outermost(all)
}

// outermost sorts resources, and returns those that are not below another.
func outermost(all []string) (kept []string) {
	slices.SortFunc(all, project.ByAncestry)
	for _, uri := range all {
		if len(kept) == 0 || !index.Covers(kept[len(kept)-1], uri) {
			kept = append(kept, uri)
		}
	}
	return kept
}

// grantsTouching yields the patterns of the caller's admin grants that give any of a set on a URI or below it.
func (a Caller) grantsTouching(uri string, set project.PermissionSet) iter.Seq[string] {
	return func(yield func(string) bool) {
		grants := project.ViewOf(base.Must(a.Organisation.Project(BuiltInProject))).GrantIndex()
		for _, holder := range a.Holders() {
			for pattern, value := range grants.HeldBelow(holder, uri, nil, "") {
				touches := index.Covers(pattern, uri) || index.ReachesBelow(pattern, uri)
				if touches && project.Management.SetIn(packed.Set(value))&set != 0 && !yield(pattern) {
					return
				}
			}
		}
	}
}

// overScopes are the admin permissions that let a caller deal with the roles and groups of a scope.
var overScopes = func() (set project.PermissionSet) {
	for name, one := range project.Management.Named {
		if kind, _, _ := strings.Cut(name, "."); kind == "role" || kind == "group" || kind == "principal" {
			set |= one
		}
	}
	return set
}()

// KnowsScope reports whether the caller may learn which roles and groups exist in a scope, which is empty for the unscoped ones. An admin
// permission below the scope is enough, because the grants there name them.
func (a Caller) KnowsScope(p *Project, scope string) bool {
	if scope == "" {
		return true
	}
	for range a.grantsTouching(project.ViewOf(p).ResourceURI(a.Organisation.ID, scope), overScopes) {
		return true
	}
	return false
}

// Role is Project.Role for a request: the roles of other tenants do not exist.
func (a Caller) Role(p *Project, idOrName string) (*Role, bool) {
	role, ok := p.Role(idOrName)
	if !ok || !a.KnowsScope(p, p.ScopeOf(role.Name)) {
		return nil, false
	}
	return role, true
}

// ReadsRole reports whether the caller may read a role, and so grant it.
func (a Caller) ReadsRole(p *Project, role *Role) bool {
	return a.Holds("role.get", project.ViewOf(p).RoleURI(a.Organisation.ID, role))
}

// ReadsGroup reports whether the caller may read a group, whether or not it exists.
func (a Caller) ReadsGroup(p *Project, name string) bool {
	return a.Holds("principal.assignment.list", project.ViewOf(p).GroupURI(a.Organisation.ID, "principal", name))
}

// ReadsGrantsOn reports whether the caller may read the grants that apply to a resource.
func (a Caller) ReadsGrantsOn(p *Project, uri string) bool {
	return a.Holds("principal.assignment.get", project.ViewOf(p).ResourceURI(a.Organisation.ID, uri)) ||
		a.Holds("principal.assignment.list", ManagementURI(a.Organisation.ID, "principal"))
}

// ReadableSubtrees returns disjoint subtrees of the canonical URI outside of which ReadsGrantsOn is false.
func (a Caller) ReadableSubtrees(p *Project, uri string) []string {
	if a.ReadsGrantsOn(p, uri) {
		return []string{uri}
	}
	root, within := project.ViewOf(p).ResourceURI(a.Organisation.ID, "/"), project.ViewOf(p).ResourceURI(a.Organisation.ID, uri)
	var all []string
	for pattern := range a.grantsTouching(within, project.Management.Named["principal.assignment.get"]) {
		all = append(all, eval.Plain(index.Narrow(pattern, within)[len(root):]))
	}
	return outermost(all)
}
