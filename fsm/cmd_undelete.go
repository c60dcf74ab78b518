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
	all := p.deletions.withID(id)
	if len(all) == 0 || p.deletions.epoch != s.Epoch {
		return 0, false
	}
	return all[0].Revision, true
}

// Keeps reports whether a permission or role comes back with all that it had if the deletion at this place of the history is undone.
func (p *Project) Keeps(id ID, epoch Epoch, revision uint64) bool {
	return p.deletions != nil && p.deletions.epoch == epoch && slices.ContainsFunc(p.deletions.withID(id), func(d *deletion) bool {
		return d.Revision == revision && (d.Role != nil || !d.Number.IsRole())
	})
}

// undelete takes the deletion of a permission or role back, and returns it.
func (b *batch) undelete(p *projectDraft, id ID, isRole bool) (*deletion, *Error) {
	if err := b.requireLevel(levelOfTransactions); err != nil {
		return nil, err
	}
	if _, kept := b.state.Deletion(&p.Project, id); !kept {
		return nil, deletionNotKept.with(id)
	}
	d := p.deletions.withID(id)[0]
	_, isPermissionNow := p.permissions.byID(id) // the id was given out again, to a request that came again very late
	_, isRoleNow := p.roles.byID(id)
	if isPermissionNow || isRoleNow || d.Number.IsRole() != isRole || isRole && d.Role == nil { // or a role was deleted at a lower level
		return nil, deletionNotKept.with(id)
	}
	p.forgetDeletion(d)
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
	if err := b.mayRestoreRole(o, p, c.ID, c.Name); err != nil {
		return failed(err)
	}
	kept := p.deletions
	p.ownsDeletions = false // so that kept stays as it is
	deleted, err := b.undelete(p, c.ID, true)
	if err != nil {
		return failed(err)
	}
	if err := b.recreate(o, p, role, deleted); err != nil {
		p.deletions, p.ownsDeletions = kept, false
		return failed(err)
	}
	result := b.putRole(c.Scope, p, nil, role)
	b.givesAgain(p.escalates([]number{role.number}))
	return result
}

// givesAgain marks the last change as an undeletion, and as an escalation if it gives something sensitive. What is new gives nobody
// anything, but this may have been granted before it was deleted.
func (b *batch) givesAgain(sensitive bool) {
	c := &b.changes[len(b.changes)-1]
	c.Escalation, c.undeleted = sensitive, b.state.HasExactHistory()
}

// recreate gives a role what it had when it was deleted.
func (b *batch) recreate(o *organisationDraft, p *projectDraft, role *Role, deleted *deletion) (err *Error) {
	if p.ScopeOf(role.Name) != deleted.scope() { // as for a name that was plain text before the project used scopes
		return scopeOfDeleted.with(role.Name)
	}
	isGone := p.isDeletedForGood()
	role.number = deleted.Number
	if role.conditions, err = parseConditions(deleted.Role.Conditions, b.state.Level); err != nil {
		return err
	}
	role.includes = slices.DeleteFunc(slices.Clone(deleted.Role.Includes), isGone)
	role.own = slices.DeleteFunc(union(deleted.Role.Own, nil), isGone)
	for _, n := range role.includes { // one of them may have got conditions since
		if included, ok := p.roles.byNumber(n); ok && len(included.conditions) > 0 && b.state.Level < levelOfComparisons {
			return conditionNotIncluded.with(included.Name)
		}
	}
	if including := p.including(role.number); including != nil && len(role.conditions) > 0 && b.state.Level < levelOfComparisons {
		return conditionIncluded.with(role.Name, including.Name)
	}
	switch {
	case len(role.includes) > 0 && !b.mayComposeMore(p):
		return tooManyComposed.with(p.Name, MaxComposedRoles)
	case p.includes(role.includes, role.number): // by way of a role that was changed since
		return roleInItself.with(role.Name)
	}
	if err = firstOf(p.requireNesting(role), b.requireIncludersFit(p, role)); err == nil && b.state.Level < levelOfScopes {
		err = p.requireFits(role)
	}
	return firstOf(err, b.checkQuotas(o, Usage{Bytes: p.roleGrowth(role)}))
}

// ChangeDeletedGrant is PutGrant or Revoke for a deleted permission or role that the project keeps. Only undo sends it.
type ChangeDeletedGrant struct {
	Scope
	Principal string `msgpack:"principal"`
	URI       string `msgpack:"uri"`
	ID        ID     `msgpack:"id"`
	Revoked   bool   `msgpack:"revoked,omitempty"`
}

func (c *ChangeDeletedGrant) apply(b *batch) Result {
	o, p, err := b.editableProject(c.Scope)
	if err := firstOf(err, b.requireLevel(levelOfExactUndo)); err != nil {
		return failed(err)
	}
	pattern, err := validatePattern(c.URI)
	right := "principal.assignment.create"
	if c.Revoked {
		right = "principal.assignment.delete"
	}
	if err := firstOf(validateGrantee(&p.Project, c.Principal, b.state.Level), err, b.requireOn(right, o, p, pattern)); err != nil {
		return failed(err)
	}
	if _, kept := b.state.Deletion(&p.Project, c.ID); !kept {
		return failed(deletionNotKept.with(c.ID))
	}
	d := p.deletions.withID(c.ID)[0]
	numbers := []number{d.Number}
	if c.Revoked {
		b.revoke(o, p, c.Principal, pattern, numbers)
	} else if err := b.mayGrantDeleted(o, p, d, pattern); err != nil {
		return failed(err)
	} else if err := b.putGrant(o, p, c.Principal, pattern, numbers, nil); err != nil {
		return failed(err)
	}
	b.grantNoOps(p, c.Principal, pattern, numbers) // so that a search for the record finds the entry
	return Result{}
}

// mayGrantDeleted fails unless the caller could grant a deleted permission or role on a pattern if it came back.
func (b *batch) mayGrantDeleted(o *organisationDraft, p *projectDraft, d *deletion, pattern string) *Error {
	switch scope := d.scope(); {
	case !d.Number.IsRole():
		return b.require("permission.get", ManagementURI(o.ID, "permission"))
	case scope == "":
		return b.require("role.get", ManagementURI(o.ID, "role", d.ID.String()))
	case !isWithinScope(scope, pattern):
		return grantOutsideScope.with(d.ID, scope, excerpt(pattern))
	}
	return b.requireOn("role.get", o, p, d.scope())
}
