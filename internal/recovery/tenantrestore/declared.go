package tenantrestore

import (
	"slices"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/planner"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	paginationv1 "github.com/remit-io/remit/proto/pagination/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

// keepDeclaredRoles leaves the scoped roles that a deployment declares as they are. A node would reject an earlier version that is wider.
func (b *builder) keepDeclaredRoles() error {
	if !b.changesStoredRole() {
		return nil
	}
	client := accessv1.NewAccessServiceClient(b.c.Node())
	return api.EachPage(func(page *paginationv1.PaginationRequest) (*paginationv1.PaginationResponse, error) {
		listed, err := client.ListScopedRoles(b.cmd.Context(), &accessv1.ListScopedRolesRequest{
			ProjectName: b.c.Project, Scope: string(b.restore.tenant), Pagination: page,
			Consistency: permissionsv1.Consistency_AT_LEAST_AS_FRESH, Token: b.now.Token,
		})
		for _, role := range listed.GetRoles() {
			if role.GetDeployment() != "" && b.changesRole(role.Name) {
				b.keepRole(role.Name)
				b.note("role " + cli.Name(role.Name) + " stays as it is, because the deployment " + cli.Name(role.GetDeployment()) + " declares it")
			}
		}
		return listed.GetPagination(), err
	})
}

func (b *builder) changesStoredRole() bool {
	for r := range b.now.Records {
		if r.Kind == planner.Role && b.changesRole(r.Name) {
			return true
		}
	}
	return false
}

func (b *builder) changesRole(name string) bool {
	stored, desired := b.now.Role(name), b.desired.Role(name)
	if stored == nil {
		return false
	}
	return desired == nil || !desired.HasSameContent(stored) || !slices.Equal(desired.Conditions, stored.Conditions)
}

// keepRole also keeps the newer roles that it includes.
func (b *builder) keepRole(name string) {
	stored := b.now.Role(name)
	b.desired.Put(planner.Record{Kind: planner.Role, Name: name}, stored)
	for _, included := range stored.Includes {
		if b.now.Role(included) != nil && b.desired.Role(included) == nil {
			b.keepRole(included)
		}
	}
}
