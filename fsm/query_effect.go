package fsm

import (
	"iter"
	"slices"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/journal"
	"github.com/remit-io/remit/fsm/internal/preview"
	"github.com/remit-io/remit/index"
)

// EffectUnchanged is State.Unchanged for changes whose effect was reviewed: it also fails if a later write changed who gets what by
// them, and it ignores other projects. commands are those of the dry run. It runs before the log only, so its rules can change.
func (t *Trial) EffectUnchanged(since Since, commands []Body, budget *Budget) error {
	return t.effectUnchanged(since, commands, NewHistoryQuery, budget)
}

func (t *Trial) effectUnchanged(since Since, commands []Body, newQuery func(organisation ID) *HistoryQuery, budget *Budget) error {
	all := t.dependencies(commands, budget)
	if len(all) == 0 {
		return nil
	}
	own := journal.FootprintOf(t.changes)
	q := own.AddTo(newQuery(all[0].Scope.Organisation))
	for _, d := range all {
		d.AddTo(q)
	}
	err := t.Before.noConflictSince(since, all[0].Scope.Organisation, q, budget, func(e *Entry) bool {
		later := slices.DeleteFunc(slices.Clone(e.Changes), func(c Change) bool {
			return journal.TypeInfo(c.Type).Identifier != journal.ByID && !slices.ContainsFunc(all, func(d *preview.Dependencies) bool { return d.Scope.Project == c.Project })
		})
		return own.Meets(journal.FootprintOf(later)) || slices.ContainsFunc(all, func(d *preview.Dependencies) bool { return d.ConflictWith(e) })
	})
	if budget.Err() != nil { // then the dependencies are incomplete
		return base.ChangesNotKnown.With(since.Revision)
	}
	return base.OrNil(err)
}

// dependencies returns those of each project that the dry run is about.
func (t *Trial) dependencies(commands []Body, budget *Budget) (all []*preview.Dependencies) {
	after := t.Next()
	in := func(scope Scope) *preview.Dependencies {
		if i := slices.IndexFunc(all, func(d *preview.Dependencies) bool { return d.Scope == scope }); i >= 0 {
			return all[i]
		}
		all = append(all, preview.NewDependencies(scope, t.Before.projectIn(scope), after.projectIn(scope), budget))
		return all[len(all)-1]
	}
	target := func(scope Scope, text string) {
		if pattern, err := index.ParsePattern(text); err == nil {
			in(scope).AddTarget(pattern)
		}
	}
	for _, command := range commands {
		switch c := command.(type) {
		case *PutGrant:
			target(c.Scope, c.URI)
		case *Revoke:
			target(c.Scope, c.URI)
		case *LinkResource:
			target(c.Scope, c.URI)
			target(c.Scope, c.Parent)
		case *UnlinkResource:
			target(c.Scope, c.URI)
		case *PutLink:
			target(c.Scope, c.URI)
			target(c.Scope, c.Parent)
		case *DeleteLink:
			target(c.Scope, c.URI)
		case *SetDisplayName:
			target(c.Scope, c.URI)
		case *CloseResource:
			target(c.Scope, c.URI)
		case *StopOnResource:
			target(c.Scope, c.URI)
		case *MoveResource: // its changes show only the grants that it carries, and there may be none
			in(c.Scope).AddMove(c.move())
		}
	}
	for i := range t.changes {
		in(t.changes[i].Scope).Add(&t.changes[i])
	}
	return all
}

// MovedDifferences yields who gains and who loses access to resources that moved, each with its path before the moves. EffectOf compares
// each path with itself, so it misses what a resource inherits from its old and its new parents. This compares the old path before with
// the new path afterwards. The moves must be valid, and in order. If they are unfinished, the grants that are left count as moved.
func MovedDifferences(before, after *Project, commands []*MoveResource, unfinished bool) iter.Seq2[string, Difference] {
	return func(yield func(string, Difference) bool) {
		for impact := range MovedImpacts(before, after, commands, unfinished) {
			for d := range impact.Differences() {
				previous := d.PreviousURI
				if d.PreviousURI = ""; !yield(previous, d) {
					return
				}
			}
		}
	}
}

// MovedImpacts is MovedDifferences by principal. A principal can come once for each move.
func MovedImpacts(before, after *Project, commands []*MoveResource, unfinished bool) iter.Seq[Impact] {
	return base.FlatMapped(MovedEffects(before, after, commands, unfinished), func(e *Effect) iter.Seq[Impact] { return e.Impacts("") })
}

// MovedEffects is MovedDifferences by moved resource.
func MovedEffects(before, after *Project, commands []*MoveResource, unfinished bool) iter.Seq[*Effect] {
	all := make(preview.Moves, len(commands))
	for i, c := range commands {
		all[i] = c.move()
	}
	return all.Effects(before, after, unfinished)
}

// move returns the canonical URIs of a command that a dry run has validated.
func (c *MoveResource) move() (m preview.Move) {
	m.From, _ = index.ParseURI(c.From)
	m.To, _ = index.ParseURI(c.To)
	return m
}
