package definitions

import (
	"github.com/remit-io/remit/cmd/remit/internal/cli"
	"github.com/remit-io/remit/cmd/remit/internal/planner"

	changesv1 "github.com/remit-io/remit/proto/changes/v1"
)

// lookAtLinks reads the links and display names that a file owns, from up to so many pages of each span.
func (l looker) lookAtLinks(f *file, spans []span, most int) error {
	return eachSpan(spans, func(s span, pages int) (bool, error) {
		request := &changesv1.ExportRequest{ResourceUri: s.top, LinksOnly: true}
		return l.export(request, min(pages, most), func(answer *changesv1.ExportResponse) (isDone bool, err error) {
			all := answer.GetDefinitions()
			if all == nil && len(f.links)+len(f.displayNames) > 0 {
				return true, &cli.Failure{Message: "this node is too old for links and display names", Hint: "upgrade it, or remove them from the file"}
			}
			for _, stored := range all.GetLinks() {
				child := stored.GetResourceUri()
				if isDone = s.isPast(child) && !f.hasDisplayNames; f.owns(child) {
					l.Put(link(child, stored.GetParentUri()), nil)
				}
			}
			for _, r := range all.GetDisplayNames() { // which follow all links
				if isDone = s.isPast(r.GetResourceUri()) || !f.hasDisplayNames; f.owns(r.GetResourceUri()) {
					l.Names[r.GetResourceUri()] = planner.Label{Text: r.GetDisplayName()}
				}
			}
			return isDone || all == nil, nil
		})
	})
}
