package access_test

import (
	"bytes"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protojson"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/testing/clitest"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
)

func TestRow(t *testing.T) {
	t.Parallel()
	clitest.StartTracker(t)
	clitest.Succeeds(t, "role", "create", "office", "--if", "ip within 10.0.0.0/8")
	clitest.Stage(t, "principal name user:7 Dana", "resource name /ws/1/team/4 Platform", "resource link /ws/1/team/5 --to /ws/1/team/4")
	const check, who = "check user:7 issue.read --on /ws/1/issue/123", "who issue.read --on /ws/1/issue/123"
	clitest.Replay(t, []clitest.Transcript{
		{check, 1, `
denied
missing on /ws/1/issue/123: issue.read
hint: this depends on the issue's team, confidential and reporter: add --row team_id=... --row confidential=... --row reporter_id=...
`},
		{check + " --group eng --parent /ws/1/team/4 --value confidential=true", 1, `
denied
missing on /ws/1/issue/123: issue.read
hint: this depends on the issue's reporter: add --row reporter_id=...
`},
		{check + " --details", 1, `
denied
  Dana does not have issue.read on /ws/1/issue/123.
  this depends on the issue's team, confidential and reporter: add --row team_id=... --row confidential=... --row reporter_id=...
  user:7 (Dana) is denied:
    user:7 has issue.read on /ws/1/team/3, /ws/2, but only through a role with conditions
    roles with this permission: member, reporter
`},
		{check + " --explain --row team_id=3 --row reporter_id=", 1, `
denied
  Role member on /ws/1/team/3 applies only if confidential = false, and the request has no value for confidential.
  this depends on the issue's confidential: add --row confidential=...
  for the full explanation, add --details
`},
		{check + " --explain --row team_id=3 --row reporter_id= --row confidential=", 1, `
denied
  Role member on /ws/1/team/3 applies only if confidential = false, and the request has no value for confidential.
  for the full explanation, add --details
`},
		{check + " --details --row team_id=4 --row reporter_id=1 --row confidential=false", 1, `
denied
  Dana does not have issue.read on /ws/1/issue/123 or its team "Platform".
  to grant it: remit grant user:7 --permission issue.read --on /ws/1/issue/123
  user:7 (Dana) is denied:
    user:7 has issue.read on /ws/1/team/3
    the issue's team /ws/1/team/4 (Platform) is not linked to anything on which user:7 (Dana) has issue.read
    roles with this permission: member, reporter
`},
		{check + " --row team_id=3 --row confidential=false", 0, "allowed\n"},
		{"check user:7 issue.read --on /ws/2/issue/1 --row reporter_id=7 --explain", 0, `
allowed
  user:7 (Dana) is allowed:
  by role reporter if 'reporter is principal' on /ws/2 for everyone, granted <instant> with key root
`},
		{who, 0, `
note: others may have access. The list depends on the issue's team, confidential and reporter: add --row team_id=... --row confidential=... --row reporter_id=...
Nobody that remit knows of has issue.read on /ws/1/issue/123. Use --below to include the resources below it.
`},
		{who + " --row team_id=3 --row confidential=false --row reporter_id= --value ip=10.0.0.1", 0, `
PRINCIPAL  NAME  RESOURCE         THROUGH
user:7     Dana  /ws/1/issue/123  role member if 'confidential = false' on /ws/1/team/3 via /ws/1/issue/123 -> /ws/1/team/3
`},
		{who + " --row team_id=3 --row confidential= --row reporter_id=", 0, `
note: others may have access. The list depends on the request's ip: add --value ip=...
Nobody that remit knows of has issue.read on /ws/1/issue/123. Use --below to include the resources below it.
`},
		{"where user:7 issue.read --type issue --sql postgres", 0, `
(("confidential" = $1::boolean AND "workspace_id" = $2::bigint AND "team_id" = $3::bigint OR "reporter_id" = $4::bigint AND "workspace_id" = $5::bigint) AND "id" IS NOT NULL)
-- $1 = false
-- $2 = 1
-- $3 = 3
-- $4 = 7
-- $5 = 2
`},
		{"resource show /ws/1/team/4", 0, `
Resource:  /ws/1/team/4
Name:      Platform
Type:      team
Closed:    no
Parents:   -
Children:  /ws/1/team/5
`},
	}...)
	clitest.Mentions(t, cli.ExitDenied, "/ws/1/team/4 (Platform) is not linked to anything on which user:7 (Dana) has issue.read; it is reached via "+
		"/ws/1/issue/123 -> /ws/1/team/5 -> /ws/1/team/4\n", check+" --details --row team_id=5")
	clitest.Mentions(t, cli.ExitOK, "--type issue prints a filter", "where user:7 issue.read")
	if got := clitest.Field(t, who+" --exceptions", "omitted.type"); got != "issue" {
		t.Errorf("omitted.type is %s", got)
	}
	for command, want := range map[string]string{
		check + " --row teamid=3":                                 `did you mean`,
		check + " --row team_id=null":                             "for NULL, leave the value empty",
		check + " --row ip=10.0.0.1":                              "use --value ip=...",
		check + " --row id=5":                                     "the column id is 123 in the path",
		check + " --row confidential= --value confidential=false": "contradicts the column confidential",
		check + " --row team_id=3 --on /ws/1/issue/2":             "--row describes one resource",
		"who --on /ws/1/isue/1 --row team_id=3":                   "did you mean",
		"where user:7 issue.read --type issue --resource /a/{id}": "--type cannot be combined",
		"where user:7 issue.read --type issues":                   "did you mean",
		check + " --row team_id=3 " + clitest.NarrowKey(t):        "--parent and --value do not",
	} {
		clitest.Mentions(t, cli.ExitError, want, command)
	}
	clitest.Mentions(t, cli.ExitDenied, "hint: this depends on the issue's parent, confidential and reporter: "+
		"add --parent '/ws/{workspace_id}/team/{team_id:int}' --value confidential=... --value reporter=...\n", check+" "+clitest.NarrowKey(t))
}

