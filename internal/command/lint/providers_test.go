package lint_test

import (
	"slices"
	"testing"

	"github.com/remit-io/remit/internal/testing/clitest"
	identityv1 "github.com/remit-io/remit/proto/identity/v1"
)

// Only an earlier release can have stored the first provider, so the proxy responds in the node's place.
func TestListsProvidersThatAdmitAnybody(t *testing.T) {
	const google = "https://accounts.google.com"
	clitest.Respond(clitest.StartProxy(t), nil, &identityv1.ListProvidersResponse{Providers: []*identityv1.Provider{
		{Name: "open", Issuer: google},
		{Name: "workspace", Issuer: google, RequiredClaims: []string{"hd=example.com"}},
		{Name: "corp", Issuer: "https://id.example.com"},
	}})
	if got, want := findings(t, "providers"), []string{"production: provider open"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
