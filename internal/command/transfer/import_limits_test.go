package transfer_test

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/testing/clitest"
)

const (
	limitsHeader = "resource,parent,display_name,limited_parent,holders_of,up_to,until\n"
	linkEnd      = "2097-06-01T00:00:00.25Z"
)

func startWithPass(t *testing.T) {
	clitest.StartNode(t)
	clitest.Stage(t, "permission create pass")
}

func wantLimitedLinks(t *testing.T, want string) {
	t.Helper()
	clitest.Prints(t, limitsHeader+want, "export", "--links")
}

func TestLimitedLinksRoundTrip(t *testing.T) {
	t.Parallel()
	startWithPass(t)
	clitest.Stage(t, "role create =viewer --permission document.read")
	const all = "/f/1,/f/0,,,,,\n/f/1,,,/f/0,,'=viewer,\n/f/2,,,/f/1,pass,viewer," + linkEnd +
		"\n/f/3,,,/f/1,,," + linkEnd + "\n/f/1,,Top,,,,\n"
	clitest.Says(t, cli.ExitOK, importing(t, limitsHeader+all), "5 changes")
	backup := filepath.Join(t.TempDir(), "backup.snapshot")
	clitest.Stage(t, "snapshot save "+backup)
	for _, export := range [][]string{{"export", "--on", "/f"}, {"export", "--on", "/f", "--backup", backup}} {
		for flags, load := range map[string][]string{
			"--links": {"import"}, "--links --format jsonl": {"import"}, "--format yaml": {"apply", "-f"},
		} {
			file := clitest.Saved(t, "copy", clitest.Succeeds(t, append(export, strings.Fields(flags)...)...).Stdout)
			clitest.Says(t, cli.ExitOK, importing(t, linksHeader, "--replace-below", "/", "--yes"), "5 changes")
			clitest.Says(t, cli.ExitOK, append(load, file))
			wantLimitedLinks(t, all)
		}
	}
	for _, flags := range [][]string{nil, {"--replace-below", "/f"}} {
		clitest.Says(t, cli.ExitOK, importing(t, limitsHeader+all, append(flags, "--dry-run", "--exit-code")...), "nothing would change")
	}
}

func TestLimitsAreNeverDropped(t *testing.T) {
	t.Parallel()
	startWithPass(t)
	for text, want := range map[string]string{
		"resource,parent,holders_of\n/a,/b,pass\n":                               "the table has no column limited_parent",
		"resource,parent,up_to\n/a,/b,\n":                                        "the table has no column limited_parent",
		limitsHeader + "/a,/b,,,pass,,\n":                                        "but no limited_parent",
		limitsHeader + "/a,/b,,,,,2097-01-01\n":                                  "but no limited_parent",
		limitsHeader + "/a,/b,,/c,pass,,\n":                                      "both a parent and a limited_parent",
		limitsHeader + "/a,,,/b,,,\n":                                            "needs holders_of, up_to or until",
		limitsHeader + "/a,,,/b,,,never\n":                                       "needs holders_of, up_to or until",
		limitsHeader + "/a,,,/b,pass,NULL,\n":                                    "role NULL does not exist",
		limitsHeader + "/a,,,/b,pas,,\n":                                         "permission pas does not exist",
		limitsHeader + "/a,,,/b,pass,,soon\n":                                    "the expiry soon",
		"resource,parent,max_role\n/a,/b,viewer\n":                               "the unknown column max_role",
		"resource,limited_parent,up_to,holder\n/a,/b,viewer,pass\n":              "the unknown column holder",
		`{"resource":"/a","limited_parent":"/b","up_to":["viewer","editor"]}`:    "contains a list",
		`{"resource":"/a","limited_parent":"/b","holders_of":"pass","up_to":""}`: `no value for the key "up_to"`,
		`{"resource":"/a","limited_parent":"/b","up_to":"viewer","until":""}`:    `no value for the key "until"`,
		`{"resource":"/a","limited_parent":"/b","up_to":"viewer","until":null}`:  `no value for the key "until"`,
		`{"resource":"/a","limited_parent":"/b","up_to":"viewer","until":[]}`:    `no value for the key "until"`,
		`{"resource":"/a","limited_parent":"/b","up_to":"viewer","until":[" "]}`: `no value for the key "until"`,
		`{"resource":"/a","parent":"/b","holders_of":null}`:                      `no value for the key "holders_of"`,
	} {
		clitest.Says(t, cli.ExitError, importing(t, text, "--links"), want)
		clitest.Says(t, cli.ExitError, importing(t, text))
	}
	wantExportedLinks(t, "")
}

func TestImportLiftsNoLimitThatItCannotRead(t *testing.T) {
	t.Parallel()
	startWithPass(t)
	clitest.Stage(t, "resource link /a --to /p --holders-of pass")
	key := clitest.NarrowKey(t, "principal.assignment.create /", "permission.get /", "role.get /")
	clitest.Says(t, cli.ExitError, importing(t, "resource,parent\n/a,/p\n", key), "a plain link would lift that")
	expiring := []string{"resource", "link", "/a", "--to", "/p", "--until", "365d", key}
	clitest.Says(t, cli.ExitError, expiring, "cannot read the links of /a")
	wantLimitedLinks(t, "/a,,,/p,pass,,\n")
}

func TestImportIgnoresAnEmptyColumnOfLinks(t *testing.T) {
	t.Parallel()
	startWithPass(t)
	const row = `{"resource":"/a","parent":"/b","expires_at":null,"until":null}`
	clitest.Says(t, cli.ExitOK, importing(t, row, "--links", "--ignore-column", "expires_at", "--ignore-column", "until"), "1 change")
}

func TestImportChangesLimits(t *testing.T) {
	t.Parallel()
	startWithPass(t)
	clitest.Stage(t, "resource link /f/1 --to /p", "resource link /f/2 --to /p --up-to viewer",
		"resource link /g --to /p --until 2098-01-01T00:00:00Z")
	const restricted, plain = limitsHeader + "/f/1,,,/p,pass,,\n", "resource,parent\n/f/2,/p\n"
	clitest.Says(t, cli.ExitError, importing(t, restricted), "line 2: the resource already has a link", "/f/1 to /p without limits")
	clitest.Says(t, cli.ExitError, importing(t, plain), "/f/2 to /p up to role viewer")
	clitest.Says(t, cli.ExitError, importing(t, plain, "--replace-below", "/f"), "a table with the column limited_parent")

	// Outside the replaced subtree, an import never shortens a link.
	replace := importing(t, restricted+"/f/2,,,/p,,viewer,"+linkEnd+"\n/g,,,/p,,,"+linkEnd+"\n", "--replace-below", "/f")
	clitest.Says(t, cli.ExitOK, append(replace, "--dry-run"), "1 link would be removed\n  /f/1 to /p\n",
		"added\n  /f/1 to /p for holders of pass\n",
		"1 link would get a different expiry\n  /f/2 to /p up to role viewer until 2097")
	clitest.Says(t, cli.ExitOK, replace, "3 changes")
	wantLimitedLinks(t, "/f/1,,,/p,pass,,\n/f/2,,,/p,,viewer,"+linkEnd+"\n/g,,,/p,,,2098-01-01T00:00:00Z\n")

	clitest.Says(t, cli.ExitOK, importing(t, limitsHeader+"/g,/p,,,,,\n/f/2,,,/p,,viewer,\n/h,,,/p,,,2020-01-01T00:00:00Z\n"),
		"2 changes; skipped 1")
	wantLimitedLinks(t, "/g,/p,,,,,\n/f/1,,,/p,pass,,\n/f/2,,,/p,,viewer,\n")
}
