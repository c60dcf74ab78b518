package organisation_test

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/testing/clitest"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
)

func TestOrganisationCreate(t *testing.T) {
	t.Parallel()
	clitest.StartEmptyNode(t)
	clitest.Expect(t, clitest.Outcome{cli.ExitOK, "<secret>\n", clitest.Trim(`
created organisation acme (<id>) and its organisation key owner (<id>)
Its secret is shown only once:
To use it: export REMIT_KEY=<this secret> REMIT_PROJECT=default
`)}, "organisation", "create", "acme")
	clitest.Prints(t, `
{
  "organisation": {
    "id": "<id>",
    "name": "acme",
    "created_at": "<instant>",
    "updated_at": "<instant>"
  },
  "api_key": {
    "id": "<id>",
    "name": "owner",
    "key": "<secret>",
    "created_at": "<instant>",
    "invalidated": false,
    "project_name": "remit",
    "operator": false,
    "actor_id": ""
  },
  "token": "<token>"
}
`, "organization", "create", "acme", "-o", "json")
}

func TestOrganisationShowAndRename(t *testing.T) {
	t.Parallel()
	f := clitest.StartProxy(t)
	const shown = `
Name:     default
Created:  YYYY-MM-DDThh:mm:ssZ
Updated:  YYYY-MM-DDThh:mm:ssZ
ID:       <id>
`
	clitest.Prints(t, shown, "organisation", "get")
	clitest.Prints(t, shown, "organisation", "get", "--consistent")
	if got := clitest.Last[*organisationv1.GetOrganisationRequest](t, f); got.GetId() != "" || got.GetConsistency() != organisationv1.Consistency_FULLY_CONSISTENT {
		t.Errorf("sent %v", got)
	}
	clitest.Fails(t, "remit: unexpected argument \"org\"\nhint: run remit organisation get --help for usage\n", "organisation", "get", "org")
	clitest.Prints(t, `
Name:     Acme Ltd
Created:  YYYY-MM-DDThh:mm:ssZ
Updated:  YYYY-MM-DDThh:mm:ssZ
ID:       <id>
`, "organisation", "rename", "Acme Ltd")
	if got := clitest.Last[*organisationv1.UpdateOrganisationRequest](t, f); got.GetId() != "" {
		t.Errorf("sent %v", got)
	}
}

func TestOrganisationList(t *testing.T) {
	t.Parallel()
	f := clitest.StartProxy(t)
	clitest.Stage(t, "organisation create acme", "organisation create umbrella")
	clitest.Lists(t, 3, "organisation list") // in the order of their ids
	clitest.Prints(t, `
NAME  CREATED               ID
acme  YYYY-MM-DDThh:mm:ssZ  <id>
`, "organisation", "list", "--search", "ACM")
	clitest.Expect(t, clitest.Outcome{cli.ExitOK, "", "No organisation name contains \"x\".\n"}, "organisation", "list", "--search", "x")
	createOrganisations(f, 200)
	f.Requests = nil
	if got := clitest.Remit(t, "organisation", "list", "--limit", "500"); got.Code != cli.ExitOK || got.Stderr != "" ||
		strings.Count(got.Stdout, "\n") != 1+203 || len(f.Requests) != 3 {
		t.Errorf("%d calls: %+v", len(f.Requests), got)
	}
}

func TestOrganisationDelete(t *testing.T) {
	t.Parallel()
	f := clitest.StartProxy(t)
	id := clitest.Field(t, "organisation create acme", "organisation.id")
	clitest.Fails(t, `
remit: not confirmed, so nothing changed: this deletes organisation acme (<id>, created YYYY-MM-DDThh:mm:ssZ) with all its projects, keys, roles and grants
hint: --yes deletes without asking
`, "organisation", "delete", id)
	clitest.Lists(t, 1, "organisation list --search acme")
	clitest.Prints(t, "deleted organisation acme (<id>, created YYYY-MM-DDThh:mm:ssZ)\n", "organisation", "delete", id, "--yes")
	clitest.Lists(t, 0, "organisation list --search acme")
	clitest.Fails(t, `
remit: no organisation has the ID "`+id+`": nothing changed
hint: remit organisation list shows the existing ones
`, "organisation", "delete", id, "--yes")
	id = clitest.Field(t, "organisation create acme", "organisation.id")
	clitest.Prints(t, `
{
  "token": "<token>"
}
`, "organisation", "delete", id, "--yes", "-o", "json")

	// It is looked for on every page.
	ids := createOrganisations(f, 210)
	clitest.Stage(t, "organisation delete --yes "+ids[205])
	if f.Requests = nil; clitest.Remit(t, "organisation", "delete", ids[205], "--yes").Code != cli.ExitError || len(f.Requests) != 3 {
		t.Errorf("looked with %d requests", len(f.Requests))
	}
	if f.Requests = nil; clitest.Remit(t, "organisation", "delete", ids[0], "--yes").Code != cli.ExitOK || len(f.Requests) != 2 {
		t.Errorf("deleted with %d requests", len(f.Requests))
	}
}

