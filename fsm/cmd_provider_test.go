package fsm

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/project"
	"github.com/remit-io/remit/scripts/framework/testsize"
)

func settingsOf(name string, change ...func(*ProviderSettings)) ProviderSettings {
	s := ProviderSettings{Name: name, Issuer: "https://" + name + ".example.com", ClientID: "console", SubjectClaim: "sub", GroupsClaim: "groups"}
	for _, change := range change {
		change(&s)
	}
	return s
}

func withSCIM(s *ProviderSettings) { s.SCIMKey = emptyKey }

func (m *machine) provider(name string, change ...func(*ProviderSettings)) *PutProvider {
	return &PutProvider{Organisation: m.scope.Organisation, Settings: settingsOf(name, change...)}
}

// push returns the command for a user or, if the id is 100 or more, a group.
func (m *machine) push(id byte, name string, members ...ID) *Push {
	c := &Push{Organisation: m.scope.Organisation, ID: ID{id}, IsGroup: id >= 100, Fields: &PushedFields{Name: name}, Join: members}
	p, _ := m.store.State().FindProvider(m.scope.Organisation, "corp")
	_, exists := p.PushedWithID(c.IsGroup, c.ID)
	c.IsNew = !exists
	return c
}

// as returns a command of a person, as the node signs it that has verified the token.
func (m *machine) as(principal string, groups []string, body Body, requires ...[2]string) *Command {
	m.t.Helper()
	p, _ := m.store.State().FindProvider(m.scope.Organisation, principal)
	caller, err := m.store.State().Admit(&Person{
		Organisation: m.scope.Organisation, Principal: principal, Fingerprint: p.Fingerprint, Name: "Anna Berg", Groups: groups, Until: 1000,
	}, 1)
	if err != nil {
		m.t.Fatal(err)
	}
	c := by(ID{}, body, requires...)
	caller.Sign(&c.Envelope)
	return c
}

