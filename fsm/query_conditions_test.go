package fsm

import (
	"slices"
	"strings"
	"testing"

	"github.com/remit-io/remit/fsm/internal/base"
)

// To give a role a permission that it had on the conditions of an included role lifts a restriction.
func TestBypassingIncludedConditions(t *testing.T) {
	m := newTeamFixture(t, MaxLevel)
	editor := &IncludedRoles{[]ID{editorID}}
	m.must(&PutPermission{m.scope, writeID, "doc.write", "", new(true)})
	m.must(&SetConditions{m.scope, editorID, []string{"author is principal"}})
	m.must(&PutRole{m.scope, newID, "chief", "", nil, editor})
	conditional := &UpdateRole{m.scope, newID, "", "described", nil, editor}
	if m.mustBy(by(teamKey, conditional)).Changes[0].Escalation {
		t.Error("a new description is an escalation")
	}
	for _, includes := range []*IncludedRoles{editor, {}} {
		before, bypass := m.store.State(), &UpdateRole{m.scope, newID, "", "", []ID{writeID}, includes}
		m.refuses(by(teamKey, bypass), missing("permission.get", own("permission", "doc.write")))
		if !m.must(bypass).Changes[0].Escalation {
			t.Errorf("with %v, it is no escalation", includes)
		}
		if lifted := m.store.State().LiftedSince(before).Restrictions; len(lifted) != 1 || lifted[0].Name != "chief" {
			t.Errorf("with %v, a restore lifts %v", includes, lifted)
		}
		if m.must(conditional); len(m.store.State().LiftedSince(before).Restrictions) > 0 {
			t.Error("a restore of the same roles lifts something")
		}
	}
}

func TestComparisonsNeedTheirLevel(t *testing.T) {
	m := newFixtureAt(t, base.LevelOfComparisons-1)
	for _, text := range []string{"a != b", "a not in b", "a < 1", "a > 1", "a is principal", "a is $b", "a is b", "a != $b"} {
		m.refuses(byCluster(&SetConditions{m.scope, editorID, []string{text}}), because(base.ConditionWrong, text))
	}
	m.refuses(byCluster(&SetConditions{m.scope, editorID, []string{"a <= $b"}}), because(base.OperandNoNumber, "$b"))
	for text, advice := range map[string]string{"status is published": "status = published", "a != $b": "a is not $b"} {
		if _, err := ParseCondition(text); err == nil || !strings.Contains(err.Error(), advice) {
			t.Errorf("%s: %v", text, err)
		}
	}
}

// One checker serves an actor that acts for one user after the other.
func TestCheckerSeesEachUser(t *testing.T) {
	m := newFixture(t)
	m.must(&SetConditions{m.scope, editorID, []string{"author is principal"}})
	m.group("group:agents", "agent")
	m.giveRole("group:agents", "/doc", editorID)
	users := []string{"anna", "ben", "anna"}
	for _, user := range users {
		m.must(&PutGrant{m.scope, user, "/doc", []ID{writeID}, nil})
	}
	checker := m.project().Checker()
	var got []bool
	for _, user := range users {
		d, err := checker.Check(Subject{Principal: user, Actor: "agent", Values: map[string]string{"author": "anna"}}, []string{"/doc"}, []string{"doc.write"}, nil)
		got = append(got, err == nil && d.Passed)
	}
	if !slices.Equal(got, []bool{true, false, true}) {
		t.Errorf("for %v: %v", users, got)
	}
}
