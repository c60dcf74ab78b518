package fsm

import (
	"fmt"
	"slices"
	"testing"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/project"
)

// goldenScopes use what level 18 adds. Below it, the commands of scopes fail. At it, only the last two do.
func goldenScopes(round byte) (log []*Command) {
	permission, standard, custom, gone := goldenID(0x7f), ID{0x1b, round, 1}, ID{0x1b, round, 2}, ID{0x1b, round, 3}
	const uuid = "0f8fad5b-d9cb-469f-a165-70867728950e" // which the estimate of level 18 counts as shorter
	swept, large := ID{0x1b, round, 4}, "group:large@/ws/1"
	var members []string
	for i := range base.MaxRemovedAtOnce + 1 {
		members = append(members, fmt.Sprint(i))
	}
	for i, body := range []Body{
		&PutPermission{goldenScope, permission, "tenant.read", "", nil},
		&PutRole{goldenScope, standard, "standard " + string('a'+round), "", nil, nil, nil},
		&PutGrant{goldenScope, uuid, "/uuids/" + uuid, nil, []ID{standard}},
		&PutGroup{goldenScope, GroupPrefix + uuid, ""}, &AddMembers{goldenScope, GroupPrefix + uuid, []string{uuid}},
		&PutScopedRole{goldenScope, custom, "prüfer@/ws/1", "Reviews", nil, &IncludedRoles{Roles: []ID{standard}}, nil},
		&PutScopedRole{goldenScope, gone, "prüfer@/ws/1-b", "", []ID{permission}, &IncludedRoles{Roles: []ID{standard}}, nil},
		&PutScopedGroup{goldenScope, "group:eng@/ws/1", "Engineers"},
		&PutScopedGroup{goldenScope, "group:eng@/ws/1-b", ""},
		&AddMembers{goldenScope, "group:eng@/ws/1", []string{"leaver", "stayer"}},
		&AddMembers{goldenScope, "group:eng@/ws/1-b", []string{"leaver"}},
		&PutGrant{goldenScope, "group:eng@/ws/1", "/ws/1/docs", nil, []ID{custom}},
		&PutGrant{goldenScope, "leaver", "/ws/1", nil, []ID{custom}},
		&PutGrant{goldenScope, "leaver", "/ws/1-b/*", nil, []ID{gone}},
		&CloseResource{goldenScope, "/ws/1/private", false},
		&UpdateRole{goldenScope, standard, "", "", []ID{permission}, nil, nil},
		&RemovePrincipalFrom{goldenScope, "leaver", "/ws/1"},
		&EndAccessInProjects{goldenScope.Organisation, []ID{goldenScope.Project, goldenBuiltIn.Project}, goldenEnd},
		// These leave a half-swept scope, a kept deletion and a half-swept group.
		&PutScopedRole{goldenScope, swept, "swept@/ws/1", "", nil, nil, nil},
		&PutGrant{goldenScope, "a", "/ws/1/a", nil, []ID{swept}}, &PutGrant{goldenScope, "b", "/ws/1/b", nil, []ID{swept}},
		&DeleteRole{goldenScope, swept}, &Sweep{goldenScope, 2, true},
		&RemoveResource{goldenScope, "/ws/1-b", false},
		&PutScopedGroup{goldenScope, large, ""}, &AddMembers{goldenScope, large, members[:1]}, &AddMembers{goldenScope, large, members[1:]},
		&DeleteGroup{goldenScope, large, false},
		&PutGrant{goldenScope, "stayer", "/ws/2", nil, []ID{custom}},
		&MoveResource{goldenScope, "/ws/1", "/ws/2"},
	} {
		c := goldenRequest(0, body)
		c.Envelope.Request, c.Envelope.Time = ID{0x1c, round, byte(i)}, 1_800_300_000_000
		log = append(log, c)
	}
	return log
}

// goldenTenantKey has a key manage one tenant. Only the last command fails, since it names another tenant's role.
func goldenTenantKey() []*Command {
	key, role, group := goldenID(0x50), ID{0x1d, 1}, "group:own@/ws/3"
	tenant := ManagementURI(goldenScope.Organisation, "project", "production", "resource", "ws", "3")
	log := []*Command{
		byCluster(&CreateKey{goldenScope, key, "tenant", [32]byte{0x60}, ID{}, false, "", false}),
		byCluster(&PutGrant{goldenBuiltIn, KeyPrincipal(key), tenant, nil, []ID{builtInRoleID(RoleEditor)}}),
	}
	for i, body := range []Body{
		&PutScopedRole{goldenScope, role, "own@/ws/3", "", nil, nil, nil}, &UpdateRole{goldenScope, role, "mine@/ws/3", "", nil, nil, nil},
		&PutScopedGroup{goldenScope, group, ""}, &PutGrant{goldenScope, group, "/ws/3", nil, []ID{role}}, &AddMembers{goldenScope, group, []string{"anna"}},
		&DeleteRole{goldenScope, role}, &UndeleteRole{goldenScope, role, "mine@/ws/3", ""},
		&PutScopedRole{goldenScope, ID{0x1d, 2}, "prüfer@/ws/1", "", nil, nil, nil},
	} {
		log = append(log, sent(key, ID{0x1e, byte(i)}, uint64(i), body))
	}
	return log
}

// goldenLogOfLevel18 is what that log has behind the one of level 17.
func goldenLogOfLevel18() []*Command {
	return slices.Concat(goldenScopes(0), []*Command{byCluster(&RaiseLevel{18})}, goldenScopes(1), goldenTenantKey())
}

// goldenStateOfLevel18 adds three tenants, one of which is deleted.
func goldenStateOfLevel18(t testing.TB) *State {
	m := &machine{t: t, store: newStore(t), scope: goldenScope}
	m.store.publish(goldenStateOfLevel17(t))
	m.index = m.store.Revision()
	m.must(&RaiseLevel{18})
	results := m.play(goldenScopes(0)...)
	for i, r := range results {
		if (r.Err != nil) != (i >= len(results)-2) {
			t.Fatalf("command %d: %v", i, r.Err)
		}
	}
	results = m.play(goldenTenantKey()...)
	for i, r := range results {
		if (r.Err != nil) != (i == len(results)-1) {
			t.Fatalf("command %d of the tenant's key: %v", i, r.Err)
		}
	}
	if p := m.store.State().projectIn(goldenScope); sweepOf(p).Sweep.Scoped == nil || project.ViewOf(p).KeptDeletions().Len() == 0 || deletedGroupCount(p) == 0 {
		t.Fatalf("the sweep is %+v, with %d kept deletions", sweepOf(p).Sweep, project.ViewOf(p).KeptDeletions().Len())
	}
	return m.store.State()
}
