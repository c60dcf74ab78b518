package fsm

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/remit-io/remit/fsm/internal/base"
)

func (m *machine) finds(key ID) bool {
	k, o, ok := m.store.State().Key(hashOf(key))
	if ok && (k.ID != key || o.ID != k.Organisation) {
		m.t.Errorf("the secret of key %s finds %+v of %s", key, k, o.ID)
	}
	return ok
}

func (m *machine) builtIn() *Project { return base.Must(m.organisation().Project(BuiltInProject)) }

func TestCreateKey(t *testing.T) {
	m := newFixtureWithKeys(t)
	c := newKey(builtInScope, newID, roleViewer)
	got := m.mustBy(by(rootID, c)).Key
	want := Key{ID: newID, Name: c.Name, Hash: c.Hash, Organisation: builtInScope.Organisation, Project: BuiltInProject, ProjectID: remitID, Created: 1}
	if got == nil || *got != want {
		t.Errorf("it answers %+v, want %+v", got, want)
	}
	if k, o, ok := m.store.State().Key(c.Hash); !ok || *k != want || o != m.organisation() {
		t.Errorf("its secret finds %+v", k)
	}
	if !m.holdsRight(newID, "role.get", own("role", "x")) || m.holdsRight(newID, "role.create", own()) {
		t.Error("it is no viewer")
	}
	if m.store.State().IsOperator(newID) {
		t.Error("it is an operator's")
	}
	// A key without a role has no admin permissions. A key of another project may have a role, and still works
	// in its own project only.
	if m.holdsRight(emptyKey, "role.get", own()) {
		t.Error("a key without a role holds something")
	}
	m.must(newKey(m.scope, ID{98}, roleEditor))
	if !m.holdsRight(ID{98}, "role.create", own()) {
		t.Error("the project's key is no editor")
	}
	m.mustBy(by(ID{98}, &PutPermission{m.scope, ID{97}, "doc.print", "", nil}, [2]string{"permission.create", own()}))
	m.refuses(by(ID{98}, &PutGrant{builtInScope, "u", own(), nil, []ID{roleViewer}}), because(base.KeyOfOtherProject))

	operator := newKey(builtInScope, ID{96}, ID{})
	operator.Operator = true
	m.mustBy(by(rootID, operator))
	if !m.store.State().IsOperator(ID{96}) || !slices.IsSortedFunc(m.store.State().operators, base.CompareIDs) {
		t.Errorf("the operators are %v", m.store.State().operators)
	}
	if m.holdsRight(ID{96}, "role.get", own()) {
		t.Error("an operator holds something in the organisation")
	}
}

