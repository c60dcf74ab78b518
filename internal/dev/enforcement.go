package dev

import (
	"context"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
)

// enforce_types applies to a whole project, so one of several deployments cannot turn it on. The session then does, as an operator would.

// enforcedFile is not empty if the session has done so.
const enforcedFile = "enforced"

// startEnforcement follows the deployments, which bring the types.
func (s *session) startEnforcement(ctx context.Context) error {
	if !s.hasPeers || !s.current.Policy.EnforcesTypes() {
		return nil
	}
	if err := s.state.write(enforcedFile, "true\n"); err != nil {
		return err
	}
	return s.setEnforced(ctx, true)
}

// endEnforcement precedes them, because their records may no longer fit.
func (s *session) endEnforcement(ctx context.Context) error {
	started, err := s.state.read(enforcedFile)
	if err != nil || started == "" || s.current.Policy.EnforcesTypes() {
		return err
	}
	if err := s.setEnforced(ctx, false); err != nil {
		return err
	}
	return s.state.write(enforcedFile, "")
}

func (s *session) setEnforced(ctx context.Context, isEnforced bool) error {
	request := &accessv1.SetResourceTypesRequest{ProjectName: s.project.Name, Enforced: &isEnforced}
	_, err := accessv1.NewAccessServiceClient(s.project.Conn).SetResourceTypes(ctx, request)
	return err
}
