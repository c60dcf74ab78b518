package policy

import (
	"context"
	"slices"
	"time"

	"google.golang.org/grpc"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/client/namecheck"
	"github.com/remit-io/remit/internal/planner"
)

// warnings returns what is valid, but probably a mistake, among what the file adds to a project. So a file that was applied has none.
func (f *file) warnings(ctx context.Context, c *api.Connection, node grpc.ClientConnInterface, now *project, prune bool) (all mistakes) {
	uses := f.newUses(now, time.Now())
	added := namecheck.File{Uses: slices.Values(uses), Place: "line", Everyone: "the file's everyone section"}
	added.Groups = textsOf(f.groups)
	var found []namecheck.Warning
	if len(uses) > 0 {
		found = added.Warnings(ctx, c, node)
	}
	if c.Output != cli.AsJSON {
		all = append(f.openDoubts(now), f.closedLinks(now, prune)...)
		mayPrune := func(owns func(*project, string) bool) func(string) bool {
			return func(name string) bool { return prune && owns(now, name) }
		}
		found = slices.Concat(found,
			definitionWarnings(&added, "permission", f.permissions, now.permissions, mayPrune(f.ownsPermission)),
			definitionWarnings(&added, "role", f.roles, now.roles, mayPrune(f.ownsRole)),
			definitionWarnings(&added, "group", f.groups, now.groups, mayPrune(f.ownsGroup)))
	}
	for _, w := range found {
		if at := (place{w.Line, w.Column}); !all.has(at) {
			all.add(at, "%s", w.Text)
		}
	}
	return all
}

// definitionWarnings compares the new definitions of a kind with those that the project keeps. One that is pruned may well be replaced by
// one that looks like it.
func definitionWarnings[T named, V any](added *namecheck.File, kind string, defined []T, stored map[string]*V, mayPrune func(string) bool) []namecheck.Warning {
	isDefined := setOfNames(defined)
	kept := slices.DeleteFunc(sorted(stored), func(name string) bool { return !isDefined[name] && mayPrune(name) })
	return added.DefinitionWarnings(kind, kept, slices.DeleteFunc(mapped(defined, T.mention), func(m namecheck.Mention) bool { return stored[m.Name] != nil }))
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
		for _, p := range l.parents {
			if !now.Has(l.record(p)) && !isOver(p.until, today) {
				all = append(all, namecheck.Use{Resource: l.mention()}, namecheck.Use{Resource: p.mention()})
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
		isNew := func(p parent) bool { return !now.Has(l.record(p)) && !isOver(p.until, time.Now()) }
		if (closed[l.text] || staysClosed) && slices.ContainsFunc(l.parents, isNew) {
			warnings.add(l.at, "%s is closed, so its links have no effect until it is reopened", cli.Name(l.text))
		}
	}
	return warnings
}
