package fsm

import (
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/packed"
	"github.com/remit-io/remit/fsm/internal/project"
	"github.com/remit-io/remit/index"
)

// IsOperator reports whether the key may run the cluster.
func (s *State) IsOperator(key ID) bool {
	_, ok := slices.BinarySearchFunc(s.operators, key, base.CompareIDs)
	return ok
}

// authorize decides whether the sender of a command may have it carried out now. The key must be
// valid, and must hold the rights that the call requires. Commands of the cluster itself need no
// rights.
func (b *batch) authorize(c *Command) *Error {
	e := &c.Envelope
	b.byCluster, b.sender, b.caller, b.person, b.time = e.Key == (ID{}) && e.Person == nil, e.Key, nil, nil, e.Time
	b.actsIn = e.ActsIn
	if e.Person != nil {
		if err := b.admitPerson(e.Person); err != nil {
			return err
		}
	}
	return b.authorizeBody(c)
}

// authorizeBody decides whether the caller may do now what a command says: one that came alone, or a part of a transaction.
func (b *batch) authorizeBody(c *Command) *Error {
	b.held = heldByCaller{}
	if b.byCluster {
		return b.validateExpiry(c)
	}
	if err := b.authorizeCaller(); err != nil {
		return err
	}
	if err := b.confineBackupKey(c.Body); err != nil {
		return err
	}
	if scope, ok := scopeOf(c.Body); ok && !project.ActsOn(b.caller, scope) {
		return base.KeyOfOtherProject.With()
	}
	for _, r := range c.Envelope.Requires {
		for _, suffix := range r.Suffixes {
			if err := b.require(r.Permission, r.Prefix+suffix); err != nil {
				return err
			}
		}
	}
	return b.validateExpiry(c)
}

// authorizeCaller fails if the sender cannot call: a part before may have ended its key, or stopped it.
func (b *batch) authorizeCaller() *Error {
	if b.person != nil {
		o, _ := b.organisationDraft(b.person.Organisation) // which no part deletes
		if o.EditBuiltIn().HasStop(b.person.Principal) {
			return base.PersonStopped.With()
		}
		return nil
	}
	key, ok := b.validKey(b.sender)
	if !ok {
		return base.KeyInvalid.With()
	}
	if b.isStoppedKey(key) {
		return base.KeyStopped.With()
	}
	b.caller, b.holders = key, append(b.holders[:0], KeyPrincipal(key.ID))
	if b.actsIn != nil {
		return b.admitGuest(key)
	}
	return nil
}

// require fails unless the caller holds a management permission on a URI of the caller's
// organisation.
func (b *batch) require(permission, uri string) *Error {
	if b.byCluster || b.callerHolds(uri)&project.Management.Named[permission] != 0 {
		return nil
	}
	return Denied(permission, uri)
}

// requireOperator fails unless the caller is an operator.
func (b *batch) requireOperator() *Error {
	if b.byCluster || b.state.IsOperator(b.caller.ID) {
		return nil
	}
	return base.OperatorRequired.With()
}

// heldOn returns the management permissions that the caller holds on a URI, with the changes of this batch.
func (b *batch) heldOn(uri string) (set project.PermissionSet) {
	for _, principal := range b.holders {
		set |= b.heldBy(b.caller.Organisation, principal, uri)
	}
	return set
}

// heldBy is the same for one principal.
func (b *batch) heldBy(organisation ID, principal, uri string) project.PermissionSet {
	if o, ok := b.drafts[organisation]; ok {
		if d, ok := o.ProjectDrafts[base.Must(o.Project(BuiltInProject)).ID]; ok {
			return project.Management.SetOf(d.Builder.Covering(principal, uri))
		}
	}
	o, ok := b.organisation(organisation)
	if !ok {
		return 0
	}
	return project.HeldBy(o, principal, uri)
}

// heldByCaller caches what the caller holds on URIs with one parent. A call may name 1,000
// permissions, and requires a right on each. After some single lookups, one walk through the
// caller's grants answers all others.
type heldByCaller struct {
	parent  string
	lookups int
	byName  map[string]project.PermissionSet // by last segment; "" is for the parent itself
}

// lookupsBeforeCaching is how many lookups cost about as much as that walk.
const lookupsBeforeCaching = 32

