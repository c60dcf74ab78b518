package lint

import (
	"context"
	"fmt"
	"slices"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/server/conditions"
)

// findConditions lists the conditions of roles and requirements that remit accepts only in quotes. Nodes do not store the quotes.
func findConditions(ctx context.Context, c *api.Connection, project string) ([]finding, error) {
	client := permissionsv1.NewPermissionsServiceClient(c.Node())
	roles, err := api.Collect(ctx, api.All(), client.ListRoles, &permissionsv1.ListRolesRequest{ProjectName: project})
	if err != nil {
		return nil, err
	}
	scoped, err := api.Collect(ctx, api.All(), c.Access().ListScopedRoles, &accessv1.ListScopedRolesRequest{ProjectName: project, Scope: "/"})
	if err != nil {
		return nil, err
	}
	permissions, err := api.Collect(ctx, api.All(), client.ListPermissions, &permissionsv1.ListPermissionsRequest{ProjectName: project})
	if err != nil {
		return nil, err
	}

	var found []finding
	for _, role := range slices.Concat(roles.GetRoles(), scoped.GetRoles()) {
		found = append(found, ambiguous("role "+cli.Name(role.GetName()), role.GetConditions())...)
	}
	for _, permission := range permissions.GetPermissions() {
		required := conditions.Required(permission.GetRequirements()...)
		found = append(found, ambiguous("permission "+cli.Name(permission.GetName()), required)...)
	}
	return found, nil
}

func ambiguous(subject string, stored []string) (found []finding) {
	for _, text := range stored {
		if doubt := conditions.DoubtAbout(text); doubt != "" {
			fix := fmt.Sprintf("replace the condition. If the text is meant, keep it, and write it in files and code as: %s", conditions.Format(text))
			found = append(found, finding{Subject: subject, Problem: doubt, Fix: fix})
		}
	}
	return found
}
