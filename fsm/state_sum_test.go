package fsm

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/packed"
	"github.com/remit-io/remit/scripts/framework/testsize"
)

// grantLogs returns log entries with grants, and some of Raft's own between them.
func grantLogs(m *machine, n int) (logs []LogEntry) {
	for i := range n {
		if i%17 == 3 || i%SumInterval == 5 {
			m.index++
			logs = append(logs, LogEntry{Index: m.index})
			continue
		}
		permission := readID
		if i%50 == 49 {
			permission = newID // there is none
		}
		logs = append(logs, m.log(byCluster(&PutGrant{m.scope, fmt.Sprint("usr_", i%100), fmt.Sprint("/project/", i), []ID{permission}, nil})))
	}
	return logs
}

// TestSumAt_Long: nodes that applied the same log have the same earlier sums, whatever their batches
// were.
func TestSumAt_Long(t *testing.T) {
	testsize.Slow(t)
	const entries = 20 * SumInterval
	var first map[uint64]uint64
	for seed := range uint64(6) {
		m, r := newFixture(t), rand.New(rand.NewPCG(seed, 1))
		logs, before := grantLogs(m, entries), m.store.Revision()
		known := map[uint64]uint64{}
		for len(logs) > 0 {
			n := 1 + r.IntN(min(len(logs), 1+int(seed)*100))
			m.store.ApplyBatch(logs[:n])
			logs = logs[n:]
			if newest := m.store.State(); newest.Revision%SumInterval == 0 {
				known[newest.Revision] = newest.Sum()
			}
		}
		if sum, ok := m.store.SumAt(m.store.Revision()); !ok || sum != m.store.State().Sum() {
			t.Errorf("the newest sum is %x, %v", sum, ok)
		}
		all := map[uint64]uint64{}
		for revision := range m.store.Revision() {
			sum, ok := m.store.SumAt(revision)
			if want := revision > before && revision%SumInterval == 0; ok != want {
				t.Errorf("the sum at %d is known: %v, want %v", revision, ok, want)
			}
			if published, ok := known[revision]; ok && published != sum {
				t.Errorf("the sum at %d was %x and is %x", revision, published, sum)
			}
			all[revision] = sum
		}
		if first == nil {
			first = all
		}
		for revision, sum := range all {
			if first[revision] != sum {
				t.Errorf("at revision %d the sums are %x and %x", revision, first[revision], sum)
			}
		}
		if _, ok := m.store.SumAt(m.store.Revision() + 1); ok {
			t.Error("the sum of a revision to come is known")
		}
	}
}

// TestSumTellsDamage: if one command is lost, changed or has another result, all later sums differ.
func TestSumTellsDamage(t *testing.T) {
	for name, damage := range map[string]func(m *machine, log *LogEntry){
		"none":      func(*machine, *LogEntry) {},
		"lost":      func(_ *machine, log *LogEntry) { log.Command = nil }, // one flipped bit
		"another":   func(m *machine, log *LogEntry) { log.Command = m.log(byCluster(&Sweep{m.scope, 1, true})).Command },
		"repeated":  func(m *machine, log *LogEntry) { m.store.Apply(*log) },
		"a grant":   func(m *machine, _ *LogEntry) { m.store.publish(withGrant(m.store.State(), m.scope)) },
		"no rights": func(m *machine, _ *LogEntry) { m.store.publish(withoutPermission(m.store.State(), m.scope)) },
	} {
		sound, damaged := newFixture(t), newFixture(t)
		logs := grantLogs(sound, 3*SumInterval)
		sound.store.ApplyBatch(logs)
		damaged.store.ApplyBatch(logs[:10])
		hurt := logs[10]
		damage(damaged, &hurt)
		damaged.store.Apply(hurt)
		differ := name != "none"
		for _, log := range logs[11:] {
			damaged.store.Apply(log)
			if want, ok := sound.store.SumAt(log.Index); ok && (damaged.store.State().Sum() != want) != differ && damaged.store.Revision() == log.Index {
				t.Errorf("%s: at revision %d the sums differ: %v", name, log.Index, !differ)
			}
		}
		if (damaged.store.State().Sum() != sound.store.State().Sum()) != differ {
			t.Errorf("%s: at the end the sums differ: %v", name, !differ)
		}
		// A snapshot of a sound node repairs the damaged one, which then forgets its old sums.
		snapshot := snapshotOf(t, sound.store.State())
		if err := damaged.store.Restore(bytes.NewReader(snapshot)); err != nil {
			t.Fatal(err)
		}
		if damaged.store.State().Sum() != sound.store.State().Sum() {
			t.Errorf("%s: after a snapshot the sums differ", name)
		}
		if _, ok := damaged.store.SumAt(2 * SumInterval); ok {
			t.Errorf("%s: after a snapshot an old sum is known", name)
		}
	}
}

