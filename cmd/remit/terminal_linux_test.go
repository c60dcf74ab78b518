package main

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/remit-io/remit/cmd/remit/cli"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

// atTerminal runs a command line whose user has typed something.
func atTerminal(t *testing.T, typed string, args ...string) outcome {
	t.Helper()
	_, terminal := openTerminal(t, typed)
	var stdout, stderr bytes.Buffer
	code := run(t.Context(), t, args, terminal, &stdout, &stderr)
	return outcome{code, stdout.String(), stderr.String()}
}

// openTerminal returns both ends of a terminal whose user has typed something.
func openTerminal(t *testing.T, typed string) (user, terminal *os.File) {
	t.Helper()
	user, err := os.OpenFile("/dev/ptmx", os.O_RDWR, 0)
	if err != nil {
		t.Skipf("this machine has no terminals: %v", err)
	}
	t.Cleanup(func() { user.Close() })
	number, err := unix.IoctlGetInt(int(user.Fd()), unix.TIOCGPTN)
	if err == nil {
		err = unix.IoctlSetPointerInt(int(user.Fd()), unix.TIOCSPTLCK, 0) // 0 unlocks it
	}
	if err != nil {
		t.Fatal(err)
	}
	terminal, err = os.OpenFile(fmt.Sprintf("/dev/pts/%d", number), os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Skipf("this machine has no terminals: %v", err)
	}
	t.Cleanup(func() { terminal.Close() })
	if _, err := user.WriteString(typed); err != nil {
		t.Fatal(err)
	}
	return user, terminal
}

func TestConfirmAsks(t *testing.T) {
	t.Parallel()
	startEmptyNode(t)
	id := field(t, "organisation create acme", "organisation.id")
	want := outcome{cli.ExitError, "", "Delete organisation acme (<id>, created YYYY-MM-DDThh:mm:ssZ) with all its projects, keys, roles and grants? This cannot be undone. Type yes to continue: \n" +
		"remit: not confirmed, so nothing changed: this deletes organisation acme (<id>, created YYYY-MM-DDThh:mm:ssZ) with all its projects, keys, roles and grants\n" +
		"hint: --yes deletes without asking\n"}
	if got := atTerminal(t, "\x04", "organisation", "delete", id); got.code != want.code || got.stdout != "" || !matches(got.stderr, want.stderr) { // Ctrl-D
		t.Errorf("%+v", got)
	}
}

// The deletion of a group is final only if the history cannot keep it.
func TestGroupDeleteSaysIfItCanBeUndone(t *testing.T) {
	t.Parallel()
	f := startProxy(t)
	stage(t, "group create team anna")
	expect := func(ending string) {
		t.Helper()
		if got := atTerminal(t, "no\n", "group", "delete", "team"); !strings.Contains(got.stderr, "Delete group:team and its grants?"+ending+" Type yes") {
			t.Errorf("%+v", got)
		}
	}
	expect("")
	for large, ending := range map[*changesv1.TooLargeToUndo]string{
		{Groups: []string{"group:team"}}:                         " This cannot be undone.",
		{HistoryMaxBytes: new(int64(1 << 20))}:                   " This cannot be undone.",
		{HistoryMaxBytes: new(int64(1 << 20)), Incomplete: true}: "",
	} {
		script(f, func(context.Context, any) ([]*changesv1.ApplyResponse, error) {
			return []*changesv1.ApplyResponse{{Effect: &changesv1.Effect{TooLargeToUndo: large}}}, nil
		})
		expect(ending)
	}
}

// An import that takes access away asks first, since a part of the table may be missing.
func TestImportAsks(t *testing.T) {
	t.Parallel()
	startNode(t)
	stage(t, "grant anna --role editor --on /workspace/1", "grant ben --role editor --on /workspace/2")
	file := saved(t, "w.csv", "user,role,path\nanna,editor,/workspace/1\n")
	got := atTerminal(t, "no\n", "import", file, "--replace-below", "/workspace")
	if got.code != cli.ExitError || !strings.HasPrefix(got.stderr, "This revokes 1 of 2 grants on /workspace and below it, which are not in the file. Type yes to continue: ") {
		t.Errorf("%+v", got)
	}
	if got := atTerminal(t, "yes\n", "import", file, "--replace-below", "/workspace"); got.code != cli.ExitOK || got.stdout != "imported 1 row: 1 change\n" {
		t.Errorf("%+v", got)
	}
	if got := atTerminal(t, "", "import", file, "--replace-below", "/workspace"); got.code != cli.ExitOK || got.stderr != "" { // there is nothing to ask
		t.Errorf("%+v", got)
	}
}