func TestProviderErrors(t *testing.T) {
	m := newFixtureWithKeys(t)
	m.must(m.provider("corp", withSCIM))
	m.must(&PutGrant{m.scope, "corp/anna", "/a", []ID{readID}, nil})
	m.mustBy(by(emptyKey, m.push(1, "Anna")))
	m.mustBy(by(emptyKey, m.push(100, "staff")))
	m.must(&PutGrant{m.scope, "a/x", "/a", []ID{readID}, nil})
	m.must(&PutGrant{builtInScope, "group:b/x", own(), nil, []ID{roleOwner}})
	m.must(&PutGroup{m.scope, "group:c/x", ""})
	m.must(&AddMembers{m.scope, "group:c/x", []string{"d/x"}})
	other := &PutProvider{Organisation: acmeScope.Organisation, Settings: settingsOf("mine", func(s *ProviderSettings) { s.Issuer = "https://corp.example.com" })}
	outdated := m.push(1, "anna")
	outdated.Version = 7
	for _, test := range []struct {
		key  ID
		body Body
		want refusal
	}{
		{rootID, m.provider("a"), because(base.NameInUse, "a/x", "production")},
		{rootID, m.provider("b"), because(base.NameInUse, "group:b/x", "remit")},
		{rootID, m.provider("c"), because(base.NameInUse, "group:c/x")},
		{rootID, &PutProvider{Organisation: m.scope.Organisation, Settings: settingsOf("d"), SamePeople: true}, because(base.NameInUse, "d/x")},
		{rootID, m.provider("corp", withSCIM, func(s *ProviderSettings) { s.Issuer += "/other" }), because(base.OtherPeople, "corp/anna")},
		{rootID, m.provider("corp", withSCIM, func(s *ProviderSettings) { s.SubjectClaim = "email" }), because(base.OtherPeople)},
		{rootID, m.provider("corp"), because(base.ProviderHasPushed)},
		{rootID, m.provider("corp", withSCIM, func(s *ProviderSettings) { s.UsersByExternalID = true }), because(base.ProviderHasPushed)},
		{rootID, m.provider("e", withSCIM), because(base.ScimKeyWrong)},
		{rootID, m.provider("e", func(s *ProviderSettings) { s.SCIMKey = appKey }), because(base.ScimKeyWrong)},
		{rootID, m.provider("e", func(s *ProviderSettings) { s.SCIMKey = acmeKey }), because(base.ScimKeyWrong)},
		{rootID, m.provider("e", func(s *ProviderSettings) { s.ClientID = "" }), because(base.AudienceNotNamed)},
		{rootID, m.provider("e", func(s *ProviderSettings) { s.Audiences = []string{"a\nb"} }), because(base.SettingWrong, "audiences")},
		{rootID, m.provider("e", func(s *ProviderSettings) { s.RequiredClaims = []string{"hd"} }), because(base.RequiredClaimWrong)},
		{rootID, m.provider("group:e"), because(base.ProviderNameWrong)},
		{acmeKey, other, because(base.IssuerTaken, "console")},
		{acmeKey, m.provider("e"), because(base.KeyOfOtherProject)},
		{editorKey, m.provider("e"), missingOwner(own())},
		{editorKey, &DeleteProvider{m.scope.Organisation, "corp"}, missingOwner(own())},
		{editorKey, &Stop{builtInScope, "corp/Anna", false}, missingOwner(own())},
		{rootID, m.push(2, "ben"), because(base.ScimKeyRequired)},
		{rootID, &DeletePushed{m.scope.Organisation, ID{1}, false}, because(base.ScimKeyRequired)},
		{emptyKey, m.push(2, "ANNA"), because(base.PushedExists, ID{1})},
		{emptyKey, outdated, because(base.PushedChanged)},
		{emptyKey, m.push(2, ""), because(base.NameEmpty)},
		{emptyKey, m.push(2, strings.Repeat("x", MaxNameBytes)), because(base.NameTooLong)},
		{emptyKey, m.push(2, "ben", ID{1}), because(base.PushedMembersWrong)},
		{emptyKey, m.push(100, "staff", make([]ID, MaxPushedMembers+1)...), because(base.PushedMembersWrong)},
		{emptyKey, &Push{Organisation: m.scope.Organisation, ID: ID{1}, IsGroup: true}, because(base.PushedNotFound)},
		{emptyKey, &Push{Organisation: m.scope.Organisation, ID: ID{1}, Fields: &PushedFields{Name: "a", Attributes: strings.Repeat("x", MaxAttributesBytes+1)}}, because(base.AttributesWrong)},
		{rootID, &PutGroup{m.scope, "group:corp/new", ""}, because(base.GroupOfProvider)},
		{rootID, &DeleteGroup{m.scope, "group:corp/staff", false}, because(base.GroupOfProvider)},
		{rootID, &AddMembers{m.scope, "group:corp/staff", []string{"ben"}}, because(base.GroupOfProvider)},
		{rootID, &RemoveMembers{m.scope, "group:corp/staff", []string{"corp/Anna"}}, because(base.GroupOfProvider)},
		{rootID, &AddMembers{m.scope, "group:c/x", []string{"group:corp/staff"}}, because(base.GroupOfProviderNested)},
	} {
		m.refuses(by(test.key, test.body), test.want)
	}
	for i := range MaxProviders - 1 {
		m.must(m.provider(fmt.Sprint("p", i)))
	}
	m.refuses(by(rootID, m.provider("e")), because(base.TooManyProviders))

	old := newMachineAt(t, base.LevelOfPeople-1)
	old.refuses(by(rootID, old.provider("corp")), because(base.LevelTooLow))
}

func TestProviderKeepsItsSecretToItself(t *testing.T) {
	m := newFixtureWithKeys(t)
	secret := func(c *PutProvider) string {
		c.KeepSecret = c.Settings.ClientSecret == ""
		m.must(c)
		p, _ := m.store.State().ProviderOf(c.Settings.Issuer, "console")
		return p.ClientSecret
	}
	secret(m.provider("corp", func(s *ProviderSettings) { s.ClientSecret = "hush" }))
	if secret(m.provider("corp", withSCIM)) != "hush" || secret(m.provider("corp", func(s *ProviderSettings) { s.Issuer += ".evil" })) != "" {
		t.Error("the secret is lost, or goes to another issuer")
	}
	for e := range m.store.State().HistoryBefore(Epoch{}, 0, 0) {
		if e.Mentions("hush") {
			t.Error("the history has the secret")
		}
	}
	// What is gone takes no tokens, and leaves its audience to others.
	m.must(&PutProvider{Organisation: acmeScope.Organisation, Settings: settingsOf("corp")})
	m.must(&DeleteOrganisation{acmeScope.Organisation})
	if _, ok := m.store.State().ProviderOf("https://corp.example.com", "console"); ok || len(slices.Collect(m.store.State().ProvidersNamed("corp"))) != 1 {
		t.Error("a provider outlives its issuer or its organisation")
	}
}

