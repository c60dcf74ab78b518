package organisation

import (
	"context"

	"github.com/remit-io/remit/fsm"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
	"github.com/remit-io/remit/server/internal/convert"
	"github.com/remit-io/remit/server/internal/rpc"
)

func projectMessage(organisation fsm.ID, p *fsm.Project) *organisationv1.Project {
	return &organisationv1.Project{OrganisationId: organisation.String(), Name: p.Name, CreatedAt: convert.Timestamp(p.Created)}
}

// CreateProject creates a project without permissions, roles and keys.
func (s *Service) CreateProject(ctx context.Context, req *organisationv1.CreateProjectRequest) (*organisationv1.CreateProjectResponse, error) {
	c := rpc.CallOf(ctx)
	scope := fsm.Scope{Organisation: c.Caller.Organisation.ID, Project: c.Origin.Seed.ID("project")}
	result, token, err := s.Write(ctx, c, &fsm.CreateProject{Scope: scope, Name: req.Name})
	if err != nil {
		return nil, err
	}
	return &organisationv1.CreateProjectResponse{Project: projectMessage(scope.Organisation, result.Project), Token: token}, nil
}

func replayCreateProject(c *rpc.Call, req *organisationv1.CreateProjectRequest, id fsm.ID, token string) (*organisationv1.CreateProjectResponse, error) {
	p := &organisationv1.Project{OrganisationId: c.Caller.Organisation.ID.String(), Name: req.Name}
	if found, ok := c.Caller.Organisation.Project(req.Name); ok && found.ID == id && c.IsStillAllowed() {
		p = projectMessage(c.Caller.Organisation.ID, found)
	}
	return &organisationv1.CreateProjectResponse{Project: p, Token: token}, nil
}

// GetProject returns a project.
func (s *Service) GetProject(ctx context.Context, req *organisationv1.GetProjectRequest) (*organisationv1.GetProjectResponse, error) {
	_, v := rpc.InProject(ctx)
	return &organisationv1.GetProjectResponse{Project: projectMessage(v.Organisation, v.Project), Token: s.TokenOf(v.State)}, nil
}

// GetProjectsForOrganisation returns a page of the projects, by name.
func (s *Service) GetProjectsForOrganisation(ctx context.Context, req *organisationv1.GetProjectsForOrganisationRequest) (*organisationv1.GetProjectsForOrganisationResponse, error) {
	c := rpc.CallOf(ctx)
	w := s.Work(ctx, c)
	defer w.Done()
	match := w.Search(req.GetSearch())
	list := rpc.Listing{Call: "projects", Organisation: c.Caller.Organisation.ID, About: req.GetSearch()}
	taken, next, err := rpc.Page(w, list, req.Pagination, rpc.Source[*fsm.Project]{
		After: c.Caller.Organisation.Projects,
		Place: func(p *fsm.Project) string { return p.Name },
		Keep:  func(p *fsm.Project) bool { return match(p.Name) },
		Weigh: func(p *fsm.Project) int { return convert.FieldBytes + len(p.Name) },
	})
	projects := convert.All(taken, func(p *fsm.Project) *organisationv1.Project { return projectMessage(c.Caller.Organisation.ID, p) })
	return &organisationv1.GetProjectsForOrganisationResponse{Projects: projects, Pagination: next, Token: s.TokenOf(c.State)}, err
}

// DeleteProject deletes a project with all that belongs to it.
func (s *Service) DeleteProject(ctx context.Context, req *organisationv1.DeleteProjectRequest) (*organisationv1.DeleteProjectResponse, error) {
	c, v := rpc.InProject(ctx)
	_, token, err := s.Write(ctx, c, &fsm.DeleteProject{Scope: v.Scope()})
	return &organisationv1.DeleteProjectResponse{Token: token}, err
}
