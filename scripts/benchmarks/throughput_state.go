package main

import (
	"context"
	"fmt"
	"math/rand/v2"

	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/scripts/framework/harness"
)

const (
	grantsPerPrincipal = 10
	loaders            = 256 // grants at a time: they share the log's syncs
)

// A grant of the state: every number has as many digits as every other, so that
// all requests are of one size.
type roleGrant struct{ principal, uri string }

func grantOf(i int) roleGrant {
	return roleGrant{
		principal: fmt.Sprintf("usr_%06d", i/grantsPerPrincipal),
		uri:       fmt.Sprintf("/tenant/%04d/project/%06d", i%1000, i),
	}
}

// loadRoles grants roles and returns checks that pass: of a permission of the role, on
// a resource two levels below the URI of the grant.
func loadRoles(ctx context.Context, c harness.Client, grants int) ([]*permissionsv1.CheckPermissionRequest, error) {
	permissions := []string{permission, "document.write", "document.delete", "document.share"}
	if err := c.CreatePermissions(ctx, permissions...); err != nil {
		return nil, err
	}
	role, err := c.CreateRole(ctx, "document_editor", permissions[:2]...)
	if err != nil {
		return nil, err
	}
	err = harness.Each(ctx, loaders, grants, func(ctx context.Context, i int) error {
		g := grantOf(i)
		_, err := c.Assign(ctx, g.principal, g.uri, nil, []string{role})
		return err
	})
	random := rand.New(rand.NewPCG(1, 2))
	requests := make([]*permissionsv1.CheckPermissionRequest, 1<<12)
	for i := range requests {
		g := grantOf(random.IntN(grants))
		requests[i] = c.CheckRequest(g.principal, g.uri+"/document")
	}
	return requests, err
}
