package access

import (
	"iter"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	"github.com/remit-io/remit/server/internal/convert"
	"github.com/remit-io/remit/server/internal/rpc"
)

// findInSubtrees finds the kinds of names that the caller may list only on some resources: those that belong there, and the permissions and
// unscoped roles that it can use.
func (f *finder) findInSubtrees(v convert.View, text string, resp *accessv1.SearchResponse) {
	c, p := f.Call, v.Project
	subtrees := func(right string) []string {
		if c.MaySee(right) {
			return nil // the whole project was searched
		}
		return c.Caller.Subtrees(p, right)
	}
	f.findPrincipalsInSubtrees(v, subtrees("principal.list"), resp)
	if uris := subtrees("role.list"); len(uris) > 0 {
		isUsable := c.UsableRoles(v)
		resp.Roles = f.findIn(append(uris, ""), func(name string) bool {
			role, _ := p.RoleNamed(name)
			return isUsable(role)
		}, func(uri string) iter.Seq[string] { return rpc.Map(p.RolesIn(uri, ""), convert.RoleName) })
	}
	if len(subtrees("permission.list")) > 0 {
		resp.Permissions = f.find(text, namesOf(p.Permissions, convert.PermissionName), c.UsablePermissions())
	}
}

// findPrincipalsInSubtrees finds the groups and principals that belong to some subtrees.
func (f *finder) findPrincipalsInSubtrees(v convert.View, uris []string, resp *accessv1.SearchResponse) {
	if len(uris) == 0 {
		return
	}
	c, p := f.Call, v.Project
	resp.Groups = f.findIn(uris, keepAll, func(uri string) iter.Seq[string] { return rpc.Map(p.GroupsIn(uri, ""), convert.GroupName) })
	uris = slices.DeleteFunc(uris, func(uri string) bool { return !c.Caller.HoldsWithin(p, "principal.assignment.list", uri) })
	resp.Principals = f.findIn(uris, func(name string) bool { return !fsm.IsGroup(name) && name != fsm.Everyone }, p.PrincipalsIn)
}

// findIn is find for the names in some subtrees, which come in no order.
func (f *finder) findIn(uris []string, keep func(name string) bool, in func(uri string) iter.Seq[string]) []string {
	uris = slices.DeleteFunc(slices.Clone(uris), func(uri string) bool { return strings.Contains(uri, index.Wildcard) })
	return f.find("", func(string) iter.Seq[string] { return rpc.FlatMap(slices.Values(uris), in) }, keep)
}
