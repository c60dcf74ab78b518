package main

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/remit-io/remit/cmd/remit/cli"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/proto/reason"
	"github.com/remit-io/remit/server/node"
)

// This file tests the commands for scoped roles and groups.

// startTenants starts a node with the standard role viewer, and the tenants /ws/1 and /ws/2. Each has the role reviewer, which ben has on
// its documents, and the group eng with anna, which is a viewer of the tenant.
func startTenants(t *testing.T, options ...func(*node.Config)) *proxy {
	t.Helper()
	p := startProxyFor(t, startEmptyNode(t, options...))
	p.apply(createPermission("read"), createPermission("write"),
		&changesv1.Change{Change: &changesv1.Change_CreateRole{CreateRole: &permissionsv1.CreateRoleRequest{Name: "viewer", Permissions: []string{"read"}}}})
	for _, scope := range []string{"/ws/1", "/ws/2"} {
		p.apply(scopedRole("reviewer", scope), scopedGroup("group:eng", scope), addMember("group:eng@"+scope, "anna"),
			grantRole("group:eng@"+scope, "viewer", scope), grantRole("ben", "reviewer@"+scope, scope+"/doc"))
	}
	return p
}

func scopedRole(name, scope string) *changesv1.Change {
	return &changesv1.Change{Change: &changesv1.Change_CreateScopedRole{CreateScopedRole: &accessv1.CreateScopedRoleRequest{
		Scope: scope, Name: name, Permissions: []string{"write"}, IncludedRoles: &permissionsv1.IncludedRoles{Roles: []string{"viewer"}},
	}}}
}

func scopedGroup(name, scope string) *changesv1.Change {
	return &changesv1.Change{Change: &changesv1.Change_CreateScopedGroup{CreateScopedGroup: &accessv1.CreateScopedGroupRequest{Scope: scope, Name: name}}}
}

func addMember(group string, members ...string) *changesv1.Change {
	return &changesv1.Change{Change: &changesv1.Change_AddMembers{AddMembers: &accessv1.AddGroupMembersRequest{Name: group, Members: members}}}
}

func grantRole(principal, role, on string) *changesv1.Change {
	return &changesv1.Change{Change: &changesv1.Change_Grant{Grant: &permissionsv1.GrantUserPermissionsAndRolesOnResourceRequest{
		UserId: principal, Roles: []string{role}, ResourceUri: on,
	}}}
}

// A transcript is a command line, its exit code, and all that it prints: first stdout, then stderr.
type transcript struct {
	command string
	code    int
	prints  string
}

func replay(t *testing.T, all ...transcript) {
	t.Helper()
	for _, want := range all {
		got := remit(t, strings.Fields(want.command)...)
		if got.code != want.code || !matches(got.stdout+got.stderr, trim(want.prints)) {
			t.Errorf("remit %s: exit code %d, and\n%s%s\nwant %d, and\n%s", want.command, got.code, got.stdout, got.stderr, want.code, trim(want.prints))
		}
	}
}

// shownRole is how the role commands print a role of /ws/1 with the permission read.
func shownRole(name string) string {
	return "Name:         " + name + "@/ws/1\nScope:        /ws/1\nDescription:  -\nPermissions:  read\nIncludes:     viewer\nProject:      production\nID:           <id>\n"
}

