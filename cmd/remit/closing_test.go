package main

import (
	"strings"
	"testing"
)

// What everyone was granted is no grant of a principal that is called everyone.
func TestEveryone(t *testing.T) {
	t.Parallel()
	startNode(t)
	const warning = "warning: this makes /public and everything below it public, including to anonymous users\n"
	expect(t, outcome{stdout: "everyone gains access\n  everyone gains document.read on /public\n", stderr: warning},
		"grant", "--everyone", "--role", "viewer", "--on", "/public", "--dry-run")
	expect(t, outcome{stdout: "granted everyone: role viewer on /public\n", stderr: warning}, "grant", "--everyone", "--role", "viewer", "--on", "/public")
	prints(t, "allowed\n", "check", "--everyone", "document.read", "--on", "/public/1")
	stage(t, "grant everyone --role viewer --on /own")
	prints(t, "allowed\n", strings.Fields("check everyone document.read --on /own")...)
	expect(t, outcome{code: 1, stdout: trim(`
denied
  everyone has document.read on /public
  roles with this permission: editor, viewer
  to allow it: remit grant --everyone --permission document.read --on /own
`)}, strings.Fields("check --everyone document.read --on /own --explain")...)
	prints(t, trim(`
PRINCIPAL   RESOURCE  THROUGH
'everyone'  /own      role viewer on /own
`), "who", "document.read", "--on", "/own")
	prints(t, trim(`
PRINCIPAL  RESOURCE  THROUGH
everyone   /public   role viewer on /public
`), "who", "document.read", "--on", "/public")
	prints(t, "RESOURCE  ROLES   PERMISSIONS\n/public   viewer  -\n", "grants", "--everyone")
	prints(t, "RESOURCE  THROUGH\n/public   role viewer on /public\n", "where", "--everyone")
	prints(t, "revoked from everyone: role viewer on /public\n", "revoke", "--everyone", "--role", "viewer", "--on", "/public")
	for _, wrong := range [][]string{
		{"check", "", "document.read", "--on", "/public"}, {"grant", "--everyone", "anna", "--role", "viewer", "--on", "/a"},
		{"where", ""}, {"grants", "--everyone", "--ending", "7d"},
	} {
		if got := remit(t, wrong...); got.code != 2 || !strings.HasPrefix(got.stderr, "remit: ") {
			t.Errorf("%q: %+v", wrong, got)
		}
	}
}

// A new installation has no outdated clients to warn about. A client that cannot handle closed resources finds out from its own request.
func TestCloseDoesNotWarn(t *testing.T) {
	t.Parallel()
	startNode(t)
	stage(t, "grant anna --role viewer --on /w")
	for _, flag := range []string{"--dry-run", "--yes"} {
		if got := remit(t, "resource", "close", "/w/pay", flag); got.code != 0 || got.stderr != "" {
			t.Errorf("%s: %+v", flag, got)
		}
	}
	if got := remit(t, "where", "anna", "document.read", "-o", "json"); got.code != 2 || !strings.Contains(got.stderr, "/w/pay") {
		t.Errorf("a list without --exceptions: %+v", got)
	}
}

// Who closes a resource sees who loses access, and can keep some.
func TestCloseResource(t *testing.T) {
	t.Parallel()
	startNode(t)
	stage(t, "grant anna --role viewer --on /w", "grant CN=ben,OU=hr --role editor --on /w", "grant carl --role viewer --on /*/pay",
		"group add engineering dora", "grant group:engineering --role viewer --on /w/pay")
	lost := "  CN=ben,OU=hr loses document.read on /w/pay\n  anna loses document.read on /w/pay\n  carl loses document.read on /w/pay\n"
	expect(t, outcome{stdout: "3 principals lose access\n" + lost}, "resource", "close", "/w/pay", "--dry-run")
	expect(t, outcome{code: 2, stderr: lost + "remit: not confirmed, so nothing changed: this takes effect immediately: 3 principals lose access\n" +
		"hint: --yes closes without asking\n"}, "resource", "close", "/w/pay")
	fails(t, "remit: nobody has no access to /w/pay to keep, so nothing changed\n"+
		"hint: check the name; --dry-run shows who would lose access\n", "resource", "close", "/w/pay", "--keep", "anna,nobody", "--yes")
	prints(t, "allowed\n", "check", "carl", "document.read", "--on", "/w/pay")
	expect(t, outcome{stdout: trim(`
closed /w/pay: only grants on it or below it apply
CN=ben,OU=hr keeps role editor on /w/pay
anna keeps role viewer on /w/pay
`)}, "resource", "close", "/w/pay", "--keep", "CN=ben,OU=hr", "--keep", "anna, dora", "--yes")
	prints(t, trim(`
RESOURCE  EXCEPT  THROUGH
/*/pay    /w/pay  role viewer on /*/pay
`), "where", "carl", "document.read")
	prints(t, trim(`
PRINCIPAL     RESOURCE  THROUGH
CN=ben,OU=hr  /w/pay/1  role editor on /w/pay
anna          /w/pay/1  role viewer on /w/pay
dora          /w/pay/1  role viewer on /w/pay through group:engineering
`), "who", "document.read", "--on", "/w/pay/1")
	got := remit(t, "check", "carl", "document.read", "--on", "/w/pay/1", "--explain")
	if want := "\n  /w/pay is closed: role viewer on /*/pay does not apply there\n  closed 20"; got.code != 1 || !strings.Contains(got.stdout, want) {
		t.Errorf("explained with %+v, want %s", got, want)
	}
	prints(t, "opened /w/pay: it inherits grants again\n", "resource", "open", "/w/pay", "--yes")
	prints(t, "/w/pay is not closed: nothing changed\n", "resource", "open", "/w/pay", "--yes")
	prints(t, "allowed\n", "check", "carl", "document.read", "--on", "/w/pay")
}

