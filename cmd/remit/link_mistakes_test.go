package main

import (
	"strings"
	"testing"

	"github.com/remit-io/remit/cmd/remit/cli"
)

func TestLinkMistakes(t *testing.T) {
	t.Parallel()
	startNode(t)
	stage(t, "grant --everyone --role viewer --on /f/1/public")
	answers(t, "resource link /f/2/ --to /f/1", 0, "linked /f/2 to /f/1\n", "")
	answers(t, "resource unlink /f/2/ --from /f/1/ --dry-run", 0, "nobody gains or loses access\n", "")
	says(t, 0, strings.Fields("resource link /f/3 --to /f/1/public/a"), "makes /f/3 public too")
	for command, want := range map[string]string{
		"link /f/4 --to /f/3":               "makes /f/4 public too",
		"link /f/5 --to /f/1,/f/2":          "treated as one resource",
		"name /f/1,/f/2 Plans":              "treated as one resource",
		"unlink /f/1 --from /f/2":           "swap the two resources",
		"unlink /f/2 --from /f":             "inherits without a link",
		"unlink /f/2 --from /f/9 --dry-run": "/f/2 is not linked to /f/9",
		"unlink /f/9 --from /f/2 --dry-run": "/f/9 is not linked to /f/2",
	} {
		says(t, 0, strings.Fields("resource "+command), want)
	}
	says(t, cli.ExitError, strings.Fields("resource link /f/2 /f/1"), "its parent with --to")
	says(t, cli.ExitError, strings.Fields("link /f/2 --to /f/1"), `did you mean "resource link"?`)
	says(t, 1, strings.Fields("check anna document.read --on /d --parent /f/1,/f/2"), "repeat --parent")
	says(t, 0, []string{"resource", "link", "/f/6", "--to", "/f/1 "}, "easy to miss")
	says(t, 0, []string{"export", "--links"}, "trims the whitespace around names such as '/f/1 '")
}

func TestLinkMistakesInFiles(t *testing.T) {
	t.Parallel()
	startNode(t)
	stage(t, "grant anna --role viewer --on /f/top", "resource link /f/2 --to /f/top", "resource link /f/3 --to /f/top")
	private := saved(t, "private.csv", linksHeader+"/f/2,,\n/f/3,/f/top,\n/f/3,,Plans\n/f/4,,\n")
	says(t, 0, []string{"import", private}, "warning: line 2: the parent is empty, but")
	if got := remit(t, "import", private, "--replace-below", "/f"); got.code != 0 || strings.Contains(got.stderr, "warning") {
		t.Errorf("with --replace-below: %+v", got)
	}
	ids := saved(t, "ids.csv", "id,parent_id\n6,5\n5,3\n7,5.0\n")
	says(t, 0, []string{"import", ids, "--resource", "/f/{id}", "--parent", "/f/{parent_id}"}, "note: line 4: the parent, such as /f/5.0,")

	const cyrillic = "/f/t\u043ep"
	says(t, 0, []string{"import", saved(t, "alike.csv", linksHeader+"/f/8,"+cyrillic+",\n"), "--dry-run"}, "is new, and looks like")
	says(t, 0, []string{"apply", "-f", saved(t, "alike.yaml", "owns: /g\nlinks: {/g/1: "+cyrillic+"}\n")}, "is new, and looks like")
	const policy = "owns: /f\npermissions: {read: }\ngrants: {/f: {anna: {permission: read}}}\ntests: [{who: anna, may: read, on: /d, parents: /d=/f}]\n"
	says(t, 1, []string{"test", "-f", saved(t, "pair.yaml", policy)}, "write a link as {CHILD: PARENT}")
}

func TestMismatchesShowParents(t *testing.T) {
	t.Parallel()
	startNode(t)
	says(t, 1, strings.Fields("check anna document.read --on /c --parent /d --parent /d=/f --expected allowed"))
	says(t, 1, strings.Fields("check anna document.write --on /d --parent /f --expected allowed"))
	says(t, 1, []string{"mismatches"}, "anna on /c with parents /d, /d=/f\n", "anna on /d with parent /f\n")
	says(t, 1, []string{"mismatches", "--each"}, "  PARENTS\n", "  /d, /d=/f\n", "  /f\n")
}
