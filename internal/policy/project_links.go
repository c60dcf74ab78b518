package policy

import (
	"math"
	"slices"

	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/internal/planner/stored"

	changesv1 "github.com/remit-io/remit/proto/changes/v1"
)

// lookAtLinks reads the links and display names that a file owns in some spans.
func (l looker) lookAtLinks(f *file, spans []span) error {
	return eachSpan(spans, func(s span, pages int) (bool, error) {
		request := &changesv1.ExportRequest{ResourceUri: s.top, LinksOnly: true}
		keep := func(e *stored.Entry) bool {
			return (e.Kind == planner.Link || e.Kind == planner.DisplayName) && f.ownsEntry(e)
		}
		return l.export(request, pages, keep, func(answer *changesv1.ExportResponse) (isDone bool, err error) {
			all := answer.GetDefinitions()
			if named := last(all.GetDisplayNames()); named != nil { // which follow all links
				isDone = s.isPast(named.ResourceUri) || !f.hasDisplayNames
			} else if link := last(all.GetLinks()); link != nil { // a page has those with limits from the same range
				isDone = s.isPast(link.ResourceUri) && !f.hasDisplayNames
			}
			return isDone, nil
		})
	})
}

// eachLimitedLink visits the links with limits on and below a resource. A link can come twice.
func (l looker) eachLimitedLink(top string, visit func(planner.Record)) error {
	keep := func(e *stored.Entry) bool {
		if e.HasLimits() {
			visit(e.Record)
		}
		return false
	}
	hasNone := func(page *changesv1.ExportResponse) (bool, error) { return !page.GetUsesRequirements(), nil }
	_, err := l.export(&changesv1.ExportRequest{ResourceUri: top, LinksOnly: true}, math.MaxInt, keep, hasNone)
	return err
}

// findPasses returns, for each of some permissions, the first link that has it as its pass and stays. A node does not delete such a
// permission, so a key that may not read all links finds none.
func (l looker) findPasses(permissions planner.Set, stays func(link planner.Record) bool) (map[string]planner.Record, error) {
	links := map[string]planner.Record{}
	if len(permissions) == 0 {
		return links, nil
	}
	err := l.eachLimitedLink("/", func(r planner.Record) {
		if _, isFound := links[r.HoldersOf]; !isFound && permissions.Has(r.HoldersOf) && stays(r) {
			links[r.HoldersOf] = r
		}
	})
	if api.IsDenied(err) {
		return links, nil
	}
	return links, err
}

// lookAtPasses finds which of the permissions that --prune would delete are the pass of a link that stays. It follows lookAtMappings.
func (l looker) lookAtPasses(f *file) (err error) {
	unused := slices.DeleteFunc(sorted(l.project.permissions), f.keptPermissions(l.project).Has)
	l.passes, err = l.findPasses(unused, func(r planner.Record) bool { return !f.hasLinks || !f.owns(r.Resource) || l.hasOtherWriter(r) })
	return err
}
