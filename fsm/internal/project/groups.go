package project

import (
	"iter"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/membership"
	"github.com/remit-io/remit/index"
)

// A Group is a principal whose grants also apply to its members. Members can be groups themselves.
type Group struct {
	Name        string // with GroupPrefix
	Description string
}

// IsGroup reports whether a principal has the form of a group.
func IsGroup(principal string) bool { return strings.HasPrefix(principal, base.GroupPrefix) }

// groups has the groups of a project, and their members. It is immutable: each command makes a copy.
type groups struct {
	records     base.OrderedMap[*Group] // by groupKey
	bytes       int64                   // of the records
	memberships membership.Set
	deleted     deletedGroups
}

// ValidateGroup fails if a string is not a valid group name.
func ValidateGroup(name string, level uint32) *Error {
	if err := base.ValidatePrincipal(name, level); err != nil {
		return err
	}
	if !IsGroup(name) || name == base.GroupPrefix {
		return base.GroupNameWrong.With(name, base.GroupPrefix)
	}
	return nil
}

func (g *Group) bytes() int64 {
	if g == nil {
		return 0
	}
	return groupBytes + TextBytes(g.Name) + TextBytes(g.Description)
}

func newGroups() *groups { return &groups{records: base.OrderedMap[*Group]{}.Copy()} }

func (p *Project) groupRecords() (records base.OrderedMap[*Group]) {
	if p.groups != nil {
		records = p.groups.records
	}
	return records
}

// memberships returns the stored memberships, with those of deleted groups. The index is empty if there never was a group.
func (p *Project) memberships() *index.Index {
	if p.groups == nil {
		return new(index.Index)
	}
	return &p.groups.memberships.Index
}

// editGroups replaces the groups by a copy, and returns it to be changed.
func (d *Draft) editGroups() *groups {
	next := newGroups()
	if d.groups != nil {
		*next = *d.groups
		next.records, next.deleted.names = next.records.Copy(), next.deleted.names.Copy()
	}
	d.groups = next
	return next
}

func (g *Group) content() Content { return Content{Name: g.Name, Description: g.Description} }

// groupKey returns the key of a group in the records.
func (p *Project) groupKey(name string) string { return p.roles.order.key(name) }

// put adds a group, or replaces the one with the same name.
func (g *groups) put(order nameOrder, group *Group) {
	old, replaced := g.records.Load(order.key(group.Name), group) // Set, but faster in ascending order
	if g.bytes += group.bytes() - old.bytes(); !replaced {
		g.bytes += order.KeyBytes(group.Name)
	}
}

// remove removes the record of a group, if there is one.
func (g *groups) remove(order nameOrder, name string) {
	if old, ok := g.records.Delete(order.key(name)); ok {
		g.bytes -= old.bytes() + order.KeyBytes(name)
	}
}

// Group returns the group of this name: the project's own, or one that a provider has provisioned.
func (p *Project) Group(name string) (*Group, bool) {
	if provider := p.providers.Of(name); provider != nil {
		if e, ok := provider.PushedAs(name); ok && e.IsGroup && provider.Principal(e) == name {
			return &Group{name, e.Name}, true
		}
		return nil, false
	}
	return p.groupRecords().Get(p.groupKey(name))
}

// Groups yields the project's own groups in order of name, starting after the given name. Scoped groups come last, in order of scope.
func (p *Project) Groups(after string) iter.Seq[*Group] {
	return p.groupRecords().After(p.groupKey(after))
}

// GroupsOf yields the names of the groups that a principal is in directly, in order, starting after the given one.
func (p *Project) GroupsOf(member, after string) iter.Seq[string] {
	if p.hidesMemberships() {
		return base.Where(p.withFilter(nil).GroupsOf(member, after), p.members.isShown)
	}
	if provisioned := p.directoryOf(member); provisioned != nil {
		return merged(p.ownGroupsOf(member, after), slices.Collect(base.KeysOf(provisioned.Held(member, after))))
	}
	return p.ownGroupsOf(member, after)
}

func (p *Project) ownGroupsOf(member, after string) iter.Seq[string] {
	return func(yield func(string) bool) {
		if p.groups == nil || p.isDeletedGroup(member) {
			return
		}
		for group := range p.groups.memberships.Held(member, after) {
			if !p.isDeletedGroup(group) && !yield(group) {
				return
			}
		}
	}
}

// groupsByScope returns the index of a member's groups by scope, or nil if it has none.
func (p *Project) groupsByScope(member string) *membership.Groups {
	if !p.hasGroupsByScope() {
		return nil
	}
	return p.groups.memberships.ByScope(member)
}

