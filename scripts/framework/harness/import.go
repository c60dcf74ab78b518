package harness

import (
	"context"
	"fmt"

	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

// ImportRows is how many rows remit import sends in one call.
const ImportRows = 10_000

// ImportBatch imports the nth batch of an endless table, which has ten grants per principal.
func (c Client) ImportBatch(ctx context.Context, n int) error {
	request := &changesv1.ApplyRequest{ProjectName: c.Project, Operation: "import"}
	for i := n * ImportRows; i < (n+1)*ImportRows; i++ {
		request.Changes = append(request.Changes, &changesv1.Change{Change: &changesv1.Change_Grant{Grant: &permissionsv1.GrantUserPermissionsAndRolesOnResourceRequest{
			UserId: fmt.Sprintf("usr_%07d", i/10), ResourceUri: fmt.Sprintf("/workspace/%03d/document/%06d", i/10%1000, i*7919%1_000_000), Permissions: []string{Permission},
		}}})
	}
	_, err := changesv1.NewChangesServiceClient(c).Apply(ctx, request)
	return err
}
