package project

import (
	"slices"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/index"
)

// passLinks returns the links with a pass on which access to the list's resource can depend or, with Below, access to anything in its
// subtree.
func (l *holderPage) passLinks() []Link {
	if l.withPass == nil && l.project.links.HasPasses() {
		l.withPass = slices.DeleteFunc(slices.Clone(l.limitedLinks()), func(link Link) bool {
			_, hasPass := link.Limits.Pass()
			return !hasPass
		})
	}
	return l.withPass
}

// limitedLinks is passLinks for any limits. It is nil only if the project has none.
func (l *holderPage) limitedLinks() []Link {
	if l.limited == nil && l.project.whole().links.HasLimited() {
		l.limited = l.findLimitedLinks()
	}
	return l.limited
}

func (l *holderPage) findLimitedLinks() []Link {
	p := l.project.whole()
	all, places, seen := []Link{}, l.checkedPlaces(l.URI), map[string]bool{}
	if l.Below {
		all = slices.AppendSeq(all, Metered(p, LookSteps, p.links.LimitedFrom(l.URI, Link{})))
		places = append(places, p.inheritedFrom(l.URI, true, l.Subject.Parents)...)
	}
	if l.Wanted == nil && p.requirements != nil { // which can be checked above a closed resource
		places = append(places, p.AllOpen().Ancestors(l.URI, l.Subject.Parents)...)
	}
	for _, place := range places {
		for ; place != "/" && !seen[place] && p.budget.Spend(HoldingSteps); place = eval.Parent(place) {
			seen[place] = true
			all = slices.AppendSeq(all, p.links.Of(place))
		}
	}
	return slices.DeleteFunc(all, func(link Link) bool { return link.Limits.IsZero() || p.isHidden(link.Limits) })
}

// granteesOfPasses yields the grants that may give the pass of one of the passLinks, each with the pass as a term.
func (l *holderPage) granteesOfPasses(yield func(Term, index.Grant) bool) {
	p, seen := l.project, map[permissionOn]bool{}
	for _, link := range l.passLinks() {
		pass, _ := p.LimitsOf(link)
		for pattern := range p.patternsAbove(link.Child) {
			key := permissionOn{pattern, pass.number}
			if seen[key] {
				continue
			}
			seen[key] = true
			for principal := range p.grants.On(pattern, "") {
				if !yield(Term{Permission: pass}, index.Grant{Principal: principal, Pattern: pattern}) {
					return
				}
			}
		}
	}
}

// opensLink reports whether a group has a pass with which its members can get access that the group lacks, through their other grants.
func (l *holderPage) opensLink(group string) bool {
	links := l.passLinks()
	if len(links) == 0 {
		return false
	}
	own := newGate().init(l.project, &Subject{Principal: group}, eval.Any)
	public := newGate().init(l.project, &Subject{Principal: base.Everyone}, eval.Any)
	return slices.ContainsFunc(links, func(link Link) bool {
		place := l.URI
		if l.Below && index.Covers(l.URI, link.Child) {
			place = link.Child
		}
		return own.Admits(link.Child, link.Limits) && !public.Admits(link.Child, link.Limits) && !l.isComplete(l.coverOf(group, place))
	})
}
