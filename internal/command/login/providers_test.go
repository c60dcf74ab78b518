package login_test

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/proto"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/testing/clitest"
	identityv1 "github.com/remit-io/remit/proto/identity/v1"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
	"github.com/remit-io/remit/proto/reason"
	"github.com/remit-io/remit/scripts/framework/testsize"
)

const addCorp = "login configure corp --issuer https://id.invalid --client-id console"

func TestPublicIssuerNeedsARequiredClaim(t *testing.T) {
	t.Parallel()
	clitest.StartEmptyNode(t)
	const (
		addGoogle = "login configure corp --issuer https://accounts.google.com --client-id console"
		rejection = "anybody can get a token"
	)
	clitest.Mentions(t, cli.ExitError, rejection, addGoogle)
	clitest.Stage(t, addGoogle+" --require hd=example.com", "login configure corp --require iss=https://accounts.google.com")
	clitest.Mentions(t, cli.ExitError, rejection, "login configure corp --require=")

	clitest.Stage(t, "login scim corp", "login configure corp --require=")
}

func TestConfigureProvider(t *testing.T) {
	t.Parallel()
	f := clitest.StartProxy(t)
	sent := func(want *identityv1.Provider) {
		t.Helper()
		if got := clitest.Last[*identityv1.ConfigureProviderRequest](t, f).GetProvider(); !proto.Equal(got, want) {
			t.Errorf("sent %v, want %v", got, want)
		}
	}
	clitest.Says(t, cli.ExitError, strings.Fields("login configure corp --client-id console"), "--issuer is required")
	clitest.Setenv(t, "SECRET", " s3cret\n")
	clitest.Says(t, cli.ExitOK, strings.Fields(addCorp+" --client-secret-env SECRET --cli-client-id cli --audience a --audience b,c --groups-claim groups --require hd=example.com"),
		"added provider corp\n", "remit admin grant group:corp/GROUP --role viewer --on /\n")
	want := &identityv1.Provider{
		Name: "corp", Issuer: "https://id.invalid", ClientId: "console", ClientSecret: new("s3cret"), CliClientId: "cli",
		Audiences: []string{"a", "b,c"}, GroupsClaim: "groups", RequiredClaims: []string{"hd=example.com"},
	}
	sent(want)
	clitest.Prints(t, `
Name:             corp
Issuer:           https://id.invalid
Client:           console, with a secret
CLI client:       cli
Audiences:        a
                  b,c
Subject claim:    sub
Groups claim:     groups
Required claims:  hd=example.com
`, "login", "list")

	clitest.Prints(t, "changed provider corp\n", "login", "configure", "corp", "--audience", "", "--groups-claim", "", "--subject-claim", "oid", "--same-people")
	want.ClientSecret, want.Audiences, want.GroupsClaim, want.SubjectClaim = nil, nil, "", "oid"
	sent(want)
	if !clitest.Last[*identityv1.ConfigureProviderRequest](t, f).GetSamePeople() {
		t.Error("--same-people was not sent")
	}
	clitest.Stage(t, "login configure corp --no-client-secret")
	want.ClientSecret = new("")
	sent(want)
	clitest.Stage(t, "login configure corp --client-secret-file "+clitest.Saved(t, "secret", "other\r\n"))
	want.ClientSecret = new("other")
	sent(want)
	clitest.Says(t, cli.ExitOK, strings.Fields("login configure corp --client-id new"), "warning: the previous client's secret was removed")

	for _, flags := range []string{"--client-secret-env s3cret", "--client-secret-file s3cret", "--client-secret-env SECRET --no-client-secret"} {
		if got := clitest.Remit(t, strings.Fields("login configure corp "+flags)...); got.Code != cli.ExitError || strings.Contains(got.Stderr, "s3cret") {
			t.Errorf("%s: %+v", flags, got)
		}
	}
}

func TestDeleteProvider_Long(t *testing.T) {
	testsize.Slow(t)
	f := clitest.StartProxy(t)
	clitest.Stage(t, addCorp, "login scim corp")
	clitest.Fails(t, `
remit: not confirmed, so nothing changed: this deletes provider corp, and all grants to its users and groups in every project
hint: --yes deletes without asking
`, "login", "delete", "corp")
	f.Apply(clitest.CreatePermission("read"))
	f.GrantMany("corp/anna", "read", "/%d", 1500) // more than one call deletes
	clitest.Prints(t, "deleted provider corp\n", "login", "delete", "corp", "--yes")
	if calls := len(clitest.Recorded[*identityv1.DeleteProviderRequest](f)); calls < 2 {
		t.Errorf("it made %d calls", calls)
	}
	clitest.Lists(t, 0, "login list")
	scimKeysAre(t, f, false)
	clitest.Prints(t, "provider corp did not exist\n", "login", "delete", "corp", "--yes")
}

// scimKeysAre checks which of the keys that commands have created are valid, the oldest first, and returns their ids.
func scimKeysAre(t *testing.T, f *clitest.Proxy, valid ...bool) (ids []string) {
	t.Helper()
	var list struct {
		Keys []struct {
			ID          string
			Invalidated bool
		} `json:"api_keys"`
	}
	clitest.Decode(t, "admin key list", &list)
	var got []bool
	for _, created := range clitest.Recorded[*organisationv1.CreateAPIKeyResponse](f) {
		ids = append(ids, created.GetApiKey().GetId())
		for _, key := range list.Keys {
			if key.ID == created.GetApiKey().GetId() {
				got = append(got, !key.Invalidated)
			}
		}
	}
	if !slices.Equal(got, valid) {
		t.Fatalf("the keys are valid: %v, want %v", got, valid)
	}
	return ids
}

