package project_test

import (
	"slices"
	"testing"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/eval"
	. "github.com/remit-io/remit/fsm/internal/fsmtest"
	"github.com/remit-io/remit/fsm/internal/packed"
	"github.com/remit-io/remit/fsm/internal/project"
)

// TestRoleAsTarget: a role that stands in for a permission counts only while its conditions are met.
func TestRoleAsTarget(t *testing.T) {
	p := projectOf(t, func(scope base.Scope, apply func(...fsm.Body)) {
		apply(&fsm.SetConditions{Scope: scope, Role: EditorID, Conditions: []string{"amount <= 5"}})
	})
	editor := base.Must(p.Role("editor")).AsPermission()
	for amount, want := range map[string]bool{"5": true, "6": false} {
		if got := p.Allows(project.Subject{Principal: "usr_1", Values: map[string]string{"amount": amount}}, "/project/456", editor); got != want {
			t.Errorf("with the amount %s: %t, want %t", amount, got, want)
		}
	}
}

// TestEscalationsAgreeWithEvaluator compares apply's test for sensitive permissions with the evaluator.
func TestEscalationsAgreeWithEvaluator(t *testing.T) {
	p := projectOf(t, func(scope base.Scope, apply func(...fsm.Body)) {
		apply(
			&fsm.PutPermission{Scope: scope, ID: WriteID, Name: "doc.write", Sensitive: new(true)},
			&fsm.PutPermission{Scope: scope, ID: ShareID, Name: "doc.share", Sensitive: new(true)},
			&fsm.PutRole{Scope: scope, ID: ID{30}, Name: "outer", Includes: &project.IncludedRoles{Roles: []ID{EditorID}}},
			&fsm.PutRole{Scope: scope, ID: ID{31}, Name: "conditional", Permissions: []ID{WriteID}},
			&fsm.SetConditions{Scope: scope, Role: ID{31}, Conditions: []string{"amount <= 5"}},
			&fsm.PutRole{Scope: scope, ID: ID{32}, Name: "deleted", Permissions: []ID{WriteID}}, &fsm.DeleteRole{Scope: scope, ID: ID{32}},
			&fsm.PutRole{Scope: scope, ID: ID{33}, Name: "emptied", Permissions: []ID{ShareID}}, &fsm.DeletePermission{Scope: scope, ID: ShareID},
		)
	})
	rules := project.ViewOf(p).Evaluator(&project.AnyCondition)
	for item := range 2 * project.ViewOf(p).NextNumber() {
		want := slices.ContainsFunc(slices.Collect(p.Permissions("")), func(x *project.Permission) bool {
			return x.Sensitive && rules.ItemGives(item, eval.Target(project.NumberOf(x)))
		})
		if got := project.ViewOf(p).Escalates([]packed.Number{item}); got != want {
			t.Errorf("number %d is an escalation: %t, by the evaluator %t", item, got, want)
		}
	}
}
