package model

import (
	"slices"
	"strings"
)

// WriteRules has the rules of the permission to write. The other permission has none.
var WriteRules = Item{Kind: Rules, What: "write"}

// These are the rules that it can have.
const (
	RequiresRead      Expiry = 1 << iota // on the same resource
	RequiresReadOnTop                    // on /*
	Reserved

	requirements = RequiresRead | RequiresReadOnTop
	allRules     = requirements | Reserved
)

// The outcomes of undoing stops on resources and rules.
const (
	Restopped Outcome = "undo restores a stop on a resource"
	Unstopped Outcome = "undo lifts a stop on a resource"
	Ruled     Outcome = "undo inverts a change of rules"
)

// RulesOf returns the rules in a value of WriteRules.
func RulesOf(value Expiry) Expiry {
	if value == Absent {
		return 0
	}
	return value ^ Never
}

// WithRules is the inverse of RulesOf.
func WithRules(rules Expiry) Expiry {
	if rules == 0 {
		return Absent
	}
	return rules ^ Never
}

// HasRules reports whether there are rules, or stops on resources.
func (s State) HasRules() bool { return len(s.Only(Rules, StopOn)) > 0 }

// RemoveStops is what --remove-stops adds to remit resource remove.
func (s State) RemoveStops(resource string) State {
	return s.Without(func(i Item) bool { return i.Kind == StopOn && Below(i.Path, resource) })
}

// KeptAsReserved matches the grants that a file leaves alone: the direct ones of a reserved permission, unless it has one of them.
func (s State) KeptAsReserved(file State) func(Item) bool {
	isDirect := func(i Item) bool { return i.Kind == Grant && i.What == WriteRules.What }
	isKept := RulesOf(s[WriteRules])&Reserved != 0 && len(file.Where(isDirect)) == 0
	return func(i Item) bool { return isKept && isDirect(i) }
}

// lifts reports whether a requirement goes from one value of WriteRules to another.
func lifts(from, to Expiry) bool { return RulesOf(from)&^RulesOf(to)&requirements != 0 }

func rulePhase(have, want Expiry) phase {
	switch added := RulesOf(want) &^ RulesOf(have); {
	case !lifts(have, want) && !lifts(want, have):
		return defining
	case RulesOf(have)&^RulesOf(want) == 0:
		return restricting
	case added == 0 && RulesOf(have)&Reserved == RulesOf(want)&Reserved:
		return lifting
	}
	return ruling
}

// hasRequirements reports whether writing requires reading now, or did since the selected changes of its rules.
func (u *Undo) hasRequirements() bool {
	changes := slices.DeleteFunc(slices.Clone(u.since()), func(c *command) bool { return !slices.Contains(c.changed, WriteRules) })
	return lifts(u.now[WriteRules], Absent) || slices.ContainsFunc(changes, func(c *command) bool { return u.selected[c.number] }) &&
		slices.ContainsFunc(changes, func(c *command) bool { return lifts(c.before[WriteRules], Absent) })
}

// limitsByRule is limits for a stop on a resource and for a requirement. With requirements, a closed resource and a narrower role also limit
// what would complete the access that they let through. A pass counts as a requirement of every permission.
func (u *Undo) limitsByRule(limit, e *edit) bool {
	l, i, isTied := limit.item, e.item, u.hasRequirements()
	passes := u.linkPasses()
	switch {
	case l.Kind == StopOn && limit.gives():
		if l.Who != Everyone && i.Who != "" && i.Who != l.Who && i.Who != Everyone && !strings.HasPrefix(i.Who, "group:") {
			return false
		}
	case l.Kind == Rules && lifts(limit.want, limit.have):
	case l.Kind == Closed && limit.gives() && (isTied || len(passes) > 0):
	case l.Kind == Role && limit.want != Absent && widens(l.What, limit.have, limit.want) && isTied && len(u.permissionsOf(l.What, Absent)) > 0:
	case l.Kind == Role && limit.want != Absent && widens(l.What, limit.have, limit.want) && u.decidesOnLinks(l.What):
		isTied = true
	default:
		return false
	}
	given := Permissions
	if i.Kind == Role {
		given = u.permissionsOf(i.What, e.want)
	} else if i.Kind == Grant || i.Kind == StopOn && i.What != "" {
		given = u.permissionsOf(i.What, Absent)
	}
	isAll := l.Kind == StopOn && (l.What == "" || slices.Contains(passes, l.What)) || l.Kind == Closed && len(passes) > 0
	isLimited := func(permission string) bool {
		return isTied || permission == l.What || slices.Contains(passes, permission)
	}
	if !isAll && !slices.ContainsFunc(given, isLimited) {
		return false
	}
	return u.passes(e, l.Path+l.Scope(), isTied || len(u.limitedLinks()) > 0)
}

// permissionsOf returns a permission, or those that a role has now, had when it was deleted, or has with another value.
func (u *Undo) permissionsOf(what string, other Expiry) (all []string) {
	if slices.Contains(Permissions, what) {
		return []string{what}
	}
	role := Item{Kind: Role, What: what}
	value := u.now[role]
	for n := len(u.commands) - 1; value == Absent && n >= 0; n-- {
		value = u.commands[n].before[role]
	}
	for _, value := range slices.DeleteFunc([]Expiry{value, other}, func(e Expiry) bool { return e == Absent }) {
		d := Define(what, value)
		for _, part := range slices.Concat(d.Permissions, d.Includes) {
			all = append(all, u.permissionsOf(part, Absent)...)
		}
	}
	return all
}

// passes reports whether what an edit gives can apply on or below a resource, or be inherited through it.
func (u *Undo) passes(e *edit, resource string, isTied bool) bool {
	reach, links := e.item.Path+e.item.Scope(), u.now.Items(Link)
	sources := ancestors(resource, links, nil)
	for _, l := range links {
		if isTied && Below(l.What, resource) && !Below(l.Path, resource) {
			return true // the child can get a required permission through it, and the other one anywhere
		} else if Below(l.Path, resource) && !Below(l.What, resource) {
			sources = append(sources, ancestors(l.What, links, nil)...)
		}
	}
	return resource == "" || reach == "" || slices.ContainsFunc(sources, func(path string) bool { return meets(reach, path) }) ||
		slices.ContainsFunc(append([]*edit{e}, e.with...), func(link *edit) bool {
			return link.item.Kind == Link && link.gives() &&
				slices.ContainsFunc(ancestors(link.item.What, links, nil), func(path string) bool { return Below(path, resource) })
		})
}
