package access

import (
	"context"
	"errors"

	"github.com/remit-io/remit/fsm"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	"github.com/remit-io/remit/server/conditions"
	"github.com/remit-io/remit/server/internal/convert"
	"github.com/remit-io/remit/server/internal/problem"
	"github.com/remit-io/remit/server/internal/rpc"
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
	stored, err := conditions.OfRole(req.Conditions, convert.ConditionTexts(role))
	if err != nil {
		return nil, problem.ConditionAmbiguous.With(err.Error())
	}
	result, token, err := s.Write(ctx, c, &fsm.SetConditions{Scope: v.Scope(), Role: role.ID, Conditions: stored})
	if err != nil {
		return nil, err
	}
	return &accessv1.SetRoleConditionsResponse{Role: v.WrittenRole(result), Token: token}, nil
}

// ParseConditions reads conditions as people write them.
func (s *Service) ParseConditions(_ context.Context, req *accessv1.ParseConditionsRequest) (*accessv1.ParseConditionsResponse, error) {
	stored, err := conditions.ParseStrictly(req.Conditions...)
	if _, isInvalid := errors.AsType[*fsm.Error](err); isInvalid {
		return nil, err
	} else if err != nil {
		return nil, problem.ConditionAmbiguous.With(err.Error())
	}
	return &accessv1.ParseConditionsResponse{Conditions: conditions.FormatAll(stored)}, nil
}
