package fsm

import (
	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/project"
)

// SetCursor is a compare-and-set on a named value, in which a consumer keeps its position. The empty value stands for no cursor.
// It reports no Change, so an undo never rewinds a cursor.
type SetCursor struct {
	Scope
	Name     string `msgpack:"name"`
	Expected string `msgpack:"expected,omitempty"`
	Value    string `msgpack:"value,omitempty"`
}

// RequireCursors fails if the cluster's level is too low for cursors.
func (s *State) RequireCursors() error { return base.OrNil(s.requireLevel(base.LevelOfCursors)) }

func (c *SetCursor) apply(b *batch) Result {
	record := project.CursorRecord{Name: c.Name, Value: c.Value}
	if err := base.FirstOf(b.requireLevel(base.LevelOfCursors), record.Validate()); err != nil {
		return failed(err)
	}
	o, p, err := b.project(c.Scope)
	if err != nil {
		return failed(err)
	}
	if actual := p.Cursor(c.Name); actual != c.Expected {
		return failed(base.CursorMoved.With(c.Name, actual, base.Excerpt(c.Expected)))
	}
	return Result{Err: p.SetCursor(record, b.state.Level, func(growth Usage) *Error { return b.checkQuotas(o, growth) })}
}

// A removalGuard keeps a cursor from advancing past an unfinished removal in the same transaction. A consumer that lost the response
// could not tell that it has to continue the removal.
type removalGuard struct{ parts, unfinished int }

func (g *removalGuard) admit(body Body) *Error {
	if _, isCursor := body.(*SetCursor); isCursor && g.unfinished > 0 {
		return base.CursorAfterRemoval.With(g.unfinished)
	}
	return nil
}

func (g *removalGuard) add(r *Result) {
	if g.parts++; r.More && g.unfinished == 0 {
		g.unfinished = g.parts
	}
}