func TestCreateKeyErrors(t *testing.T) {
	m := newFixtureWithKeys(t)
	with := func(change func(c *CreateKey)) *CreateKey {
		c := newKey(builtInScope, newID, ID{})
		change(c)
		return c
	}
	for _, c := range []struct {
		command *Command
		want    refusal
	}{
		{byCluster(newKey(Scope{Organisation: ID{1}, Project: ID{77}}, newID, ID{})), because(base.ProjectNotFound)},
		{byCluster(newKey(Scope{Organisation: ID{77}, Project: remitID}, newID, ID{})), because(base.OrganisationNotFound)},
		{byCluster(newKey(Scope{Organisation: ID{1}, Project: ID{60}}, newID, ID{})), because(base.ProjectNotFound)}, // deleted
		{byCluster(newKey(builtInScope, newID, newID)), because(base.RoleNotFound, newID)},
		{byCluster(newKey(builtInScope, newID, editorID)), because(base.RoleNotFound, editorID)}, // of another project
		{byCluster(newKey(m.scope, newID, editorID)), because(base.RoleNotFound, editorID)},
		{byCluster(newKey(builtInScope, newID, permissionID("role.get"))), because(base.RoleNotFound)},
		{byCluster(with(func(c *CreateKey) { c.Name = "" })), because(base.NameEmpty, "key name")},
		{byCluster(with(func(c *CreateKey) { c.Name = "a\u200b" })), because(base.NameInvisible, "U+200B")},
		{byCluster(with(func(c *CreateKey) { c.Name = strings.Repeat("x", 257) })), because(base.NameTooLong, 257)},
		{byCluster(with(func(c *CreateKey) { c.ID = ID{} })), because(base.KeyIDNotNamed)},
		{byCluster(with(func(c *CreateKey) { c.ID = editorKey })), because(base.KeyIDTaken, editorKey)},
		{byCluster(with(func(c *CreateKey) { c.ID = acmeKey })), because(base.KeyIDTaken, acmeKey)},
		{byCluster(with(func(c *CreateKey) { c.ID = invalidKey })), because(base.KeyIDTaken, invalidKey)},
		{byCluster(with(func(c *CreateKey) { c.Hash = hashOf(acmeKey) })), because(base.SecretTaken)},
		{byCluster(with(func(c *CreateKey) { c.Scope, c.Operator = m.scope, true })), because(base.OperatorKeyProject, "remit", "production")},

		// Nobody grants what they do not hold.
		{by(viewerKey, newKey(builtInScope, newID, roleOwner)), missingOwner(own())},
		{by(viewerKey, newKey(builtInScope, newID, roleEditor)), missing("permission.create", own())},
		{by(editorKey, newKey(builtInScope, newID, roleOwner)), missingOwner(own())},
		{by(emptyKey, newKey(builtInScope, newID, roleViewer)), missing("permission.get", own())},
		{by(editorKey, newKey(m.scope, newID, roleOwner)), missingOwner(own())},
		{by(appKey, newKey(m.scope, newID, roleViewer)), missing("permission.get", own())}, // holds it only on the project
		{by(editorKey, with(func(c *CreateKey) { c.Operator = true })), because(base.OperatorRequired)},
		{by(acmeKey, &CreateKey{acmeBuiltIn, newID, "k", hashOf(newID), roleOwner, true, "", false}), because(base.OperatorRequired)},
	} {
		m.refuses(c.command, c.want)
	}
	// A rejected command leaves no key. The next one in the batch is applied.
	if m.finds(newID) {
		t.Error("the key is there")
	}
	results := m.play(by(viewerKey, newKey(builtInScope, newID, roleOwner)), by(viewerKey, newKey(builtInScope, newID, roleViewer)))
	if results[0].Err == nil || results[1].Err != nil || !m.finds(newID) {
		t.Errorf("in one batch: %v, %v", results[0].Err, results[1].Err)
	}
}

// TestInvalidateKey: an invalid key loses its admin permissions at once and stays in the list.
func TestInvalidateKey(t *testing.T) {
	m := newFixtureWithKeys(t)
	m.must(&PutGrant{builtInScope, KeyPrincipal(editorKey), own("role", "x"), []ID{permissionID("apiKeys.create")}, nil})
	r := m.mustBy(by(rootID, &InvalidateKey{builtInScope, editorKey}))
	if r.Key == nil || !r.Key.Invalidated || r.Key.ID != editorKey {
		t.Errorf("it answers %+v", r.Key)
	}
	if m.finds(editorKey) || m.holdsRight(editorKey, "role.get", own()) || m.holdsRight(editorKey, "apiKeys.create", own("role", "x")) {
		t.Error("it is not at its end")
	}
	m.refuses(by(editorKey, &Sweep{builtInScope, 1, false}), because(base.KeyInvalid))
	m.refuses(byCluster(&PutGrant{builtInScope, KeyPrincipal(editorKey), own(), nil, []ID{roleViewer}}), because(base.PrincipalNoKey))
	listed := 0
	for k := range m.builtIn().Keys("") {
		if k.ID == editorKey && k.Invalidated {
			listed++
		}
	}
	if listed != 1 {
		t.Errorf("it is listed %d times", listed)
	}
	before := m.store.State().Backup()
	again := m.mustBy(by(rootID, &InvalidateKey{builtInScope, editorKey}))
	after := *m.store.State().Backup()
	after.history = before.history // which has the request, for a recovery
	if len(again.Changes) > 0 || after.Digest() != before.Digest() {
		t.Error("to invalidate it again changed something")
	}
	// Another key may have the same secret later. It is not affected.
	second := newKey(m.scope, newID, ID{})
	second.Hash = hashOf(editorKey)
	m.must(second)
	for range 2 {
		if k, _, ok := m.store.State().Key(second.Hash); !ok || k.ID != newID {
			t.Errorf("the secret finds %+v, %v", k, ok)
		}
		m.restart()
	}

	for _, c := range []struct {
		body *InvalidateKey
		want refusal
	}{
		{&InvalidateKey{builtInScope, ID{77}}, because(base.KeyNotFound, ID{77}, "remit")},
		{&InvalidateKey{m.scope, viewerKey}, because(base.KeyNotFound, viewerKey, "production")},
		{&InvalidateKey{builtInScope, appKey}, because(base.KeyNotFound, appKey, "remit")},
		{&InvalidateKey{builtInScope, acmeKey}, because(base.KeyNotFound, acmeKey)},
		{&InvalidateKey{acmeBuiltIn, viewerKey}, because(base.KeyNotFound, viewerKey)},
		{&InvalidateKey{builtInScope, deletedKey}, because(base.KeyNotFound, deletedKey)},
		{&InvalidateKey{Scope{Organisation: ID{1}, Project: ID{60}}, deletedKey}, because(base.ProjectNotFound, ID{60})},
		{&InvalidateKey{Scope{Organisation: ID{77}, Project: remitID}, viewerKey}, because(base.OrganisationNotFound, ID{77})},
	} {
		m.refuses(byCluster(c.body), c.want)
	}
}

