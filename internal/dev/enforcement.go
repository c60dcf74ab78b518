package dev

import (
	"context"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
)

// Enforcement applies to a whole project, so one of several deployments cannot turn it on. The session then does, as an operator would.

// enforcedFile is empty, or has one of these states.
const (
	enforcedFile = "enforced"
	// enforcementDue says that the project's first types are to be enforced by default. It outlasts deployments that fail halfway.
	enforcementDue     = "due"
	enforcementStarted = "true"
)

// prepareEnforcement precedes the deployments, because their records may no longer fit, and their grants must not count as older ones.
func (s *session) prepareEnforcement(ctx context.Context) error {
	state, err := s.state.read(enforcedFile)
	if err != nil {
		return err
	}
	files := s.current.Policy
	if !files.EnforcesTypes() {
		isTurnedOff := s.hasPeers && files.Enforcement() != nil
		if state == "" && !isTurnedOff {
			return nil
		}
		if err := s.setEnforced(ctx, false); err != nil {
			return err
		}
		return s.state.write(enforcedFile, "")
	}
	if !s.hasPeers || files.Enforcement() != nil || state == enforcementDue {
		return nil
	}
	isDue, err := files.EnforcesByDefault(ctx, s.project.Conn, s.project.Name)
	if err != nil || !isDue {
		return err
	}
	return s.state.write(enforcedFile, enforcementDue)
}

// startEnforcement follows the deployments, which bring the types.
func (s *session) startEnforcement(ctx context.Context) error {
	state, err := s.state.read(enforcedFile)
	if err != nil {
		return err
	}
	files := s.current.Policy
	isTurnedOn := s.hasPeers && files.Enforcement() != nil && files.EnforcesTypes()
	if !isTurnedOn && state != enforcementDue {
		return nil
	}
	if err := s.setEnforced(ctx, true); err != nil {
		return err
	}
	return s.state.write(enforcedFile, enforcementStarted)
}

func (s *session) setEnforced(ctx context.Context, isEnforced bool) error {
	request := &accessv1.SetResourceTypesRequest{ProjectName: s.project.Name, Enforced: &isEnforced}
	_, err := accessv1.NewAccessServiceClient(s.project.Conn).SetResourceTypes(ctx, request)
	return err
}
