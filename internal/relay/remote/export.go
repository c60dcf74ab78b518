package remote

import (
	"context"

	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/internal/planner/stored"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
	paginationv1 "github.com/remit-io/remit/proto/pagination/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

func (p *Project) exportRequest() *changesv1.ExportRequest {
	return &changesv1.ExportRequest{ProjectName: p.Name, WithDefinitions: true, WithRules: true, Consistency: organisationv1.Consistency_FULLY_CONSISTENT}
}

// stoppedPrincipals returns the only records that an export lacks.
func (p *Project) stoppedPrincipals(ctx context.Context) (stored.Entries, error) {
	list, err := api.Collect(ctx, api.All(), accessv1.NewAccessServiceClient(p.Conn).ListStoppedPrincipals,
		&accessv1.ListStoppedPrincipalsRequest{ProjectName: p.Name, Consistency: permissionsv1.Consistency_FULLY_CONSISTENT})
	return stored.In(list), err
}

// ReadAll returns all records of the kinds that a mapping can yield.
func (p *Project) ReadAll(ctx context.Context) (*stored.Project, error) {
	project := stored.NewProject()
	if _, err := project.Read(ctx, p.Changes(), stored.Query{Request: p.exportRequest()}); err != nil {
		return nil, err
	}
	stopped, err := p.stoppedPrincipals(ctx)
	project.Take(stopped, nil)
	return project, err
}

// ReadLinks returns the project's links and display names.
func (p *Project) ReadLinks(ctx context.Context) (planner.State, error) {
	project := stored.NewProject()
	request := &changesv1.ExportRequest{ProjectName: p.Name, LinksOnly: true, Consistency: organisationv1.Consistency_FULLY_CONSISTENT}
	_, err := project.Read(ctx, p.Changes(), stored.Query{Request: request})
	return project.State, err
}

// ReadPage returns a page of the same records, each from the latest state. next is empty after the last page.
func (p *Project) ReadPage(ctx context.Context, after string, limit int) (entries stored.Entries, next string, err error) {
	request := p.exportRequest()
	request.Live = true // any other export expires after ten minutes, or at the next stop
	request.Pagination = &paginationv1.PaginationRequest{Cursor: &after, Limit: new(int32(limit))}
	page, err := p.Changes().Export(ctx, request)
	if err != nil {
		return nil, "", err
	}
	entries = stored.In(page)
	next = page.GetPagination().GetNextCursor()
	if next != "" {
		return entries, next, nil
	}
	stopped, err := p.stoppedPrincipals(ctx)
	return append(entries, stopped...), "", err
}