// Many programs take y, so people type it.
func TestConfirmWithOneLetter(t *testing.T) {
	t.Parallel()
	startEmptyNode(t)
	stage(t, "role create writer")
	if got := atTerminal(t, "y\n", "role", "delete", "writer"); got.code != cli.ExitError || !strings.HasSuffix(got.stderr, "\nhint: type the full word yes; --yes deletes without asking\n") {
		t.Errorf("%+v", got)
	}
}

// At a terminal, a deletion says what ends, and asks.
func TestDeleteAtTerminal(t *testing.T) {
	t.Parallel()
	f := startProxy(t)
	stage(t, "permission create a", "role create empty", "role create editor --permission a",
		"grant usr_123 --role empty --on /a", "grant usr_123 --role empty --on /b", "grant usr_123 --permission a --on /c")
	ask := func(deed, args string) {
		t.Helper()
		want := "This " + deed + ". Type yes to continue: remit: not confirmed, so nothing changed: this " + deed + "\nhint: --yes deletes without asking\n"
		if got := atTerminal(t, "no\n", strings.Fields(args)...); got != (outcome{cli.ExitError, "", want}) {
			t.Errorf("%s:\n%s\nwant\n%s", args, got.stderr, want)
		}
	}
	ask("deletes role empty and removes it from 2 grants, held by these principals: usr_123", "role delete empty")
	const permission = "deletes permission a and removes it from 1 grant and from these roles: editor"
	ask(permission+"; 1 principal loses access", "permission delete a")
	ask(permission, "permission delete a -o json")

	f.edits = func(response any) error {
		if role, ok := response.(*permissionsv1.GetRoleResponse); ok {
			role.Grants = nil // an older release does not count them
		}
		return nil
	}
	ask("deletes role empty and removes it from all grants, held by these principals: usr_123", "role delete empty")
	for i := range 5 { // as many as it names
		stage(t, fmt.Sprintf("grant usr_%d --role empty --on /a", i), fmt.Sprintf("grant other_%d --permission a --on /a", i))
	}
	ask("deletes role empty and removes it from all grants, held by these principals: usr_0, usr_1, usr_123, usr_2, usr_3, …", "role delete empty")
	lists(t, 2, "role list")
	lists(t, 1, "permission list")
	if got := atTerminal(t, "yes\n", "role", "delete", "empty"); got.code != cli.ExitOK || got.stdout != "deleted role empty\n" || !strings.HasSuffix(got.stderr, "Type yes to continue: ") {
		t.Errorf("%+v", got)
	}
}

// The question about a scoped role names who has it, and a removal that only deletes scoped records can be undone, too.
func TestTenantAtTerminal(t *testing.T) {
	t.Parallel()
	p := startTenants(t)
	got := atTerminal(t, "no\n", "role", "delete", "reviewer", "--scope", "/ws/1")
	if !strings.HasPrefix(got.stderr, "This deletes role reviewer@/ws/1 and removes it from 1 grant, held by these principals: ben;") {
		t.Errorf("%+v", got)
	}
	if asked := last[*accessv1.ListHoldersRequest](t, p); asked.ResourceUri != "/ws/1" {
		t.Errorf("it looks for them with %v", asked)
	}
	stage(t, "group create idle --scope /ws/3")
	user, terminal := openTerminal(t, "")
	if code := run(t.Context(), t, strings.Fields("resource remove /ws/3 --yes"), strings.NewReader(""), io.Discard, terminal); code != cli.ExitOK {
		t.Fatalf("exit code %d", code)
	}
	_, _ = fmt.Fprintln(terminal, "end")
	if line, _ := bufio.NewReader(user).ReadString('\n'); strings.TrimSpace(line) != "to undo: remit undo "+lastRevision(t) {
		t.Errorf("it says %q", line)
	}
}

// /dev/null, which cron and many scripts give a command, is no terminal.
func TestDeleteWithDevNull(t *testing.T) {
	t.Parallel()
	startEmptyNode(t)
	stage(t, "role create writer")
	null, err := os.Open(os.DevNull)
	if err != nil {
		t.Fatal(err)
	}
	defer null.Close()
	var stdout, stderr bytes.Buffer
	if code := run(t.Context(), t, []string{"role", "delete", "writer"}, null, &stdout, &stderr); code != cli.ExitOK {
		t.Errorf("exit code %d: %s", code, &stderr)
	}
	lists(t, 0, "role list")
}