// Whoever keeps access gets each grant once, where it held: what is granted inside counts anyway.
func TestKeepOnce(t *testing.T) {
	t.Parallel()
	startNode(t)
	stage(t, "grant ben --role editor --on /w", "grant ben --role viewer --on /w/*/may", "grant ben --role viewer --on /w/pay/june")
	expect(t, outcome{stdout: trim(`
closed /w/pay: only grants on it or below it apply
ben keeps role editor on /w/pay
ben keeps role viewer on /w/pay/may
`)}, "resource", "close", "/w/pay", "--keep", "ben", "--yes")
}

// Who keeps access has it for as long as before, and no longer. Parts of a grant end at different times, and memberships do, too.
func TestKeepUntilTheSameEnd(t *testing.T) {
	t.Parallel()
	startNode(t)
	const early, late, latest = "2100-01-01T00:00:00Z", "2100-02-01T00:00:00Z", "2100-03-01T00:00:00Z"
	stage(t, "grant anna --role viewer --on /w", "grant anna --role editor --on /w --until "+early, "grant anna --permission document.read --on /*/pay/may --until "+late,
		"group add engineering ben --until "+late, "grant group:engineering --role viewer --on /w --until "+early, "grant group:engineering --role editor --on /w --until "+latest)
	expect(t, outcome{stdout: trim(`
closed /w/pay: only grants on it or below it apply
anna keeps document.read on /w/pay/may until 2100-02-01T05:30:00+05:30
anna keeps role viewer on /w/pay
anna keeps role editor on /w/pay until 2100-01-01T05:30:00+05:30
ben keeps role viewer on /w/pay until 2100-01-01T05:30:00+05:30
ben keeps role editor on /w/pay until 2100-02-01T05:30:00+05:30
`)}, "resource", "close", "/w/pay/", "--keep", "anna", "--keep", "ben", "--yes")
	fails(t, "remit: carl has no access to /w/pay to keep, so nothing changed\nhint: the resource is already closed: use remit grant to give access to it\n",
		"resource", "close", "/w/pay", "--keep", "carl", "--yes")
}

// People see what is closed, also once all grants are gone from there or have moved.
func TestClosedResourcesStay(t *testing.T) {
	t.Parallel()
	startNode(t)
	prints(t, "No closed resources.\n", "resource", "closed")
	stage(t, "grant anna --role viewer --on /w/pay", "resource close /w/pay --yes", "resource close /w/board --yes", "resource close /x --yes")
	prints(t, "/w/board\n/w/pay\n", "resource", "closed", "--on", "/w")
	prints(t, "{\n  \"closed_resources\": [\n    \"/x\"\n  ]\n}\n", "resource", "closed", "--on", "/x", "-o", "json")
	prints(t, "moved 1 closed resource on /x and below it\n", "resource", "move", "/x", "/y", "--yes")
	prints(t, "moved 1 grant on /w and below it\nmoved 2 closed resources\n", "resource", "move", "/w", "/v", "--yes")
	prints(t, "removed 1 grant on /v and below it\n2 closed resources there stay closed: remit resource closed --on /v lists them\n", "resource", "remove", "/v", "--yes")
	prints(t, "there are no grants on /y or below it: nothing changed. Check the path.\n/y stays closed\n", "resource", "remove", "/y", "--yes")
	prints(t, "/v/board\n/v/pay\n/y\n", "resource", "closed")
}

