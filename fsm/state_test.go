package fsm

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/basetest"
	"github.com/remit-io/remit/fsm/internal/project"
	"github.com/remit-io/remit/scripts/framework/testsize"
)

// clusterCommands draws commands for several organisations.
func clusterCommands(t testing.TB, seed uint64) (*machine, func() *Command) {
	m, model, h := startClusterHistory(t, seed)
	h.current = true
	return m, func() *Command {
		s := h.next(model)
		s.apply(model)
		return s.Command
	}
}

// withExpiries gives an expiry to some of the commands that are drawn, and draws others that remove what has expired. The time jumps.
func withExpiries(seed uint64, draw func() *Command) func() *Command {
	r := rand.New(rand.NewPCG(seed, 11))
	var scopes []Scope
	return func() *Command {
		if len(scopes) > 0 && r.IntN(12) == 0 {
			return byCluster(&EndAccess{pick(r, scopes), int64(r.IntN(2000))})
		}
		c := draw()
		switch body := c.Body.(type) {
		case *PutGrant, *Revoke, *AddMembers, *RemoveMembers, *CreateKey, *InvalidateKey:
			if scopes = append(scopes, base.Must(scopeOf(body))); r.IntN(3) == 0 {
				c.Envelope.Until = 500 + int64(r.IntN(1500))
			}
		}
		return c
	}
}

// withRules draws changes of requirements, stops on resources, types and principals' names among other commands, for the permissions that
// those have created.
func withRules(seed uint64, draw func() *Command) func() *Command {
	r := rand.New(rand.NewPCG(seed, 25))
	var created []*PutPermission
	return func() *Command {
		if len(created) == 0 || r.IntN(8) > 0 {
			c := draw()
			if body, ok := c.Body.(*PutPermission); ok {
				created = append(created[max(len(created)-5, 0):], body)
			}
			return c
		}
		one, other, uris := pick(r, created), pick(r, created), []string{"/a", "/a/b", "/b", "/c"}
		required := []RequiredPermission{{ID: other.ID, On: pick(r, []string{"", "/*"})}}
		stop := &StopOnResource{one.Scope, pick(r, []string{"u", "v", Everyone}), pick(r, uris), []ID{one.ID}[:r.IntN(2)], r.IntN(3) == 0, r.IntN(2) == 0}
		return byCluster(pick(r, []Body{
			&UpdateRules{Scope: one.Scope, Permission: one.ID, Add: required}, &UpdateRules{one.Scope, one.ID, nil, required, new(r.IntN(2) == 0)},
			stop, stop, stop, &MoveResource{one.Scope, pick(r, uris), pick(r, uris)}, &RemoveResource{one.Scope, pick(r, uris), r.IntN(2) == 0},
			&SetResourceTypes{one.Scope, pick(r, []*string{nil, new(""), new(goldenTypes)}), pick(r, []*bool{nil, new(true), new(false)})},
			&SetPrincipalName{one.Scope, pick(r, []string{"u", "v"}), pick(r, []string{"", "Una", "Vic"})},
		}))
	}
}

