package access_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/testing/clitest"
)

const (
	linkEnd = "2097-06-01T00:00:00Z"
	// linksHeader is that of an export with limited links.
	linksHeader = "resource,parent,display_name,limited_parent,holders_of,up_to,until\n"
)

// startWiki starts a node on which anna and ben can read and write /space. Only anna has the pass on /page.
func startWiki(t *testing.T) {
	clitest.StartNode(t)
	clitest.Stage(t, "permission create pass", "permission create document.write",
		"role create writer --permission document.read --permission document.write",
		"grant anna --role writer --on /space", "grant ben --role writer --on /space", "grant anna --permission pass --on /page")
}

func says(t *testing.T, code int, command string, texts ...string) {
	t.Helper()
	clitest.Says(t, code, strings.Fields(command), texts...)
}

func expectLimitedLinks(t *testing.T, want string) {
	t.Helper()
	clitest.Prints(t, linksHeader+want, "export", "--links")
}

func TestLimitsSurviveMoves(t *testing.T) {
	t.Parallel()
	startWiki(t)
	says(t, 0, "resource link /page --to /old --holders-of pass --until "+linkEnd, "linked /page to /old for holders of pass until 2097")
	says(t, 0, "resource link /page --to /space --from /old --yes", "moved /page from /old to /space for holders of pass until 2097")
	clitest.ExpectAccess(t, "anna document.write /page; !ben document.read /page")

	const replace = "resource link /page --to /space --from /space --yes"
	says(t, 0, replace+" --up-to viewer", "linked /page to /space for holders of pass up to role viewer until 2097",
		"instead of for holders of pass until")
	expectLimitedLinks(t, "/page,,,/space,pass,viewer,"+linkEnd+"\n")
	says(t, 0, replace+" --remove-limit holders-of --until 2096-06-01T00:00:00Z")
	expectLimitedLinks(t, "/page,,,/space,,viewer,2096-06-01T00:00:00Z\n")
	says(t, 0, "history", "moved /page from /old to /space for holders of pass until 2097",
		"linked /page to /space up to role viewer until 2096", "instead of for holders of pass up to role viewer until 2097")
	says(t, 0, "undo --yes "+clitest.LastRevision(t), "undone: ", "up to role viewer until 2096")
	expectLimitedLinks(t, "/page,,,/space,pass,viewer,"+linkEnd+"\n")

	clitest.Stage(t, "resource link /page --to /space --keep-other-links")
	says(t, cli.ExitError, replace+" --up-to writer", "has 2 links to /space")
	says(t, 0, "resource link /page --to /new --from /space --yes", "moved /page from /space to /new with 2 links")
	expectLimitedLinks(t, "/page,/new,,,,,\n/page,,,/new,pass,viewer,"+linkEnd+"\n")
	clitest.Stage(t, "undo --yes "+clitest.LastRevision(t)) // one write has moved both
	expectLimitedLinks(t, "/page,/space,,,,,\n/page,,,/space,pass,viewer,"+linkEnd+"\n")
}

func TestSecondLinkNeedsAFlag(t *testing.T) {
	t.Parallel()
	startWiki(t)
	clitest.Stage(t, "resource link /page --to /space", "resource link /shared --to /space --up-to viewer",
		"resource link /shared --to /other")
	for command, want := range map[string]string{
		"/page --to /space --holders-of pass":        "run: remit resource link /page --to /space --from /space --holders-of pass\n",
		"/page --to /space --up-to viewer --dry-run": "already linked to /space without limits",
		"/shared --to /space":                        "run: remit resource link /shared --to /space --from /space --remove-limit up-to\n",
		"/shared --to /space --from /other --yes":    "already linked to /space up to role viewer",
	} {
		says(t, cli.ExitError, "resource link "+command, "nothing changed", want)
	}
	role := clitest.Field(t, "role get viewer", "id")
	says(t, 0, "resource link /shared --to /space --up-to "+role, "already linked to /space up to role viewer: nothing changed")
	clitest.ExpectAccess(t, "ben document.read /shared; !ben document.write /shared")
}

func TestLimitMistakes(t *testing.T) {
	t.Parallel()
	startWiki(t)
	for command, want := range map[string]string{
		"link /page --to /space --holders-of=":                                   "must not be empty",
		"link /page --to /space --up-to=":                                        "must not be empty",
		"link /page --to /space --until=":                                        "--until",
		"link /page --to /space --up-to viewer --up-to writer":                   "only once",
		"link /page --to /space --up-to nobody":                                  "nobody",
		"link /page --to /space --remove-limit up-to":                            "requires --from",
		"link /page --to /space --from /space --remove-limit role":               "must be holders-of or up-to",
		"link /page --to /space --from /space --remove-limit up-to --up-to a":    "cannot be combined",
		"link /page --to /space --from /space --up-to viewer":                    "omit --from",
		"unlink /page --from /space --up-to=":                                    "must not be empty",
		"unlink /page --from /space --without-limits --holders-of document.read": "cannot be combined",
	} {
		says(t, cli.ExitError, "resource "+command, want)
	}
	clitest.Says(t, cli.ExitError, []string{"resource", "link", "/page", "--to", "/space", "--holders-of", " "}, "must not be empty")
	clitest.ExpectAccess(t, "!anna document.read /page")
	says(t, cli.ExitError, "resource link /space/page --to /space --holders-of pass", "whatever the limits of a link are")
}