func TestProjectCreateAndList(t *testing.T) {
	t.Parallel()
	f := clitest.StartProxy(t)
	clitest.Prints(t, `
Name:          staging
Created:       YYYY-MM-DDThh:mm:ssZ
Organisation:  <id>
`, "project", "create", "staging")
	clitest.Fails(t, "remit: project \"staging\" already exists\n", "project", "create", "staging")
	clitest.Prints(t, `
{
  "project": {
    "organisation_id": "<id>",
    "name": "test",
    "created_at": "<instant>"
  },
  "token": "<token>"
}
`, "project", "create", "test", "-o", "json")
	clitest.Prints(t, `
NAME        CREATED
production  YYYY-MM-DDThh:mm:ssZ
remit       YYYY-MM-DDThh:mm:ssZ
staging     YYYY-MM-DDThh:mm:ssZ
test        YYYY-MM-DDThh:mm:ssZ
`, "project", "list")
	token := clitest.Field(t, "project list", "token")
	clitest.Expect(t, clitest.Outcome{cli.ExitOK, clitest.Trim(`
NAME        CREATED
production  YYYY-MM-DDThh:mm:ssZ
`), "More results are available. To continue, add: --cursor <cursor>\n"}, "project", "list", "--limit", "1", "--at-least", token)
	if got := clitest.Last[*organisationv1.GetProjectsForOrganisationRequest](t, f); got.GetOrganisationId() != "" ||
		got.GetConsistency() != organisationv1.Consistency_AT_LEAST_AS_FRESH || got.GetToken() != token {
		t.Errorf("sent %v", got)
	}
}

func TestProjectDelete(t *testing.T) {
	t.Parallel()
	clitest.StartEmptyNode(t)
	clitest.Stage(t, "project create staging")
	const refused = `
remit: not confirmed, so nothing changed: this deletes project staging with all its permissions, roles, grants and keys
hint: --yes deletes without asking
`
	clitest.Fails(t, refused, "project", "delete", "staging")
	clitest.Fails(t, refused, "project", "delete", "staging", "-o", "json")
	clitest.Lists(t, 1, "project list --search staging")
	clitest.Prints(t, "deleted project staging\n", "project", "delete", "staging", "--yes")
	const absent = "remit: project \"staging\" does not exist\nhint: remit project list shows the existing ones\n"
	for _, flags := range []string{"", "--yes", "-o json", "-o json --yes"} {
		clitest.Fails(t, absent, append([]string{"project", "delete", "staging"}, strings.Fields(flags)...)...)
	}
	clitest.Stage(t, "project create staging")
	clitest.Prints(t, `
{
  "token": "<token>"
}
`, "project", "delete", "staging", "-o", "json", "--yes")
}

func TestProjectGet(t *testing.T) {
	t.Parallel()
	f := clitest.StartProxy(t)
	clitest.Prints(t, `
Name:          production
Created:       YYYY-MM-DDThh:mm:ssZ
Organisation:  <id>
`, "project", "get", "production", "--consistent")
	if got := clitest.Last[*organisationv1.GetProjectRequest](t, f); got.GetConsistency() != organisationv1.Consistency_FULLY_CONSISTENT {
		t.Errorf("sent %v", got)
	}
	clitest.Prints(t, `
{
  "project": {
    "organisation_id": "<id>",
    "name": "production",
    "created_at": "<instant>"
  },
  "token": "<token>"
}
`, "project", "get", "production", "-o", "json")
	clitest.Fails(t, "remit: NAME is required\nhint: run remit project get --help for usage\n", "project", "get")
}

func TestKeyCreate(t *testing.T) {
	t.Parallel()
	f := clitest.StartProxy(t)
	clitest.Expect(t, clitest.Outcome{cli.ExitOK, "<secret>\n", clitest.Trim(`
created project key ci (<id>) for project production, with the admin role viewer
Its secret is shown only once:
`)}, "key", "create", "ci", "--admin-role", "viewer")
	if got := clitest.Last[*organisationv1.CreateAPIKeyRequest](t, f); got.GetRole() != "viewer" || got.GetOrganisationId() != "" || got.GetOperator() {
		t.Errorf("sent %v", got)
	}
	clitest.Expect(t, clitest.Outcome{cli.ExitOK, "<secret>\n", clitest.Trim(`
created cluster key ops (<id>)
Its secret is shown only once:
`)}, "key", "create", "ops", "--cluster", "--project", "remit")
	clitest.Prints(t, `
{
  "api_key": {
    "id": "<id>",
    "name": "ci",
    "key": "<secret>",
    "created_at": "<instant>",
    "invalidated": false,
    "project_name": "production",
    "operator": false,
    "actor_id": ""
  },
  "token": "<token>"
}
`, "key", "create", "ci", "-o", "json")
	clitest.Fails(t, clitest.NoProject, "key", "create", "ci", "--project", "nowhere")
	clitest.Fails(t, `
remit: role "admin" does not exist in project "remit", whose roles are owner, editor, viewer and auditor
hint: --admin-role must be owner, editor, viewer or auditor
`, "key", "create", "ci", "--admin-role", "admin")
	clitest.Fails(t, "remit: --admin-role is empty: expected owner, editor, viewer or auditor\nhint: run remit key create --help for usage\n", "key", "create", "ci", "--admin-role", "")
	clitest.Fails(t, "remit: --project must not be empty\nhint: run remit key create --help for usage\n", "key", "create", "ci", "--project", "")
}

