package server

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/remit-io/remit/fsm"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	"github.com/remit-io/remit/proto/reason"
	"github.com/remit-io/remit/scripts/framework/testsize"
)

// lawThemes are tiny projects, each with commands that collide. Every undo that a history allows is a command too.
var lawThemes = []lawTheme{
	{
		name: "moves", principals: []string{lawUser}, paths: []string{"/a", "/b"}, roles: 1,
		start: []lawCommand{lawGrant(lawUser, "/a", lawSoon)},
		commands: []lawCommand{
			lawGrant(lawUser, "/a", lawNever), lawGrant(lawUser, "/b", lawLater), lawRevoke(lawUser, "/a"), lawRevoke(lawUser, "/b"),
			lawMove("/a", "/b"), lawMove("/b", "/a"), lawRemove("/a"), lawDeleteRole("r"), lawExpire(),
		},
	},
	{
		name: "closed", principals: []string{lawUser}, paths: []string{"/a", "/a/x", "/b"}, roles: 1,
		start: []lawCommand{lawGrant(lawUser, "/a", lawNever), lawClose("/a/x")},
		commands: []lawCommand{
			lawClose("/a/x"), lawOpen("/a/x"), lawClose("/a"), lawOpen("/b"), lawGrant(lawUser, "/a/x", lawNever), lawRemove("/a"),
			lawMove("/a/x", "/b"), lawMove("/b", "/a/x"),
		},
	},
	{
		name: "links", principals: []string{lawUser}, paths: []string{"/a", "/b", "/d"}, roles: 1,
		start: []lawCommand{lawGrant(lawUser, "/a", lawNever), lawLink("/d", "/a"), lawClose("/d")},
		commands: []lawCommand{
			lawLink("/d", "/a"), lawLink("/d", "/b"), lawLink("/a", "/d"), lawUnlink("/d", "/a"), lawReparent("/d", "/a", "/b"),
			lawRemove("/b"), lawMove("/a", "/b"), lawOpen("/d"),
		},
	},
	{
		name: "roles", principals: []string{lawUser}, paths: []string{"/a"}, roles: 5,
		start: []lawCommand{lawGrant(lawUser, "/a", lawNever), lawCondition("r", true)},
		commands: []lawCommand{
			lawPutRole("r", "read"), lawPutRole("r", "write"), lawPutRole("s", "write", "r"), lawCondition("r", true), lawCondition("r", false),
			lawDeleteRole("r"), lawGrant(lawUser, "/a", lawNever), lawRemoveUser(),
		},
	},
	{
		name: "groups", principals: []string{lawGroup, lawUser}, paths: []string{"/a", "/b"}, roles: 1,
		start: []lawCommand{lawPutGroup("old"), lawJoin(), lawGrant(lawGroup, "/a", lawNever), lawGrant(lawUser, "/a", lawNever)},
		commands: []lawCommand{
			lawPutGroup("old"), lawPutGroup("new"), lawDeleteGroup(), lawJoin(), lawRemoveUser(), lawGrant(lawGroup, "/a", lawNever),
			lawMove("/a", "/b"), lawDeleteRole("r"),
		},
	},
	{
		name: "stops", principals: []string{lawUser}, paths: []string{"/a", "/a/x", "/b"}, roles: 1, hasRules: true,
		start: []lawCommand{lawGrant(lawUser, "/a", lawNever), lawStop(lawUser, "/a/x", "")},
		commands: []lawCommand{
			lawStop(lawUser, "/a/x", "read"), lawStart(lawUser, "/a/x", ""), lawStop(fsm.Everyone, "/a", "read"), lawStart(fsm.Everyone, "/a", "read"),
			lawGrant(lawUser, "/a/x", lawNever), lawRemoveWithStops("/a"), lawRemoveUser(), lawMove("/a/x", "/b"), lawMove("/b", "/a/x"),
		},
	},
	{
		name: "requirements", principals: []string{lawUser}, paths: []string{"/a"}, roles: 1, hasRules: true,
		start: []lawCommand{lawGrant(lawUser, "/a", lawNever), lawRequire("read", "write", true)},
		commands: []lawCommand{
			lawRequire("read", "write", true), lawRequire("read", "write", false), lawRequire("write", "read", true), lawReserve("read"),
			lawPutRole("r", "write"), lawPutRole("r", "read,write"), lawRevoke(lawUser, "/a"), lawStop(lawUser, "/a", "write"),
		},
	},
	{
		name: "stopped principals", principals: []string{lawUser}, paths: []string{"/a"}, roles: 1, hasRules: true, isReplayOnly: true,
		start: []lawCommand{lawGrant(lawUser, "/a", lawNever), lawStopUser(true)},
		commands: []lawCommand{
			lawStopUser(true), lawStopUser(false), lawRevoke(lawUser, "/a"), lawGrant(lawUser, "/a", lawNever), lawRemoveUser(), lawStop(lawUser, "/a", ""),
		},
	},
	{
		name: "scopes", principals: []string{lawUser}, paths: []string{"/a", "/a/x"}, roles: 6, isReplayOnly: true,
		start: []lawCommand{lawPutScopedRole("s", "/a", "write", "r"), lawGrantRole("s@/a", "/a/x")},
		commands: []lawCommand{
			lawPutScopedRole("s", "/a", "read"), lawPutScopedRole("t", "/a/x", "read", "s@/a"), lawGrantRole("s@/a", "/a"), lawDeleteRole("s@/a"),
			lawDeleteRole("r"), lawRemove("/a"), lawRemove("/a/x"),
		},
	},
	{
		name: "renames", principals: []string{lawUser}, paths: []string{"/a"}, roles: 6, isReplayOnly: true,
		start: []lawCommand{lawPutRole("s", "write", "r"), lawGrantRole("s", "/a")},
		commands: []lawCommand{
			lawRenameRole("r", "t"), lawRenameRole("s", "r"), lawRenameRole("t", "s"), lawPutRole("r", "read"), lawDeleteRole("r"), lawGrantRole("r", "/a"),
		},
	},
	{
		name: "deleted permissions", principals: []string{lawUser}, paths: []string{"/a"}, roles: 1, hasRules: true, isReplayOnly: true,
		start: []lawCommand{lawPutRole("r", "read,write"), lawGrant(lawUser, "/a", lawNever), lawStop(lawUser, "/a", "write")},
		commands: []lawCommand{
			lawDeletePermission("read"), lawDeletePermission("write"), lawRenamePermission("write", "read"), lawPutRole("r", "read"),
			lawStart(lawUser, "/a", ""), lawRequire("write", "read", true), lawRevoke(lawUser, "/a"),
		},
	},
}