// callerHolds returns the management permissions that the caller holds on a URI.
func (b *batch) callerHolds(uri string) project.PermissionSet {
	slash := strings.LastIndexByte(uri, '/')
	if slash <= 0 {
		return b.heldOn(uri)
	}
	parent, name := uri[:slash], uri[slash+1:]
	if parent != b.held.parent {
		b.held = heldByCaller{parent: parent}
	}
	if b.held.lookups++; b.held.lookups < lookupsBeforeCaching {
		return b.heldOn(uri)
	}
	if canonical, err := index.ParseURI(uri); err != nil || canonical != uri {
		return b.heldOn(uri)
	}
	if b.held.byName == nil {
		b.held.byName = b.callerHoldsBelow(parent)
	}
	return b.held.byName[""] | b.held.byName[index.Wildcard] | b.held.byName[name]
}

// callerHoldsBelow returns what the caller holds on a URI ("") and on each segment below it.
func (b *batch) callerHoldsBelow(parent string) map[string]project.PermissionSet {
	held := map[string]project.PermissionSet{"": b.heldOn(parent)}
	o, err := b.organisationDraft(b.caller.Organisation)
	if err != nil {
		return held
	}
	depth := strings.Count(parent, "/") + 1
	for _, principal := range b.holders {
		for pattern, value := range o.EditBuiltIn().Builder.Held(principal) {
			slash := strings.LastIndexByte(pattern, '/')
			if strings.Count(pattern, "/") == depth && index.Covers(pattern[:slash], parent) {
				held[pattern[slash+1:]] |= project.Management.SetIn(packed.Set(value))
			}
		}
	}
	return held
}

// mayGrant decides about a grant in the built-in project. It must stay within the organisation, and
// nobody can grant what they do not hold there themselves.
func (b *batch) mayGrant(o *project.OrganisationDraft, principal, pattern string, numbers []number) *Error {
	if root := ManagementURI(o.ID); !index.Covers(root, pattern) {
		return base.OutsideOrganisation.With(BuiltInProject, root, base.Excerpt(pattern))
	}
	if key, _ := b.validKeyOf(o.ID, principal); key != nil && key.Backup { // it could not use the grant, but might count as the last owner
		return base.BackupKeyGranted.With(principal)
	}
	var granted project.PermissionSet
	for _, n := range numbers {
		granted |= project.Management.Granted[n]
	}
	if err := base.FirstOf(b.requireAll(pattern, granted), b.mayGiveUntil(pattern, granted)); err != nil {
		return err
	}
	if slices.ContainsFunc(o.DeletedProjectURIs(), func(uri string) bool { return index.Covers(uri, pattern) }) {
		return base.ResourceBeingDeleted.With(base.Excerpt(pattern))
	}
	d := o.EditBuiltIn()
	if _, ok := d.Builder.Get(principal, pattern); ok {
		return nil
	}
	held := 0
	for range d.Builder.Held(principal) {
		if held++; held == MaxBuiltInGrants {
			return base.TooManyGrants.With(base.Excerpt(principal), held, BuiltInProject)
		}
	}
	return nil
}

// requireAll fails unless the caller holds the whole set on a URI.
func (b *batch) requireAll(uri string, set project.PermissionSet) *Error {
	if b.byCluster {
		return nil
	}
	if missing := set & project.Management.KnownAt(b.state.Level) &^ b.heldOn(uri); missing != 0 {
		return missing.Denied(uri)
	}
	return nil
}

// requireNamed fails unless the caller holds a management permission on each of these permissions of
// the project. Their current names count: they may have been renamed since the call was checked.
func (b *batch) requireNamed(management string, scope Scope, p *project.Draft, ids []ID) *Error {
	if b.byCluster {
		return nil
	}
	for _, id := range ids {
		if permission, ok := p.PermissionTable().ByID(id); ok {
			if err := b.require(management, ManagementURI(scope.Organisation, "permission", permission.Name)); err != nil {
				return err
			}
		}
	}
	return nil
}

// validKeyOf returns the key behind a principal, or nil if the principal is not a key. It fails for
// a principal that looks like a key and is no valid key of the organisation.
func (b *batch) validKeyOf(organisation ID, principal string) (*Key, *Error) {
	if !strings.HasPrefix(principal, project.KeyPrincipalPrefix) {
		return nil, nil
	}
	if id, ok := project.KeyOfPrincipal(principal); ok {
		if key, ok := b.validKey(id); ok && key.Organisation == organisation {
			return key, nil
		}
	}
	return nil, base.PrincipalNoKey.With(base.Excerpt(principal), project.KeyPrincipalPrefix)
}

// mayRemoveOwner decides who may take away a key's ownership: another owner, or, if the key is an
// operator, an operator. So editors cannot remove owners, and owners cannot remove operators.
func (b *batch) mayRemoveOwner(o *project.OrganisationDraft, key *Key) *Error {
	if b.state.IsOperator(key.ID) {
		return b.requireOperator()
	}
	return b.requireAll(ManagementURI(o.ID), project.Ownership)
}