// TestSameLogSameState_Long applies one log in batches of several sizes, and through snapshots. Each
// command has the same changes every time. It has changes if and only if the records of the state
// changed.
func TestSameLogSameState_Long(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	seeds := testsize.Of[uint64](8, 16)
	for seed := range seeds {
		source, draw := clusterCommands(t, seed)
		if seed%3 == 0 {
			source, draw = projectCommands(t, seed)
		}
		draw = withTransactions(seed, withRules(seed, withExpiries(seed, draw)))
		logs := []LogEntry{}
		entries, between := 400, uint64(5) // commands, and restarts
		if seed%20 == 7 {
			entries, between = 4000, 97 // so that some projects with many grants are deleted
		}
		for i := range entries {
			if i%17 == 3 { // Raft's own entries have no result
				source.index++
				logs = append(logs, LogEntry{Index: source.index})
				continue
			}
			logs = append(logs, source.log(draw()))
		}
		play := func(batch int, snapshots bool, check func(m *machine, entry int, changes []Change)) (*State, []byte) {
			m, entry := newMachineAt(t, source.store.State().Level), 0
			for chunk := range slices.Chunk(logs, batch) {
				for i, r := range m.store.ApplyBatch(chunk) {
					if (r == nil) != (chunk[i].Command == nil) {
						t.Fatalf("entry %d with the command %x has the result %v", chunk[i].Index, chunk[i].Command, r)
					}
					if r != nil {
						check(m, entry, r.Changes)
					}
					entry++
				}
				if snapshots && chunk[0].Index%between == 0 {
					m.restart()
				}
			}
			var b bytes.Buffer
			if err := m.store.State().WriteSnapshot(&b); err != nil {
				t.Fatal(err)
			}
			return m.store.State(), b.Bytes()
		}
		wantChanges := make([][]Change, len(logs))
		var before *State
		var records [32]byte // of the state before, where they are known
		want, wantBytes := play(1, false, func(m *machine, entry int, changes []Change) {
			wantChanges[entry] = changes
			after := m.store.State()
			defer func() { before = after }()
			isGrant := len(changes) == 1 && changes[0].Action == Granted
			if before == nil || entries > 400 && entry%basetest.Sized(50, 10) != 0 && basetest.Sized(entry > 400, isGrant) {
				records = [32]byte{}
				return // a long log has a large state, and many grants of one kind: a sample is enough
			}
			if records == [32]byte{} {
				records = digestOfRecords(before)
			}
			now := digestOfRecords(after)
			if (now != records) != (len(changes) > 0) {
				c, _ := DecodeCommand(logs[entry].Command)
				if _, transaction := c.Body.(*Transaction); transaction && now == records {
					return // it takes back what it changed
				}
				t.Fatalf("seed %d: %T%+v changed the records: %v, and has the changes %+v", seed, c.Body, c.Body, now != records, changes)
			}
			records = now
		})
		for _, batch := range []int{1, 2, 7, 64, len(logs)} {
			got, gotBytes := play(batch, batch < 64, func(_ *machine, entry int, changes []Change) {
				if !reflect.DeepEqual(changes, wantChanges[entry]) {
					t.Fatalf("seed %d: in batches of %d, entry %d has the changes %+v, want %+v", seed, batch, entry, changes, wantChanges[entry])
				}
			})
			if got.Digest() != want.Digest() || !bytes.Equal(gotBytes, wantBytes) {
				t.Fatalf("seed %d: batches of %d give another state", seed, batch)
			}
			if projectsWithExpiries(got) != projectsWithExpiries(want) {
				t.Fatalf("seed %d: after batches of %d there are ends in %s, want %s", seed, batch, projectsWithExpiries(got), projectsWithExpiries(want))
			}
			if !slices.Equal(slices.Collect(got.Sweeping()), slices.Collect(want.Sweeping())) || got.SweepingKeys() != want.SweepingKeys() {
				t.Fatalf("seed %d: after batches of %d something else is to be swept", seed, batch)
			}
			if err := checkUsage(got); err != nil || got.Bytes() != want.Bytes() {
				t.Fatalf("seed %d: after batches of %d: %d bytes, want %d; %v", seed, batch, got.Bytes(), want.Bytes(), err)
			}
		}
	}
}

// TestSweepKeepsDigest: a sweep does not change the digest.
func TestSweepKeepsDigest(t *testing.T) {
	m := newMachine(t)
	m.must(&PutPermission{m.scope, ID{10}, "a", "", nil})
	m.must(&PutPermission{m.scope, ID{11}, "b", "", nil})
	m.must(&PutRole{m.scope, ID{12}, "r", "", []ID{{10}, {11}}, nil, nil})
	for i := range 50 {
		m.must(&PutGrant{m.scope, fmt.Sprint("u", i), "/a", []ID{{10}}, nil})
		m.must(&PutGrant{m.scope, fmt.Sprint("u", i), "/b", []ID{{10}, {11}}, []ID{{12}}})
	}
	before := m.store.State().Digest()
	m.must(&DeletePermission{m.scope, ID{10}})
	deleted := m.store.State().Digest()
	if before == deleted {
		t.Error("the digest does not show a delete")
	}
	steps := 0
	for ; m.store.State().IsSweeping(m.scope) || project.ViewOf(m.project()).KeptDeletions() != nil; steps++ {
		if m.store.State().Digest() != deleted {
			t.Fatalf("sweep step %d changed the digest", steps)
		}
		m.must(&Sweep{m.scope, 20, true})
	}
	if steps < 5 {
		t.Errorf("the sweep took %d steps: they are not bounded", steps)
	}
	if n := project.ViewOf(m.project()).GrantIndex().Len(); n != 50 {
		t.Errorf("%d grants are left, want 50", n)
	}
	if m.store.State().Digest() != deleted {
		t.Error("the sweep changed the digest")
	}
}

// TestPublishedStatesStay_Long: a published state never changes.
func TestPublishedStatesStay_Long(t *testing.T) {
	testsize.Slow(t)
	m := newMachine(t)
	h, model := &projectHistory{r: rand.New(rand.NewPCG(3, 3)), scope: m.scope}, newRightsModel()
	type kept struct {
		state  *State
		digest [32]byte
	}
	var all []kept
	stop, done := make(chan struct{}), make(chan struct{})
	go func() { // for the race detector
		defer close(done)
		for {
			select {
			case <-stop:
				return
			default:
				s := m.store.State()
				s.Digest()
				stateCheck(s, m.scope, Subject{Principal: "u"}, "/a/b", "doc.read")
			}
		}
	}()
	for range 300 {
		s := h.next(model)
		s.apply(model)
		m.apply(s.body)
		all = append(all, kept{m.store.State(), m.store.State().Digest()})
	}
	close(stop)
	<-done
	for _, k := range all {
		if k.state.Digest() != k.digest {
			t.Fatalf("the state of revision %d has changed since", k.state.Revision)
		}
	}
}
