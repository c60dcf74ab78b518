package model

import (
	"slices"
	"strings"
)

// Permissions are those of every project.
var Permissions = []string{"read", "write"}

// A Definition says what a role gives.
type Definition struct {
	Permissions, Includes []string
	Limit                 int // the role has the condition "amount <= Limit", unless this is 0
}

// Define returns the definition of a role. Its name decides, up to a hyphen: reader-2 is another role like reader.
func Define(role string) Definition {
	kind, _, _ := strings.Cut(role, "-")
	return definitions[kind]
}

var definitions = map[string]Definition{
	"reader":  {Permissions: []string{"read"}},
	"editor":  {Permissions: []string{"write"}, Includes: []string{"reader"}},
	"limited": {Permissions: []string{"write"}, Limit: 500},
	"empty":   {},
}

// A Check asks whether a principal may do something.
type Check struct {
	Who, Actor, Permission, Path string
	Amount                       int // 0 sends no value
}

// Allowed answers checks.
func (s State) Allowed(checks []Check) []bool {
	grants, closed, links := map[string][]Item{}, s.Items(Closed), s.Items(Link)
	may := func(who string, c Check) bool {
		if _, known := grants[who]; !known {
			grants[who] = s.grantsOf(who).Items()
		}
		return !s.isBlocked(who) && slices.ContainsFunc(ancestors(c.Path, links, closed), func(path string) bool {
			return slices.ContainsFunc(grants[who], func(g Item) bool { return gives(g.What, c) && counts(g.Path, path, closed) })
		})
	}
	allowed := make([]bool, len(checks))
	for n, c := range checks {
		allowed[n] = may(c.Who, c) && (c.Actor == "" || may(c.Actor, c))
	}
	return allowed
}

func (s State) isBlocked(who string) bool {
	return s.Has(Item{Kind: Stop, Who: who}) || s.Has(Item{Kind: Deactivated, Who: who})
}

// grantsOf returns the grants of a principal, of its groups and of everyone, each until the principal loses it. A group is not a
// part of everyone: its members are.
func (s State) grantsOf(who string) State {
	isGroup := strings.HasPrefix(who, "group:")
	all := s.Where(func(i Item) bool { return i.Kind == Grant && (i.Who == who || i.Who == Everyone && !isGroup) })
	for membership, leaves := range s.Only(Member, ProvisionedMember) {
		if membership.Who == who {
			for grant, expiry := range s.grantsOf(membership.What) {
				all[grant] = max(all[grant], min(expiry, leaves))
			}
		}
	}
	return all
}

// gives reports whether a role or permission has the permission of a check, and the check meets its condition.
func gives(what string, c Check) bool {
	if slices.Contains(Permissions, what) {
		return what == c.Permission
	}
	role := Define(what)
	if role.Limit != 0 && (c.Amount == 0 || c.Amount > role.Limit) {
		return false
	}
	return slices.ContainsFunc(slices.Concat(role.Permissions, role.Includes), func(part string) bool { return gives(part, c) })
}

// counts reports whether a grant on a pattern counts on a path: it covers the path, and is inside each closed resource around it.
func counts(pattern, path string, closed []Item) bool {
	wanted, got := segments(pattern), segments(path)
	for n, segment := range wanted {
		if n >= len(got) || segment != "*" && segment != got[n] {
			return false
		}
	}
	return !slices.ContainsFunc(closed, func(c Item) bool { return Below(path, c.Path) && !Below(pattern, c.Path) })
}

func segments(path string) []string {
	return strings.FieldsFunc(path, func(r rune) bool { return r == '/' })
}
