package role_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/testing/clitest"
)

// shownRole is how the role commands print a role of /ws/1 with the permission read.
func shownRole(name string) string {
	return "Name:         " + name + "@/ws/1\nScope:        /ws/1\nDescription:  -\nPermissions:  read\nIncludes:     viewer\nProject:      production\nID:           <id>\n"
}

func TestScopedRoleCommands(t *testing.T) {
	t.Parallel()
	clitest.StartTenants(t)
	const usage = "\nhint: run remit role <any> --help for usage\n"
	clitest.Replay(t,
		clitest.Transcript{"role create lead --scope /ws/1 --role viewer --dry-run", 0, "would create role lead@/ws/1\nnobody gains or loses access\n"},
		clitest.Transcript{"role create lead --scope /ws/1/ --role viewer", 0, shownRole("lead")},
		clitest.Transcript{"role create lead@/ws/1 --scope /ws/1", 2,
			"remit: role \"lead@/ws/1\" already exists\nhint: remit role update lead@/ws/1 --add-permission X adds to it; <any>\n"},
		clitest.Transcript{"role create other@/ws/1 --role viewer", 0, shownRole("other")},
		clitest.Transcript{"role create Lead --scope /ws/1 --role viewer", 0, shownRole("Lead") + "warning: role Lead@/ws/1 is new, and looks like lead@/ws/1\n"},
		clitest.Transcript{"role get lead --scope /ws/1", 0, shownRole("lead")},
		clitest.Transcript{"role update lead --scope /ws/1 --rename chief", 0, shownRole("chief")},
		clitest.Transcript{"role update chief@/ws/1 --rename boss", 0, shownRole("boss")},
		clitest.Transcript{"role update boss@/ws/1 --rename boss@/ws/2", 2, "remit: cannot rename <any>, because a scope never changes<any>\n"},
		clitest.Transcript{"role delete boss --scope /ws/1 --yes", 0, "deleted role boss@/ws/1\n"},
		clitest.Transcript{"role get reviewer@/ws/2 --scope /ws/1", 2,
			"remit: reviewer@/ws/2 has the scope /ws/2, but --scope is /ws/1: omit --scope, and use full names" + usage},
		clitest.Transcript{"role create a/b --scope /ws/1", 2, "remit: invalid name a/b: with --scope, a name cannot contain a slash" + usage},
		clitest.Transcript{"role delete viewer --scope / --yes", 2, "remit: --scope /: a scope must be below the root<any>" + usage},
		clitest.Transcript{"role delete viewer --scope= --yes", 2, "remit: --scope \"\": must not be empty: specify a resource, such as /ws/1" + usage},
		clitest.Transcript{"role create a --scope /ws/*", 2, "remit: --scope \"/ws/*\": <any>" + usage},
		clitest.Transcript{"role list", 0,
			"NAME    PERMISSIONS  DESCRIPTION\nviewer  read         -\nnote: scoped roles are not listed: remit role list --scope / lists them\n"},
		clitest.Transcript{"role list --scope /ws/2", 0, "NAME            PERMISSIONS  DESCRIPTION\nreviewer@/ws/2  read, write  -\n"},
		clitest.Transcript{"role list --scope / --search review --limit 1", 0,
			"NAME            PERMISSIONS  DESCRIPTION\nreviewer@/ws/1  read, write  -\nMore results are available. To continue, add: --cursor <cursor>\n"},
		clitest.Transcript{"permission delete write --yes", 0, "deleted permission write and removed it from 2 grants; it was in these roles: reviewer@/ws/1, reviewer@/ws/2\n"},
	)
	for _, command := range []string{
		"role create limited --scope /ws/1 --permission read --if amount<=5", "role create limited --scope /ws/1 --replace", "role get limited@/ws/1",
		"role update limited@/ws/1 --description x", "role update limited@/ws/1 --add-if amount<=6",
	} {
		var role struct{ Name, Scope string }
		if clitest.Decode(t, command, &role); role.Name != "limited@/ws/1" || role.Scope != "/ws/1" {
			t.Errorf("remit %s: %+v", command, role)
		}
	}
}

// In a project that does not use scopes, a full name is plain text, as in earlier releases.
func TestScopedNameWithoutScope(t *testing.T) {
	t.Parallel()
	clitest.StartEmptyNode(t)
	const warning = "warning: the %[1]s %[2]s@/ws/1 is unscoped and can be used on any resource, because project production does not use scopes yet\n" +
		"hint: to create a scoped %[1]s, delete this one, then run: remit %[1]s create %[2]s --scope /ws/1\n"
	clitest.Says(t, cli.ExitOK, strings.Fields("role create reviewer@/ws/1"), fmt.Sprintf(warning, "role", "reviewer"))
	clitest.Says(t, cli.ExitOK, strings.Fields("group create eng@/ws/1"), fmt.Sprintf(warning, "group", "group:eng"))
	clitest.Stage(t, "permission create read", "grant anna --role reviewer@/ws/1 --on /ws/2")
	clitest.Says(t, cli.ExitDenied, strings.Fields("check group:eng@/ws/1 read --on /ws/2 --explain"), "to grant it: ")
	clitest.Says(t, cli.ExitError, strings.Fields("role create reviewer --scope /ws/1"), "cannot start to use scopes")
	clitest.Says(t, cli.ExitError, strings.Fields("group create eng --scope /ws/1"), "cannot start to use scopes")
	if name := clitest.Field(t, "role update reviewer@/ws/1 --rename old", "name"); name != "old" {
		t.Errorf("renamed to %s", name)
	}
	clitest.Stage(t, "group delete eng@/ws/1 --yes", "group create group:eng --scope /ws/1", "role create reviewer --scope /ws/1")
}
