package fsm

import (
	"iter"
	"slices"
	"strings"

	"github.com/remit-io/remit/index"
)

// levelOfGroups is the level from which on there are groups, and roles in roles.
const levelOfGroups = 7

// GroupPrefix begins the name of every group.
const GroupPrefix = "group:"

// A Group is a principal whose grants its members have too. Members are principals, and so can be groups.
type Group struct {
	Name        string // with GroupPrefix
	Description string
}

// IsGroup reports whether a principal has the form of a group.
func IsGroup(principal string) bool { return strings.HasPrefix(principal, GroupPrefix) }

// groups are those of a project, with their members. They never change: each command makes new ones.
type groups struct {
	records orderedMap[*Group] // by groupKey
	bytes   int64              // of the records
	// memberships have a member as the principal, and a group as the pattern: a check goes from the member to its groups.
	memberships index.Index
	deleted     deletedGroups
}

// PutGroup creates a group, or describes it anew.
type PutGroup struct {
	Scope
	Name        string `msgpack:"name"`
	Description string `msgpack:"description"`
}

// DeleteGroup deletes a group with its memberships and grants. It also revokes the grants to a group that was never created.
type DeleteGroup struct {
	Scope
	Name string `msgpack:"name"`
	// Created takes back that the group was created: it may not have members, and what its name was granted stays. From level 12 on.
	Created bool `msgpack:"created,omitempty"`
}

// AddMembers adds members to a group.
type AddMembers struct {
	Scope
	Group   string   `msgpack:"group"`
	Members []string `msgpack:"members"`
}

// RemoveMembers removes members from a group.
type RemoveMembers struct {
	Scope
	Group   string   `msgpack:"group"`
	Members []string `msgpack:"members"`
}

// ValidateGroup fails if a text cannot be the name of a group.
func ValidateGroup(name string, level uint32) *Error {
	if err := ValidatePrincipal(name, level); err != nil {
		return err
	}
	if !IsGroup(name) || name == GroupPrefix {
		return groupNameWrong.with(name, GroupPrefix)
	}
	return nil
}

func (g *Group) bytes() int64 {
	if g == nil {
		return 0
	}
	return groupBytes + textBytes(g.Name) + textBytes(g.Description)
}

// groupProject returns the draft of a project that can have groups.
func (b *batch) groupProject(scope Scope, group string) (*organisationDraft, *projectDraft, *Error) {
	o, p, err := b.project(scope)
	if err := firstOf(err, b.requireLevel(levelOfGroups), ValidateGroup(group, b.state.Level)); err != nil {
		return nil, nil, err
	}
	if o.IsOfProvider(group) {
		return nil, nil, groupOfProvider.with(group)
	}
	if p.IsBuiltIn() {
		return nil, nil, groupsInBuiltIn.with(BuiltInProject)
	}
	return o, p, b.mayChangeScopedGroup(o, p, group)
}

func newGroups() *groups { return &groups{records: orderedMap[*Group]{}.copy()} }

// editGroups replaces the groups by a copy, and returns it to be changed.
func (d *projectDraft) editGroups() *groups {
	next := newGroups()
	if d.groups != nil {
		*next = *d.groups
		next.records, next.deleted.names = next.records.copy(), next.deleted.names.copy()
	}
	d.groups = next
	return next
}

func (c *PutGroup) apply(b *batch) Result { return c.put(b, false) }

func (c *PutGroup) put(b *batch, optIn bool) Result {
	o, p, err := b.groupProject(c.Scope, c.Name)
	if err := firstOf(err, ValidateDescription(c.Description)); err != nil {
		return failed(err)
	}
	old, exists := p.Group(c.Name)
	if err := b.validateScopedName(p, c.Name, exists, optIn); err != nil {
		return failed(err)
	}
	if p.isDeletedGroup(c.Name) {
		return failed(groupBeingDeleted.with(c.Name))
	}
	group := &Group{c.Name, c.Description}
	if !exists && b.state.Level < levelOfScopes && p.groupRecords().len() >= MaxGroups {
		return failed(tooManyGroups.with(p.Name, MaxGroups))
	}
	growth := group.bytes() - old.bytes()
	if !exists && (optIn || p.UsesScopes()) {
		growth += byScope.keyBytes(c.Name)
	}
	if err := b.checkQuotas(o, Usage{Bytes: growth}); err != nil {
		return failed(err)
	}
	if optIn {
		p.useScopes()
	}
	p.putGroup(group)
	change := Change{Action: Created, Type: TypeGroup, Scope: c.Scope, Content: group.content()}
	if exists {
		change.Action, change.Before = Updated, old.content()
	}
	if change.Content != change.Before {
		b.changed(change)
	} else {
		b.noOp(p.ID, Record{Type: TypeGroup, On: c.Name})
	}
	return Result{}
}