// TestUndoLaws_Long undoes every selection from every history of up to two commands, or four in a nightly run. REMIT_UNDO_COMMANDS sets
// another length. The laws are:
//
//  1. Exact. Undoing the latest changes gives the stored state before them.
//  2. Independent of size. The result and the conflicts are the same in one part or many, and all are found before anything is written.
//  3. Nothing is invented. Even after an interruption, a record has its value from before the undo or from before the selected changes,
//     and no access returns without its restriction.
//  4. Later decisions stand.
//  5. Success means complete. What is not reverted is listed as a conflict, and nothing else is.
//
// replayViolation checks each result without the planner's concepts. lawOracle, which follows those, adds which conflicts to expect.
func TestUndoLaws_Long(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	length, _ := strconv.Atoi(os.Getenv("REMIT_UNDO_COMMANDS"))
	length = min(cmp.Or(length, testsize.Of(2, 4)), 4)
	for _, theme := range lawThemes {
		t.Run(theme.name, func(t *testing.T) {
			length := length
			if theme.name == "renames" { // a swap takes three
				length = max(length, 3)
			}
			search := &lawSearch{length: length, violations: map[string][]string{}}
			var workers sync.WaitGroup
			for range min(runtime.GOMAXPROCS(0), length*length/2+1) {
				w := &lawWorker{lawSearch: search, lawNode: newLawNode(t, theme)}
				workers.Go(func() { w.extend(w.empty) })
			}
			workers.Wait()
			t.Logf("%d histories of up to %d commands, %d selections, %d undos", search.histories.Load(), length, search.selections.Load(), search.undos.Load())
			for i, c := range theme.commands {
				if _, ok := search.accepted.Load(i); !ok && length > 1 {
					t.Errorf("no history has the command %q", c.name)
				}
			}
			for _, law := range slices.Sorted(maps.Keys(search.violations)) {
				all := search.violations[law]
				slices.SortFunc(all, func(a, b string) int {
					return cmp.Or(strings.Count(a, ";")-strings.Count(b, ";"), len(a)-len(b), strings.Compare(a, b))
				})
				t.Errorf("%s, in %d cases such as:\n%s", law, len(all), strings.Join(all[:min(len(all), 5)], "\n"))
			}
		})
	}
}

