package fsm

import (
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm/internal/packed"
	"github.com/remit-io/remit/index"
)

// keyPrincipalPrefix is reserved for the principals of API keys.
const keyPrincipalPrefix = "key:"

// KeyPrincipal returns the principal that a key acts as.
func KeyPrincipal(id ID) string {
	var space [len(keyPrincipalPrefix) + idBytes]byte
	return string(id.appendTo(append(space[:0], keyPrincipalPrefix...)))
}

// IsKeyPrincipal reports whether a principal has the form of a key's.
func IsKeyPrincipal(principal string) bool { return strings.HasPrefix(principal, keyPrincipalPrefix) }

// keyOfPrincipal is the inverse of KeyPrincipal.
func keyOfPrincipal(principal string) (ID, bool) {
	text, ok := strings.CutPrefix(principal, keyPrincipalPrefix)
	if !ok {
		return ID{}, false
	}
	return ParseID(text)
}

// ManagementURI returns the URI of an organisation, or of something in it that the segments name. A
// segment may be any text.
func ManagementURI(organisation ID, segments ...string) string {
	var space [128]byte
	return string(appendManagementURI(space[:0], organisation, segments...))
}

func appendManagementURI(uri []byte, organisation ID, segments ...string) []byte {
	uri = organisation.appendTo(append(uri, "/organisation/"...))
	for _, s := range segments {
		uri = append(append(uri, '/'), EscapeSegment(s)...)
	}
	return uri
}

// EscapeSegment turns any text into one segment of a management URI. Different texts give different
// segments.
func EscapeSegment(s string) string {
	if s == "." || s == ".." {
		return strings.ReplaceAll(s, ".", "%2E")
	}
	return segmentEscapes.Replace(s)
}

var segmentEscapes = strings.NewReplacer("%", "%25", "/", "%2F", "*", "%2A")

// maxDenialBytes limits the resource that a denial quotes. A caller may have sent megabytes, gRPC
// clients accept 8 KiB of headers, and a byte may take three there.
const maxDenialBytes = 2400

// Denied returns the error of a caller who lacks a management permission on a resource.
func Denied(permission, resource string) *Error {
	if len(resource) > maxDenialBytes {
		resource = strings.ToValidUTF8(resource[:maxDenialBytes], "") + "…"
	}
	return permissionMissing.with(permission, resource)
}

// Holds reports whether a principal holds a management permission on a management URI: directly,
// through a role, or from a resource above. It does not allocate.
func (o *Organisation) Holds(principal, permission, uri string) bool {
	want, ok := management.named[permission]
	return ok && o.held(principal, uri)&want != 0
}

func (o *Organisation) held(principal, uri string) permissionSet {
	p, ok := o.Project(BuiltInProject)
	if !ok {
		return 0
	}
	return management.setOf(p.grants.Covering(principal, uri))
}

// IsOperator reports whether the key may run the cluster.
func (s *State) IsOperator(key ID) bool {
	_, ok := slices.BinarySearchFunc(s.operators, key, ID.compare)
	return ok
}

// IsOwner reports whether the key owns the organisation that it belongs to.
func (o *Organisation) IsOwner(key *Key) bool {
	return key.Project == BuiltInProject && o.held(KeyPrincipal(key.ID), ManagementURI(o.ID))&ownership != 0
}

// authorize decides whether the sender of a command may have it carried out now. The key must be
// valid, and must hold the rights that the call requires. Commands of the cluster itself need no
// rights.
func (b *batch) authorize(c *Command) *Error {
	e := &c.Envelope
	b.byCluster, b.sender, b.caller, b.person, b.time = e.Key == (ID{}) && e.Person == nil, e.Key, nil, nil, e.Time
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
	if scope, ok := scopeOf(c.Body); ok && !b.caller.actsOn(scope) {
		return keyOfOtherProject.with()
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
		if o.editBuiltIn().HasStop(b.person.Principal) {
			return personStopped.with()
		}
		return nil
	}
	key, ok := b.validKey(b.sender)
	if !ok {
		return keyInvalid.with()
	}
	if b.isStoppedKey(key) {
		return keyStopped.with()
	}
	b.caller, b.holders = key, append(b.holders[:0], KeyPrincipal(key.ID))
	return nil
}

// require fails unless the caller holds a management permission on a URI of the caller's
// organisation.
func (b *batch) require(permission, uri string) *Error {
	if b.byCluster || b.callerHolds(uri)&management.named[permission] != 0 {
		return nil
	}
	return Denied(permission, uri)
}

// requireOperator fails unless the caller is an operator.
func (b *batch) requireOperator() *Error {
	if b.byCluster || b.state.IsOperator(b.caller.ID) {
		return nil
	}
	return operatorRequired.with()
}

