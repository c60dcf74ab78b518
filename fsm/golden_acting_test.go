package fsm

import "testing"

// goldenActing are commands that use all of level 15. The last one is refused.
func goldenActing() (commands []*Command) {
	for i, body := range []Body{
		&PutRole{goldenScope, goldenID(0x2c), "refunder", "", []ID{goldenID(3)}, nil, nil}, &PutRole{goldenScope, goldenID(0x2d), "gone", "", []ID{goldenID(3)}, nil, nil},
		goldenCommands["42_set_conditions"], &SetConditions{goldenScope, goldenID(0x2d), []string{"region in eu, us"}}, &DeleteRole{goldenScope, goldenID(0x2d)},
		&PutGrant{goldenScope, "agent:büro", "/refunds", nil, []ID{goldenID(0x2c)}}, goldenCommands["16_create_key_with_actor"],
		goldenCommands["43_stop"], &Stop{goldenScope, "usr_7", false}, &Stop{goldenScope, "usr_7", true},
		&Stop{goldenScope, "group:eng", false},
	} {
		c := goldenRequest(0, body)
		c.Envelope.Request = ID{0x15, byte(i)}
		commands = append(commands, c)
	}
	return commands
}

// goldenStateOfLevel15 adds roles with conditions, one of them deleted, a key that is bound to an agent, and the agent, stopped.
func goldenStateOfLevel15(t testing.TB) *State {
	m := &machine{t: t, store: newStore(t), scope: goldenScope}
	m.store.publish(goldenStateOfLevel14(t))
	m.index = m.store.Revision()
	m.must(&RaiseLevel{15})
	commands := goldenActing()
	for i, r := range m.play(commands...) {
		if (r.Err != nil) != (i == len(commands)-1) {
			t.Fatalf("command %d: %v", i, r.Err)
		}
	}
	role, ok := m.project().RoleNamed("refunder")
	if !ok || len(role.Conditions()) != 2 || !m.project().IsStopped("agent:büro") || m.project().IsStopped("usr_7") {
		t.Fatal("the state lacks something")
	}
	return m.store.State()
}