func TestScopedRoleCommands(t *testing.T) {
	t.Parallel()
	startTenants(t)
	const usage = "\nhint: run remit role <any> --help for usage\n"
	replay(t,
		transcript{"role create lead --scope /ws/1 --role viewer --dry-run", 0, "would create role lead@/ws/1\nnobody gains or loses access\n"},
		transcript{"role create lead --scope /ws/1/ --role viewer", 0, shownRole("lead")},
		transcript{"role create lead@/ws/1 --scope /ws/1", 2,
			"remit: role \"lead@/ws/1\" already exists\nhint: remit role update lead@/ws/1 --add-permission X adds to it; <any>\n"},
		transcript{"role create other@/ws/1 --role viewer", 0, shownRole("other")},
		transcript{"role create Lead --scope /ws/1 --role viewer", 0, shownRole("Lead") + "warning: role Lead@/ws/1 is new, and looks like lead@/ws/1\n"},
		transcript{"role get lead --scope /ws/1", 0, shownRole("lead")},
		transcript{"role update lead --scope /ws/1 --rename chief", 0, shownRole("chief")},
		transcript{"role update chief@/ws/1 --rename boss", 0, shownRole("boss")},
		transcript{"role update boss@/ws/1 --rename boss@/ws/2", 2, "remit: cannot rename <any>, because a scope never changes<any>\n"},
		transcript{"role delete boss --scope /ws/1 --yes", 0, "deleted role boss@/ws/1\n"},
		transcript{"role get reviewer@/ws/2 --scope /ws/1", 2,
			"remit: reviewer@/ws/2 has the scope /ws/2, but --scope is /ws/1: omit --scope, and use full names" + usage},
		transcript{"role create a/b --scope /ws/1", 2, "remit: invalid name a/b: with --scope, a name cannot contain a slash" + usage},
		transcript{"role delete viewer --scope / --yes", 2, "remit: --scope /: a scope must be below the root<any>" + usage},
		transcript{"role delete viewer --scope= --yes", 2, "remit: --scope \"\": must not be empty: specify a resource, such as /ws/1" + usage},
		transcript{"role create a --scope /ws/*", 2, "remit: --scope \"/ws/*\": <any>" + usage},
		transcript{"role list", 0,
			"NAME    PERMISSIONS  DESCRIPTION\nviewer  read         -\nnote: scoped roles are not listed: remit role list --scope / lists them\n"},
		transcript{"role list --scope /ws/2", 0, "NAME            PERMISSIONS  DESCRIPTION\nreviewer@/ws/2  read, write  -\n"},
		transcript{"role list --scope / --search review --limit 1", 0,
			"NAME            PERMISSIONS  DESCRIPTION\nreviewer@/ws/1  read, write  -\nMore results are available. To continue, add: --cursor <cursor>\n"},
		transcript{"permission delete write --yes", 0, "deleted permission write and removed it from 2 grants; it was in these roles: reviewer@/ws/1, reviewer@/ws/2\n"},
	)
	for _, command := range []string{
		"role create limited --scope /ws/1 --permission read --if amount<=5", "role create limited --scope /ws/1 --replace", "role get limited@/ws/1",
		"role update limited@/ws/1 --description x", "role update limited@/ws/1 --add-if amount<=6",
	} {
		var role struct{ Name, Scope string }
		if decode(t, command, &role); role.Name != "limited@/ws/1" || role.Scope != "/ws/1" {
			t.Errorf("remit %s: %+v", command, role)
		}
	}
}

func TestScopedGroupCommands(t *testing.T) {
	t.Parallel()
	startTenants(t)
	const ops = "Name:         group:ops@/ws/1\nScope:        /ws/1\nDescription:  -\nMembers:      ben\n"
	replay(t,
		transcript{"group create ops ben --scope /ws/1 --dry-run", 0, "would create group:ops@/ws/1 with 1 member\nnobody gains or loses access\n"},
		transcript{"group create ops ben --scope /ws/1", 0, ops},
		transcript{"group create ops --scope /ws/1", 2, "remit: group:ops@/ws/1 already exists\nhint: remit group add ops@/ws/1 MEMBER adds members; <any>\n"},
		transcript{"group get ops --scope /ws/1", 0, ops},
		transcript{"group get group:ops@/ws/1", 0, ops},
		transcript{"group add ops Anna --scope /ws/1", 0, "added 1 member to group:ops@/ws/1\nwarning: principal Anna is new, and looks like anna\n"},
		transcript{"group remove ops Anna --scope /ws/1", 0, "removed 1 member from group:ops@/ws/1\n"},
		transcript{"group members ops --scope /ws/1", 0, "MEMBER  GROUP\nben     group:ops@/ws/1\n"},
		transcript{"group list", 0, "No unscoped groups.\nnote: scoped groups are not listed: remit group list --scope / lists them\n"},
		transcript{"group list --scope /ws/1", 0, "GROUP            DESCRIPTION\ngroup:eng@/ws/1  -\ngroup:ops@/ws/1  -\n"},
		transcript{"group list --member anna", 0, "GROUP            DESCRIPTION\ngroup:eng@/ws/1  -\ngroup:eng@/ws/2  -\n"},
		transcript{"group list --member anna --scope /ws/2", 0, "GROUP            DESCRIPTION\ngroup:eng@/ws/2  -\n"},
		transcript{"group delete ops --scope /ws/1 --yes", 0, "deleted group:ops@/ws/1\n"},
	)
	if scope := field(t, "group create ops --scope /ws/2", "group.scope"); scope != "/ws/2" {
		t.Errorf("the scope is %s", scope)
	}
}

