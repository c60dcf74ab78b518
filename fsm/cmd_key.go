package fsm

import (
	"slices"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/packed"
	"github.com/remit-io/remit/fsm/internal/project"
)

// A keyring holds all API keys. Those of deleted projects stay until they are swept.
type keyring struct {
	ids    base.OrderedMap[*Key]
	hashes base.OrderedMap[*Key] // by SHA-256 of the secret; only valid keys
}

func (r keyring) copy() keyring { return keyring{r.ids.Copy(), r.hashes.Copy()} }

func (r keyring) add(k *Key) {
	r.ids.Set(base.MapKey(k.ID), k)
	if !k.Invalidated {
		r.hashes.Set(string(k.Hash[:]), k)
	}
}

func (r keyring) remove(k *Key) {
	r.ids.Delete(base.MapKey(k.ID))
	if valid, ok := r.hashes.Get(string(k.Hash[:])); ok && valid.ID == k.ID { // an invalid key may have had the same secret
		r.hashes.Delete(string(k.Hash[:]))
	}
}

// Key returns the valid key whose secret has this SHA-256, and its organisation.
func (s *State) Key(hash [32]byte) (*Key, *Organisation, bool) {
	k, ok := s.keys.hashes.Get(string(hash[:]))
	if !ok {
		return nil, nil, false
	}
	o, ok := s.Organisation(k.Organisation)
	return k, o, ok && project.HasProjectOf(o, k) && !project.ViewOf(base.Must(o.Project(k.Project))).IsStoppedKey(k)
}

// KeyOf returns the key of an organisation that a principal names, even if it is stopped or invalidated.
func (s *State) KeyOf(o *Organisation, principal string) (*Key, bool) {
	id, ok := project.KeyOfPrincipal(principal)
	if !ok {
		return nil, false
	}
	k, ok := s.keys.ids.Get(base.MapKey(id))
	return k, ok && k.Organisation == o.ID && project.HasProjectOf(o, k)
}

// IsStoppedKey reports whether the key whose secret has this SHA-256 only cannot call since it is stopped, or who it is bound to.
func (s *State) IsStoppedKey(hash [32]byte) bool {
	k, ok := s.keys.hashes.Get(string(hash[:]))
	if !ok {
		return false
	}
	o, ok := s.Organisation(k.Organisation)
	return ok && project.HasProjectOf(o, k) && project.ViewOf(base.Must(o.Project(k.Project))).IsStoppedKey(k)
}

// validKey returns a key if it is valid, with the changes of this batch.
func (b *batch) validKey(id ID) (*Key, bool) {
	k, ok := b.state.keys.ids.Get(base.MapKey(id))
	return k, ok && !k.Invalidated && b.hasProject(k)
}

// hasProject reports whether the key's organisation and project still exist.
func (b *batch) hasProject(k *Key) bool {
	o, ok := b.organisation(k.Organisation)
	return ok && project.HasProjectOf(o, k)
}

// keyring returns the batch's own copy of the keys.
func (b *batch) keyring() keyring {
	if !b.ownsKeys {
		b.state.keys, b.ownsKeys = b.state.keys.copy(), true
	}
	return b.state.keys
}

