package fsm

import (
	"bytes"
	"fmt"
	"reflect"
	"testing"

	"github.com/remit-io/remit/fsm/internal/basetest"
)

// prepare hands a dry run to the store, as a leader does. It returns the changes of the dry run, or nil if that fails.
func (m *machine) prepare(c *Command) (changes []Change, release func()) {
	trial, err := m.store.State().Try(c)
	if err != nil {
		return nil, func() {}
	}
	changes = trial.Changes()
	return changes, m.store.Prepare(trial)
}

func isReused(tried []Change, r *Result) bool {
	return len(tried) > 0 && len(r.Changes) > 0 && &tried[0] == &r.Changes[0]
}

// playOnBoth applies one batch on both machines, requires the same outcome, and returns the leader's last result.
func playOnBoth(t *testing.T, leader, follower *machine, commands ...*Command) *Result {
	t.Helper()
	got, want := leader.play(commands...), follower.play(commands...)
	last := len(commands) - 1
	if !reflect.DeepEqual(got[last], want[last]) {
		t.Fatalf("the leader's result is\n%+v\nand the follower's\n%+v", got[last], want[last])
	}
	a, b := leader.store.State(), follower.store.State()
	if !bytes.Equal(whole(t, a), whole(t, b)) || a.Sum() != b.Sum() || a.Bytes() != b.Bytes() || a.FirstEnd() != b.FirstEnd() {
		t.Fatal("the leader has diverged from the follower")
	}
	return &got[last]
}

func TestPreparedGrants(t *testing.T) {
	scope := newMachine(t).scope
	rows := func() *ChangeGrants {
		return &ChangeGrants{scope, []SharedRights{{Roles: []ID{editorID}, Until: 1000}}, []GrantChange{{KeyPrincipal(appKey), "/a", 0}, {"usr_3", "/b", 0}}}
	}
	for name, c := range map[string]struct {
		meanwhile     Body
		edit          func(*Envelope, *ChangeGrants) // makes the command in the log differ from that of the dry run
		released      bool
		reused, fails bool
	}{
		"nothing in between":     {reused: true},
		"another organisation":   {meanwhile: &PutPermission{acmeScope, newID, "doc.read", "", nil}, reused: true},
		"a grant in the project": {meanwhile: &PutGrant{scope, "usr_4", "/c", []ID{readID}, nil}},
		"a lower quota":          {meanwhile: &SetQuotas{scope.Organisation, Quotas{Grants: 1}}, fails: true},
		"an invalidated grantee": {meanwhile: &InvalidateKey{scope, appKey}, fails: true},
		"other rows":             {edit: func(_ *Envelope, g *ChangeGrants) { g.Grants[1].URI = "/c" }},
		"another role":           {edit: func(_ *Envelope, g *ChangeGrants) { g.Rights[0].Roles = []ID{viewerID} }},
		"more permissions":       {edit: func(_ *Envelope, g *ChangeGrants) { g.Rights[0].Permissions = []ID{readID} }},
		"another expiry":         {edit: func(_ *Envelope, g *ChangeGrants) { g.Rights[0].Until++ }},
		"a revoke":               {edit: func(_ *Envelope, g *ChangeGrants) { g.Rights[0].Revoked = true }},
		"an expiry that passed":  {edit: func(e *Envelope, _ *ChangeGrants) { e.Time = 2000 }, fails: true},
		"an invalid caller":      {edit: func(e *Envelope, _ *ChangeGrants) { e.Key = invalidKey }, fails: true},
		"released":               {released: true},
	} {
		for _, oneBatch := range []bool{false, true} {
			t.Run(fmt.Sprint(name, ", one batch: ", oneBatch), func(t *testing.T) {
				leader, follower := newFixtureWithKeys(t), newFixtureWithKeys(t)
				tried, release := leader.prepare(by(rootID, rows()))
				if c.released {
					release()
				}
				body := rows()
				batch := []*Command{by(rootID, body)}
				if c.edit != nil {
					c.edit(&batch[0].Envelope, body)
				}
				if c.meanwhile != nil && oneBatch {
					batch = []*Command{byCluster(c.meanwhile), batch[0]}
				} else if c.meanwhile != nil {
					playOnBoth(t, leader, follower, byCluster(c.meanwhile))
				}
				if r := playOnBoth(t, leader, follower, batch...); isReused(tried, r) != c.reused || (r.Err != nil) != c.fails {
					t.Errorf("reused: %t, error: %v; want reused: %t, an error: %t", isReused(tried, r), r.Err, c.reused, c.fails)
				}
			})
		}
	}
}

// TestRandomPreparedGrants: a dry run by another caller, at another time and revision, leads to the same state as none.
func TestRandomPreparedGrants(t *testing.T) {
	t.Parallel()
	reused := 0
	for seed := range basetest.Sized[uint64](5, 200) {
		leader, draw := projectCommands(t, seed)
		follower := newMachine(t)
		draw = withExpiries(seed, draw)
		var parts, others []*Command
		for range 400 {
			c := draw()
			if _, ok := grantOf(c.Body); !ok {
				others = append(others, c)
				continue
			}
			if parts = append(parts, c); len(parts) < 3 {
				continue
			}
			many := byCluster(manyOf(leader.scope, parts))
			many.Envelope.Time++
			tried, release := leader.prepare(by(rootID, many.Body))
			batch := append([]*Command{byCluster(&SetHistoryLimits{}), many}, others...) // which go on with the reused draft
			got, want := leader.play(batch...)[1], follower.play(batch...)[1]
			release()
			if !reflect.DeepEqual(got, want) || !bytes.Equal(whole(t, leader.store.State()), whole(t, follower.store.State())) {
				t.Fatalf("seed %d: the leader has diverged at revision %d", seed, leader.index)
			}
			if parts, others = nil, nil; isReused(tried, &got) {
				reused++
			}
		}
	}
	if reused < 20 {
		t.Errorf("only %d dry runs were reused", reused)
	}
}
