package model

import (
	"slices"
	"strings"
)

// This file has what the commands do that are more than setting one item.

// moved returns where an item is after a resource has moved.
func (i Item) moved(from, to string) Item {
	if Below(i.Path, from) {
		i.Path = to + strings.TrimPrefix(i.Path, from)
	}
	return i
}

// renamed returns what an item is called after SCIM has renamed a user or group.
func (i Item) renamed(from, to string) Item {
	if i.Who == from {
		i.Who = to
	}
	if i.What == from {
		i.What = to
	}
	return i
}

// relocate replaces each item. Where two become one, the later expiry counts.
func (s State) relocate(to func(Item) Item) State {
	next := State{}
	for i, expiry := range s {
		next[to(i)] = max(next[to(i)], expiry)
	}
	return next
}

// Move is remit resource move.
func (s State) Move(from, to string) State {
	return s.relocate(func(i Item) Item { return i.moved(from, to) })
}

// Rename is a rename by SCIM. If the old name is stopped, both names are.
func (s State) Rename(from, to string) State {
	return s.relocate(func(i Item) Item { return i.renamed(from, to) }).Add(s.Only(Stop, StopOn))
}

// Deprovision is a deletion by SCIM. A stop stays.
func (s State) Deprovision(who string) State {
	return s.Without(func(i Item) bool { return i.Kind != Stop && i.Kind != StopOn && (i.Who == who || i.What == who) })
}

// RemovePrincipal is remit principal remove. A stop stays, and so do provisioned memberships.
func (s State) RemovePrincipal(who string) State {
	return s.Without(func(i Item) bool { return (i.Kind == Grant || i.Kind == Member) && i.Who == who })
}

// Delete deletes a role or group with its grants and memberships, if it exists.
func (s State) Delete(definition Item) State {
	return s.Without(func(i Item) bool { return s.Has(definition) && (i == definition || i.uses(definition)) })
}

// Keep returns the grants that remit resource close --keep makes for a principal, and whether it has anything there at all.
func (s State) Keep(who, resource string) (kept State, found bool) {
	kept, closed, links := State{}, s.Items(Closed), s.Items(Link)
	for grant, expiry := range s.grantsOf(who) {
		inherits := func(child string) bool {
			return slices.ContainsFunc(ancestors(child, links, closed)[1:], func(parent string) bool { return counts(grant.Path, parent, closed) })
		}
		if own := (Item{Kind: Grant, Who: who, What: grant.What, Path: resource}); inherits(resource) {
			found, kept[own] = true, max(kept[own], expiry)
		}
		found = found || slices.ContainsFunc(links, func(l Item) bool { return Below(l.Path, resource) && inherits(l.Path) })
		pattern, inside := segments(grant.Path), segments(resource)
		path := "/" + strings.Join(slices.Concat(inside, pattern[min(len(inside), len(pattern)):]), "/")
		if !counts(grant.Path, path, closed) {
			continue
		}
		if found = true; !Below(grant.Path, resource) {
			own := Item{Kind: Grant, Who: who, What: grant.What, Path: path}
			kept[own] = max(kept[own], expiry)
		}
	}
	return kept, found
}

// Restore is remit snapshot restore. Who is stopped or deactivated now stays so, also under the name that a provisioned user had then.
func (s State) Restore(backup State, now Expiry) State {
	next, then := backup.At(now).Add(s.Only(Stop)), backup.Items(Provisioned)
	for _, user := range s.Items(Provisioned) {
		same := slices.IndexFunc(then, func(i Item) bool { return i.What == user.What })
		if same < 0 { // it was provisioned again
			same = slices.IndexFunc(then, func(i Item) bool { return i.Who == user.Who })
		}
		for _, kind := range []Kind{Stop, Deactivated} {
			if same >= 0 && s.Has(Item{Kind: kind, Who: user.Who}) {
				next[Item{Kind: kind, Who: then[same].Who}] = Never
			}
		}
	}
	return next
}

// Defines reports whether all roles exist that the rows of an import name, and all groups that they add members to or nest.
func (s State) Defines(rows State) bool {
	return !slices.ContainsFunc(rows.Items(), func(i Item) bool {
		nests := strings.HasPrefix(i.Who, "group:")
		return i.Kind == Member && (!s.Has(Item{Kind: Group, Who: i.What}) || nests && !s.Has(Item{Kind: Group, Who: i.Who})) ||
			i.Kind == Grant && !slices.Contains(Permissions, i.What) && !s.Has(Item{Kind: Role, What: i.What})
	})
}

// A Policy is a policy file.
type Policy struct {
	Owns        string // a resource. It also owns the roles and groups that are scoped there, and with the root the unscoped ones
	Items       State
	HasLinks    bool   // without that section, it leaves links alone
	OmitsScopes bool   // likewise, for scoped roles and groups
	HasStops    bool   // likewise, for stops on resources
	Rules       Expiry // those of WriteRules that it mentions
}

// Omissions returns what a file must list under managed_elsewhere, because it would otherwise keep access unnoticed.
func (s State) Omissions(file Policy, prune bool) (all []string) {
	has := func(is func(Item) bool) bool { return slices.ContainsFunc(s.Items(), is) }
	if prune && !file.HasLinks && has(func(i Item) bool { return i.Kind == Link && Below(i.Path, file.Owns) }) {
		all = append(all, "links")
	}
	if prune && file.OmitsScopes && has(func(i Item) bool { return i.Scope() != "" && Below(i.Scope(), file.Owns) }) {
		all = append(all, "scopes")
	}
	isKept := s.KeptAsReserved(file.Items)
	isCompared := func(i Item) bool {
		isListed := slices.ContainsFunc(file.Items.Items(Grant), func(g Item) bool { return g.Who == i.Who && g.Path == i.Path })
		return isListed || prune && Below(i.Path, file.Owns)
	}
	if has(func(i Item) bool { return isKept(i) && isCompared(i) }) {
		all = append(all, "{permission: "+WriteRules.What+"}")
	}
	return all
}

// Apply is remit apply.
func (s State) Apply(file Policy, prune bool, now Expiry) State {
	named := func(i Item) bool {
		return i.Kind == Role && file.Items.Has(i) || i.Kind == Member && file.Items.Has(Item{Kind: Group, Who: i.What}) ||
			i.Kind == Link && slices.ContainsFunc(file.Items.Items(Link), func(l Item) bool { return l.Path == i.Path }) ||
			i.Kind == Grant && slices.ContainsFunc(file.Items.Items(Grant), func(g Item) bool { return g.Who == i.Who && g.Path == i.Path })
	}
	owned := func(i Item) bool {
		if file.OmitsScopes && i.Scope() != "" || i.Kind == StopOn && !file.HasStops {
			return false
		}
		return Below(i.Path, file.Owns) || Below(i.Scope(), file.Owns) || file.Owns == "/" && slices.Contains([]Kind{Role, Group, Member}, i.Kind)
	}
	rules := WithRules(RulesOf(s[WriteRules])&^file.Rules | RulesOf(file.Items[WriteRules])&file.Rules)
	next := s.Without(func(i Item) bool { return named(i) || prune && owned(i) && (i.Kind != Link || file.HasLinks) }).Add(file.Items.At(now))
	next = next.Add(s.Where(s.KeptAsReserved(file.Items))).Set(WriteRules, rules)
	return next.Without(func(i Item) bool { return i.Kind == Member && !next.Defines(State{i: Never}) }) // a deleted group leaves all others
}