// addKey adds a key to a project of the organisation. It fails if the quotas have no room for the
// key and for what it is granted.
func (b *batch) addKey(o *project.OrganisationDraft, p *project.Draft, k *Key, granted Usage) *Error {
	if err := ValidateKeyName(k.Name, b.state.Level); err != nil {
		return err
	}
	if k.ID == (ID{}) {
		return base.KeyIDNotNamed.With() // the zero ID stands for the cluster itself
	}
	if _, ok := b.state.keys.ids.Get(base.MapKey(k.ID)); ok {
		return base.KeyIDTaken.With(k.ID)
	}
	if _, ok := b.state.keys.hashes.Get(string(k.Hash[:])); ok {
		return base.SecretTaken.With()
	}
	oldest, err := p.KeyToForget(b.state.Level)
	if err != nil {
		return err
	}
	if err := b.checkQuotas(o, project.AddUsage(granted, Usage{Keys: 1, Bytes: project.BytesOf(k) - project.BytesOf(oldest)})); err != nil {
		return err
	}
	if oldest != nil {
		b.keyring().remove(oldest)
		b.changed(Change{Action: Deleted, Type: TypeKey, Scope: scopeIn(o, p), ID: oldest.ID, Content: project.ContentOf(oldest)})
	}
	k.Organisation, k.Project, k.ProjectID, k.Created = o.ID, p.Name, p.ID, b.time
	b.keyring().add(k)
	p.PutKey(k, oldest)
	b.changed(Change{Action: Created, Type: TypeKey, Scope: scopeIn(o, p), ID: k.ID, Content: project.ContentOf(k)})
	return nil
}

// addExpiringKey is addKey for a key that may have an expiry.
func (b *batch) addExpiringKey(o *project.OrganisationDraft, p *project.Draft, k *Key, granted Usage) *Error {
	if k.Until != 0 {
		granted.Bytes += p.Expiries().Growth(project.KeyExpiry(k).Bytes())
	}
	if err := b.addKey(o, p, k, granted); err != nil {
		return err
	}
	p.SetExpiry(project.KeyExpiry(k), k.Until)
	return nil
}

// mayCreateKeyUntil fails if a new key would outlive the caller's.
func (b *batch) mayCreateKeyUntil() *Error {
	if !b.byCluster && project.IsLater(b.until, b.caller.Until) {
		return base.GivenTooLong.With(base.UTC(b.caller.Until))
	}
	return nil
}

func (c *CreateKey) apply(b *batch) Result {
	o, p, err := b.project(c.Scope)
	if err != nil {
		return failed(err)
	}
	var granted []number
	var growth Usage
	if c.Role != (ID{}) {
		granted, err = project.NumbersOf(project.Management.Roles, base.RoleNotFound, []ID{c.Role})
		if err := base.FirstOf(err, b.requireKnown(nil, []ID{c.Role})); err != nil {
			return failed(err)
		}
		if err := b.mayGrant(o, KeyPrincipal(c.ID), ManagementURI(o.ID), granted); err != nil {
			return failed(err)
		}
		_, _, growth = o.EditBuiltIn().Union(KeyPrincipal(c.ID), ManagementURI(o.ID), granted)
	}
	if c.Operator {
		if err := b.requireOperator(); err != nil {
			return failed(err)
		}
		if !p.IsBuiltIn() {
			return failed(base.OperatorKeyProject.With(BuiltInProject, p.Name))
		}
	}
	if err := b.mayCreateKeyUntil(); err != nil {
		return failed(err)
	}
	if c.Actor != "" {
		if err := base.FirstOf(b.requireLevel(base.LevelOfActors), ValidatePrincipal(c.Actor, b.state.Level)); err != nil {
			return failed(err)
		}
		if p.IsBuiltIn() || IsGroup(c.Actor) {
			return failed(base.ActorNotBound.With(base.Excerpt(c.Actor), BuiltInProject))
		}
	}
	if c.Confinable {
		if err := b.requireLevel(base.LevelOfConfinement); err != nil {
			return failed(err)
		}
	}
	key := &Key{ID: c.ID, Name: c.Name, Hash: c.Hash, Until: b.until, Actor: c.Actor, Confinement: b.confinementOfNewKey(o, p, c.Confinable)}
	if !b.byCluster && b.caller.Actor != "" { // who acts with a key cannot make one without itself
		key.Actor = b.caller.Actor
	}
	if err := b.addExpiringKey(o, p, key, growth); err != nil {
		return failed(err)
	}
	b.until = 0 // its grants expire with the key
	b.changes[len(b.changes)-1].Escalation = c.Operator
	if granted != nil {
		b.grantBuiltIn(o, KeyPrincipal(key.ID), ManagementURI(o.ID), granted)
	}
	if c.Operator {
		b.addOperator(key.ID)
	}
	return Result{Key: key}
}

