package access_test

import (
	"strings"
	"testing"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/testing/clitest"
)

// What everyone was granted is no grant of a principal that is called everyone.
func TestEveryone(t *testing.T) {
	t.Parallel()
	clitest.StartNode(t)
	const warning = "note: this makes /public and everything below it public, including to anonymous users\n"
	clitest.Expect(t, clitest.Outcome{Stdout: "everyone gains access\n  everyone gains document.read on /public\n", Stderr: warning},
		"grant", "--everyone", "--role", "viewer", "--on", "/public", "--dry-run")
	clitest.Expect(t, clitest.Outcome{Stdout: "granted everyone: role viewer on /public\n", Stderr: warning}, "grant", "--everyone", "--role", "viewer", "--on", "/public")
	clitest.Prints(t, "allowed\n", "check", "--everyone", "document.read", "--on", "/public/1")
	clitest.Stage(t, "grant everyone --role viewer --on /own")
	clitest.Prints(t, "allowed\n", strings.Fields("check everyone document.read --on /own")...)
	clitest.Expect(t, clitest.Outcome{Code: 1, Stdout: clitest.Trim(`
denied
  An anonymous user does not have document.read on /own.
  to grant it: remit grant --everyone --permission document.read --on /own
  for the full explanation, add --details
`)}, strings.Fields("check --everyone document.read --on /own --explain")...)
	clitest.Prints(t, clitest.Trim(`
PRINCIPAL   RESOURCE  THROUGH
'everyone'  /own      role viewer on /own
`), "who", "document.read", "--on", "/own")
	clitest.Prints(t, clitest.Trim(`
PRINCIPAL  RESOURCE  THROUGH
everyone   /public   role viewer on /public
`), "who", "document.read", "--on", "/public")
	clitest.Prints(t, "RESOURCE  ROLES   PERMISSIONS\n/public   viewer  -\n", "grants", "--everyone")
	clitest.Prints(t, "RESOURCE  THROUGH\n/public   role viewer on /public\n", "where", "--everyone")
	clitest.Prints(t, "revoked from everyone: role viewer on /public\n", "revoke", "--everyone", "--role", "viewer", "--on", "/public")
	for _, wrong := range [][]string{
		{"check", "", "document.read", "--on", "/public"}, {"grant", "--everyone", "anna", "--role", "viewer", "--on", "/a"},
		{"where", ""}, {"grants", "--everyone", "--ending", "7d"},
	} {
		if got := clitest.Remit(t, wrong...); got.Code != 2 || !strings.HasPrefix(got.Stderr, "remit: ") {
			t.Errorf("%q: %+v", wrong, got)
		}
	}
}

// A new installation has no outdated clients to warn about. A client that cannot handle closed resources finds out from its own request.
func TestCloseDoesNotWarn(t *testing.T) {
	t.Parallel()
	clitest.StartNode(t)
	clitest.Stage(t, "grant anna --role viewer --on /w")
	for _, flag := range []string{"--dry-run", "--yes"} {
		if got := clitest.Remit(t, "resource", "close", "/w/pay", flag); got.Code != 0 || got.Stderr != "" {
			t.Errorf("%s: %+v", flag, got)
		}
	}
	if got := clitest.Remit(t, "where", "anna", "document.read", "-o", "json"); got.Code != 2 || !strings.Contains(got.Stderr, "/w/pay") {
		t.Errorf("a list without --exceptions: %+v", got)
	}
}

