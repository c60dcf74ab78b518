package changes

import (
	"context"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	"github.com/remit-io/remit/server/internal/rpc"
)

// LinkResource links a resource to a parent, or moves it from one to another.
func (s *Service) LinkResource(ctx context.Context, req *changesv1.LinkResourceRequest) (*changesv1.LinkResourceResponse, error) {
	c, v := rpc.InProject(ctx)
	result, token, err := s.Write(ctx, c, &fsm.LinkResource{
		Scope: v.Scope(), URI: req.ResourceUri, Parent: req.ParentUri, Previous: req.PreviousParentUri,
		KeepsLimits: !req.GetOverrideLimits() && v.State.Level >= fsm.LevelOfLimitedLinks, // below that level, no link has limits
	})
	return &changesv1.LinkResourceResponse{Changed: new(len(result.Changes) > 0), Token: token, Closed: result.IsClosed}, err
}

func replayLinkResource(c *rpc.Call, req *changesv1.LinkResourceRequest, _ fsm.ID, token string) (*changesv1.LinkResourceResponse, error) {
	resp := &changesv1.LinkResourceResponse{Token: token}
	if v, err := c.Project(req.ProjectName); err == nil {
		uri, _ := index.ParseURI(req.ResourceUri) // the first attempt has validated it
		resp.Closed = v.Project.IsClosed(uri)
	}
	return resp, nil
}

// UnlinkResource removes the links from a resource to a parent, or only the one without limits.
func (s *Service) UnlinkResource(ctx context.Context, req *changesv1.UnlinkResourceRequest) (*changesv1.UnlinkResourceResponse, error) {
	c, v := rpc.InProject(ctx)
	var command fsm.Body = &fsm.UnlinkResource{Scope: v.Scope(), URI: req.ResourceUri, Parent: req.ParentUri}
	if req.GetKeepLimited() && v.State.Level >= fsm.LevelOfLimitedLinks { // below that level, no link has limits
		command = &fsm.DeleteLink{Scope: v.Scope(), URI: req.ResourceUri, Parent: req.ParentUri}
	}
	result, token, err := s.Write(ctx, c, command)
	return &changesv1.UnlinkResourceResponse{Changed: new(len(result.Changes) > 0), Token: token}, err
}

// SetDisplayName sets or removes the display name of a resource. Transactions, imports and undo also use it.
func (s *Service) SetDisplayName(ctx context.Context, req *changesv1.SetDisplayNameRequest) (*changesv1.SetDisplayNameResponse, error) {
	c, v := rpc.InProject(ctx)
	name := fsm.CleanDisplayName(req.DisplayName, v.State.Level) // levels only rise, so the name is still valid when it is applied
	result, token, err := s.Write(ctx, c, &fsm.SetDisplayName{Scope: v.Scope(), URI: req.ResourceUri, Name: name})
	return &changesv1.SetDisplayNameResponse{Changed: new(len(result.Changes) > 0), Token: token}, err
}

// SetPrincipalName is SetDisplayName for a principal.
func (s *Service) SetPrincipalName(ctx context.Context, req *changesv1.SetPrincipalNameRequest) (*changesv1.SetPrincipalNameResponse, error) {
	c, v := rpc.InProject(ctx)
	name := fsm.CleanDisplayName(req.DisplayName, v.State.Level)
	result, token, err := s.Write(ctx, c, &fsm.SetPrincipalName{Scope: v.Scope(), Principal: req.PrincipalId, Name: name})
	return &changesv1.SetPrincipalNameResponse{Changed: new(len(result.Changes) > 0), Token: token}, err
}