func (b *batch) addOperator(key ID) {
	b.state.operators = append(slices.Clone(b.state.operators), key)
	slices.SortFunc(b.state.operators, base.CompareIDs)
}

// grantBuiltIn grants permissions and roles of the built-in project.
func (b *batch) grantBuiltIn(o *project.OrganisationDraft, principal, pattern string, numbers []number) {
	d := o.EditBuiltIn()
	all, added, _ := d.Union(principal, pattern, numbers)
	b.give(o, d, principal, pattern, all, added, numbers)
}

func (c *InvalidateKey) apply(b *batch) Result {
	o, p, err := b.project(c.Scope)
	if err != nil {
		return failed(err)
	}
	key, ok := b.state.keys.ids.Get(base.MapKey(c.ID))
	if !ok || key.ProjectID != p.ID || key.Organisation != o.ID {
		return failed(base.KeyNotFound.With(c.ID, p.Name))
	}
	if key.Invalidated || b.until != 0 && !project.IsLater(key.Until, b.until) {
		b.requested(p, Change{Type: TypeKey, ID: key.ID, Content: Content{Name: key.Name}})
		return Result{Key: key}
	}
	if err = b.mayDisableKey(o, key); err == nil && !b.isStoppedKey(key) { // a stopped key is not the one that has to stay
		err = b.requireOtherKey(o, key)
	}
	if err != nil {
		return failed(err)
	}
	if b.until == 0 {
		return Result{Key: b.invalidate(o, p, key)}
	}
	expiring := b.expireKey(o, p, key, b.until)
	b.changed(Change{Action: Updated, Type: TypeKey, Scope: c.Scope, ID: key.ID, Content: project.ContentOf(expiring), Before: project.ContentOf(key)})
	return Result{Key: expiring}
}

// expireKey sets the expiry of a key.
func (b *batch) expireKey(o *project.OrganisationDraft, p *project.Draft, key *Key, until int64) *Key {
	expiring := *key
	expiring.Until = until
	b.replaceKey(o, p, key, &expiring)
	p.SetExpiry(project.KeyExpiry(key), until)
	return &expiring
}

// mayDisableKey fails unless the caller may invalidate, stop or start a key that is an operator, a backup key or an owner.
func (b *batch) mayDisableKey(o *project.OrganisationDraft, key *Key) *Error {
	if key.Backup {
		return b.requireOperator()
	}
	if b.state.IsOperator(key.ID) || b.ownsOrganisation(o, key) {
		return b.mayRemoveOwner(o, key)
	}
	return nil
}

// invalidate invalidates a key, and revokes its admin permissions.
func (b *batch) invalidate(o *project.OrganisationDraft, p *project.Draft, key *Key) *Key {
	b.state.operators = slices.DeleteFunc(slices.Clone(b.state.operators), func(id ID) bool { return id == key.ID })
	invalid := *key
	invalid.Invalidated = true
	invalid.Unverified = false
	b.replaceKey(o, p, key, &invalid)
	p.SetExpiry(project.KeyExpiry(key), 0)
	b.removeGrantsOf(o, KeyPrincipal(key.ID))
	b.changed(Change{Action: Invalidated, Type: TypeKey, Scope: scopeIn(o, p), ID: key.ID, Content: project.ContentOf(key)})
	return &invalid
}

// replaceKey replaces what is known of a key.
func (b *batch) replaceKey(o *project.OrganisationDraft, p *project.Draft, key, next *Key) {
	b.countingOwner(o, o.EditBuiltIn(), KeyPrincipal(key.ID), ManagementURI(o.ID), func() {
		b.keyring().remove(key)
		b.keyring().add(next)
		p.PutKey(next, nil)
	})
}

