package api_test

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/testing/clitest"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
)

// The question about a scoped role names who has it, and a removal that only deletes scoped records can be undone, too.
func TestTenantAtTerminal(t *testing.T) {
	t.Parallel()
	p := clitest.StartTenants(t)
	got := clitest.AtTerminal(t, "no\n", "role", "delete", "reviewer", "--scope", "/ws/1")
	if !strings.HasPrefix(got.Stderr, "This deletes role reviewer@/ws/1 and removes it from 1 grant, held by these principals: ben;") {
		t.Errorf("%+v", got)
	}
	if asked := clitest.Last[*accessv1.ListHoldersRequest](t, p); asked.ResourceUri != "/ws/1" {
		t.Errorf("it looks for them with %v", asked)
	}
	clitest.Stage(t, "group create idle --scope /ws/3")
	user, terminal := clitest.OpenTerminal(t, "")
	if code := clitest.Run(t.Context(), t, strings.Fields("resource remove /ws/3 --yes"), strings.NewReader(""), io.Discard, terminal); code != cli.ExitOK {
		t.Fatalf("exit code %d", code)
	}
	_, _ = fmt.Fprintln(terminal, "end")
	if line, _ := bufio.NewReader(user).ReadString('\n'); strings.TrimSpace(line) != "to undo: remit undo "+clitest.LastRevision(t) {
		t.Errorf("it says %q", line)
	}
}

// Whoever takes access from many hears how many, and is asked if there is a terminal.
func TestLossIsSaid(t *testing.T) {
	t.Parallel()
	clitest.StartEmptyNode(t)
	clitest.Stage(t, "permission create a", "permission create b", "role create editor --permission a --permission b", "group create team", "group add team anna",
		"grant group:team --role editor --on /x")
	const loss = "1 principal loses access"
	for _, args := range []string{"role update editor --remove-permission b", "group remove team anna", "role delete editor", "permission delete a", "group delete team"} {
		if got := clitest.AtTerminal(t, "no\n", strings.Fields(args)...); got.Code != cli.ExitError || !strings.Contains(got.Stderr, loss) || !strings.Contains(got.Stderr, "nothing changed") {
			t.Errorf("%s, at a terminal: %+v", args, got)
		}
		if got := clitest.Remit(t, strings.Fields(args+" --dry-run")...); got.Code != cli.ExitOK || !strings.Contains(got.Stdout, loss+"\n") || !strings.Contains(got.Stdout, "\n  anna loses ") {
			t.Errorf("%s --dry-run: %+v", args, got)
		}
	}
	clitest.Stage(t, "grant carl --permission a --on /y")
	for args, want := range map[string]string{
		"grant ben --permission a --on /x":            "1 principal gains access\n  ben gains a on /x\n",
		"grant ben --permission a --on /x --until 8h": "1 principal gains access\n  ben gains a on /x until <any>\n",
		"group add team ben":                          "1 principal gains access\n  ben gains a on /x\n  ben gains b on /x\n",
		"revoke carl --permission a --on /y":          loss + "\n  carl loses a on /y\n",
		"revoke carl --on / --below":                  loss + "\n  carl loses a on /y\n",
	} {
		clitest.Prints(t, want, strings.Fields(args+" --dry-run")...)
	}
	if got := clitest.Remit(t, "where", "ben"); strings.Contains(got.Stdout, "/x") {
		t.Errorf("a dry run granted something: %+v", got)
	}
	if got := clitest.Remit(t, "revoke", "dora", "--on", "/", "--below", "--dry-run"); got.Code != cli.ExitOK || !strings.Contains(got.Stdout, "nothing changed") {
		t.Errorf("a dry run of nothing: %+v", got)
	}
	if got := clitest.AtTerminal(t, "no\n", "role", "update", "editor", "--remove-permission", "b"); !strings.HasPrefix(got.Stderr, "  role editor loses b\n  anna loses b on /x\n  group:team loses b on /x\nWith this change, "+loss) {
		t.Errorf("it does not say first who: %+v", got)
	}
	if got := clitest.Remit(t, "role", "update", "editor", "--remove-permission", "b"); got.Code != cli.ExitOK || !strings.Contains(got.Stderr, loss) {
		t.Errorf("without a terminal: %+v", got)
	}
	if got := clitest.Remit(t, "role", "update", "editor", "--add-permission", "b", "--yes"); got.Code != cli.ExitOK || got.Stderr != "" {
		t.Errorf("with --yes: %+v", got)
	}
}

// People hear how to take back what took access from somebody. Scripts do not.
func TestHintAtUndo(t *testing.T) {
	t.Parallel()
	clitest.StartEmptyNode(t)
	for _, args := range []string{
		"role update editor --remove-permission a", "role create editor --replace", "group remove team anna", "principal remove anna", "role delete editor", "permission delete a",
	} {
		clitest.Stage(t, "permission create a --replace", "role create editor --permission a --replace", "group create team anna --replace", "grant group:team --role editor --on /a")
		user, terminal := clitest.OpenTerminal(t, "")
		var stdout bytes.Buffer
		if code := clitest.Run(t.Context(), t, strings.Fields(args+" --yes"), strings.NewReader(""), &stdout, terminal); code != cli.ExitOK {
			t.Errorf("%s: exit code %d", args, code)
		}
		fmt.Fprintln(terminal, "end")
		var said strings.Builder
		for lines := bufio.NewScanner(user); lines.Scan() && strings.TrimSpace(lines.Text()) != "end"; {
			said.WriteString(lines.Text() + "\n")
		}
		if !strings.Contains(said.String(), "to undo: remit undo "+clitest.LastRevision(t)+"\n") {
			t.Errorf("%s says %q", args, said.String())
		}
	}
}
