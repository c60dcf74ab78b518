package preview

import (
	"iter"
	"maps"
	"slices"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/fsm/internal/packed"
	"github.com/remit-io/remit/fsm/internal/project"
	"github.com/remit-io/remit/index"
)

// What a limited link passes on depends on the principal and the permission, so a project that has one is compared with rules. A change of
// who holds a pass, or of what a limiting role gives, is like adding or removing the links that name it. This file finds those links. Their
// children are the places where a difference starts, and routes.go evaluates them.

// hasLinkLimits reports whether a link of a project has limits or expires.
func hasLinkLimits(p *Project) bool {
	return p.HasLimitedLinks() || project.ViewOf(p).HasExpiringLinks()
}

// limitedLinksIn yields the limited links whose child is covered by a pattern, even those of deleted roles.
func (s *side) limitedLinksIn(pattern string) iter.Seq[eval.Link] {
	links := project.Metered(s.project.Project, project.LookSteps, s.project.LinkIndex().LimitedFrom(eval.Plain(pattern), eval.Link{}))
	return base.Where(links, func(link eval.Link) bool { return index.Covers(pattern, link.Child) })
}

// outermost returns, in order, the patterns without most of those that another one covers.
func outermost(patterns map[string]bool) (all []string) {
	for _, pattern := range slices.SortedFunc(maps.Keys(patterns), project.ByAncestry) {
		if len(all) == 0 || !index.Covers(all[len(all)-1], pattern) {
			all = append(all, pattern)
		}
	}
	return all
}

// isPass reports whether a link of either side is for the holders of a permission.
func (e *Effect) isPass(n number) bool {
	return e.before.project.LinkIndex().IsPass(n) || e.after.project.LinkIndex().IsPass(n)
}

// givesPass reports whether the value of a grant gives a pass on one side.
func (e *Effect) givesPass(s *side, value packed.Set) bool {
	if !e.hasLinkLimits {
		return false
	}
	return slices.ContainsFunc(value.Numbers(), func(item number) bool { return e.itemGivesPass(s, item) })
}

func (e *Effect) itemGivesPass(s *side, item number) bool {
	if s.passItems == nil {
		s.passItems = map[number]bool{}
	}
	return cached(s.passItems, item, func() bool {
		return slices.ContainsFunc(e.itemGives(s, item), func(l limited) bool { return l.limit == 0 && e.isPass(l.permission) })
	})
}

// notePasses notes the pattern of a changed grant or stop if it names a pass, or a role that gives one.
func (s *effectSearch) notePasses(g Grant) {
	if !s.hasLinkLimits {
		return
	}
	isPass := func(p *Permission) bool { return s.isPass(project.NumberOf(p)) }
	hasPass := func(r *Role) bool {
		return s.itemGivesPass(&s.before, project.NumberOf(r)) || s.itemGivesPass(&s.after, project.NumberOf(r))
	}
	if slices.ContainsFunc(g.Permissions, isPass) || slices.ContainsFunc(g.Roles, hasPass) {
		s.passPatterns[g.URI] = true
	}
}

// concernsPass reports whether the changes name a pass, or a role that gives or gave one.
func (e *Effect) concernsPass() bool { return base.Any(maps.Keys(e.concerned), e.isPass) }

// addPassLinks adds the children of the links whose pass may have other holders now. Those can gain or lose any permission.
func (s *effectSearch) addPassLinks() {
	if !s.hasLinkLimits || !s.budget.Spend(project.SortSteps*len(s.passPatterns)) {
		return
	}
	for _, pattern := range outermost(s.passPatterns) {
		// A link that only one side has is among the changes.
		for link := range s.before.limitedLinksIn(pattern) {
			if _, hasPass := link.Limits.Pass(); !hasPass {
				continue
			}
			s.changesLimits = true
			s.all = true
			s.passChildren = append(s.passChildren, link.Child)
			s.addPlace(link.Child)
			if s.found == nil || !s.hasRoom(0) {
				return
			}
		}
	}
}

