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

// ClaimName returns the name of the cursor with which a consumer claims a stop or a closed resource. The cursor is deleted when that
// restriction is lifted, or placed while it exists. So a consumer that sets it before placing the restriction, and deletes it before
// lifting that, each in one transaction, never lifts what somebody else has placed too.
//
// If the consumer is a Mapping of the project, placing the restriction again keeps the claim, and only the last placer lifts it.
//
// The permission is a name. What the restriction lacks is empty, such as the principal of a closed resource.
func ClaimName(principal, uri, permission string) string {
	return project.ClaimName(principal, uri, permission)
}

// TenantPlacersCursor is the name of a cursor that exists once a tenant has placed a restriction.
const TenantPlacersCursor = project.TenantPlacersCursor

// PlacedByTenant is the value of the cursor of OtherPlacerName for a restriction that a tenant can lift.
const PlacedByTenant = string(project.ByTenant)

// OtherPlacerName returns the name of the cursor that says who has placed a claimed restriction too, if anybody. Only the cluster sets it.
func OtherPlacerName(principal, uri, permission string) string {
	return project.ClaimName(principal, uri, permission) + project.OtherPlacerSuffix
}

// IsClaim reports whether a cursor has such a name.
func IsClaim(name string) bool { return project.IsClaim(name) }

func (c *SetCursor) apply(b *batch) Result {
	record := project.CursorRecord{Name: c.Name, Value: c.Value}
	if err := base.FirstOf(b.requireLevel(base.LevelOfCursors), record.Validate(b.state.Level)); err != nil {
		return failed(err)
	}
	o, p, err := b.project(c.Scope)
	if err != nil {
		return failed(err)
	}
	if IsClaim(c.Name) { // it can make a consumer lift any restriction, since its name does not tell which
		if err := b.requireEditor(o); err != nil {
			return failed(err)
		}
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
