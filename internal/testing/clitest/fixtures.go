package clitest

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/uuid"
	"google.golang.org/grpc/metadata"

	"google.golang.org/protobuf/encoding/protojson"

	"github.com/remit-io/remit/internal/cli"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	identityv1 "github.com/remit-io/remit/proto/identity/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/server/node"
)

// TenantKey returns the flag for a key that manages one tenant, and may hand out all permissions and standard roles.
func TenantKey(t *testing.T, scope string) string {
	t.Helper()
	_, secret := CreateKey(t, "key create tenant --project production --scope "+scope)
	return "--key=" + secret
}

// StartTenants starts a node with the standard role viewer, and the tenants /ws/1 and /ws/2. Each has the role reviewer, which ben has on
// its documents, and the group eng with anna, which is a viewer of the tenant.
func StartTenants(t *testing.T, options ...func(*node.Config)) *Proxy {
	t.Helper()
	p := StartProxyFor(t, StartEmptyNode(t, options...))
	p.Apply(CreatePermission("read"), CreatePermission("write"),
		&changesv1.Change{Change: &changesv1.Change_CreateRole{CreateRole: &permissionsv1.CreateRoleRequest{Name: "viewer", Permissions: []string{"read"}}}})
	for _, scope := range []string{"/ws/1", "/ws/2"} {
		p.Apply(ScopedRole("reviewer", scope), ScopedGroup("group:eng", scope), AddMember("group:eng@"+scope, "anna"),
			GrantRole("group:eng@"+scope, "viewer", scope), GrantRole("ben", "reviewer@"+scope, scope+"/doc"))
	}
	return p
}

func ScopedRole(name, scope string) *changesv1.Change {
	return &changesv1.Change{Change: &changesv1.Change_CreateScopedRole{CreateScopedRole: &accessv1.CreateScopedRoleRequest{
		Scope: scope, Name: name, Permissions: []string{"write"}, IncludedRoles: &permissionsv1.IncludedRoles{Roles: []string{"viewer"}},
	}}}
}

func ScopedGroup(name, scope string) *changesv1.Change {
	return &changesv1.Change{Change: &changesv1.Change_CreateScopedGroup{CreateScopedGroup: &accessv1.CreateScopedGroupRequest{Scope: scope, Name: name}}}
}

func AddMember(group string, members ...string) *changesv1.Change {
	return &changesv1.Change{Change: &changesv1.Change_AddMembers{AddMembers: &accessv1.AddGroupMembersRequest{Name: group, Members: members}}}
}

func GrantRole(principal, role, on string) *changesv1.Change {
	return &changesv1.Change{Change: &changesv1.Change_Grant{Grant: &permissionsv1.GrantUserPermissionsAndRolesOnResourceRequest{
		UserId: principal, Roles: []string{role}, ResourceUri: on,
	}}}
}

// LastRevision returns that of the latest event.
func LastRevision(t *testing.T) string {
	t.Helper()
	var history struct {
		Events []struct{ Revision json.Number }
	}
	Decode(t, "history --limit 1", &history)
	return history.Events[0].Revision.String()
}

func StageRole(t *testing.T) {
	t.Helper()
	Stage(t,
		"permission create document.read",
		"permission create document.write",
		"permission create document.share",
		"role create document_editor --description Edits --permission document.write --permission document.read")
}

// Saved writes a file for an import.
func Saved(t *testing.T, name, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// A CorpDirectory provisions users and groups of the identity provider corp.
type CorpDirectory struct {
	t      *testing.T
	ctx    context.Context
	client identityv1.IdentityServiceClient
}

// StartWithRestrictions is StartNode with a conditional role, an empty role and the identity provider corp.
func StartWithRestrictions(t *testing.T) CorpDirectory {
	conn := StartNode(t).Conn
	Stage(t, "permission create pay", "role create small --permission pay --if amount<=500", "role create empty",
		"login configure corp --cli-client-id app --issuer https://id.invalid") // which is never called
	key := strings.TrimSpace(Says(t, cli.ExitOK, []string{"login", "scim", "corp"}))
	return CorpDirectory{t, metadata.AppendToOutgoingContext(t.Context(), "authorization", "Bearer "+key), identityv1.NewIdentityServiceClient(conn)}
}

func (d CorpDirectory) Push(kind identityv1.EntryKind, entry *identityv1.Entry, members ...string) (id string) {
	d.t.Helper()
	pushed, err := d.client.PushEntry(d.ctx, &identityv1.PushEntryRequest{Kind: kind, Entry: entry, AddMembers: members})
	if err != nil {
		d.t.Fatal(err)
	}
	return pushed.Id
}

func (d CorpDirectory) Deactivated(name string) {
	d.Push(identityv1.EntryKind_USER, &identityv1.Entry{Name: name, Deactivated: true})
}

// LongRows returns a table in which each row is new, and takes about 2 KiB of history.
func LongRows(rows int) string {
	var table strings.Builder
	table.WriteString("principal,role,resource\n")
	for range rows {
		fmt.Fprintf(&table, "anna,editor,/ws/%s/%s\n", uuid.New(), strings.Repeat("x", 2000))
	}
	return table.String()
}

// trackerTypes describe an issue tracker.
const trackerTypes = `{"types": [
	{"name": "workspace", "path": "/ws/{id:int}"},
	{"name": "team", "path": "/ws/{workspace_id:int}/team/{id:int}", "links": ["team"]},
	{"name": "issue", "path": "/ws/{workspace_id:int}/issue/{id:int}", "parents": [{"parent_uri": "/ws/{workspace_id}/team/{team_id:int}"}],
	 "values": {"confidential": "{confidential:bool}", "reporter": "user:{reporter_id:int}"}, "permissions": ["issue.read"]}
], "request_values": {"ip": "ip"}}`

// StartTracker is StartEmptyNode with resource types that are not enforced. The members of a team read its issues unless they are
// confidential, and everyone reads those that they reported. user:7 is in team 3.
func StartTracker(t *testing.T) *Node {
	t.Helper()
	n, types := StartEmptyNode(t), &accessv1.ResourceTypes{}
	if err := protojson.Unmarshal([]byte(trackerTypes), types); err != nil {
		t.Fatal(err)
	}
	request := &accessv1.SetResourceTypesRequest{ResourceTypes: types, Enforced: new(false)}
	n.Apply(CreatePermission("issue.read"), &changesv1.Change{Change: &changesv1.Change_SetResourceTypes{SetResourceTypes: request}})
	Succeeds(t, "role", "create", "reporter", "--permission", "issue.read", "--if", "reporter is principal")
	Stage(t, "role create member --permission issue.read --if confidential=false", "grant user:7 --role member --on /ws/1/team/3",
		"grant --everyone --role reporter --on /ws/2")
	return n
}