func TestKeyOfActor(t *testing.T) {
	t.Parallel()
	f := clitest.StartProxy(t)
	clitest.Expect(t, clitest.Outcome{cli.ExitOK, "<secret>\n", clitest.Trim(`
created project key invoices (<id>) for project production, bound to the actor agent:1
Its secret is shown only once:
`)}, "key", "create", "invoices", "--actor", "agent:1")
	if got := clitest.Last[*organisationv1.CreateActorKeyRequest](t, f); got.ActorId != "agent:1" || got.Name != "invoices" || got.ProjectName != "production" {
		t.Errorf("sent %v", got)
	}
	clitest.Prints(t, `
NAME      KIND                STATE  CREATED               ID                                    CAN DO
invoices  project of agent:1  valid  YYYY-MM-DDThh:mm:ssZ  <id>  checks only
`, "key", "list")
	_, secret := clitest.CreateKey(t, "key create other --actor agent:1")
	if got := clitest.Remit(t, "whoami", "--key", secret); !strings.Contains(got.Stdout, "\nActor:         agent:1\n") {
		t.Errorf("printed %+v", got)
	}
	clitest.Fails(t, `
remit: --actor cannot be combined with --admin-role: a key that is bound to an actor has no admin role
hint: run remit key create --help for usage
`, "key", "create", "invoices", "--actor", "agent:1", "--admin-role", "viewer")
	clitest.Fails(t, `
remit: --actor applies only to project keys, because an actor's grants belong to one project: use remit key create
hint: run remit admin key create --help for usage
`, "admin", "key", "create", "invoices", "--actor", "agent:1")
}

// A secret that nobody saw is of no use to anybody.
func TestKeyCreateCannotShow(t *testing.T) {
	t.Parallel()
	clitest.StartEmptyNode(t)
	var stderr strings.Builder
	for _, test := range []struct{ kind, about, undo string }{
		{"key", "created project key ci (<id>) for project production", "remit key invalidate <id> --project production"},
		{"organisation", "created organisation ci (<id>) and its organisation key owner (<id>)", "remit organisation delete <id>"},
	} {
		stderr.Reset()
		code := clitest.Run(t.Context(), t, []string{test.kind, "create", "ci"}, strings.NewReader(""), clitest.BrokenPipe(func() {}), &stderr)
		want := test.about + `
Its secret is shown only once:
remit: the secret could not be printed and is lost: broken pipe
hint: the key is unusable without it: run ` + test.undo + `, and try again
`
		if code != cli.ExitError || !clitest.Matches(stderr.String(), want) {
			t.Errorf("%s: exit code %d: %s", test.kind, code, stderr.String())
		}
	}
}

func TestKeyListAndInvalidate(t *testing.T) {
	t.Parallel()
	clitest.StartEmptyNode(t)
	clitest.Expect(t, clitest.Outcome{cli.ExitOK, "", "No keys yet. Create one: remit key create my-app\n"}, "key", "list")
	ci, _ := clitest.CreateKey(t, "key create ci")
	web, _ := clitest.CreateKey(t, "key create web")
	ops, _ := clitest.CreateKey(t, "key create ops --cluster --project remit")
	clitest.Prints(t, "invalidated key "+web+"\n", "key", "invalidate", web)
	clitest.Prints(t, "invalidated key "+web+"\n", "key", "invalidate", web)
	clitest.Fails(t, `
remit: key `+ops+` does not exist in project "production"
hint: remit key list shows the existing ones
`, "key", "invalidate", ops)
	for _, tried := range []string{"delete", "remove", "revoke"} {
		clitest.Fails(t, `
remit: remit key has no command "`+tried+`": did you mean "invalidate"?
hint: run remit key --help for usage
`, "key", tried, ci)
	}
	clitest.Fails(t, `
remit: remit key has no command "show": did you mean "list"?
hint: run remit key --help for usage
`, "key", "show")
	clitest.Prints(t, `
NAME  KIND     STATE        CREATED               ID                                    CAN DO
ci    project  valid        YYYY-MM-DDThh:mm:ssZ  <id>  checks only
web   project  invalidated  YYYY-MM-DDThh:mm:ssZ  <id>  nothing
`, "key", "list")
	clitest.Prints(t, `
NAME  KIND     STATE  CREATED               ID                                    CAN DO
ops   cluster  valid  YYYY-MM-DDThh:mm:ssZ  <id>  cluster operations
`, "key", "list", "--project", "remit", "--search", "op")
	clitest.Prints(t, `
{
  "token": "<token>"
}
`, "key", "invalidate", ci, "-o", "json")
}