// lastingOperators counts the cluster keys that do not expire.
func (b *batch) lastingOperators() (n int) {
	for _, id := range b.state.operators {
		if key, ok := b.validKey(id); ok && key.Until == 0 && !b.isStoppedKey(key) {
			n++
		}
	}
	return n
}

// countingOwner makes a change to what a principal has, and keeps the number of owners.
func (b *batch) countingOwner(o *project.OrganisationDraft, d *project.Draft, principal, pattern string, change func()) {
	if !d.IsBuiltIn() || pattern != ManagementURI(o.ID) {
		change()
		return
	}
	before := b.ownsForGood(o, principal)
	change()
	switch after := b.ownsForGood(o, principal); {
	case after && !before:
		o.CountOwners(1)
	case before && !after:
		o.CountOwners(-1)
	}
}

// ownsForGood reports whether a principal counts as one of the organisation's owners. It does not if that expires: somebody
// has to be left then.
func (b *batch) ownsForGood(o *project.OrganisationDraft, principal string) bool {
	key, err := b.validKeyOf(o.ID, principal)
	if err != nil || key == nil || key.Until != 0 || !b.ownsOrganisation(o, key) || b.isStoppedKey(key) {
		return false
	}
	d := o.EditBuiltIn()
	return d.Expiries().Of(project.GrantExpiry(principal, ManagementURI(o.ID), project.NumberOf(project.Management.Owner))) == 0
}

// ownsOrganisation reports whether a key is a valid key of the built-in project, and has the owner role on the whole organisation.
func (b *batch) ownsOrganisation(o *project.OrganisationDraft, key *Key) bool {
	if valid, ok := b.validKey(key.ID); !ok || valid.Organisation != o.ID || valid.Project != BuiltInProject {
		return false
	}
	value, _ := o.EditBuiltIn().Builder.Get(KeyPrincipal(key.ID), ManagementURI(o.ID))
	return slices.Contains(packed.Set(value).Numbers(), project.NumberOf(project.Management.Owner))
}

// NewOperator returns the command that creates a new cluster key. The key also owns the
// organisation of the oldest operator. It returns false if the cluster has no operator.
func (s *State) NewOperator(id ID, name string, hash [32]byte) (*CreateKey, bool) {
	var oldest *Key
	for _, id := range s.operators {
		k, ok := s.keys.ids.Get(base.MapKey(id))
		if !ok || oldest != nil && oldest.Created <= k.Created {
			continue
		}
		if _, _, valid := s.Key(k.Hash); valid {
			oldest = k
		}
	}
	if oldest == nil {
		return nil, false
	}
	return &CreateKey{
		Scope: Scope{Organisation: oldest.Organisation, Project: oldest.ProjectID},
		ID:    id, Name: name, Hash: hash, Role: project.Management.Owner.ID, Operator: true,
	}, true
}

// operatorBytes is more than a key and its grant take in memory.
const operatorBytes = 16 << 10

// RoomForOperator returns the command that raises the quotas if they have no room for NewOperator's
// key. It returns false if they have.
func (s *State) RoomForOperator(create *CreateKey) (*SetQuotas, bool) {
	o, ok := s.Organisation(create.Scope.Organisation)
	if !ok || s.Level < base.LevelOfQuotas {
		return nil, false
	}
	raised, now, used := o.OwnQuotas(), o.Quotas(), o.Usage()
	for _, f := range []struct {
		quota       *int64
		now, needed int64
	}{
		{&raised.Keys, now.Keys, used.Keys + 1}, {&raised.Grants, now.Grants, used.Grants + 1}, {&raised.Bytes, now.Bytes, used.Bytes + operatorBytes},
	} {
		if f.now < f.needed {
			*f.quota = f.needed
		}
	}
	return &SetQuotas{Organisation: o.ID, Quotas: raised}, raised != o.OwnQuotas()
}
