package access

import (
	"iter"
	"slices"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	"github.com/remit-io/remit/server/events"
	"github.com/remit-io/remit/server/internal/convert"
	"github.com/remit-io/remit/server/internal/rpc"
)

// A pastAncestry is a resource, followed by all that it may have inherited from through links at any time.
type pastAncestry []string

// findPastAncestry follows the stored links, those of the request and those that were removed, the nearest and latest first. It also
// returns their limits.
func findPastAncestry(w *rpc.Work, v convert.View, who fsm.Subject, uri string) (all pastAncestry, limits pastLimits) {
	all, p := pastAncestry{uri}, v.Project.AllOpen().WithRedaction(nil)
	defer func() { limits.addStored(p, all.paths()) }()
	isNew := func(uri string) bool { return len(all) <= events.MaxAncestors && !slices.Contains(all, uri) }
	addAncestors := func(uri string) {
		for _, ancestor := range p.Ancestors(uri, who.Parents) {
			if isNew(ancestor) {
				all = append(all, ancestor)
			}
		}
	}
	addAncestors(uri)
	for read, limit := 0, w.Used()+historySteps/4; read < len(all); {
		next, q := all[read:], fsm.NewHistoryQuery(v.Organisation)
		read = len(all)
		q.Both(next.above(q.New()), q.New().Unscoped(fsm.TypeLink))
		for stored := range v.State.SearchBefore(q, fsm.Epoch{}, 0, 0, w.Budget) {
			if !w.Spend(rpc.StepsToRead(stored, 1)) || w.Used() > limit {
				return all, limits
			}
			for _, c := range stored.Read().Changes {
				if c.Type != fsm.TypeLink || c.Project != p.ID || !next.isCoveredBy(c.Grant.URI) {
					continue
				}
				limits.addChange(&c)
				if isNew(c.Parent) { // it was unlinked, or the role of the link was deleted
					all = append(all, c.Parent)
					addAncestors(c.Parent)
				}
			}
		}
	}
	return all, limits
}

// isCoveredBy reports whether a pattern covers any of the resources.
func (a pastAncestry) isCoveredBy(pattern string) bool {
	return slices.ContainsFunc(a, func(uri string) bool { return index.Covers(pattern, uri) })
}

// above adds the changes on and above the resources to a query.
func (a pastAncestry) above(q *fsm.HistoryQuery) *fsm.HistoryQuery {
	for _, uri := range a {
		q.Above(uri)
	}
	return q
}

// paths returns the resources and those above them, in order, without the root.
func (a pastAncestry) paths() []string {
	return slices.Compact(slices.Sorted(rpc.FlatMap(slices.Values(a), towardsRoot)))
}

// grantsOf yields a principal's grants that apply to the resources by their paths, some of them repeatedly.
func (a pastAncestry) grantsOf(p *fsm.Project, principal string) iter.Seq[fsm.Grant] {
	return rpc.FlatMap(slices.Values(a), func(uri string) iter.Seq[fsm.Grant] { return p.Reaching(principal, uri) })
}
