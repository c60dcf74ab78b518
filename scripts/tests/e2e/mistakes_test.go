package e2e

import (
	"bytes"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/remit-io/remit/scripts/framework/harness"
)

// TestPlausibleMistakes makes mistakes with grants at a real node. Each ends with a
// refusal or a warning that says what is wrong.
func TestPlausibleMistakes(t *testing.T) {
	t.Parallel()
	node := serve(t.TempDir()).start(t).serves()
	path := builtBinary(t)
	remit := func(args ...string) (stdout, stderr string, ok bool) {
		t.Helper()
		cmd := exec.Command(path, args...)
		cmd.Env = []string{endAtOnce, "REMIT_ADDR=" + node.GRPC, "REMIT_KEY=" + rootKey}
		cmd.SysProcAttr = harness.DieWithParent()
		cmd.Stdin = strings.NewReader("") // no terminal
		var out, errs bytes.Buffer
		cmd.Stdout, cmd.Stderr = &out, &errs
		err := cmd.Run()
		return out.String(), errs.String(), err == nil
	}
	for _, command := range []string{
		"permission create document.read",
		"permission create document.write",
		"role create editor --permission document.write",
		"grant usr_1 --role editor --on /project/456/documents",
		"grant usr_1 --permission document.read --on /project/456/documents/789",
		"grant usr_2 --role editor --on /project/456",
		"grant usr_3 --permission document.read --on /project",
		"grant josé --permission document.read --on /project",
		"group create staff anna",
	} {
		if _, stderr, ok := remit(strings.Fields(command)...); !ok || stderr != "" {
			t.Fatalf("remit %s: %s", command, stderr)
		}
	}

	secret, created, _ := remit("key", "create", "ci")
	key := "key:" + regexp.MustCompile(`\((.*)\)`).FindStringSubmatch(created)[1]

	self, _, _ := remit("whoami")
	organisation := regexp.MustCompile(`default \((.*)\)`).FindStringSubmatch(self)[1]

	for _, test := range []struct {
		args           []string
		ok             bool
		stdout, stderr string // what they begin with
	}{
		// Who types a name in another way hears nothing about it, and is told what was probably meant.
		{[]string{"grants", "USR_1"}, true, "", "USR_1 has no grants.\nhint: USR_1 looks like usr_1: did you mean that?\n"},
		{[]string{"grants", "usr_1", "--on", "/PROJECT/"}, true, "",
			"usr_1 has no grants on exactly /PROJECT.\nhint: /PROJECT looks like /project: did you mean that?\n"},
		{[]string{"where", "usr_1", "--below", "/PROJECT/"}, true, "",
			"usr_1 does not have any permission on /PROJECT or below it.\nhint: /PROJECT looks like /project: did you mean that?\n"},
		{[]string{"who", "--on", "/PROJECT", "--below"}, true, "",
			"Nobody has any permission on /PROJECT.\nhint: /PROJECT looks like /project: did you mean that?\n"},
		{[]string{"who", "--on", "/elsewhere", "--below"}, true, "", "Nobody has any permission on /elsewhere.\n"},
		{[]string{"check", "jose\u0301", "document.write", "--on", "/a", "--explain"}, false,
			`denied
  Project production has no record of ` + "jose\u0301" + `.
  Did you mean "jos\u00e9" instead of "jose\u0301"?
  for the full explanation, add --details
`, ""},
		{[]string{"group", "remove", "staff", "ANNA"}, true, "group:staff has none of these members: nothing changed\n",
			"hint: ANNA looks like anna: did you mean that?\n"},
		{[]string{"revoke", "USR_1", "--on", "/", "--below", "--yes"}, true, "USR_1 had no grants on / and below it: nothing changed\n",
			"hint: a similar name has grants: remit revoke usr_1 --on / --below\n"},
		{[]string{"revoke", "usr_1", "--on", "/Project/456/", "--below", "--yes"}, true, "usr_1 had no grants on /Project/456 and below it: nothing changed\n",
			"hint: a similar name has grants: remit revoke usr_1 --on /project/456 --below\n"},
		{[]string{"grant", "usr_1", "--role", "Editor", "--on", "/a"}, false, "",
			"remit: role \"Editor\" does not exist in project \"production\": create it first\n" +
				"hint: did you mean editor? remit role list shows the existing ones\n"},
		{[]string{"who", "Document.Read", "--on", "/a"}, false, "",
			"remit: permission \"Document.Read\" does not exist in project \"production\": create it first\n" +
				"hint: did you mean document.read? remit permission list shows the existing ones\n"},
		{[]string{"group", "members", "Staff"}, false, "",
			"remit: group \"group:Staff\" does not exist in project \"production\": create it first\n" +
				"hint: did you mean group:staff? remit group list shows the existing ones\n"},
		{[]string{"group", "members", "nobody"}, false, "",
			"remit: group \"group:nobody\" does not exist in project \"production\": create it first\n" +
				"hint: remit group list shows the existing ones\n"},
		{[]string{"grant", "J\xfcrgen", "--role", "editor", "--on", "/a"}, false, "",
			"remit: $'J\\xfcrgen' is not valid UTF-8\nhint: switch your terminal to UTF-8"}, // as in a Latin-1 terminal

		{[]string{"permission", "create", "Document.Read"}, true, "Name:         Document.Read\n",
			"warning: permission Document.Read is new, and looks like document.read" + "\n"},
		{[]string{"role", "create", "\u0435ditor "}, true, "Name:         '\u0435ditor '\n",
			`warning: role $'\xd0\xb5ditor ' is new, and looks like editor` + "\n"},
		{[]string{"role", "update", "\u0435ditor ", "--rename", "Editor"}, true, "Name:         Editor\n",
			"warning: role Editor is new, and looks like editor\n"},
		{[]string{"grant", "Usr_1", "--role", "editor", "--on", "/Project/456"}, true, "granted Usr_1: role editor on /Project/456\n",
			"warning: principal Usr_1 is new, and looks like usr_1\nwarning: resource /Project is new, and looks like /project\n"},
		{[]string{"grant", "“ben”", "--role", "editor", "--on", "/project/456"}, true, "granted “ben”: role editor on /project/456\n",
			"warning: the quotes are treated as part of the principal's name: “ben”\n"},
		{[]string{"grant", key, "--role", "editor", "--on", "/project/456"}, true, "granted " + key + ": role editor on /project/456\n",
			"warning: this grant does not change the key's admin permissions: use remit admin grant for that\n"},
		{[]string{"admin", "grant", "anna", "--role", "viewer", "--on", "/"}, true, "granted anna: role viewer on /organisation/",
			"warning: no one can use this grant: specify a key as key:ID "},
		// The advice can be run as it is.
		{[]string{"history", "--key", strings.TrimSpace(secret)}, false, "",
			"remit: Permission denied: missing required permission 'principal.assignment.get' on resource '/organisation/" + organisation +
				"/project/production'\nhint: remit whoami shows your key's admin permissions; an owner can grant it: " +
				"remit admin grant " + key + " --permission principal.assignment.get --on /project/production\n"},
		{[]string{"revoke", "usr_1", "--role", "editor", "--on", "/project/456/documents"}, true,
			"revoked from usr_1: role editor on /project/456/documents\n" +
				"usr_1 still has permission document.read on /project/456/documents/789\n", ""},
		{[]string{"revoke", "usr_3", "--permission", "document.read", "--on", "/project/456"}, true,
			"usr_3 did not have this on exactly /project/456: nothing changed\n" +
				"usr_3 still has permission document.read from /project\n", ""},
		{[]string{"revoke", "usr_33", "--permission", "document.read", "--on", "/project/456"}, true,
			"usr_33 has no grants on /project/456, above it or below it: nothing changed. Check the name.\n", ""},
		{[]string{"grant", "usr_1", "--role", "editor", "--on", "C:/Program Files/Git/project/456"}, false, "",
			`remit: invalid resource URI "C:/Program Files/Git/project/456": it must start with '/'` + "\n" +
				"hint: Git Bash converts arguments that start with / to Windows paths: export MSYS_NO_PATHCONV=1 to prevent that\n"},
		{[]string{"revoke", "usr_1", "--on", "/project/456", "--below"}, false, "",
			"remit: not confirmed, so nothing changed: this revokes all grants of usr_1 on /project/456 and below it: " +
				"permission document.read on /project/456/documents/789\n"},
		{[]string{"revoke", "usr_1", "--on", "/project/456", "--below", "--yes"}, true,
			"revoked from usr_1: permission document.read on /project/456/documents/789\n", ""},
		{[]string{"grant", "*", "--role", "editor", "--on", "/public"}, true, "granted *: role editor on /public\n",
			"warning: * is treated as the name of a single principal, not as everyone: to grant to everyone, use remit grant --everyone\n"},
		{[]string{"revoke", "*", "--on", "/public", "--yes"}, true, "revoked from *: role editor on /public\n", ""},
		{[]string{"principals", "--limit", "1", "-o", "json"}, true, "{\n  \"principals\": [\n    \"Usr_1\"\n  ],\n", "More results are available. To continue, add: --cursor "},
		{[]string{"role", "delete", "editor"}, true, "deleted role editor and removed it from 4 grants\n",
			"confirmation skipped (no terminal): deleted role editor and removed it from 4 grants\n"},

		{[]string{"grant", "zoe", "--permission", "document.read", "--on", "/public/1\u200b"}, true,
			`granted zoe: permission document.read on $'/public/1\xe2\x80\x8b'` + "\n",
			`warning: resource $'/public/1\xe2\x80\x8b' contains spaces or invisible characters that are easy to miss: ` +
				"without them it is /public/1\n"},
		{[]string{"grant", "zoe", "--permission", "document.read", "--on", "/caf\u00e9"}, true, "granted zoe: permission document.read on /caf\u00e9\n", ""},
		{[]string{"grant", "zoe", "--permission", "document.read", "--on", "/cafe\u0301"}, true, // as typed on a Mac
			"granted zoe: permission document.read on /cafe\u0301\n",
			`warning: resource $'/cafe\xcc\x81' is new, and looks like $'/caf\xc3\xa9'` + "\n"},
		{[]string{"group", "add", "staff", " u0020 "}, true, "added 1 member to group:staff\n",
			"warning: principal ' u0020 ' contains spaces or invisible characters that are easy to miss: without them it is u0020\n"},
		{[]string{"grant", "anna,ben", "--permission", "document.read", "--on", "/project/456"}, true, "granted anna,ben: permission document.read on /project/456\n",
			"warning: anna,ben is treated as one principal: specify each one separately\n"},
		{[]string{"grant", "Berg, Anna", "--permission", "document.read", "--on", "/project/456,/project/457"}, true,
			"granted 'Berg, Anna': permission document.read on /project/456,/project/457\n",
			"warning: /project/456,/project/457 is treated as one resource: specify each one separately\n"},
		{[]string{"grant", "CN=anna,OU=eng", "--permission", "document.read", "--on", "/project/456"}, true, "granted CN=anna,OU=eng: permission document.read on /project/456\n", ""},
		{[]string{"group", "create", "eng", "dora,emil"}, true, "Name:         group:eng\n",
			"warning: dora,emil is treated as one principal: specify each one separately\n"},
	} {
		stdout, stderr, ok := remit(test.args...)
		if ok != test.ok || !strings.HasPrefix(stdout, test.stdout) || !strings.HasPrefix(stderr, test.stderr) || test.stderr == "" && stderr != "" {
			t.Errorf("remit %q: success %v, stdout\n%s\nand stderr\n%s\nwant %v,\n%s\nand\n%s", test.args, ok, stdout, stderr, test.ok, test.stdout, test.stderr)
		}
	}
}