// The log authorizes a person again, by the state in which the command is applied.
func TestPeopleInTheLog(t *testing.T) {
	m := newFixtureWithKeys(t)
	m.must(m.provider("partner"))
	m.must(m.provider("corp", withSCIM))
	m.mustBy(by(emptyKey, m.push(1, "Anna")))
	m.mustBy(by(emptyKey, m.push(100, "editors", ID{1})))
	for _, group := range []string{"group:corp/editors", "group:partner/editors", "group:plain"} {
		m.must(&PutGrant{builtInScope, group, own(), nil, []ID{roleEditor}})
	}
	m.must(&PutGrant{builtInScope, "group:corp/owners", own(), nil, []ID{roleOwner}})
	body, needs := &PutGrant{m.scope, "usr_9", "/a", []ID{readID}, nil}, [2]string{"principal.assignment.create", own()}
	editors := []string{"group:partner/editors", "group:partner/idle"}
	changed := func(c *Command, change func(*Envelope)) *Command {
		c.Envelope.Person = new(*c.Envelope.Person)
		change(&c.Envelope)
		return c
	}

	m.mustBy(m.as("partner/anna", editors, body, needs))
	for e := range m.store.State().HistoryBefore(Epoch{}, 0, 0) {
		if e := e.Read(); e.Person != "partner/anna" || e.KeyName != "Anna Berg" || e.Key == (ID{}) {
			t.Errorf("the history says %+v", e)
		}
		break
	}
	if groups := m.as("partner/anna", editors, body).Envelope.Person.Groups; len(groups) != 1 {
		t.Errorf("the log has the groups %q", groups)
	}
	m.mustBy(m.as("corp/ANNA", nil, body, needs))
	denied := missing(needs[0], needs[1])
	m.refuses(m.as("partner/anna", nil, body, needs), denied)
	m.refuses(changed(m.as("partner/anna", nil, body, needs), func(e *Envelope) {
		e.Person.Groups = []string{"group:corp/editors", "group:plain", KeyPrincipal(rootID)}
	}), denied)
	m.refuses(changed(m.as("partner/anna", nil, body, needs), func(e *Envelope) { e.Key = ID{} }), because(base.TokenInvalid))
	m.refuses(changed(m.as("partner/anna", editors, body), func(e *Envelope) { e.Key = rootID }), because(base.TokenInvalid))
	m.refuses(changed(m.as("partner/anna", editors, body), func(e *Envelope) { e.Time = 1001 }), because(base.TokenInvalid))
	m.refuses(m.as("partner/anna", editors, &PutGrant{acmeScope, "x", "/", []ID{readID}, nil}), because(base.KeyOfOtherProject))
	m.refuses(m.as("partner/anna", editors, &Checkpoint{}), because(base.OperatorRequired))
	m.refuses(m.as("partner/anna", editors, &PutGrant{builtInScope, "partner/anna", own(), nil, []ID{roleOwner}}), missingOwner(own()))
	m.refuses(m.as("corp/Anna", []string{"group:corp/owners"}, m.provider("mine")), missingOwner(own())) // only provisioned groups count
	m.refuses(by(editorKey, &Revoke{builtInScope, "group:corp/owners", own(), nil, []ID{roleOwner}}), missingOwner(own()))

	// These are on their way while something happens.
	deactivated := m.push(1, "Anna")
	deactivated.Fields.Deactivated = true
	for _, test := range []struct {
		command, savePending *Command
		want                 refusal
	}{
		{m.as("corp/Anna", nil, body, needs), by(emptyKey, &Push{Organisation: m.scope.Organisation, ID: ID{100}, IsGroup: true, Leave: []ID{{1}}}), denied},
		{m.as("corp/Anna", nil, body), by(emptyKey, deactivated), because(base.PersonStopped)},
		{m.as("corp/Anna", nil, body), by(emptyKey, &DeletePushed{m.scope.Organisation, ID{1}, false}), because(base.PersonStopped)},
		{m.as("partner/anna", editors, body), by(rootID, &Stop{builtInScope, "partner/anna", false}), because(base.PersonStopped)},
		{m.as("partner/ben", editors, body), by(rootID, m.provider("partner", func(s *ProviderSettings) { s.GroupsClaim = "roles" })), because(base.TokenInvalid)},
	} {
		if results := m.play(test.savePending, test.command); results[0].Err != nil || !test.want.Is(results[1].Err) {
			t.Errorf("after %+v: %v, %v, want %v", test.savePending.Body, results[0].Err, results[1].Err, test.want)
		}
	}
}

