package fsm

import (
	"slices"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/project"
)

// This file has who may do what while a restore is repaired.

// A guestOwner is a cluster key that acts in an organisation during a hold, with the admin permissions of one of its owners.
type guestOwner struct {
	home  *Organisation
	key   *Key
	owner string // the principal of that owner's key
}

// ActingIn returns a cluster key as an owner of any organisation, so that one run can repair them all. That gives it nothing new, since it
// can replace all data, but it is limited to a hold so that organisations are otherwise isolated.
func (a Caller) ActingIn(organisation ID) (Caller, *Error) {
	if err := a.state.mayActAsOwner(a.key); err != nil {
		return Caller{}, err
	}
	o, exists := a.state.Organisation(organisation)
	if !exists {
		return Caller{}, base.OrganisationNotFound.With(organisation)
	}
	key, owner, err := newBatch(a.state).guestKey(a.key, organisation)
	if err != nil {
		return Caller{}, err
	}
	return Caller{Organisation: o, state: a.state, key: key, guest: &guestOwner{home: a.Organisation, key: a.key, owner: owner}}, nil
}

// IsGuest reports whether the caller came from ActingIn.
func (a Caller) IsGuest() bool { return a.guest != nil }

func (s *State) mayActAsOwner(key *Key) *Error {
	if !s.IsOperator(key.ID) {
		return base.OperatorRequired.With()
	}
	if err := s.requireLevel(base.LevelOfRepairs); err != nil {
		return err
	}
	if !s.IsHeld() {
		return base.HoldRequired.With()
	}
	return nil
}

// guestKey returns the key that stands for a cluster key in an organisation, and the principal of a permanent owner there.
func (b *batch) guestKey(operator *Key, organisation ID) (_ *Key, owner string, _ *Error) {
	o, err := b.organisationDraft(organisation)
	if err != nil {
		return nil, "", err
	}
	builtIn := o.EditBuiltIn()
	guest := *operator
	guest.Organisation, guest.ProjectID = organisation, builtIn.ID
	for k := range builtIn.Keys("") {
		if principal := KeyPrincipal(k.ID); b.ownsForGood(o, principal) {
			return &guest, principal, nil
		}
	}
	return nil, "", project.Ownership.Denied(ManagementURI(organisation))
}

// admitGuest makes the sender of the current command an owner of the organisation that its envelope names.
func (b *batch) admitGuest(sender *Key) *Error {
	if err := b.state.mayActAsOwner(sender); err != nil {
		return err
	}
	key, owner, err := b.guestKey(sender, *b.actsIn)
	if err != nil {
		return err
	}
	b.caller, b.holders = key, append(b.holders[:0], owner)
	return nil
}

// senderOrganisation returns the caller's own organisation, even if it acts in another.
func (b *batch) senderOrganisation() ID {
	if b.actsIn == nil {
		return b.caller.Organisation
	}
	if key, exists := b.state.keys.ids.Get(base.MapKey(b.sender)); exists {
		return key.Organisation
	}
	return b.caller.Organisation
}

// IsUnverified reports whether the caller may have lost its access in changes that a restore has lost, and that have not been repeated.
func (a Caller) IsUnverified() bool {
	if a.person != nil {
		return a.state.NeedsRepair(a.Organisation.ID)
	}
	return a.key.Unverified
}

// OnlyRestricts reports whether the dry run of a caller's command has done nothing but take access away. It is not a part of apply, so it
// can become more precise without a new level.
func (t *Trial) OnlyRestricts(caller Caller, body Body) bool {
	switch body.(type) {
	case *HoldCluster, *Checkpoint, *DeleteProject, *DeleteOrganisation, *DeleteProvider, *DeletePushed:
		return true
	case *ConfirmRepair: // the operator may have no other key, and remit recover revocations fails if this one was invalidated
		return caller.IsOperator()
	case *Push:
		return !slices.ContainsFunc(t.changes, func(c Change) bool { return c.Action != Stopped && c.Action != Revoked })
	}
	if !showsAllInChanges(body) {
		return false
	}
	after, exists := t.Next().Organisation(caller.Organisation.ID)
	return exists && !DirectionOf(caller.Organisation, after, t.changes, nil).MayAdd
}

// showsAllInChanges reports whether a command can take access away, and whether its changes would show any access that it gives.
func showsAllInChanges(body Body) bool {
	switch c := body.(type) {
	case *Transaction:
		return !slices.ContainsFunc(c.Parts, func(part *Command) bool { return !showsAllInChanges(part.Body) })
	case *Revoke, *RevokeAll, *ChangeGrants, *RemoveMembers, *UnlinkResource, *DeleteLink, *RemovePrincipal, *RemovePrincipalFrom, *RemoveResource,
		*DeletePermission, *DeleteRole, *DeleteGroup, *InvalidateKey, *Stop, *StopOnResource, *CloseResource,
		*PutRole, *UpdateRole, *PutScopedRole, *SetConditions, *UpdateRules, *Require, *SetCursor:
		return true
	}
	return false
}
