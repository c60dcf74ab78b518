package fsm

import (
	"slices"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/journal"
	"github.com/remit-io/remit/fsm/internal/project"
)

// UndeletePermission brings a deleted permission back. All roles and grants that had it have it again, as long as the project keeps
// the deletion.
type UndeletePermission struct {
	Scope
	ID          ID               `msgpack:"id"`
	Name        string           `msgpack:"name"` // as the history has it, like the rest
	Description string           `msgpack:"description"`
	Sensitive   bool             `msgpack:"sensitive"`
	Rules       *PermissionRules `msgpack:"rules,omitempty"` // from level 25 on, if it had any
}

// PermissionRules are the restrictions of a permission.
type PermissionRules struct {
	Requirements []RequiredPermission `msgpack:"requirements,omitempty"`
	Reserved     bool                 `msgpack:"reserved,omitempty"`
}

// RulesIn returns the rules of a permission in the history, or nil if it has none.
func RulesIn(c *Content) *PermissionRules {
	if c.Requirements == "" && !c.Reserved {
		return nil
	}
	return &PermissionRules{RequirementsIn(c), c.Reserved}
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
	if d := project.ViewOf(p).DeletionOf(id, s.Epoch); d != nil {
		return d.Revision, true
	}
	return 0, false
}

func (c *UndeletePermission) apply(b *batch) Result {
	o, p, err := b.editableProject(c.Scope)
	if err := base.FirstOf(err, ValidatePermissionName(c.Name), ValidateDescription(c.Description)); err != nil {
		return failed(err)
	}
	if _, exists := p.PermissionTable().Named(c.Name); exists {
		return failed(base.PermissionExists.With(c.Name))
	}
	if err := base.FirstOf(requireNotSplitting(p, c.Name), b.mayRebindPermission(p, c.Name), b.mayUndelete(p, c.ID, c.Name)); err != nil {
		return failed(err)
	}
	var rules PermissionRules
	if c.Rules != nil {
		rules = *c.Rules
		if err := b.requireLevel(base.LevelOfRules); err != nil {
			return failed(err)
		}
	}
	permission := &Permission{ID: c.ID, Name: c.Name, Description: c.Description, Reserved: rules.Reserved}
	if err := base.FirstOf(b.markSensitive(p, permission, &c.Sensitive), b.checkQuotas(o, Usage{Bytes: project.BytesOf(permission)})); err != nil {
		return failed(err)
	}
	deleted, err := p.Restorable(c.ID, false, b.state.Epoch, b.state.Level)
	if err != nil {
		return failed(err)
	}
	if permission = deleted.Restored(permission); permission.Reserved { // a role that lists it may have been undeleted meanwhile
		if err := b.requireUnlisted(o, p, permission); err != nil {
			return failed(err)
		}
	}
	change, err := b.changeRequirements(o, p, permission, nil, rules.Requirements)
	if err != nil { // as if a required permission is gone: without it, this one would allow more than it did
		return failed(err)
	}
	err = b.mayStorePermission(p, nil, permission, true, p.RequirementsAfter(permission, change))
	if err := base.FirstOf(err, b.mayReturnToRoles(p, deleted.Number, PermissionPart+c.Name)); err != nil {
		return failed(err)
	}
	p.UndeletePermission(permission, deleted)
	p.SetRequirements(change)
	b.permissionChanged(c.Scope, p, nil, permission)
	b.givesAgain(permission.Sensitive)
	return Result{Permission: permission}
}

func (c *UndeleteRole) apply(b *batch) Result {
	o, p, err := b.editableProject(c.Scope)
	role := &Role{ID: c.ID, Name: c.Name, Description: c.Description}
	if err := base.FirstOf(err, project.ValidateRole(role, b.state.Level)); err != nil {
		return failed(err)
	}
	if _, exists := p.RoleTable().Named(c.Name); exists {
		return failed(base.RoleExists.With(c.Name))
	}
	if err := base.FirstOf(b.mayRestoreRole(o, p, c.ID, c.Name), b.mayRebindRole(p, c.Name), b.mayUndelete(p, c.ID, c.Name)); err != nil {
		return failed(err)
	}
	deleted, err := p.Restorable(c.ID, true, b.state.Epoch, b.state.Level)
	if err == nil && deleted.Scope() != "" {
		err = requireUnreserved(p, c.Name, deleted.Role.Own) // mayRestoreRole has shown that the caller may read them
	}
	if err == nil {
		err = b.mayRestoreLinks(o, p, deleted)
	}
	if err != nil {
		return failed(err)
	}
	admit := func(growth Usage) *Error {
		return base.FirstOf(b.mayStoreRole(p, nil, role), b.mayReturnToRoles(p, deleted.Number, IncludePart+c.Name), b.checkQuotas(o, growth))
	}
	if err := p.UndeleteRole(role, deleted, b.state.Level, admit); err != nil {
		return failed(err)
	}
	result := b.putRole(c.Scope, p, nil, role)
	b.givesAgain(p.Escalates([]number{project.NumberOf(role)}))
	return result
}

