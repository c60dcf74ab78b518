package project

import (
	"cmp"
	"iter"
	"slices"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/index"
)

// A Person is the identity in the token of a signed-in user. The node that receives the request verifies the token. After that, only the
// Person is passed on: to the leader, and into the log.
type Person struct {
	Organisation ID     `msgpack:"organisation"`
	Principal    string `msgpack:"principal"` // which begins with the name of the provider
	// Fingerprint is that of the provider when the token was verified. With other settings, the token may mean something else.
	Fingerprint   uint64   `msgpack:"fingerprint"`
	Name          string   `msgpack:"name"`   // the display name; it may be empty
	Groups        []string `msgpack:"groups"` // as principals, in order
	GroupsUnknown bool     `msgpack:"groups_unknown"`
	Until         int64    `msgpack:"until"` // when the token expires, in Unix milliseconds, with an allowance for clock skew
}

// MaxAdministeringGroups limits how many of a person's groups with admin permissions count. Every node iterates over them whenever that
// person writes. It is part of level 16, so it never changes.
const MaxAdministeringGroups = 100

// AdmitPerson returns a person as the organisation knows them now, and a key that stands for them. With SCIM, the groups come from the
// directory.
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

// GroupsOfPerson yields the provider's groups of an admitted person, in order.
func GroupsOfPerson(o *Organisation, person *Person) iter.Seq[string] {
	provider := o.providers.Of(person.Principal)
	if provider.SCIMKey != (ID{}) {
		return provider.Related(person.Principal, "")
	}
	return base.Where(slices.Values(person.Groups), func(group string) bool { return IsGroup(group) && o.providers.Of(group) == provider })
}

// Administering returns the principals whose admin permissions a person has: the person, and then their groups.
func Administering(o *Organisation, person *Person, grants *index.Index) []string {
	holders := []string{person.Principal}
	for group := range GroupsOfPerson(o, person) {
		if len(holders) <= MaxAdministeringGroups && grants.Has(group) {
			holders = append(holders, group)
		}
	}
	return holders
}
