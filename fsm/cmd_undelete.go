package fsm

import "slices"

// UndeletePermission brings a deleted permission back. All roles and grants that had it have it again, as long as the project keeps
// the deletion.
type UndeletePermission struct {
	Scope
	ID          ID     `msgpack:"id"`
	Name        string `msgpack:"name"` // as the history has it, like the next two
	Description string `msgpack:"description"`
	Sensitive   bool   `msgpack:"sensitive"`
}

// UndeleteRole brings a deleted role back, in the same way, with what it had.
type UndeleteRole struct {
	Scope
	ID          ID     `msgpack:"id"`
	Name        string `msgpack:"name"`
	Description string `msgpack:"description"`
}

// Deletion returns the revision at which a permission or role was deleted, if the project keeps what it was in.
func (s *State) Deletion(p *Project, id ID) (revision uint64, kept bool) {
	if p.deletions == nil || p.deletions.Epoch != s.Epoch {
		return 0, false
	}
	i := slices.IndexFunc(p.deletions.All, func(d deletion) bool { return d.ID == id })
	if i < 0 {
		return 0, false
	}
	return p.deletions.All[i].Revision, true
}

// Keeps reports whether a permission or role comes back with all that it had if the deletion at this place of the history is undone.
func (p *Project) Keeps(id ID, epoch Epoch, revision uint64) bool {
	return p.deletions != nil && p.deletions.Epoch == epoch && slices.ContainsFunc(p.deletions.All, func(d deletion) bool {
		return d.ID == id && d.Revision == revision && (d.Role != nil || !d.Number.IsRole())
	})
}

// undelete takes the deletion of a permission or role back, and returns it.
func (b *batch) undelete(p *projectDraft, id ID, isRole bool) (d deletion, err *Error) {
	if err := b.requireLevel(levelOfTransactions); err != nil {
		return d, err
	}
	if _, kept := b.state.Deletion(&p.Project, id); !kept {
		return d, deletionNotKept.with(id)
	}
	i := slices.IndexFunc(p.deletions.All, func(d deletion) bool { return d.ID == id })
	d = p.deletions.All[i]
	_, isPermissionNow := p.permissions.byID(id) // the id was given out again, to a request that came again very late
	_, isRoleNow := p.roles.byID(id)
	if isPermissionNow || isRoleNow || d.Number.IsRole() != isRole || isRole && d.Role == nil { // or a role was deleted at a lower level
		return d, deletionNotKept.with(id)
	}
	left := slices.Delete(slices.Clone(p.deletions.All), i, i+1)
	if p.deletions = nil; len(left) > 0 {
		p.deletions = &deletions{b.state.Epoch, left}
	}
	return d, nil
}

func (c *UndeletePermission) apply(b *batch) Result {
	o, p, err := b.editableProject(c.Scope)
	if err := firstOf(err, ValidatePermissionName(c.Name), ValidateDescription(c.Description)); err != nil {
		return failed(err)
	}
	if _, exists := p.permissions.names.get(c.Name); exists {
		return failed(permissionExists.with(c.Name))
	}
	permission := &Permission{ID: c.ID, Name: c.Name, Description: c.Description}
	if err := firstOf(b.markSensitive(p, permission, &c.Sensitive), b.checkQuotas(o, Usage{Bytes: permission.bytes()})); err != nil {
		return failed(err)
	}
	deleted, err := b.undelete(p, c.ID, false)
	if err != nil {
		return failed(err)
	}
	permission.number = deleted.Number
	p.putPermission(permission)
	b.permissionChanged(c.Scope, nil, permission)
	b.givesAgain(permission.Sensitive)
	return Result{Permission: permission}
}

func (c *UndeleteRole) apply(b *batch) Result {
	o, p, err := b.editableProject(c.Scope)
	if err != nil {
		return failed(err)
	}
	role := &Role{ID: c.ID, Name: c.Name, Description: c.Description}
	if err := role.validate(b.state.Level); err != nil {
		return failed(err)
	}
	if _, exists := p.roles.named(c.Name); exists {
		return failed(roleExists.with(c.Name))
	}
	kept := p.deletions
	deleted, err := b.undelete(p, c.ID, true)
	if err != nil {
		return failed(err)
	}
	others, err := b.recreate(o, p, role, deleted)
	if err != nil {
		p.deletions = kept
		return failed(err)
	}
	result := b.putRole(c.Scope, p, nil, role, others)
	b.givesAgain(p.escalates(role.permissions))
	return result
}

// givesAgain marks the last change as an escalation if it gives something sensitive. What is new gives nobody anything, but this
// may have been granted before it was deleted.
func (b *batch) givesAgain(sensitive bool) { b.changes[len(b.changes)-1].Escalation = sensitive }

// recreate gives a role what it had when it was deleted, and returns the new versions of the roles that include it.
func (b *batch) recreate(o *organisationDraft, p *projectDraft, role *Role, deleted deletion) ([]*Role, *Error) {
	isGone := p.isDeletedForGood()
	role.number = deleted.Number
	conditions, err := parseConditions(deleted.Role.Conditions)
	if err != nil {
		return nil, err
	}
	role.conditions = conditions
	role.includes = slices.DeleteFunc(slices.Clone(deleted.Role.Includes), isGone)
	role.own = slices.DeleteFunc(slices.Clone(deleted.Role.Own), isGone)
	for _, n := range role.includes { // one of them may have got conditions since
		if included, ok := p.roles.byNumber(n); ok && len(included.conditions) > 0 {
			return nil, conditionNotIncluded.with(included.Name)
		}
	}
	if including := p.including(role.number); including != nil && len(conditions) > 0 {
		return nil, conditionIncluded.with(role.Name, including.Name)
	}
	switch {
	case len(role.includes) == 0:
		role.permissions = role.own
	case len(p.composed) >= MaxComposedRoles:
		return nil, tooManyComposed.with(p.Name, MaxComposedRoles)
	case p.includes(role.includes, role.number): // by way of a role that was changed since
		return nil, roleInItself.with(role.Name)
	}
	others, err := p.recompose(role)
	if err != nil {
		return nil, err
	}
	growth := int64(0)
	for _, r := range append(others, role) {
		growth += p.roles.growth(r)
	}
	return others, b.checkQuotas(o, Usage{Bytes: growth})
}
