package changes

import (
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	"github.com/remit-io/remit/server/internal/problem"
)

// isLimitedLink reports whether a row has any field that only a limited link has. An empty limit counts, so that it is rejected.
func isLimitedLink(row *changesv1.Row) bool {
	return row.GetLimitedParentUri() != "" || row != nil && (row.HoldersOf != nil || row.UpTo != nil)
}

// validateLimitedLink fails unless a row is one link, with a limit or an expiry.
func validateLimitedLink(row *changesv1.Row) error {
	hasEnds := row.ResourceUri != "" && row.GetLimitedParentUri() != ""
	hasLimit := row.HoldersOf != nil || row.UpTo != nil || row.Until != nil
	hasOtherNames := row.PrincipalId+row.Group+row.GetParentUri()+row.GetDisplayName()+row.GetStoppedOn() != ""
	grants := row.GetEveryone() || len(row.Permissions)+len(row.Roles) > 0
	if !hasEnds || !hasLimit || hasOtherNames || grants {
		return problem.LimitedLinkRowUnclear.With()
	}
	return nil
}

func limitedLinkChangeOf(row *changesv1.Row) *changesv1.Change {
	link := &changesv1.PutLinkRequest{ResourceUri: row.ResourceUri, ParentUri: row.GetLimitedParentUri(), HoldersOf: row.HoldersOf, UpTo: row.UpTo}
	return &changesv1.Change{Change: &changesv1.Change_PutLink{PutLink: link}, Until: expiryText(row.Until)}
}