func TestWhoAmI(t *testing.T) {
	t.Parallel()
	f := clitest.StartProxy(t)
	id, ci := clitest.CreateKey(t, "key create ci")
	organisation := clitest.Field(t, "organisation get", "organisation.id")
	about := clitest.Trim(`
Key:           ci
Kind:          project key, for project production only
State:         valid
Can do:        checks only
Principal:     key:` + id + `
Organisation:  default (` + organisation + ")\n")
	clitest.Expect(t, clitest.Outcome{cli.ExitOK, about, "This key has no admin permissions. Use remit admin grant to add some.\n"}, "whoami", "--key", ci)
	clitest.Stage(t, "admin grant key:"+id+" --role owner --role viewer --on /", "admin grant key:"+id+" --permission role.get --on /project/production")
	clitest.Prints(t, strings.Replace(about, "checks only", "owner, viewer; role.get on /project/production", 1)+`
Admin permissions:
RESOURCE                                                               ROLES          PERMISSIONS
/organisation/`+organisation+`                     owner, viewer  -
/organisation/`+organisation+`/project/production  -              role.get
`, "whoami", "--key", ci)
	_, ops := clitest.CreateKey(t, "admin key create ops")
	clitest.Says(t, cli.ExitOK, []string{"whoami", "--key", ops}, "\nKind:          organisation key, for all projects of the organisation\n")
	clitest.Says(t, cli.ExitOK, []string{"whoami"}, "\nKind:          cluster key, for the cluster and all projects of the organisation\n")

	rows := "principal,permission,resource\n"
	for i := range 148 {
		rows += fmt.Sprintf("key:%s,role.get,/organisation/%s/role/%03d\n", id, organisation, i)
	}
	clitest.Stage(t, "import --project remit "+clitest.Saved(t, "admin.csv", rows))
	f.Requests = nil
	got := clitest.Remit(t, "whoami", "-o", "json", "--limit", "1000", "--key", ci)
	const inCapabilities = 20
	if got.Code != cli.ExitOK || strings.Count(got.Stdout, "resource_uri") != 150+inCapabilities || len(f.Requests) != 2 ||
		!strings.Contains(got.Stdout, `"next_cursor": ""`) || strings.Contains(got.Stdout, `"token": ""`) ||
		strings.LastIndex(got.Stdout, "/role/000") > strings.Index(got.Stdout, "/role/147") {
		t.Errorf("%d calls: %+v", len(f.Requests), got)
	}
	clitest.Fails(t, "remit: <any>\nhint: check that REMIT_KEY (or --key) is a valid API key for this cluster\n", "whoami", "--key", "wrong")
}

// A name is enough if it is that of one valid key.
func TestInvalidateByName(t *testing.T) {
	t.Parallel()
	clitest.StartEmptyNode(t)
	clitest.Stage(t, "key create bot", "key create robot")
	clitest.Prints(t, "invalidated key bot\n", "key", "invalidate", "bot")
	for _, name := range []string{"bot", "rob"} { // one is invalid already, and one is only a part of a name
		if got := clitest.Remit(t, "key", "invalidate", name); got.Code != cli.ExitError || !strings.Contains(got.Stderr, "remit key list shows the IDs") {
			t.Errorf("%s: %+v", name, got)
		}
	}
	clitest.Says(t, cli.ExitOK, []string{"key", "list"}, "\nbot    project  invalidated ", "\nrobot  project  valid ")
}

// createOrganisations creates o000, o001 and so on, and returns their ids in the order of the list.
func createOrganisations(f *clitest.Proxy, count int) []string {
	ids := make([]string, count)
	var calls sync.WaitGroup
	for i := range ids {
		calls.Go(func() {
			request := &organisationv1.CreateOrganisationRequest{Name: fmt.Sprintf("o%03d", i)}
			created, err := organisationv1.NewOrganisationServiceClient(f.Conn).CreateOrganisation(f.Ctx, request)
			if ids[i] = created.GetOrganisation().GetId(); err != nil {
				f.T.Error(err)
			}
		})
	}
	calls.Wait()
	slices.Sort(ids)
	return ids
}
