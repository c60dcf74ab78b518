package changes

import (
	"context"
	"errors"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	"github.com/remit-io/remit/proto/reason"
	"github.com/remit-io/remit/server/internal/problem"
	"github.com/remit-io/remit/server/internal/rpc"
)

// maxRejectionBytes keeps the rejections of the largest transaction within one response.
const maxRejectionBytes = 300

// listRejections finds all rejected changes in one pass. A dry run that fails at the first would have to be repeated for each.
func (s *Service) listRejections(ctx context.Context, c *rpc.Call, req *changesv1.ApplyRequest) (*changesv1.ApplyResponse, error) {
	if !req.DryRun {
		return nil, problem.DryRunNeeded.With("list_rejections")
	}
	if err := s.liftQuotas(ctx, c); err != nil {
		return nil, err
	}
	t, err := s.beginDryRun(c, req, s.Most)
	if err != nil {
		return nil, err
	}
	resp := &changesv1.ApplyResponse{Token: s.States.TokenOf(c.State)}
	if t.grants != nil { // they have all passed as one command
		return resp, nil
	}
	for i := range req.Changes {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		yieldAfter(i)
		accepted := len(t.dryRun.Changes())
		err := s.dryRunPart(ctx, c, t, req, i)
		if err == nil {
			continue
		}
		isTooLarge := len(t.dryRun.Changes()) > accepted || t.took > t.most
		if isTooLarge || !isRejection(err) {
			return nil, inChange(i+1, len(req.Changes), err)
		}
		resp.Rejections = append(resp.Rejections, rejectionOf(i+1, rpc.StatusOf(err)))
	}
	return resp, nil
}

// isRejection reports whether an error is about the change itself, and not about the caller or the node.
func isRejection(err error) bool {
	if _, isOpen := errors.AsType[*rpc.AttemptError](err); isOpen {
		return false
	}
	switch status.Code(rpc.StatusOf(err)) {
	case codes.InvalidArgument, codes.NotFound, codes.AlreadyExists, codes.FailedPrecondition, codes.OutOfRange:
		return true
	default:
		return false
	}
}

func rejectionOf(number int, failed error) *changesv1.Rejection {
	message := rpc.MessageOf(failed)
	if len(message) > maxRejectionBytes {
		message = strings.ToValidUTF8(message[:maxRejectionBytes], "")
	}
	return &changesv1.Rejection{Change: int32(number), Reason: reason.Of(failed), Message: message}
}
