package access

import (
	"context"
	"crypto/sha256"
	"encoding/hex"

	"github.com/remit-io/remit/fsm"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	"github.com/remit-io/remit/server/internal/problem"
	"github.com/remit-io/remit/server/internal/rpc"
)

// SignReview puts a review into the history.
func (s *Service) SignReview(ctx context.Context, req *accessv1.SignReviewRequest) (*accessv1.SignReviewResponse, error) {
	c, v := rpc.InProject(ctx)
	if c.Part != nil { // a dry run gets the parts one by one, so it cannot tell
		if err := c.State.RequireConditionalWrites(); err != nil {
			return nil, err
		}
	}
	digest, err := hex.DecodeString(req.ReportSha256)
	if err != nil || len(digest) != sha256.Size {
		return nil, problem.ReportWrong.With(req.ReportSha256)
	}
	review := fsm.Review{Report: [sha256.Size]byte(digest), Kept: req.Kept, Removed: req.Removed}
	_, token, err := s.Write(ctx, c, &fsm.SignReview{Scope: v.Scope(), URI: req.ResourceUri, Review: review})
	return &accessv1.SignReviewResponse{Token: token}, err
}