// Whoever takes access from many hears how many, and is asked if there is a terminal.
func TestLossIsSaid(t *testing.T) {
	t.Parallel()
	startEmptyNode(t)
	stage(t, "permission create a", "permission create b", "role create editor --permission a --permission b", "group create team", "group add team anna",
		"grant group:team --role editor --on /x")
	const loss = "1 principal loses access"
	for _, args := range []string{"role update editor --remove-permission b", "group remove team anna", "role delete editor", "permission delete a", "group delete team"} {
		if got := atTerminal(t, "no\n", strings.Fields(args)...); got.code != cli.ExitError || !strings.Contains(got.stderr, loss) || !strings.Contains(got.stderr, "nothing changed") {
			t.Errorf("%s, at a terminal: %+v", args, got)
		}
		if got := remit(t, strings.Fields(args+" --dry-run")...); got.code != cli.ExitOK || !strings.Contains(got.stdout, loss+"\n  anna loses ") {
			t.Errorf("%s --dry-run: %+v", args, got)
		}
	}
	stage(t, "grant carl --permission a --on /y")
	for args, want := range map[string]string{
		"grant ben --permission a --on /x":            "1 principal gains access\n  ben gains a on /x\n",
		"grant ben --permission a --on /x --until 8h": "1 principal gains access\n  ben gains a on /x until <any>\n",
		"group add team ben":                          "1 principal gains access\n  ben gains a on /x\n  ben gains b on /x\n",
		"revoke carl --permission a --on /y":          loss + "\n  carl loses a on /y\n",
		"revoke carl --on / --below":                  loss + "\n  carl loses a on /y\n",
	} {
		prints(t, want, strings.Fields(args+" --dry-run")...)
	}
	if got := remit(t, "where", "ben"); strings.Contains(got.stdout, "/x") {
		t.Errorf("a dry run granted something: %+v", got)
	}
	if got := remit(t, "revoke", "dora", "--on", "/", "--below", "--dry-run"); got.code != cli.ExitOK || !strings.Contains(got.stdout, "nothing changed") {
		t.Errorf("a dry run of nothing: %+v", got)
	}
	if got := atTerminal(t, "no\n", "role", "update", "editor", "--remove-permission", "b"); !strings.HasPrefix(got.stderr, "  anna loses b on /x\n  group:team loses b on /x\nWith this change, "+loss) {
		t.Errorf("it does not say first who: %+v", got)
	}
	if got := remit(t, "role", "update", "editor", "--remove-permission", "b"); got.code != cli.ExitOK || !strings.Contains(got.stderr, loss) {
		t.Errorf("without a terminal: %+v", got)
	}
	if got := remit(t, "role", "update", "editor", "--add-permission", "b", "--yes"); got.code != cli.ExitOK || got.stderr != "" {
		t.Errorf("with --yes: %+v", got)
	}
}

// People hear how to take back what took access from somebody. Scripts do not.
func TestHintAtUndo(t *testing.T) {
	t.Parallel()
	startEmptyNode(t)
	for _, args := range []string{
		"role update editor --remove-permission a", "role create editor --replace", "group remove team anna", "principal remove anna", "role delete editor", "permission delete a",
	} {
		stage(t, "permission create a --replace", "role create editor --permission a --replace", "group create team anna --replace", "grant group:team --role editor --on /a")
		user, terminal := openTerminal(t, "")
		var stdout bytes.Buffer
		if code := run(t.Context(), t, strings.Fields(args+" --yes"), strings.NewReader(""), &stdout, terminal); code != cli.ExitOK {
			t.Errorf("%s: exit code %d", args, code)
		}
		fmt.Fprintln(terminal, "end")
		var said strings.Builder
		for lines := bufio.NewScanner(user); lines.Scan() && strings.TrimSpace(lines.Text()) != "end"; {
			said.WriteString(lines.Text() + "\n")
		}
		if !strings.HasSuffix(said.String(), "to undo: remit undo "+lastRevision(t)+"\n") {
			t.Errorf("%s says %q", args, said.String())
		}
	}
}

// Who lost access while somebody thought about the question does not keep it.
func TestKeepWhatIsStillThere(t *testing.T) {
	t.Parallel()
	startNode(t)
	stage(t, "grant ben --role editor --on /w")
	user, terminal := openTerminal(t, "")
	said := ""
	var stderr questions = func(text string) {
		if said += text; strings.Contains(text, "Type yes") {
			stage(t, "revoke ben --role editor --on /w")
			fmt.Fprintln(user, "yes")
		}
	}
	if code := run(t.Context(), t, strings.Fields("resource close /w/pay --keep ben"), terminal, io.Discard, stderr); code != cli.ExitError || !strings.Contains(said, "was modified after") {
		t.Errorf("exit code %d: %s", code, said)
	}
	expect(t, outcome{stderr: "ben has no grants.\n"}, "grants", "ben")
}

// questions hears what is written.
type questions func(text string)

func (q questions) Write(text []byte) (int, error) {
	q(string(text))
	return len(text), nil
}
