// Package organisation implements OrganisationService: organisations, projects, keys, quotas and rate limits.
package organisation

import (
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
	"github.com/remit-io/remit/server/internal/leader"
	"github.com/remit-io/remit/server/internal/rpc"
)

// A Service has organisations, projects, keys and limits.
type Service struct {
	*rpc.Reader
	*rpc.Writer
	firstRates *leader.FirstRates
}

var _ organisationv1.OrganisationServiceServer = (*Service)(nil)

// New returns the service.
func New(p *rpc.Pipeline, rates *leader.FirstRates) *Service {
	return &Service{Reader: p.Reader, Writer: p.Writer, firstRates: rates}
}

// Operations declares the methods of the service.
func (s *Service) Operations() rpc.Operations {
	return rpc.Operations{
		"GetOrganisation":            {},
		"ListOrganisations":          {},
		"GetQuotas":                  {},
		"GetRateLimits":              {},
		"GetProject":                 {Needs: rpc.Project},
		"GetProjectsForOrganisation": {},
		"ListAPIKeys":                {Needs: rpc.ProjectWork},
		"GetRemainingAccess":         {Needs: rpc.ProjectWork},
		"WhoAmI":                     {},

		"CreateOrganisation": {Runs: rpc.AsWrite, Replay: rpc.ReplayWith(replayCreateOrganisation)},
		"UpdateOrganisation": {Runs: rpc.AsWrite, Replay: rpc.ReplayWith(replayUpdateOrganisation)},
		"DeleteOrganisation": {Runs: rpc.AsWrite, Sweeps: true, Replay: rpc.ReplayToken},
		"UpdateQuotas":       {Runs: rpc.AsWrite, Replay: rpc.ReplayWith(replayUpdateQuotas)},
		"UpdateRateLimits":   {Runs: rpc.AsWrite, Replay: rpc.ReplayToken},
		"CreateProject":      {Runs: rpc.AsWrite, Replay: rpc.ReplayWith(replayCreateProject)},
		"DeleteProject":      {Runs: rpc.AsWrite, Needs: rpc.Project, Sweeps: true, Replay: rpc.ReplayToken, ExplicitProject: true},
		"CreateAPIKey":       {Change: rpc.AsChange("create_key", s.CreateAPIKey).OnlyAlone(), Replay: rpc.ReplayWith(replayCreateAPIKey), Prepare: nameRole},
		"CreateActorKey":     {Change: rpc.AsChange("create_actor_key", s.CreateActorKey).OnlyAlone(), Replay: rpc.ReplayWith(replayCreateActorKey)},
		"CreateBackupKey":    {Change: rpc.AsChange("create_backup_key", s.CreateBackupKey).OnlyAlone(), Replay: rpc.ReplayWith(replayCreateBackupKey)},
		"InvalidateAPIKey":   {Change: rpc.AsChange("invalidate_key", s.InvalidateAPIKey), Sweeps: true, Replay: rpc.ReplayToken},
	}
}
