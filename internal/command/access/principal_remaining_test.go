package access_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/testing/clitest"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	identityv1 "github.com/remit-io/remit/proto/identity/v1"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/scripts/framework/testsize"
	"github.com/remit-io/remit/server/signin/signintest"
)

func TestRemainingAccess(t *testing.T) {
	t.Parallel()
	corp := clitest.StartWithRestrictions(t)
	dora := corp.Push(identityv1.EntryKind_USER, &identityv1.Entry{Name: "dora"})
	corp.Push(identityv1.EntryKind_GROUP, &identityv1.Entry{Name: "idle"}, dora)
	clitest.Stage(t, "grant corp/dora --role viewer --on /a", "admin grant corp/dora --role owner --on /", "key create dora-laptop")
	_, projectKey := clitest.CreateKey(t, "key create app --admin-role owner")
	const key = "  1 valid API key in project production may belong to corp/dora: dora-laptop\n"
	clitest.Replay(t, clitest.Transcript{"principal remaining corp/dora", 0, "some access remains for corp/dora\n" +
		"  corp/dora has 1 grant in project production\n" + key + "  corp/dora has the admin role owner\n" +
		"hint: remit principal remove corp/dora --project production\nhint: invalidate API keys separately\nhint: remit principal remove corp/dora --project remit\n"})
	clitest.Mentions(t, cli.ExitOK, "some access remains for corp/dora\n", "principal remove corp/dora --yes")

	// A project key hears the same whether or not there is anything that it cannot see.
	ask := []string{"principal", "remaining", "corp/dora", "--key", projectKey}
	before := clitest.Says(t, cli.ExitOK, ask, "some access may remain", "has access in other projects", "has admin permissions")
	clitest.Mentions(t, cli.ExitOK, "no access remains for corp/dora\n", "principal remove corp/dora --project remit --yes")
	if after := clitest.Says(t, cli.ExitOK, ask); after != before {
		t.Errorf("a project key reads\n%s\nand then\n%s", before, after)
	}

	clitest.Mentions(t, cli.ExitOK, "some access may remain for corp/DORA\n  the identity provider corp knows corp/DORA as corp/dora\n", "principal remaining corp/DORA")
	clitest.Stage(t, "admin grant group:corp/idle --role viewer --on /")
	clitest.Mentions(t, cli.ExitOK, "stays in group:corp/idle, which is managed by the identity provider corp, and keeps the admin role viewer\n", "principal remaining corp/dora")
	clitest.Stage(t, "stop corp/dora --project remit --yes")
	clitest.Mentions(t, cli.ExitOK, "a stop or a deactivation blocks it", "principal remaining corp/dora")
	clitest.Mentions(t, cli.ExitError, "cannot be combined with the project remit", "principal remaining corp/dora --project remit --on /a")
}

// What happens in other tenants and projects changes nothing in the report of a tenant's key.
func TestRemainingAccessOfTenantKey(t *testing.T) {
	t.Parallel()
	p := clitest.StartTenants(t)
	clitest.Stage(t, "login configure partner --cli-client-id app --issuer https://id.invalid") // which is never called
	key := clitest.TenantKey(t, "/ws/1")
	read := func() (all string) {
		for _, principal := range []string{"carl", "partner/carl"} {
			all += clitest.Says(t, cli.ExitOK, []string{"principal", "remaining", principal, "--on", "/ws/1", key})
		}
		return all
	}
	before := read()
	p.Apply(clitest.AddMember("group:eng@/ws/2", "carl"), clitest.GrantRole("carl", "viewer", "/ws/2"), clitest.GrantRole("group:partner/all", "viewer", "/ws/2"))
	clitest.Stage(t, "principal name carl Carl", "key create carl", "admin grant partner/carl --role editor --on /project/production/resource/ws/2")
	if after := read(); after != before || !strings.HasPrefix(after, "no access remains for carl on /ws/1\n") {
		t.Errorf("the tenant reads\n%s\nand then\n%s", before, after)
	}
	clitest.Mentions(t, cli.ExitError, "missing required permission", "principal remaining carl --on /ws/2 "+key)
	clitest.Mentions(t, cli.ExitError, "add --on /ws/1", "principal remaining carl "+key)
}

// A company has two projects, a mapping, the provider corp with SCIM, and the provider partner, whose groups are only in tokens.
type company struct {
	*clitest.Node
	random  *rand.Rand
	issuers map[string]*signintest.Issuer
	scim    context.Context
}

// A leaver is a user, with what only its token says.
type leaver struct {
	principal, token string
	groups           []string
}

