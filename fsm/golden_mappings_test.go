package fsm

import (
	"testing"

	"github.com/remit-io/remit/fsm/internal/base"
)

// goldenLogOfMappings is what the log of that level has behind the one of the level before. Its first and last commands fail.
func goldenLogOfMappings() (log []*Command) {
	s, org, role, split, user := goldenScope, goldenScope.Organisation, ID{0x33, 1}, ID{0x33, 2}, ID{0x33, 3}
	const owned = "(?:grant|resource|resource stop|principal)\n[a-z]+\n[^\n]*\n(?:/mapped/[^\n]*)?\n[^\n]*"
	register := &SetMapping{Scope: s, Cursor: "mapping", Expected: "1", Digest: "d1", Owned: owned, Report: []byte("report")}
	push := func(name string, isNew bool) *Push {
		return &Push{Organisation: org, ID: user, IsNew: isNew, Fields: &PushedFields{Name: name, ExternalID: name}}
	}
	bodies := []Body{
		register, &RaiseLevel{base.LevelOfMappings}, &SetCursor{s, "mapping", "", "1"}, register,
		&SetCursor{s, "mapping-gone", "", "1"}, &SetMapping{Scope: s, Cursor: "mapping-gone", Digest: "d2"}, &DeleteMapping{s, "mapping-gone"},
	}
	for _, r := range claimable { // which have their claims from level 30
		bodies = append(bodies, r.command(false), r.command(true), r.command(false))
	}
	bodies = append(bodies,
		&PutRole{s, role, "mapped", "", []ID{claimedPermission}, nil, nil}, push("mia", true),
		&Transaction{Parts: []*Command{
			{Body: &PutGrant{s, "corp/mia", "/mapped/1", nil, []ID{role}}},
			{Body: &SetCursor{s, ClaimName("", "/mapped/1/x", ""), "", "mapping"}}, {Body: &CloseResource{s, "/mapped/1/x", false}},
			{Body: &SetCursor{s, "mapping", "1", "2"}},
		}},
		&UpdateRole{s, role, "renamed", "", []ID{claimedPermission}, nil, nil}, &UpdatePermission{s, claimedPermission, "claimed.all", "", nil},
		&DeletePermission{s, ID{0x5a, 4}}, &DeletePermission{s, ID{0x5a, 5}}, // cancels the split that level 29 has left unfinished, under either ID
		&SplitPermission{Scope: s, ID: split, Name: "claimed.some", Like: claimedPermission}, &MoveResource{s, "/mapped/1", "/mapped/2"},
		&MoveResource{s, "/mapped/2", "/mapped/3"}, &SetMapping{Scope: s, Cursor: "mapping", Dropped: []uint64{4}},
		&PutGrant{s, "leaver", "/left/1", nil, []ID{role}}, &RevokeAll{s, "leaver", "/left", true}, &RevokeAll{s, "leaver", "/left", false},
		&Revoke{s, "leaver", "/left/1", nil, []ID{role}}, &RemovePrincipal{s, "leaver"},
		push("mira", false), &DeletePushed{Organisation: org, ID: user}, push("mira", true), &DeletePushed{Organisation: org, ID: user},
		&SetMapping{Scope: s, Cursor: "mapping", Announced: &Redirect{Kind: RedirectOfResource, From: "/mapped/3", To: "/elsewhere"}},
		&SetMapping{Scope: s, Cursor: "mapping", Acknowledged: new(uint64(6))},
		&MoveResource{s, "/mapped/3", "/elsewhere"},
	)
	for i, body := range bodies {
		c := goldenRequest(0, body)
		c.Envelope.Request = ID{0x33, 0xc0, byte(i)}
		c.Envelope.Time = 1_800_900_000_000
		log = append(log, c)
	}
	return log
}

func goldenStateOfMappings(t testing.TB) *State {
	before := goldenStateOfExactRoles(t)
	b, revision, log := newBatch(before), before.Revision, goldenLogOfMappings()
	for i, c := range log {
		revision++
		// The running sum has the bytes of commands. This leaves them out, since another release of Go may compress a transaction otherwise.
		if r := b.apply(c, revision); (r.Err != nil) != (i == 0 || i == len(log)-1) {
			t.Fatalf("command %d, a %T: %v", i, c.Body, r.Err)
		}
	}
	return b.finish(revision)
}

// The claims in a snapshot of level 32 work as before until their mapping registers. Then an operator's restriction is independent of them.
func TestClaimsSurviveTheUpgrade(t *testing.T) {
	old := goldenStateOfExactRoles(t)
	for _, registers := range []bool{false, true} {
		m := &machine{t: t, store: newStore(t), scope: goldenScope, index: old.Revision}
		m.store.publish(old)
		m.restart()
		m.must(&RaiseLevel{base.LevelOfMappings})
		if registers {
			m.register("")
		}
		for i, r := range claimable {
			if m.store.State().projectIn(m.scope).Cursor(r.claim) != "mapping" {
				t.Fatalf("restriction %d has lost its claim", i)
			}
			m.must(r.command(false))
			if isKept := m.must(r.command(true)).KeptBy != nil; isKept != registers {
				t.Errorf("registered %t: restriction %d is kept: %t", registers, i, isKept)
			}
			if !registers {
				continue
			}
			if lifted := m.deliver(&SetCursor{m.scope, r.claim, "mapping", ""}, r.command(true)); len(lifted.Changes) != 1 {
				t.Errorf("the relay lifts restriction %d with %v", i, lifted.Changes)
			}
		}
	}
}
