package fsm

import (
	"bytes"
	"slices"

	"github.com/remit-io/remit/fsm/internal/packed"
)

// A Key is an API key. Whoever shows its secret acts as the principal "key:{id}". A key works in
// its project, or, if that is the built-in one, in all projects of the organisation. Only the
// SHA-256 of the secret is stored.
type Key struct {
	ID           ID
	Name         string
	Hash         [32]byte
	Organisation ID
	Project      string // its name
	ProjectID    ID     // tells the project from a later one with the same name
	Created      int64  // Unix milliseconds
	Invalidated  bool
	RateLimits   RateLimits
	Until        int64  // when it expires, in Unix milliseconds; 0 if it does not
	Actor        string // who acts with it: all requests are also about this principal
}

func (k *Key) content() Content {
	return Content{Name: k.Name, RateLimits: k.RateLimits, Until: k.Until, Actor: k.Actor}
}

// actsOn reports whether the key works in this project.
func (k *Key) actsOn(s Scope) bool {
	return k.Organisation == s.Organisation && (k.Project == BuiltInProject || k.ProjectID == s.Project)
}

// place returns the key's place in Project.Keys.
func (k *Key) place() string { return KeyPlace(k.Name, k.ID) }

// KeyPlace returns a text by which Project.Keys is sorted: by name, then by id.
func KeyPlace(name string, id ID) string { return name + "\x00" + id.mapKey() }

// A keyring holds all API keys. Those of deleted projects stay until they are swept.
type keyring struct {
	ids    orderedMap[*Key]
	hashes orderedMap[*Key] // by SHA-256 of the secret; only valid keys
}

func (r keyring) copy() keyring { return keyring{r.ids.copy(), r.hashes.copy()} }

func (r keyring) add(k *Key) {
	r.ids.tree.Set(k.ID.mapKey(), k)
	if !k.Invalidated {
		r.hashes.tree.Set(string(k.Hash[:]), k)
	}
}

func (r keyring) remove(k *Key) {
	r.ids.tree.Delete(k.ID.mapKey())
	if valid, ok := r.hashes.get(string(k.Hash[:])); ok && valid.ID == k.ID { // an invalid key may have had the same secret
		r.hashes.tree.Delete(string(k.Hash[:]))
	}
}

// Key returns the valid key whose secret has this SHA-256, and its organisation.
func (s *State) Key(hash [32]byte) (*Key, *Organisation, bool) {
	k, ok := s.keys.hashes.get(string(hash[:]))
	if !ok {
		return nil, nil, false
	}
	o, ok := s.Organisation(k.Organisation)
	return k, o, ok && o.hasProjectOf(k) && !must(o.Project(k.Project)).isStoppedKey(k)
}

// IsStoppedKey reports whether the key whose secret has this SHA-256 only cannot call since it is stopped, or who it is bound to.
func (s *State) IsStoppedKey(hash [32]byte) bool {
	k, ok := s.keys.hashes.get(string(hash[:]))
	if !ok {
		return false
	}
	o, ok := s.Organisation(k.Organisation)
	return ok && o.hasProjectOf(k) && must(o.Project(k.Project)).isStoppedKey(k)
}

// hasProjectOf reports whether the key's project still exists.
func (o *Organisation) hasProjectOf(k *Key) bool {
	p, ok := o.Project(k.Project)
	return ok && p.ID == k.ProjectID
}

// A keyList holds the keys of one project, sorted by KeyPlace, and counts them.
type keyList struct {
	orderedMap[*Key]
	valid, bytes int64
}

func (l keyList) copy() keyList { return keyList{l.orderedMap.copy(), l.valid, l.bytes} }

// put adds a key, or replaces the one at its place.
func (l *keyList) put(k *Key) {
	l.remove(k)
	l.tree.Set(k.place(), k)
	l.bytes += k.bytes()
	if !k.Invalidated {
		l.valid++
	}
}

func (l *keyList) remove(k *Key) {
	old, ok := l.tree.Delete(k.place())
	if !ok {
		return
	}
	l.bytes -= old.bytes()
	if !old.Invalidated {
		l.valid--
	}
}

func (id ID) compare(other ID) int { return bytes.Compare(id[:], other[:]) }

// validKey returns a key if it is valid, with the changes of this batch.
func (b *batch) validKey(id ID) (*Key, bool) {
	k, ok := b.state.keys.ids.get(id.mapKey())
	return k, ok && !k.Invalidated && b.hasProject(k)
}

