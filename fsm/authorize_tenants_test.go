package fsm

import (
	"bytes"
	"testing"

	"github.com/remit-io/remit/fsm/internal/base"
)

var (
	confinedKey, exemptKey  = ID{0x71}, ID{0x72}
	staffRoleID, paidRoleID = ID{0x73}, ID{0x74}
)

// makeTenant gives a principal the admin grants of the tenant /ws/1.
func (m *machine) makeTenant(principal string) {
	m.must(&PutGrant{builtInScope, principal, inProduction("ws", "1"), nil, []ID{roleEditor}})
	m.must(&PutGrant{builtInScope, principal, own("permission"), []ID{permissionID("permission.get")}, nil})
	m.must(&PutGrant{builtInScope, principal, own("role"), []ID{permissionID("role.get")}, nil})
}

// newTenantsFixture has a confined and an exempt key of one tenant, and two roles with a reserved permission. One is tenant-grantable.
func newTenantsFixture(t *testing.T) *machine {
	m := newFixtureWithKeysAt(t, base.LevelOfConfinement)
	confinable := newKey(m.scope, confinedKey, ID{})
	confinable.Confinable = true
	m.must(confinable)
	m.must(newKey(m.scope, exemptKey, ID{}))
	m.makeTenant(KeyPrincipal(confinedKey))
	m.makeTenant(KeyPrincipal(exemptKey))
	m.must(m.reserving(writeID))
	m.must(&PutRole{Scope: m.scope, ID: staffRoleID, Name: "staff", Permissions: []ID{writeID}})
	m.must(&PutRole{Scope: m.scope, ID: paidRoleID, Name: "paid", Permissions: []ID{writeID}, TenantGrantable: new(true)})
	return m
}

func TestWhoIsConfined(t *testing.T) {
	m := newTenantsFixture(t)
	m.must(m.provider("corp"))
	m.makeTenant("corp/anna")
	m.must(m.stopOn("ben", "/ws/1"))
	grant, start := &PutGrant{m.scope, "ben", "/ws/1", nil, []ID{staffRoleID}}, m.startOn("ben", "/ws/1")

	m.refuses(by(confinedKey, grant), because(base.RoleWithheld, "staff"))
	m.refuses(by(confinedKey, start), because(base.StoppedByProject, "/ws/1"))
	m.refuses(m.as("corp/anna", nil, grant), because(base.RoleWithheld, "staff"))
	m.refuses(m.as("corp/anna", nil, start), because(base.StoppedByProject, "/ws/1"))
	m.mustBy(by(exemptKey, grant))
	m.mustBy(by(exemptKey, start))

	m.must(&PutGrant{builtInScope, KeyPrincipal(confinedKey), inProduction(), nil, []ID{roleEditor}})
	m.mustBy(by(confinedKey, grant))
}

func TestTenantCannotHideAWithheldRoleByDeletingAnIncludedOne(t *testing.T) {
	m := newTenantsFixture(t)
	outer := ID{0x75}
	m.must(&PutRole{Scope: m.scope, ID: outer, Name: "outer", Includes: &IncludedRoles{Roles: []ID{staffRoleID}}})
	m.must(&DeleteRole{m.scope, staffRoleID})
	m.refuses(by(confinedKey, &PutGrant{m.scope, "ben", "/ws/1", nil, []ID{outer}}), because(base.RoleWithheld, "outer"))
}

func TestTenantsClosedResourcesDoNotDecideItsLinks(t *testing.T) {
	m := newTenantsFixture(t)
	m.must(&PutGrant{m.scope, "support", "/", nil, []ID{staffRoleID}})
	m.must(&PutGrant{m.scope, "anna", "/ws/1/sandbox", nil, []ID{staffRoleID}})
	m.mustBy(by(confinedKey, &CloseResource{m.scope, "/ws/1/sandbox/x", false}))
	m.mustBy(by(confinedKey, &CloseResource{m.scope, "/ws/1/private", false}))
	link := func(child, parent string) *Command {
		return by(confinedKey, &LinkResource{Scope: m.scope, URI: child, Parent: parent})
	}
	m.refuses(link("/ws/1/a", "/ws/1/sandbox/x"), because(base.RoleWithheld, "staff"))
	m.mustBy(link("/ws/1/private/issue", "/ws/1/team"))
}

func TestTenantCannotGrantADeletedWithheldRole(t *testing.T) {
	m := newTenantsFixture(t)
	m.must(&DeleteRole{m.scope, staffRoleID})
	m.must(&DeleteRole{m.scope, paidRoleID})
	m.refuses(by(confinedKey, &ChangeDeletedGrant{Scope: m.scope, Principal: "ben", URI: "/ws/1", ID: staffRoleID}), because(base.AccessWithheld))
	m.mustBy(by(confinedKey, &ChangeDeletedGrant{Scope: m.scope, Principal: "ben", URI: "/ws/1", ID: paidRoleID}))
}

func TestRestoreKeepsWhoHasPlacedAStop(t *testing.T) {
	m := newTenantsFixture(t)
	m.mustBy(by(confinedKey, m.stopOn("anna", "/ws/1")))
	backup := m.store.State()
	m.must(m.stopOn("anna", "/ws/1"))
	m.mustBy(by(confinedKey, m.stopOn("ben", "/ws/1")))
	m.restore(backup)
	m.refuses(by(confinedKey, m.startOn("anna", "/ws/1")), because(base.StoppedByProject, "/ws/1"))
	m.mustBy(by(confinedKey, m.startOn("ben", "/ws/1")))
}

func TestRenameKeepsTheProjectsStop(t *testing.T) {
	m := newTenantsFixture(t)
	m.must(m.provider("corp", withSCIM))
	m.mustBy(by(emptyKey, m.push(1, "anna")))
	m.must(m.stopOn("corp/anna", "/ws/1/a"))
	m.mustBy(by(confinedKey, m.stopOn("corp/anne", "/ws/1/a")))
	m.mustBy(by(confinedKey, m.stopOn("corp/anna", "/ws/1/b")))
	m.mustBy(by(emptyKey, m.push(1, "anne")))
	m.refuses(by(confinedKey, m.startOn("corp/anne", "/ws/1/a")), because(base.StoppedByProject, "/ws/1/a"))
	m.mustBy(by(confinedKey, m.startOn("corp/anne", "/ws/1/b")))
}

// TestGoldenConfinement freezes a state with a confined key, tenant-grantable roles and a tenant's restrictions.
func TestGoldenConfinement(t *testing.T) {
	m := newTenantsFixture(t)
	m.must(&UpdateRole{Scope: m.scope, ID: staffRoleID, Permissions: []ID{writeID}, TenantGrantable: new(true)})
	m.must(&DeleteRole{m.scope, staffRoleID})
	m.mustBy(by(confinedKey, m.stopOn("anna", "/ws/1")))
	m.mustBy(by(confinedKey, &CloseResource{Scope: m.scope, URI: "/ws/1/private"}))
	read, err := ReadSnapshot(bytes.NewReader(golden(t, "snapshot_of_confinement", snapshotOf(t, m.store.State()))))
	if err != nil {
		t.Fatal(err)
	}
	digest := read.Digest()
	golden(t, "digest_of_confinement", digest[:])
	if digest != m.store.State().Digest() {
		t.Error("the snapshot has lost a part of the confinement")
	}
}