// A short name is never resolved. The hint has the full names that would be accepted, and no others.
func TestShortNamesLeadToFullNames(t *testing.T) {
	t.Parallel()
	startTenants(t)
	stage(t, "group create ops --scope /ws/1", "group create staff")
	const noGroup = "remit: group \"group:eng\" does not exist in the project: create it first\nhint: "
	noRole := func(name, hint string) string {
		return fmt.Sprintf("remit: role %q does not exist in project \"production\": create it first\nhint: %s shows the existing ones\n", name, hint)
	}
	const unknownGroup = "warning: group:eng does not exist in remit: this applies only to checks that name the group"
	replay(t,
		transcript{"grant anna --role reviewer --on /ws/1/doc", 2, noRole("reviewer", "did you mean reviewer@/ws/1? remit role list")},
		transcript{"grant anna --role reviewer --on /ws/3/doc", 2, noRole("reviewer", "remit role list")},
		transcript{"grant anna --role reviewer --on /ws/*/doc", 2, noRole("reviewer", "remit role list")},
		transcript{"grant anna --role viewer --scope /ws/1 --on /ws/1", 2, noRole("viewer@/ws/1", "did you mean viewer? remit role list --scope /ws/1")},
		transcript{"grant anna --role Reviewer@/ws/1 --on /ws/1", 2, noRole("Reviewer@/ws/1", "did you mean reviewer@/ws/1? remit role list --scope /ws/1")},
		transcript{"role get reviewer", 2, noRole("reviewer", "did you mean reviewer@/ws/1 or reviewer@/ws/2? remit role list")},
		transcript{"role create lead --scope /ws/2 --role reviewer", 2, noRole("reviewer", "did you mean reviewer@/ws/2? remit role list")},
		transcript{"role create lead --role reviewer", 2, noRole("reviewer", "remit role list")},
		transcript{"role delete reviewer --yes", 0, "role reviewer does not exist: nothing changed\nhint: did you mean reviewer@/ws/1 or reviewer@/ws/2?\n"},
		transcript{"grant ben --role reviewer --scope /ws/1 --on /ws/1/a", 0, "granted ben: role reviewer@/ws/1 on /ws/1/a\n"},
		transcript{"revoke ben --role reviewer --scope /ws/1 --on /ws/1/a", 0, "revoked from ben: role reviewer@/ws/1 on /ws/1/a\n"},
		transcript{"revoke ben --scope /ws/1 --on / --below --yes", 2, "remit: --scope applies only to --role: <any>\nhint: <any>\n"},
		transcript{"group add ops anna", 2, "remit: group \"group:ops\" does not exist<any>\nhint: did you mean group:ops@/ws/1? remit group list shows the existing ones\n"},
		transcript{"group remove ops group:eng --scope /ws/1", 0, "group:ops@/ws/1 has none of these members: nothing changed\nhint: did you mean group:eng@/ws/1?\n"},
		transcript{"group add ops group:eng --scope /ws/1 --dry-run", 2, noGroup + "did you mean group:eng@/ws/1? remit group list shows the existing ones\n"},
		transcript{"group add staff group:eng --dry-run", 2, noGroup + "remit group list shows the existing ones\n"},
		transcript{"grant group:eng --role viewer --on /ws/2/a", 0, "granted group:eng: role viewer on /ws/2/a\n" + unknownGroup + "; did you mean group:eng@/ws/2?\n"},
		transcript{"grant group:eng --role viewer --on /ws/3", 0, "granted group:eng: role viewer on /ws/3\n" + unknownGroup + "\n"},
	)
	says(t, cli.ExitOK, strings.Fields("revoke group:eng --role viewer --on /ws/1"), "hint: did you mean group:eng@/ws/1?\n")
	says(t, cli.ExitError, strings.Fields("revoke ben --role reviewer --on /ws/1/doc"), "did you mean reviewer@/ws/1?")
	says(t, cli.ExitError, strings.Fields("resource close /ws/1/x --keep group:eng --yes"), "hint: did you mean group:eng@/ws/1?\n")
	if got := remit(t, strings.Fields("group add ops group:eng --scope /ws/1")...); !strings.Contains(got.stderr, "did you mean group:eng@/ws/1?") {
		t.Errorf("%+v", got)
	}
}