var (
	companyProjects  = []string{"production", "other"}
	companyResources = []string{"/", "/ws", "/ws/1", "/ws/1/doc", "/ws/1/linked", "/ws/1/public", "/ws/2", "/ws/2/doc", "/shared", "/staff"}
)

func startCompany(t *testing.T, seed uint64) *company {
	c := &company{Node: clitest.StartTenants(t).Node, random: rand.New(rand.NewPCG(seed, 0)), issuers: map[string]*signintest.Issuer{}}
	for _, name := range []string{"corp", "partner"} {
		c.issuers[name] = signintest.New(t)
		clitest.Stage(t, fmt.Sprintf("login configure %s --groups-claim groups --cli-client-id %s --issuer %s", name, signintest.Audience, c.issuers[name].URL))
	}
	c.scim = withBearer(t, strings.TrimSpace(clitest.Says(t, cli.ExitOK, []string{"login", "scim", "corp"})))
	clitest.Stage(t, "project create other", "permission create read --project other", "permission create write --project other",
		"group create staff", "grant group:staff --role viewer --on /staff", "grant --everyone --role viewer --on /ws/1/public",
		"resource link /ws/1/linked --to /shared")
	c.RegisterMapping()
	return c
}

func withBearer(t *testing.T, secret string) context.Context {
	return metadata.AppendToOutgoingContext(t.Context(), "authorization", "Bearer "+secret)
}

func (c *company) pick(all ...string) string { return all[c.random.IntN(len(all))] }

// sometimes runs a command in a third of all cases.
func (c *company) sometimes(format string, values ...any) {
	if c.random.IntN(3) == 0 {
		clitest.Stage(c.T, fmt.Sprintf(format, values...))
	}
}

func (c *company) push(kind identityv1.EntryKind, name string, members ...string) (id string) {
	pushed, err := identityv1.NewIdentityServiceClient(c.Conn).PushEntry(c.scim, &identityv1.PushEntryRequest{
		Kind: kind, Entry: &identityv1.Entry{Name: name}, AddMembers: members,
	})
	if err != nil {
		c.T.Fatal(err)
	}
	return pushed.Id
}

// hire gives a new user random access. Each grant and group allows something that everyone lacks.
func (c *company) hire(name string) leaver {
	provider := c.pick("", "corp", "corp", "partner")
	if provider == "" {
		user := leaver{principal: "user:" + name}
		switch c.random.IntN(4) {
		case 0:
			c.Deliver(clitest.GrantRole(user.principal, "viewer", c.pick("/ws/1/doc", "/ws/2")))
		case 1:
			c.Deliver(clitest.AddMember(c.pick("group:eng@/ws/1", "group:eng@/ws/2"), user.principal))
		}
		c.sometimes("grant %s --role viewer --on /shared", user.principal)
		c.sometimes("grant %s --permission read --on /ws --project other", user.principal)
		return user
	}

	user := leaver{principal: provider + "/" + name, token: c.issuers[provider].Token(map[string]any{"sub": name, "groups": []string{name}})}
	group := "group:" + user.principal
	if provider == "corp" {
		c.push(identityv1.EntryKind_GROUP, name, c.push(identityv1.EntryKind_USER, name))
	} else {
		user.groups = []string{group}
	}
	holder := c.pick(user.principal, user.principal, group)
	c.sometimes("grant %s --role viewer --on %s", holder, c.pick("/ws", "/ws/1/doc", "/ws/*/doc", "/ws/2", "/shared"))
	c.sometimes("group add %s %s", c.pick("staff", "eng@/ws/1", "eng@/ws/2"), user.principal)
	c.sometimes("grant %s --permission read --on /ws --project other", holder)
	c.sometimes("admin grant %s %s --on /", holder, c.pick("--role=owner", "--role=viewer", "--permission=role.list"))
	return user
}

// allowed returns where checks of a user pass.
func (c *company) allowed(user leaver, project, permission string) []string {
	filtered, err := accessv1.NewAccessServiceClient(c.Conn).Filter(c.Ctx, &accessv1.FilterRequest{
		ProjectName: project, PrincipalId: user.principal, Groups: user.groups, Permission: permission, ResourceUris: companyResources,
	})
	if err != nil {
		c.T.Fatal(err)
	}
	return filtered.GetResourceUris()
}

