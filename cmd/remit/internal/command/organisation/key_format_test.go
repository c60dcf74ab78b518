package organisation_test

import (
	"strings"
	"testing"

	"github.com/remit-io/remit/cmd/remit/internal/cli"
	"github.com/remit-io/remit/cmd/remit/internal/testing/clitest"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
	"github.com/remit-io/remit/server/seed"
)

func TestKeyFormat(t *testing.T) {
	t.Parallel()
	f := clitest.StartProxy(t)
	_, owner := clitest.CreateKey(t, "admin key create sdk --format perms --admin-role owner")
	for flags, want := range map[string]bool{
		"": false, "--format perms": true, "--format perms --until 8h": true, "--format perms --actor agent:1": true,
		"--key " + owner: true, "--until 8h --actor agent:1 --key " + owner: true, "--format remit --key " + owner: false,
	} {
		if _, secret := clitest.CreateKey(t, "key create app --project production "+flags); seed.IsPermsSecret(secret) != want {
			t.Errorf("%q created %s", flags, secret)
		}
	}
	clitest.Fails(t, "remit: invalid --format \"jwt\": expected remit or perms\nhint: run remit key create --help for usage\n", "key", "create", "app", "--format", "jwt")

	// The CLI keeps remit's notation with such a key.
	clitest.Stage(t, "permission create read", "grant anna --permission read --on /docs/*/a --key "+owner)
	if got := clitest.Remit(t, "grants", "anna", "--key", owner); !strings.Contains(got.Stdout, "/docs/*/a") {
		t.Errorf("grants: %+v", got)
	}
	if got := clitest.Remit(t, "grant", "anna", "--permission", "read", "--on", "/docs/_", "--key", owner); got.Code == cli.ExitOK || !strings.Contains(got.Stderr, "write * for a wildcard") {
		t.Errorf("grant: %+v", got)
	}

	// A leader of an earlier release ignores the format.
	id, secret := clitest.CreateKey(t, "key create wrong")
	clitest.Respond(f, nil, &organisationv1.CreateAPIKeyResponse{ApiKey: &organisationv1.APIKey{Id: id, Key: secret, ProjectName: "production"}})
	clitest.Fails(t, "remit: the leader cannot create keys in the perms format\nhint: upgrade every node, then try again\n", "key", "create", "new", "--format", "perms")
	if got := clitest.Last[*organisationv1.InvalidateAPIKeyRequest](t, f); got.Id != id {
		t.Errorf("invalidated %v", got)
	}
}