func TestHintsRespectScopes(t *testing.T) {
	t.Parallel()
	startTenants(t)
	says(t, cli.ExitDenied, strings.Fields("check group:eng@/ws/1 write --on /ws/1/a --explain"),
		"to allow it: remit grant group:eng@/ws/1 --permission write --on /ws/1/a\n")
	got := remit(t, strings.Fields("check group:eng@/ws/1 write --on /ws/2 --explain")...)
	if !strings.HasSuffix(got.stdout, "  group:eng@/ws/1 can be granted access only on /ws/1 and below it\n") {
		t.Errorf("%+v", got)
	}
	stage(t, "grant dora --role viewer --on /WS/1")
	if got := remit(t, strings.Fields("revoke dora --role reviewer@/ws/1 --on /ws/1")...); strings.Contains(got.stderr, "/WS/1") {
		t.Errorf("%+v", got)
	}
}

// The commands that an import and a failed key creation suggest work.
func TestSuggestionsForTenants(t *testing.T) {
	t.Parallel()
	p := startTenants(t)
	follow := func(got outcome, pattern string) {
		t.Helper()
		match := regexp.MustCompile(pattern).FindStringSubmatch(got.stderr)
		if match == nil {
			t.Fatalf("no suggestion in %+v", got)
		}
		stage(t, match[1])
	}
	file := saved(t, "members.csv", "principal,group\nanna,group:ops@/ws/1\n")
	follow(remit(t, "import", file), `remit (group create ops --scope /ws/1)`)
	says(t, cli.ExitOK, []string{"import", file}, "imported 1 row")

	p.rejects = func(request any) error {
		apply, isApply := request.(*changesv1.ApplyRequest)
		if _, invalidates := request.(*organisationv1.InvalidateAPIKeyRequest); invalidates || isApply && !apply.DryRun {
			return status.Error(codes.Unavailable, "there is no leader")
		}
		return nil
	}
	failed := remit(t, "key", "create", "lost", "--scope", "/ws/1")
	p.rejects = nil
	follow(failed, `its secret is lost: remit (.+)`)
	says(t, cli.ExitOK, []string{"key", "list"}, "invalidated")
}

// In a project that does not use scopes, a full name is plain text, as in earlier releases.
func TestScopedNameWithoutScope(t *testing.T) {
	t.Parallel()
	startEmptyNode(t)
	const warning = "warning: the %[1]s %[2]s@/ws/1 is unscoped and can be used on any resource, because project production does not use scopes yet\n" +
		"hint: to create a scoped %[1]s, delete this one, then run: remit %[1]s create %[2]s --scope /ws/1\n"
	says(t, cli.ExitOK, strings.Fields("role create reviewer@/ws/1"), fmt.Sprintf(warning, "role", "reviewer"))
	says(t, cli.ExitOK, strings.Fields("group create eng@/ws/1"), fmt.Sprintf(warning, "group", "group:eng"))
	stage(t, "permission create read", "grant anna --role reviewer@/ws/1 --on /ws/2")
	says(t, cli.ExitDenied, strings.Fields("check group:eng@/ws/1 read --on /ws/2 --explain"), "to allow it: ")
	says(t, cli.ExitError, strings.Fields("role create reviewer --scope /ws/1"), "cannot start to use scopes")
	says(t, cli.ExitError, strings.Fields("group create eng --scope /ws/1"), "cannot start to use scopes")
	if name := field(t, "role update reviewer@/ws/1 --rename old", "name"); name != "old" {
		t.Errorf("renamed to %s", name)
	}
	stage(t, "group delete eng@/ws/1 --yes", "group create group:eng --scope /ws/1", "role create reviewer --scope /ws/1")
}

