package definitions

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"google.golang.org/grpc"

	"github.com/remit-io/remit/cmd/remit/api"
	"github.com/remit-io/remit/cmd/remit/cli"
	"github.com/remit-io/remit/cmd/remit/internal/namecheck"
	"github.com/remit-io/remit/cmd/remit/internal/planner"
	"github.com/remit-io/remit/server/lookalike"
)

// warnings returns what is valid, but probably a mistake, among what the file adds to a project. So a file that was applied has none.
func (f *file) warnings(ctx context.Context, c *api.Connection, node grpc.ClientConnInterface, now *project, prune bool) (all mistakes) {
	uses := f.newUses(now, time.Now())
	added := namecheck.File{Uses: slices.Values(uses), Place: "line", Everyone: "the file's everyone section"}
	var permissions, roles, groups []namecheck.Mention
	for _, p := range f.permissions {
		if now.permissions[p.text] == nil {
			permissions = append(permissions, p.mention())
		}
	}
	for _, r := range f.roles {
		if now.roles[r.text] == nil {
			roles = append(roles, r.mention())
		}
	}
	for _, g := range f.groups {
		if added.Groups = append(added.Groups, g.text); now.groups[g.text] == nil {
			groups = append(groups, g.mention())
		}
	}
	var found []namecheck.Warning
	if len(uses) > 0 {
		found = added.Warnings(ctx, c, node)
	}
	if c.Output != cli.AsJSON {
		all = append(f.openDoubts(now), f.closedLinks(now, prune)...)
		definedPermissions, definedRoles, definedGroups := f.defined()
		isPruned := func(defined map[string]bool, owns func(*project, string) bool) func(string) bool {
			return func(name string) bool { return prune && !defined[name] && owns(now, name) }
		}
		found = slices.Concat(found,
			added.DefinitionWarnings("permission", staying(now.permissions, isPruned(definedPermissions, f.ownsPermission)), permissions),
			added.DefinitionWarnings("role", staying(now.roles, isPruned(definedRoles, f.ownsRole)), roles),
			added.DefinitionWarnings("group", staying(now.groups, isPruned(definedGroups, f.ownsGroup)), groups))
	}
	for _, w := range found {
		if at := (place{w.Line, w.Column}); !all.has(at) {
			all.add(at, "%s", w.Text)
		}
	}
	return append(all, f.patternWarnings(now)...)
}

// patternWarnings is about the conditions that the file adds to roles. Quotes do not silence it, since people quote patterns too.
func (f *file) patternWarnings(now *project) (all mistakes) {
	for _, r := range f.roles {
		for _, c := range r.conditions {
			if !slices.Contains(now.roles[r.text].GetConditions(), c.text) {
				for _, warning := range lookalike.ConditionWarnings(c.text) {
					all = append(all, mistake{c.at, "role " + cli.Name(r.text) + ": " + cli.Printable(warning)})
				}
			}
		}
	}
	return all
}

// warnOfPatterns is patternWarnings for a saved plan, which has no file.
func (p *plan) warnOfPatterns(cmd *cobra.Command) {
	seen := map[string]bool{} // a role can be narrowed first, and widened later
	for _, change := range p.changes {
		for _, warning := range lookalike.ConditionWarnings(change.GetSetRoleConditions().GetConditions()...) {
			if !seen[warning] {
				seen[warning] = true
				cmd.PrintErrln("warning: " + cli.Printable(warning))
			}
		}
	}
}

// staying returns the names that the project keeps. One that is pruned may well be replaced by one that looks like it.
func staying[V any](existing map[string]V, isPruned func(name string) bool) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(existing)), isPruned)
}

func (n name) mention() namecheck.Mention {
	return namecheck.Mention{Name: n.text, Line: n.at.line, Column: n.at.column}
}

// newUses returns the memberships, closed resources, links and grants that the project does not have yet.
func (f *file) newUses(now *project, today time.Time) (all []namecheck.Use) {
	for _, g := range f.groups {
		for _, m := range g.members {
			if !now.Has(membership(g.text, m.text)) && !isOver(m.until, today) {
				all = append(all, namecheck.Use{Principal: m.mention()})
			}
		}
	}
	lists := map[planner.Record]bool{}
	for r := range now.Records {
		lists[r.List()] = true
	}
	for _, g := range f.grants {
		isGiven := slices.ContainsFunc(g.rights, func(r right) bool { return !isOver(r.until, today) })
		if isGiven && !lists[g.record(right{})] {
			all = append(all, namecheck.Use{Principal: g.principal.mention(), Resource: g.resource.mention()})
		}
	}
	for _, l := range f.links {
		for _, parent := range l.parents {
			if !now.Has(link(l.text, parent.text)) {
				all = append(all, namecheck.Use{Resource: l.mention()}, namecheck.Use{Resource: parent.mention()})
			}
		}
	}
	for _, c := range f.closed {
		if !now.Has(closedMark(c.text)) {
			all = append(all, namecheck.Use{Resource: c.mention()})
		}
	}
	return all
}

// closedLinks warns about new links of resources that are closed once the file is applied.
func (f *file) closedLinks(now *project, prune bool) (warnings mistakes) {
	closed := setOfNames(f.closed)
	for _, l := range f.links {
		staysClosed := now.Has(closedMark(l.text)) && (!prune || !f.hasClosed)
		isNew := func(parent name) bool { return !now.Has(link(l.text, parent.text)) }
		if (closed[l.text] || staysClosed) && slices.ContainsFunc(l.parents, isNew) {
			warnings.add(l.at, "%s is closed, so its links have no effect until it is reopened", cli.Name(l.text))
		}
	}
	return warnings
}
