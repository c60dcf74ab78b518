package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/scripts/framework/harness"
)

// Projects that are deleted.
const (
	largeProject   = "large"
	managedProject = "managed" // much is granted on it in the built-in project
)

// A deletion is of something large, while another organisation writes.
type deletion struct {
	name   string
	grants int
	grant  func(ctx context.Context, i int) error
	delete func() error
	verify func() error

	granting            time.Duration
	before, with, after memory // of the grants
	disturbance
}

// measureDeletions deletes an organisation, a project, and a project on which
// much was granted in the built-in project: those grants are swept in steps.
func measureDeletions(ctx context.Context, n *node, m *made, s settings) ([]*deletion, error) {
	doomed, err := createWhole(ctx, n, "doomed", s)
	if err != nil {
		return nil, err
	}
	rest, err := createWhole(ctx, n, "in part", s)
	if err != nil {
		return nil, err
	}
	ofDoomed, large, managed := n.As(doomed.owner).In(defaultProject), n.As(rest.owner).In(largeProject), n.As(rest.owner).In(managedProject)
	err = errors.Join(large.CreateProject(ctx), managed.CreateProject(ctx),
		ofDoomed.CreatePermissions(ctx, permission), large.CreatePermissions(ctx, permission))
	if err != nil {
		return nil, err
	}
	deletions := []*deletion{
		{
			name: "organisation", grants: s.grants,
			grant: func(ctx context.Context, i int) error { return grantOneOf(ctx, ofDoomed, i) },
			delete: func() error {
				_, err := n.Organisations().DeleteOrganisation(ctx, &organisationv1.DeleteOrganisationRequest{Id: doomed.id})
				return err
			},
			verify: func() error { return verifyEnded(ctx, ofDoomed) },
		},
		{
			name: "project", grants: s.grants,
			grant:  func(ctx context.Context, i int) error { return grantOneOf(ctx, large, i) },
			delete: func() error { return deleteProject(ctx, large) },
			verify: func() error { return verifyNew(ctx, large) },
		},
		{
			name: "project, in `remit`", grants: s.managing,
			grant: func(ctx context.Context, i int) error {
				return grantManaging(ctx, managed.In(builtInProject), rest.id, i)
			},
			delete: func() error { return deleteProject(ctx, managed) },
			verify: func() error { return verifyNew(ctx, managed) },
		},
	}
	w := &writer{Client: n.As(m.organisations[0].owner).In(defaultProject), dir: s.dir}
	if err := w.CreatePermissions(ctx, permission); err != nil {
		return nil, err
	}
	for _, d := range deletions {
		if err := d.run(ctx, n, w, s); err != nil {
			return nil, fmt.Errorf("deletion of the %s: %w", d.name, err)
		}
	}
	return deletions, nil
}

func (d *deletion) run(ctx context.Context, n *node, w *writer, s settings) (err error) {
	if d.before, err = n.memory(ctx); err != nil {
		return err
	}
	progress("making %d grants", d.grants)
	started := time.Now()
	if err := harness.Each(ctx, s.callers, d.grants, d.grant); err != nil {
		return err
	}
	d.granting = time.Since(started)
	if d.with, err = n.memory(ctx); err != nil {
		return err
	}
	progress("writing for %s, then deleting the %s", s.baseline, d.name)
	if d.disturbance, err = w.disturb(ctx, s, d.delete); err != nil {
		return err
	}
	if d.after, err = n.memory(ctx); err != nil {
		return err
	}
	return d.verify()
}

// createWhole creates an organisation like all the others.
func createWhole(ctx context.Context, n *node, name string, s settings) (organisation, error) {
	o, err := createOrganisation(ctx, n, name, s)
	for i := 1; i < s.projects && err == nil; i++ {
		o.projects[i].name = fmt.Sprintf("project-%d", i)
		err = n.As(o.owner).In(o.projects[i].name).CreateProject(ctx)
	}
	for _, p := range o.projects {
		for i := 0; i < s.keys && err == nil; i++ {
			_, _, err = n.As(o.owner).In(p.name).CreateKey(ctx, fmt.Sprintf("key %d", i))
		}
	}
	return o, err
}

func deleteProject(ctx context.Context, c harness.Client) error {
	_, err := c.Organisations().DeleteProject(ctx, &organisationv1.DeleteProjectRequest{ProjectName: c.Project})
	return err
}

// grantOneOf makes one of many grants: to a thousand principals on one resource
// after the other.
func grantOneOf(ctx context.Context, c harness.Client, i int) error {
	return c.Grant(ctx, fmt.Sprintf("usr_%03d", i%1000), fmt.Sprintf("/folder/%02d/document/%d", i/1000%100, i/1000))
}

// grantManaging makes one of many grants in the built-in project, on resources of
// the project that is deleted.
func grantManaging(ctx context.Context, c harness.Client, organisation string, i int) error {
	uri := fmt.Sprintf("/organisation/%s/project/%s/resource/document/%d", organisation, managedProject, i/100)
	_, err := c.Assign(ctx, fmt.Sprintf("usr_%02d", i%100), uri, nil, []string{"viewer"})
	return err
}

// verifyEnded fails unless the organisation's owner key is invalid.
func verifyEnded(ctx context.Context, c harness.Client) error {
	_, err := c.Organisations().WhoAmI(ctx, &organisationv1.WhoAmIRequest{})
	if status.Code(err) != codes.Unauthenticated {
		return fmt.Errorf("its key is answered %v", err)
	}
	return nil
}

// verifyNew creates a project of that name again, which is refused until the
// sweep is done, and fails unless it is empty.
func verifyNew(ctx context.Context, c harness.Client) error {
	err := harness.Until(ctx, time.Minute, 10*time.Millisecond, "a project of this name cannot be created", func() (bool, error) {
		err := c.CreateProject(ctx)
		if status.Code(err) == codes.Unavailable {
			return false, nil
		}
		return err == nil, err
	})
	if err != nil {
		return err
	}
	principals, err := c.Permissions().ListPrincipals(ctx, &permissionsv1.ListPrincipalsRequest{ProjectName: c.Project})
	if err == nil && len(principals.GetPrincipals()) > 0 {
		err = fmt.Errorf("the project %s that was created anew has principals", c.Project)
	}
	return err
}