// withGrant and withoutPermission return states that no command leads to.
func withGrant(s *State, scope Scope) *State {
	b := newBatch(s)
	_, p, _ := b.project(scope)
	p.Builder.Put("mallory", "/", string(packed.Make([]number{0})))
	return b.finish(s.Revision)
}

func withoutPermission(s *State, scope Scope) *State {
	b := newBatch(s)
	_, p, _ := b.project(scope)
	permission, _ := p.PermissionTable().ByID(readID)
	p.RemovePermission(permission)
	return b.finish(s.Revision)
}

// TestSumBegins: the sum starts again on every node when the level is raised to 4, and when a
// backup is restored.
func TestSumBegins(t *testing.T) {
	var sums []uint64
	for range 2 {
		m := newMachineAt(t, base.LevelOfSums-1)
		m.must(&PutPermission{m.scope, readID, fmt.Sprint("doc.", len(sums)), "", nil}) // a difference from before
		if _, ok := m.store.SumAt(m.index); ok || m.store.State().Sum() != 0 {
			t.Error("there is a sum before its level")
		}
		early := *m.store.State()
		early.sum = 1
		if _, err := ReadSnapshot(bytes.NewReader(snapshotOf(t, &early))); err == nil || !strings.Contains(err.Error(), "level 3 does not support a running checksum") {
			t.Errorf("a snapshot with a sum before its level: %v", err)
		}
		m.must(&RaiseLevel{base.LevelOfSums})
		if sum, ok := m.store.SumAt(m.index); !ok || sum == 0 {
			t.Errorf("raised, the sum is %x, %v", sum, ok)
		}
		sums = append(sums, m.store.State().Sum())
	}
	if sums[0] != sums[1] {
		t.Errorf("raised at the same revision, the sums are %x", sums)
	}

	_, backup := backupOf(t, MaxLevel)
	sums = nil
	for i := range 2 {
		m := newFixture(t)
		m.must(&Sweep{m.scope, 1 + i, true})
		before := m.store.State().Sum()
		logs := grantLogs(m, 2*SumInterval)
		m.store.ApplyBatch(logs)
		commit := &CommitRestore{backupID, sha256.Sum256(backup), newEpoch, 0, false}
		m.must(&BeginRestore{backupID, uint64(len(backup))})
		for i := 0; i < len(backup); i += MaxChunkBytes {
			m.must(&RestoreChunk{backupID, uint64(i), backup[i:min(i+MaxChunkBytes, len(backup))]})
		}
		if slices.Contains(sums, before) {
			t.Error("other commands have the same sum")
		}
		m.must(commit)
		if _, ok := m.store.SumAt(SumInterval); ok {
			t.Error("a sum from before the restore is known")
		}
		sums = append(sums, before, m.store.State().Sum())
	}
	if sums[0] == sums[2] || sums[1] != sums[3] {
		t.Errorf("before and after the restore, the sums are %x", sums)
	}
}