func TestChainEndOfRequirement(t *testing.T) {
	t.Parallel()
	clitest.StartTracker(t)
	clitest.Stage(t, "permission create issue.edit", "permission update issue.edit --add-requirement issue.read", "grant user:7 --permission issue.edit --on /ws/1")
	const check = "check user:7 issue.edit --on /ws/1/issue/1 --details --row team_id=4"
	clitest.Mentions(t, cli.ExitDenied, "\n      the issue's team /ws/1/team/4 is not linked to anything on which user:7 has issue.read\n", check)
	clitest.Stage(t, "resource close /ws/1/team/4 --yes")
	clitest.Mentions(t, cli.ExitDenied, "the issue's team /ws/1/team/4 is closed", check)
}

func TestWarningsOfMisfits(t *testing.T) {
	t.Parallel()
	clitest.StartTracker(t)
	for _, command := range []string{
		"grant anna --role member --on /wss/1", "revoke anna --role member --on /wss/1", "resource close /wss/1 --yes", "stop anna --on /wss/1",
		"resource move /ws/9 /wss/1 --yes", "resource name /wss/1 Acme", "resource link /ws/1/team/1 --to /wss/1", "resource show /wss/1",
		"role create a --scope /wss/1", "group create a --scope /wss/1", "who --on /wss/1 --stop-exceptions",
	} {
		clitest.Mentions(t, cli.ExitOK, `warning: the path "/wss/1" fits no resource type: did you mean "/ws/1"?`, command)
	}
	for _, command := range []string{"check ben issue.read --on /wss/1", "check ben issue.read --on /wss/1 --explain"} {
		clitest.Mentions(t, cli.ExitDenied, "fits no resource type", command)
	}
	clitest.Mentions(t, cli.ExitDenied, "the same workspace_id", "check ben issue.read --on /ws/1/issue/1 --parent /ws/2/team/3")
	clitest.Mentions(t, cli.ExitDenied, "expected true or false", "check ben issue.read --on /ws/1/issue/1 --value confidential=True")
	clitest.Mentions(t, cli.ExitOK, `did you mean "reporter"?`, "role create b --if reportr=1")
	clitest.Mentions(t, cli.ExitOK, "confidential is true or false", "role update member --add-if confidential=no")
	if got := clitest.Succeeds(t, strings.Fields("grant anna --role member --on /ws/*/team")...); got.Stderr != "" {
		t.Errorf("%+v", got)
	}
}

