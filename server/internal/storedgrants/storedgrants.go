// Package storedgrants finds the stored grants that apply to a principal on a resource or below it, whether or not they allow anything now.
package storedgrants

import (
	"iter"
	"maps"
	"slices"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
)

// Candidates yields the grants of a principal, its groups and everyone near a resource, and then those that reach it from outside through
// links. It starts after a grantee. A source can be nil, so that a page can end there. Locate tells which ones apply.
func Candidates(p *fsm.Project, principal, below string, after fsm.Grantee) iter.Seq2[fsm.Grantee, *fsm.Source] {
	return func(yield func(fsm.Grantee, *fsm.Source) bool) {
		if after.InheritedOn == "" {
			for by := range p.StoredGrantsOf(principal, below, after.Grant) {
				if !yield(fsm.Grantee{Grant: index.Grant{Principal: by.Principal, Pattern: by.URI}}, &by) {
					return
				}
			}
		}
		if p.LinkCount() == 0 {
			return
		}
		groups := p.StoredHoldersIn(principal, below)
		inheritance := fsm.Inheritance{URI: below, Below: true, FromOutside: true, Holders: slices.Sorted(maps.Keys(groups))}
		for g := range p.InheritedGrantees(inheritance, after) {
			var by *fsm.Source
			if g.Principal != "" {
				by = &fsm.Source{Grant: p.Grant(g.Principal, g.Grant.Pattern), Groups: groups[g.Principal]}
			}
			if !yield(g, by) {
				return
			}
		}
	}
}

// Locate returns where a candidate applies on the resource or below it, if anywhere. It sets the links of an inherited source.
func Locate(p *fsm.Project, below string, g fsm.Grantee, by *fsm.Source) (uri string, applies bool) {
	if by == nil || !by.HoldsAnything() {
		return "", false
	}
	if g.InheritedOn == "" {
		return p.Narrow(by.URI, below)
	}
	by.Links, applies = p.ChainTo(by.URI, g.InheritedOn, nil)
	by.Links = p.WidestChain(g.InheritedOn, nil, by)
	return g.InheritedOn, applies
}