// hasProject reports whether the key's organisation and project still exist.
func (b *batch) hasProject(k *Key) bool {
	o, ok := b.organisation(k.Organisation)
	return ok && o.hasProjectOf(k)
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
func (b *batch) addKey(o *organisationDraft, p *projectDraft, k *Key, granted Usage) *Error {
	if err := ValidateKeyName(k.Name, b.state.Level); err != nil {
		return err
	}
	if k.ID == (ID{}) {
		return keyIDNotNamed.with() // the zero ID stands for the cluster itself
	}
	if _, ok := b.state.keys.ids.get(k.ID.mapKey()); ok {
		return keyIDTaken.with(k.ID)
	}
	if _, ok := b.state.keys.hashes.get(string(k.Hash[:])); ok {
		return secretTaken.with()
	}
	oldest, err := p.keyToForget()
	if err != nil {
		return err
	}
	if err := b.checkQuotas(o, granted.plus(Usage{Keys: 1, Bytes: k.bytes() - oldest.bytes()})); err != nil {
		return err
	}
	if oldest != nil {
		b.keyring().remove(oldest)
		b.changed(Change{Action: Deleted, Type: TypeKey, Scope: Scope{o.ID, p.ID}, ID: oldest.ID, Content: oldest.content()})
	}
	k.Organisation, k.Project, k.ProjectID, k.Created = o.ID, p.Name, p.ID, b.time
	b.keyring().add(k)
	p.putKey(k, oldest)
	b.changed(Change{Action: Created, Type: TypeKey, Scope: Scope{o.ID, p.ID}, ID: k.ID, Content: k.content()})
	return nil
}

// keyToForget returns the oldest invalid key if the project is full, and nil if it has room for
// another key.
func (p *Project) keyToForget() (oldest *Key, err *Error) {
	if p.keys.len() < MaxProjectKeys {
		return nil, nil
	}
	for k := range p.keys.from("") {
		if k.Invalidated && (oldest == nil || k.Created < oldest.Created) {
			oldest = k
		}
	}
	if oldest == nil {
		return nil, tooManyKeys.with(p.Name, MaxProjectKeys)
	}
	return oldest, nil
}

func (c *CreateKey) apply(b *batch) Result {
	o, p, err := b.project(c.Scope)
	if err != nil {
		return failed(err)
	}
	var granted []number
	var growth Usage
	if c.Role != (ID{}) {
		granted, err = numbersOf(management.roles, roleNotFound, []ID{c.Role})
		if err := firstOf(err, b.requireKnown(nil, []ID{c.Role})); err != nil {
			return failed(err)
		}
		if err := b.mayGrant(o, KeyPrincipal(c.ID), ManagementURI(o.ID), granted); err != nil {
			return failed(err)
		}
		_, _, growth = o.editBuiltIn().union(KeyPrincipal(c.ID), ManagementURI(o.ID), granted)
	}
	if c.Operator {
		if err := b.requireOperator(); err != nil {
			return failed(err)
		}
		if !p.IsBuiltIn() {
			return failed(operatorKeyProject.with(BuiltInProject, p.Name))
		}
	}
	if expiry := b.callerExpiry(); expiry != 0 && (b.until == 0 || b.until > expiry) {
		return failed(givenTooLong.with(utc(expiry)))
	}
	if c.Actor != "" {
		if err := firstOf(b.requireLevel(levelOfActors), ValidatePrincipal(c.Actor, b.state.Level)); err != nil {
			return failed(err)
		}
		if p.IsBuiltIn() || IsGroup(c.Actor) {
			return failed(actorNotBound.with(excerpt(c.Actor), BuiltInProject))
		}
	}
	key := &Key{ID: c.ID, Name: c.Name, Hash: c.Hash, Until: b.until, Actor: c.Actor}
	if !b.byCluster && b.caller.Actor != "" { // who acts with a key cannot make one without itself
		key.Actor = b.caller.Actor
	}
	if b.until != 0 {
		growth.Bytes += p.expiries.growth(keyExpiry(key).bytes())
	}
	if err := b.addKey(o, p, key, growth); err != nil {
		return failed(err)
	}
	p.setExpiry(keyExpiry(key), key.Until)
	b.until = 0 // its grants expire with the key
	b.changes[len(b.changes)-1].Escalation = c.Operator
	if granted != nil {
		b.grantBuiltIn(o, KeyPrincipal(key.ID), ManagementURI(o.ID), granted)
	}
	if c.Operator {
		b.state.operators = append(slices.Clone(b.state.operators), key.ID)
		slices.SortFunc(b.state.operators, ID.compare)
	}
	return Result{Key: key}
}

// grantBuiltIn grants permissions and roles of the built-in project.
func (b *batch) grantBuiltIn(o *organisationDraft, principal, pattern string, numbers []number) {
	d := o.editBuiltIn()
	all, added, _ := d.union(principal, pattern, numbers)
	b.give(o, d, principal, pattern, all, added, numbers)
}

// callerExpiry returns when the caller's key expires, or 0 if it does not.
func (b *batch) callerExpiry() int64 {
	if b.byCluster {
		return 0
	}
	return b.caller.Until
}

func (c *InvalidateKey) apply(b *batch) Result {
	o, p, err := b.project(c.Scope)
	if err != nil {
		return failed(err)
	}
	key, ok := b.state.keys.ids.get(c.ID.mapKey())
	if !ok || key.ProjectID != p.ID || key.Organisation != o.ID {
		return failed(keyNotFound.with(c.ID, p.Name))
	}
	if key.Invalidated || b.until != 0 && !isLater(key.Until, b.until) {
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
	expiring := *key
	expiring.Until = b.until
	b.replaceKey(o, p, key, &expiring)
	p.setExpiry(keyExpiry(key), expiring.Until)
	b.changed(Change{Action: Updated, Type: TypeKey, Scope: c.Scope, ID: key.ID, Content: expiring.content(), Before: key.content()})
	return Result{Key: &expiring}
}

// mayDisableKey fails unless the caller may invalidate, stop or start a key that is an operator or an owner.
func (b *batch) mayDisableKey(o *organisationDraft, key *Key) *Error {
	if b.state.IsOperator(key.ID) || b.ownsOrganisation(o, key) {
		return b.mayRemoveOwner(o, key)
	}
	return nil
}

// invalidate invalidates a key, and revokes its admin permissions.
func (b *batch) invalidate(o *organisationDraft, p *projectDraft, key *Key) *Key {
	b.state.operators = slices.DeleteFunc(slices.Clone(b.state.operators), func(id ID) bool { return id == key.ID })
	invalid := *key
	invalid.Invalidated = true
	b.replaceKey(o, p, key, &invalid)
	p.setExpiry(keyExpiry(key), 0)
	b.removeGrantsOf(o, KeyPrincipal(key.ID))
	b.changed(Change{Action: Invalidated, Type: TypeKey, Scope: Scope{o.ID, p.ID}, ID: key.ID, Content: key.content()})
	return &invalid
}

// replaceKey replaces what is known of a key.
func (b *batch) replaceKey(o *organisationDraft, p *projectDraft, key, next *Key) {
	b.countingOwner(o, o.editBuiltIn(), KeyPrincipal(key.ID), ManagementURI(o.ID), func() {
		b.keyring().remove(key)
		b.keyring().add(next)
		p.putKey(next, nil)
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
func (b *batch) countingOwner(o *organisationDraft, d *projectDraft, principal, pattern string, change func()) {
	if !d.IsBuiltIn() || pattern != ManagementURI(o.ID) {
		change()
		return
	}
	before := b.ownsForGood(o, principal)
	change()
	switch after := b.ownsForGood(o, principal); {
	case after && !before:
		o.countOwners(1)
	case before && !after:
		o.countOwners(-1)
	}
}

// ownsForGood reports whether a principal counts as one of the organisation's owners. It does not if that expires: somebody
// has to be left then.
func (b *batch) ownsForGood(o *organisationDraft, principal string) bool {
	key, err := b.validKeyOf(o.ID, principal)
	if err != nil || key == nil || key.Until != 0 || !b.ownsOrganisation(o, key) || b.isStoppedKey(key) {
		return false
	}
	d := o.editBuiltIn()
	return d.expiries.of(grantExpiry(principal, ManagementURI(o.ID), management.owner.number)) == 0
}

// ownsOrganisation reports whether the key owns the organisation.
func (b *batch) ownsOrganisation(o *organisationDraft, key *Key) bool {
	principal, root := KeyPrincipal(key.ID), ManagementURI(o.ID)
	if !b.isOwner(o, principal, root) {
		return false
	}
	d := o.editBuiltIn()
	value, _ := d.builder.Get(principal, root)
	return slices.Contains(packed.Set(value).Numbers(), management.owner.number)
}
