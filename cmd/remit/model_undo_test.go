package main

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/remit-io/remit/cmd/remit/cli"
	"github.com/remit-io/remit/cmd/remit/internal/model"
)

// This file has the steps of TestModel_Long that undo.

// undo undoes one or two commands. Of some candidates, it takes the one with the outcome that this run has seen least.
func (r *modelRun) undo() {
	if len(r.changes) == 0 {
		return
	}
	var best []modelChange
	rarest := 0
	for range 12 {
		candidate := []modelChange{oneOf(r, r.changes[max(0, len(r.changes)-25):])}
		// No rule says what it means to undo an undo together with what it has undone.
		if other := oneOf(r, r.changes); r.oneIn(4) && !other.isUndo && !candidate[0].isUndo {
			candidate = append(candidate, other)
		}
		seen := 5 // a candidate without outcomes
		for n, outcome := range r.project.Undo(0, changeNumbers(candidate)).Outcomes {
			if n == 0 || r.covered[string(outcome)] < seen {
				seen = r.covered[string(outcome)]
			}
		}
		if best == nil || seen < rarest {
			best, rarest = candidate, seen
		}
	}
	var revisions []string
	for _, c := range best {
		revisions = append(revisions, fmt.Sprint(c.revision))
	}
	r.undoChanges("undo", best, strings.Join(revisions, " "))
}

// undoByKey undoes what the second key has done lately.
func (r *modelRun) undoByKey() {
	if len(r.changes) == 0 {
		return
	}
	since := oneOf(r, r.changes[max(0, len(r.changes)-15):]).time.Add(time.Millisecond) // a command can have several events
	undone := slices.DeleteFunc(slices.Clone(r.changes), func(c modelChange) bool { return !c.isBots || c.time.Before(since) })
	r.undoChanges("undo --by", undone, fmt.Sprintf("--by %s --since %s", modelBot, since.Format(time.RFC3339Nano)))
}

// rewind undoes the last commands in reverse order. Whatever the rules of the model say, that has to restore each earlier state.
func (r *modelRun) rewind() {
	for _, c := range slices.Backward(slices.Clone(r.changes[max(0, len(r.changes)-6):])) {
		if !maps.Equal(c.after, r.project.State) || r.lastFinal > c.number {
			return // something came after it that cannot be undone
		}
		if u := r.undoChanges("rewind", []modelChange{c}, fmt.Sprint(c.revision)); len(u.Conflicts) > 0 {
			r.failf("an undo in reverse order has conflicts: %q", u.Conflicts)
		} else if u.Unspecified {
			return // it was not run
		}
		r.compare(modelProject, c.before.At(r.project.Now))
	}
}

func changeNumbers(changes []modelChange) (numbers []int) {
	for _, c := range changes {
		numbers = append(numbers, c.number)
	}
	return numbers
}

// undoChanges runs remit undo with arguments that name some commands. If the model finds conflicts, it has to fail, and then may be
// run again to skip them.
func (r *modelRun) undoChanges(name string, changes []modelChange, args string) *model.Undo {
	number, before := r.nextNumber(), r.project.State
	u := r.project.Undo(number, changeNumbers(changes))
	if u.Unspecified {
		return u
	}
	for _, outcome := range u.Outcomes {
		r.cover(string(outcome))
	}
	if len(u.Conflicts) > 0 {
		r.log = append(r.log, "# the model finds "+strings.Join(u.Conflicts, ", "))
		r.rejected("undo %s --yes", args)
		// An undo does not record which of its changes took back a move, so all at the move's paths are skipped with it.
		redoesMove := slices.Contains(u.Outcomes, model.MoveOverlapped) && changes[0].isUndo
		if r.cover("undo fails"); r.oneIn(3) || redoesMove {
			return u
		}
		name, args = "undo --skip-conflicts", args+" --skip-conflicts"
	}
	last := r.lastEvent().GetRevision()
	got := r.run(cli.ExitOK, "undo %s --yes", args)
	if said := strings.Contains(got.stdout+got.stderr, "not undone"); said != (len(u.Conflicts) > 0) {
		r.failf("the model finds the conflicts %q, and the command says:\n%s%s", u.Conflicts, got.stdout, got.stderr)
	}
	r.compare(modelProject, u.State)
	if !maps.Equal(before, u.State) || r.lastEvent().GetRevision() != last {
		r.cover(name)
		r.project = u.Project
		r.noteChange(number, before)
	}
	return u
}