// TestSecretOfInvalidKey: the sweep of a deleted project's key does not affect a later key with the
// same secret.
func TestSecretOfInvalidKey(t *testing.T) {
	m := newFixtureWithKeys(t)
	first := newKey(m.scope, ID{70}, ID{})
	m.must(first)
	m.must(&InvalidateKey{m.scope, first.ID})
	second := newKey(builtInScope, ID{71}, ID{})
	second.Hash = first.Hash
	m.must(second)
	m.must(&DeleteProject{m.scope})
	m.must(&SweepKeys{1000})
	m.must(&SweepKeys{1000})
	if _, ok := m.store.State().keys.ids.Get(base.MapKey(first.ID)); ok {
		t.Error("the first key was not swept")
	}
	if k, _, ok := m.store.State().Key(first.Hash); !ok || k.ID != second.ID {
		t.Errorf("the secret finds %+v, %v", k, ok)
	}
}

// TestLastOwner: an organisation always has a valid key that owns it.
func TestLastOwner(t *testing.T) {
	m := newFixtureWithKeys(t)
	last := because(base.LastOwner)
	revoke := func(key ID) *Revoke { return &Revoke{builtInScope, KeyPrincipal(key), own(), nil, []ID{roleOwner}} }
	refusedAll := func() {
		t.Helper()
		for _, c := range []*Command{byCluster(revoke(rootID)), by(rootID, revoke(rootID)), byCluster(&Revoke{builtInScope, KeyPrincipal(rootID), own() + "/", []ID{permissionID("role.get")}, []ID{roleViewer, roleOwner}})} {
			m.refuses(c, last)
		}
	}
	// With a second operator, only ownership can be the reason.
	operator := newKey(builtInScope, ID{96}, ID{})
	operator.Operator = true
	m.must(operator)
	refusedAll()
	m.refuses(by(rootID, &InvalidateKey{builtInScope, rootID}), last)
	m.refuses(byCluster(&InvalidateKey{builtInScope, rootID}), last)

	// None of these can replace the owner: a principal that is not a key, a key of another project,
	// one that owns only a part, and an invalid one.
	m.must(&PutGrant{builtInScope, "usr_boss", own(), nil, []ID{roleOwner}})
	m.must(&PutGrant{builtInScope, KeyPrincipal(appKey), own(), nil, []ID{roleOwner}})
	m.must(&PutGrant{builtInScope, KeyPrincipal(editorKey), own() + "/*", nil, []ID{roleOwner}})
	m.must(newKey(builtInScope, ID{95}, roleOwner))
	m.must(&InvalidateKey{builtInScope, ID{95}})
	m.must(&PutGrant{builtInScope, KeyPrincipal(viewerKey), own(), everyPermission(), nil}) // all permissions, but not the role
	refusedAll()
	for _, body := range []Body{ // all of these may be removed
		&Revoke{builtInScope, "usr_boss", own(), nil, []ID{roleOwner}},
		&Revoke{builtInScope, KeyPrincipal(appKey), own(), nil, []ID{roleOwner}},
		&Revoke{builtInScope, KeyPrincipal(appKey), own(), nil, []ID{roleOwner}},
		&Revoke{builtInScope, KeyPrincipal(editorKey), own() + "/*", nil, []ID{roleOwner}},
		&Revoke{builtInScope, KeyPrincipal(rootID), own(), nil, []ID{roleViewer}},
		&Revoke{builtInScope, KeyPrincipal(rootID), own("x"), nil, []ID{roleOwner}},
		&Revoke{builtInScope, KeyPrincipal(viewerKey), own(), nil, []ID{roleOwner}},
		&PutGrant{builtInScope, KeyPrincipal(rootID), own(), nil, []ID{roleOwner}}, // changes nothing
		&InvalidateKey{m.scope, appKey},
	} {
		m.must(body)
		refusedAll()
	}

	// With a second owner, either may be removed, but not both.
	m.must(&PutGrant{builtInScope, KeyPrincipal(viewerKey), own(), nil, []ID{roleOwner}})
	m.restart()
	m.mustBy(by(rootID, revoke(rootID))) // the key is an operator, and so is the sender
	m.refuses(byCluster(revoke(viewerKey)), last)
	m.refuses(byCluster(&InvalidateKey{builtInScope, viewerKey}), last)
	m.must(&InvalidateKey{builtInScope, rootID})
	m.restart()
	m.refuses(byCluster(&InvalidateKey{builtInScope, viewerKey}), last)
	if ownerCount(m.organisation()) != 1 {
		t.Errorf("there are %d owners", ownerCount(m.organisation()))
	}

	// Two owners are removed in one batch: the second one stays.
	m.must(newKey(builtInScope, ID{94}, roleOwner))
	results := m.play(byCluster(&InvalidateKey{builtInScope, ID{94}}), byCluster(revoke(viewerKey)))
	if results[0].Err != nil || !last.Is(results[1].Err) {
		t.Errorf("in one batch: %v, %v", results[0].Err, results[1].Err)
	}
	// Each organisation needs an owner of its own.
	m.refuses(byCluster(&InvalidateKey{acmeBuiltIn, acmeKey}), last)
}

