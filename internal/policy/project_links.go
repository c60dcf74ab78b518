package policy

import (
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
			} else if link := last(all.GetLinks()); link != nil {
				isDone = s.isPast(link.ResourceUri) && !f.hasDisplayNames
			}
			return isDone, nil
		})
	})
}