func TestAccessIsRemovedFromMisfits(t *testing.T) {
	t.Parallel()
	n := clitest.StartTracker(t)
	n.GrantMany("anna", "issue.read", "/old/%d", 9)
	clitest.Stage(t, "resource link /old/linked --to /old/0", "resource name /old/1 Old", "type enforce --force")
	clitest.Mentions(t, cli.ExitError, "fits no resource type", "grant anna --role member --on /old/1")
	clitest.Mentions(t, cli.ExitError, "fits no resource type", "stop anna --on /unused")
	for _, command := range []string{
		"revoke anna --permission issue.read --on /old/0", "revoke anna --on /old/1 --yes", "revoke anna --permission issue.read --on /old/2 --at 2h",
		"resource unlink /old/linked --from /old/0", "resource name /old/1 --remove", "stop anna --on /old/3", "resource close /old/4 --yes",
		"resource move /old/5 /ws/5 --yes", "principal remove anna --on /old/6 --yes", "resource remove /old/7 --yes",
		"import " + clitest.Saved(t, "kept.csv", "principal,permission,resource\nanna,issue.read,/old/8\n") + " --replace-below /old",
		"principal remove anna --yes",
	} {
		before := clitest.LastRevision(t)
		for _, command := range []string{command + " --dry-run", command} {
			if got := clitest.Succeeds(t, strings.Fields(command)...); strings.Contains(got.Stderr, "could not") {
				t.Errorf("%s: %+v", command, got)
			}
		}
		if clitest.LastRevision(t) == before {
			t.Errorf("%s changed nothing", command)
		}
	}
	clitest.Stage(t, "undo --yes "+clitest.LastRevision(t))
	clitest.Lists(t, 1, "grants anna --below /old")

	var stdout, stderr bytes.Buffer
	code := clitest.Run(t.Context(), t, []string{"filter", "anna", "issue.read"}, strings.NewReader("/old/8\n/ws/5\n/ws/1/issue/1\n"), &stdout, &stderr)
	if code != cli.ExitError || stdout.String() != "/ws/5\n" || !strings.Contains(stderr.String(), "line 1") ||
		!strings.Contains(stderr.String(), "/ws/1/issue/1 depends on the issue's team") {
		t.Errorf("exit code %d: %s%s", code, &stdout, &stderr)
	}
}

func TestPrincipalNames(t *testing.T) {
	t.Parallel()
	clitest.StartTracker(t)
	clitest.Prints(t, "set the display name of user:7 to 'Dana (admin)'\n", "principal", "name", "user:7", "Dana (admin)")
	clitest.Stage(t, "principal name user:8 Danny", "grant dan --role member --on /ws/1")
	clitest.Replay(t, []clitest.Transcript{
		{"principal name user:8 Danny", 0, "user:8 already has this display name: nothing changed\n"},
		{"principal name user:8 --remove --dry-run", 0, "would remove the display name of user:8\n"},
		{"principal find DAN", 0, `
PRINCIPAL  NAME
user:7     Dana (admin)
user:8     Danny
dan        -
`},
		{"principals", 0, `
PRINCIPAL  NAME
dan        -
user:7     Dana (admin)
`},
		{"principal remove user:8 --yes", 0, `
user:8 has no grants or memberships
removed the display name Danny
note: user:8 keeps what is granted to everyone in project production, such as role reporter if "reporter is principal" on /ws/2
no access remains for user:8, except what is granted to everyone
`},
	}...)
	for _, command := range []string{"check dana issue.read --on /ws/1", "check dana issue.read --on /ws/1 --explain"} {
		clitest.Mentions(t, cli.ExitDenied, "not a display name: did you mean user:7 ('Dana (admin)')?\n", command)
	}
	clitest.Mentions(t, cli.ExitError, "missing required permission 'principal.list'", "principal find dana "+clitest.NarrowKey(t, "role.list /"))
	clitest.Mentions(t, cli.ExitOK, "would remove the display name 'Dana (admin)'", "principal remove user:7 --dry-run")
	clitest.Mentions(t, cli.ExitOK, "removed the display name of user:7", "principal name user:7 --remove")
	clitest.Prints(t, "PRINCIPAL\ndan\nuser:7\n", "principals")
}

func TestRowWithInvalidSegment(t *testing.T) {
	t.Parallel()
	types := &accessv1.ResourceTypes{}
	if err := protojson.Unmarshal([]byte(`{"types": [{"name": "folder", "path": "/folder/{id}"},
		{"name": "doc", "path": "/doc/{id}", "parents": [{"parent_uri": "/folder/{folder_id}"}]}]}`), types); err != nil {
		t.Fatal(err)
	}
	request := &accessv1.SetResourceTypesRequest{ResourceTypes: types, Enforced: new(false)}
	clitest.StartEmptyNode(t).Apply(clitest.CreatePermission("read"),
		&changesv1.Change{Change: &changesv1.Change_SetResourceTypes{SetResourceTypes: request}})
	for value, want := range map[string]bool{"/folder/a": true, "*": true, "..": true, "a": false, "": false} {
		got := clitest.Remit(t, "check", "anna", "read", "--on", "/doc/1", "--row", "folder_id="+value)
		if got.Code != cli.ExitDenied || strings.Contains(got.Stderr, "the row has no folder, because the column folder_id is") != want {
			t.Errorf("%q: got %+v", value, got)
		}
	}
}
