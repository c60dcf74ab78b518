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
	return &changesv1.GetCursorResponse{Value: v.Project.Cursor(req.Name), Token: s.States.TokenOf(c.State)}, nil
}

// SetCursor compares and sets a cursor.
func (s *Service) SetCursor(ctx context.Context, req *changesv1.SetCursorRequest) (*changesv1.SetCursorResponse, error) {
	c, v := rpc.InProject(ctx)
	_, token, err := s.Write(ctx, c, &fsm.SetCursor{Scope: v.Scope(), Name: req.Name, Expected: req.ExpectedValue, Value: req.Value})
	return &changesv1.SetCursorResponse{Token: token}, err
}

func setsCursor(c *changesv1.Change) bool { return c.GetSetCursor() != nil }

// smallestShare is the least part of a bulk call that a batch with a cursor counts as, and what each costly change in it adds.
const smallestShare = 0.01

// shareOfApply charges a consumer's batch by its size. It sends many small ones, and gets no more changes a minute than an import.
func (s *Service) shareOfApply(request any) float64 {
	req := request.(*changesv1.ApplyRequest)
	if req.DryRun || len(req.Changes) < 2 || !slices.ContainsFunc(req.Changes, setsCursor) {
		return 1
	}
	share := max(float64(s.weighApply(req).Names)/maxChangeNames, float64(len(req.Changes))/MaxChanges)
	for _, change := range req.Changes {
		if isCostly(change) {
			share += smallestShare
		}
	}
	return min(max(share, smallestShare), 1)
}

// isCostly reports whether a change may touch many more records than it names, as a removal or a change of a role does.
func isCostly(change *changesv1.Change) bool {
	switch change.GetChange().(type) {
	case *changesv1.Change_Grant, *changesv1.Change_Revoke, *changesv1.Change_AddMembers, *changesv1.Change_RemoveMembers,
		*changesv1.Change_LinkResource, *changesv1.Change_UnlinkResource, *changesv1.Change_PutLink, *changesv1.Change_DeleteLink,
		*changesv1.Change_SetDisplayName, *changesv1.Change_SetCursor,
		*changesv1.Change_CreateGroup, *changesv1.Change_CreateScopedGroup, *changesv1.Change_SetPrincipalName, *changesv1.Change_UpdateDeployment:
		return false
	case *changesv1.Change_Require:
		return sinceOf(change.GetRequire()) != ""
	}
	return true
}