// tryAccess is the oracle. It returns something that the user can do and a stranger cannot, by trying checks and an admin call.
func (c *company) tryAccess(user leaver, on string) string {
	for _, project := range companyProjects {
		for _, permission := range []string{"read", "write"} {
			ofEveryone := c.allowed(leaver{principal: "stranger"}, project, permission)
			for _, uri := range c.allowed(user, project, permission) {
				isAsked := on == "" || project == "production" && strings.HasPrefix(uri, on)
				if isAsked && !slices.Contains(ofEveryone, uri) {
					return fmt.Sprintf("%s on %s in %s", permission, uri, project)
				}
			}
		}
	}
	if user.token == "" {
		return ""
	}
	// Every admin grant of this test allows that call.
	_, err := permissionsv1.NewPermissionsServiceClient(c.Conn).ListRoles(withBearer(c.T, user.token), &permissionsv1.ListRolesRequest{ProjectName: "production"})
	if err == nil {
		return "an admin call"
	}
	if code := status.Code(err); code != codes.PermissionDenied && !strings.Contains(err.Error(), "stopped") {
		c.T.Fatal(err)
	}
	return ""
}

func TestVerdictAgreesWithChecksAndAdminCalls(t *testing.T) {
	t.Parallel()
	seen := map[organisationv1.AccessVerdict]bool{}
	for seed := range testsize.Of[uint64](1, 20) {
		c := startCompany(t, seed)
		for i := range 25 {
			user := c.hire(fmt.Sprint("u", i))
			for _, step := range []string{
				"principal remove %s --yes --on /ws/1", "principal remove %s --yes", "principal remove %s --yes --project other",
				"principal remove %s --yes --project remit", "stop %s --yes",
			} {
				if c.random.IntN(4) > 0 {
					got := clitest.Remit(t, strings.Fields(fmt.Sprintf(step, user.principal))...)
					if got.Code != cli.ExitOK && !strings.Contains(got.Stderr, "mapping") {
						t.Fatalf("seed %d: %s: %+v", seed, step, got)
					}
				}
				for _, on := range []string{"", "/ws/1"} {
					report, err := organisationv1.NewOrganisationServiceClient(c.Conn).GetRemainingAccess(c.Ctx, &organisationv1.GetRemainingAccessRequest{
						ProjectName: "production", PrincipalId: user.principal, ResourceUri: on,
					})
					if err != nil {
						t.Fatal(err)
					}
					seen[report.Verdict] = true
					access := c.tryAccess(user, on)
					saysSome := report.Verdict == organisationv1.AccessVerdict_ACCESS_VERDICT_REMAINS
					if report.Verdict != organisationv1.AccessVerdict_ACCESS_VERDICT_UNKNOWN && saysSome != (access != "") {
						t.Fatalf("seed %d: %s can do %q, but the node says %v", seed, user.principal, access, report)
					}
					if report.Verdict == organisationv1.AccessVerdict_ACCESS_VERDICT_UNKNOWN && user.groups == nil {
						t.Fatalf("seed %d: the node knows all groups of %s, but says %v", seed, user.principal, report)
					}
				}
			}
		}
	}
	if len(seen) != 4 {
		t.Errorf("only these verdicts came up: %v", seen)
	}
}

func TestRemainingAccessOfKeys(t *testing.T) {
	t.Parallel()
	node := clitest.StartTenants(t).Node
	remaining := func(args string, want ...string) string {
		t.Helper()
		return clitest.Says(t, cli.ExitOK, strings.Fields("principal remaining "+args), want...)
	}
	const remains, mayRemain = "some access remains", "some access may remain"
	checker, _ := clitest.CreateKey(t, "key create checker")
	owner, ownerSecret := clitest.CreateKey(t, "key create boss --admin-role owner")
	operator, _ := clitest.CreateKey(t, "admin key create ops --cluster")
	backup, _ := clitest.CreateKey(t, "admin key create nightly --backup")
	clitest.Stage(t, "login configure corp --cli-client-id app --issuer "+signintest.New(t).URL, "login scim corp", "project create other")
	elsewhere, _ := clitest.CreateKey(t, "key create elsewhere --project other")

	remaining("key:root", remains, "API key root of project remit is valid")
	remaining("key:boss", remains, "API key boss of project production is valid (capabilities: owner)")
	remaining("key:"+strings.ToUpper(checker), remains, "checks only")
	remaining("key:checker --on /ws/1", remains)
	remaining("key:"+operator, remains, "cluster operations")
	remaining("key:"+backup+" --on /ws/1", remains, "snapshots only")
	remaining("key:"+elsewhere, remains)
	remaining("key:"+elsewhere+" --on /ws/1", "no access remains")
	clitest.Mentions(t, cli.ExitError, "no valid key named nobody", "principal remaining key:nobody")

	client := organisationv1.NewOrganisationServiceClient(node.Conn)
	keys, err := client.ListAPIKeys(node.Ctx, &organisationv1.ListAPIKeysRequest{ProjectName: "remit", Search: new("corp")})
	if err != nil || len(keys.ApiKeys) != 1 {
		t.Fatal(keys, err)
	}
	remaining("key:"+keys.ApiKeys[0].Id, remains, "SCIM provisioning only")

	const missing = "00000000-0000-4000-8000-00000000000a"
	for _, principal := range []string{"key:root", "key:" + strings.ToUpper(owner), "key:" + missing, "key:"} {
		report, err := client.GetRemainingAccess(node.Ctx, &organisationv1.GetRemainingAccessRequest{ProjectName: "production", PrincipalId: principal})
		if report.GetVerdict() != organisationv1.AccessVerdict_ACCESS_VERDICT_UNKNOWN {
			t.Errorf("%s: %v, %v", principal, report, err)
		}
	}

	// A key that the caller cannot list looks like one that does not exist.
	for _, c := range []struct{ hidden, caller string }{
		{operator, "--key=" + ownerSecret},
		{elsewhere, "--key=" + ownerSecret},
		{checker, "--on /ws/1 " + clitest.TenantKey(t, "/ws/1")},
	} {
		got := remaining("key:"+c.hidden+" "+c.caller, mayRemain)
		if want := remaining("key:" + missing + " " + c.caller); strings.ReplaceAll(got, c.hidden, missing) != want {
			t.Errorf("a hidden key reads\n%s\nand a missing one\n%s", got, want)
		}
	}

	clitest.Stage(t, "stop key:boss --yes")
	remaining("key:boss", "a stop or a deactivation blocks it", "is stopped")
	clitest.Stage(t, "key invalidate "+checker)
	remaining("key:"+checker, "no access remains", "no longer valid")
}

