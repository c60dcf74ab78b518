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
	if d := viewOf(p).deletionOf(id, s.Epoch); d != nil {
		return d.Revision, true
	}
	return 0, false
}

// Keeps reports whether a permission or role comes back with all that it had if the deletion at this place of the history is undone.
func (p *Project) Keeps(id ID, epoch Epoch, revision uint64) bool {
	return p.deletions != nil && p.deletions.epoch == epoch && slices.ContainsFunc(p.deletions.withID(id), func(d *deletion) bool {
		return d.Revision == revision && (d.Role != nil || !d.Number.IsRole())
	})
}

func (c *UndeletePermission) apply(b *batch) Result {
	o, p, err := b.editableProject(c.Scope)
	if err := firstOf(err, ValidatePermissionName(c.Name), ValidateDescription(c.Description)); err != nil {
		return failed(err)
	}
	if _, exists := p.permissions.named(c.Name); exists {
		return failed(permissionExists.with(c.Name))
	}
	permission := &Permission{ID: c.ID, Name: c.Name, Description: c.Description}
	if err := firstOf(b.markSensitive(p, permission, &c.Sensitive), b.checkQuotas(o, Usage{Bytes: permission.bytes()})); err != nil {
		return failed(err)
	}
	deleted, err := p.restorable(c.ID, false, b.state.Epoch, b.state.Level)
	if err != nil {
		return failed(err)
	}
	p.undeletePermission(permission, deleted)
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
	deleted, err := p.restorable(c.ID, true, b.state.Epoch, b.state.Level)
	if err != nil {
		return failed(err)
	}
	if err := p.undeleteRole(role, deleted, b.state.Level, func(growth Usage) *Error { return b.checkQuotas(o, growth) }); err != nil {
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
	if c.Escalation = sensitive; b.state.HasExactHistory() {
		markUndeleted(c)
	}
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
	if err := firstOf(validateGrantee(p.Project, c.Principal, b.state.Level), err, b.requireOn(right, o, p, pattern)); err != nil {
		return failed(err)
	}
	d := p.deletionOf(c.ID, b.state.Epoch)
	if d == nil {
		return failed(deletionNotKept.with(c.ID))
	}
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

// restorable returns the deletion of a permission or role, or an error if it cannot be undone in this epoch.
func (d *projectDraft) restorable(id ID, isRole bool, epoch Epoch, level uint32) (*deletion, *Error) {
	if err := requireLevel(level, levelOfTransactions); err != nil {
		return nil, err
	}
	deleted := d.deletionOf(id, epoch)
	_, isPermissionNow := d.permissions.byID(id) // a very late retry has reused the ID
	_, isRoleNow := d.roles.byID(id)
	if deleted == nil || isPermissionNow || isRoleNow || deleted.Number.IsRole() != isRole || isRole && deleted.Role == nil { // or a role was deleted at a lower level
		return nil, deletionNotKept.with(id)
	}
	return deleted, nil
}

// deletionOf returns the kept deletion of a permission or role, or nil if there is none in this epoch.
func (p view) deletionOf(id ID, epoch Epoch) *deletion {
	if all := p.deletions.withID(id); len(all) > 0 && p.deletions.epoch == epoch {
		return all[0]
	}
	return nil
}

// undeletePermission stores a permission under the number that it had.
func (d *projectDraft) undeletePermission(permission *Permission, deleted *deletion) {
	d.forgetDeletion(deleted)
	permission.number = deleted.Number
	d.putPermission(permission)
}

// undeleteRole completes a role with what it had, and drops its deletion. The caller stores it. Nothing changes if the role has become
// invalid, or if admit rejects the growth.
func (d *projectDraft) undeleteRole(role *Role, deleted *deletion, level uint32, admit func(growth Usage) *Error) *Error {
	kept := d.deletions
	d.ownsDeletions = false // so that kept stays as it is
	d.forgetDeletion(deleted)
	err := d.recreate(role, deleted, level)
	if err == nil {
		err = admit(Usage{Bytes: d.roleGrowth(role)})
	}
	if err != nil {
		d.deletions, d.ownsDeletions = kept, false
	}
	return err
}

// recreate gives a role what it had when it was deleted.
func (d *projectDraft) recreate(role *Role, deleted *deletion, level uint32) (err *Error) {
	if d.ScopeOf(role.Name) != deleted.scope() { // as for a name that was plain text before the project used scopes
		return scopeOfDeleted.with(role.Name)
	}
	isGone := d.isDeletedForGood()
	role.number = deleted.Number
	if role.conditions, err = parseConditions(deleted.Role.Conditions, level); err != nil {
		return err
	}
	role.includes = slices.DeleteFunc(slices.Clone(deleted.Role.Includes), isGone)
	role.own = slices.DeleteFunc(union(deleted.Role.Own, nil), isGone)
	for _, n := range role.includes { // one of them may have got conditions since
		if included, ok := d.roles.byNumber(n); ok && len(included.conditions) > 0 && level < levelOfComparisons {
			return conditionNotIncluded.with(included.Name)
		}
	}
	if including := d.including(role.number); including != nil && len(role.conditions) > 0 && level < levelOfComparisons {
		return conditionIncluded.with(role.Name, including.Name)
	}
	switch {
	case len(role.includes) > 0 && !d.mayComposeMore(level):
		return tooManyComposed.with(d.Name, MaxComposedRoles)
	case d.includes(role.includes, role.number): // by way of a role that was changed since
		return roleInItself.with(role.Name)
	}
	if err = firstOf(d.requireNesting(role), d.requireIncludersFit(role, level)); err == nil && level < levelOfScopes {
		err = d.requireFits(role)
	}
	return err
}
