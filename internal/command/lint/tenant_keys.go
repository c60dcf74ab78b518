package lint

import (
	"context"
	"slices"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
)

// findUnconfinedKeys lists the tenants' keys that keep the powers of an earlier release. Only an organisation key sees others of its kind.
func findUnconfinedKeys(ctx context.Context, c *api.Connection, project string) ([]finding, error) {
	list := organisationv1.NewOrganisationServiceClient(c.Node()).ListAPIKeys
	ofProject, err := api.Collect(ctx, api.All(), list, &organisationv1.ListAPIKeysRequest{ProjectName: project})
	if err != nil {
		return nil, err
	}
	ofOrganisation, err := api.Collect(ctx, api.All(), list, &organisationv1.ListAPIKeysRequest{ProjectName: api.AdminProject})
	if err != nil && !api.IsDenied(err) {
		return nil, err
	}

	var found []finding
	for _, key := range slices.Concat(ofProject.GetApiKeys(), ofOrganisation.GetApiKeys()) {
		if slices.Contains(key.GetUnconfined().GetProjectNames(), project) {
			found = append(found, finding{
				Subject: "key " + cli.Name(key.GetName()) + " (" + key.GetId() + ")",
				Problem: "this tenant's key can check in other tenants and, if it can write, grant any role and lift the project's stops in its own",
				Fix:     "replace it with a new one from remit key create NAME --scope PATH, and invalidate it",
			})
		}
	}
	return found, nil
}
