package fsm

import (
	"testing"

	"github.com/remit-io/remit/fsm/internal/base"
)

// goldenLogOfLevel22 is what that log has behind the one of level 21. It moves a scoped group's grant of a deleted role out of the
// scope, before and after the upgrade, and then restores the role.
func goldenLogOfLevel22() (log []*Command) {
	role, move := ID{0x22, 1}, &MoveResource{goldenScope, "/crew/a", "/elsewhere"}
	for i, body := range []Body{
		&PutScopedGroup{goldenScope, "group:crew@/crew", ""}, &PutRole{goldenScope, role, "retired", "", nil, nil, nil},
		&PutGrant{goldenScope, "group:crew@/crew", "/crew/a", nil, []ID{role}}, &PutGrant{goldenScope, "anna", "/crew/a", nil, []ID{role}},
		&DeleteRole{goldenScope, role}, move, &RaiseLevel{22}, move, &UndeleteRole{goldenScope, role, "retired", ""},
	} {
		c := goldenRequest(0, body)
		c.Envelope.Request, c.Envelope.Time = ID{0x22, 0xc0, byte(i)}, 1_800_600_000_000
		if _, ok := body.(*RaiseLevel); ok {
			c = byCluster(body)
		}
		log = append(log, c)
	}
	return log
}

// goldenStateOfLevel22 upgrades the state of level 21 with that log.
func goldenStateOfLevel22(t testing.TB) *State {
	m := &machine{t: t, store: newStore(t), scope: goldenScope}
	m.store.publish(goldenStateOfLevel21(t))
	m.index = m.store.Revision()
	for i, c := range goldenLogOfLevel22() {
		if _, isMove := c.Body.(*MoveResource); isMove && m.store.State().Level < 22 {
			m.refuses(c, because(base.GrantOutsideScope))
		} else if err := m.play(c)[0].Err; err != nil {
			t.Fatalf("command %d: %v", i, err)
		}
	}
	return m.store.State()
}

func TestMoveOutOfScopeDropsGrantsOfDeletedRoles(t *testing.T) {
	p := goldenStateOfLevel22(t).projectIn(goldenScope)
	for _, uri := range []string{"/crew/a", "/elsewhere"} {
		if len(p.Grant("group:crew@/crew", uri).Roles) > 0 {
			t.Errorf("the scoped group got the role back on %s", uri)
		}
	}
	if len(p.Grant("anna", "/elsewhere").Roles) != 1 {
		t.Error("anna did not get the role back")
	}
}
