package fsm

import (
	"testing"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/mapped"
)

// A goldenStep is a command, and the reason of its error if it fails.
type goldenStep struct {
	body   Body
	reason string
}

// goldenStepsOfWriters follow those of level 33, whose mapping still has redirects.
func goldenStepsOfWriters() []goldenStep {
	s := goldenScope
	role := ID{0x34, 1}
	user := ID{0x34, 2}
	const owned = "grant\n(?:user\ncorp/[^/]+|table\nmembers)\n(?:/written/[^/*]+)\n(?:role:written|\x00)"
	handMade := MappedRecord{Kind: mapped.Grant, Principal: "corp/hans", Resource: "/written/1", Name: "written", IsRole: true}
	other := handMade
	other.Principal = "corp/hanna"
	register := &SetMapping{Scope: s, Cursor: "mapping-writers", Digest: "d3", Owned: owned, AddedHandMade: []MappedRecord{handMade, other}}
	grant := func(principal, uri string) *PutGrant { return &PutGrant{s, principal, uri, nil, []ID{role}} }
	push := func(name string, isNew bool) *Push {
		return &Push{Organisation: s.Organisation, ID: user, IsNew: isNew, Fields: &PushedFields{Name: name, ExternalID: name}}
	}
	stop := &StopOnResource{s, "corp/wanda", "/written/1/x", nil, false, false}
	return []goldenStep{
		{&PutRole{s, role, "written", "", nil, nil, nil}, ""},
		{grant("corp/hans", "/written/1"), ""},
		{grant("corp/hanna", "/written/1"), ""},
		{&SetCursor{s, "mapping-writers", "", "1"}, ""},
		{register, "LEVEL_TOO_LOW"},
		{&RaiseLevel{base.LevelOfWriters}, ""},
		{register, ""},
		{push("wanda", true), ""},
		{transactionOf(
			grant("corp/wanda", "/written/1"), &SetCursor{s, ClaimName(stop.Principal, stop.URI, ""), "", "mapping-writers"}, stop,
			&SetCursor{s, "mapping-writers", "1", "2"},
		), ""},
		{grant("corp/wanda", "/written/2"), MappedRecordReason},
		{(*Revoke)(grant("corp/wanda", "/written/1")), MappedRecordReason},
		{&RevokeAll{s, "corp/wanda", "/written/2", false}, MappedRecordReason},
		{&UpdateRole{s, role, "rewritten", "", nil, nil, nil}, MappedRecordReason},
		{&MoveResource{s, "/written/1", "/written/2"}, MappedRecordReason},
		{&RemoveResource{s, "/written", false}, MappedRecordReason},
		{&StopOnResource{s, stop.Principal, stop.URI, nil, true, false}, MappedRecordReason},
		{(*Revoke)(grant("corp/hanna", "/written/1")), ""},
		{&SetMapping{Scope: s, Cursor: "mapping-writers", DroppedHandMade: []MappedRecord{other}}, ""},
		{grant("corp/wanda", "/unwritten"), ""},
		{&RemovePrincipal{s, "corp/wanda"}, ""},
		{grant("corp/wanda", "/unwritten"), ""},
		{push("wilma", false), ""},
	}
}

// goldenLogOfWriters is what the log of that level has behind the one of the level before.
func goldenLogOfWriters() []*Command { return goldenLogOfSteps(goldenStepsOfWriters(), 0xc0) }

func goldenLogOfSteps(steps []goldenStep, series byte) (log []*Command) {
	for i, step := range steps {
		c := goldenRequest(0, step.body)
		c.Envelope.Request = ID{0x34, series, byte(i)}
		c.Envelope.Time = 1_801_000_000_000
		log = append(log, c)
	}
	return log
}

func goldenStateOfWriters(t testing.TB) *State {
	return stateAfterSteps(t, goldenStateOfMappings(t), goldenStepsOfWriters(), 0xc0)
}

func stateAfterSteps(t testing.TB, before *State, steps []goldenStep, series byte) *State {
	b := newBatch(before)
	revision := before.Revision
	for i, c := range goldenLogOfSteps(steps, series) {
		revision++
		r := b.apply(c, revision)
		if (r.Err == nil) != (steps[i].reason == "") || r.Err != nil && r.Err.Reason() != steps[i].reason {
			t.Fatalf("command %d, a %T: got %v, want %q", i, c.Body, r.Err, steps[i].reason)
		}
	}
	return b.finish(revision)
}

// Until a relay has migrated a redirect of level 33, its target is mapped too.
func TestRedirectsSurviveTheUpgrade(t *testing.T) {
	m := newWritersFixture(t, base.LevelOfMappings)
	m.must(&UpdateRole{m.scope, editorID, "writer", "", nil, nil, nil})
	m.restart()
	m.must(&RaiseLevel{base.LevelOfWriters})
	revoke := &Revoke{m.scope, "corp/anna", "/ws/1", nil, []ID{editorID}}
	rename := &UpdateRole{m.scope, editorID, "author", "", nil, nil, nil}
	m.refuses(byCluster(revoke), because(base.MappedRecord))
	m.refuses(byCluster(rename), because(base.MappedName))
	m.must(&SetMapping{Scope: m.scope, Cursor: "mapping", Dropped: []uint64{1}})
	m.must(revoke)
	m.must(rename)
}
