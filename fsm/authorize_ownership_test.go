package fsm

import (
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/remit-io/remit/fsm/internal/base"
)

// everyPermission returns all built-in permissions. An owner has more than these.
func everyPermission() []ID {
	var all []ID
	for name := range ManagementPermissions() {
		all = append(all, permissionID(name))
	}
	return all
}

// TestOwnershipIsMoreThanToday: somebody with all permissions can grant each of them, and still
// cannot make an owner.
func TestOwnershipIsMoreThanToday(t *testing.T) {
	m := newFixtureWithKeys(t)
	mighty := KeyPrincipal(emptyKey)
	m.must(&PutGrant{builtInScope, mighty, own(), everyPermission(), []ID{roleEditor, roleViewer}})
	grant := func(uri string, permissions, roles []ID) *Command {
		return by(emptyKey, &PutGrant{builtInScope, mighty, uri, permissions, roles}, [2]string{"principal.assignment.create", uri})
	}
	m.mustBy(grant(own("a"), everyPermission(), []ID{roleEditor, roleViewer}))
	for _, uri := range []string{own(), own("a"), own("project", "production", "resource"), own("project") + "/*"} {
		m.refuses(grant(uri, nil, []ID{roleOwner}), missingOwner(uri))
		m.refuses(grant(uri, everyPermission(), []ID{roleViewer, roleOwner}), missingOwner(uri))
	}
	m.refuses(by(emptyKey, newKey(builtInScope, newID, roleOwner)), missingOwner(own()))
	m.refuses(by(emptyKey, newKey(m.scope, newID, roleOwner)), missingOwner(own()))
	m.mustBy(by(emptyKey, newKey(builtInScope, newID, roleEditor)))

	// This takes the owner role itself, on the resource or above.
	m.must(&PutGrant{builtInScope, mighty, own("project", "a"), nil, []ID{roleOwner}})
	m.must(&PutGrant{builtInScope, mighty, own("role") + "/*", nil, []ID{roleOwner}})
	for _, uri := range []string{own("project", "a"), own("project", "a", "resource", "x"), own("project", "a") + "/*", own("role") + "/*", own("role", "x", "y")} {
		m.mustBy(grant(uri, nil, []ID{roleOwner}))
	}
	for _, uri := range []string{own("project"), own("project", "b"), own("project", "ab"), own("project") + "/*", own("role"), own("roles", "x"), own() + "/*/x", own()} {
		m.refuses(grant(uri, nil, []ID{roleOwner}), missingOwner(uri))
	}
	m.restart()
	m.refuses(grant(own(), nil, []ID{roleOwner}), missingOwner(own()))
	m.must(&Revoke{builtInScope, mighty, own("project", "a"), nil, []ID{roleOwner}})
	m.refuses(grant(own("project", "a"), nil, []ID{roleOwner}), missingOwner(own("project", "a")))
	if m.organisation().Holds(mighty, RoleOwner, own()) {
		t.Error("ownership is a permission with a name")
	}

	long := own("role") + strings.Repeat("/文", 300)
	if _, err := m.store.State().Try(grant(long, nil, []ID{roleOwner})); err == nil || !utf8.ValidString(err.Error()) {
		t.Errorf("on a long URI: %v", err)
	}
}

// ownerRemovals returns the commands that take away a key's ownership.
func ownerRemovals(key ID) []Body {
	return []Body{
		&Revoke{builtInScope, KeyPrincipal(key), own(), nil, []ID{roleOwner}},
		&Revoke{builtInScope, KeyPrincipal(key), own() + "/", []ID{permissionID("role.get")}, []ID{roleViewer, roleOwner}},
		&InvalidateKey{builtInScope, key},
	}
}