// TestLastOperator: a cluster always has an operator, and only operators can remove one.
func TestLastOperator(t *testing.T) {
	m := newFixtureWithKeys(t)
	owner, operator := ID{95}, ID{96}
	m.must(newKey(builtInScope, owner, roleOwner))
	m.refuses(by(owner, &InvalidateKey{builtInScope, rootID}), because(base.OperatorRequired))
	m.refuses(byCluster(&InvalidateKey{builtInScope, rootID}), because(base.LastOperator))
	m.refuses(by(rootID, &InvalidateKey{builtInScope, rootID}), because(base.LastOperator))
	c := newKey(builtInScope, operator, ID{})
	c.Operator = true
	m.mustBy(by(rootID, c))
	m.refuses(by(owner, &InvalidateKey{builtInScope, operator}), because(base.OperatorRequired))
	m.mustBy(by(operator, &InvalidateKey{builtInScope, rootID}))
	if s := m.store.State(); s.IsOperator(rootID) || !s.IsOperator(operator) || len(s.operators) != 1 {
		t.Errorf("the operators are %v", s.operators)
	}
	m.restart()
	m.refuses(by(operator, &InvalidateKey{builtInScope, operator}), because(base.LastOperator))
	m.refuses(by(rootID, &DeleteOrganisation{acmeScope.Organisation}), because(base.KeyInvalid))
	// An operator whose admin permissions are revoked is still an operator.
	m.must(&Revoke{builtInScope, KeyPrincipal(operator), own(), nil, []ID{roleOwner}})
	m.mustBy(by(operator, &DeleteOrganisation{acmeScope.Organisation}))
}

// TestKeys: the list is sorted by name, then by id.
func TestKeys(t *testing.T) {
	m := newFixtureWithKeys(t)
	for i, name := range []string{"b", "a", "b", "ab", "B"} {
		c := newKey(m.scope, ID{70, byte(i)}, ID{})
		c.Name, c.Hash = name, [32]byte{70, byte(i)}
		m.must(c)
	}
	m.must(&InvalidateKey{m.scope, ID{70, 1}})
	for range 2 {
		var got, behind []string
		for k := range m.project().Keys("") {
			got = append(got, fmt.Sprint(k.Name, k.ID[1]))
		}
		if want := "B4 a1 ab3 b0 b2 key 440"; strings.Join(got, " ") != want {
			t.Errorf("the keys are %q, want %q", got, want)
		}
		for k := range m.project().Keys(KeyPlace("b", ID{70, 0})) {
			behind = append(behind, fmt.Sprint(k.Name, k.ID[1]))
		}
		if want := "b2 key 440"; strings.Join(behind, " ") != want {
			t.Errorf("behind the first b there are %q, want %q", behind, want)
		}
		m.restart()
	}
	for range m.project().Keys("") {
		break
	}
}
