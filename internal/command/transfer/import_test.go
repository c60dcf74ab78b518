package transfer_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/testing/clitest"
	"github.com/remit-io/remit/scripts/framework/testsize"
)

func TestImport(t *testing.T) {
	t.Parallel()
	clitest.StartNode(t)
	file := clitest.Saved(t, "people.csv", "Login;Role;Folder;Until;Phone\nanna;editor;/workspace/1;;1\nben;edtor;/workspace/2;;2\nAnna;viewer;workspace;;3\n")
	wrong := filepath.Join(t.TempDir(), "wrong.csv")
	clitest.Says(t, cli.ExitError, []string{"import", file, "--rejected", wrong},
		"note: unused columns: Phone\n", "line 3: role edtor does not exist: did you mean editor?\n", "line 4: invalid resource URI \"workspace\"",
		"nothing changed: 2 of 3 rows are invalid")
	clitest.Says(t, cli.ExitOK, []string{"principals"}, "group:engineering\n")
	clitest.Says(t, cli.ExitError, []string{"import", file, "--skip-bad", "--exit-code"}, "--exit-code requires --dry-run")
	clitest.Says(t, cli.ExitError, []string{"import", clitest.Saved(t, "wide.csv", "user,role,path,"+strings.Repeat("x,", 30)+"y\na,none,/x\n")}, "x, x and 11 more\n")
	clitest.Says(t, cli.ExitError, []string{"import", file, "--rejected", file}, "would overwrite the file being imported")
	clitest.Says(t, cli.ExitOK, []string{"import", clitest.Saved(t, "empty.csv", "user,role,path\n")}, "the table has no rows: nothing changed")

	clitest.Says(t, cli.ExitOK, []string{"import", file, "--skip-bad", "--dry-run"}, "anna gains document.read on /workspace/1")
	if out := clitest.Says(t, cli.ExitOK, []string{"principals"}); strings.Contains(out, "anna") {
		t.Errorf("a dry run changed something: %s", out)
	}
	clitest.Says(t, cli.ExitOK, []string{"import", file, "--skip-bad"}, "imported 1 row: 1 change; skipped 2")
	clitest.Says(t, cli.ExitOK, []string{"import", file, "--skip-bad"}, "imported 1 row: already up to date")

	text, err := os.ReadFile(wrong)
	if err != nil {
		t.Fatal(err)
	}
	mended := clitest.Saved(t, "mended.csv", strings.NewReplacer("edtor;", "editor;", ";workspace;", ";/Workspace;").Replace(string(text)))
	clitest.Says(t, cli.ExitOK, []string{"import", mended}, "imported 2 rows: 2 changes",
		"line 3: principal Anna is new, and looks like anna, which already exists", "line 3: resource /Workspace is new, and looks like /workspace, which already exists")

	members := clitest.Saved(t, "members.jsonl", `{"user":"dora","group":"engineering"}`+"\n"+`{"user":"emil","group":"group:engineering","until":"2099-01-01"}`)
	clitest.Says(t, cli.ExitOK, []string{"import", members, "--dry-run"}, "dora gains document.read on /shared")
	clitest.Says(t, cli.ExitOK, []string{"import", members, "-o", "json"}, `"changed": 2`, `"operation": "import `)
	clitest.Says(t, cli.ExitOK, []string{"group", "members", "engineering"}, "dora", "emil")
}

// A table whose columns have other names needs one flag for each.
func TestImportNamesColumns(t *testing.T) {
	t.Parallel()
	clitest.StartNode(t)
	file := clitest.Saved(t, "leute.csv", "Kennung;Rolle;Ordner\nanna;editor;/workspace\n")
	clitest.Says(t, cli.ExitOK, []string{"import", file, "--column", "principal=Kennung", "--column", "role=Rolle", "--column", "resource=Ordner"}, "imported 1 row: 1 change")
	clitest.Says(t, cli.ExitError, []string{"import", file, "--column", "role=Rolle", "--column", "role=Ordner"}, "specifies two columns for role")
}

// What a file has never reaches the terminal as a command for it.
func TestImportShowsTexts(t *testing.T) {
	t.Parallel()
	clitest.StartNode(t)
	for _, text := range []string{"name\x1b[2J,phone\n", "user,role,path\nanna\x1b[2J,editor,/x\nben,ed\x1b[2Jitor,x\x1b[2J\n", "user,role,path,x\x1b[2J\nanna,none,/x\n"} {
		got := clitest.Remit(t, "import", clitest.Saved(t, "a.csv", text))
		if got.Code != cli.ExitError || strings.Contains(got.Stdout+got.Stderr, "\x1b") {
			t.Errorf("%q: %d, %q", text, got.Code, got.Stderr)
		}
	}
}

