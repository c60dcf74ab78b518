package fsm

import (
	"fmt"
	"testing"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/project"
)

// TestOwnersForGood: an organisation keeps an owner that does not expire, and the cluster a key.
func TestOwnersForGood(t *testing.T) {
	other := ID{90}
	principal := KeyPrincipal(other)
	ownership := func(key ID) *Revoke { return &Revoke{builtInScope, KeyPrincipal(key), own(), nil, []ID{roleOwner}} }
	operator := newKey(builtInScope, ID{91}, ID{})
	operator.Operator = true
	for name, c := range map[string]struct {
		before []*Command
		owners int // the root key is one
	}{
		"a key that ends":            {[]*Command{expiring(50, newKey(builtInScope, other, roleOwner))}, 1},
		"a key that will end":        {[]*Command{byCluster(newKey(builtInScope, other, roleOwner)), expiring(50, &InvalidateKey{builtInScope, other})}, 1},
		"a role that ends":           {[]*Command{byCluster(newKey(builtInScope, other, ID{})), expiring(50, &PutGrant{builtInScope, principal, own(), nil, []ID{roleOwner}})}, 1},
		"a role that will end":       {[]*Command{byCluster(newKey(builtInScope, other, roleOwner)), expiring(50, ownership(other))}, 1},
		"both end":                   {[]*Command{expiring(60, newKey(builtInScope, other, roleOwner)), expiring(50, ownership(other))}, 1},
		"a key that has ended":       {[]*Command{expiring(50, newKey(builtInScope, other, roleOwner)), byCluster(&EndAccess{builtInScope, 50})}, 1},
		"a role that has ended":      {[]*Command{byCluster(newKey(builtInScope, other, roleOwner)), expiring(50, ownership(other)), byCluster(&EndAccess{builtInScope, 50})}, 1},
		"a key of another project":   {[]*Command{byCluster(newKey(productionScope, other, roleOwner))}, 1},
		"another role that ends":     {[]*Command{byCluster(newKey(builtInScope, other, roleOwner)), expiring(50, &PutGrant{builtInScope, principal, own(), nil, []ID{roleViewer}})}, 2},
		"a role that ends no more":   {[]*Command{byCluster(newKey(builtInScope, other, roleOwner)), expiring(50, ownership(other)), byCluster(&PutGrant{builtInScope, principal, own(), nil, []ID{roleOwner}})}, 2},
		"a role elsewhere that ends": {[]*Command{byCluster(newKey(builtInScope, other, roleOwner)), expiring(50, &PutGrant{builtInScope, principal, own("x"), nil, []ID{roleOwner}})}, 2},
	} {
		t.Run(name, func(t *testing.T) {
			m := newFixtureWithKeys(t)
			m.must(operator)
			for _, command := range c.before {
				m.mustBy(command)
			}
			for range 2 {
				if ownerCount(m.organisation()) != c.owners {
					t.Errorf("there are %d owners, want %d", ownerCount(m.organisation()), c.owners)
				}
				m.checkExpiries()
				m.restart()
			}
			for _, command := range []*Command{
				expiring(70, ownership(rootID)), byCluster(ownership(rootID)), expiring(70, &InvalidateKey{builtInScope, rootID}), byCluster(&InvalidateKey{builtInScope, rootID}),
			} {
				if c.owners == 1 {
					m.refuses(command, because(base.LastOwner))
				} else if _, err := m.store.State().Try(command); err != nil {
					t.Errorf("%T until %d comes to %v", command.Body, command.Envelope.Until, err)
				}
			}
		})
	}
}

// TestOperatorsForGood: the cluster keeps a key that does not expire.
func TestOperatorsForGood(t *testing.T) {
	m := newFixtureWithKeys(t)
	m.must(newKey(builtInScope, ID{90}, roleOwner)) // so that the root key may go
	second := newKey(builtInScope, ID{91}, ID{})
	second.Operator = true
	m.mustBy(expiring(50, second))
	for range 2 {
		m.refuses(byCluster(&InvalidateKey{builtInScope, rootID}), because(base.LastOperator))
		m.refuses(expiring(60, &InvalidateKey{builtInScope, rootID}), because(base.LastOperator))
		m.restart()
	}
	if _, err := m.store.State().Try(byCluster(&InvalidateKey{builtInScope, ID{91}})); err != nil {
		t.Errorf("a cluster key that ends cannot go: %v", err)
	}
	m.refuses(expiringBy(ID{90}, 40, &InvalidateKey{builtInScope, ID{91}}), because(base.OperatorRequired))

	third := newKey(builtInScope, ID{92}, ID{})
	third.Operator = true
	m.must(third)
	m.mustBy(expiring(60, &InvalidateKey{builtInScope, rootID}))
	m.refuses(expiring(60, &InvalidateKey{builtInScope, ID{92}}), because(base.LastOperator))
	m.must(&EndAccess{builtInScope, 60})
	if s := m.store.State(); len(s.operators) != 1 || !s.IsOperator(ID{92}) {
		t.Errorf("the operators are %v", s.operators)
	}
	m.checkExpiries()
}

