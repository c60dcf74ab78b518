package changes

import (
	"context"
	"slices"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/remit-io/remit/fsm"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	"github.com/remit-io/remit/server/declarations"
	"github.com/remit-io/remit/server/internal/problem"
	"github.com/remit-io/remit/server/internal/rpc"
)

// maxDeclarationsAtOnce limits a page, and an update. Each plan reads all declarations, so small pages would use up its key's rate limit.
const maxDeclarationsAtOnce = 10_000

// ListDeployments returns the deployments of a project.
func (s *Service) ListDeployments(ctx context.Context, _ *changesv1.ListDeploymentsRequest) (*changesv1.ListDeploymentsResponse, error) {
	c, v, _ := rpc.Reading(ctx)
	all, err := v.Project.MigratedDeployments()
	if err != nil {
		return nil, err
	}
	resp := &changesv1.ListDeploymentsResponse{Token: s.States.TokenOf(c.State)}
	for _, d := range all {
		resp.Deployments = append(resp.Deployments, deploymentMessage(d))
	}
	return resp, nil
}

func deploymentMessage(d *fsm.Deployment) *changesv1.Deployment {
	count := func(kind string) int32 { return int32(len(d.Names(kind))) }
	m := &changesv1.Deployment{
		Name:         d.Name,
		Author:       d.Author,
		OnBehalfOf:   d.OnBehalfOf,
		Permissions:  count(fsm.DeclaredPermission),
		Roles:        count(fsm.DeclaredRole),
		Groups:       count(fsm.DeclaredGroup),
		Types:        count(fsm.DeclaredType),
		Mappings:     d.Names(fsm.DeclaredMapping),
		Declarations: int32(d.Len()),
	}
	if d.DeployedAt != 0 {
		m.Version = &changesv1.DeploymentVersion{PolicyDigest: d.PolicyDigest, MappingDigest: d.MappingDigest, Unfinished: d.IsUnfinished}
		m.DeployedAt = timestamppb.New(time.UnixMilli(d.DeployedAt))
	}
	return m
}

// ListDeclarations returns a page of what a deployment has declared.
func (s *Service) ListDeclarations(ctx context.Context, req *changesv1.ListDeclarationsRequest) (*changesv1.ListDeclarationsResponse, error) {
	c, v, w := rpc.Reading(ctx)
	all, unreadable := v.Project.MigratedDeployments()
	if unreadable != nil {
		return nil, unreadable
	}
	i := slices.IndexFunc(all, func(d *fsm.Deployment) bool { return d.Name == req.Deployment })
	if i < 0 {
		return nil, fsm.ErrDeploymentNotFound(req.Deployment)
	}
	source := rpc.Source[fsm.Declaration]{After: all[i].Declarations, Place: fsm.Declaration.Key, Weigh: weighDeclaration, Limit: maxDeclarationsAtOnce}
	page, next, err := rpc.Page(w, rpc.ListingOf(v, "declarations", req.Deployment), req.Pagination, source)
	return &changesv1.ListDeclarationsResponse{Declarations: declarations.Messages(page), Pagination: next, Token: s.States.TokenOf(c.State)}, err
}

func weighDeclaration(d fsm.Declaration) int {
	const fieldBytes = 24
	return fieldBytes + len(d.Kind) + len(d.Name) + len(d.Part) + len(d.Principal) + len(d.Resource) + len(d.HoldersOf) + len(d.UpTo)
}

// UpdateDeployment creates, changes or deletes the record of a deployment.
func (s *Service) UpdateDeployment(ctx context.Context, req *changesv1.UpdateDeploymentRequest) (*changesv1.UpdateDeploymentResponse, error) {
	c, v := rpc.InProject(ctx)
	if n := len(req.Dropped) + len(req.Added); n > maxDeclarationsAtOnce {
		return nil, problem.TooManyNamed.With(n, "declarations", maxDeclarationsAtOnce)
	}
	command := &fsm.UpdateDeployment{
		Scope: v.Scope(), Name: req.Name, Dropped: declarations.FromMessages(req.Dropped), Added: declarations.FromMessages(req.Added), Deleted: req.Delete,
	}
	if r := req.Version; r != nil {
		command.Version = &fsm.FilesVersion{PolicyDigest: r.PolicyDigest, MappingDigest: r.MappingDigest, IsUnfinished: r.Unfinished}
	}
	_, token, err := s.Write(ctx, c, command)
	return &changesv1.UpdateDeploymentResponse{Token: token}, err
}

func weighDeployment(request any) rpc.Weight {
	req := request.(*changesv1.UpdateDeploymentRequest)
	return rpc.Weight{Names: len(req.Dropped) + len(req.Added)}
}