func TestImportReplaces(t *testing.T) {
	t.Parallel()
	clitest.StartNode(t)
	clitest.Stage(t, "grant anna --role editor --on /workspace/1", "grant anna --role viewer --on /workspace/1", "grant ben --permission document.read --on /workspace",
		"grant ben --role editor --on /workspace-old", "grant dora --role editor --on /workspace/2 --until 2099-01-01", "grant emil --role editor --on /workspace/3")
	file := clitest.Saved(t, "w.csv", "user,role,path,until\nanna,editor,/workspace/1,\ndora,editor,/workspace/2,2098-01-01\nemil,editor,/workspace/3,\nfay,viewer,/workspace/4,\n")
	replace := []string{"import", file, "--replace-below", "/workspace/"}
	clitest.Says(t, cli.ExitError, append(replace, "--skip-bad"), "--replace-below cannot be combined with --skip-bad")
	clitest.Says(t, cli.ExitOK, append(replace, "--dry-run"), "fay gains document.read on /workspace/4", "ben loses document.read on /workspace")
	clitest.Says(t, cli.ExitOK, replace, "imported 4 rows: 4 changes")
	ends := clitest.Saved(t, "ends.csv", "user,role,path,until\nanna,editor,/workspace/1,2098-01-01T00:00Z\ndora,editor,/workspace/2,\nemil,editor,/workspace/3,\nfay,viewer,/workspace/4,\n")
	clitest.Says(t, cli.ExitDenied, []string{"import", ends, "--replace-below", "/workspace", "--dry-run", "--exit-code"}, "access expires earlier for 1 principal, access lasts longer for 1 principal\n", "2 grants would get a different expiry\n"+
		"  dora: role editor on /workspace/2 without expiry\n  anna: role editor on /workspace/1 until 209")
	clitest.Says(t, cli.ExitOK, append(replace, "--dry-run"), "nothing would change")
	want := `PRINCIPAL  RESOURCE
anna /workspace/1 role editor on /workspace/1
dora /workspace/2 role editor on /workspace/2 until 2098-01-0
emil /workspace/3 role editor on /workspace/3
fay /workspace/4 role viewer on /workspace/4`
	held := regexp.MustCompile(` +`).ReplaceAllString(clitest.Says(t, cli.ExitOK, []string{"who", "document.read", "--on", "/workspace", "--below"}), " ")
	for _, line := range strings.Split(want, "\n")[1:] {
		if !strings.Contains(held, line) {
			t.Errorf("there is no %q in\n%s", line, held)
		}
	}
	if strings.Count(held, "\n") != 5 {
		t.Errorf("there is more than the file has:\n%s", held)
	}
	clitest.Says(t, cli.ExitOK, []string{"grants", "ben"}, "/workspace-old")

	empty := clitest.Saved(t, "empty.csv", "user,role,path\n")
	clitest.Says(t, cli.ExitError, []string{"import", empty, "--replace-below", "/workspace"}, "not confirmed, so nothing changed: this revokes all grants on /workspace and below it (4), because the file has none")
	clitest.Says(t, cli.ExitError, []string{"import", clitest.Saved(t, "none.csv", ""), "--replace-below", "/workspace", "--yes"}, "the file is empty")
	clitest.Says(t, cli.ExitOK, []string{"import", empty, "--replace-below", "/workspace", "--yes"}, "4 changes")
	clitest.Says(t, cli.ExitOK, []string{"who", "document.read", "--on", "/workspace", "--below"}, "")
}

// One undo takes back an import that is more than one call.
func TestImportIsOneOperation_Long(t *testing.T) {
	testsize.Slow(t)
	clitest.StartNode(t)
	var rows strings.Builder
	rows.WriteString("user,role,path\n")
	for i := range 10_500 {
		fmt.Fprintf(&rows, "user_%d,editor,/many/%d\n", i%100, i)
	}
	file := clitest.Saved(t, "many.csv", rows.String())
	// Each principal counts once, however many calls the file takes.
	clitest.Says(t, cli.ExitDenied, []string{"import", file, "--dry-run", "--exit-code"},
		"100 principals gain access\n  at least 96 principals gain document.read",
		"\n  … this covers only the first 10000 differences, and omits 4 principals with new access: --details")
	if listed := strings.Count(clitest.Succeeds(t, "import", file, "--dry-run", "--details").Stdout, " gains document.read on "); listed != 10_500 {
		t.Errorf("--details lists %d differences", listed)
	}
	clitest.Says(t, cli.ExitOK, []string{"import", file, "--reason", "moving"}, "imported 10500 rows: 10500 changes")
	clitest.Says(t, cli.ExitOK, []string{"import", file, "--dry-run", "--exit-code"}, "nobody gains or loses access")
	revision := regexp.MustCompile(`"revision": (\d+)`).FindStringSubmatch(clitest.Says(t, cli.ExitOK, []string{"history", "--limit", "1", "-o", "json"}))
	if revision == nil {
		t.Fatal("the history has no revision")
	}
	clitest.Says(t, cli.ExitOK, []string{"undo", revision[1], "--yes"})
	if left := clitest.Says(t, cli.ExitOK, []string{"principals"}); strings.Contains(left, "user_") {
		t.Errorf("there is still %s", left)
	}
}
