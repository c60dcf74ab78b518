package organisation

import (
	"context"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
	"github.com/remit-io/remit/server/internal/problem"
	"github.com/remit-io/remit/server/internal/remaining"
	"github.com/remit-io/remit/server/internal/rpc"
)

// GetRemainingAccess reports what a principal still has, and whether that is any access.
func (s *Service) GetRemainingAccess(ctx context.Context, req *organisationv1.GetRemainingAccessRequest) (*organisationv1.GetRemainingAccessResponse, error) {
	_, v, w := rpc.Reading(ctx)
	if err := fsm.ValidatePrincipal(req.PrincipalId, v.State.Level); err != nil {
		return nil, err
	}
	request := remaining.Request{Work: w, Project: v.Project, Principal: req.PrincipalId, Capabilities: capabilitiesOf}
	if req.ResourceUri != "" {
		if v.Project.IsBuiltIn() {
			return nil, problem.FieldsExclusive.With("resource_uri", "the project "+fsm.BuiltInProject)
		}
		uri, err := index.ParseURI(req.ResourceUri)
		if err != nil {
			return nil, err
		}
		request.URI = uri
	}
	resp := remaining.Report(request)
	if err := w.Err(); err != nil { // the findings are then incomplete
		return nil, err
	}
	resp.Token = s.TokenOf(v.State)
	return resp, nil
}
