package preview_test

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/fsm/internal/base"
	. "github.com/remit-io/remit/fsm/internal/fsmtest"
	"github.com/remit-io/remit/scripts/framework/testsize"
)

func directionWords(d fsm.Direction) string {
	return map[fsm.Direction]string{{}: "none", {MayAdd: true}: "adds", {MayRemove: true}: "removes", {MayAdd: true, MayRemove: true}: "both"}[d]
}

func until(time int64, body fsm.Body) *fsm.Command {
	c := ByCluster(body)
	c.Envelope.Until = time
	return c
}

func TestDirection(t *testing.T) {
	m := NewMachine(t)
	s, read, write, plan, spare, gone := m.Scope, ID{1}, ID{2}, ID{3}, ID{4}, ID{5}
	member, admin, small, old := ID{11}, ID{12}, ID{13}, ID{14}
	includes := func(roles ...ID) *fsm.IncludedRoles { return &fsm.IncludedRoles{Roles: roles} }
	for i, name := range []string{"read", "write", "plan", "spare", "gone"} {
		m.Must(&fsm.PutPermission{Scope: s, ID: ID{byte(1 + i)}, Name: name})
	}
	grant := func(who string) *fsm.PutGrant {
		return &fsm.PutGrant{Scope: s, Principal: who, URI: "/a", Roles: []ID{member}}
	}
	revoke := func(who string) *fsm.Revoke {
		return &fsm.Revoke{Scope: s, Principal: who, URI: "/a", Roles: []ID{member}}
	}
	join := func(who string) *fsm.AddMembers {
		return &fsm.AddMembers{Scope: s, Group: "group:g", Members: []string{who}}
	}
	leave := func(who string) *fsm.RemoveMembers {
		return &fsm.RemoveMembers{Scope: s, Group: "group:g", Members: []string{who}}
	}
	conditions := func(role ID, all ...string) *fsm.SetConditions {
		return &fsm.SetConditions{Scope: s, Role: role, Conditions: all}
	}
	edit := func(role ID, permissions ...ID) *fsm.UpdateRole {
		return &fsm.UpdateRole{Scope: s, ID: role, Permissions: permissions}
	}
	planned := []fsm.RequiredPermission{{ID: plan}}
	m.Must(&fsm.PutRole{Scope: s, ID: member, Name: "member", Permissions: []ID{read}},
		&fsm.PutRole{Scope: s, ID: admin, Name: "admin", Permissions: []ID{write}, Includes: includes(member)},
		&fsm.PutRole{Scope: s, ID: small, Name: "small", Permissions: []ID{write}}, conditions(small, "amount <= 10"),
		&fsm.PutRole{Scope: s, ID: old, Name: "old", Permissions: []ID{read}}, &fsm.DeleteRole{Scope: s, ID: old}, &fsm.DeletePermission{Scope: s, ID: gone},
		&fsm.UpdateRules{Scope: s, Permission: write, Add: planned}, &fsm.PutGroup{Scope: s, Name: "group:g"}, grant("anna"), join("anna"),
		&fsm.CloseResource{Scope: s, URI: "/closed"}, &fsm.LinkResource{Scope: s, URI: "/child", Parent: "/a"},
		&fsm.Stop{Scope: s, Principal: "stopped"}, &fsm.StopOnResource{Scope: s, Principal: "anna", URI: "/b"})
	m.Play(until(5000, grant("temp")), until(5000, join("temp")))
	fresh := &fsm.PutPermission{Scope: s, ID: ID{9}, Name: "fresh"}

	for name, test := range map[string]struct {
		want     string
		commands []any
	}{
		"new records":                  {"none", []any{fresh, &fsm.PutRole{Scope: s, ID: ID{19}, Name: "new", Permissions: []ID{read}}, &fsm.PutGroup{Scope: s, Name: "group:h"}}},
		"a role's name":                {"none", []any{&fsm.UpdateRole{Scope: s, ID: member, Name: "user", Permissions: []ID{read}}}},
		"a permission's name":          {"both", []any{&fsm.UpdatePermission{Scope: s, ID: read, Name: "view"}}},
		"a permission more":            {"adds", []any{edit(member, read, spare)}},
		"a permission less":            {"removes", []any{edit(member)}},
		"another permission":           {"both", []any{edit(member, spare)}},
		"removed and added again":      {"none", []any{edit(member), edit(member, read)}},
		"removed, then more":           {"adds", []any{edit(member), edit(member, read, spare)}},
		"moved into an included role":  {"adds", []any{edit(admin), edit(member, read, write)}},
		"an included role":             {"adds", []any{&fsm.UpdateRole{Scope: s, ID: member, Permissions: []ID{read}, Includes: includes(small)}}},
		"moved behind a condition":     {"removes", []any{&fsm.UpdateRole{Scope: s, ID: admin, Includes: includes(member, small)}}},
		"no conditions":                {"adds", []any{conditions(small)}},
		"a higher bound":               {"adds", []any{conditions(small, "amount <= 20")}},
		"a lower bound":                {"removes", []any{conditions(small, "amount <= 5")}},
		"another condition":            {"both", []any{conditions(small, "region = eu")}},
		"more, but on a condition":     {"both", []any{edit(member, read, spare), conditions(member, "region = eu")}},
		"a deleted role":               {"removes", []any{&fsm.DeleteRole{Scope: s, ID: member}}},
		"an undeleted role":            {"adds", []any{&fsm.UndeleteRole{Scope: s, ID: old, Name: "old"}}},
		"a deleted permission":         {"removes", []any{&fsm.DeletePermission{Scope: s, ID: read}}},
		"an undeleted permission":      {"adds", []any{&fsm.UndeletePermission{Scope: s, ID: gone, Name: "gone"}}},
		"a split":                      {"adds", []any{&fsm.SplitPermission{Scope: s, ID: ID{9}, Name: "list", Like: read}}},
		"a requirement":                {"removes", []any{&fsm.UpdateRules{Scope: s, Permission: read, Add: planned}}},
		"no requirement":               {"adds", []any{&fsm.UpdateRules{Scope: s, Permission: write, Remove: planned}}},
		"a requirement elsewhere":      {"both", []any{&fsm.UpdateRules{Scope: s, Permission: write, Remove: planned, Add: []fsm.RequiredPermission{{ID: plan, On: "/*"}}}}},
		"a new permission is required": {"removes", []any{fresh, &fsm.UpdateRules{Scope: s, Permission: read, Add: []fsm.RequiredPermission{{ID: fresh.ID}}}}},
		"a new permission's restrictions": {"adds", []any{
			fresh, &fsm.UpdateRules{Scope: s, Permission: fresh.ID, Add: planned}, edit(member, read, fresh.ID),
			&fsm.StopOnResource{Scope: s, Principal: "ben", URI: "/a", Permissions: []ID{fresh.ID}},
		}},
		"all that gives": {"adds", []any{
			grant("ben"), until(9000, join("ben")), &fsm.LinkResource{Scope: s, URI: "/other", Parent: "/a"}, &fsm.CloseResource{Scope: s, URI: "/closed", Opened: true},
			&fsm.Stop{Scope: s, Principal: "stopped", Started: true}, &fsm.StopOnResource{Scope: s, Principal: "anna", URI: "/b", Started: true},
		}},
		"all that takes": {"removes", []any{
			revoke("anna"), leave("anna"), &fsm.UnlinkResource{Scope: s, URI: "/child", Parent: "/a"}, &fsm.CloseResource{Scope: s, URI: "/a/b"},
			&fsm.Stop{Scope: s, Principal: "anna"}, &fsm.StopOnResource{Scope: s, Principal: "ben", URI: "/a", Permissions: []ID{read}},
			&fsm.DeleteGroup{Scope: s, Name: "group:g"},
		}},
		"later expiries":        {"adds", []any{until(9000, grant("temp")), join("temp")}},
		"earlier expiries":      {"removes", []any{until(4000, revoke("temp")), until(4000, leave("anna"))}},
		"granted again, to end": {"both", []any{revoke("anna"), until(9000, grant("anna"))}},
		"a move":                {"both", []any{&fsm.MoveResource{Scope: s, From: "/b", To: "/c"}}},
		"a removed restriction": {"adds", []any{&fsm.RemoveResource{Scope: s, URI: "/b", RemoveStops: true}}},
	} {
		var commands []*fsm.Command
		for _, c := range test.commands {
			if body, ok := c.(fsm.Body); ok {
				c = ByCluster(body)
			}
			commands = append(commands, c.(*fsm.Command))
		}
		trial, err := m.State().Try(commands...)
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		after := base.Must(trial.Next().Organisation(s.Organisation))
		if got := directionWords(fsm.DirectionOf(m.Organisation(), after, trial.Changes(), nil)); got != test.want {
			t.Errorf("%s: %s, want %s", name, got, test.want)
		}
		if name == "moved into an included role" { // which only an expansion shows
			test.want = "both"
		}
		if got := directionWords(fsm.DirectionOf(m.Organisation(), after, trial.Changes(), budgetOf(0))); got != test.want && got != "both" ||
			name == "a permission more" && got != "adds" {
			t.Errorf("%s, without a budget: %s, want %s", name, got, test.want)
		}
	}
}

