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

// These bits of a role's value differ from Never if an edit has added or removed the permission to write, or the limit.
const (
	ToggledWrite Expiry = 1 << iota
	ToggledLimit
)

// Define returns the definition of a role with a value. Its name decides, up to a hyphen: reader-2 starts as another role like reader.
func Define(role string, value Expiry) Definition {
	kind, _, _ := strings.Cut(role, "-")
	d := definitions[kind]
	if others, found := slices.BinarySearch(d.Permissions, "write"); value&ToggledWrite == 0 && found {
		d.Permissions = d.Permissions[:others]
	} else if value&ToggledWrite == 0 {
		d.Permissions = slices.Concat(d.Permissions, []string{"write"})
	}
	if value&ToggledLimit == 0 {
		d.Limit = 500 - d.Limit
	}
	return d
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
	stops, rules := s.Items(StopOn), RulesOf(s[WriteRules])
	isStopped := func(who, permission, path string) bool {
		return slices.ContainsFunc(stops, func(stop Item) bool {
			return (stop.Who == who || stop.Who == Everyone) && (stop.What == "" || stop.What == permission) && Below(path, stop.Path)
		})
	}
	hasByPath := func(who string, c Check) bool {
		if _, known := grants[who]; !known {
			grants[who] = s.grantsOf(who).Items()
		}
		return slices.ContainsFunc(grants[who], func(g Item) bool { return s.gives(g.What, c) && counts(g.Path, c.Path, closed) })
	}
	// A check without an amount meets no condition, and neither a pass nor a role's limit counts a conditional role. Like a requirement, a
	// pass that everyone has counts for a group.
	passesOn := func(l Item, who, permission string) bool {
		pass := Check{Permission: l.Pass, Path: l.Path}
		hasPass := l.Pass == "" || !isStopped(who, l.Pass, l.Path) && (hasByPath(who, pass) || hasByPath(Everyone, pass))
		return hasPass && (l.UpTo == "" || s.gives(l.UpTo, Check{Permission: permission})) && !isStopped(who, permission, l.What)
	}
	isGranted := func(who string, c Check) bool {
		if s.isBlocked(who) || isStopped(who, c.Permission, c.Path) {
			return false
		}
		working := slices.DeleteFunc(slices.Clone(links), func(l Item) bool { return !passesOn(l, who, c.Permission) })
		return slices.ContainsFunc(ancestors(c.Path, working, closed), func(path string) bool {
			return hasByPath(who, Check{Permission: c.Permission, Path: path, Amount: c.Amount})
		})
	}
	// Grants to everyone meet a requirement for a group, too.
	reads := func(who, path string, c Check) bool {
		c.Permission, c.Path = "read", path
		return isGranted(who, c) || strings.HasPrefix(who, "group:") && isGranted(Everyone, c)
	}
	may := func(who string, c Check) bool {
		if top := segments(c.Path); c.Permission == "write" && (rules&RequiresRead != 0 && !reads(who, c.Path, c) ||
			rules&RequiresReadOnTop != 0 && (len(top) == 0 || !reads(who, "/"+top[0], c))) {
			return false
		}
		return isGranted(who, c)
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
func (s State) gives(what string, c Check) bool {
	if slices.Contains(Permissions, what) {
		return what == c.Permission
	}
	role := Define(what, s[Item{Kind: Role, What: what}])
	if role.Limit != 0 && (c.Amount == 0 || c.Amount > role.Limit) {
		return false
	}
	return slices.ContainsFunc(slices.Concat(role.Permissions, role.Includes), func(part string) bool { return s.gives(part, c) })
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
