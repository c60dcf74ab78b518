package fsm

import (
	"slices"
	"testing"

	"github.com/remit-io/remit/fsm/internal/journal"
)

// goldenHidden returns commands that use all that level 24 adds to the history, with names of their own for each round.
func goldenHidden(round byte) (log []*Command) {
	add := func(bodies ...Body) *Envelope {
		for _, body := range bodies {
			c := goldenRequest(0, body)
			c.Envelope.Request, c.Envelope.Time = ID{0x24, 0xc0, round, byte(len(log))}, 1_800_800_000_000
			log = append(log, c)
		}
		return &log[len(log)-1].Envelope
	}
	s, name := goldenScope, "hidden"+string('a'+round)
	role, permission, missing, root, group := ID{0x24, round, 1}, ID{0x24, round, 2}, ID{0x24, round, 3}, "/"+name, "group:"+name
	grant := func(who, uri string) Body { return &PutGrant{s, who, root + uri, []ID{permission}, []ID{role}} }
	putPermission, putRole := &PutPermission{s, permission, name, "", nil}, &PutRole{s, role, name, "", []ID{permission}, nil, nil}
	twice := []Body{
		putPermission, putRole, &PutGroup{s, group, ""}, &AddMembers{s, group, []string{"anna"}}, grant("anna", "/a"),
		&LinkResource{s, root + "/child", root + "/parent", nil, false}, &SetDisplayName{s, root, "Hidden"},
	}
	add(slices.Concat(twice, twice)...)
	add(&Revoke{s, "ben", root, nil, []ID{role}}, &RemoveMembers{s, group, []string{"ben"}}, &UnlinkResource{s, root + "/child", root + "/b"},
		&CloseResource{Scope: s, URI: root, Opened: true}, &Stop{s, name, true}, &DeleteGroup{s, group + "x", false},
		&DeleteRole{s, missing}, &DeletePermission{s, missing}, &RemoveResource{s, root + "/nothing", false},
		&ChangeGrants{s, []SharedRights{{Roles: []ID{role}}}, []GrantChange{{"anna", root + "/a", 0}, {"ben", root + "/b", 0}}})
	add(grant("anna", "/a")).Redundant = true
	add(&RemoveResource{s, root + "/nothing", false}).Redundant = true
	add(&Transaction{[]*Command{{Body: &Require{Scope: s, Principal: "anna", URI: root + "/a"}}}}).Undo =
		&Undo{Revisions: []uint64{5}, Checked: 1 << 20, Project: &s.Project}
	add(grant("anna", "/b")).Until = 1_800_800_000_001
	add(grant("cleo", "/a"), grant(group, "/group"), grant(name, "/leaver"), grant("anna", "/removed"), &DeleteRole{s, role},
		&MoveResource{s, root + "/a", root + "/b"}, &DeletePermission{s, permission}, &DeleteGroup{s, group, false},
		&Transaction{[]*Command{{Body: &RemovePrincipal{s, name}}, {Body: &RemoveResource{s, root + "/removed", false}}}},
		&ChangeDeletedGrant{s, "cleo", root + "/b", role, true}, &ChangeDeletedGrant{s, "dora", root, role, false},
		&Transaction{[]*Command{{Body: &ChangeDeletedGrant{s, "emil", root, role, false}}, {Body: &MoveResource{s, root + "/b", root + "/c"}}}})
	add(&UndeleteRole{s, role, name, ""}, &UndeletePermission{s, permission, name, "", false, nil})
	return log
}

// goldenLogOfLevel24 is what that log has behind the one of level 23: the same commands before and after the upgrade.
func goldenLogOfLevel24() []*Command {
	return slices.Concat(goldenHidden(0), []*Command{byCluster(&RaiseLevel{24})}, goldenHidden(1))
}

// goldenStateOfLevel24 upgrades the state of level 23 with that log.
func goldenStateOfLevel24(t testing.TB) *State {
	m := &machine{t: t, store: newStore(t), scope: goldenScope}
	m.store.publish(goldenStateOfLevel23(t))
	m.index = m.store.Revision()
	for i, c := range goldenLogOfLevel24() {
		body := c.Body
		if all, ok := body.(*Transaction); ok {
			body = all.Parts[0].Body
		}
		isTooNew := kindOf(body) == KindChangeDeletedGrant && m.store.State().Level < 24
		if err := m.play(c)[0].Err; (err != nil) != isTooNew {
			t.Fatalf("command %d, a %T: %v", i, body, err)
		}
	}
	return m.store.State()
}

func TestHiddenHistoryNeedsLevel24(t *testing.T) {
	type counts struct{ noOps, hidden, kept, emptyRemovals, emptyUndos, undeleted, exact int }
	var before, after counts
	count, start := &after, goldenStateOfLevel23(t).Revision
	for stored := range goldenStateOfLevel24(t).HistoryBefore(Epoch{}, 0, 0) {
		e := stored.Read()
		if e.Revision <= start {
			break
		}
		count.noOps, count.hidden = count.noOps+noOpCount(e), count.hidden+hiddenCount(e)
		for c := range e.Edits() {
			if journal.IsUndeleted(c) {
				count.undeleted++
			}
			if c.Type == TypeGrant && IsGroup(c.Grant.Principal) && c.Action == Revoked {
				count.kept++
			}
		}
		switch {
		case e.Call == KindRaiseLevel:
			count = &before
		case e.Call == KindRemoveResource && len(e.Changes) == 0:
			count.emptyRemovals++
		case e.UndoesIn == goldenScope.Project:
			count.emptyUndos++
		case e.IsExact:
			count.exact++
		}
	}
	if want := (counts{20, 15, 1, 1, 1, 2, 4}); before != (counts{}) || after != want {
		t.Errorf("the history has %+v before the upgrade and %+v after it, want nothing and %+v", before, after, want)
	}
}