// addRoleLinks adds the children of the links whose role passes on something else now. A scoped role limits only links in its scope.
func (s *effectSearch) addRoleLinks() {
	if !s.hasLinkLimits || !slices.ContainsFunc(s.redefined, number.IsRole) {
		return
	}
	scopes := map[string]bool{}
	for _, scope := range s.scopes {
		scopes[scope] = true
	}
	carriers, differs := s.carriers(), map[number]bool{}
	for _, scope := range outermost(scopes) {
		for link := range s.before.limitedLinksIn(scope) {
			role, hasRole := link.Limits.Role()
			if !hasRole || carriers != nil && !carriers[role] {
				continue
			}
			if cached(differs, role, func() bool { return !slices.Equal(s.passedOn(&s.before, role), s.passedOn(&s.after, role)) }) {
				s.changesLimits = true
				s.relinked[link.Child] = true
			}
			if !s.hasRoom(0) {
				return
			}
		}
	}
}

// changedChildren returns the children of all links that can pass on something else now. It returns nil if the search has not found all,
// or if a resource was closed or opened.
func (s *effectSearch) changedChildren() []string {
	if !s.hasLinkLimits || s.found == nil || s.isPartial || s.closed != nil {
		return nil
	}
	return eval.SortPaths(slices.AppendSeq(s.passChildren, maps.Keys(s.relinked)), s.budget)
}

// inheritsAlike reports whether both sides grant the permission and its terms alike on the children of all changed links. Given the same
// grants and stops, no descendant can differ then. So restricting a page costs little for those who keep it, however many lie below.
func (w *walk) inheritsAlike() bool {
	differsOn := func(child string, permission number, isTerm bool) bool {
		these, others := w.this.granted(permission, child, isTerm), w.other.granted(permission, child, isTerm)
		return !w.outlast(these, others) || !w.outlast(others, these)
	}
	for _, child := range w.rules.changedChildren {
		termDiffers := func(t term) bool { return t.takesGrant() && !t.Never && differsOn(child, t.permission, true) }
		if w.isOverdue() || differsOn(child, w.permission, false) || slices.ContainsFunc(w.terms, termDiffers) {
			return false
		}
	}
	return len(w.rules.changedChildren) > 0 // otherwise they are not known
}

// passedOn returns the permissions that a role gives without conditions.
func (e *Effect) passedOn(s *side, role number) []limited {
	return slices.DeleteFunc(slices.Clone(e.itemGives(s, role)), func(l limited) bool { return l.limit != 0 })
}

// passLinks yields the links with a pass that the places of the effect can inherit through. Some may come twice.
func (e *Effect) passLinks() iter.Seq[eval.Link] {
	return base.Where(e.limitedLinks(), func(link eval.Link) bool {
		_, hasPass := link.Limits.Pass()
		return hasPass
	})
}

// limitedLinks is passLinks for both kinds of limit.
func (e *Effect) limitedLinks() iter.Seq[eval.Link] {
	if z := e.rules.zone; z != nil {
		return project.Metered(e.before.project.Project, 1, slices.Values(z.limited))
	}
	return base.Chained(e.before.limitedLinksIn("/"), e.after.limitedLinksIn("/"))
}

// hasPassLinks reports whether passLinks yields any.
func (e *Effect) hasPassLinks() bool {
	return e.hasLinkLimits && base.Any(e.passLinks(), func(eval.Link) bool { return true })
}

// hasPartOfRoute reports whether a group holds the pass of a link, or has a grant that a link keeps from it for lack of the pass. A request
// that sends it can have the rest from its principal, or from another group.
func (e *Effect) hasPartOfRoute(a *access) bool {
	if len(a.own.all) == 0 {
		return false
	}
	return base.Any(e.passLinks(), func(link eval.Link) bool {
		pass, _ := link.Limits.Pass()
		if r := a.routeByPass(pass, link.Child); r.until > 0 {
			return r.until > r.publicUntil
		}
		return slices.ContainsFunc(a.own.permissions(), func(n number) bool { return len(a.granted(n, link.Parent, false)) > 0 })
	})
}
