package main

import (
	"context"
	"fmt"
	"time"

	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
	paginationv1 "github.com/remit-io/remit/proto/pagination/v1"
	"github.com/remit-io/remit/scripts/framework/harness"
)

const (
	defaultProject = "default"
	builtInProject = "remit"
)

// An organisation is what its first owner knows of it.
type organisation struct {
	id, owner string
	projects  []tenantProject
}

type tenantProject struct {
	name string
	keys []string
}

// made is what was created.
type made struct {
	organisations []organisation
	revision      uint64 // all of it is in the state from here on
}

// A stage is one kind of thing that was created, and the node's memory with it.
type stage struct {
	name  string
	count int
	took  time.Duration
	memory
}

// populate creates organisations, projects and keys, one kind after the other.
func populate(ctx context.Context, n *node, s settings) (*made, []stage, error) {
	m := &made{organisations: make([]organisation, s.organisations)}
	var stages []stage
	build := func(name string, count int, create func(ctx context.Context, i int) error) error {
		if count > 0 {
			progress("creating %d %s", count, name)
		}
		started := time.Now()
		if err := harness.Each(ctx, s.callers, count, create); err != nil {
			return fmt.Errorf("create %s: %w", name, err)
		}
		took := time.Since(started)
		memory, err := n.memory(ctx)
		stages = append(stages, stage{name, count, took, memory})
		return err
	}
	err := build("nothing", 0, nil)
	if err == nil {
		err = build("organisations", s.organisations, func(ctx context.Context, i int) (err error) {
			m.organisations[i], err = createOrganisation(ctx, n, fmt.Sprintf("organisation %d", i), s)
			return err
		})
	}
	if more := s.projects - 1; err == nil && more > 0 { // each has one already
		err = build("projects", s.organisations*more, func(ctx context.Context, i int) error {
			o, p := &m.organisations[i/more], 1+i%more
			o.projects[p] = tenantProject{fmt.Sprintf("project-%d", p), make([]string, s.keys)}
			return n.As(o.owner).In(o.projects[p].name).CreateProject(ctx)
		})
	}
	if err == nil {
		err = build("keys", s.organisations*s.projects*s.keys, func(ctx context.Context, i int) (err error) {
			o := &m.organisations[i/s.keys/s.projects]
			p := &o.projects[i/s.keys%s.projects]
			_, p.keys[i%s.keys], err = n.As(o.owner).In(p.name).CreateKey(ctx, fmt.Sprintf("key %d", i%s.keys))
			return err
		})
	}
	if err != nil {
		return nil, nil, err
	}
	now, err := n.Organisations().GetOrganisation(ctx, &organisationv1.GetOrganisationRequest{})
	if err != nil {
		return nil, nil, err
	}
	m.revision, err = revisionOf(now.GetToken())
	return m, stages, err
}

func createOrganisation(ctx context.Context, n *node, name string, s settings) (organisation, error) {
	id, owner, err := n.CreateOrganisation(ctx, name)
	o := organisation{id: id, owner: owner.Key, projects: make([]tenantProject, s.projects)}
	o.projects[0] = tenantProject{defaultProject, make([]string, s.keys)}
	return o, err
}

// verify fails unless all that was created is there, by counting it and by
// calling with some of the keys.
func (m *made) verify(ctx context.Context, n *node, s settings) error {
	organisations := 0
	cursor, limit := "", int32(100)
	for more := true; more; more = cursor != "" {
		page, err := n.Organisations().ListOrganisations(ctx, &organisationv1.ListOrganisationsRequest{
			Pagination: &paginationv1.PaginationRequest{Limit: &limit, Cursor: &cursor},
		})
		if err != nil {
			return err
		}
		organisations += len(page.GetOrganisations())
		cursor = page.GetPagination().GetNextCursor()
	}
	if want := s.organisations + 1; organisations != want { // that of the bootstrap
		return fmt.Errorf("there are %d organisations instead of %d", organisations, want)
	}
	last := m.organisations[len(m.organisations)-1]
	projects, err := n.As(last.owner).Organisations().GetProjectsForOrganisation(ctx, &organisationv1.GetProjectsForOrganisationRequest{
		Pagination: &paginationv1.PaginationRequest{Limit: &limit},
	})
	if err != nil {
		return err
	}
	if got, want := len(projects.GetProjects()), min(s.projects+1, int(limit)); got != want { // the built-in one
		return fmt.Errorf("an organisation has %d projects instead of %d", got, want)
	}
	for _, p := range last.projects {
		for _, key := range p.keys {
			who, err := n.As(key).Organisations().WhoAmI(ctx, &organisationv1.WhoAmIRequest{})
			if err != nil {
				return err
			}
			if who.GetOrganisation().GetId() != last.id || who.GetProjectName() != p.name {
				return fmt.Errorf("a key of project %s is one of project %s", p.name, who.GetProjectName())
			}
		}
	}
	return nil
}