// TestUndoLawsOfRareHistories has histories that only a nightly run reaches otherwise.
func TestUndoLawsOfRareHistories(t *testing.T) {
	t.Parallel()
	play := func(name string, commands ...lawCommand) (*lawWorker, *lawHistory) {
		theme := lawThemes[slices.IndexFunc(lawThemes, func(theme lawTheme) bool { return theme.name == name })]
		w := &lawWorker{lawSearch: &lawSearch{violations: map[string][]string{}}, lawNode: newLawNode(t, theme)}
		h := w.empty
		for _, c := range commands {
			h = w.run(h, &c)
		}
		return w, h
	}

	// An earlier part has revoked the grant where the first move, which conflicts, had left it. That must not block the second one.
	w, h := play("stops", lawGrant(lawUser, "/a/x", lawNever), lawMove("/a/x", "/b"), lawStop(lawUser, "/a/x", "read"), lawMove("/a/x", "/b"))
	if w.check(h, 0b1011) == nil {
		t.Errorf("the undo beside a blocked move wrote nothing, or broke a law: %v", w.violations)
	}

	// The requirements that would return form a cycle, so both permissions stay.
	w, h = play("requirements", lawRequire("read", "write", false), lawRequire("write", "read", true), lawReserve("read"))
	if w.check(w.check(h, 0b10), 0b1101) != nil || len(w.violations) > 0 {
		t.Errorf("the undo of a cycle wrote something, or broke a law: %v", w.violations)
	}

	// A role waits for the name of one that it includes, and that the undo deletes.
	w, h = play("renames", lawDeleteRole("r"), lawRenameRole("s", "r"))
	if w.check(w.check(h, 0b11), 0b100) == nil {
		t.Errorf("the undo of a rename wrote nothing, or broke a law: %v", w.violations)
	}

	// A role displaces its successor, which another one includes.
	w, h = play("roles", lawPutRole("s", "write", "r"), lawDeleteRole("r"), lawPutRole("r", "read"), lawPutRole("s", "write", "r"))
	if w.check(h, 0b1110) == nil {
		t.Errorf("the undo of a replacement wrote nothing, or broke a law: %v", w.violations)
	}

	// A role returns, and one that includes it is deleted. No part may end in between.
	w, h = play("scopes", lawDeleteRole("r"), lawDeleteRole("s@/a"))
	if w.check(w.check(h, 0b10), 0b101) == nil {
		t.Errorf("the undo of two deletions wrote nothing, or broke a law: %v", w.violations)
	}

	// A role has to lose one that is deleted before and after the selection.
	w, h = play("scopes", lawPutScopedRole("s", "/a", "read"), lawDeleteRole("r"))
	if w.check(w.run(w.check(h, 0b11), new(lawDeleteRole("r"))), 0b1100) == nil {
		t.Errorf("the undo beside a deleted role wrote nothing, or broke a law: %v", w.violations)
	}

	// The first undo leaves the changes before a no-op that stands, so a repeated one must not look for them behind it.
	w, h = play("groups", lawPutGroup("new"))
	h = w.run(w.check(h, 0b1), new(lawPutGroup("old")))
	if w.check(w.run(h, new(lawDeleteGroup())), 0b1011) == nil {
		t.Errorf("the undo around a no-op wrote nothing, or broke a law: %v", w.violations)
	}

	// A no-op stands again, after an undo has passed it.
	w, h = play("groups", lawDeleteGroup(), lawDeleteGroup())
	w.check(w.check(w.check(h, 0b10), 0b1), 0b101)
	if len(w.violations) > 0 {
		t.Errorf("the redo of a no-op broke a law: %v", w.violations)
	}

	// A move conflicts with a link that the same undo restores. It still does when the undo is repeated.
	w, h = play("links", lawUnlink("/d", "/a"), lawMove("/a", "/b"), lawLink("/d", "/b"))
	if w.check(w.check(h, 0b110), 0b1001) == nil {
		t.Errorf("the undo beside the redo of a move wrote nothing, or broke a law: %v", w.violations)
	}

	// Only the dry run finds that a narrower role cannot return, after it has tried another role that depends on that.
	w, h = play("renames", lawGrantRole("r", "/a"), lawRenameRole("r", "t"), lawRenameRole("s", "r"), lawDeleteRole("r"))
	if w.check(h, 0b1011) == nil {
		t.Errorf("the undo beside a taken name wrote nothing, or broke a law: %v", w.violations)
	}
}

// A lawSearch is what the workers of one theme share.
type lawSearch struct {
	length                       int
	claimed                      sync.Map // the histories of two commands that a worker has taken, and those of one that it has checked
	accepted                     sync.Map // the commands that some history has, by index
	histories, selections, undos atomic.Int64

	mu         sync.Mutex
	violations map[string][]string // by law
}

type lawWorker struct {
	*lawSearch
	*lawNode
}

// extend visits the histories that have one more command, other than an undo.
func (w *lawWorker) extend(h *lawHistory) {
	for i := range w.commands {
		if next := w.run(h, &w.commands[i]); next != nil {
			w.accepted.Store(i, true)
			w.visit(next)
		}
	}
}

