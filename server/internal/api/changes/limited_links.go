package changes

import (
	"context"

	"github.com/remit-io/remit/fsm"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	"github.com/remit-io/remit/server/internal/convert"
	"github.com/remit-io/remit/server/internal/rpc"
)

// PutLink adds a link that can have limits, or replaces one link of a resource with another.
func (s *Service) PutLink(ctx context.Context, req *changesv1.PutLinkRequest) (*changesv1.PutLinkResponse, error) {
	c, v := rpc.InProject(ctx)
	pass, role, err := v.LimitIDs(req.HoldersOf, req.UpTo)
	if err != nil {
		return nil, err
	}
	command := &fsm.PutLink{Scope: v.Scope(), URI: req.ResourceUri, Parent: req.ParentUri, Pass: pass, Role: role}
	if previous := req.Previous; previous != nil {
		pass, role, err := v.LimitIDs(previous.HoldersOf, previous.UpTo)
		if err != nil {
			return nil, err
		}
		command.Previous = &fsm.PreviousLink{Parent: previous.ParentUri, Pass: pass, Role: role}
	}
	result, token, err := s.Write(ctx, c, command)
	return &changesv1.PutLinkResponse{
		Changed: new(len(result.Changes) > 0), Token: token, Closed: result.IsClosed, Until: convert.Until(result.Until),
	}, err
}

// replayPutLink describes the link as it is now.
func replayPutLink(c *rpc.Call, req *changesv1.PutLinkRequest, _ fsm.ID, token string) (*changesv1.PutLinkResponse, error) {
	resp := &changesv1.PutLinkResponse{Token: token}
	v, isVisible := c.VisibleProject(req.ProjectName)
	if !isVisible {
		return resp, nil
	}
	link, _ := fsm.ParseLink(req.ResourceUri, req.ParentUri) // the first attempt has validated it
	resp.Closed = v.Project.IsClosed(link.Child)
	if pass, role, err := v.FindLimits(req.HoldersOf, req.UpTo); err == nil {
		link.Limits = fsm.LimitsWith(pass, role)
		resp.Until = convert.Until(v.Project.LinkEnd(link))
	}
	return resp, nil
}

// DeleteLink removes the link that has exactly the limits of the request.
func (s *Service) DeleteLink(ctx context.Context, req *changesv1.DeleteLinkRequest) (*changesv1.DeleteLinkResponse, error) {
	c, v := rpc.InProject(ctx)
	pass, role, err := v.LimitIDs(req.HoldersOf, req.UpTo)
	if err != nil {
		return nil, err
	}
	result, token, err := s.Write(ctx, c, &fsm.DeleteLink{Scope: v.Scope(), URI: req.ResourceUri, Parent: req.ParentUri, Pass: pass, Role: role})
	return &changesv1.DeleteLinkResponse{Changed: new(len(result.Changes) > 0), Token: token}, err
}
