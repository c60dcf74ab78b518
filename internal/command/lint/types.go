package lint

import (
	"context"

	"github.com/remit-io/remit/internal/client/api"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
)

// findUnenforcedTypes has one finding for a project that only reports what does not fit its resource types.
func findUnenforcedTypes(ctx context.Context, c *api.Connection, project string) ([]finding, error) {
	types, err := c.Access().GetResourceTypes(ctx, &accessv1.GetResourceTypesRequest{ProjectName: project})
	if err != nil {
		return nil, err
	}
	if types.GetEnforced() || len(types.GetResourceTypes().GetTypes()) == 0 {
		return nil, nil
	}
	return []finding{{
		Subject: "resource types",
		Problem: "they are not enforced, so another spelling of a path, such as /page/007, escapes a restriction of /page/7",
		Fix:     "correct what remit type errors lists, then run remit type enforce, and set enforce_types: true in the policy file",
	}}, nil
}
