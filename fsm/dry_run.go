package fsm

import (
	"cmp"
	"slices"

	"github.com/remit-io/remit/fsm/internal/journal"
)

// A Trial is a dry run: a change that was made on a copy of a state.
type Trial struct {
	Before *State // the state that it ran on
	batch  *batch
	// changes is what the commands changed, and hidden what they did to deleted roles and permissions in grants and roles.
	changes, hidden []Change
	// bytes is what the first sized changes take in the history.
	bytes, sized int
	removals     removalGuard
	commands     int
	// keptBy and redirected are the first that a Result has had.
	keptBy, redirected *Mapping
	grants             *preparedGrants // if the only command is a ChangeGrants
}

// Try carries commands out on a copy of this state, one after the other. If one of them fails, it returns no Trial. It fails as
// the command would, except where the command has to fail in the log.
func (s *State) Try(commands ...*Command) (*Trial, error) {
	t := &Trial{Before: s, batch: newBatch(s)}
	t.batch.isDryRun = true
	t.batch.revision = s.Revision + 1 // as if they came next
	for _, c := range commands {
		if _, err := t.Add(c); err != nil {
			return nil, err
		}
	}
	return t, nil
}

// Add carries one more command out. If it fails, it has changed nothing, unless all of them together are too much for the history.
func (t *Trial) Add(c *Command) (*Result, error) {
	t.commands, t.grants = t.commands+1, nil
	if err := t.removals.admit(c.Body); err != nil {
		return nil, err
	}
	r, repeated := t.batch.findRepetition(&c.Envelope)
	if !repeated {
		r = t.batch.execute(c)
	}
	if r.Err != nil && !t.batch.failsInLog {
		return nil, r.Err
	}
	t.removals.add(&r)
	t.keptBy = cmp.Or(t.keptBy, r.KeptBy)
	t.redirected = cmp.Or(t.redirected, r.Redirected)
	if !repeated {
		t.hidden = append(t.hidden, t.batch.hidden.Changes...)
	}
	if t.changes == nil {
		t.changes = slices.Clip(r.Changes) // most dry runs have one command
	} else {
		t.changes = append(t.changes, r.Changes...)
	}
	if len(t.changes) >= maxEntryChanges {
		t.bytes, t.sized = t.bytes+len(journal.AppendEntry(&Entry{Changes: t.changes[t.sized:]}, nil, 0)), len(t.changes)
		if err := fitsEntry(t.bytes); err != nil {
			return nil, err
		}
	}
	if many, ok := c.Body.(*ChangeGrants); ok && t.commands == 1 && !repeated {
		draft := t.batch.drafts[many.Organisation].ProjectDrafts[many.Project]
		t.grants = &preparedGrants{before: t.Before, command: many, draft: draft, result: r, hidden: t.batch.hidden}
	}
	return &r, nil
}

// Expect reserves memory for the changes of so many commands. Changes are large, and a growing list copies each five times.
func (t *Trial) Expect(commands int) { t.changes = slices.Grow(t.changes, commands) }

// Changes returns what the commands changed.
func (t *Trial) Changes() []Change { return t.changes }

// Summary returns the changes of all commands, and the mappings that they have met, as the result of one.
func (t *Trial) Summary() *Result {
	return &Result{Changes: t.changes, KeptBy: t.keptBy, Redirected: t.redirected}
}

// Next returns the state that the change leads to, at the revision of the state before.
func (t *Trial) Next() *State {
	t.grants = nil // the state will share its draft
	next := t.batch.finish(t.Before.Revision)
	t.batch.restart(*next)
	return next
}

// Growth returns how many bytes of memory the change takes. It costs less than Next.
func (t *Trial) Growth() int64 {
	return t.batch.bytes() + int64(t.batch.state.upload.bytes()) - t.Before.Bytes()
}
