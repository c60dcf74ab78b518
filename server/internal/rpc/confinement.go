package rpc

import (
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/server/internal/convert"
)

// IsConfined reports whether the call was allowed to list something only on a subtree of its project. Its response must not tell what
// is outside.
func (c *Call) IsConfined() bool { return slices.ContainsFunc(c.Requires, isConfining) }

func isConfining(r fsm.Requirement) bool {
	return strings.HasSuffix(r.Permission, ".list") && strings.HasPrefix(r.Suffixes[0], "/project/") && strings.Count(r.Suffixes[0], "/") > 2
}

// Redaction hides what resources inherit from a linked one, unless the caller may read its grants and could make the call about it.
func (c *Call) Redaction(p *fsm.Project) *fsm.Redaction {
	return fsm.NewRedaction(func(uri string) bool {
		return c.Caller.ReadsGrantsOn(p, uri) && !slices.ContainsFunc(c.Requires, func(r fsm.Requirement) bool {
			return isConfining(r) && !c.Caller.HoldsWithin(p, r.Permission, uri)
		})
	})
}

// Subtree returns the outermost resource around a canonical URI in which the caller may list grants. It is the root unless the call is
// confined.
func (c *Call) Subtree(p *fsm.Project, uri string) string {
	if !c.IsConfined() {
		return "/"
	}
	for end := range len(uri) {
		if above := uri[:max(end, 1)]; uri[end] == '/' && c.Caller.HoldsWithin(p, "principal.assignment.list", above) {
			return above
		}
	}
	return uri
}

// Confine returns the project without the members of groups that the caller may not read. Otherwise a tenant could list the members of
// any unscoped group by granting it something. It changes nothing for callers who may read all members, and they are the only ones who can
// expand groups in a project without scopes.
func (c *Call) Confine(p *fsm.Project) *fsm.Project {
	if !p.UsesScopes() || c.MaySee("principal.assignment.list", "principal") {
		return p
	}
	return p.WithMembersOf(func(group string) bool { return c.Caller.ReadsGroup(p, group) })
}

// UsableRoles returns which unscoped roles a list shows: all, or those that the caller may grant.
func (c *Call) UsableRoles(v convert.View) func(*fsm.Role) bool {
	all := c.MaySee("role.list")
	return func(r *fsm.Role) bool {
		return all || v.Project.ScopeOf(r.Name) != "" || c.Caller.ReadsRole(v.Project, r)
	}
}

// UsablePermissions is UsableRoles for permissions.
func (c *Call) UsablePermissions() func(name string) bool {
	all := c.MaySee("permission.list")
	return func(name string) bool { return all || c.MaySee("permission.get", "permission", name) }
}