// A name that stands for everybody elsewhere is one principal here. Each way to grant something to it says so.
func TestMistakenForEveryone(t *testing.T) {
	t.Parallel()
	startNode(t)
	const mistaken = " is treated as the name of a single principal, not as everyone: "
	expect(t, outcome{stdout: "granted 'everyone': role viewer on /a\n", stderr: "warning: everyone" + mistaken + "to grant to everyone, use remit grant --everyone\n"},
		"grant", "everyone", "--role", "viewer", "--on", "/a")
	stage(t, "grant everyone --role editor --on /a") // somebody who exists
	got := remit(t, "import", saved(t, "a.csv", "principal,role,resource\n*,viewer,/a\n*,viewer,/b\neveryone,viewer,/b\n"))
	if want := "warning: line 2: *" + mistaken + "to grant to everyone, use true in the everyone column\n"; got.stderr != want {
		t.Errorf("imported with %+v, want %s", got, want)
	}
	expect(t, outcome{stderr: "user:* has no grants.\nhint: to refer to everyone, use --everyone instead of a name\n"}, "grants", "user:*")
	expect(t, outcome{stderr: "No matching changes in the organisation.\nhint: use --on to find grants to everyone on a resource\n"}, "history", "--principal", "user:*")
	got = remit(t, "diff", "-f", saved(t, "a.yaml", "owns: [/c]\ngrants:\n  /c: {'user:*': viewer}\n  /c/d: {'user:*': viewer}\n"))
	if want := "a.yaml:3:8: warning: user:*" + mistaken + "to grant to everyone, use the file's everyone section\n"; !strings.HasSuffix(got.stderr, want) || strings.Count(got.stderr, "\n") != 1 {
		t.Errorf("compared with %+v, want %s", got, want)
	}
}

// Exports tell everyone from a principal that is called so, and imports bring both back.
func TestEveryoneInFiles(t *testing.T) {
	t.Parallel()
	startNode(t)
	stage(t, "grant --everyone --role viewer --on /public", "grant everyone --role editor --on /own", "resource close /public/drafts --yes")
	const note = "note: /public/drafts is closed, which a table cannot express: --format yaml includes closed resources\n"
	const asTable = `principal,role,permission,resource,group,until,everyone
,viewer,,/public,,,true
everyone,editor,,/own,,,
group:engineering,viewer,,/shared,,,
`
	expect(t, outcome{stdout: asTable, stderr: note}, "export")
	prints(t, "principal,role,permission,resource,group,until\neveryone,editor,,/own,,\n", "export", "--on", "/own")
	expect(t, outcome{stderr: note, stdout: trim(`
{"role":"viewer","resource":"/public","everyone":true}
{"principal":"everyone","role":"editor","resource":"/own"}
{"principal":"group:engineering","role":"viewer","resource":"/shared"}
`)}, "export", "--format", "jsonl")
	asYAML, asLines := remit(t, "export", "--format", "yaml").stdout, remit(t, "export", "--format", "jsonl").stdout
	for _, file := range [][]string{{"import", saved(t, "a.csv", asTable)}, {"import", saved(t, "a.jsonl", asLines)}, {"apply", "-f", saved(t, "a.yaml", asYAML)}} {
		stage(t, "revoke --everyone --on /public --yes", "revoke everyone --on /own --yes", "resource open /public/drafts --yes")
		if got := remit(t, file...); got.code != 0 {
			t.Errorf("%q: %+v", file, got)
		}
		if got := remit(t, "export").stdout; got != asTable {
			t.Errorf("%q leads to\n%s", file, got)
		}
	}
	expect(t, outcome{stdout: asTable, stderr: note}, "export") // which only the last file could close again
	stage(t, "import "+saved(t, "less.csv", "everyone,role,resource\nTRUE,editor,/public\n")+" --replace-below /public --yes")
	prints(t, "RESOURCE  ROLES   PERMISSIONS\n/public   editor  -\n", "grants", "--everyone")
	got := remit(t, "import", saved(t, "wrong.csv", "principal,everyone,role,resource\nanna,true,viewer,/a\n,maybe,viewer,/a\n,,viewer,/a\n\"group:\x01everyone\",,viewer,/a\n"))
	for _, want := range []string{"it names both everyone and anna: remove one of them", "must be true or false, not maybe", "the principal is missing", "U+0001"} {
		if got.code != 2 || !strings.Contains(got.stderr, want) {
			t.Errorf("%+v, want %s", got, want)
		}
	}
}
