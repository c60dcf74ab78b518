package fsm

import (
	"fmt"
	"strings"
	"testing"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/scripts/framework/testsize"
)

// What came into the log while a transaction was validated can break its conditions. Then nothing of it is made.
func TestConditionsInTheLog(t *testing.T) {
	m := newFixture(t)
	m.must(&PutRole{m.scope, ID{99}, "other", "", nil, nil, nil})
	inspected := Since{m.store.State().Epoch, m.index}
	grant := &PutGrant{m.scope, "anna", "/a", nil, []ID{viewerID}}
	missing := &Require{Scope: m.scope, Principal: "anna", URI: "/a", Missing: true}
	m.must(&PutGrant{m.scope, "ben", "/a", nil, []ID{viewerID}}) // like the next one, that does not matter
	m.must(&UpdateRole{m.scope, ID{99}, "", "new", nil, nil, nil})
	for _, c := range []struct {
		between Body
		require Body
		refusal *base.Problem
	}{
		{&PutGrant{m.scope, "anna", "/a", []ID{readID}, nil}, missing, base.GrantExists},
		{&PutGrant{m.scope, "anna", "/else", []ID{readID}, nil}, &Require{Scope: m.scope, Unchanged: &inspected}, base.ChangedMeanwhile},
		{&Revoke{m.scope, "anna", "/a", []ID{readID}, nil}, &Require{Scope: m.scope, Principal: "anna", URI: "/a", Permissions: []ID{readID}}, base.GrantMissing},
	} {
		m.must(c.between)
		before := content(t, m.store.State())
		if r := m.play(transaction(rootID, part(&PutPermission{m.scope, ID{98}, "part.of", "", nil}), part(c.require), part(grant)))[0]; !because(c.refusal).Is(r.Err) {
			t.Errorf("after %+v, it comes to %v", c.between, r.Err)
		}
		if _, exists := m.project().Permission("part.of"); exists || len(content(t, m.store.State())) < len(before) {
			t.Error("a part is made")
		}
	}
	inspected.Revision = m.index
	m.must(&PutGrant{m.scope, "ben", "/b", nil, []ID{viewerID}})
	if r := m.play(transaction(rootID, part(missing), part(&Require{Scope: m.scope, Unchanged: &inspected}), part(grant)))[0]; r.Err != nil {
		t.Errorf("all holds, but %v", r.Err)
	}
}

// An application grants a role all the time, so an edit of it must not wait for a gap. An undo and a reviewed effect still do.
func TestEditsIgnoreGrantsInTheLog(t *testing.T) {
	scope := newFixture(t).scope
	grant := &PutGrant{scope, "zoe", "/z", []ID{readID}, []ID{viewerID}}
	rename := &UpdateRole{scope, viewerID, "renamed", "", []ID{readID}, nil, nil}
	narrow := &UpdateRole{scope, viewerID, "", "", nil, nil, nil}
	for name, c := range map[string]struct {
		between, edit Body
		conflicts     bool
	}{
		"a rename after a grant":        {grant, rename, false},
		"a removal after a grant":       {grant, narrow, false},
		"a rename after an edit":        {narrow, rename, true},
		"a removal after a rename":      {rename, narrow, true},
		"a deletion after a grant":      {grant, &DeleteRole{Scope: scope, ID: viewerID}, true},
		"a grant after a role's rename": {rename, grant, true},
	} {
		for _, ignoresGrants := range []bool{false, true} {
			m := newFixture(t)
			inspected := Since{m.store.State().Epoch, m.index}
			m.must(c.between)
			require := &Require{Scope: m.scope, Unchanged: &inspected, EditsIgnoreGrants: ignoresGrants}
			r := m.play(transaction(rootID, part(require), part(c.edit)))[0]
			if fails := c.conflicts || !ignoresGrants; fails && !because(base.ChangedMeanwhile).Is(r.Err) || !fails && r.Err != nil {
				t.Errorf("%s, with EditsIgnoreGrants %t: %v", name, ignoresGrants, r.Err)
			}
		}
	}
}

// The history keeps what a deleted group had, unless that is too much.
func TestKeptGroups_Long(t *testing.T) {
	testsize.Slow(t)
	for name, c := range map[string]struct {
		members, bytes int
		kept           bool
	}{
		"nothing": {0, 0, true}, "some": {100, 20, true}, "much": {20_000, 50, true}, "too much": {20_000, 100, false},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMachine(t)
			m.must(&PutGroup{m.scope, "group:a", ""})
			var members []string
			for i := range c.members {
				if members = append(members, fmt.Sprint(i, strings.Repeat("x", c.bytes))); len(members) == MaxCallMembers || i == c.members-1 {
					m.must(&AddMembers{m.scope, "group:a", members})
					members = nil
				}
			}
			r := m.play(byCluster(&DeleteGroup{m.scope, "group:a", false}))[0]
			had := 0
			for change := range r.Changes[0].KeptChanges() {
				if had++; change.Type != TypeMembership || change.Name != "group:a" || change.Action != Revoked {
					t.Fatalf("it had %+v", change)
				}
			}
			if kept := r.Changes[0].KeepsGroup(); kept != c.kept || kept && had != c.members || !kept && had != 0 {
				t.Errorf("kept: %t, %d members", kept, had)
			}
		})
	}
}

// Closings are about their resource, not about each other.
func TestClosingsAreAboutTheirResource(t *testing.T) {
	m := newFixture(t)
	m.must(&CloseResource{m.scope, "/a", false})
	inspected := Since{m.store.State().Epoch, m.index}
	m.must(&CloseResource{m.scope, "/b", false})
	for uri, isFree := range map[string]bool{"/a": true, "/b": false} {
		trial, err := m.store.State().Try(byCluster(&CloseResource{m.scope, uri, true}))
		if err != nil {
			t.Fatal(err)
		}
		if err := trial.Before.Unchanged(inspected, trial.Changes(), nil); (err == nil) != isFree {
			t.Errorf("to open %s: %v", uri, err)
		}
	}
}
