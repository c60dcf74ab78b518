package access

import (
	"context"

	"github.com/remit-io/remit/fsm"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	"github.com/remit-io/remit/server/internal/problem"
	"github.com/remit-io/remit/server/internal/rpc"
	"github.com/remit-io/remit/server/lookalike"
)

// SetRoleConditions replaces the conditions of a role.
func (s *Service) SetRoleConditions(ctx context.Context, req *accessv1.SetRoleConditionsRequest) (*accessv1.SetRoleConditionsResponse, error) {
	c, v := rpc.InProject(ctx)
	if req.Always == (len(req.Conditions) > 0) {
		return nil, problem.ConditionsNotNamed.With()
	}
	role, err := v.FindRole(req.Role)
	if err != nil {
		return nil, err
	}
	result, token, err := s.Write(ctx, c, &fsm.SetConditions{Scope: v.Scope(), Role: role.ID, Conditions: req.Conditions})
	if err != nil {
		return nil, err
	}
	return &accessv1.SetRoleConditionsResponse{Role: v.WrittenRole(result), Token: token, Warnings: lookalike.ConditionWarnings(req.Conditions...)}, nil
}

func replaySetRoleConditions(_ *rpc.Call, req *accessv1.SetRoleConditionsRequest, _ fsm.ID, token string) (*accessv1.SetRoleConditionsResponse, error) {
	return &accessv1.SetRoleConditionsResponse{Token: token, Warnings: lookalike.ConditionWarnings(req.Conditions...)}, nil
}