// visit checks every selection from a history, and goes on to the longer ones.
func (w *lawWorker) visit(h *lawHistory) {
	isTaken, last := false, h.steps[len(h.steps)-1]
	if len(h.steps) <= 2 {
		if _, isTaken = w.claimed.LoadOrStore(h.String(), true); isTaken && len(h.steps) == 2 {
			return
		}
	}
	// After a redundant command, the history is as it was before. So it has no continuations of its own.
	goesOn := len(h.steps) < w.length && (last.revision != 0 || last.expires)
	if !isTaken {
		w.histories.Add(1)
	}
	for selected := lawSteps(1); selected < 1<<len(h.steps); selected++ {
		if slices.Contains(h.revisions(selected), 0) || isTaken {
			continue
		}
		w.selections.Add(1)
		if next := w.check(h, selected); next != nil && goesOn {
			w.visit(next)
		}
	}
	if goesOn {
		w.extend(h)
	}
}

// check undoes a selection in all ways. It returns the history that ends with the undo, unless that wrote nothing or broke a law.
func (w *lawWorker) check(h *lawHistory, selected lawSteps) *lawHistory {
	undo := func(from *fsm.State, req *changesv1.UndoRequest) lawOutcome {
		w.undos.Add(1)
		req.Revisions = h.revisions(selected)
		return w.undo(h, from, req)
	}
	whole := undo(h.state, &changesv1.UndoRequest{SkipConflicts: true})
	after := w.snapshot(h, whole.state)
	fail := func(law, format string, values ...any) *lawHistory {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.violations[law] = append(w.violations[law], fmt.Sprintf("%v => undo %v: %s\n\tchanged %s, conflicts %q",
			h, selected, fmt.Sprintf(format, values...), w.difference(h.now(), after), h.describe(whole.conflicts)))
		return nil
	}
	if whole.err != nil {
		return fail("law 5: the undo fails", "%v", whole.err)
	}
	if law, detail := w.replayViolation(h, selected, len(whole.conflicts) > 0, after); law != "" {
		return fail(law, "%s", detail)
	}
	oracle := newLawOracle(w.lawProject, h, selected, whole.conflicts, after)
	if law, detail := oracle.violation(); law != "" && !w.isReplayOnly {
		return fail(law, "%s", detail)
	}

	hasConflicts, conflicts := len(whole.conflicts) > 0, h.describe(whole.conflicts)
	dry := undo(h.state, &changesv1.UndoRequest{DryRun: true, SkipEffect: true, InParts: true})
	if got := h.describe(dry.conflicts); dry.err != nil || dry.state != h.state || !slices.Equal(got, conflicts) {
		return fail("law 2: the dry run differs", "%q, error %v", got, dry.err)
	}
	if hasConflicts {
		if strict := undo(h.state, &changesv1.UndoRequest{InParts: true}); reason.Of(strict.err) != "UNDO_CONFLICT" || strict.state != h.state {
			return fail("law 2: a conflict does not stop the undo", "error %v", strict.err)
		}
	}

	w.changes.UndoScansAll = true // so that it also differs if the index of the history misses an entry
	parts := undo(h.state, &changesv1.UndoRequest{InParts: true, SkipConflicts: hasConflicts})
	w.changes.UndoScansAll = false
	if got, end := h.describe(parts.conflicts), w.snapshot(h, parts.state); parts.err != nil || !slices.Equal(end, after) || !slices.Equal(got, conflicts) {
		return fail("law 2: the undo in parts differs", "%s, conflicts %q, error %v", w.difference(after, end), got, parts.err)
	}
	for i, state := range parts.interrupted {
		if law, detail := oracle.interruptionViolation(w.snapshot(h, state)); law != "" {
			return fail(law, "after part %d: %s", i+1, detail)
		}
		again := undo(state, &changesv1.UndoRequest{SkipConflicts: hasConflicts})
		if end := w.snapshot(h, again.state); again.err != nil || !slices.Equal(end, after) {
			return fail("law 5: an interrupted undo ends differently", "after part %d: %s, conflicts %q, error %v",
				i+1, w.difference(after, end), h.describe(again.conflicts), again.err)
		}
	}

	if whole.state == h.state {
		return nil
	}
	ends := []*fsm.State{whole.state, parts.state}
	for _, state := range ends[:min(len(parts.interrupted)+1, 2)] {
		again := undo(state, &changesv1.UndoRequest{SkipConflicts: hasConflicts})
		if end := w.snapshot(h, again.state); again.err != nil || !slices.Equal(end, after) {
			return fail("law 5: a repeated undo does something", "%s, error %v", w.difference(after, end), again.err)
		}
	}
	return h.with(oracle.step(whole.state.Revision), whole.state)
}