// What does not fit into one command goes in steps, and the first one deactivates.
func TestManyGrantsOfAUser_Long(t *testing.T) {
	testsize.Slow(t)
	m := newFixtureWithKeys(t)
	m.must(m.provider("corp", withSCIM))
	m.mustBy(by(emptyKey, m.push(1, "anna")))
	const grants = 1200
	for i := range grants {
		m.must(&PutGrant{m.scope, "corp/anna", fmt.Sprint("/", i), []ID{readID}, nil})
	}
	count := func(principal string) int { return len(slices.Collect(m.project().Grants(principal, ""))) }
	steps := 1
	for rename := m.push(1, "berg"); m.mustBy(by(emptyKey, rename)).More; steps++ {
		m.restart()
	}
	if steps < 2 || count("corp/anna") != 0 || count("corp/berg") != grants {
		t.Fatalf("after %d steps, the old name has %d grants, and the new one %d", steps, count("corp/anna"), count("corp/berg"))
	}
	remove := by(emptyKey, &DeletePushed{m.scope.Organisation, ID{1}, false})
	remove.Envelope.Request = ID{0xee}
	if !m.mustBy(remove).More || !m.project().IsStopped("corp/berg") || !RemovalOf(m.mustBy(remove).Outcome.ID).More {
		t.Error("the first step does not deactivate, or does not say again that there is more")
	}
	for m.must(&DeleteProvider{m.scope.Organisation, "corp"}).More {
	}
	if o, _ := m.store.State().Organisation(m.scope.Organisation); count("corp/berg") != 0 || len(o.Providers()) != 0 {
		t.Error("something is left")
	}
}

// Whatever comes after a rename that was given up, no grant stays behind for the next one with either name.
func TestRenameThatIsGivenUp_Long(t *testing.T) {
	testsize.Slow(t)
	for holder, next := range map[string]func(m *machine) Body{
		"":           func(m *machine) Body { return &DeletePushed{m.scope.Organisation, ID{1}, false} },
		"corp/carl":  func(m *machine) Body { return m.push(1, "carl") },
		"corp/anna":  func(m *machine) Body { return m.push(1, "anna") },
		"corp/amsel": func(m *machine) Body { return m.push(2, "anna") },
	} {
		m := newFixtureWithKeys(t)
		m.must(m.provider("corp", withSCIM))
		m.mustBy(by(emptyKey, m.push(1, "anna")))
		var bodies []Body
		for i := range 1200 {
			bodies = append(bodies, &PutGrant{m.scope, "corp/anna", fmt.Sprint("/", i), []ID{readID}, nil})
		}
		m.apply(bodies...)
		m.mustBy(by(emptyKey, m.push(1, "amsel")))
		m.restart()
		for c := next(m); m.mustBy(by(emptyKey, c)).More; {
		}
		for _, principal := range []string{"corp/anna", "corp/amsel", "corp/carl"} {
			if count := len(slices.Collect(m.project().Grants(principal, ""))); (count == 1200) != (principal == holder) || count%1200 != 0 {
				t.Errorf("%s has %d grants, and %q should have all", principal, count, holder)
			}
		}
		if err := checkUsage(m.store.State()); err != nil {
			t.Error(err)
		}
	}
}

func TestDeactivatedInAnySpelling(t *testing.T) {
	m := newFixtureWithKeys(t)
	m.must(m.provider("corp", withSCIM))
	c := m.push(1, "Anna")
	c.Fields.Deactivated = true
	if m.mustBy(by(emptyKey, c)); !m.project().IsStopped("corp/anna") || m.project().IsStopped("corp/ann") {
		t.Error("another spelling gets past it, or another name does not")
	}
}

