package project

import "github.com/remit-io/remit/fsm/internal/eval"

// HasLinksBelow reports whether a resource below the canonical URI has parents.
func (p *Project) HasLinksBelow(uri string) bool { return hasAny(p.links.ChildrenBelow(uri, "")) }

// ReachTest returns a test for whether a subject has a permission on a canonical URI without conditions. It costs what the tested resources
// and their ancestors do, each once, whereas Reach costs all that inherits the subject's grants. Like Reach, it evaluates one term, needs a
// project from WithRestrictionsOf, and calls used unless that is nil.
func (p *Project) ReachTest(who Subject, wanted *Permission, used func(holder, uri string)) func(uri string) bool {
	who.Values, who.OnConditions, who.Parents = nil, false, nil
	byPath := *p.whole()
	byPath.links = nil
	checker := &Checker{project: &byPath, who: who}
	want, held := []eval.Wanted{{Number: wanted.number}}, make([]bool, 1)
	if p.links.HasLimited() {
		p.barrier.gate.used = used
	}
	search := p.graph(nil).NewUpwardSearch(func(uri string) bool {
		held[0] = false
		count, ok := checker.markGranted(&who, uri, want, held, 1, used)
		return ok && count == 1
	})
	isStopped := p.isStopped(&who)
	return func(uri string) bool { return !isStopped && !p.IsBlocked(uri) && search.Finds(uri) }
}

// HasConditionalRoles reports whether any role has conditions.
func (p *Project) HasConditionalRoles() bool { return p.conditional.Len() > 0 }
