package fsm

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/remit-io/remit/fsm/internal/base"
)

func when(conditions ...string) Alternative { return Alternative{Conditions: conditions} }

func goldenLogOfAlternatives() (log []*Command) {
	s, read, audit := goldenScope, ID{0x31, 1}, ID{0x31, 2}
	mfa := []RequiredPermission{AnyOf(when("mfa=true", "ip within 10.0.0.0/8"))}
	visible := []RequiredPermission{AnyOf(when("ort = büro"), when("reporter is principal"), Alternative{ID: audit, On: "/*"})}
	for _, body := range []Body{
		&UpdateRules{s, claimedPermission, mfa, nil, nil}, &RaiseLevel{base.LevelOfAlternatives},
		&PutPermission{Scope: s, ID: read, Name: "either.read"}, &PutPermission{Scope: s, ID: audit, Name: "either.audit"},
		&UpdateRules{s, audit, mfa, nil, nil}, &UpdateRules{s, read, mfa, nil, nil}, &UpdateRules{s, read, visible, mfa, nil},
		&DeletePermission{s, read}, &UndeletePermission{s, read, "either.read", "", false, &PermissionRules{visible, false}},
	} {
		log = append(log, byCluster(body))
	}
	return log
}

func goldenStateOfAlternatives(t testing.TB) *State {
	m := machineWithClaims(t)
	for i, c := range goldenLogOfAlternatives() {
		if err := m.play(c)[0].Err; (err != nil) != (i == 0) {
			t.Fatalf("command %d, a %T: %v", i, c.Body, err)
		}
	}
	return m.store.State()
}

func TestGoldenDeltaOfLevel31(t *testing.T) {
	m := newFixtureAt(t, base.LevelOfAlternatives)
	m.must(&UpdateRules{Scope: m.scope, Permission: writeID, Add: []RequiredPermission{
		AnyOf(when("mfa = true", "n < 5")), AnyOf(when("public = true"), Alternative{ID: shareID, On: "/*"}), {ID: readID},
	}})
	whole, _ := m.store.State().WholeDelta(m.project()).Encode(nil)
	r, err := replicaOf(golden(t, "replica_whole_of_level_31", whole))
	if err != nil {
		t.Fatal(err)
	}
	if got, want := replicaRows(r), checkedRows(m.project()); !slices.Equal(got, want) || !strings.Contains(fmt.Sprint(got), "public = true") {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestLooseningARequirementLiftsIt(t *testing.T) {
	share, small := Alternative{ID: shareID}, when("amount <= 5")
	for _, c := range []struct {
		name     string
		from, to RequiredPermission
		lifts    bool
	}{
		{"another alternative", AnyOf(small), AnyOf(small, share), true},
		{"an alternative to a permission", AnyOf(share), AnyOf(small, share), true},
		{"a wider condition", AnyOf(small), AnyOf(when("amount <= 6")), true},
		{"fewer conditions", AnyOf(when("amount <= 5", "mfa = true")), AnyOf(small), true},
		{"another pattern", AnyOf(small, share), AnyOf(small, Alternative{ID: shareID, On: "/*"}), true},
		{"fewer alternatives", AnyOf(small, share), AnyOf(share), false},
		{"a narrower condition", AnyOf(small, share), AnyOf(when("amount < 5"), share), false},
		{"another order", AnyOf(small, share), AnyOf(share, small), false},
	} {
		m := newFixtureAt(t, MaxLevel)
		m.must(&PutPermission{Scope: m.scope, ID: ID{0x31}, Name: "secret", Sensitive: new(true)})
		m.must(&UpdateRules{m.scope, ID{0x31}, []RequiredPermission{c.from}, nil, nil})
		result := m.must(&UpdateRules{m.scope, ID{0x31}, []RequiredPermission{c.to}, []RequiredPermission{c.from}, nil})
		if len(result.Requirements) != 1 || result.Changes[0].Escalation != c.lifts {
			t.Errorf("%s: got %+v, want an escalation: %t", c.name, result, c.lifts)
		}
	}
}

func TestLimitsOfAlternatives(t *testing.T) {
	m := newFixtureAt(t, MaxLevel)
	some := func(count int, format string) (all []Alternative) {
		for i := range count {
			all = append(all, when(fmt.Sprintf(format, i)))
		}
		return all
	}
	for i, id := range []ID{readID, shareID} {
		for _, a := range some(5, "ab"[i:i+1]+"%d = 1") {
			m.must(&UpdateRules{m.scope, id, []RequiredPermission{AnyOf(a)}, nil, nil})
		}
	}
	for want, r := range map[*base.Problem]RequiredPermission{
		base.RequirementCycle:          AnyOf(when("a = 1"), Alternative{ID: writeID}),
		base.PermissionNotFound:        AnyOf(),
		base.ConditionMalformed:        AnyOf(when("a = 1\x1e\x1fb = 2")),
		base.TooManyRequirements:       AnyOf(append(some(11, "c = %d"), Alternative{ID: readID})...),
		base.TooManyClauses:            AnyOf(Alternative{ID: readID}, Alternative{ID: shareID}),
		base.RequiredConditionsTooLong: AnyOf(some(9, "c = %04000d")...),
	} {
		if err := m.play(byCluster(&UpdateRules{m.scope, writeID, []RequiredPermission{r}, nil, nil}))[0].Err; !because(want).Is(err) {
			t.Errorf("%.100q: got %v", r.Any, err)
		}
	}
}
