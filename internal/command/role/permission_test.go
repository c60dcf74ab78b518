package role_test

import (
	"fmt"
	"testing"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/testing/clitest"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

func TestPermissionCreate(t *testing.T) {
	t.Parallel()
	clitest.StartEmptyNode(t)
	clitest.Prints(t, `
Name:         document.read
Description:  Read documents
Project:      production
ID:           <id>
`, "permission", "create", "document.read", "--description", "Read documents")
	clitest.Prints(t, `
{
  "id": "<id>",
  "organisation_id": "<id>",
  "name": "document.read",
  "description": "",
  "project_name": "production",
  "token": "<token>"
}
`, "permission", "create", "document.read", "-o", "json", "--replace")
}

// The call replaces; the command does so only when told.
func TestPermissionCreateExisting(t *testing.T) {
	t.Parallel()
	f := clitest.StartProxy(t)
	clitest.Stage(t, "permission create document.read --description Reads")
	clitest.Fails(t, `
remit: permission "document.read" already exists
hint: remit permission update document.read --description TEXT changes it; --replace replaces it
`, "permission", "create", "document.read", "--description", "Lies")
	if request := clitest.Last[*permissionsv1.GetPermissionRequest](t, f); request.GetConsistency() != permissionsv1.Consistency_FULLY_CONSISTENT {
		t.Errorf("looked with %v", request)
	}
	clitest.Prints(t, `
Name:         document.read
Description:  Reads more
Project:      production
ID:           <id>
`, "permission", "create", "document.read", "--description", "Reads more", "--replace")
	clitest.Fails(t, clitest.NoProject, "permission", "create", "document.read", "--project", "nowhere")
}

func TestPermissionGet(t *testing.T) {
	t.Parallel()
	clitest.StartEmptyNode(t)
	clitest.Stage(t, "permission create document.read")
	clitest.Prints(t, `
Name:         document.read
Description:  -
Project:      production
ID:           <id>
`, "permission", "get", "document.read")
	clitest.Fails(t, `
remit: permission "document.write" does not exist in project "production": create it first
hint: remit permission list shows the existing ones
`, "permission", "get", "document.write")
}

// An update replaces on the wire; the command leaves what it is not told to change.
func TestPermissionUpdateKeepsTheRest(t *testing.T) {
	t.Parallel()
	f := clitest.StartProxy(t)
	clitest.Stage(t, "permission create document.read --description Reads")
	clitest.Prints(t, `
Name:         doc.read
Description:  Reads
Project:      production
ID:           <id>
`, "permission", "update", "document.read", "--rename", "doc.read")
	if got := clitest.Last[*permissionsv1.GetPermissionRequest](t, f).GetConsistency(); got != permissionsv1.Consistency_FULLY_CONSISTENT {
		t.Errorf("the present description was read with %v", got)
	}
	clitest.Prints(t, `
Name:         doc.read
Description:  Reads more
Project:      production
ID:           <id>
`, "permission", "update", "doc.read", "--description", "Reads more")
	clitest.Prints(t, `
Name:         doc.read
Description:  -
Project:      production
ID:           <id>
`, "permission", "update", "doc.read", "--description", "")
}

func TestSensitivePermission(t *testing.T) {
	t.Parallel()
	f := clitest.StartProxy(t)
	clitest.Stage(t, "permission create document.read")
	if got := clitest.Last[*changesv1.ApplyRequest](t, f).Changes[1].GetCreatePermission(); got.Sensitive != nil {
		t.Errorf("without --sensitive it sent %v", got)
	}
	const sensitive = `
Name:         document.delete
Description:  Deletes
Project:      production
ID:           <id>
Sensitive:    yes
`
	clitest.Prints(t, sensitive, "permission", "create", "document.delete", "--description", "Deletes", "--sensitive")
	clitest.Prints(t, sensitive, "permission", "create", "document.delete", "--description", "Deletes", "--replace")
	clitest.Prints(t, sensitive, "permission", "get", "document.delete")
	clitest.Prints(t, `
NAME             DESCRIPTION  SENSITIVE
document.delete  Deletes      yes
document.read    -            -
`, "permission", "list")
	clitest.Prints(t, `
Name:         document.delete
Description:  Deletes
Project:      production
ID:           <id>
`, "permission", "update", "document.delete", "--sensitive=false")
}

func TestPermissionUpdateErrors(t *testing.T) {
	t.Parallel()
	f := clitest.StartProxy(t)
	clitest.Fails(t, `
remit: permission "document.read" does not exist in project "production": create it first
hint: remit permission list shows the existing ones
`, "permission", "update", "document.read", "--rename", "doc.read")
	sent := len(f.Requests)
	clitest.Fails(t, `
remit: nothing to change: specify --rename, --description, --sensitive, --reserved, --add-requirement or --remove-requirement
hint: run remit permission update --help for usage
`, "permission", "update", "document.read")
	if len(f.Requests) != sent {
		t.Error("an update of nothing was sent")
	}
}

func TestPermissionDelete(t *testing.T) {
	t.Parallel()
	f := clitest.StartProxy(t)
	clitest.Stage(t, "permission create document.read", "grant usr_123 --permission document.read --on /a",
		"role create editor --permission document.read", "role create empty", "role create viewer --permission document.read")
	again := []string{"permission create document.read", "role update editor --add-permission document.read", "role update viewer --add-permission document.read"}
	const unasked = "confirmation skipped (no terminal): "
	const roles = "; it was in these roles: editor, viewer\n"
	const deleted = "deleted permission document.read and removed it from 1 grant" + roles
	clitest.Expect(t, clitest.Outcome{cli.ExitOK, deleted, unasked + deleted}, "permission", "delete", "document.read")
	clitest.Stage(t, again...)
	clitest.Expect(t, clitest.Outcome{cli.ExitOK, "{\n  \"token\": \"<token>\"\n}\n", unasked + "deleted permission document.read" + roles}, "permission", "delete", "document.read", "-o", "json")
	clitest.Stage(t, again...)
	clitest.Prints(t, "deleted permission document.read"+roles, "permission", "delete", "document.read", "--yes")
	clitest.Prints(t, "permission document.read does not exist: nothing changed\n", "permission", "delete", "document.read")
	clitest.Fails(t, clitest.NoProject, "permission", "delete", "document.read", "--project", "nowhere")
	clitest.Prints(t, `
{
  "token": "<token>"
}
`, "permission", "delete", "document.read", "-o", "json")
	f.Requests = nil
	clitest.Stage(t, "permission delete document.read -o json --yes")
	if len(f.Requests) != 1 {
		t.Errorf("with JSON and --yes it sent %v", f.Requests)
	}
}

func TestPermissionList(t *testing.T) {
	t.Parallel()
	clitest.StartEmptyNode(t)
	clitest.Expect(t, clitest.Outcome{cli.ExitOK, "", "No permissions yet. Create one: remit permission create document.read\n"}, "permission", "list")
	clitest.Prints(t, `
{
  "permissions": [],
  "pagination": {
    "next_cursor": ""
  },
  "token": "<token>"
}
`, "permission", "list", "-o", "json")

	clitest.Stage(t, "permission create document.write --description Writes", "permission create a", "permission create document.read")
	clitest.Prints(t, `
NAME            DESCRIPTION
a               -
document.read   -
document.write  Writes
`, "permission", "list")
	clitest.Prints(t, `
NAME            DESCRIPTION
document.read   -
document.write  Writes
`, "permission", "list", "--search", "DOC")
	clitest.Expect(t, clitest.Outcome{cli.ExitOK, "", "No permission name contains \"invoice\".\n"}, "permission", "list", "--search", "invoice")
	clitest.Expect(t, clitest.Outcome{cli.ExitOK, "NAME  DESCRIPTION\na     -\n", "More results are available. To continue, add: --cursor <cursor>\n"},
		"permission", "list", "--limit", "1")
	clitest.Prints(t, `
NAME            DESCRIPTION
document.read   -
document.write  Writes
`, "permission", "list", "--cursor", clitest.Field(t, "permission list --limit 1", "pagination.next_cursor"))
	cursor := clitest.Field(t, "permission list --limit 2", "pagination.next_cursor")
	clitest.Stage(t, "permission delete document.write --yes")
	clitest.Expect(t, clitest.Outcome{cli.ExitOK, "", "No more results.\n"}, "permission", "list", "--cursor", cursor)
	clitest.Expect(t, clitest.Outcome{cli.ExitOK, clitest.Trim(`
{
  "permissions": [
    {
      "id": "<id>",
      "organisation_id": "<id>",
      "name": "a",
      "description": "",
      "project_name": "production"
    }
  ],
  "pagination": {
    "next_cursor": "<cursor>"
  },
  "token": "<token>"
}
`), "More results are available. To continue, add: --cursor <cursor>\n"}, "permission", "list", "--limit", "1", "-o", "json")
	clitest.Fails(t, `
remit: --cursor x is not valid for this command
hint: a cursor works only with the command and flags that printed it; omit it to start over
`, "permission", "list", "--cursor", "x")
	clitest.Fails(t, `
remit: --limit 0: must be at least 1
hint: run remit permission list --help for usage
`, "permission", "list", "--limit", "0")
}

// A limit above the API's is met by several calls.
func TestListPages(t *testing.T) {
	t.Parallel()
	f := clitest.StartProxy(t)
	var permissions []*changesv1.Change
	for i := range 250 {
		permissions = append(permissions, clitest.CreatePermission(fmt.Sprintf("p%03d", i)))
	}
	f.Apply(permissions...)
	for _, test := range []struct {
		args        []string
		rows, calls int
		stderr      string
	}{
		{nil, 100, 1, "More results are available. To continue, add: --cursor <cursor>\n"},
		{[]string{"--limit", "230"}, 230, 3, "More results are available. To continue, add: --cursor <cursor>\n"},
		{[]string{"--limit", "250"}, 250, 3, ""},
		{[]string{"--limit", "1000"}, 250, 3, ""},
		{[]string{"--limit", "1000", "--cursor", clitest.Field(t, "permission list --limit 240", "pagination.next_cursor")}, 10, 1, ""},
		{[]string{"--search", "P24"}, 10, 1, ""},
	} {
		f.Requests = nil
		got := clitest.Remit(t, append([]string{"permission", "list"}, test.args...)...)
		rows := -1 // the header
		for _, r := range got.Stdout {
			if r == '\n' {
				rows++
			}
		}
		if got.Code != cli.ExitOK || rows != test.rows || len(f.Requests) != test.calls || !clitest.Matches(got.Stderr, test.stderr) {
			t.Errorf("%q: exit code %d, %d rows in %d calls, stderr %q", test.args, got.Code, rows, len(f.Requests), got.Stderr)
		}
	}
}

// What people wrote into a description neither breaks the table nor reaches the
// terminal as a command.
func TestTableIsPrintable(t *testing.T) {
	t.Parallel()
	f := clitest.StartProxy(t)
	clitest.Stage(t, "permission create a")
	f.Edits = func(response any) error {
		if list, ok := response.(*permissionsv1.ListPermissionsResponse); ok { // this release rejects such a description
			list.Permissions[0].Description = "two\nlines\tand \x1b[31mred \u202eback"
		}
		return nil
	}
	clitest.Prints(t, "NAME  DESCRIPTION\na     two lines and \ufffd[31mred \ufffdback\n", "permission", "list")
}