// Neither another spelling, nor a key that is bound to them, nor half of a rename gets somebody past a stop or a deactivation.
func TestNoWayAroundDeactivation(t *testing.T) {
	m := newFixtureWithKeys(t)
	m.must(m.provider("corp", withSCIM))
	m.must(&Stop{Scope: builtInScope, Principal: "corp/ben"})
	m.mustBy(by(emptyKey, m.push(1, "Anna")))
	m.mustBy(by(emptyKey, m.push(2, "Ben")))
	m.must(&PutGroup{m.scope, "group:own", ""})
	for _, r := range m.apply(&PutGrant{m.scope, "corp/anna", "/a", []ID{readID}, nil}, &Stop{Scope: m.scope, Principal: "corp/anna"},
		&AddMembers{m.scope, "group:own", []string{"corp/anna"}}) {
		if r.Err == nil || !strings.Contains(r.Err.Error(), "corp/Anna") {
			t.Errorf("another spelling: %v", r.Err)
		}
	}
	p, _ := m.store.State().FindProvider(m.scope.Organisation, "corp")
	if _, err := m.store.State().Admit(&Person{Organisation: m.scope.Organisation, Principal: "corp/ben", Fingerprint: p.Fingerprint, Until: 1000}, 1); err == nil {
		t.Error("who was stopped before he was pushed gets in")
	}

	bound := ID{0xb0}
	m.must(&CreateKey{m.scope, bound, "anna's", [32]byte{0xb0}, ID{}, false, "corp/Anna", false})
	m.must(&PutGrant{builtInScope, KeyPrincipal(bound), own(), nil, []ID{roleEditor}})
	m.must(&PutGrant{builtInScope, "corp/Anna", own(), nil, []ID{roleViewer}})
	m.must(&PutGrant{m.scope, "corp/Anna", "/a", []ID{readID}, nil})
	set := func(name string, deactivated bool) *Command {
		c := m.push(1, name)
		c.Fields.Deactivated = deactivated
		return by(emptyKey, c)
	}
	write := func() *Command { return by(bound, &PutGrant{m.scope, "x", "/a", []ID{readID}, nil}) }
	m.mustBy(set("Anna", true))
	if r := m.play(write(), set("Anna", false), write(), set("Anna", true), write()); r[0].Err == nil || r[2].Err != nil || r[4].Err == nil {
		t.Errorf("her key, as she is deactivated, active and deactivated in one batch: %v, %v, %v", r[0].Err, r[2].Err, r[4].Err)
	}
	if !m.mustBy(set("Berg", true)).More || !m.project().IsStopped("corp/Berg") {
		t.Error("her new name is allowed while the rename is under way")
	}
}

// provisionedModel is what a provider has provisioned, and what was granted, in the plainest way.
type provisionedModel struct {
	names       map[byte]string // principals, by id
	deactivated map[byte]bool
	members     map[[2]byte]bool
	has         map[[3]string]bool // principal, project, and a resource, "member" of the project's own group, or "stopped"
}

func (p *provisionedModel) rename(from, to string) {
	for key := range maps.Clone(p.has) {
		if key[0] == from && (to != "" || key[2] != "stopped") {
			if key[2] != "stopped" {
				delete(p.has, key)
			}
			if to != "" {
				p.has[[3]string{to, key[1], key[2]}] = true
			}
		}
	}
}

func (p *provisionedModel) allows(principal, project, uri string) bool {
	allowed := p.has[[3]string{principal, project, uri}] || uri == "/own" && p.has[[3]string{principal, project, "member"}]
	for id, name := range p.names {
		if name == principal && p.deactivated[id] {
			return false
		}
		for group, groupName := range p.names {
			allowed = allowed || name == principal && p.members[[2]byte{id, group}] && p.has[[3]string{groupName, project, uri}]
		}
	}
	return allowed && !p.has[[3]string{principal, project, "stopped"}]
}

