package lint

import (
	"context"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	identityv1 "github.com/remit-io/remit/proto/identity/v1"
	"github.com/remit-io/remit/server/signin"
)

// findProviders lists the identity providers that admit anybody. They belong to the organisation, and their users to every project.
func findProviders(ctx context.Context, c *api.Connection, _ string) ([]finding, error) {
	all, err := identityv1.NewIdentityServiceClient(c.Node()).ListProviders(ctx, &identityv1.ListProvidersRequest{})
	if err != nil {
		return nil, err
	}
	var found []finding
	for _, p := range all.GetProviders() {
		if signin.AdmitsAnybody(p.GetIssuer(), p.GetRequiredClaims(), p.GetScimKeyId() != "") {
			found = append(found, finding{
				Subject: "provider " + cli.Name(p.GetName()),
				Problem: "anybody can get a token from " + p.GetIssuer() + ", and sign in with it",
				Fix:     "configure the provider to require a claim that only your users have. To admit every account, require iss=" + p.GetIssuer(),
			})
		}
	}
	return found, nil
}
