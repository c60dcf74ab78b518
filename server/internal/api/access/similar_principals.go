package access

import (
	"iter"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/server/internal/rpc"
	"github.com/remit-io/remit/server/lookalike"
)

// maxCompared is with how many principals a name is compared in full, if no tenant narrows the search.
const maxCompared = 500

// principalsLike yields the principals that may have been meant, some repeatedly: those of the tenant that has the resource, if there is one.
func principalsLike(w *rpc.Work, p *fsm.Project, name, uri string) iter.Seq[string] {
	var all iter.Seq[string]
	if scope := p.ScopeAbove(uri); scope != "" {
		all = p.PrincipalsIn(scope)
	} else {
		all = principalsSpeltLike(w, p, name)
	}
	return func(yield func(string) bool) {
		all(func(principal string) bool { return principal == fsm.Everyone || yield(principal) })
	}
}

// principalsSpeltLike yields the principals that begin as a name does, in lower or upper case. Of too many, it takes those with the longest
// common beginning, those that look alike, and those that are one typo away. So its cost does not grow with the project.
func principalsSpeltLike(w *rpc.Work, p *fsm.Project, name string) iter.Seq[string] {
	all := lookalike.Sorted(p.AllPrincipals)
	folded := strings.TrimSpace(lookalike.Fold(name))
	first, size := utf8.DecodeRuneInString(folded)
	capitalised := string(unicode.ToUpper(first)) + folded[size:]
	return func(yield func(string) bool) {
		var found []string
		for principal := range all.ByBeginning(name, folded, capitalised) {
			found = append(found, principal)
			if len(found) == maxCompared {
				break
			}
		}
		if len(found) == maxCompared {
			found = slices.AppendSeq(found, all.Alike(name, w.SpendOnAlike))
			for other := range lookalike.EarlyTypos(name) {
				if w.Spend(2) && p.HasGrants(other) {
					found = append(found, other)
				}
			}
		}
		slices.Values(found)(yield)
	}
}
