package fsm

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"testing"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/project"
)

// goldenRules returns commands that use all that level 25 adds, with names of their own for each round. The last move stays unfinished.
func goldenRules(round byte) (log []*Command) {
	add := func(bodies ...Body) {
		for _, body := range bodies {
			c := goldenRequest(0, body)
			c.Envelope.Request, c.Envelope.Time = ID{0x25, 0xc0, round, byte(len(log))}, 1_800_900_000_000
			log = append(log, c)
		}
	}
	s, name := goldenScope, "rules"+string('a'+round)
	read, edit, plan, gone, office, root := ID{0x25, round, 1}, ID{0x25, round, 2}, ID{0x25, round, 3}, ID{0x25, round, 4}, ID{0x25, round, 5}, "/"+name
	for _, id := range []ID{read, edit, plan, gone} {
		add(&PutPermission{s, id, fmt.Sprint(name, ".", id[2]), "", nil})
	}
	onTenant := []RequiredPermission{{ID: plan, On: root + "/*"}}
	stop := func(principal, uri string, permissions ...ID) Body {
		return &StopOnResource{Scope: s, Principal: principal, URI: root + uri, Permissions: permissions}
	}
	add(
		&PutRole{s, office, name, "", []ID{plan}, nil, nil}, &SetConditions{s, office, []string{"ip within 10.0.0.0/8, fd00::/8", "ip not within 10.9.0.0/16"}},
		&PutGrant{s, "zoë", root + "/1", []ID{read, edit, gone}, []ID{office}}, &PutGrant{s, "zoë", root + "/large", []ID{read}, nil},
		&UpdateRules{s, read, onTenant, nil, nil}, &UpdateRules{s, plan, nil, nil, new(true)}, &UpdateRules{s, plan, nil, nil, new(true)},
		&UpdateRules{s, edit, []RequiredPermission{{ID: read}, {ID: gone}}, nil, nil}, &UpdateRules{s, edit, nil, []RequiredPermission{{ID: gone}}, nil},
		&UpdateRules{s, gone, onTenant, nil, new(true)},
		&Transaction{[]*Command{{Body: stop("zoë", "/1/büro")}, {Body: stop("zoë", "/1/büro", edit)}, {Body: stop(Everyone, "/1", read, edit)}}},
		stop("anna", "/1"), stop("anna", "/1"), stop("anna", "/removed"), &StopOnResource{s, Everyone, root + "/1", []ID{read}, true, false},
		&StopOnResource{s, "anna", root + "/1", nil, true, true}, &RemoveResource{s, root + "/removed", true}, &MoveResource{s, root + "/1", root + "/2"},
	)
	if round == 0 { // there is nothing more for the old level to reject
		return log
	}
	add(&DeletePermission{s, gone}, &UndeletePermission{s, gone, name + ".4", "", false, &PermissionRules{onTenant, true}}, &DeletePermission{s, gone})
	many := &Transaction{}
	for i := range 1200 {
		many.Parts = append(many.Parts, &Command{Body: stop(fmt.Sprint(i), "/large")})
	}
	move := &MoveResource{s, root + "/large", root + "/3"}
	add(many, move, move)
	return log
}

// goldenUpgradeTo25 has the same commands before and after the upgrade.
func goldenUpgradeTo25() []*Command {
	return slices.Concat(goldenRules(0), []*Command{byCluster(&RaiseLevel{25})}, goldenRules(1))
}

// goldenLogOfLevel25 is what that log has behind the one of level 24. Its rename and its restore keep a stop.
func goldenLogOfLevel25(t testing.TB) []*Command {
	backup := snapshotOf(t, goldenStateOfLevel16(t).Backup())
	log := append(goldenUpgradeTo25(), byCluster(&StopOnResource{Scope: goldenScope, Principal: "corp/id of Anna", URI: "/büro"}))
	rename := goldenRequest(0, &Push{
		Organisation: goldenScope.Organisation, ID: goldenID(0x71), Fields: &PushedFields{Name: "Anna", ExternalID: "third id of Anna", Deactivated: true},
	})
	rename.Envelope.Request = ID{0x25, 0xc1}
	log = append(log, rename, byCluster(&BeginRestore{goldenID(0x66), uint64(len(backup))}))
	for i := 0; i < len(backup); i += MaxChunkBytes {
		log = append(log, byCluster(&RestoreChunk{goldenID(0x66), uint64(i), backup[i:min(i+MaxChunkBytes, len(backup))]}))
	}
	log = append(log, byCluster(&CommitRestore{goldenID(0x66), sha256.Sum256(backup), goldenID(0xe7), 0, false}))
	return append(log, goldenRules(2)[:22]...)
}

// goldenStateOfLevel25 upgrades the state of level 24.
func goldenStateOfLevel25(t testing.TB) *State {
	m := &machine{t: t, store: newStore(t), scope: goldenScope}
	m.store.publish(goldenStateOfLevel24(t))
	m.index = m.store.Revision()
	for i, c := range goldenUpgradeTo25() {
		if err := m.play(c)[0].Err; err != nil && m.store.State().Level == 25 {
			t.Fatalf("command %d, a %T: %v", i, c.Body, err)
		}
	}
	if !project.ViewOf(m.project()).IsCopying(project.StopCopy{From: "/rulesb/large", To: "/rulesb/3"}) {
		t.Fatal("the move has recorded no position")
	}
	return m.store.State()
}

func TestRulesNeedLevel25(t *testing.T) {
	m := &machine{t: t, store: newStore(t), scope: goldenScope}
	m.store.publish(goldenStateOfLevel24(t))
	m.index = m.store.Revision()
	for i, c := range goldenRules(0) {
		kind := kindOf(c.Body)
		isOld := kind == KindPutPermission || kind == KindPutRole || kind == KindGrant || kind == KindMoveResource
		if err := m.play(c)[0].Err; (err == nil) != isOld || !isOld && kind != KindSetConditions && !because(base.LevelTooLow, 25, 24).Is(err) {
			t.Errorf("command %d, a %T: %v", i, c.Body, err)
		}
	}
	m.must(&DeletePermission{goldenScope, ID{0x25, 0, 4}})
	undelete := &UndeletePermission{goldenScope, ID{0x25, 0, 4}, "again", "", false, &PermissionRules{Reserved: true}}
	m.refuses(byCluster(undelete), because(base.LevelTooLow, 25, 24))
	m.must(&RaiseLevel{25})
	m.must(undelete)
}
