package access

import (
	"github.com/spf13/cobra"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/planner"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	historyv1 "github.com/remit-io/remit/proto/history/v1"
)

// countedLinks is how many links in each direction the preview of a removal counts.
const countedLinks = 1000

// unlinked counts for a preview the links that the removal takes, as far as the key may see. The verb is "removes" or "would remove".
func (r *removal) unlinked(c *api.Connection, cmd *cobra.Command, verb string) []string {
	resource := r.change.GetRemoveResource()
	if resource == nil {
		return nil
	}
	ctx, cancel := api.Aside(cmd.Context())
	defer cancel()
	links, more := map[planner.Record]bool{}, false
	for _, children := range []bool{false, true} {
		found, err := api.Collect(ctx, api.First(countedLinks), c.Access().ListLinks, &accessv1.ListLinksRequest{
			ProjectName: c.Project, ResourceUri: resource.GetResourceUri(), Children: children, IncludeBelow: true,
		})
		for _, l := range api.ListedLinks(found) {
			record, _ := planner.LinkOf(l)
			links[record] = true
		}
		more = more || err != nil || found.GetPagination().GetNextCursor() != ""
	}
	if len(links) == 0 {
		return nil
	}
	return []string{verb + " " + atLeast(len(links), "link", more)}
}

// movedOnlyNames reports whether a move without grants has moved display names. Its response does not count them, so the history has to tell.
func movedOnlyNames(c *api.Connection, cmd *cobra.Command, applied *changesv1.ApplyResponse) bool {
	if c.Output == cli.AsJSON || len(applied.GetResults()) == 0 {
		return false
	}
	if move := applied.Results[0].GetMoveResource(); move == nil || move.GetMoved() > 0 {
		return false
	}
	changes := c.EventAt(cmd, applied.GetToken()).GetChanges()
	return len(changes) > 0 && changes[0].GetType() == historyv1.RecordType_DISPLAY_NAME
}
