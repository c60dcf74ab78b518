package fsm

import "testing"

// goldenScopes use what level 18 adds. Below it, the commands of scopes fail. At it, only the last two do.
func goldenScopes(round byte) (log []*Command) {
	permission, standard, custom, gone := goldenID(0x7f), ID{0x1b, round, 1}, ID{0x1b, round, 2}, ID{0x1b, round, 3}
	for i, body := range []Body{
		&PutPermission{goldenScope, permission, "tenant.read", "", nil},
		&PutRole{goldenScope, standard, "standard " + string('a'+round), "", nil, nil},
		&PutScopedRole{goldenScope, custom, "prüfer@/ws/1", "Reviews", nil, &IncludedRoles{[]ID{standard}}},
		&PutScopedRole{goldenScope, gone, "prüfer@/ws/1-b", "", []ID{permission}, &IncludedRoles{[]ID{standard}}},
		&PutScopedGroup{goldenScope, "group:eng@/ws/1", "Engineers"},
		&PutScopedGroup{goldenScope, "group:eng@/ws/1-b", ""},
		&AddMembers{goldenScope, "group:eng@/ws/1", []string{"leaver", "stayer"}},
		&AddMembers{goldenScope, "group:eng@/ws/1-b", []string{"leaver"}},
		&PutGrant{goldenScope, "group:eng@/ws/1", "/ws/1/docs", nil, []ID{custom}},
		&PutGrant{goldenScope, "leaver", "/ws/1", nil, []ID{custom}},
		&PutGrant{goldenScope, "leaver", "/ws/1-b/*", nil, []ID{gone}},
		&CloseResource{goldenScope, "/ws/1/private", false},
		&UpdateRole{goldenScope, standard, "", "", []ID{permission}, nil},
		&RemovePrincipalFrom{goldenScope, "leaver", "/ws/1"},
		&RemoveResource{goldenScope, "/ws/1-b"},
		&PutGrant{goldenScope, "stayer", "/ws/2", nil, []ID{custom}},
		&MoveResource{goldenScope, "/ws/1", "/ws/2"},
	} {
		c := goldenRequest(0, body)
		c.Envelope.Request, c.Envelope.Time = ID{0x1c, round, byte(i)}, 1_800_300_000_000
		log = append(log, c)
	}
	return log
}

// goldenLogOfLevel18 is what that log has behind the one of level 17.
func goldenLogOfLevel18() []*Command {
	return append(append(goldenScopes(0), byCluster(&RaiseLevel{18})), goldenScopes(1)...)
}

// goldenStateOfLevel18 adds two tenants, one of which is deleted.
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
	return m.store.State()
}
