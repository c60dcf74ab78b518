package access

import (
	"cmp"
	"context"
	"slices"

	"github.com/remit-io/remit/fsm"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	"github.com/remit-io/remit/server/internal/problem"
	"github.com/remit-io/remit/server/internal/rpc"
	"github.com/remit-io/remit/server/internal/tokens"
)

// StopPrincipal stops a principal or an API key.
func (s *Service) StopPrincipal(ctx context.Context, req *accessv1.StopPrincipalRequest) (*accessv1.StopPrincipalResponse, error) {
	c, v := rpc.InProject(ctx)
	result, token, err := s.Write(ctx, c, &fsm.Stop{Scope: v.Scope(), Principal: req.PrincipalId})
	return &accessv1.StopPrincipalResponse{Changed: new(len(result.Changes) > 0), Token: token}, err
}

// StartPrincipal lifts a stop.
func (s *Service) StartPrincipal(ctx context.Context, req *accessv1.StartPrincipalRequest) (*accessv1.StartPrincipalResponse, error) {
	c, v := rpc.InProject(ctx)
	result, token, err := s.Write(ctx, c, &fsm.Stop{Scope: v.Scope(), Principal: req.PrincipalId, Started: true})
	return &accessv1.StartPrincipalResponse{Changed: new(len(result.Changes) > 0), Token: token}, err
}

// ListStoppedPrincipals returns a page of those who are stopped.
func (s *Service) ListStoppedPrincipals(ctx context.Context, req *accessv1.ListStoppedPrincipalsRequest) (*accessv1.ListStoppedPrincipalsResponse, error) {
	_, v, w := rpc.Reading(ctx)
	stopped, next, err := rpc.Page(w, rpc.ListingOf(v, "stopped principals", ""), req.Pagination, rpc.Names(v.Project.Stopped, nil))
	return &accessv1.ListStoppedPrincipalsResponse{PrincipalIds: stopped, Pagination: next, Token: s.TokenOf(v.State)}, err
}

// confirmStop waits until no node answers as if the principal were not stopped, and says in the response how that is known.
func (s *Service) confirmStop(ctx context.Context, c *rpc.Call, response any) error {
	stop, receipt := c.Request.(*accessv1.StopPrincipalRequest), response.(*accessv1.StopPrincipalResponse)
	states := s.Reader.States
	t, _ := tokens.Parse(receipt.Token)
	nodes, err := s.peers.AwaitAll(ctx, states.Fresh.Bound, t.Revision)
	if err != nil {
		return err
	}
	newest, err := states.Newest(ctx)
	if err != nil { // what came after the change is not known, and the change is made
		newest = states.Store.State()
	}
	if !isStoppedAt(c, newest, stop) {
		return problem.StartedAgain.With(stop.PrincipalId, t.Revision)
	}
	receipt.Revision, receipt.Nodes, receipt.StalenessBoundMs = t.Revision, nodes, states.Fresh.Bound.Milliseconds()
	var waited []int64
	for _, node := range nodes {
		if node.OutOfTouch {
			waited = append(waited, node.GetStalenessBoundMs())
		}
	}
	if len(waited) > 0 {
		receipt.StalenessBoundMs = slices.Min(waited)
	}
	return nil
}

// isStoppedAt reports whether somebody is stopped whom the call has stopped, or the project is gone.
func isStoppedAt(c *rpc.Call, state *fsm.State, request *accessv1.StopPrincipalRequest) bool {
	o, ok := state.Organisation(c.Caller.Organisation.ID)
	if !ok {
		return true
	}
	p, ok := o.Project(cmp.Or(request.ProjectName, c.Caller.Project()))
	return !ok || p.IsStopped(request.PrincipalId)
}
