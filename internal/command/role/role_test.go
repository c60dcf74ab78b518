package role_test

import (
	"slices"
	"testing"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/testing/clitest"

	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

func TestRoleCreate(t *testing.T) {
	t.Parallel()
	clitest.StartEmptyNode(t)
	clitest.Stage(t, "permission create document.read", "permission create document.write")
	clitest.Prints(t, `
Name:         document_editor
Description:  -
Permissions:  document.read
              document.write
Project:      production
ID:           <id>
`, "role", "create", "document_editor", "--permission", "document.read", "--permission", "document.write")
	clitest.Prints(t, `
{
  "id": "<id>",
  "organisation_id": "<id>",
  "name": "reader",
  "description": "Reads",
  "permissions": [
    {
      "id": "<id>",
      "organisation_id": "<id>",
      "name": "document.read",
      "description": "",
      "project_name": "production"
    }
  ],
  "project_name": "production",
  "token": "<token>",
  "conditions": []
}
`, "role", "create", "reader", "--description", "Reads", "--permission", "document.read", "-o", "json")
	clitest.Fails(t, `
remit: permission "nothing" does not exist in project "production": create it first
hint: remit permission list shows the existing ones
`, "role", "create", "x", "--permission", "nothing")
}

// The call replaces; the command does so only when told.
func TestRoleCreateExisting(t *testing.T) {
	t.Parallel()
	f := clitest.StartProxy(t)
	clitest.StageRole(t)
	clitest.Fails(t, `
remit: role "document_editor" already exists
hint: remit role update document_editor --add-permission X adds to it; --replace replaces it, dropping any permissions and conditions that you omit
`, "role", "create", "document_editor", "--permission", "document.share")
	if request := clitest.Last[*permissionsv1.GetRoleRequest](t, f); request.GetConsistency() != permissionsv1.Consistency_FULLY_CONSISTENT {
		t.Errorf("looked with %v", request)
	}
	clitest.Stage(t, "role create reader", "role create owner --role reader --role document_editor --permission document.read")
	const replaced = `
Name:         document_editor
Description:  -
Permissions:  document.share
Project:      production
ID:           <id>
`
	clitest.Expect(t, clitest.Outcome{cli.ExitOK, clitest.Trim(replaced), "removed from role document_editor: document.read, document.write\n"},
		"role", "create", "document_editor", "--permission", "document.share", "--replace")
	clitest.Prints(t, replaced, "role", "create", "document_editor", "--permission", "document.share", "--replace")
	clitest.Expect(t, clitest.Outcome{cli.ExitOK, `Name:         owner
Description:  -
Permissions:  document.read
Includes:     reader
Project:      production
ID:           <id>
`, "removed from role owner: document.share, role document_editor\n"}, "role", "create", "owner", "--permission", "document.read", "--role", "reader", "--replace")
	clitest.Expect(t, clitest.Outcome{cli.ExitOK, `Name:         owner
Description:  -
Permissions:  document.read
Project:      production
ID:           <id>
`, "removed from role owner: role reader\n"}, "role", "create", "owner", "--permission", "document.read", "--replace")
	clitest.Fails(t, clitest.NoProject, "role", "create", "document_editor", "--project", "nowhere")
}

func TestRoleGet(t *testing.T) {
	t.Parallel()
	clitest.StartEmptyNode(t)
	clitest.Stage(t, "role create empty")
	want := `
Name:         empty
Description:  -
Permissions:  -
Project:      production
ID:           <id>
`
	clitest.Prints(t, want, "role", "get", "empty")
	clitest.Prints(t, want, "role", "get", clitest.Field(t, "role get empty", "id"))
	clitest.Fails(t, `
remit: role "nobody" does not exist in project "production": create it first
hint: remit role list shows the existing ones
`, "role", "get", "nobody")
}

func TestRoleUpdate(t *testing.T) {
	t.Parallel()
	f := clitest.StartProxy(t)
	clitest.StageRole(t)
	clitest.Prints(t, `
Name:         document_editor
Description:  Edits
Permissions:  document.read
              document.share
Project:      production
ID:           <id>
`, "role", "update", "document_editor", "--add-permission", "document.share", "--remove-permission", "document.write")

	// Adding what is there and removing by id.
	clitest.Prints(t, `
Name:         document_editor
Description:  Edits
Permissions:  document.read
Project:      production
ID:           <id>
`, "role", "update", clitest.Field(t, "role get document_editor", "id"), "--add-permission", "document.read", "--remove-permission", clitest.Field(t, "permission get document.share", "id"))

	clitest.Prints(t, `
Name:         editor
Description:  -
Permissions:  document.read
Project:      production
ID:           <id>
`, "role", "update", "document_editor", "--rename", "editor", "--description", "")

	clitest.Expect(t, clitest.Outcome{cli.ExitOK, `Name:         editor
Description:  -
Permissions:  document.write
Project:      production
ID:           <id>
`, "removed from role editor: document.read\n"}, "role", "update", "editor", "--permission", "document.write")

	f.Requests = nil // one read, to learn of included roles, and a write without a precondition
	clitest.Stage(t, "role update editor --description Writes --permission document.share -o json")
	if request := clitest.Last[*permissionsv1.UpdateRoleRequest](t, f); len(f.Requests) != 2 || request.GetDescription() != "Writes" || !slices.Equal(request.GetPermissions(), []string{"document.share"}) {
		t.Errorf("replacing everything sent %v", f.Requests)
	}
}

func TestRoleUpdateErrors(t *testing.T) {
	t.Parallel()
	clitest.StartEmptyNode(t)
	clitest.StageRole(t)
	clitest.Fails(t, `
remit: role "document_editor" has no permission "document.share"
`, "role", "update", "document_editor", "--remove-permission", "document.share")
	clitest.Fails(t, `
remit: role "nobody" does not exist in project "production": create it first
hint: remit role list shows the existing ones
`, "role", "update", "nobody", "--rename", "x")
	clitest.Fails(t, `
remit: nothing to change: specify --rename, --description, --permission, --add-permission, --remove-permission, --add-role, --remove-role, --add-if, --remove-if or --tenant-grantable
hint: run remit role update --help for usage
`, "role", "update", "document_editor")
	clitest.Fails(t, `
remit: --permission replaces all permissions and cannot be combined with --add-permission or --remove-permission
hint: run remit role update --help for usage
`, "role", "update", "document_editor", "--permission", "a", "--add-permission", "b")
	clitest.Fails(t, `
remit: permission "a" is in both --add-permission and --remove-permission
hint: run remit role update --help for usage
`, "role", "update", "document_editor", "--remove-permission", "a", "--add-permission", "a")
}

func TestRoleDelete(t *testing.T) {
	t.Parallel()
	clitest.StartEmptyNode(t)
	clitest.Stage(t, "permission create a", "role create empty", "grant usr_123 --role empty --on /a", "grant usr_123 --role empty --on /b")
	const deleted = "deleted role empty and removed it from 2 grants\n"
	clitest.Expect(t, clitest.Outcome{cli.ExitOK, deleted, "confirmation skipped (no terminal): " + deleted}, "role", "delete", "empty")
	clitest.Lists(t, 0, "role list")
	clitest.Stage(t, "role create empty")
	clitest.Prints(t, "deleted role empty\n", "role", "delete", "empty", "--yes")
	clitest.Prints(t, "role empty does not exist: nothing changed\n", "role", "delete", "empty")
	clitest.Fails(t, clitest.NoProject, "role", "delete", "empty", "--project", "nowhere")
	clitest.Prints(t, "{\n  \"token\": \"<token>\"\n}\n", "role", "delete", "empty", "-o", "json")
}

func TestRoleList(t *testing.T) {
	t.Parallel()
	clitest.StartEmptyNode(t)
	clitest.Expect(t, clitest.Outcome{cli.ExitOK, "", "No roles yet. Create one: remit role create document_editor --permission document.read\n"}, "role", "list")
	clitest.Stage(t, "permission create a", "permission create b", "permission create c", "permission create d", "permission create e",
		"permission create f", "permission create g",
		"role create few --description Few --permission a --permission b",
		"role create many --permission a --permission b --permission c --permission d --permission e --permission f --permission g",
		"role create none")
	clitest.Prints(t, `
NAME  PERMISSIONS               DESCRIPTION
few   a, b                      Few
many  a, b, c, d, e and 2 more  -
none  -                         -
`, "role", "list")
	clitest.Expect(t, clitest.Outcome{cli.ExitOK, "", "No role name contains \"x\".\n"}, "role", "list", "--search", "x")
	clitest.Prints(t, `
{
  "roles": [
    {
      "id": "<id>",
      "organisation_id": "<id>",
      "name": "none",
      "description": "",
      "permissions": [],
      "project_name": "production",
      "conditions": []
    }
  ],
  "pagination": {
    "next_cursor": ""
  },
  "token": "<token>"
}
`, "role", "list", "--search", "NONE", "-o", "json")
	clitest.Fails(t, `
remit: --cursor x is not valid for this command
hint: a cursor works only with the command and flags that printed it; omit it to start over
`, "role", "list", "--cursor", "x")
}

// A role and its conditions are made and changed in one.
func TestRoleConditions(t *testing.T) {
	t.Parallel()
	f := clitest.StartProxy(t)
	clitest.Stage(t, "permission create refund.create")
	const made = `
Name:         refunder
Description:  -
Permissions:  refund.create
Conditions:   amount >= 0
              amount <= 500
Project:      production
ID:           <id>
`
	clitest.Prints(t, made, "role", "create", "refunder", "--permission", "refund.create", "--if", "amount >= 0", "--if", "amount <= 500")
	if changes := clitest.Last[*changesv1.ApplyRequest](t, f).Changes; len(changes) != 3 || changes[1].GetCreateRole() == nil || changes[2].GetSetRoleConditions() == nil {
		t.Errorf("the changes are %v", changes)
	}
	clitest.Prints(t, made, "role", "get", "refunder")
	clitest.Prints(t, `
NAME      PERMISSIONS                                     DESCRIPTION
refunder  refund.create if amount >= 0 and amount <= 500  -
`, "role", "list")

	// Conditions are the same however they are written. Whoever changes only them does not name the rest.
	clitest.Stage(t, "role update refunder --remove-if amount≤500 --add-if amount<=800 --add-if amount>=0")
	if changes := clitest.Last[*changesv1.ApplyRequest](t, f).Changes; len(changes) != 2 || changes[0].GetRequire() == nil ||
		!slices.Equal(changes[1].GetSetRoleConditions().GetConditions(), []string{"amount >= 0", "amount <= 800"}) {
		t.Errorf("the changes are %v", changes)
	}
	clitest.Fails(t, `
remit: role "refunder" has no condition "amount <= 500": it has 'amount >= 0' and 'amount <= 800'
`, "role", "update", "refunder", "--remove-if", "amount <= 500")

	// To replace a role is to make it what the command says.
	clitest.Expect(t, clitest.Outcome{cli.ExitOK, clitest.Trim(`
Name:         refunder
Description:  -
Permissions:  refund.create
Project:      production
ID:           <id>
`), "removed from role refunder: the condition 'amount >= 0', the condition 'amount <= 800'\n"}, "role", "create", "refunder", "--permission", "refund.create", "--replace")
}

func TestRoleWithPatternNeedsQuotes(t *testing.T) {
	clitest.StartProxy(t)
	clitest.Stage(t, "permission create read")
	clitest.Mentions(t, cli.ExitError, "write 'ip not within 10.0.0.0/8'", "role create outside --permission read --if ip!=10.0.0.0/8")
	clitest.Succeeds(t, "role", "create", "outside", "--permission", "read", "--if", `ip != "10.0.0.0/8"`)
	clitest.Mentions(t, cli.ExitError, "looks like a wildcard pattern", "role update outside --add-if email!=*@rival.com")
	clitest.Mentions(t, cli.ExitOK, `ip != "10.0.0.0/8"`, "role update outside --add-if region=eu")
	clitest.Says(t, cli.ExitError, []string{"permission", "update", "read", "--add-requirement", "email != *@rival.com"}, "quote it")
	clitest.Succeeds(t, "permission", "update", "read", "--add-requirement", `email != "*@rival.com"`)

	// An export has the quotes, so it matches its project, and can be applied to another.
	exported := clitest.Saved(t, "a.yaml", clitest.Succeeds(t, "export", "--format", "yaml").Stdout)
	clitest.Stage(t, "project create copy", "apply --yes --project copy -f "+exported, "diff --project copy -f "+exported, "diff -f "+exported)
	clitest.Says(t, cli.ExitError, []string{"diff", "-f", clitest.Saved(t, "b.yaml", "roles: {outside: {if: ip != 10.0.0.0/8}}")}, "quote it")

	clitest.Succeeds(t, "permission", "update", "read", "--remove-requirement", "email != *@rival.com", "--yes")
	clitest.Stage(t, "grant anna --role outside --on /a")
	clitest.Mentions(t, cli.ExitDenied, "anna has read on /a, but only through a role with conditions", "check anna read --on /b --details")
}

// TestIncludedRoles: an update keeps the roles that a role includes, and does not copy what comes from them.
func TestIncludedRoles(t *testing.T) {
	t.Parallel()
	f := clitest.StartProxy(t)
	clitest.Stage(t, "permission create read", "permission create write", "role create reader --permission read", "role create boss",
		"role create editor --role reader --permission write")
	update := func(args ...string) *permissionsv1.UpdateRoleRequest {
		t.Helper()
		if got := clitest.Remit(t, append([]string{"role", "update", "editor"}, args...)...); got.Code != 0 {
			t.Fatalf("%q: %+v", args, got)
		}
		return clitest.Last[*changesv1.ApplyRequest](t, f).Changes[1].GetUpdateRole()
	}
	clitest.Fails(t, "remit: role \"editor\" has read only through included roles: reader\n", "role", "update", "editor", "--remove-permission", "read")
	if got := update("--description", "x"); got.IncludedRoles != nil || len(got.Permissions) != 1 {
		t.Errorf("sent %v", got)
	}
	if got := clitest.Remit(t, "role", "update", "editor", "--remove-role", "boss"); got.Stderr != "warning: role editor does not include role boss\n" {
		t.Errorf("printed %+v", got)
	}
	if got := update("--add-role", "boss", "--remove-role", "reader"); len(got.IncludedRoles.Roles) != 1 || got.IncludedRoles.Roles[0] != "boss" {
		t.Errorf("sent %v", got)
	}
}

// A permission that the user names is stored, even if an included role has it too.
func TestNamedPermissionOutlastsIncludedRole(t *testing.T) {
	t.Parallel()
	node := clitest.StartNode(t)
	clitest.Stage(t, "permission create read", "role create reader --permission read", "role create other --permission read")
	updates := map[string]string{
		"replaced":  "--permission read",
		"described": "--permission read --description x",
		"added":     "--add-permission read",
		"widened":   "--permission read --add-role other",
	}
	for name, flags := range updates {
		clitest.Stage(t, "role create "+name+" --role reader", "role update "+name+" "+flags, "grant "+name+" --role "+name+" --on /a")
	}
	clitest.Stage(t, "role create untouched --role reader", "role update untouched --description x", "grant untouched --role untouched --on /a")

	exported, err := changesv1.NewChangesServiceClient(node.Conn).Export(node.Ctx, &changesv1.ExportRequest{ProjectName: "production", WithDefinitions: true})
	if err != nil || len(exported.GetDefinitions().GetRoles()) == 0 {
		t.Fatal(exported, err)
	}
	for _, role := range exported.Definitions.Roles {
		if _, isNamed := updates[role.Name]; role.IncludedRoles.GetListedAreDirect() != isNamed {
			t.Errorf("exported %v", role)
		}
	}

	clitest.Stage(t, "role update reader --remove-permission read --yes", "role update other --remove-permission read --yes")
	for name := range updates {
		clitest.Mentions(t, cli.ExitOK, "allowed", "check "+name+" read --on /a")
	}
	clitest.Mentions(t, cli.ExitDenied, "denied", "check untouched read --on /a")
}