func TestUnlinkSelectsLinks(t *testing.T) {
	t.Parallel()
	startWiki(t)
	const link, unlink = "resource link /page --to /space --keep-other-links", "resource unlink /page --from /space --yes"
	clitest.Stage(t, link, link+" --up-to viewer", link+" --holders-of pass", link+" --holders-of pass --up-to viewer")
	says(t, 0, "resource remove /space --dry-run", "would remove 4 links")
	says(t, 0, unlink+" --without-limits", "unlinked /page from /space without limits\n", "still linked to /space ")
	says(t, 0, unlink+" --up-to writer", "is not linked to /space up to role writer: nothing changed", "still linked")
	says(t, 0, unlink+" --up-to writer --dry-run", "warning: /page is not linked to /space up to role writer")
	says(t, 0, unlink+" --holders-of pass", "unlinked /page from /space for holders of pass\n")
	says(t, 0, unlink+" --at "+linkEnd, "/page will be unlinked from /space by 2097")
	expectLimitedLinks(t, "/page,,,/space,,viewer,"+linkEnd+"\n/page,,,/space,pass,viewer,"+linkEnd+"\n")
	says(t, 0, unlink, "unlinked /page from /space\n")
	clitest.ExpectAccess(t, "!anna document.read /page")
}

func TestLinkExpiry(t *testing.T) {
	t.Parallel()
	startWiki(t)
	const link = "resource link /page --to /space --up-to viewer"
	clitest.Stage(t, link+" --until "+linkEnd)
	says(t, 0, link+" --until 2096-06-01", "nothing changed", "remit resource unlink /page --from /space --up-to viewer --at 2096")
	says(t, 0, "grants --ending 2098-01-01", "link from /page to /space up to role viewer", "remit "+link+" --until")
	says(t, 0, link, "the link no longer expires")
	says(t, 0, "history", "removed the expiry of the link from /page to /space up to role viewer, which was 2097")
}

func TestQueriesShowLimits(t *testing.T) {
	t.Parallel()
	startWiki(t)
	clitest.Stage(t, "resource link /page --to /space --holders-of pass", "resource link /sub --to /page --up-to viewer --until "+linkEnd,
		"resource link /other --to /page", "resource name /page Salaries")
	const chain = "role writer on /space via /sub -(up to role viewer)-> /page -(for holders of pass)-> /space until 2097"
	for _, query := range []string{
		"check anna document.read --on /sub --explain", "who document.read --on /sub", "where anna document.read",
	} {
		says(t, 0, query, chain)
	}
	says(t, 1, "check ben document.read --on /sub --details", "only for holders of pass",
		"the link from /page to /space for holders of pass does not apply: ben does not have pass on /page", "Salaries",
		"that limit blocks "+chain)
	says(t, 1, "check anna document.write --on /sub --details", "up to role viewer does not apply: that role does not have document.write")

	says(t, 0, "resource show /page", "Parents:   /space for holders of pass\n",
		"Children:  /other\n           /sub up to role viewer until 2097")
	says(t, 0, "resource show /page -o json", `"parents": []`, `"limited_parents": [`, `"holders_of": "pass"`, `"until": "`+linkEnd)
	says(t, 0, "resource show /page --limit 1", "--cursor")
	says(t, 0, "resource find salar", "/space for holders of pass")
	says(t, 0, "unmanaged", "link from /sub to /page up to role viewer until "+linkEnd)
	says(t, 0, "grant cleo --role writer --on /space --dry-run", "inherit from /space through links")
	says(t, cli.ExitError, "resource close /sub --keep anna --yes", "would bypass the limit of that link")
}

func TestKeepCopiesNothingPastAnUnseenLimit(t *testing.T) {
	t.Parallel()
	startWiki(t)
	const shown = 100 // links of a chain
	deep := "resource,parent\n/deep/0,/page\n"
	for i := range shown {
		deep += fmt.Sprintf("/deep/%d,/deep/%d\n", i+1, i)
	}
	clitest.Stage(t, "resource link /page --to /space --holders-of pass", "import --links "+clitest.Saved(t, "deep.csv", deep))
	says(t, cli.ExitError, "resource close /deep/100 --keep anna --yes", "cannot be kept")

	// This key can read the grant on /space, but neither end of the limited link.
	const resources = " /project/production/resource"
	clitest.Stage(t, "resource link /near --to /x", "resource link /x --to /y --holders-of pass", "resource link /y --to /space",
		"grant anna --permission pass --on /x")
	key := clitest.NarrowKey(t, "principal.assignment.list /principal/anna", "role.get /", "principal.assignment.get"+resources+"/space",
		"principal.assignment.get"+resources+"/near", "principal.assignment.create"+resources+"/near",
		"principal.assignment.delete"+resources+"/near")
	says(t, cli.ExitError, "resource close /near --keep anna --yes "+key, "That cannot be kept")

	clitest.Stage(t, "resource link /page --to /space --from /space --remove-limit holders-of --yes")
	says(t, cli.ExitOK, "resource close /deep/100 --keep anna --yes", "anna keeps role writer")
}
