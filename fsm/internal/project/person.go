package project

import (
	"cmp"
	"iter"
	"slices"

	"github.com/remit-io/remit/fsm/internal/base"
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

// AdmitPerson returns a person as the organisation knows them now, and a key that stands for them. With SCIM, the directory has the groups.
func AdmitPerson(o *Organisation, shown *Person, builtIn *Project) (*Person, *Key, *Error) {
	provider, person := o.providers.Of(shown.Principal), shown
	if provider == nil || provider.Fingerprint != shown.Fingerprint || IsGroup(shown.Principal) {
		return nil, nil, base.TokenInvalid.With()
	}
	if provider.SCIMKey != (ID{}) {
		user, ok := provider.PushedAs(shown.Principal)
		if !ok || user.Deactivated {
			return nil, nil, base.PersonStopped.With()
		}
		person = new(*shown)
		person.Principal, person.Groups, person.GroupsUnknown = provider.Principal(user), nil, false
	}
	if builtIn.HasStop(person.Principal) || builtIn.HasStop(shown.Principal) {
		return nil, nil, base.PersonStopped.With()
	}
	id := derivedID("remit person " + string(o.ID[:]) + person.Principal)
	return person, &Key{ID: id, Name: cmp.Or(person.Name, person.Principal), Organisation: o.ID, Project: base.BuiltInProject, ProjectID: builtIn.ID}, nil
}

// GroupsOfPerson yields the provider's groups of somebody who was admitted, in order.
func GroupsOfPerson(o *Organisation, person *Person) iter.Seq[string] {
	provider := o.providers.Of(person.Principal)
	if provider.SCIMKey != (ID{}) {
		return provider.Related(person.Principal, "")
	}
	return base.Where(slices.Values(person.Groups), func(group string) bool { return IsGroup(group) && o.providers.Of(group) == provider })
}

// Administering returns whose admin permissions a person has: their own, and then those of their groups.
func Administering(o *Organisation, person *Person, grants *index.Index) []string {
	holders := []string{person.Principal}
	for group := range GroupsOfPerson(o, person) {
		if len(holders) <= MaxAdministeringGroups && grants.Has(group) {
			holders = append(holders, group)
		}
	}
	return holders
}
