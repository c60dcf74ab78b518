package events

import (
	"cmp"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
)

// usingScopes returns the project of a change, if it still exists and uses scopes.
func (v *Viewer) usingScopes(c *fsm.Change) (*fsm.Project, bool) {
	p, ok := v.Organisation.Project(c.ProjectName)
	return p, ok && p.ID == c.Project && p.UsesScopes()
}

// scopeOf returns the scope of the role or group that a change is about, or "". If the project is gone, only the name can tell.
func (v *Viewer) scopeOf(c *fsm.Change) string {
	if c.Type != fsm.TypeRole && c.Type != fsm.TypeGroup && c.Type != fsm.TypeMembership {
		return ""
	}
	if _, ok := v.usingScopes(c); !ok && v.exists(c) {
		return ""
	}
	_, scope := index.SplitScopedName(c.Name)
	return scope
}

// isForeignRole reports whether the role of a link is scoped, and the viewer sees the link only because of its parent.
func (v *Viewer) isForeignRole(c *fsm.Change, name string) bool {
	_, scope := index.SplitScopedName(name)
	_, usesScopes := v.usingScopes(c)
	return usesScopes && scope != "" && !v.audits(c) && !v.readsResource(c) && !v.holdsOn(auditRight, c, c.Grant.URI)
}

// holdsOn reports whether the viewer has an admin permission on the organisation or, if the project of a change uses scopes, on a resource.
func (v *Viewer) holdsOn(permission string, c *fsm.Change, uri string) bool {
	if p, ok := v.usingScopes(c); ok && uri != "" {
		return v.HoldsWithin(p, permission, uri)
	}
	return v.holds(permission)
}

// auditsWithin reports whether the viewer may see who made a change in a project that uses scopes: with audit.get where the change is, or
// because it made the change itself.
func (v *Viewer) auditsWithin(e *fsm.Entry, c *fsm.Change) bool {
	if _, ok := v.usingScopes(c); !ok || !v.ActsOn(c.Project) {
		return false
	}
	return e.Key == v.ID() && v.mayRead(c) || v.holdsOn(auditRight, c, cmp.Or(v.scopeOf(c), c.Grant.URI)) ||
		c.Type == fsm.TypeLink && v.holdsOn(auditRight, c, c.Parent)
}