func (p *Project) hasGroupsByScope() bool {
	return p.groups != nil && p.groups.memberships.HasIndexed() && p.UsesScopes()
}

// GroupsNear is GroupsOf, but it can omit the groups whose scope is neither above one of some canonical URIs, nor on or below it.
func (p *Project) GroupsNear(member string, uris ...string) iter.Seq[string] {
	if p.groupsByScope(member) == nil {
		return p.GroupsOf(member, "")
	}
	return p.groupsNear(member, p.areaOf(nil, uris...))
}

// hasMoreGroups reports whether a member is known to be in more than so many groups, hidden ones included.
func (p *Project) hasMoreGroups(member string, than int) bool {
	byScope := p.groupsByScope(member)
	return byScope != nil && byScope.Len() > than
}

// groupsNear is GroupsOf, but it can omit the groups outside of an area. A nil area omits none.
func (p *Project) groupsNear(member string, area *membership.Area) iter.Seq[string] {
	if area != nil {
		if byScope := p.groupsByScope(member); byScope != nil {
			groups, _ := p.appendGroups(nil, member, byScope, area)
			return slices.Values(groups)
		}
	}
	return p.GroupsOf(member, "")
}

// appendGroups appends the result of groupsNear to an empty slice, and reports whether it omits nothing.
func (p *Project) appendGroups(space []string, member string, byScope *membership.Groups, area *membership.Area) (groups []string, isAll bool) {
	if !p.budget.Spend(MembershipSteps*min(area.Len(), byScope.Len())) || p.isDeletedGroup(member) {
		return nil, true
	}
	groups, isAll = byScope.Append(space, area)
	if provisioned := p.directoryOf(member); provisioned != nil {
		for group := range provisioned.Held(member, "") {
			groups = append(groups, group)
		}
		slices.Sort(groups)
	}
	return slices.DeleteFunc(groups, p.ignoresGroup), isAll
}

// ignoresGroup reports whether the stored memberships in a group do not count for this read.
func (p *Project) ignoresGroup(group string) bool {
	return p.isDeletedGroup(group) || p.hidesMemberships() && p.HidesMembers(group)
}

// IsMember reports whether a principal is in a group directly.
func (p *Project) IsMember(principal, group string) bool {
	if group == base.Everyone {
		return p.toEveryone && !IsGroup(principal)
	}
	if p.hidesMemberships() && p.HidesMembers(group) {
		return false
	}
	if provisioned := p.directoryOf(group); provisioned != nil {
		_, ok := provisioned.Get(principal, group)
		return p.budget.Spend(MembershipSteps) && ok
	}
	if p.groups == nil || !p.budget.Spend(MembershipSteps) || p.isDeletedGroup(group) || p.isDeletedGroup(principal) {
		return false
	}
	_, ok := p.groups.memberships.Get(principal, group)
	return ok
}

// Members yields the direct members of a group in order, starting after the given one.
func (p *Project) Members(group, after string) iter.Seq[string] {
	if p.HidesMembers(group) {
		return none
	}
	if provisioned := p.directoryOf(group); provisioned != nil {
		return provisioned.On(group, after)
	}
	if p.groups == nil || p.isDeletedGroup(group) {
		return none
	}
	return base.Where(p.groups.memberships.On(group, after), func(member string) bool { return !p.isDeletedGroup(member) })
}

// GroupMembers yields the principals that are in any group, in order, starting after the given one.
func (p *Project) GroupMembers(after string) iter.Seq[string] {
	return base.Where(Metered(p, 1, p.memberships().Principals(after)), func(member string) bool {
		return hasAny(p.GroupsOf(member, "")) // all its groups may be deleted
	})
}

// groupsIn yields the groups that are direct members of a group.
func (p *Project) groupsIn(group string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for member := range p.Members(group, base.GroupPrefix) {
			if !IsGroup(member) || !yield(member) {
				return
			}
		}
	}
}

// A Membership is the direct membership of a principal in a group.
type Membership struct {
	Member, Group string
	Again         bool // whether AllMembers has yielded the member with another group
}

