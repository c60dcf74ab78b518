package fsm

import (
	"cmp"
	"crypto/sha256"
	"iter"
	"slices"

	"github.com/remit-io/remit/index"
)

// A Person is what a token says about somebody who has signed in. The node that is asked verifies the token. From there on, only this
// counts: on its way to the leader, and in the log.
type Person struct {
	Organisation ID     `msgpack:"organisation"`
	Principal    string `msgpack:"principal"` // which begins with the name of the provider
	// Fingerprint is that of the provider when the token was read. With other settings, it may mean something else.
	Fingerprint   uint64   `msgpack:"fingerprint"`
	Name          string   `msgpack:"name"`   // how people know the person; it may be empty
	Groups        []string `msgpack:"groups"` // as principals, in order
	GroupsUnknown bool     `msgpack:"groups_unknown"`
	Until         int64    `msgpack:"until"` // in Unix milliseconds, with what clocks may differ by
}

// MaxAdministeringGroups limits the groups of a person that count for admin permissions, of those that have any. Every node goes
// through them whenever that person writes. It is a part of level 16, so it never changes.
const MaxAdministeringGroups = 100

// admit returns a person as the organisation knows them now, and a key that stands for them. With SCIM, the directory has the groups.
func (o *Organisation) admit(shown *Person, builtIn *Project) (*Person, *Key, *Error) {
	provider, person := o.providers.of(shown.Principal), shown
	if provider == nil || provider.Fingerprint != shown.Fingerprint || IsGroup(shown.Principal) {
		return nil, nil, tokenInvalid.with()
	}
	if provider.SCIMKey != (ID{}) {
		user, ok := provider.PushedAs(shown.Principal)
		if !ok || user.Deactivated {
			return nil, nil, personStopped.with()
		}
		person = new(*shown)
		person.Principal, person.Groups, person.GroupsUnknown = provider.Principal(user), nil, false
	}
	if builtIn.HasStop(person.Principal) || builtIn.HasStop(shown.Principal) {
		return nil, nil, personStopped.with()
	}
	sum := sha256.Sum256(append(append([]byte("remit person "), o.ID[:]...), person.Principal...))
	id := ID(sum[:16])
	id[6], id[8] = id[6]&0x0f|0x80, id[8]&0x3f|0x80 // a UUID of version 8, which no key has
	return person, &Key{ID: id, Name: cmp.Or(person.Name, person.Principal), Organisation: o.ID, Project: BuiltInProject, ProjectID: builtIn.ID}, nil
}

// groupsOf yields the provider's groups of somebody who was admitted, in order.
func (o *Organisation) groupsOf(person *Person) iter.Seq[string] {
	provider := o.providers.of(person.Principal)
	if provider.SCIMKey != (ID{}) {
		return provider.Related(person.Principal, "")
	}
	return where(slices.Values(person.Groups), func(group string) bool { return IsGroup(group) && o.providers.of(group) == provider })
}

// administering returns whose admin permissions a person has: their own, and then those of their groups.
func (o *Organisation) administering(person *Person, grants *index.Index) []string {
	holders := []string{person.Principal}
	for group := range o.groupsOf(person) {
		if len(holders) <= MaxAdministeringGroups && grants.Has(group) {
			holders = append(holders, group)
		}
	}
	return holders
}

// admitPerson makes somebody who has signed in the caller of the current command.
func (b *batch) admitPerson(shown *Person) *Error {
	o, err := b.organisationDraft(shown.Organisation)
	if err != nil || b.time > shown.Until || shown.Name != "" && ValidateKeyName(shown.Name, b.state.Level) != nil {
		return tokenInvalid.with()
	}
	builtIn := o.editBuiltIn()
	person, key, err := o.admit(shown, builtIn.Project)
	if err != nil {
		return err
	}
	if key.ID != b.sender {
		return tokenInvalid.with() // the name has changed on the way
	}
	b.person, b.caller, b.holders = person, key, o.administering(person, new(builtIn.builder.Index()))
	return nil
}

// mayRevokeOwnership fails if the role owner is to be taken from a provider's person or group, and the caller is no owner.
func (b *batch) mayRevokeOwnership(o *organisationDraft, p *projectDraft, principal, pattern string, numbers []number) *Error {
	if !p.IsBuiltIn() || !o.IsOfProvider(principal) || !slices.Contains(numbers, management.owner.number) {
		return nil
	}
	return b.requireAll(pattern, ownership)
}
