package fsm

import (
	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/project"
)

// SetResourceTypes replaces the resource types of a project, and says whether they are enforced. What is nil stays as it is, except that
// removing the types ends their enforcement. No other command reads them: the server validates a write before it enters the log.
type SetResourceTypes struct {
	Scope
	Types    *string `msgpack:"types"` // as Schema.String returns them
	Enforced *bool   `msgpack:"enforced"`
}

func (c *SetResourceTypes) apply(b *batch) Result {
	o, p, err := b.describableProject(c.Scope)
	if err != nil {
		return failed(err)
	}
	before := p.TypesContent()
	next := before
	if c.Types != nil {
		if err := b.mayReplaceTypes(p, *c.Types); err != nil {
			return failed(err)
		}
		next.Types, next.Enforced = *c.Types, before.Enforced && *c.Types != ""
	}
	if c.Enforced != nil {
		next.Enforced = *c.Enforced
	}
	if err := p.SetTypes(next, func(growth Usage) *Error { return b.checkQuotas(o, growth) }); err != nil {
		return failed(err)
	}
	change := Change{Type: TypeResourceTypes, Scope: c.Scope, ID: p.ID}
	b.replaced(change, before, p.TypesContent())
	return Result{}
}

// describableProject returns the draft of a project that can have resource types, and display names for principals.
func (b *batch) describableProject(scope Scope) (*project.OrganisationDraft, *project.Draft, *Error) {
	o, p, err := b.project(scope)
	if err = base.FirstOf(err, b.requireLevel(base.LevelOfTypes)); err == nil && p.IsBuiltIn() {
		err = base.NotInBuiltIn.With(BuiltInProject)
	}
	return o, p, err
}

// replaced records that the content of a record was replaced. An empty content says that the record does not exist.
func (b *batch) replaced(c Change, before, now Content) {
	switch {
	case now == before:
		b.noOp(c.Project, Record{Type: c.Type, Who: c.Grant.Principal, On: c.Grant.URI, ID: c.ID})
		return
	case now == Content{}:
		c.Action, c.Content = Deleted, before
	case before == Content{}:
		c.Action, c.Content = Created, now
	default:
		c.Action, c.Content, c.Before = Updated, now, before
	}
	b.changed(c)
}
