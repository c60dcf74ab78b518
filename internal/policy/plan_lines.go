package policy

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/server/conditions"
)

// sections are the kinds that are not listed in the file's order: all links and display names, and what is pruned.
var sections = []planner.Kind{
	planner.Membership, planner.Link, planner.DisplayName, planner.PrincipalName, planner.Grant, planner.Closed, planner.StoppedOn, planner.Role,
	planner.Group, planner.Permission,
}

// sortAsListed sorts differences for people: by the position of their lists in the file, and the rest by kind and resource.
func sortAsListed(all []*planner.Difference, declared map[planner.Record]int) {
	type key struct {
		position     int
		holder, text string
	}
	keys := make(map[*planner.Difference]key, len(all))
	for _, d := range all {
		k := key{position: declared[declaration(d.Record)]}
		if k.position == 0 || d.Kind == planner.Link || d.Kind.IsName() {
			k.position = len(declared) + 1 + slices.Index(sections, d.Kind)
		}
		if d.Kind == planner.Grant || d.Kind == planner.Membership {
			k.holder, k.text = d.List().Principal, subject(d.Record)
		}
		keys[d] = k
	}
	slices.SortStableFunc(all, func(a, b *planner.Difference) int {
		x, y := keys[a], keys[b]
		return cmp.Or(x.position-y.position, strings.Compare(a.Resource, b.Resource), strings.Compare(x.holder, y.holder), strings.Compare(x.text, y.text))
	})
}

// subject names a record in a line.
func subject(r planner.Record) string {
	switch r.Kind {
	case planner.Grant:
		return cli.Holder(r.Principal).String() + ": " + r.Granted() + " on " + cli.Name(r.Resource)
	case planner.Membership:
		return cli.Name(r.Principal) + " in " + cli.Name(r.Name)
	case planner.Link:
		return "link " + cli.Name(r.Resource) + " to " + cli.Name(r.Name) + r.LimitsText()
	case planner.Closed:
		return "closed " + cli.Name(r.Resource)
	case planner.StoppedOn:
		return "stop " + r.Stop()
	case planner.Requirement:
		return "permission " + cli.Name(r.Name) + " requires " + r.Required()
	case planner.Reserved:
		return "permission " + cli.Name(r.Name) + " is reserved"
	case planner.DisplayName:
		return "display name of " + cli.Name(r.Resource)
	case planner.PrincipalName:
		return "display name of " + cli.Name(r.Principal)
	case planner.Group:
		return cli.Name(r.Name)
	}
	return r.Kind.Noun() + " " + cli.Name(r.Name)
}

var marks = map[planner.Action]string{
	planner.Add: "+", planner.Close: "+", planner.Stop: "+", planner.Restrict: "+", planner.Remove: "-", planner.Open: "-", planner.Start: "-", planner.Lift: "-",
}

// line describes a difference for people.
func (p *plan) line(d *planner.Difference) string {
	line, details := cmp.Or(marks[d.Action], "~")+" "+subject(d.Record), []string{}
	switch wanted, was := d.Definition, d.StoredDefinition; {
	case !d.Until.IsZero():
		return line + " until " + d.Until.String()
	case d.Action == planner.Lift && d.Kind == planner.Requirement && slices.ContainsFunc(p.newRequirements[d.Name], func(added planner.Record) bool {
		return conditions.Follows(d.Requirement(), added.Requirement())
	}):
		return line + " (a new one is at least as strict)"
	case d.Action == planner.Lift || d.Action == planner.Start:
		return line + " (lifts a restriction)"
	case d.Action == planner.Extend:
		return line + " without expiry"
	case d.Kind.IsName():
		details = []string{cli.Name(cmp.Or(d.DisplayName, p.comparison.Stored.Label(d.Record).Text))}
	case wanted != nil:
		if details = wanted.ChangesFrom(was); was != nil && wanted.Description != was.Description {
			details = append(details, "description")
		}
		if was != nil && wanted.Sensitive != was.Sensitive {
			details = append(details, fmt.Sprintf("sensitive: %t", wanted.Sensitive))
		}
	}
	if len(details) > 0 {
		line += ": " + strings.Join(details, ", ")
	}
	return line
}