// An admin of a linked parent can grant access there, which the subtree inherits.
func TestRemainingAdminAccessThroughLink(t *testing.T) {
	t.Parallel()
	corp := clitest.StartWithRestrictions(t)
	corp.Push(identityv1.EntryKind_GROUP, &identityv1.Entry{Name: "admins"}, corp.Push(identityv1.EntryKind_USER, &identityv1.Entry{Name: "gil"}))
	const editorOn = " --role editor --on /project/production/resource"
	clitest.Stage(t, "key create two --scope /ws/2", "admin grant corp/dora"+editorOn+"/ws/2", "admin grant group:corp/admins"+editorOn+"/ws/2",
		"admin grant corp/far"+editorOn+"/ws/3", "admin grant corp/beside"+editorOn+"/ws/2/other", "admin grant corp/below"+editorOn+"/ws/2/f/below")
	want := func(text string, principals ...string) {
		t.Helper()
		for _, principal := range principals {
			clitest.Mentions(t, cli.ExitOK, text, "principal remaining --on /ws/1 "+principal)
		}
	}
	want("no access remains", "key:two", "corp/dora", "corp/gil")
	clitest.Stage(t, "resource link /ws/1/d --to /ws/2/f", "resource link /ws/2/f --to /ws/3/g")
	want("some access remains", "key:two", "corp/dora", "corp/gil", "corp/far")
	want("which may reach /ws/1 through a link", "corp/dora")
	want("no access remains", "corp/beside", "corp/below")
}

// A scan ends early only once it has found access.
func TestRemainingAccessAmongManyGrants(t *testing.T) {
	t.Parallel()
	p := clitest.StartTenants(t)
	clitest.Stage(t, "group create staff", "group add staff gil", "group add eng@/ws/1 sam", "resource link /ws/1/linked --to /shared",
		"grant lin --role viewer --on /shared")
	for _, holder := range []string{"group:staff", "group:eng@/ws/1", "owen", fsm.Everyone} {
		var changes []*changesv1.Change
		for i := range 10_100 {
			change := clitest.GrantRole(holder, "viewer", fmt.Sprint("/ws/1/doc/", i))
			if holder == fsm.Everyone {
				change.GetGrant().UserId = ""
				change.GetGrant().Everyone = true
			}
			changes = append(changes, change)
		}
		for batch := range slices.Chunk(changes, 1000) {
			p.Apply(batch...)
		}
	}
	for principal, want := range map[string][]string{
		"gil":    {"some access remains", "gil has more access than is listed"},
		"sam":    {"some access remains", "sam has 1 membership", "sam may have more access than is listed"},
		"owen":   {"some access remains", "owen has at least 10000 grants"},
		"lin":    {"some access remains", "via /ws/1/linked -> /shared"}, // which comes after all grants to everyone
		"nobody": {"no access remains for nobody on /ws/1, except what is granted to everyone"},
	} {
		clitest.Says(t, cli.ExitOK, []string{"principal", "remaining", principal, "--on", "/ws/1"}, want...)
	}
}
