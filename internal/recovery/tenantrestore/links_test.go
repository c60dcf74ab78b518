package tenantrestore_test

import (
	"slices"
	"testing"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/testing/clitest"
)

// withTeam adds a team, in which eve and finn can read and manage. Only eve has the pass on /ws/1/page.
const (
	withTeam = `permission create pass; grant eve --role admin --on /ws/1/team; grant finn --role admin --on /ws/1/team;
		grant eve --permission pass --on /ws/1/page; grant eve --permission write --on /ws/1/x`
	linkPage    = "resource link /ws/1/page --to /ws/1/team --yes"
	replaceLink = linkPage + " --from /ws/1/team"
)

func TestLimitedLinksReturnWithTheirLimits(t *testing.T) {
	t.Parallel()
	const limited = "eve read /ws/1/page; !eve manage /ws/1/page; !finn read /ws/1/page"
	for name, c := range map[string]sinceCase{
		"unchanged definitions": {"", "", limited, "add link from /ws/1/page to /ws/1/team " +
			"for holders of pass up to role viewer until 2097"},
		"renamed definitions": {
			"", "permission update pass --rename ticket; role update viewer --rename reader; role create viewer --permission manage",
			limited, "for holders of ticket up to role reader",
		},
		"deleted role":   {"", "role delete viewer --yes", "!eve read /ws/1/page", "the role viewer no longer exists"},
		"removed before": {"", "resource unlink /ws/1/page --from /ws/1/team --yes", "!eve read /ws/1/page", "it has been removed since"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c.before = withTeam + ";" + linkPage + " --holders-of pass --up-to viewer --until 2097-06-01"
			c.run(t, "resource remove /ws/1/page --yes", "")
		})
	}
}

func TestLinkIsLeftOutWithoutItsPass(t *testing.T) {
	t.Parallel()
	for reason, since := range map[string]string{
		"MISSING":               "permission delete pass --yes",
		"PASS_HAS_REQUIREMENTS": "permission update pass --add-requirement write --yes",
	} {
		t.Run(reason, func(t *testing.T) {
			t.Parallel()
			clitest.StartTenants(t)
			stage(t, staffed+";"+withTeam+";"+linkPage+" --holders-of pass")
			restore := save(t) + " --yes --reopen --readmit"
			stage(t, "resource remove /ws/1/page --yes;"+since)
			if got := decode(t, restore).reasons(); !slices.Contains(got, "limited_link "+reason) {
				t.Errorf("left out: %q", got)
			}
			expectAccess(t, "!eve read /ws/1/page; !finn read /ws/1/page")
		})
	}
}

func TestNewerLimitsStay(t *testing.T) {
	t.Parallel()
	const restricted, viewers = "eve manage /ws/1/page; !finn read /ws/1/page", "finn read /ws/1/page; !finn manage /ws/1/page"
	for name, c := range map[string]sinceCase{
		"pass":          {linkPage, replaceLink + " --holders-of pass", restricted, "for holders of pass: it stands in"},
		"role":          {linkPage, replaceLink + " --up-to viewer", viewers, "a link with other limits has taken its place"},
		"narrower role": {linkPage + " --up-to admin", replaceLink + " --up-to viewer", viewers, "up to role viewer: it stands in"},
		"newer role": {
			linkPage, "role create guest --scope /ws/1 --permission read;" + replaceLink + " --up-to guest@/ws/1", viewers, "",
		},
		"created again": {linkPage, "resource remove /ws/1/page --yes;" + linkPage + " --up-to viewer", viewers, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c.before = withTeam + ";" + c.before
			restore := c.run(t, "resource remove /ws/1/docs --yes", " --readmit")
			says(t, cli.ExitOK, restore+" --reopen", "reverted restrictions:\n  add link from /ws/1/page to /ws/1/team")
			expectAccess(t, "finn manage /ws/1/page")
		})
	}
}

func TestLiftedLimitIsNotKept(t *testing.T) {
	t.Parallel()
	c := sinceCase{before: withTeam + ";" + linkPage + " --up-to viewer", want: "!finn manage /ws/1/page"}
	restore := c.run(t, replaceLink+" --remove-limit up-to", "")
	says(t, cli.ExitOK, restore+" --reopen")
	expectAccess(t, "finn read /ws/1/page; !finn manage /ws/1/page")
}
