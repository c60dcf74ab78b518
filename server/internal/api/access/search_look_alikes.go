package access

import (
	"iter"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	"github.com/remit-io/remit/server/internal/convert"
	"github.com/remit-io/remit/server/internal/rpc"
	"github.com/remit-io/remit/server/lookalike"
)

// findLookAlikes finds the principals and groups that have a name, or one that looks like it.
func (f *finder) findLookAlikes(v convert.View, name string, resp *accessv1.SearchResponse) {
	c, p, contains := f.Call, v.Project, f.match
	f.match = func(other string) bool { return other == name || contains(other) && lookalike.Are(other, name) }
	if !c.MaySee("principal.list") {
		f.findPrincipalsInSubtrees(v, c.Caller.Subtrees(p, "principal.list"), resp)
		return
	}
	resp.Principals = f.findPrincipals(func(all lookalike.Sorted) []string {
		alike := all.Alike(name, f.SpendOnAlike)
		return f.find("", func(string) iter.Seq[string] { return alike }, isPerson)
	}, p)
	if fsm.IsGroup(strings.TrimSpace(lookalike.Fold(name))) {
		resp.Groups = f.findGroupsAlike(p, name)
	}
}

// findGroupsAlike includes the groups that only have grants, such as those that tokens name.
func (f *finder) findGroupsAlike(p *fsm.Project, name string) (found []string) {
	if strings.Contains(lookalike.Fold(name), "@") {
		f.path, _ = pathInScope(p, name)
		found = f.findScoped(name, namesOf(p.Groups, convert.GroupName), namesOf(p.GroupsByScopePrefix, convert.GroupName))
	} else { // it looks like no tenant's group
		found = f.find("", func(string) iter.Seq[string] { return rpc.Map(p.GroupsIn("", ""), convert.GroupName) }, keepAll)
	}
	for holder := range lookalike.Sorted(p.Principals).Alike(name, f.SpendOnAlike) {
		if len(found) < MaxFound && fsm.IsGroup(holder) && holder != fsm.Everyone && !slices.Contains(found, holder) {
			found = append(found, holder)
		}
	}
	return found
}

func isPerson(name string) bool { return !fsm.IsGroup(name) }

// findPrincipals runs a search on the principals that have grants, and on the members of groups if the caller may see those.
func (f *finder) findPrincipals(search func(all lookalike.Sorted) []string, p *fsm.Project) []string {
	found := search(p.Principals)
	if !f.Call.MaySee("principal.assignment.list", "principal") {
		return found
	}
	for _, member := range search(p.GroupMembers) {
		if len(found) < MaxFound && !slices.Contains(found, member) {
			found = append(found, member)
		}
	}
	return found
}