// heldOn returns the management permissions that the caller holds on a URI, with the changes of this batch.
func (b *batch) heldOn(uri string) (set permissionSet) {
	for _, principal := range b.holders {
		set |= b.heldBy(b.caller.Organisation, principal, uri)
	}
	return set
}

// heldBy is the same for one principal.
func (b *batch) heldBy(organisation ID, principal, uri string) permissionSet {
	if o, ok := b.drafts[organisation]; ok {
		if d, ok := o.projectDrafts[must(o.Project(BuiltInProject)).ID]; ok {
			return management.setOf(d.builder.Covering(principal, uri))
		}
	}
	o, ok := b.organisation(organisation)
	if !ok {
		return 0
	}
	return o.held(principal, uri)
}

// heldByCaller caches what the caller holds on URIs with one parent. A call may name 1,000
// permissions, and requires a right on each. After some single lookups, one walk through the
// caller's grants answers all others.
type heldByCaller struct {
	parent  string
	lookups int
	byName  map[string]permissionSet // by last segment; "" is for the parent itself
}

// lookupsBeforeCaching is how many lookups cost about as much as that walk.
const lookupsBeforeCaching = 32

// callerHolds returns the management permissions that the caller holds on a URI.
func (b *batch) callerHolds(uri string) permissionSet {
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
func (b *batch) callerHoldsBelow(parent string) map[string]permissionSet {
	held := map[string]permissionSet{"": b.heldOn(parent)}
	o, err := b.organisationDraft(b.caller.Organisation)
	if err != nil {
		return held
	}
	depth := strings.Count(parent, "/") + 1
	for _, principal := range b.holders {
		for pattern, value := range o.editBuiltIn().builder.Held(principal) {
			slash := strings.LastIndexByte(pattern, '/')
			if strings.Count(pattern, "/") == depth && index.Covers(pattern[:slash], parent) {
				held[pattern[slash+1:]] |= management.setIn(packed.Set(value))
			}
		}
	}
	return held
}

// mayGrant decides about a grant in the built-in project. It must stay within the organisation, and
// nobody can grant what they do not hold there themselves.
func (b *batch) mayGrant(o *organisationDraft, principal, pattern string, numbers []number) *Error {
	if root := ManagementURI(o.ID); !index.Covers(root, pattern) {
		return outsideOrganisation.with(BuiltInProject, root, excerpt(pattern))
	}
	var granted permissionSet
	for _, n := range numbers {
		granted |= management.granted[n]
	}
	if err := firstOf(b.requireAll(pattern, granted), b.mayGiveUntil(pattern, granted)); err != nil {
		return err
	}
	for _, uri := range o.deletedProjectURIs() {
		if index.Covers(uri, pattern) {
			return resourceBeingDeleted.with(excerpt(pattern))
		}
	}
	d := o.editBuiltIn()
	if _, ok := d.builder.Get(principal, pattern); ok {
		return nil
	}
	held := 0
	for range d.builder.Held(principal) {
		if held++; held == MaxBuiltInGrants {
			return tooManyGrants.with(excerpt(principal), held, BuiltInProject)
		}
	}
	return nil
}

// requireAll fails unless the caller holds the whole set on a URI.
func (b *batch) requireAll(uri string, set permissionSet) *Error {
	if b.byCluster {
		return nil
	}
	if missing := set & management.knownAt(b.state.Level) &^ b.heldOn(uri); missing != 0 {
		return missing.denied(uri)
	}
	return nil
}

// requireNamed fails unless the caller holds a management permission on each of these permissions of
// the project. Their current names count: they may have been renamed since the call was checked.
func (b *batch) requireNamed(management string, scope Scope, p *projectDraft, ids []ID) *Error {
	if b.byCluster {
		return nil
	}
	for _, id := range ids {
		if permission, ok := p.permissions.byID(id); ok {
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
	if !strings.HasPrefix(principal, keyPrincipalPrefix) {
		return nil, nil
	}
	if id, ok := keyOfPrincipal(principal); ok {
		if key, ok := b.validKey(id); ok && key.Organisation == organisation {
			return key, nil
		}
	}
	return nil, principalNoKey.with(excerpt(principal), keyPrincipalPrefix)
}

// isOwner reports whether the owner role, granted to the principal on the pattern, makes a key an
// owner. The key must be of the built-in project, and the pattern must be the organisation.
func (b *batch) isOwner(o *organisationDraft, principal, pattern string) bool {
	key, err := b.validKeyOf(o.ID, principal)
	return err == nil && key != nil && key.Project == BuiltInProject && pattern == ManagementURI(o.ID)
}

// mayRemoveOwner decides who may take away a key's ownership: another owner, or, if the key is an
// operator, an operator. So editors cannot remove owners, and owners cannot remove operators.
func (b *batch) mayRemoveOwner(o *organisationDraft, key *Key) *Error {
	if b.state.IsOperator(key.ID) {
		return b.requireOperator()
	}
	return b.requireAll(ManagementURI(o.ID), ownership)
}