// compareDirection fails if the model's checks change in a direction that was ruled out, or the effect says that they do.
func (r *rulesTest) compareDirection(all []fsm.Difference) {
	in := func(v *version) *fsm.Organisation { return base.Must(v.state.Organisation(r.Scope.Organisation)) }
	d := fsm.DirectionOf(in(r.was), in(r.now), r.changes, nil)
	for key, had := range r.was.allowed {
		if has := r.now.allowed[key]; has&^had != 0 && !d.MayAdd || had&^has != 0 && !d.MayRemove {
			r.failf(all, "the direction is %q, but %v goes from %b to %b", directionWords(d), key, had, has)
		}
	}
	for _, one := range all {
		if one.Gained && !d.MayAdd || !one.Gained && !d.MayRemove {
			r.failf(all, "the direction is %q", directionWords(d))
		}
	}
	r.count("direction: "+directionWords(d), len(all) > 0)
}

func TestDirectionAgreesWithExpiries(t *testing.T) {
	seen := map[string]int{}
	for seed := range testsize.Of[uint64](6, 500) {
		r, m := rand.New(rand.NewPCG(seed, 7)), NewMachine(t)
		m.Must(&fsm.PutPermission{Scope: m.Scope, ID: ID{1}, Name: "read"}, &fsm.PutPermission{Scope: m.Scope, ID: ID{2}, Name: "write"},
			&fsm.PutRole{Scope: m.Scope, ID: ID{3}, Name: "reader", Permissions: []ID{{1}}}, &fsm.PutRole{Scope: m.Scope, ID: ID{4}, Name: "writer"})
		for i := range 4 {
			m.Must(&fsm.PutGroup{Scope: m.Scope, Name: fmt.Sprint("group:", i)})
		}
		for step := range 100 {
			was, before := m.Organisation(), m.Project()
			var changes []fsm.Change
			for range 1 + r.IntN(2) {
				changes = append(changes, m.Play(randomGroupCommand(r, m.Scope))[0].Changes...)
			}
			d := fsm.DirectionOf(was, m.Organisation(), changes, nil)
			for one := range fsm.EffectOf(before, m.Project(), changes).WithExpiries().Differences("") {
				if one.Gained && !d.MayAdd || !one.Gained && !d.MayRemove {
					t.Fatalf("history %d, step %d: the direction is %q, but the effect has %q", seed, step, directionWords(d), describe(one))
				}
				if one.Until != one.PreviousUntil {
					seen[directionWords(d)]++
				}
			}
		}
	}
	if seen["adds"] == 0 || seen["removes"] == 0 {
		t.Errorf("changed expiries by direction: %v", seen)
	}
}