// AllMembers yields the members of a group and of all groups nested in it, starting after the given one. That includes the nested groups.
func (p *Project) AllMembers(group string, after Membership) iter.Seq[Membership] {
	return func(yield func(Membership) bool) {
		groups, places := []string{group}, map[string]int{group: 0}
		for i := 0; i < len(groups); i++ {
			for other := range p.groupsIn(groups[i]) {
				if !p.budget.Spend(1) {
					return
				}
				if _, listed := places[other]; !listed {
					groups, places[other] = append(groups, other), len(groups)
				}
			}
		}
		for i := places[after.Group]; i < len(groups); i++ {
			for member := range p.Members(groups[i], after.Member) {
				if !p.budget.Spend(MembershipSteps) {
					return
				}
				if !yield(Membership{member, groups[i], p.isInBefore(member, groups, places, i)}) {
					return
				}
			}
			after = Membership{}
		}
	}
}

// isInBefore reports whether the member is also in one of the groups before a position. It iterates over the member's groups or over the
// earlier groups, whichever are fewer.
func (p *Project) isInBefore(member string, groups []string, places map[string]int, place int) bool {
	isInEarlier := func() bool {
		return slices.ContainsFunc(groups[:place], func(group string) bool { return p.IsMember(member, group) })
	}
	if p.hasMoreGroups(member, place) {
		return isInEarlier()
	}
	looked := 0
	for group := range p.GroupsOf(member, "") {
		if looked++; looked > place {
			return isInEarlier()
		}
		if other, listed := places[group]; !p.budget.Spend(1) || listed && other < place {
			return true
		}
	}
	return false
}

// PutGroup adds a group, or replaces the one with its name.
func (d *Draft) PutGroup(group *Group) { d.editGroups().put(d.roles.order, group) }

// RemoveGroupRecord removes a group, and leaves the grants to its name. It must not be part of a membership.
func (d *Draft) RemoveGroupRecord(name string) { d.editGroups().remove(d.roles.order, name) }

// DeleteGroup deletes a group with its memberships and grants. Those of a large group are hidden until sweeps remove them.
func (d *Draft) DeleteGroup(name string) {
	next := d.editGroups()
	next.remove(d.roles.order, name)
	next.deleted.push(name)
	d.sweepGroups(base.MaxRemovedAtOnce)
}

// sweepGroups removes up to limit memberships and grants of deleted groups.
func (d *Draft) sweepGroups(limit int) {
	next := d.editGroups()
	memberships := next.memberships.Build()
	for next.deleted.newest != nil && limit > 0 {
		name := next.deleted.newest.name
		var members, groups, patterns []string
		members, limit = base.Take(memberships.On(name, ""), limit)
		groups, limit = base.Take(base.KeysOf(memberships.Held(name)), limit)
		patterns, limit = base.Take(base.KeysOf(d.Builder.Held(name)), limit)
		for _, member := range members {
			memberships.Delete(member, name)
			d.SetExpiry(MembershipExpiry(member, name), 0)
		}
		for _, group := range groups {
			memberships.Delete(name, group)
			d.SetExpiry(MembershipExpiry(name, group), 0)
		}
		for _, pattern := range patterns {
			d.SetItems(name, pattern, nil)
		}
		if limit > 0 { // otherwise there may be more
			next.deleted.pop()
		}
	}
	next.memberships = memberships.Set()
}

// deletedGroups are groups that were deleted, but still have members or grants. A sweep removes those, beginning with the newest group, so
// that only large groups stay. Until then reads skip them, and their names cannot be reused.
type deletedGroups struct {
	names  base.OrderedSet // which each check searches
	newest *deletedGroup
}

type deletedGroup struct {
	name  string
	older *deletedGroup
}

func (d *deletedGroups) push(name string) {
	d.names.Set(name, true)
	d.newest = &deletedGroup{name, d.newest}
}

func (d *deletedGroups) pop() {
	d.names.Set(d.newest.name, false)
	d.newest = d.newest.older
}

// deletedGroups yields the names of the deleted groups, the newest first.
func (p *Project) deletedGroups() iter.Seq[string] {
	return func(yield func(string) bool) {
		if p.groups == nil {
			return
		}
		for g := p.groups.deleted.newest; g != nil && yield(g.name); g = g.older {
		}
	}
}

// loadDeletedGroups adds groups from a snapshot, which lists the newest first.
func (p *Project) loadDeletedGroups(names []string) {
	for _, name := range slices.Backward(names) {
		if p.groups == nil {
			p.groups = newGroups()
		}
		p.groups.deleted.push(name)
	}
}

func (p *Project) hasDeletedGroups() bool { return p.groups != nil && p.groups.deleted.newest != nil }

// isDeletedGroup reports whether a principal is a deleted group that still has members or grants.
func (p *Project) isDeletedGroup(principal string) bool {
	return p.hasDeletedGroups() && p.groups.deleted.names.Has(principal)
}
