package fsm

import (
	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/journal"
	"github.com/remit-io/remit/fsm/internal/project"
)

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
type RemoveMembers AddMembers

// groupProject returns the draft of a project that can have groups.
func (b *batch) groupProject(scope Scope, group string) (*project.OrganisationDraft, *project.Draft, *Error) {
	o, p, err := b.project(scope)
	if err := base.FirstOf(err, b.requireLevel(base.LevelOfGroups), ValidateGroup(group, b.state.Level)); err != nil {
		return nil, nil, err
	}
	if o.IsOfProvider(group) {
		return nil, nil, base.GroupOfProvider.With(group)
	}
	if p.IsBuiltIn() {
		return nil, nil, base.GroupsInBuiltIn.With(BuiltInProject)
	}
	return o, p, b.mayChangeScopedGroup(o, p, group)
}

func (c *PutGroup) apply(b *batch) Result { return c.put(b, false) }

func (c *PutGroup) put(b *batch, optIn bool) Result {
	o, p, err := b.groupProject(c.Scope, c.Name)
	if err := base.FirstOf(err, ValidateDescription(c.Description)); err != nil {
		return failed(err)
	}
	if err := b.mayEdit(p, groupRecord(c.Name), writing); err != nil {
		return failed(err)
	}
	old, exists := p.Group(c.Name)
	if err := b.validateScopedName(p, c.Name, exists, optIn); err != nil {
		return failed(err)
	}
	if p.IsDeletedGroup(c.Name) {
		return failed(base.GroupBeingDeleted.With(c.Name))
	}
	group := &Group{Name: c.Name, Description: c.Description}
	if !exists && b.state.Level < base.LevelOfScopes && p.GroupRecords().Len() >= MaxGroups {
		return failed(base.TooManyGroups.With(p.Name, MaxGroups))
	}
	growth := project.BytesOf(group) - project.BytesOf(old)
	if !exists && (optIn || p.UsesScopes()) {
		growth += project.ByScope.KeyBytes(c.Name)
	}
	if err := b.checkQuotas(o, Usage{Bytes: growth}); err != nil {
		return failed(err)
	}
	if optIn {
		p.UseScopes()
	}
	p.PutGroup(group)
	change := Change{Action: Created, Type: TypeGroup, Scope: c.Scope, Content: project.ContentOf(group)}
	if exists {
		change.Action, change.Before = Updated, project.ContentOf(old)
	}
	if change.Content != change.Before {
		b.changed(change)
	} else {
		b.noOp(p.ID, Record{Type: TypeGroup, On: c.Name})
	}
	return Result{}
}

func (c *DeleteGroup) apply(b *batch) Result {
	o, p, err := b.groupProject(c.Scope, c.Name)
	if err != nil {
		return failed(err)
	}
	if err := b.mayEdit(p, groupRecord(c.Name), removing); err != nil {
		return failed(err)
	}
	if err := b.mayDeleteDeclared(p, Declaration{Kind: DeclaredGroup, Name: c.Name}); err != nil {
		return failed(err)
	}
	group, ok := p.Group(c.Name)
	if !ok { // there may still be grants to it, for those whom callers say are in it
		b.noOp(p.ID, Record{Type: TypeGroup, On: c.Name})
		if grants, _ := base.Take(base.KeysOf(p.Builder.Held(c.Name)), 1); len(grants) == 0 || p.IsDeletedGroup(c.Name) {
			b.requested(p, Change{Type: TypeGroup, Content: Content{Name: c.Name}})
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
	if err := b.mayDeleteGroup(o, p, c.Name); err != nil {
		return failed(err)
	}
	kept := b.keep(p, c.Name)
	p.DeleteGroup(c.Name)
	b.changed(journal.GroupDeletion(c.Scope, project.ContentOf(group), kept))
	return Result{}
}

// uncreateGroup deletes a group that has nothing but grants, and keeps those.
func (b *batch) uncreateGroup(scope Scope, p *project.Draft, group *Group) Result {
	if _, exists := p.Group(group.Name); !exists {
		return Result{}
	}
	for range p.Members(group.Name, "") {
		return failed(base.GroupHasMembers.With(group.Name))
	}
	for other := range p.GroupsOf(group.Name, "") {
		if !b.mayList(scope.Organisation, p, p.ScopeOf(other)) {
			other = base.HiddenValue
		}
		return failed(base.GroupIsMember.With(group.Name, other))
	}
	b.deleteEmptyGroup(scope, p, group)
	return Result{}
}

// deleteEmptyGroup deletes the record of a group that is part of no membership.
func (b *batch) deleteEmptyGroup(scope Scope, p *project.Draft, group *Group) {
	p.RemoveGroupRecord(group.Name)
	b.changed(journal.EmptyGroupDeletion(scope, project.ContentOf(group)))
}
