package access

import (
	"iter"
	"maps"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	"github.com/remit-io/remit/server/internal/convert"
	"github.com/remit-io/remit/server/internal/rpc"
	"github.com/remit-io/remit/server/lookalike"
)

// findInTenant finds those of a tenant's names that the caller may list, and the shared roles and permissions.
func (f *finder) findInTenant(v convert.View, tenant, text string, resp *accessv1.SearchResponse) {
	c, p := f.Call, v.Project
	may := func(right string) bool { return c.MaySee(right) || c.Caller.HoldsWithin(p, right, tenant) }
	if may("principal.list") && may("principal.assignment.list") && c.MayAskAbout(p.Name, tenant) {
		r := newRoster(f.Work, p, tenant)
		found := r.find(text, "")
		if resp.Principals, f.more = found[:min(len(found), MaxFound)], len(found) > MaxFound; r.showsNames {
			resp.NamedPrincipals = namedAmong(p, resp.Principals)
		}
		resp.Groups = f.find("", func(string) iter.Seq[string] { return slices.Values(slices.Sorted(maps.Keys(r.groups))) }, keepAll)
	}
	if isUsable := c.UsableRoles(v); may("role.list") {
		resp.Roles = f.findIn([]string{tenant, ""}, func(name string) bool {
			role, _ := p.RoleNamed(name)
			return isUsable(role)
		}, func(uri string) iter.Seq[string] { return rpc.Map(p.RolesIn(uri, ""), convert.RoleName) })
	}
	if may("permission.list") {
		resp.Permissions = f.find(text, namesOf(p.Permissions, convert.PermissionName), c.UsablePermissions())
	}
	if parent, isPath := parentOf(text); isPath && index.Covers(tenant, parent) && c.MayAskAbout(p.Name, parent) {
		resp.ResourceUris = f.find(text, func(after string) iter.Seq[string] { return p.Children(parent, after) }, p.IsGranted)
	}
	resp.NamedResources = f.findNamed(p, tenant, text)
}

// isNamed returns a test for a whole display name.
func isNamed(text string) func(name string) bool {
	text = strings.TrimSpace(text)
	return func(name string) bool { return strings.EqualFold(name, text) || lookalike.Are(name, text) }
}

// findTenants returns the readable resources with a matching display name that have the fewest named resources above them. So a folder
// in one tenant does not make the name of another ambiguous, and the names within tenants are not even read.
func (f *finder) findTenants(p *fsm.Project, match func(name string) bool) (found []*accessv1.Resource) {
	level, isTop := f.Call.Caller.ReadableSubtrees(p, "/"), true
	for range 2 { // a collection such as /ws can have a name too
		var next []string
		for _, subtree := range level {
			for r := range outermostNamed(p, subtree, isTop) {
				if f.more = !f.Spend(nameSteps) || f.Used() > rpc.MaxSteps/2 || len(found) == MaxFound; f.more {
					return found
				}
				next = append(next, r.URI)
				if match(r.Name) && f.Call.Caller.ReadsGrantsOn(p, r.URI) {
					found = append(found, &accessv1.Resource{ResourceUri: r.URI, DisplayName: r.Name, Closed: p.IsClosed(r.URI)})
				}
			}
		}
		if len(found) > 0 { // a deeper one is in a tenant without a name
			depth := func(r *accessv1.Resource) int { return strings.Count(r.ResourceUri, "/") }
			least := slices.Min(convert.All(found, depth))
			return slices.DeleteFunc(found, func(r *accessv1.Resource) bool { return depth(r) > least })
		}
		level, isTop = slices.DeleteFunc(next, func(uri string) bool { return strings.Count(uri, "/") > 1 }), false
	}
	return found
}

// outermostNamed yields the named resources in a subtree that are below no other, with or without its root.
func outermostNamed(p *fsm.Project, subtree string, withRoot bool) iter.Seq[fsm.NamedResource] {
	return func(yield func(fsm.NamedResource) bool) {
		var outer []string // those whose subtrees may still come: /a-b sorts between /a and /a/b
		for after, isSkipping := "", true; isSkipping; {
			isSkipping = false
			for r := range p.NamedResources(subtree, after) {
				outer = slices.DeleteFunc(outer, func(uri string) bool { return !strings.HasPrefix(r.URI, uri) })
				if i := slices.IndexFunc(outer, func(uri string) bool { return index.Covers(uri, r.URI) }); i >= 0 {
					after, isSkipping = outer[i]+"/\xff", true
					break
				}
				if r.URI == subtree && !withRoot {
					continue
				}
				if outer = append(outer, r.URI); !yield(r) {
					return
				}
			}
		}
	}
}