func TestScopesNeedAnUpgrade(t *testing.T) {
	t.Parallel()
	p := startTenants(t)
	writes := []string{"role create a --scope /ws/1", "role create a --scope /ws/1 --dry-run", "group create a --scope /ws/1", "principal remove anna --on /ws/1 --yes"}
	isNew := func(request any) bool {
		apply, isApply := request.(*changesv1.ApplyRequest)
		return strings.Contains(fmt.Sprintf("%T", request), "Scoped") || isApply && apply.Changes[0].GetRemoveResource() == nil
	}
	p.rejects = func(request any) error { // as an older node does
		if _, isApply := request.(*changesv1.ApplyRequest); isApply && isNew(request) {
			return reason.Error(codes.InvalidArgument, "INCOMPLETE_REQUEST", "the change is empty", nil)
		} else if isNew(request) {
			return status.Error(codes.Unimplemented, "unknown method")
		}
		return nil
	}
	for _, command := range append(writes, "role list --scope /", "group list --scope /") {
		says(t, cli.ExitError, strings.Fields(command), "the node does not support scopes\n", "runs an older version: upgrade every node\n")
	}
	replay(t,
		transcript{"role list", 0, "NAME    PERMISSIONS  DESCRIPTION\nviewer  read         -\n"},
		transcript{"resource remove /none --dry-run", 0, "nobody gains or loses access\n"})
	p.rejects = func(request any) error {
		if isNew(request) {
			return reason.Error(codes.FailedPrecondition, "LEVEL_TOO_LOW", "this requires level 18", map[string]string{"required": "18", "level": "17"})
		}
		return nil
	}
	for _, command := range writes {
		says(t, cli.ExitError, strings.Fields(command), "scopes require level 18, but the cluster is at level 17\n", "remit members shows")
	}
	lists(t, 2, "group list --member anna")
}

func TestRemovePrincipalFromResource(t *testing.T) {
	t.Parallel()
	p := startTenants(t)
	stage(t, "group create support anna")
	p.apply(grantRole("anna", "reviewer@/ws/1", "/ws/1/doc"), grantRole("anna", "viewer", "/ws/10"), grantRole("anna", "viewer", "/ws"),
		grantRole("anna", "viewer", "/ws/*/doc"), grantRole("group:support", "viewer", "/ws/1/x"))
	stage(t, "grant --everyone --role viewer --on /ws/1/public")
	const (
		warnings = "warning: anna still has role viewer on /ws\nwarning: anna still has role viewer on /ws/*/doc\n" +
			"warning: anna still has role viewer on /ws/1/x through group:support\n"
		remaining = warnings + "note: anna keeps what is granted to everyone, such as role viewer on /ws/1/public\n"
	)
	before := remit(t, "export").stdout
	replay(t,
		transcript{"principal remove anna --on /ws/1 --dry-run", 0, "1 principal loses access\n  anna loses write on /ws/1/doc\n"},
		transcript{"principal remove anna --on /ws/1", 2, "  anna loses write on /ws/1/doc\nremit: not confirmed, <any>\nhint: --yes removes without asking\n"},
		transcript{"principal remove anna --on= --yes", 2, "remit: --on \"\": must not be empty: specify a resource\nhint: <any>\n"},
		transcript{"principal remove anna --on /ws/1 --yes", 0, "removed 2 grants and memberships of anna on /ws/1 and below it\n" + remaining},
		transcript{"group list --member anna", 0, "GROUP            DESCRIPTION\ngroup:eng@/ws/2  -\ngroup:support    -\n"},
	)
	lists(t, 3, "grants anna")
	stage(t, "undo "+lastRevision(t)+" --yes")
	if after := remit(t, "export").stdout; after != before {
		t.Errorf("after the undo:\n%s\nwant\n%s", after, before)
	}
	replay(t,
		transcript{"principal remove anna --on /ws/1 --yes -o json", 0, "{\n  \"removed\": 2,\n  \"more\": false,\n  \"token\": \"<token>\"\n}\n" + warnings},
		transcript{"principal remove Ben --on /ws/2 --yes", 0,
			"there are no grants or memberships of Ben on /ws/2 and below it: nothing changed. Check the name and the path.\n" +
				"hint: Ben looks like ben: did you mean that?\n"})
	for i := range shownKept {
		p.apply(grantRole("group:support", "viewer", fmt.Sprint("/ws/1/", i)))
	}
	says(t, cli.ExitOK, strings.Fields("principal remove anna --on /ws/1 --yes"), "anna has more access there: remit where anna --below /ws/1 lists it\n")
}