// givesAgain marks the last change as an undeletion, and as an escalation if it gives something sensitive. What is new gives nobody
// anything, but this may have been granted before it was deleted.
func (b *batch) givesAgain(sensitive bool) {
	c := &b.changes[len(b.changes)-1]
	if c.Escalation = sensitive; b.state.HasExactHistory() {
		journal.MarkUndeleted(c)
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
	if err := base.FirstOf(err, b.requireLevel(base.LevelOfExactUndo)); err != nil {
		return failed(err)
	}
	pattern, err := base.ValidatePattern(c.URI)
	right := "principal.assignment.create"
	if c.Revoked {
		right = "principal.assignment.delete"
	}
	if err := base.FirstOf(project.ValidateGrantee(p.Project, c.Principal, b.state.Level), err, b.requireOn(right, o, p, pattern)); err != nil {
		return failed(err)
	}
	d := p.DeletionOf(c.ID, b.state.Epoch)
	if d == nil {
		return failed(base.DeletionNotKept.With(c.ID))
	}
	numbers := []number{d.Number}
	if err := b.mayChangeReserved(o, p, p.FirstReserved(numbers, true), c.Principal, c.Revoked, true); err != nil {
		return failed(err)
	}
	if c.Revoked {
		b.revoke(o, p, c.Principal, pattern, numbers)
	} else if err := b.mayGrantDeleted(o, p, d, pattern); err != nil {
		return failed(err)
	} else if err := b.mayEdit(p, anyGrantRecord(c.Principal, pattern), writing); err != nil { // what is deleted has no name to match
		return failed(err)
	} else if err := b.putGrant(o, p, c.Principal, pattern, numbers, nil); err != nil {
		return failed(err)
	}
	b.grantNoOps(p, c.Principal, pattern, numbers) // so that a search for the record finds the entry
	return Result{}
}

// ChangeDeletedInRole adds deleted permissions and roles to a role or removes them, which takes effect if they are undeleted. It skips
// those that exist, or that the project no longer keeps. Only undo sends it.
type ChangeDeletedInRole struct {
	Scope
	Role   ID   `msgpack:"role"`
	Add    []ID `msgpack:"add,omitempty"`
	Remove []ID `msgpack:"remove,omitempty"`
}

func (c *ChangeDeletedInRole) apply(b *batch) Result {
	o, p, err := b.editableProject(c.Scope)
	if err := base.FirstOf(err, b.requireLevel(base.LevelOfExactRoles)); err != nil {
		return failed(err)
	}
	old, ok := p.RoleTable().ByID(c.Role)
	if !ok {
		return failed(base.RoleNotFound.With(c.Role))
	}
	if err := b.require("role.update", p.RoleURI(o.ID, old)); err != nil {
		return failed(err)
	}
	if err := b.mayEdit(p, roleRecord(old.Name), writing); err != nil {
		return failed(err)
	}
	var add, remove []number
	for i, id := range slices.Concat(c.Add, c.Remove) {
		switch d := p.DeletionOf(id, b.state.Epoch); {
		case d == nil:
		case i >= len(c.Add):
			remove = append(remove, d.Number)
		case !project.IsWithinScope(d.Scope(), p.ScopeOf(old.Name)):
			return failed(base.IncludeOutsideScope.With(id, d.Scope(), old.Name))
		case d.Reserved && p.ScopeOf(old.Name) != "": // or a tenant could block its undeletion
			return failed(base.ReservedInRole.With(old.Name, id))
		default: // the undeletion checks for cycles
			if err := b.mayGrantDeleted(o, p, d, p.ScopeOf(old.Name)); err != nil {
				return failed(err)
			}
			add = append(add, d.Number)
		}
	}
	role := p.WithDeleted(old, add, remove)
	if err := b.checkQuotas(o, Usage{Bytes: p.RoleGrowth(role)}); err != nil {
		return failed(err)
	}
	p.StoreRole(role)
	b.hideRoleChange(c.Scope, p, old, role)
	return Result{}
}

// mayGrantDeleted fails unless the caller could grant a deleted permission or role on a pattern if it came back.
func (b *batch) mayGrantDeleted(o *project.OrganisationDraft, p *project.Draft, d *project.Deletion, pattern string) *Error {
	if err := b.mayHandOut(p, []number{d.Number}); err != nil {
		return err
	}
	switch scope := d.Scope(); {
	case !d.Number.IsRole():
		return b.require("permission.get", ManagementURI(o.ID, "permission"))
	case scope == "":
		return b.require("role.get", ManagementURI(o.ID, "role", d.ID.String()))
	case !project.IsWithinScope(scope, pattern):
		return base.GrantOutsideScope.With(d.ID, scope, base.Excerpt(pattern))
	}
	return b.requireOn("role.get", o, p, d.Scope())
}
