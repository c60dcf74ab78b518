package fsm

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/fsm/internal/packed"
	"github.com/remit-io/remit/fsm/internal/project"
	"github.com/remit-io/remit/index"
)

// TestAdminPermissionBits compares the bit sets by which admin permissions are checked with the evaluator.
func TestAdminPermissionBits(t *testing.T) {
	p := newBuiltInProject(ID{}, 0)
	rules := project.ViewOf(p).Evaluator(&Subject{})
	for item := range number(2 * len(project.BuiltIns)) {
		grant := packed.Make([]number{item})
		for wanted := range p.Permissions("") {
			if got, want := project.Management.SetIn(grant)&project.Management.Named[wanted.Name] != 0, rules.Gives(grant, wanted.target()); got != want {
				t.Errorf("number %d gives %s: %t by bits, %t by the evaluator", item, wanted.Name, got, want)
			}
		}
	}
}

func TestWhyDenied(t *testing.T) {
	p := projectOf(t, func(scope Scope, apply func(...Body)) {
		apply(
			&PutRole{scope, newID, "small", "", []ID{writeID}, nil}, &SetConditions{scope, newID, []string{"amount <= 5", "region = eu"}},
			&PutGrant{scope, "conditional", "/a", nil, []ID{newID}}, &PutGrant{scope, "conditional", "/b", []ID{writeID}, nil},
			&PutGrant{scope, "elsewhere", "/c", nil, []ID{newID}},
			&PutGrant{scope, "above", "/", []ID{writeID}, nil}, &CloseResource{Scope: scope, URI: "/a"},
			&PutGrant{scope, "reader", "/a", []ID{readID}, nil}, &PutGrant{scope, Everyone, "/", []ID{readID}, nil},
			&PutGrant{scope, "stopped", "/a", []ID{writeID}, nil}, &Stop{Scope: scope, Principal: "stopped"},
		)
	})
	write := base.Must(p.Permission("doc.write"))
	for _, c := range []struct {
		principal string
		wanted    *Permission
		maxHeldOn int
		reason    DenialReason
		unmet     int
		closedOff bool
		heldOn    []string
	}{
		{principal: "stopped", reason: DeniedNoSuchPermission},
		{principal: "stopped", wanted: write, reason: DeniedStopped},
		{principal: "conditional", wanted: write, maxHeldOn: 1, reason: DeniedConditionNotMet, unmet: 1, heldOn: []string{"/b"}},
		{principal: "elsewhere", wanted: write, maxHeldOn: 1, reason: DeniedHeldElsewhere, heldOn: []string{"/c"}},
		{principal: "unknown", wanted: write, maxHeldOn: 1, reason: DeniedHoldsNothing},
		{principal: "above", wanted: write, maxHeldOn: 1, reason: DeniedHeldElsewhere, closedOff: true, heldOn: []string{"/"}},
		{principal: "above", wanted: write, reason: DeniedNotHeld, closedOff: true},
		{principal: "reader", wanted: write, maxHeldOn: 1, reason: DeniedNotHeld},
	} {
		who := Subject{Principal: c.principal, Values: map[string]string{"region": "eu"}}
		d := p.WhyDenied(who, "/a/1", c.wanted, 10, c.maxHeldOn)
		if p.Allows(who, "/a/1", write) || d.Reason != c.reason || len(d.Unmet) != c.unmet || (d.ClosedOff != nil) != c.closedOff ||
			!slices.Equal(d.HeldOn, c.heldOn) || d.HeldConditionally != (c.principal == "elsewhere") {
			t.Errorf("%+v: got %+v", c, d)
		}
	}
}

// TestRoleAsTarget: a role that stands in for a permission counts only while its conditions are met.
func TestRoleAsTarget(t *testing.T) {
	p := projectOf(t, func(scope Scope, apply func(...Body)) {
		apply(&SetConditions{scope, editorID, []string{"amount <= 5"}})
	})
	editor := base.Must(p.Role("editor")).AsPermission()
	for amount, want := range map[string]bool{"5": true, "6": false} {
		if got := p.Allows(Subject{Principal: "usr_1", Values: map[string]string{"amount": amount}}, "/project/456", editor); got != want {
			t.Errorf("with the amount %s: %t, want %t", amount, got, want)
		}
	}
}

// TestEscalationsAgreeWithEvaluator compares apply's test for sensitive permissions with the evaluator.
func TestEscalationsAgreeWithEvaluator(t *testing.T) {
	p := projectOf(t, func(scope Scope, apply func(...Body)) {
		apply(
			&PutPermission{scope, writeID, "doc.write", "", new(true)}, &PutPermission{scope, shareID, "doc.share", "", new(true)},
			&PutRole{scope, ID{30}, "outer", "", nil, &IncludedRoles{[]ID{editorID}}},
			&PutRole{scope, ID{31}, "conditional", "", []ID{writeID}, nil}, &SetConditions{scope, ID{31}, []string{"amount <= 5"}},
			&PutRole{scope, ID{32}, "deleted", "", []ID{writeID}, nil}, &DeleteRole{scope, ID{32}},
			&PutRole{scope, ID{33}, "emptied", "", []ID{shareID}, nil}, &DeletePermission{scope, shareID},
		)
	})
	rules := project.ViewOf(p).Evaluator(&project.AnyCondition)
	for item := range 2 * project.ViewOf(p).NextNumber() {
		want := slices.ContainsFunc(slices.Collect(p.Permissions("")), func(x *Permission) bool { return x.Sensitive && rules.ItemGives(item, x.target()) })
		if got := project.ViewOf(p).Escalates([]number{item}); got != want {
			t.Errorf("number %d is an escalation: %t, by the evaluator %t", item, got, want)
		}
	}
}

// TestInheritanceAgreesWithEvaluator compares the walk by which apply finds what an opened resource inherits with a scan of all grants.
func TestInheritanceAgreesWithEvaluator(t *testing.T) {
	for seed := range uint64(30) {
		r := rand.New(rand.NewPCG(seed, 5))
		path := func(segments ...string) (uri string) {
			for range 1 + r.IntN(4) {
				uri += "/" + pick(r, segments)
			}
			return uri
		}
		p := projectOf(t, func(scope Scope, apply func(...Body)) {
			for i := range 25 { // each grant has a permission of its own, to tell it by
				id, pattern := ID{1, byte(i)}, "/"
				if i > 0 {
					pattern = path("a", "b", "*")
				}
				apply(&PutPermission{scope, id, fmt.Sprint("p", i), "", nil}, &PutGrant{scope, fmt.Sprint("u", i), pattern, []ID{id}, nil})
			}
			for range 5 {
				apply(&CloseResource{Scope: scope, URI: path("a", "b")})
			}
		})
		for uri := range p.ClosedBelow("/", "") {
			var want []number
			for g := range project.ViewOf(p).GrantIndex().Grants(index.Grant{}) {
				if project.ViewOf(p).ClosedSet().Stops(g.Pattern, uri) {
					want = append(want, packed.Set(g.Value).Numbers()...)
				}
			}
			slices.Sort(want)
			found := inheritance{project: &project.Draft{View: project.ViewOf(p), Builder: project.ViewOf(p).GrantIndex().Build()}}
			found.add(uri, p.ClosedAbove(eval.Parent(uri)))
			if got := found.result().Numbers; !slices.Equal(got, want) {
				t.Errorf("seed %d: %s inherits %v, by the evaluator %v", seed, uri, got, want)
			}
		}
	}
}