func TestKeyForSCIM(t *testing.T) {
	t.Parallel()
	f := clitest.StartProxy(t)
	clitest.Says(t, cli.ExitError, strings.Fields("login scim corp"), "provider corp does not exist")
	clitest.Stage(t, addCorp)
	if got := clitest.Remit(t, "login", "scim", "corp", "--users-by", "external-id"); !clitest.Matches(got.Stdout, "<secret>\n") || !strings.Contains(got.Stderr, "https://HOST/scim/v2") {
		t.Errorf("%+v", got)
	}
	clitest.Stage(t, "login scim corp", "login configure corp --name-claim email")
	provider := func() *identityv1.Provider {
		clitest.Stage(t, "login list")
		return clitest.Last[*identityv1.ListProvidersResponse](t, f).GetProviders()[0]
	}
	if p := provider(); p.GetScimKeyId() != scimKeysAre(t, f, false, true)[1] || !p.GetUsersByExternalId() || p.GetGroupsByExternalId() {
		t.Error(p)
	}

	f.Rejects = clitest.Rejecting[*identityv1.ConfigureProviderRequest](reason.Error(codes.InvalidArgument, "INVALID_PROVIDER", "no", nil))
	if got := clitest.Remit(t, "login", "scim", "corp"); got.Stdout != "" {
		t.Errorf("%+v", got)
	}
	scimKeysAre(t, f, false, true, false)
	f.Rejects = nil
	if clitest.Stage(t, "login scim corp --off"); provider().GetScimKeyId() != "" {
		t.Error(provider())
	}
	scimKeysAre(t, f, false, false, false)

	// A key that is left over is named.
	var stderr bytes.Buffer
	clitest.Run(t.Context(), t, []string{"login", "scim", "corp"}, strings.NewReader(""), clitest.BrokenPipe(func() {}), &stderr)
	invalidate := "run remit admin key invalidate " + scimKeysAre(t, f, false, false, false, true)[3]
	if !strings.Contains(stderr.String(), invalidate+", and try again") {
		t.Error(&stderr)
	}
	f.Rejects = clitest.Rejecting[*organisationv1.InvalidateAPIKeyRequest](clitest.Missing("apiKeys.invalidate", "/organisation/org"))
	clitest.Says(t, cli.ExitOK, strings.Fields("login scim corp"), "remit_", invalidate+"\n")
}

func TestListPushed(t *testing.T) {
	t.Parallel()
	corp := clitest.StartWithRestrictions(t)
	clitest.Expect(t, clitest.Outcome{cli.ExitOK, "", "corp has not provisioned any groups.\n"}, "login", "groups", "corp")
	for i := range 120 {
		corp.Push(identityv1.EntryKind_USER, &identityv1.Entry{Name: fmt.Sprintf("u%03d", i), Deactivated: i == 1})
	}
	// They come in the order of their ids.
	row := "corp/u<number>  u<number>  -            <any>\n"
	clitest.Expect(t, clitest.Outcome{cli.ExitOK, "PRINCIPAL  NAME  EXTERNAL ID  STATE\n" + row + row, "More results are available. To continue, add: --cursor 2\n"}, "login", "users", "corp", "--limit", "2")
	clitest.Says(t, cli.ExitOK, strings.Fields("login users corp --limit 1000"), "\ncorp/u000  u000  -            active\n", "\ncorp/u001  u001  -            deactivated\n")
	if got := clitest.Remit(t, "login", "users", "corp", "--cursor", "2", "--limit", "1000"); strings.Count(got.Stdout, "corp/") != 118 || got.Stderr != "" {
		t.Errorf("%+v", got)
	}
	clitest.Says(t, cli.ExitError, strings.Fields("login users corp --cursor x"), "invalid --cursor x")
}

func TestTryToken(t *testing.T) {
	t.Parallel()
	_, p := startProvider(t)
	clitest.Setenv(t, "REMIT_KEY", clitest.RootKey)
	try := func(input string, code int, want string) {
		t.Helper()
		var out bytes.Buffer
		if got := clitest.Run(t.Context(), t, []string{"login", "try"}, strings.NewReader(input), &out, &out); got != code || !strings.Contains(out.String(), want) {
			t.Errorf("exit code %d: %s", got, &out)
		}
	}
	token := p.Token(map[string]any{"sub": "anna", "_claim_names": map[string]string{"groups": "src1"}})
	try("Bearer "+token+"\n", cli.ExitOK, "Principal:      corp/anna\nGroups:         unknown: the token omits them\n")
	try(p.Token(map[string]any{"exp": time.Now().Add(-time.Hour).Unix()}), cli.ExitDenied, "rejected: ")
	try("\n", cli.ExitError, "no token on standard input")
	try(strings.Repeat("a", 1<<20), cli.ExitError, "too large")
}

func TestAdviceOnSignIn(t *testing.T) {
	t.Parallel()
	f := clitest.StartProxy(t)
	for name, want := range map[string]string{
		"TOKEN_INVALID": "remit login try", "PROVIDER_UNREACHABLE": "API keys still work", "PERSON_STOPPED": "remit login users", "GROUPS_UNKNOWN": "remit login scim",
		"GROUP_OF_PROVIDER": "at the identity provider", "PROVIDER_NOT_FOUND": "remit login list", "PROVIDER_AMBIGUOUS": "--organisation ID",
		"INVALID_PROVIDER": "remit login configure --help", "NAME_IN_USE": "remit principals --search corp/", "ISSUER_TAKEN": "--client-id", "SCIM_KEY_REQUIRED": "remit login scim",
	} {
		f.Rejects = clitest.Rejecting[*identityv1.ConfigureProviderRequest](reason.Error(codes.FailedPrecondition, name, "no", nil))
		clitest.Says(t, cli.ExitError, strings.Fields(addCorp), want)
	}
}