// Who closes a resource sees who loses access, and can keep some.
func TestCloseResource(t *testing.T) {
	t.Parallel()
	clitest.StartNode(t)
	clitest.Stage(t, "grant anna --role viewer --on /w", "grant CN=ben,OU=hr --role editor --on /w", "grant carl --role viewer --on /*/pay",
		"group add engineering dora", "grant group:engineering --role viewer --on /w/pay")
	lost := "  CN=ben,OU=hr loses document.read on /w/pay\n  anna loses document.read on /w/pay\n  carl loses document.read on /w/pay\n"
	const unaffected = "note: closing does not affect grants on or below /w/pay, so these keep access: emil, group:engineering\n"
	clitest.Stage(t, "grant emil --role viewer --on /w/pay/june")
	clitest.Expect(t, clitest.Outcome{Stdout: "3 principals lose access\n" + lost, Stderr: unaffected}, "resource", "close", "/w/pay", "--dry-run")
	clitest.Expect(t, clitest.Outcome{Code: 2, Stderr: lost + unaffected + "remit: not confirmed, so nothing changed: this takes effect immediately: 3 principals lose access\n" +
		"hint: --yes closes without asking\n"}, "resource", "close", "/w/pay")
	clitest.Fails(t, "remit: nobody has no access to /w/pay to keep, so nothing changed\n"+
		"hint: check the name; --dry-run shows who would lose access\n", "resource", "close", "/w/pay", "--keep", "anna,nobody", "--yes")
	clitest.Prints(t, "allowed\n", "check", "carl", "document.read", "--on", "/w/pay")
	clitest.Expect(t, clitest.Outcome{Stdout: clitest.Trim(`
closed /w/pay: only grants on it or below it apply
CN=ben,OU=hr keeps role editor on /w/pay
anna keeps role viewer on /w/pay
`)}, "resource", "close", "/w/pay", "--keep", "CN=ben,OU=hr", "--keep", "anna, dora", "--yes")
	clitest.Prints(t, clitest.Trim(`
RESOURCE  EXCEPT  THROUGH
/*/pay    /w/pay  role viewer on /*/pay
`), "where", "carl", "document.read")
	clitest.Prints(t, clitest.Trim(`
PRINCIPAL     RESOURCE  THROUGH
CN=ben,OU=hr  /w/pay/1  role editor on /w/pay
anna          /w/pay/1  role viewer on /w/pay
dora          /w/pay/1  role viewer on /w/pay through group:engineering
`), "who", "document.read", "--on", "/w/pay/1")
	got := clitest.Remit(t, "check", "carl", "document.read", "--on", "/w/pay/1", "--explain")
	if want := "\n  /w/pay is closed, which blocks the grant of role viewer on /*/pay to carl.\n  changed 20"; got.Code != 1 || !strings.Contains(got.Stdout, want) {
		t.Errorf("explained with %+v, want %s", got, want)
	}
	clitest.Prints(t, "opened /w/pay: it inherits grants again\n", "resource", "open", "/w/pay", "--yes")
	clitest.Prints(t, "/w/pay is not closed: nothing changed\n", "resource", "open", "/w/pay", "--yes")
	clitest.Prints(t, "allowed\n", "check", "carl", "document.read", "--on", "/w/pay")
}

// Whoever keeps access gets each grant once, where it held: what is granted inside counts anyway.
func TestKeepOnce(t *testing.T) {
	t.Parallel()
	clitest.StartNode(t)
	clitest.Stage(t, "grant ben --role editor --on /w", "grant ben --role viewer --on /w/*/may", "grant ben --role viewer --on /w/pay/june")
	clitest.Expect(t, clitest.Outcome{Stdout: clitest.Trim(`
closed /w/pay: only grants on it or below it apply
ben keeps role editor on /w/pay
ben keeps role viewer on /w/pay/may
`)}, "resource", "close", "/w/pay", "--keep", "ben", "--yes")
}

// Who keeps access has it for as long as before, and no longer. Parts of a grant end at different times, and memberships do, too.
func TestKeepUntilTheSameEnd(t *testing.T) {
	t.Parallel()
	clitest.StartNode(t)
	const early, late, latest = "2100-01-01T00:00:00Z", "2100-02-01T00:00:00Z", "2100-03-01T00:00:00Z"
	clitest.Stage(t, "grant anna --role viewer --on /w", "grant anna --role editor --on /w --until "+early, "grant anna --permission document.read --on /*/pay/may --until "+late,
		"group add engineering ben --until "+late, "grant group:engineering --role viewer --on /w --until "+early, "grant group:engineering --role editor --on /w --until "+latest)
	clitest.Expect(t, clitest.Outcome{Stdout: clitest.Trim(`
closed /w/pay: only grants on it or below it apply
anna keeps document.read on /w/pay/may until 2100-02-01T05:30:00+05:30
anna keeps role viewer on /w/pay
anna keeps role editor on /w/pay until 2100-01-01T05:30:00+05:30
ben keeps role viewer on /w/pay until 2100-01-01T05:30:00+05:30
ben keeps role editor on /w/pay until 2100-02-01T05:30:00+05:30
`)}, "resource", "close", "/w/pay/", "--keep", "anna", "--keep", "ben", "--yes")
	clitest.Fails(t, "remit: carl has no access to /w/pay to keep, so nothing changed\nhint: the resource is already closed: use remit grant to give access to it\n",
		"resource", "close", "/w/pay", "--keep", "carl", "--yes")
}

// People see what is closed, also once all grants are gone from there or have moved.
func TestClosedResourcesStay(t *testing.T) {
	t.Parallel()
	clitest.StartNode(t)
	clitest.Prints(t, "No closed resources.\n", "resource", "closed")
	clitest.Stage(t, "grant anna --role viewer --on /w/pay", "resource close /w/pay --yes", "resource close /w/board --yes", "resource close /x --yes")
	clitest.Prints(t, "/w/board\n/w/pay\n", "resource", "closed", "--on", "/w")
	clitest.Prints(t, "{\n  \"closed_resources\": [\n    \"/x\"\n  ]\n}\n", "resource", "closed", "--on", "/x", "-o", "json")
	clitest.Prints(t, "moved 1 closed resource on /x and below it\n", "resource", "move", "/x", "/y", "--yes")
	clitest.Prints(t, "moved 1 grant on /w and below it\nmoved 2 closed resources\n", "resource", "move", "/w", "/v", "--yes")
	clitest.Prints(t, "removed 1 grant on /v and below it\n2 closed resources there stay closed: remit resource closed --on /v lists them\n", "resource", "remove", "/v", "--yes")
	clitest.Prints(t, "there are no grants on /y or below it: nothing changed. Check the path.\n/y stays closed\n", "resource", "remove", "/y", "--yes")
	clitest.Prints(t, "/v/board\n/v/pay\n/y\n", "resource", "closed")
}

