package events

import (
	"maps"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
)

const (
	// MaxAncestors limits Filter.Ancestors, since each change is compared with them.
	MaxAncestors = 256
	// maxWatchedLinks limits the links that are read to find them.
	maxWatchedLinks = 100_000
	// maxLinkEntries is how many changes of links cost less to read than to find the ancestors again.
	maxLinkEntries = 100
	// entryStepBytes is how many bytes of an entry are read in one step of a budget.
	entryStepBytes = 16
)

// WatchedAncestors caches the linked ancestors of a watched subtree that are outside it. It keeps no state alive. The current ancestors
// also suffice for earlier events: the unlink that ended an inheritance is among the changes that they match.
type WatchedAncestors struct {
	at               fsm.Since
	visible          map[fsm.ID][]string // the subtrees that they were found from
	byProject        map[fsm.ID][]string
	links, ancestors int // how many were read, and found
}

// Widen makes the filter of a watch match what its resource inherits through links. If that is too much to track, it matches all resources.
func (a *WatchedAncestors) Widen(f *Filter, v *Viewer, state *fsm.State, budget *fsm.Budget) {
	if f.Resource == "" || f.Resource == "/" || f.Reviews {
		return
	}
	if visible := v.visibleSubtrees(f); !maps.EqualFunc(visible, a.visible, slices.Equal) || !a.areTooMany() && a.areStale(f, state, budget) {
		*a = WatchedAncestors{visible: visible, byProject: map[fsm.ID][]string{}}
		for id := range visible {
			p, _ := f.Organisation.ProjectByID(id)
			a.find(p.WithBudget(budget))
		}
	}
	a.at = fsm.Since{Epoch: state.Epoch, Revision: state.Revision}
	if a.areTooMany() {
		f.Resource = ""
	} else {
		f.Ancestors = a.byProject
	}
}

func (a *WatchedAncestors) areTooMany() bool {
	return a.links > maxWatchedLinks || a.ancestors > MaxAncestors
}

func (a *WatchedAncestors) isInside(project fsm.ID, uri string) bool {
	return slices.ContainsFunc(a.visible[project], func(subtree string) bool { return index.Covers(subtree, uri) })
}

// areStale reports whether a link that leads out of the subtree may have changed.
func (a *WatchedAncestors) areStale(f *Filter, state *fsm.State, budget *fsm.Budget) bool {
	if a.links == 0 || state.Epoch != a.at.Epoch { // without links, it costs less to look again
		return true
	}
	q := fsm.NewHistoryQuery(f.Organisation.ID)
	q.Both(addAncestors(q.New().Near(f.Resource), a.byProject), q.New().Unscoped(fsm.TypeLink))
	q.Both(addAncestors(q.New().Near(f.Resource), a.byProject), q.New().Scoped(fsm.TypeRole)).Unscoped(fsm.TypeRole)
	entries, complete := state.SearchAfter(q, a.at.Epoch, a.at.Revision, budget)
	if !complete {
		return true
	}
	leadsOut := func(c fsm.Change) bool {
		mayRestoreLinks := c.Type == fsm.TypeRole && c.Action == fsm.Created // undeleting a role brings back the links that it limits
		return mayRestoreLinks || c.Type == fsm.TypeLink && !a.isInside(c.Project, c.Parent)
	}
	read := 0
	for stored := range entries {
		if read++; read > maxLinkEntries || !budget.Spend(stored.Bytes()/entryStepBytes) || slices.ContainsFunc(stored.Read().Changes, leadsOut) {
			return true
		}
	}
	return false
}

// find adds the ancestors in one project. It ignores closed resources and limits, so that few changes make the result stale.
func (a *WatchedAncestors) find(p *fsm.Project) {
	found := map[string]bool{}
	var queue []string
	add := func(uri string) {
		if a.links++; !found[uri] && !a.isInside(p.ID, uri) {
			found[uri], queue, a.ancestors = true, append(queue, strings.Clone(uri)), a.ancestors+1
		}
	}
	addParents := func(uri string) {
		for ; len(uri) > 1; uri = uri[:strings.LastIndexByte(uri, '/')] {
			for _, parent := range p.Parents(uri) {
				add(parent)
			}
		}
	}
	for _, subtree := range a.visible[p.ID] {
		addParents(subtree)
		for link := range p.LinksFrom(subtree, fsm.Link{}) {
			if add(link.Parent); a.areTooMany() {
				return
			}
		}
	}
	for i := 0; i < len(queue) && !a.areTooMany(); i++ {
		addParents(queue[i])
	}
	a.byProject[p.ID] = queue
}

// visibleSubtrees returns the parts of a filter's resource that the viewer may read about, in each project with links. What else inherits
// from where must not show in the events that it gets.
func (v *Viewer) visibleSubtrees(f *Filter) map[fsm.ID][]string {
	all := map[fsm.ID][]string{}
	for p := range f.Organisation.SelectProjects(f.Project) {
		if p.LinkCount() == 0 || !v.ActsOn(p.ID) {
			continue
		}
		if v.holds(auditRight, "project", p.Name) || v.HoldsWithin(p, auditRight, f.Resource) {
			all[p.ID] = []string{f.Resource}
		} else {
			all[p.ID] = v.ReadableSubtrees(p, f.Resource)
		}
	}
	return all
}

func addAncestors(q *fsm.HistoryQuery, byProject map[fsm.ID][]string) *fsm.HistoryQuery {
	for _, ancestors := range byProject {
		for _, uri := range ancestors {
			q.Above(uri)
		}
	}
	return q
}