func (g *Group) content() Content { return Content{Name: g.Name, Description: g.Description} }

// groupKey returns the key of a group in the records.
func (p *Project) groupKey(name string) string { return p.roles.order.key(name) }

// put adds a group, or replaces the one of the name.
func (g *groups) put(order nameOrder, group *Group) {
	old, replaced := g.records.tree.Load(order.key(group.Name), group) // Set, but faster in ascending order
	if g.bytes += group.bytes() - old.bytes(); !replaced {
		g.bytes += order.keyBytes(group.Name)
	}
}

// remove removes the record of a group, if there is one.
func (g *groups) remove(order nameOrder, name string) {
	if old, ok := g.records.tree.Delete(order.key(name)); ok {
		g.bytes -= old.bytes() + order.keyBytes(name)
	}
}

func (c *DeleteGroup) apply(b *batch) Result {
	o, p, err := b.groupProject(c.Scope, c.Name)
	if err != nil {
		return failed(err)
	}
	group, ok := p.Group(c.Name)
	if !ok { // there may still be grants to it, for those whom callers say are in it
		b.noOp(p.ID, Record{Type: TypeGroup, On: c.Name})
		if grants, _ := take(keysOf(p.builder.Held(c.Name)), 1); len(grants) == 0 || p.isDeletedGroup(c.Name) {
			return Result{}
		}
		group = &Group{Name: c.Name}
	}
	if c.Created {
		return b.uncreateGroup(c.Scope, p, group)
	}
	if err := b.mayRevoke(o, p, c.Name); err != nil {
		return failed(err)
	}
	kept := b.keep(p, c.Name)
	p.deleteGroup(c.Name)
	b.changed(groupDeletion(c.Scope, group.content(), kept))
	return Result{}
}

// uncreateGroup deletes a group that has nothing but grants, and keeps those.
func (b *batch) uncreateGroup(scope Scope, p *projectDraft, group *Group) Result {
	if _, exists := p.Group(group.Name); !exists {
		return Result{}
	}
	for range p.Members(group.Name, "") {
		return failed(groupHasMembers.with(group.Name))
	}
	for other := range p.GroupsOf(group.Name, "") {
		if !b.mayList(scope.Organisation, p, p.ScopeOf(other)) {
			other = hiddenValue
		}
		return failed(groupIsMember.with(group.Name, other))
	}
	b.deleteEmptyGroup(scope, p, group)
	return Result{}
}

// deleteEmptyGroup deletes the record of a group that is part of no membership.
func (b *batch) deleteEmptyGroup(scope Scope, p *projectDraft, group *Group) {
	p.removeGroupRecord(group.Name)
	b.changed(emptyGroupDeletion(scope, group.content()))
}

// sweepGroups removes up to limit memberships and grants of deleted groups.
func (d *projectDraft) sweepGroups(limit int) {
	next := d.editGroups()
	memberships := next.memberships.Build()
	for next.deleted.newest != nil && limit > 0 {
		name := next.deleted.newest.name
		var members, groups, patterns []string
		members, limit = take(memberships.On(name, ""), limit)
		groups, limit = take(keysOf(memberships.Held(name)), limit)
		patterns, limit = take(keysOf(d.builder.Held(name)), limit)
		for _, member := range members {
			memberships.Delete(member, name)
			d.setExpiry(membershipExpiry(member, name), 0)
		}
		for _, group := range groups {
			memberships.Delete(name, group)
			d.setExpiry(membershipExpiry(name, group), 0)
		}
		for _, pattern := range patterns {
			d.setItems(name, pattern, nil)
		}
		if limit > 0 { // otherwise there may be more
			next.deleted.pop()
		}
	}
	next.memberships = memberships.Index()
}

// Group returns the group of this name: the project's own, or one that a provider has provisioned.
func (p *Project) Group(name string) (*Group, bool) {
	if provider := p.providers.of(name); provider != nil {
		if e, ok := provider.PushedAs(name); ok && e.IsGroup && provider.Principal(e) == name {
			return &Group{name, e.Name}, true
		}
		return nil, false
	}
	if p.groups == nil {
		return nil, false
	}
	return p.groups.records.get(p.groupKey(name))
}

