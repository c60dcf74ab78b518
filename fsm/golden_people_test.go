package fsm

import (
	"testing"

	"github.com/remit-io/remit/fsm/internal/project"
)

var (
	goldenProvider = ProviderSettings{
		Name: "corp", Issuer: "https://login.example.com", Audiences: []string{"api"}, ClientID: "console", ClientSecret: "secret", CLIClientID: "cli",
		CLIClientSecret: "open", Scopes: []string{"openid"}, SubjectClaim: "oid", NameClaim: "email", GroupsClaim: "groups",
		RequiredClaims: []string{"hd=example.com"}, SCIMKey: goldenID(0x41), UsersByExternalID: true,
	}
	goldenPartner = ProviderSettings{Name: "partner", Issuer: "https://partner.example.com", ClientID: "console", SubjectClaim: "sub", GroupsClaim: "groups"}
	goldenPerson  = &Person{
		Organisation: goldenScope.Organisation, Principal: "partner/zoë", Fingerprint: NewProvider(ID{}, goldenPartner).Fingerprint, Name: "Zoë",
		Groups: []string{"group:partner/admins"}, Until: goldenEnd,
	}
)

// goldenPeople are commands that use all of level 16. The last one is refused.
func goldenPeople() (commands []*Command) {
	org := goldenScope.Organisation
	user := func(id byte, name string, deactivated bool) *Push {
		return &Push{
			Organisation: org, ID: goldenID(id), IsNew: true,
			Fields: &PushedFields{Name: name, ExternalID: "id of " + name, Deactivated: deactivated, Attributes: `{"title":"Bürokraft"}`},
		}
	}
	grant := func(principal string) *PutGrant {
		return &PutGrant{goldenScope, principal, "/people", []ID{goldenID(3)}, nil}
	}
	for i, body := range []Body{
		goldenCommands["44_put_provider"], &PutProvider{Organisation: org, Settings: goldenPartner},
		&PutProvider{Organisation: org, Settings: ProviderSettings{Name: "gone", Issuer: "https://gone.example.com", ClientID: "c", SubjectClaim: "sub"}},
		user(0x71, "Anna", false), user(0x72, "ben", true), user(0x73, "carl", false), goldenCommands["46_push"],
		grant("group:corp/Büro"), grant("corp/id of carl"), grant("gone/dora"),
		&Push{Organisation: org, ID: goldenID(0x74), IsGroup: true, Fields: &PushedFields{Name: "office"}, Version: 1},
		goldenCommands["47_delete_pushed"], goldenCommands["45_delete_provider"],
		&PutGrant{goldenBuiltIn, "group:partner/admins", ManagementURI(org), nil, []ID{roleEditor}},
		&RemovePrincipal{goldenScope, "usr_7"}, goldenCommands["08_grant_with_person"],
		&PutGroup{goldenScope, "group:corp/mine", ""},
	} {
		c := goldenRequest(0, body)
		if c.Envelope.Request = (ID{0x17, byte(i)}); body == goldenCommands["08_grant_with_person"] {
			o := project.EditOrganisation(&Organisation{ID: org})
			o.ReplaceProvider(nil, NewProvider(org, goldenPartner))
			_, key, _ := project.AdmitPerson(&o.Organisation, goldenPerson, &Project{})
			c.Envelope.Key, c.Envelope.Person = key.ID, goldenPerson
		}
		commands = append(commands, c)
	}
	return commands
}

// goldenStateOfLevel16 adds a provider that has pushed users and a group, and one whose person has granted something.
func goldenStateOfLevel16(t testing.TB) *State {
	m := &machine{t: t, store: newStore(t), scope: goldenScope}
	m.store.publish(goldenStateOfLevel15(t))
	m.index = m.store.Revision()
	m.must(&RaiseLevel{16})
	commands := goldenPeople()
	for i, r := range m.play(commands...) {
		if (r.Err != nil) != (i == len(commands)-1) {
			t.Fatalf("command %d: %v", i, r.Err)
		}
	}
	p := m.project()
	if !p.IsMember("corp/id of Anna", "group:corp/office") || !p.IsStopped("corp/id of ben") || !project.ViewOf(p).GrantIndex().Has("group:corp/office") || project.ViewOf(p).GrantIndex().Has("gone/dora") {
		t.Fatal("the state lacks something")
	}
	return m.store.State()
}