func TestRemoveTenant(t *testing.T) {
	t.Parallel()
	p := startTenants(t)
	stage(t, "resource close /ws/1/a --yes", "resource close /ws/1/b --yes")
	p.apply(scopedRole("lead", "/ws/1/team"), scopedGroup("group:idle", "/ws/3"))
	const closed = "2 closed resources there stay closed: remit resource closed --on /ws/1 lists them\n"
	says(t, cli.ExitOK, strings.Fields("resource remove /ws/1 --dry-run"),
		"would delete 2 scoped roles: reviewer@/ws/1, lead@/ws/1/team\nwould delete 1 scoped group: group:eng@/ws/1\n"+closed+"2 principals lose access\n")
	says(t, cli.ExitOK, strings.Fields("resource remove /ws/3 --dry-run -o json"), "note: this would delete 1 scoped group: group:idle@/ws/3\n")
	says(t, cli.ExitError, strings.Fields("resource remove /ws/1"), "  deletes 1 scoped group: group:eng@/ws/1\n  "+closed,
		"nothing changed: this deletes 2 roles and 1 group, and takes effect immediately: 2 principals lose access\n")
	for _, c := range []transcript{
		{"resource remove /ws/1 --yes", 0, "removed 2 grants on /ws/1 and below it\ndeleted 2 roles and 1 group scoped there\n" + closed},
		{"resource remove /ws/3 --yes", 0, "deleted 1 group scoped on /ws/3 and below it\n"},
	} {
		before := tenantState(t)
		replay(t, c)
		lists(t, 1, "role list --scope /ws/2")
		stage(t, "undo "+lastRevision(t)+" --yes")
		if after := tenantState(t); after != before {
			t.Errorf("after the undo of %s:\n%s\nwant\n%s", c.command, after, before)
		}
	}
}

// tenantState is all grants, memberships, scoped roles and scoped groups.
func tenantState(t *testing.T) (all string) {
	t.Helper()
	for _, command := range []string{"export", "role list --scope / --limit 10000", "group list --scope / --limit 10000"} {
		all += remit(t, strings.Fields(command)...).stdout
	}
	return all
}

// The batches of a removal are one operation, also those that remove no grant.
func TestRemoveLargeTenant_Long(t *testing.T) {
	p := startTenants(t)
	p.grantMany("anna", "read", "/ws/1/doc/%d", 1100)
	var changes []*changesv1.Change
	for i := range 1100 {
		changes = append(changes, addMember("group:eng@/ws/1", fmt.Sprint("usr_", i)))
	}
	for i := range 150 {
		changes = append(changes, scopedRole(fmt.Sprint("role-", i), "/ws/1"))
	}
	p.apply(changes...)
	before := tenantState(t)
	for command, want := range map[string]string{
		"principal remove anna --on /ws/1 --yes": "removed 1101 grants and memberships of anna on /ws/1 and below it\n",
		"resource remove /ws/1 --yes -o json":    "{\n  \"removed\": 1102,\n  \"more\": false,\n  \"token\": \"<token>\",\n  \"deleted_roles\": 151,\n  \"deleted_groups\": 1\n}\n",
	} {
		p.requests = nil
		replay(t, transcript{command, 0, want})
		if calls := len(recorded[*changesv1.ApplyRequest](p)); calls < 2 {
			t.Errorf("%s took %d calls", command, calls)
		}
		stage(t, "undo "+lastRevision(t)+" --yes")
		if tenantState(t) != before {
			t.Errorf("one undo does not revert %s", command)
		}
	}
}

func TestMoveIsRejectedBeforeAnythingMoves(t *testing.T) {
	p := startTenants(t)
	p.grantMany("anna", "read", "/ws/1/doc/%03d", 600) // more than one batch
	p.apply(grantRole("ben", "reviewer@/ws/1", "/ws/1/doc/z"))
	stage(t, "revoke ben --role reviewer@/ws/1 --on /ws/1/doc")
	before := remit(t, "export").stdout
	for _, flag := range []string{"--yes", "--dry-run", ""} {
		replay(t,
			transcript{"resource move /ws/1 /ws/9 " + flag, 2, "remit: cannot move '/ws/1', because roles or groups have their scope <any>\n" +
				"hint: remit role list --scope /ws/1 and remit group list --scope /ws/1 show what is scoped there\n"},
			transcript{"resource move /ws/1/doc /ws/2/new " + flag, 2, "remit: \"reviewer@/ws/1\" can be used only on or below its scope '/ws/1', not on '/ws/2/new/z'\n" +
				"hint: nothing was moved: revoke the grants of scoped roles and groups on /ws/1/doc and below it, then run the same command again\n"})
	}
	if remit(t, "export").stdout != before {
		t.Error("a rejected move has moved grants")
	}
	replay(t, transcript{"resource move /ws/1/doc /ws/1/new --yes", 0, "moved 601 grants on /ws/1/doc and below it\n"})
}
