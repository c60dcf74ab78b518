package fsm

import (
	"slices"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/journal"
	"github.com/remit-io/remit/fsm/internal/packed"
)

// Require changes nothing. As a part of a transaction it fails, and all of it, unless something holds after the parts before it. It is
// about what a principal was granted itself on exactly one resource.
type Require struct {
	Scope
	Principal   string `msgpack:"principal"`
	URI         string `msgpack:"uri"`
	Permissions []ID   `msgpack:"permissions"`
	Roles       []ID   `msgpack:"roles"`
	// Missing says that the principal has none of them there. Otherwise it has all of them. Without any, it is about everything.
	Missing bool `msgpack:"missing,omitempty"`
	// Unchanged is about something else: nobody may have changed since then what the transaction is about.
	Unchanged *Since `msgpack:"unchanged,omitempty"`
	// Access narrows Unchanged to who has access from these sources, whatever the transaction changes. From level 34 on.
	Access *AccessSources `msgpack:"access,omitempty"`
	// EditsIgnoreGrants narrows Unchanged to what State.Unchanged tests: grants of a role or permission do not conflict with an edit of it.
	// An undo and a reviewed effect depend on who has it, and leave this unset. From level 34 on.
	EditsIgnoreGrants bool `msgpack:"edits_ignore_grants,omitempty"`
}

func (c *Require) apply(b *batch) Result {
	if err := b.requireLevel(base.LevelOfOperations); err != nil {
		return failed(err)
	}
	if c.EditsIgnoreGrants {
		if err := b.requireLevel(base.LevelOfConditionalWrites); err != nil {
			return failed(err)
		}
	}
	if c.Unchanged != nil && c.Access != nil {
		return Result{Err: b.requireAccessUnchanged(*c.Unchanged, c.Scope, c.Access)}
	}
	if c.Unchanged != nil {
		b.unchanged = append(b.unchanged, lateCheck{since: *c.Unchanged, editsIgnoreGrants: c.EditsIgnoreGrants})
		return Result{}
	}
	return Result{Err: b.meets(c)}
}

// meets fails unless the condition holds now.
func (b *batch) meets(c *Require) *Error {
	_, p, err := b.project(c.Scope)
	if err != nil {
		return err
	}
	pattern, err := base.ValidatePattern(c.URI)
	if err := base.FirstOf(ValidatePrincipal(c.Principal, b.state.Level), err); err != nil {
		return err
	}
	wanted, err := p.ItemsOf(c.Permissions, c.Roles)
	if err != nil {
		return err
	}
	var held []number
	if value, ok := p.Builder.Get(c.Principal, pattern); ok && !p.IsDeletedGroup(c.Principal) {
		held = slices.DeleteFunc(packed.Set(value).Numbers(), p.IsDeleted)
	}
	slices.Sort(wanted)
	wanted = slices.Compact(wanted)
	missing := packed.Without(wanted, held)
	switch {
	case c.Missing && (len(missing) < len(wanted) || len(wanted) == 0 && len(held) > 0):
		return base.GrantExists.With(c.Principal, base.Excerpt(pattern))
	case !c.Missing && (len(missing) > 0 || len(held) == 0):
		return base.GrantMissing.With(c.Principal, base.Excerpt(pattern))
	}
	return nil
}

// Since names a state of before.
type Since struct {
	Epoch    Epoch  `msgpack:"epoch"`
	Revision uint64 `msgpack:"revision"`
}

// Unchanged fails if something was changed since then that the changes matter to, or that matters to them. It also fails if the
// history does not have all since then, or if the budget does not last for it.
func (s *State) Unchanged(since Since, changes []Change, budget *Budget) error {
	if len(changes) == 0 {
		return nil
	}
	own, of := journal.EditFootprintOf(changes), changes[0].Organisation
	return base.OrNil(s.unchanged(since, of, own, own.AddTo(NewHistoryQuery(of)), budget))
}

