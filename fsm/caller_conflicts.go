package fsm

import (
	"slices"

	"github.com/remit-io/remit/fsm/internal/eval"
)

// IgnoringOtherTenants returns the state for Unchanged and EffectUnchanged to skip the writes that lie wholly beside the caller's subtrees.
// A conflict with one of them would tell that another tenant has changed the same principal.
func (s *State) IgnoringOtherTenants(a Caller) *State {
	if a.Holds("principal.assignment.list", ManagementURI(a.Organisation.ID, "principal")) {
		return s
	}
	read := *s
	read.ignores = func(e *Entry) bool {
		return !slices.ContainsFunc(e.Changes, a.isConcernedByChange) && !slices.ContainsFunc(e.Causes, a.isConcernedByCause)
	}
	return &read
}

func (a Caller) isConcernedByChange(c Change) bool {
	if p, ok := a.Organisation.ProjectByID(c.Project); ok && (c.Type == TypeRole || c.Type == TypeGroup || c.Type == TypeMembership) {
		return a.isConcerned(c.Project, p.ScopeOf(c.Name))
	}
	return a.isConcerned(c.Project, c.Grant.URI) || c.Type == TypeLink && a.isConcerned(c.Project, c.Parent)
}

func (a Caller) isConcernedByCause(c Cause) bool {
	switch c.Kind {
	case ResourceMoved:
		return a.isConcerned(c.Project, c.From) || a.isConcerned(c.Project, c.To)
	case ResourceRemoved:
		return a.isConcerned(c.Project, c.From)
	case PrincipalRemovedFrom:
		return a.isConcerned(c.Project, c.To)
	}
	return true
}

// isConcerned reports whether a write to a pattern, which is empty for the whole project, may matter to the caller's subtrees.
func (a Caller) isConcerned(project ID, pattern string) bool {
	p, ok := a.Organisation.ProjectByID(project)
	return !ok || !p.UsesScopes() || pattern == "" || a.KnowsScope(p, eval.Plain(pattern))
}
