package fsm

import (
	"slices"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/project"
)

// From level 34, a restore keeps what the cluster knows of its keys. Keys are matched by their secrets, which is what their holders have.

// keepKeyRestrictions invalidates the restored keys that were invalid before the restore, and keeps their earlier expiries.
func (b *batch) keepKeyRestrictions(before *State) {
	invalidated := map[[32]byte]bool{}
	for k := range before.keys.ids.From("") {
		if k.Invalidated {
			invalidated[k.Hash] = true
		}
	}
	for _, key := range slices.Collect(b.state.keys.hashes.From("")) {
		current, isValid := before.keys.hashes.Get(string(key.Hash[:]))
		isInvalidated := !isValid && invalidated[key.Hash]
		expiresEarlier := isValid && project.IsLater(key.Until, current.Until)
		lostItsStop := before.IsStoppedKey(key.Hash) && !b.isStoppedKey(key)
		if !isInvalidated && !expiresEarlier && !lostItsStop {
			continue
		}
		scope := Scope{Organisation: key.Organisation, Project: key.ProjectID}
		o, p, err := b.project(scope)
		if err != nil || !b.replaceLastKey(before, o, key) {
			continue
		}
		if isInvalidated {
			b.invalidate(o, p, key)
		}
		if expiresEarlier {
			b.expireKey(o, p, key, current.Until)
		}
		if lostItsStop {
			b.keepStop(scope, KeyPrincipal(key.ID))
		}
	}
}

// replaceLastKey keeps the current cluster keys or owners, if a restored key is the last one. It reports whether that key can go.
func (b *batch) replaceLastKey(before *State, o *project.OrganisationDraft, key *Key) bool {
	if b.requireOtherKey(o, key) == nil {
		return true
	}
	if b.state.IsOperator(key.ID) && b.lastingOperators() == 1 {
		for _, id := range before.operators {
			if operator, exists := before.keys.ids.Get(base.MapKey(id)); exists {
				b.keepKey(before, operator)
			}
		}
	}
	if was, exists := before.Organisation(o.ID); exists && b.requireOtherOwner(o, key) != nil {
		for owner := range base.Where(base.Must(was.Project(BuiltInProject)).Keys(""), was.IsOwner) {
			b.keepKey(before, owner)
		}
	}
	return b.requireOtherKey(o, key) == nil
}

// keepKey makes a key of the built-in project a cluster key and an owner, as far as it was before the restore. It adds one that the
// backup lacks, whatever the quotas are.
func (b *batch) keepKey(before *State, current *Key) {
	valid, was, works := before.Key(current.Hash)
	if !works || valid.ID != current.ID {
		return
	}
	o, p, err := b.project(Scope{Organisation: current.Organisation, Project: current.ProjectID})
	if err != nil {
		return
	}
	if _, exists := b.state.keys.ids.Get(base.MapKey(current.ID)); !exists {
		b.copyKey(o, p, current)
	}
	if _, isValid := b.validKey(current.ID); !isValid {
		return
	}
	if before.IsOperator(current.ID) && !b.state.IsOperator(current.ID) {
		b.addOperator(current.ID)
	}
	if was.IsOwner(current) && !b.ownsOrganisation(o, current) {
		principal, root, owner := KeyPrincipal(current.ID), ManagementURI(o.ID), project.NumberOf(project.Management.Owner)
		b.until = project.ViewOf(base.Must(was.Project(BuiltInProject))).Expiries().Of(project.GrantExpiry(principal, root, owner))
		b.grantBuiltIn(o, principal, root, []number{owner})
		b.until = 0
	}
}

func (b *batch) copyKey(o *project.OrganisationDraft, p *project.Draft, key *Key) {
	_, isTaken := b.state.keys.hashes.Get(string(key.Hash[:]))
	oldest, err := p.KeyToForget(b.state.Level)
	if isTaken || err != nil {
		return
	}
	if oldest != nil {
		b.keyring().remove(oldest)
	}
	b.keyring().add(key)
	p.PutKey(key, oldest)
	p.SetExpiry(project.KeyExpiry(key), key.Until)
}

// vouchesFor reports whether a key of a restored state worked before the restore, with all the admin permissions that it has now.
func (s *State) vouchesFor(restored *State, key *Key) bool {
	current, was, works := s.Key(key.Hash)
	o, exists := restored.Organisation(key.Organisation)
	if !works || !exists || current.Unverified || was.ID != o.ID || restored.IsOperator(key.ID) && !s.IsOperator(current.ID) {
		return false
	}
	principal := KeyPrincipal(key.ID)
	for g := range base.Must(o.Project(BuiltInProject)).Grants(principal, "") {
		if project.HeldBy(o, principal, g.URI)&^project.HeldBy(was, KeyPrincipal(current.ID), g.URI) != 0 {
			return false
		}
	}
	return true
}