// Random histories agree with the model, in all projects, whatever the batches and snapshots.
func TestHistoriesOfProviders_Long(t *testing.T) {
	testsize.Slow(t)
	people, groups, uris := []string{"a", "b", "c", "d"}, []string{"x", "y", "z"}, []string{"/1", "/2", "/own"}
	allowed := 0
	for seed := range uint64(60) {
		r, m := rand.New(rand.NewPCG(seed, 16)), newFixtureWithKeys(t)
		start, org := m.store.State(), m.scope.Organisation
		model := &provisionedModel{map[byte]string{}, map[byte]bool{}, map[[2]byte]bool{}, map[[3]string]bool{}}
		var log []LogEntry
		do := func(c *Command) Result {
			for {
				log = append(log, m.log(c))
				if result := *m.store.Apply(log[len(log)-1]); !result.More {
					return result
				}
			}
		}
		scopes := map[string]Scope{}
		addProject := func(name string) {
			scopes[name] = Scope{Organisation: org, Project: ID{70, name[1]}}
			for _, body := range []Body{
				&CreateProject{scopes[name], name}, &PutPermission{scopes[name], readID, "read", "", nil},
				&PutGroup{scopes[name], "group:own", ""}, &PutGrant{scopes[name], "group:own", "/own", []ID{readID}, nil},
			} {
				do(byCluster(body))
			}
		}
		addProject("p1")
		do(byCluster(m.provider("corp", withSCIM)))
		for step := range 60 {
			if step == 15 {
				addProject("p2")
			}
			project := pick(r, slices.Sorted(maps.Keys(scopes)))
			user, group, person := byte(1+r.IntN(3)), byte(100+r.IntN(2)), "corp/"+pick(r, people)
			switch id, name := user, pick(r, people); r.IntN(12) {
			case 0, 1, 2:
				id, name = group, pick(r, groups)
				fallthrough
			case 3, 4, 5:
				c := m.push(id, name)
				if c.Fields.Deactivated = id == user && r.IntN(4) == 0; id == group {
					c.Join, c.Leave = []ID{{user}, {byte(1 + r.IntN(3))}}, []ID{{byte(1 + r.IntN(3))}}
				}
				principal := map[bool]string{false: "corp/", true: "group:corp/"}[c.IsGroup] + name
				isTaken := slices.Contains(slices.Collect(maps.Values(model.names)), principal) && model.names[id] != principal
				if err := do(by(emptyKey, c)).Err; (err != nil) != isTaken {
					t.Fatalf("seed %d, step %d: %+v: %v", seed, step, c, err)
				} else if err != nil {
					continue
				}
				if old := model.names[id]; old != "" && old != principal {
					model.rename(old, principal)
				}
				model.names[id], model.deactivated[id] = principal, c.Fields.Deactivated
				for i, member := range slices.Concat(c.Leave, c.Join) {
					model.members[[2]byte{member[0], id}] = i >= len(c.Leave) && model.names[member[0]] != ""
				}
			case 6:
				id = pick(r, []byte{user, group})
				do(by(emptyKey, &DeletePushed{org, ID{id}, id == group}))
				model.rename(model.names[id], "")
				delete(model.names, id)
				maps.DeleteFunc(model.members, func(m [2]byte, _ bool) bool { return m[0] == id || m[1] == id })
			case 7:
				do(byCluster(&AddMembers{scopes[project], "group:own", []string{person}}))
				model.has[[3]string{person, project, "member"}] = true
			case 8:
				start := r.IntN(3) > 0
				do(byCluster(&Stop{scopes[project], person, start}))
				if model.has[[3]string{person, project, "stopped"}] = true; start {
					delete(model.has, [3]string{person, project, "stopped"})
				}
			default:
				principal, uri := pick(r, []string{person, "group:corp/" + pick(r, groups)}), pick(r, uris[:2])
				do(byCluster(&PutGrant{scopes[project], principal, uri, []ID{readID}, nil}))
				model.has[[3]string{principal, project, uri}] = true
			}
			if r.IntN(10) == 0 {
				before := m.store.State()
				if m.restart(); m.store.State().Digest() != before.Digest() || m.store.State().Bytes() != before.Bytes() ||
					base.Must(m.store.State().Organisation(org)).Usage() != base.Must(before.Organisation(org)).Usage() {
					t.Fatalf("seed %d, step %d: a snapshot has another digest or usage", seed, step)
				}
			}
			for name, scope := range scopes {
				for _, person := range people {
					for _, uri := range uris {
						want := model.allows("corp/"+person, name, uri)
						if d, err := m.store.State().Check(scope.Organisation, name, "corp/"+person, []string{uri}, []string{"read"}); err != nil || d.Passed != want {
							t.Fatalf("seed %d, step %d: %s on %s in %s: %v, %v", seed, step, person, uri, name, d, err)
						} else if want {
							allowed++
						}
					}
				}
			}
		}
		other := newStore(t)
		other.publish(start)
		for len(log) > 0 {
			n := min(len(log), 1+r.IntN(40))
			other.ApplyBatch(log[:n])
			log = log[n:]
		}
		if !bytes.Equal(whole(t, other.State()), whole(t, m.store.State())) || other.State().Sum() != m.store.State().Sum() {
			t.Fatalf("seed %d: other batches lead to another state", seed)
		}
		o := base.Must(other.State().Organisation(org))
		for p := range o.Projects("") {
			if !slices.Equal(providersIn(p), project.ProvidersOf(o)) {
				t.Fatalf("seed %d: project %s has other providers than its organisation", seed, p.Name)
			}
		}
	}
	if allowed < 5000 {
		t.Errorf("only %d checks were allowed", allowed)
	}
}