// TestWhoRemovesOwners: only owners can remove an owner, and only operators can remove an operator.
func TestWhoRemovesOwners(t *testing.T) {
	owner, second, operator, plain := ID{90}, ID{91}, ID{92}, ID{93}
	build := func() *machine {
		m := newFixtureWithKeys(t)
		m.must(newKey(builtInScope, owner, roleOwner))
		m.must(newKey(builtInScope, second, roleOwner))
		for key, role := range map[ID]ID{operator: roleOwner, plain: {}} { // plain has no admin permissions here
			c := newKey(builtInScope, key, role)
			c.Operator = true
			m.must(c)
		}
		m.must(&PutGrant{builtInScope, KeyPrincipal(emptyKey), own(), everyPermission(), nil})
		m.must(&PutGrant{builtInScope, KeyPrincipal(viewerKey), own() + "/*", nil, []ID{roleOwner}}) // only below the organisation
		return m
	}
	m := build()
	for _, c := range []struct {
		caller, victim ID
		refused        refusal
	}{
		{editorKey, second, missingOwner(own())},
		{emptyKey, second, missingOwner(own())},
		{viewerKey, second, missingOwner(own())},
		{plain, second, missingOwner(own())}, // an operator is no owner
		{editorKey, operator, because(base.OperatorRequired)},
		{emptyKey, operator, because(base.OperatorRequired)},
		{owner, operator, because(base.OperatorRequired)},
		{owner, rootID, because(base.OperatorRequired)},
		{owner, second, refusal{}},
		{second, second, refusal{}},
		{operator, second, refusal{}},
		{plain, operator, refusal{}}, // and need not be an owner
		{rootID, operator, refusal{}},
		{operator, operator, refusal{}},
		{ID{}, second, refusal{}}, // the cluster itself
		{ID{}, operator, refusal{}},
	} {
		for _, body := range ownerRemovals(c.victim) {
			command := by(c.caller, body)
			if c.caller == (ID{}) {
				command = byCluster(body)
			}
			if c.refused.Problem != "" {
				m.refuses(command, c.refused)
				continue
			}
			m := build()
			before := ownerCount(m.organisation())
			m.mustBy(command)
			for range 2 {
				if ownerCount(m.organisation()) != before-1 {
					t.Errorf("%T by %x leaves %d owners of %d", body, c.caller[:1], ownerCount(m.organisation()), before)
				}
				m.restart()
			}
		}
	}

	// Grants that do not make a key an owner can be revoked as before.
	for _, body := range []Body{
		&PutGrant{builtInScope, KeyPrincipal(editorKey), own("x"), nil, []ID{roleOwner}},
		&PutGrant{builtInScope, KeyPrincipal(appKey), own(), nil, []ID{roleOwner}},
		&PutGrant{builtInScope, "usr_boss", own(), nil, []ID{roleOwner}},
	} {
		m.must(body)
	}
	for _, body := range []Body{
		&Revoke{builtInScope, KeyPrincipal(editorKey), own("x"), nil, []ID{roleOwner}},
		&Revoke{builtInScope, KeyPrincipal(appKey), own(), nil, []ID{roleOwner}},
		&Revoke{builtInScope, "usr_boss", own(), nil, []ID{roleOwner}},
		&Revoke{builtInScope, KeyPrincipal(owner), own(), nil, []ID{roleViewer}},
		&Revoke{builtInScope, KeyPrincipal(owner), own("x"), nil, []ID{roleOwner}},
		&Revoke{builtInScope, KeyPrincipal(plain), own(), nil, []ID{roleOwner}}, // never had it
		&InvalidateKey{m.scope, appKey},
		&InvalidateKey{builtInScope, invalidKey}, // again
	} {
		m.mustBy(by(emptyKey, body))
	}

	// A sender who has just lost ownership cannot use it any more.
	m = build()
	results := m.play(byCluster(ownerRemovals(owner)[0]), by(owner, ownerRemovals(second)[0]))
	if results[0].Err != nil || !missingOwner(own()).Is(results[1].Err) {
		t.Errorf("in one batch: %v, %v", results[0].Err, results[1].Err)
	}
}

// TestWhyOwnersStay: those who may not remove an owner do not learn whether it is the last one.
func TestWhyOwnersStay(t *testing.T) {
	m := newFixtureWithKeys(t)
	acmeRoot, admin := ManagementURI(acmeScope.Organisation), ID{94}
	m.must(newKey(acmeBuiltIn, admin, ID{}))
	m.must(&PutGrant{acmeBuiltIn, KeyPrincipal(admin), acmeRoot, everyPermission(), nil})
	for _, body := range []Body{&Revoke{acmeBuiltIn, KeyPrincipal(acmeKey), acmeRoot, nil, []ID{roleOwner}}, &InvalidateKey{acmeBuiltIn, acmeKey}} {
		m.refuses(by(admin, body), missingOwner(acmeRoot))
		m.refuses(by(acmeKey, body), because(base.LastOwner))
		m.refuses(byCluster(body), because(base.LastOwner))
	}
	for _, body := range ownerRemovals(rootID) { // the last of both
		m.refuses(by(editorKey, body), because(base.OperatorRequired))
		last := because(base.LastOwner)
		if _, ok := body.(*InvalidateKey); ok {
			last = because(base.LastOperator)
		}
		m.refuses(by(rootID, body), last)
	}
	operator := newKey(builtInScope, ID{95}, ID{})
	operator.Operator = true
	m.must(operator)
	for _, body := range ownerRemovals(rootID) {
		m.refuses(by(editorKey, body), because(base.OperatorRequired))
		m.refuses(by(operator.ID, body), because(base.LastOwner))
	}
}