// TestGivenForTooLong: what somebody has until a time can be given on until that time at most, in the administration.
func TestGivenForTooLong(t *testing.T) {
	brief, lasting := ID{90}, ID{91}
	m := newFixtureWithKeys(t)
	production := own("project", "production")
	m.mustBy(expiring(500, newKey(builtInScope, brief, roleOwner)))
	m.must(newKey(builtInScope, lasting, ID{}))
	for _, c := range []struct {
		expiry int64
		uri    string
		role   ID
	}{
		{100, own(), roleEditor}, {200, own("project"), roleEditor}, {0, own("project") + "/*", roleViewer}, {300, production, roleOwner},
	} {
		m.mustBy(expiring(c.expiry, &PutGrant{builtInScope, KeyPrincipal(lasting), c.uri, nil, []ID{c.role}}))
	}
	for _, c := range []struct {
		key  ID
		uri  string
		role ID
		most int64 // how long it can be given; 0 if for good
	}{
		{brief, own(), roleOwner, 500},
		{brief, production, roleViewer, 500},
		{lasting, own(), roleViewer, 100},
		{lasting, own("role"), roleEditor, 100},
		{lasting, own("project"), roleEditor, 200},
		{lasting, production, roleViewer, 0},
		{lasting, production, roleEditor, 300},
		{lasting, production, roleOwner, 300},
		{lasting, own("project") + "/*", roleViewer, 0},
		{lasting, own("project", "staging"), roleEditor, 200},
		{rootID, own(), roleOwner, 0},
	} {
		for _, principal := range []string{"u", KeyPrincipal(c.key)} { // nor does it last longer for oneself
			give := &PutGrant{builtInScope, principal, c.uri, nil, []ID{c.role}}
			if c.most == 0 {
				if _, err := m.store.State().Try(by(c.key, give)); err != nil {
					t.Errorf("%x cannot give %s on %s: %v", c.key[:1], c.role, c.uri, err)
				}
				continue
			}
			m.refuses(by(c.key, give), because(base.GivenTooLong, base.UTC(c.most)))
			m.refuses(expiringBy(c.key, c.most+1, give), because(base.GivenTooLong, base.UTC(c.most)))
			if _, err := m.store.State().Try(expiringBy(c.key, c.most, give)); err != nil {
				t.Errorf("%x cannot give %s on %s until %d: %v", c.key[:1], c.role, c.uri, c.most, err)
			}
		}
	}
	// A key that expires makes none that lasts longer, not even one without admin permissions.
	for _, c := range []struct {
		key  ID
		role ID
		most int64
	}{
		{brief, ID{}, 500}, {brief, roleViewer, 500}, {lasting, roleViewer, 100},
	} {
		for i, scope := range []Scope{builtInScope, m.scope} {
			create := newKey(scope, ID{70, byte(i)}, c.role)
			m.refuses(by(c.key, create), because(base.GivenTooLong, base.UTC(c.most)))
			m.refuses(expiringBy(c.key, c.most+1, create), because(base.GivenTooLong, base.UTC(c.most)))
			if _, err := m.store.State().Try(expiringBy(c.key, c.most, create)); err != nil {
				t.Errorf("%x cannot create a key until %d: %v", c.key[:1], c.most, err)
			}
		}
	}
	// What is not administration can be given for good.
	m.mustBy(by(brief, &PutGrant{m.scope, "u", "/a", []ID{readID}, nil}))
	m.must(&EndAccess{builtInScope, 1000})
	if !m.allows("u", "/a", "doc.read") {
		t.Error("a grant ended with the key of its author")
	}
	m.refuses(by(brief, &PutGrant{m.scope, "u", "/a", []ID{readID}, nil}), because(base.KeyInvalid))
	if got, want := m.organisation().Holds(KeyPrincipal(lasting), "role.get", production), true; got != want {
		t.Errorf("what lasts is held: %v", got)
	}
	if got := fmt.Sprint(project.HeldBy(m.organisation(), KeyPrincipal(lasting), own())); got != "0" {
		t.Errorf("what ended gives %s", got)
	}
}
