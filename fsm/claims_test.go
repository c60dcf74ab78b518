package fsm

import (
	"testing"

	"github.com/remit-io/remit/fsm/internal/base"
)

var claimedPermission = ID{0x5b, 1}

// claimable has a restriction of each kind. command places or lifts it.
var claimable = []struct {
	claim   string
	command func(lifts bool) Body
}{
	{ClaimName("zoë", "", ""), func(lifts bool) Body { return &Stop{goldenScope, "zoë", lifts} }},
	{ClaimName("zoë", "/claimed", ""), func(lifts bool) Body { return &StopOnResource{goldenScope, "zoë", "/claimed", nil, lifts, false} }},
	{ClaimName(Everyone, "/claimed", "claimed"), func(lifts bool) Body {
		return &StopOnResource{goldenScope, Everyone, "/claimed", []ID{claimedPermission}, lifts, false}
	}},
	{ClaimName("", "/claimed", ""), func(lifts bool) Body { return &CloseResource{goldenScope, "/claimed", lifts} }},
}

// goldenLogOfClaims is what the log of that level has behind the one of the level before. Only its first command fails.
func goldenLogOfClaims() (log []*Command) {
	bodies := []Body{
		&SetCursor{goldenScope, claimable[0].claim, "", "early"}, &RaiseLevel{base.LevelOfClaims},
		&PutPermission{Scope: goldenScope, ID: claimedPermission, Name: "claimed"},
	}
	for _, r := range claimable {
		// Each claim expects that there is none: repeating and lifting have deleted it.
		claim, place := &SetCursor{goldenScope, r.claim, "", "mapping"}, r.command(false)
		bodies = append(bodies, claim, place, place, claim, r.command(true), claim, place)
	}
	for _, body := range bodies {
		log = append(log, byCluster(body))
	}
	return log
}

func machineWithClaims(t testing.TB) *machine {
	m := &machine{t: t, store: newStore(t), scope: goldenScope}
	m.store.publish(goldenStateOfSplits(t))
	m.index = m.store.Revision()
	for i, c := range goldenLogOfClaims() {
		if err := m.play(c)[0].Err; (err != nil) != (i == 0) {
			t.Fatalf("command %d, a %T: %v", i, c.Body, err)
		}
	}
	return m
}

func TestClaimsFollowTheirRestrictions(t *testing.T) {
	m := machineWithClaims(t)
	claimed := m.store.State()
	for _, r := range claimable {
		m.play(byCluster(r.command(false)))
	}
	repeated := m.store.State()
	for _, r := range claimable {
		m.play(byCluster(r.command(true)))
	}
	lifted := m.store.State()
	for name, c := range map[string]struct {
		state *State
		want  [4]bool // a restore keeps stops, but not closed resources
	}{
		"placed":                  {claimed, [4]bool{true, true, true, true}},
		"repeated":                {repeated, [4]bool{}},
		"placed since a backup":   {claimed.AfterRestore(lifted, 0), [4]bool{true, true, true, false}},
		"repeated since a backup": {repeated.AfterRestore(claimed, 0), [4]bool{false, false, false, true}},
		"lifted since a backup":   {lifted.AfterRestore(claimed, 0), [4]bool{true, true, true, true}},
	} {
		p := base.Must(base.Must(c.state.Organisation(goldenScope.Organisation)).ProjectByID(goldenScope.Project))
		for i, r := range claimable {
			if got := p.Cursor(r.claim) == "mapping"; got != c.want[i] {
				t.Errorf("%s: restriction %d is claimed: %t", name, i, got)
			}
		}
	}
}

func TestOnlyEditorsClaim(t *testing.T) {
	m := newTeamFixture(t, MaxLevel)
	for _, c := range []struct {
		key       ID
		name      string
		isAllowed bool
	}{{teamKey, "queue", true}, {teamKey, claimable[0].claim, false}, {editorKey, claimable[0].claim, true}} {
		if err := m.play(by(c.key, &SetCursor{m.scope, c.name, "", "mapping"}))[0].Err; (err == nil) != c.isAllowed {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestBatchInTransactionNeedsItsLevel(t *testing.T) {
	c := byCluster(&Transaction{Parts: []*Command{{Body: &ChangeGrants{Scope: goldenScope}}, {Body: &SetCursor{goldenScope, "batch", "", "1"}}}})
	if _, err := goldenStateOfSplits(t).Try(c); !because(base.PartUnsupported, KindChangeGrants).Is(err) {
		t.Errorf("below the level: %v", err)
	}
	if err := machineWithClaims(t).play(c)[0].Err; err != nil {
		t.Error(err)
	}
}

func TestGoldenBatchInTransaction(t *testing.T) {
	batch := &ChangeGrants{goldenScope, []SharedRights{{Roles: []ID{goldenID(0x19)}}}, []GrantChange{{"anna", "/a", 0}, {"ben", "/b", 0}}}
	goldenLogFile(t, "batch_in_transaction", []*Command{
		byCluster(&Transaction{Parts: []*Command{{Body: batch}, {Body: &SetCursor{goldenScope, "batch", "", "1"}}}}),
	})
}
