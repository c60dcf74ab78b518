package delivery

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/remit-io/remit/internal/relay/ledger"
)

func TestHolds(t *testing.T) {
	one := []string{"/ws/1"}
	oneAndGlobal := []string{ledger.AnyTenant, "/ws/1"}
	all := []string{ledger.AnyTenant, "/ws/1", "/ws/10", "/ws/2"}
	var many []string
	for i := range MaxHeld {
		many = append(many, fmt.Sprint("/other/", i))
	}
	for _, c := range []struct {
		name         string
		missing      MissingRevocations
		linked, held []string
	}{
		{name: "nothing is missing"},
		{name: "load, restore or rescan", missing: MissingRevocations{Untracked: true}, held: all},
		{name: "marker", missing: MissingRevocations{Unevaluated: one}, held: oneAndGlobal},
		{name: "bad row", missing: MissingRevocations{BadRows: one}, held: oneAndGlobal},
		{name: "dirty revocation", missing: MissingRevocations{Undelivered: one}, held: oneAndGlobal},
		{name: "global revocation", missing: MissingRevocations{Undelivered: oneAndGlobal}, held: all},
		{name: "link", missing: MissingRevocations{BadRows: one}, linked: []string{"/ws/2"}, held: []string{ledger.AnyTenant, "/ws/1", "/ws/2"}},
		{name: "link from outside the tenants", missing: MissingRevocations{BadRows: one}, linked: oneAndGlobal, held: all},
		{name: "at the limit", missing: MissingRevocations{Unevaluated: many, Undelivered: many}, held: []string{ledger.AnyTenant}},
		{name: "above the limit", missing: MissingRevocations{Unevaluated: many}, linked: one, held: all},
	} {
		holds := c.missing.Holds().With(c.linked)
		for _, tenant := range append(all, ledger.NoAccessEffect) {
			isFree := slices.ContainsFunc(holds.Free(), func(r Range) bool { return r.From <= tenant && tenant < r.Before })
			if want := slices.Contains(c.held, tenant); holds.Covers(tenant) != want || isFree == want {
				t.Errorf("%s: %q is covered: %t, and free: %t", c.name, tenant, holds.Covers(tenant), isFree)
			}
		}
	}
}

func TestHoldsOfUsers(t *testing.T) {
	inTenant := ledger.UserInTenant{Name: "a", Tenant: "/ws/1"}
	for _, c := range []struct {
		name    string
		missing MissingRevocations
		free    []ledger.UserInTenant
		want    string
	}{
		{"a held tenant", MissingRevocations{Unevaluated: []string{"/ws/1"}}, nil, "+a"},
		{"an exempt user", MissingRevocations{Unevaluated: []string{"/ws/1"}}, []ledger.UserInTenant{inTenant}, "+a+a"},
		{"a stuck user", MissingRevocations{Stuck: []ledger.UserInTenant{inTenant}}, nil, "+a+b+group:g"},
		{"a user who is stuck everywhere", MissingRevocations{Stuck: []ledger.UserInTenant{{Name: "a"}}}, nil, "+b+group:g"},
	} {
		b := grants("+a /ws/1", "+a /ws/2", "+a /", "+b /ws/1", "+group:g /ws/1")
		_, records := b.Result()
		holds := c.missing.Holds()
		holds.Exempt(records, c.free, nil)
		var got string
		for _, d := range records {
			if !holds.MustWait(d) {
				got += "+" + d.Record.Principal
			}
		}
		if got != c.want {
			t.Errorf("%s: sends %q, want %q", c.name, got, c.want)
		}
	}
}

func TestGrantWaitsForItsHeldRole(t *testing.T) {
	_, records := grants("+a /ws/1").Result()
	grant := records[0]
	grant.Record.Name = "buyer@/ws/1"
	for _, isDirty := range []bool{false, true} {
		holds := Holds{}.With([]string{"/ws/1"})
		holds.Exempt(records, []ledger.UserInTenant{{Name: "a", Tenant: "/ws/1"}}, map[uuid.UUID]bool{grant.Record.Needs(grant.Value)[0]: isDirty})
		if holds.MustWait(grant) != isDirty {
			t.Errorf("the role is dirty: %t, but the grant is held: %t", isDirty, !isDirty)
		}
	}
}

func TestOvertaken(t *testing.T) {
	id := func(name string) uuid.UUID { return ledger.Hash(name) }
	grant := ledger.Entry{Tenant: "/ws/1"}
	row := &ledger.Row{
		ID:     id("row"),
		Before: ledger.Entries{id("old"): grant},
		After:  ledger.Entries{id("old"): grant, id("new"): grant, id("probe"): {}, id("link"): {Tenant: "/ws/1", Parent: "/ws/2"}},
	}
	marker := func(target string) LaterChanges {
		return LaterChanges{Exist: true, Targets: map[uuid.UUID]bool{id(target): true}}
	}
	for _, c := range []struct {
		name  string
		later LaterChanges
		want  []string
	}{
		{"nothing", LaterChanges{}, nil},
		{"another row", marker("other"), []string{"link"}},
		{"the row", marker("row"), []string{"new", "link"}},
		{"what it has looked up", marker("probe"), []string{"new", "link"}},
		{"any row", LaterChanges{Exist: true, AreUnknown: true}, []string{"new", "link"}},
	} {
		overtaken := c.later.Overtaken([]*ledger.Row{row})
		got := slices.DeleteFunc([]string{"old", "new", "link"}, func(name string) bool { return !overtaken[id(name)] })
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: withholds %q, want %q", c.name, got, c.want)
		}
	}
}

func TestRecentAdditions(t *testing.T) {
	var recent RecentAdditions
	var start time.Time
	_, records := grants("+a /ws/1", "+b /ws/2", "+c /ws/3", "+group:g /ws/1").Result()
	for _, step := range []struct {
		after time.Duration
		held  []string
		want  int
	}{{0, []string{"/ws/1", "/ws/2"}, 2}, {time.Second, []string{"/ws/1"}, 1}, {time.Minute, []string{"/ws/1"}, 0}} {
		recent.Update(records, Holds{}.With(step.held), start.Add(step.after))
		records = nil
		if got := len(recent.Records()); got != step.want {
			t.Errorf("after %s: %d records, want %d", step.after, got, step.want)
		}
	}
}

func TestHoldsAcrossOthersLinks(t *testing.T) {
	linked := ledger.Linked{"/ws/1", "/ws/2"}
	stuckIn := func(tenant string) Holds { return Holds{Stuck: []ledger.UserInTenant{{Name: "a", Tenant: tenant}}} }
	for _, c := range []struct {
		name     string
		holds    Holds
		addition string
		want     bool
	}{
		{"a linked tenant", Holds{}.With([]string{"/ws/1"}), "+a /ws/2", true},
		{"an unlinked addition", Holds{}.With([]string{"/ws/1"}), "+a /ws/3", false},
		{"an unlinked hold", Holds{}.With([]string{"/ws/3"}), "+a /ws/2", false},
		{"a stuck user", stuckIn("/ws/1"), "+a /ws/2", true},
		{"another user", stuckIn("/ws/1"), "+b /ws/2", false},
		{"stuck elsewhere", stuckIn("/ws/3"), "+a /ws/2", false},
	} {
		if got := c.holds.Across(linked).MustWait(grants(c.addition).Items[0].Dirty); got != c.want {
			t.Errorf("%s: got %t", c.name, got)
		}
	}
}