// unchanged fails if a later entry of an organisation conflicts with a footprint. Apply must pass no query, because the steps that it
// takes are part of the result.
func (s *State) unchanged(since Since, of ID, own journal.Footprint, q *HistoryQuery, budget *Budget) *Error {
	return s.noConflictSince(since, of, q, budget, func(e *Entry) bool { return own.Meets(journal.FootprintOf(e.Changes)) })
}

// noConflictSince fails if a later entry of the organisation conflicts, or if the history or the budget does not reach that far.
// The query must find all changes that can conflict.
func (s *State) noConflictSince(since Since, of ID, q *HistoryQuery, budget *Budget, conflicts func(*Entry) bool) *Error {
	entries, complete := s.SearchAfter(q, since.Epoch, since.Revision, budget)
	if !complete {
		return base.ChangesNotKnown.With(since.Revision)
	}
	for e := range entries {
		if !budget.Spend(entrySteps + e.Bytes()/entryStepBytes) {
			return base.ChangesNotKnown.With(since.Revision)
		}
		if organisation := e.Organisation(); organisation != of && organisation != (ID{}) {
			continue
		}
		if entry := e.Read(); isRestore(entry) || conflicts(entry) && !s.isIgnored(e, entry, budget) {
			return base.ChangedSince.With(since.Revision, entry.Revision)
		}
	}
	if q != nil && budget.Err() != nil { // the search has ended early
		return base.ChangesNotKnown.With(since.Revision)
	}
	return nil
}

// isIgnored reports whether a read skips an entry. That depends on all its changes, of which a search may have selected only some.
func (s *State) isIgnored(stored StoredEntry, read *Entry, budget *Budget) bool {
	if s.ignores == nil || !s.ignores(read) {
		return false
	}
	_, narrowed := stored.Narrowed()
	return !narrowed || budget.Spend(stored.Whole().Bytes()/entryStepBytes) && s.ignores(stored.Whole().Read())
}

func isRestore(e *Entry) bool {
	return slices.ContainsFunc(e.Changes, func(c Change) bool { return c.Action == Restored })
}

// What it takes to look at an entry of the history, in steps of a budget.
const (
	entrySteps     = 10
	entryStepBytes = 16
)

// lateSteps is what apply may take to look at what came into the log while a transaction was validated.
const lateSteps = 1_000_000

// A lateCheck is a Require.Unchanged that waits until all changes of the command are known.
type lateCheck struct {
	since             Since
	editsIgnoreGrants bool
}

// requireUnchanged fails if something that matters to the changes so far was changed since then, or if that takes too long to find out.
// The changes were validated against that state, so this error is not remembered: they can be validated again.
func (b *batch) requireUnchanged() *Error {
	if len(b.changes) == 0 {
		return nil
	}
	for _, check := range b.unchanged {
		footprintOf := journal.FootprintOf
		if check.editsIgnoreGrants {
			footprintOf = journal.EditFootprintOf
		}
		if err := b.state.unchanged(check.since, b.changes[0].Organisation, footprintOf(b.changes), nil, lateBudget(check.since)); err != nil {
			return base.ChangedMeanwhile.With()
		}
	}
	return nil
}

// lateBudget returns a budget of lateSteps.
func lateBudget(since Since) *Budget {
	tooMuch := func() (int, error) { return 0, base.ChangesNotKnown.With(since.Revision) }
	return NewBudget(lateSteps, tooMuch)
}

// RequireConditionalWrites fails unless the cluster's level has Envelope.Unchanged, Require.Access, Require.EditsIgnoreGrants,
// IncludedRoles.ListedAreDirect, and reviews in transactions.
func (s *State) RequireConditionalWrites() error {
	return base.OrNil(base.RequireLevel(s.Level, base.LevelOfConditionalWrites))
}

// applyIfUnchanged applies a command that cannot be a part of a transaction, as if a Require came with it.
func (b *batch) applyIfUnchanged(body Body, since Since) Result {
	return b.atomically(base.LevelOfConditionalWrites, func(b *batch) (Result, *Error) {
		b.unchanged = append(b.unchanged, lateCheck{since: since})
		result := body.apply(b)
		if result.Err != nil {
			return result, result.Err
		}
		return result, b.requireUnchanged()
	})
}
