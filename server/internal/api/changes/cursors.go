package changes

import (
	"context"
	"slices"

	"github.com/remit-io/remit/fsm"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	"github.com/remit-io/remit/server/internal/rpc"
)

// GetCursor returns the value of a cursor.
func (s *Service) GetCursor(ctx context.Context, req *changesv1.GetCursorRequest) (*changesv1.GetCursorResponse, error) {
	c, v := rpc.InProject(ctx)
	return &changesv1.GetCursorResponse{Value: v.Project.Cursor(req.Name), Token: s.States.TokenOf(c.State)}, c.State.RequireCursors()
}

// SetCursor compares and sets a cursor.
func (s *Service) SetCursor(ctx context.Context, req *changesv1.SetCursorRequest) (*changesv1.SetCursorResponse, error) {
	c, v := rpc.InProject(ctx)
	_, token, err := s.Write(ctx, c, &fsm.SetCursor{Scope: v.Scope(), Name: req.Name, Expected: req.ExpectedValue, Value: req.Value})
	return &changesv1.SetCursorResponse{Token: token}, err
}

// smallestShare is the least part of a bulk call that a batch with a cursor counts as, and what each removal in it adds.
const smallestShare = 0.01

// shareOfApply charges a consumer's batch by its size. It sends many small ones, and gets no more changes a minute than an import.
func (s *Service) shareOfApply(request any) float64 {
	req := request.(*changesv1.ApplyRequest)
	if req.DryRun || len(req.Changes) < 2 || !slices.ContainsFunc(req.Changes, func(c *changesv1.Change) bool { return c.GetSetCursor() != nil }) {
		return 1
	}
	share := float64(s.weighApply(req).Names) / maxChangeNames
	for _, change := range req.Changes {
		switch change.GetChange().(type) {
		case *changesv1.Change_RemovePrincipal, *changesv1.Change_RemovePrincipalFromResource, *changesv1.Change_RemoveResource,
			*changesv1.Change_MoveResource, *changesv1.Change_DeleteGroup:
			share += smallestShare
		}
	}
	return min(max(share, smallestShare), 1)
}
