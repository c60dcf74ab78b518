package preview

import (
	"iter"
	"maps"
	"slices"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/fsm/internal/journal"
	"github.com/remit-io/remit/fsm/internal/project"
	"github.com/remit-io/remit/index"
)

// sourcesOf returns the resources that a new link, or an opening, lets its resource inherit from through links.
func (d *Dependencies) sourcesOf(c *Change) []string {
	switch {
	case c.Action == journal.Opened:
		return d.after.Ancestors(c.Grant.URI, nil)
	case c.Action == journal.Linked && !d.after.IsClosed(c.Grant.URI) && slices.Contains(d.after.Parents(c.Grant.URI), c.Parent):
		return append(d.after.Ancestors(c.Parent, nil), c.Parent)
	}
	return nil
}

// addInherited adds the grants that a reviewed link or opening passes on through links.
func (d *Dependencies) addInherited(c *Change) {
	d.given[c.Grant.URI] = true
	d.addSources(c.Grant.URI, d.sourcesOf(c))
}

// addSources adds the grants that a resource inherits from some linked ancestors.
func (d *Dependencies) addSources(heir string, sources []string) {
	for _, source := range sources {
		d.heirs[source] = append(d.heirs[source], heir)
		for pattern := range d.after.PatternsAbove(source) {
			if d.passedOn[pattern] || d.after.Applies(pattern, heir) {
				continue
			}
			d.passedOn[pattern] = true
			for g := range d.grantsOn(pattern) {
				d.addGrant(g)
			}
		}
	}
}

// grantsOn yields the grants on exactly one pattern, while the budget lasts.
func (d *Dependencies) grantsOn(pattern string) iter.Seq[Grant] {
	principals := project.Metered(d.after.Project, project.HoldingSteps, d.after.GrantIndex().On(pattern, ""))
	return base.Mapped(principals, func(principal string) Grant { return d.after.Grant(principal, pattern) })
}

// widensInherited reports whether a later grant, link or opening adds to what the reviewed changes pass on through links.
func (d *Dependencies) widensInherited(c *Change) bool {
	if c.Grant.URI == "" || c.Action != journal.Granted && c.Action != journal.Linked && c.Action != journal.Opened {
		return false
	}
	needsLink := func(heir string) bool {
		return !d.budget.Spend(project.ResourceSteps) || !d.after.Applies(c.Grant.URI, heir)
	}
	for source, heirs := range d.heirs {
		if !d.budget.Spend(project.ResourceSteps) || d.after.Applies(c.Grant.URI, source) && slices.ContainsFunc(heirs, needsLink) {
			return true
		}
	}
	return c.Action == journal.Linked && slices.ContainsFunc(d.opened, func(uri string) bool { return d.budget.Spend(1) && d.reachesIn(c.Grant.URI, uri) })
}

// spreadThroughLinks reports whether a later link or opening passes on what the reviewed changes give.
func (d *Dependencies) spreadThroughLinks(c *Change) bool {
	for _, source := range d.sourcesOf(c) {
		spreads := func(pattern string) bool {
			return d.after.Applies(pattern, source) && !d.after.Applies(pattern, c.Grant.URI)
		}
		if d.complete(); d.any(d.given, spreads) || d.any(d.reached, spreads) || d.isWidenedOn(source, spreads) {
			return true
		}
	}
	return false
}

// isWidenedOn reports whether a widened role was granted on a matching pattern that applies to a resource by its path.
func (d *Dependencies) isWidenedOn(uri string, matches func(pattern string) bool) bool {
	return len(d.widened) > 0 && base.Any(base.FlatMapped(base.Where(d.after.PatternsAbove(uri), matches), d.grantsOn), d.givesWidened)
}

// Beyond these numbers of links or linked descendants, a search for conflicts reads all later links and openings instead.
const maxSpreadLinks, maxSpreadResources = 20_000, 500

// addLinksTo adds the changes that widensInherited and spreadThroughLinks can report as conflicts.
func (d *Dependencies) addLinksTo(q *journal.HistoryQuery) {
	if d.after.LinkIndex() == nil {
		return
	}
	for source := range d.heirs {
		q.Above(source)
	}
	found := map[string]bool{} // the subtrees in which something is gained; "" for anywhere
	for pattern := range d.given {
		found[eval.Plain(pattern)] = true
	}
	for group := range d.joined {
		found[d.after.ScopeOfPrincipal(group)] = true
	}
	for id := range d.widened {
		if r := d.roles[id]; r != nil {
			found[d.after.ScopeOf(r.Name)] = true
		}
	}
	if found[""] || !d.addDescendants(found) {
		q.Unscoped(journal.TypeLink, journal.TypeResource)
		return
	}
	for uri := range found {
		q.Near(uri)
	}
}

// addDescendants adds to some subtrees those that are linked into them, and reports whether it found all.
func (d *Dependencies) addDescendants(found map[string]bool) bool {
	looked := 0
	for queue := slices.Collect(maps.Keys(found)); len(queue) > 0; queue = queue[1:] {
		for link := range d.after.LinksTo(queue[0], project.Link{}) {
			if looked++; looked > maxSpreadLinks || len(found) > maxSpreadResources {
				return false
			}
			if !found[link.Child] && !index.Covers(queue[0], link.Child) {
				found[link.Child], queue = true, append(queue, link.Child)
			}
		}
	}
	return true
}
