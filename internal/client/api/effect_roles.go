package api

import (
	"slices"
	"strings"

	"github.com/remit-io/remit/internal/cli"

	changesv1 "github.com/remit-io/remit/proto/changes/v1"
)

// maxListedRoles is how many lines about roles need no summary.
const maxListedRoles = 5

// A roleChange has the permissions that some roles gain or lose on the same conditions.
type roleChange struct {
	// roles has one difference for each named role, and for each count of others.
	roles       []*changesv1.RoleDifference
	permissions []string
}

// roleLines says which roles gain and lose which permissions. In a summary, roles that change in the same way share a line.
func roleLines(e *changesv1.Effect, details bool) (lines []string) {
	changes := roleChangesOf(e)
	if !details && len(changes) > maxListedRoles {
		changes = joinAlike(changes)
	}
	for _, c := range changes {
		isOne := len(c.roles) == 1 && c.roles[0].GetCount() == 1
		lines = append(lines, "  "+c.subject(e.GetMoreRoles())+" "+c.predicate(isOne))
	}
	if e.GetMoreRoles() {
		lines = append(lines, "  … the list of roles is incomplete")
	}
	return lines
}

// roleChangesOf joins the differences that differ only in their permission.
func roleChangesOf(e *changesv1.Effect) (all []*roleChange) {
	var last *roleChange
	for _, d := range e.GetRoleDifferences() {
		if last == nil || !isSameLine(last.roles[0], d) {
			last = &roleChange{roles: []*changesv1.RoleDifference{d}}
			all = append(all, last)
		}
		last.permissions = append(last.permissions, d.GetPermission())
	}
	return all
}

func joinAlike(changes []*roleChange) (joined []*roleChange) {
	byPredicate := map[string]*roleChange{}
	for _, c := range changes {
		predicate := c.predicate(false)
		if alike := byPredicate[predicate]; alike != nil {
			alike.roles = append(alike.roles, c.roles...)
			continue
		}
		byPredicate[predicate] = c
		joined = append(joined, c)
	}
	return joined
}

func (c *roleChange) predicate(isOne bool) string {
	verb := "lose"
	if c.roles[0].GetGained() {
		verb = "gain"
	}
	if isOne {
		verb += "s"
	}
	return verb + " " + cli.NameList(c.permissions) + conditionWords(c.roles[0], isOne)
}

// subject names the first roles, and counts the others.
func (c *roleChange) subject(mayBeMore bool) string {
	var parts []string
	var unscoped, scoped int
	for _, d := range c.roles {
		switch {
		case d.GetRole() != "" && len(parts) < maxNamed:
			parts = append(parts, "role "+cli.Name(d.GetRole()))
		case d.GetScoped():
			scoped += int(d.GetCount())
		default:
			unscoped += int(d.GetCount())
		}
	}
	atLeast := ""
	if mayBeMore {
		atLeast = "at least "
	}
	if unscoped > 0 {
		parts = append(parts, atLeast+cli.Count(unscoped, "other role"))
	}
	if scoped > 0 {
		parts = append(parts, atLeast+cli.Count(scoped, "custom role"))
	}
	if last := len(parts) - 1; last > 0 {
		return strings.Join(parts[:last], ", ") + " and " + parts[last]
	}
	return strings.Join(parts, "")
}

func isSameLine(a, b *changesv1.RoleDifference) bool {
	return a.GetRole() == b.GetRole() && a.GetCount() == b.GetCount() && a.GetScoped() == b.GetScoped() && a.GetGained() == b.GetGained() &&
		a.GetProjectName() == b.GetProjectName() && slices.Equal(a.GetConditions(), b.GetConditions()) &&
		slices.Equal(a.GetOtherConditions(), b.GetOtherConditions())
}