// A name that stands for everybody elsewhere is one principal here. Each way to grant something to it says so.
func TestMistakenForEveryone(t *testing.T) {
	t.Parallel()
	clitest.StartNode(t)
	const mistaken = " is treated as the name of a single principal, not as everyone: "
	clitest.Expect(t, clitest.Outcome{Stdout: "granted 'everyone': role viewer on /a\n", Stderr: "warning: everyone" + mistaken + "to grant to everyone, use remit grant --everyone\n"},
		"grant", "everyone", "--role", "viewer", "--on", "/a")
	clitest.Stage(t, "grant everyone --role editor --on /a") // somebody who exists
	got := clitest.Remit(t, "import", clitest.Saved(t, "a.csv", "principal,role,resource\n*,viewer,/a\n*,viewer,/b\neveryone,viewer,/b\n"))
	if want := "warning: line 2: *" + mistaken + "to grant to everyone, use true in the everyone column\n"; got.Stderr != want {
		t.Errorf("imported with %+v, want %s", got, want)
	}
	clitest.Expect(t, clitest.Outcome{Stderr: "user:* has no grants.\nhint: to refer to everyone, use --everyone instead of a name\n"}, "grants", "user:*")
	clitest.Expect(t, clitest.Outcome{Stderr: "No matching changes in the organisation.\nhint: use --on to find grants to everyone on a resource\n"}, "history", "--principal", "user:*")
	got = clitest.Remit(t, "diff", "-f", clitest.Saved(t, "a.yaml", "owns: [/c]\ngrants:\n  /c: {'user:*': viewer}\n  /c/d: {'user:*': viewer}\n"))
	if want := "a.yaml:3:8: warning: user:*" + mistaken + "to grant to everyone, use the file's everyone section\n"; !strings.HasSuffix(got.Stderr, want) || strings.Count(got.Stderr, "\n") != 1 {
		t.Errorf("compared with %+v, want %s", got, want)
	}
}

// --keep copies what is stored, with its conditions and expiry, and nothing that did not apply before.
func TestKeepCopiesStoredGrants(t *testing.T) {
	t.Parallel()
	clitest.StartWithRestrictions(t).Deactivated("dora")
	const early, late = "2100-01-01T00:00:00Z", "2100-02-01T00:00:00Z"
	clitest.Stage(t, "grant anna --role small --role empty --on /w", "grant agent:x --role editor --on /w", "stop agent:x --yes", "grant corp/dora --role viewer --on /w",
		"resource close /w/pay/board --yes", "grant anna --role editor --on /*/pay/board",
		"group create inner", "group add engineering group:inner", "group add engineering ben --until "+early, "group add inner ben --until "+late,
		"grant group:engineering --role small --on /w", "grant --everyone --role small --on /v")
	const folder = " /project/production/resource/w"
	team := clitest.NarrowKey(t, "principal.assignment.list /principal/ben", "role.get /", "principal.assignment.create"+folder, "principal.assignment.delete"+folder)
	clitest.Expect(t, clitest.Outcome{Stdout: clitest.Trim(`
closed /w/team: only grants on it or below it apply
ben keeps role small if 'amount <= 500' on /w/team until 2100-02-01T05:30:00+05:30
`)}, "resource", "close", "/w/team", "--keep", "ben", "--yes", team)
	clitest.Expect(t, clitest.Outcome{Stdout: clitest.Trim(`
closed /w/pay: only grants on it or below it apply
anna keeps role empty, role small if 'amount <= 500' on /w/pay
agent:x keeps role editor on /w/pay
corp/dora keeps role viewer on /w/pay
`)}, "resource", "close", "/w/pay", "--keep", "anna,agent:x,corp/dora", "--yes")
	clitest.Says(t, cli.ExitOK, strings.Fields("resource close /v/a --keep carl --yes"), "carl keeps role small if 'amount <= 500' on /v/a\n")
	for check, code := range map[string]int{
		"anna pay --on /w/pay --value amount=500": cli.ExitOK, "anna pay --on /w/pay --value amount=501": cli.ExitDenied,
		"anna document.read --on /w/pay/board": cli.ExitDenied, "agent:x document.read --on /w/pay": cli.ExitDenied,
	} {
		clitest.Says(t, code, strings.Fields("check "+check))
	}
}
