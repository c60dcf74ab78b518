package project_test

import (
	"slices"
	"testing"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/fsm/internal/base"
	. "github.com/remit-io/remit/fsm/internal/fsmtest"
	"github.com/remit-io/remit/fsm/internal/project"
)

func TestWhyDenied(t *testing.T) {
	p := projectOf(t, func(scope base.Scope, apply func(...fsm.Body)) {
		apply(
			&fsm.PutRole{Scope: scope, ID: NewID, Name: "small", Permissions: []ID{WriteID}},
			&fsm.SetConditions{Scope: scope, Role: NewID, Conditions: []string{"amount <= 5", "region = eu"}},
			&fsm.PutGrant{Scope: scope, Principal: "conditional", URI: "/a", Roles: []ID{NewID}},
			&fsm.PutGrant{Scope: scope, Principal: "conditional", URI: "/b", Permissions: []ID{WriteID}},
			&fsm.PutGrant{Scope: scope, Principal: "elsewhere", URI: "/c", Roles: []ID{NewID}},
			&fsm.PutGrant{Scope: scope, Principal: "above", URI: "/", Permissions: []ID{WriteID}}, &fsm.CloseResource{Scope: scope, URI: "/a"},
			&fsm.PutGrant{Scope: scope, Principal: "reader", URI: "/a", Permissions: []ID{ReadID}},
			&fsm.PutGrant{Scope: scope, Principal: base.Everyone, URI: "/", Permissions: []ID{ReadID}},
			&fsm.PutGrant{Scope: scope, Principal: "stopped", URI: "/a", Permissions: []ID{WriteID}}, &fsm.Stop{Scope: scope, Principal: "stopped"},
		)
	})
	write := base.Must(p.Permission("doc.write"))
	for _, c := range []struct {
		principal string
		wanted    *project.Permission
		maxHeldOn int
		reason    project.DenialReason
		unmet     int
		closedOff bool
		heldOn    []string
	}{
		{principal: "stopped", reason: project.DeniedNoSuchPermission},
		{principal: "stopped", wanted: write, reason: project.DeniedStopped},
		{principal: "conditional", wanted: write, maxHeldOn: 1, reason: project.DeniedConditionNotMet, unmet: 1, heldOn: []string{"/b"}},
		{principal: "elsewhere", wanted: write, maxHeldOn: 1, reason: project.DeniedHeldElsewhere, heldOn: []string{"/c"}},
		{principal: "unknown", wanted: write, maxHeldOn: 1, reason: project.DeniedHoldsNothing},
		{principal: "above", wanted: write, maxHeldOn: 1, reason: project.DeniedHeldElsewhere, closedOff: true, heldOn: []string{"/"}},
		{principal: "above", wanted: write, reason: project.DeniedNotHeld, closedOff: true},
		{principal: "reader", wanted: write, maxHeldOn: 1, reason: project.DeniedNotHeld},
	} {
		who := project.Subject{Principal: c.principal, Values: map[string]string{"region": "eu"}}
		d := p.WhyDenied(who, "/a/1", c.wanted, 10, c.maxHeldOn)
		if p.Allows(who, "/a/1", write) || d.Reason != c.reason || len(d.Unmet) != c.unmet || (d.ClosedOff != nil) != c.closedOff ||
			!slices.Equal(d.HeldOn, c.heldOn) || d.HeldConditionally != (c.principal == "elsewhere") {
			t.Errorf("%+v: got %+v", c, d)
		}
	}
}