// Groups yields the project's own groups in order of name, starting after the given name. Scoped groups come last, in order of scope.
func (p *Project) Groups(after string) iter.Seq[*Group] {
	if p.groups == nil {
		return func(func(*Group) bool) {}
	}
	return p.groups.records.after(p.groupKey(after))
}

// GroupsOf yields the names of the groups that a principal is in directly, in order, starting after the given one.
func (p *Project) GroupsOf(member, after string) iter.Seq[string] {
	if p.hidesMemberships() {
		return where(p.withFilter(nil).GroupsOf(member, after), p.members.isShown)
	}
	if provisioned := p.directoryOf(member); provisioned != nil {
		return merged(keysOf(provisioned.Held(member, after)), slices.Collect(p.ownGroupsOf(member, after)))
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

// IsMember reports whether a principal is in a group directly.
func (p *Project) IsMember(principal, group string) bool {
	if group == Everyone {
		return p.toEveryone && !IsGroup(principal)
	}
	if p.hidesMemberships() && p.HidesMembers(group) {
		return false
	}
	if provisioned := p.directoryOf(group); provisioned != nil {
		_, ok := provisioned.Get(principal, group)
		return p.budget.Spend(membershipSteps) && ok
	}
	if p.groups == nil || !p.budget.Spend(membershipSteps) || p.isDeletedGroup(group) || p.isDeletedGroup(principal) {
		return false
	}
	_, ok := p.groups.memberships.Get(principal, group)
	return ok
}

// Members yields the direct members of a group in order, starting after the given one.
func (p *Project) Members(group, after string) iter.Seq[string] {
	if p.HidesMembers(group) {
		return func(func(string) bool) {}
	}
	if provisioned := p.directoryOf(group); provisioned != nil {
		return provisioned.On(group, after)
	}
	return func(yield func(string) bool) {
		if p.groups == nil || p.isDeletedGroup(group) {
			return
		}
		for member := range p.groups.memberships.On(group, after) {
			if !p.isDeletedGroup(member) && !yield(member) {
				return
			}
		}
	}
}

// GroupMembers yields the principals that are in any group, in order, starting after the given one.
func (p *Project) GroupMembers(after string) iter.Seq[string] {
	return func(yield func(string) bool) {
		if p.groups == nil {
			return
		}
		for member := range p.groups.memberships.Principals(after) {
			if !p.budget.Spend(1) {
				return
			}
			for range p.GroupsOf(member, "") { // it may be in deleted groups only
				if !yield(member) {
					return
				}
				break
			}
		}
	}
}

// groupsIn yields the groups that are direct members of a group.
func (p *Project) groupsIn(group string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for member := range p.Members(group, GroupPrefix) {
			if !IsGroup(member) || !yield(member) {
				return
			}
		}
	}
}

// grantsOf returns the index with the grants of a principal. It is empty for a deleted group.
func (p *Project) grantsOf(principal string) *index.Index {
	if p.isDeletedGroup(principal) {
		return new(index.Index)
	}
	return &p.grants
}

// A Membership is a member of a group, directly.
type Membership struct {
	Member, Group string
	Again         bool // whether AllMembers has yielded the member with another group
}

// AllMembers yields the members of a group and of all groups in it, starting after the given one. Groups are among them.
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
				if !p.budget.Spend(membershipSteps) {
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

// isInBefore reports whether the member is also in a group with a place before the given one. It looks at its groups, or
// at those before, whichever are fewer.
func (p *Project) isInBefore(member string, groups []string, places map[string]int, place int) bool {
	looked := 0
	for group := range p.GroupsOf(member, "") {
		if looked++; looked > place {
			break
		}
		if other, listed := places[group]; !p.budget.Spend(1) || listed && other < place {
			return true
		}
	}
	return looked > place && slices.ContainsFunc(groups[:place], func(group string) bool { return p.IsMember(member, group) })
}

// putGroup adds a group, or replaces the one with its name.
func (d *projectDraft) putGroup(group *Group) { d.editGroups().put(d.roles.order, group) }

// removeGroupRecord removes a group, and leaves the grants to its name. It must not be part of a membership.
func (d *projectDraft) removeGroupRecord(name string) { d.editGroups().remove(d.roles.order, name) }

// deleteGroup deletes a group with its memberships and grants. Those of a large group are hidden until sweeps remove them.
func (d *projectDraft) deleteGroup(name string) {
	next := d.editGroups()
	next.remove(d.roles.order, name)
	next.deleted.push(name)
	d.sweepGroups(maxRemovedAtOnce)
}
