package project_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/fsm/internal/base"
	. "github.com/remit-io/remit/fsm/internal/fsmtest"
	"github.com/remit-io/remit/fsm/internal/project"
)

func TestComparisonsNeedTheirLevel(t *testing.T) {
	m := NewFixtureAt(t, base.LevelOfComparisons-1)
	for _, text := range []string{"a != b", "a not in b", "a < 1", "a > 1", "a is principal", "a is $b", "a is b", "a != $b"} {
		refuses(m, &fsm.SetConditions{Scope: m.Scope, Role: EditorID, Conditions: []string{text}}, because(base.ConditionWrong, text))
	}
	refuses(m, &fsm.SetConditions{Scope: m.Scope, Role: EditorID, Conditions: []string{"a <= $b"}}, because(base.OperandNoNumber, "$b"))
	for text, advice := range map[string]string{"status is published": "status = published", "a != $b": "a is not $b"} {
		if _, err := project.ParseCondition(text); err == nil || !strings.Contains(err.Error(), advice) {
			t.Errorf("%s: %v", text, err)
		}
	}
}

// One checker serves an actor that acts for one user after the other.
func TestCheckerSeesEachUser(t *testing.T) {
	m := NewFixture(t)
	m.Must(&fsm.SetConditions{Scope: m.Scope, Role: EditorID, Conditions: []string{"author is principal"}})
	m.Must(&fsm.PutGroup{Scope: m.Scope, Name: "group:agents"})
	m.Must(&fsm.AddMembers{Scope: m.Scope, Group: "group:agents", Members: []string{"agent"}})
	m.Must(&fsm.PutGrant{Scope: m.Scope, Principal: "group:agents", URI: "/doc", Roles: []ID{EditorID}})
	users := []string{"anna", "ben", "anna"}
	for _, user := range users {
		m.Must(&fsm.PutGrant{Scope: m.Scope, Principal: user, URI: "/doc", Permissions: []ID{WriteID}})
	}
	checker := m.Project().Checker()
	var got []bool
	for _, user := range users {
		d, err := checker.Check(
			project.Subject{Principal: user, Actor: "agent", Values: map[string]string{"author": "anna"}}, []string{"/doc"}, []string{"doc.write"},
			nil,
		)
		got = append(got, err == nil && d.Passed)
	}
	if !slices.Equal(got, []bool{true, false, true}) {
		t.Errorf("for %v: %v", users, got)
	}
}
