package tenantrestore_test

import (
	"strings"
	"testing"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/testing/clitest"
)

// staffed gives /ws/1 of StartTenants an admin and a viewer, and a folder on which both can write.
const staffed = `permission create manage; role create admin --permission read --permission manage;
	grant cleo --role admin --on /ws/1; grant dora --role viewer --on /ws/1;
	grant cleo --permission write --on /ws/1/docs; grant dora --permission write --on /ws/1/docs`

// A sinceCase has the changes around a backup, and the access after a restore.
type sinceCase struct{ before, since, want, says string }

// run ends the changes with a mistake, and also checks that a second restore changes nothing.
func (c sinceCase) run(t *testing.T, mistake, flags string) (restore string) {
	t.Helper()
	clitest.StartTenants(t)
	stage(t, staffed)
	stage(t, c.before)
	restore = save(t) + " --yes"
	stage(t, c.since)
	stage(t, mistake)
	says(t, cli.ExitOK, restore+flags, c.says)
	expectAccess(t, c.want)
	says(t, cli.ExitOK, restore+flags, "nothing to change")
	return restore
}

func TestDemotedMembersGainNothing(t *testing.T) {
	t.Parallel()
	const (
		revoke  = "revoke cleo --role admin --on /ws/1 --yes"
		demoted = "!cleo manage /ws/1; cleo read /ws/1; !cleo write /ws/1/docs"
		admins  = revoke + "; group create admins --scope /ws/1; group add admins@/ws/1 cleo; grant group:admins@/ws/1 --role admin --on /ws/1"
		leave   = "group remove admins@/ws/1 cleo --yes"
		lower   = "grant cleo --role viewer --on /ws/1;" + revoke
	)
	for name, c := range map[string]sinceCase{
		"lower role": {"", lower, demoted, "cleo: admin on /ws/1, write on /ws/1/docs"},
		"lower role and a wrong grant": {
			"", lower + "; grant cleo --permission write --on /ws/1/x", demoted + "; !cleo write /ws/1/x", "grants, memberships or links of cleo",
		},
		"newer role": {"", "role create guest --scope /ws/1 --permission read; grant cleo --role guest@/ws/1 --on /ws/1;" + revoke, demoted, ""},
		"subfolder":  {"", "grant cleo --role admin --on /ws/1/a;" + revoke, "!cleo manage /ws/1; cleo manage /ws/1/a", ""},
		"one of a wildcard's folders": {
			"grant cleo --permission write --on /ws/1/*/x",
			"grant cleo --permission write --on /ws/1/a/x; revoke cleo --permission write --on /ws/1/*/x --yes",
			"!cleo write /ws/1/b/x; cleo write /ws/1/a/x", "",
		},
		"one of two roles":      {"grant cleo --role viewer --on /ws/1", revoke, demoted, ""},
		"one of two groups":     {admins + "; group add eng@/ws/1 cleo", leave, demoted, ""},
		"lower group":           {admins, leave + "; group add eng@/ws/1 cleo", demoted, "membership of cleo in group:eng@/ws/1: it stands in"},
		"deleted group":         {admins + "; group add eng@/ws/1 cleo", "group delete admins@/ws/1 --yes", demoted, ""},
		"hidden by a mistake":   {"group add eng@/ws/1 cleo", revoke + "; grant group:eng@/ws/1 --role admin --on /ws/1", demoted, ""},
		"before the removal":    {"", "revoke cleo --permission write --on /ws/1/docs --yes", "cleo manage /ws/1; !cleo write /ws/1/docs", ""},
		"with a moved resource": {"grant cleo --permission write --on /ws/1/a", lower + "; resource move /ws/1/a /ws/1/b --yes", demoted + "; cleo write /ws/1/a", ""},
		"temporary":             {"", revoke + " --at 2097-01-01", "cleo manage /ws/1; !cleo write /ws/1/docs", "cleo: admin on /ws/1"},
		"newer group": {
			"", revoke + "; group create new --scope /ws/1; group add new@/ws/1 cleo eve; grant group:new@/ws/1 --role viewer --on /ws/1",
			demoted + "; !eve read /ws/1", "",
		},
		"demoted group": {
			admins, "grant group:admins@/ws/1 --role viewer --on /ws/1; revoke group:admins@/ws/1 --role admin --on /ws/1 --yes",
			"!cleo manage /ws/1; cleo read /ws/1", "group:admins@/ws/1: admin on /ws/1",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c.want += "; dora write /ws/1/docs"
			restore := c.run(t, "resource remove /ws/1/docs --yes", "")
			says(t, cli.ExitOK, restore+" --readmit", "are readmitted")
			expectAccess(t, "cleo manage /ws/1; cleo write /ws/1/docs")
		})
	}
}

// These revocations find nothing, because the grant has gone with its folder.
func TestRevocationsAfterTheMistakeCount(t *testing.T) {
	t.Parallel()
	for name, revocation := range map[string]string{
		"permission": "revoke cleo --permission write --on /ws/1/docs/a --yes",
		"resource":   "revoke cleo --on /ws/1/docs/a --yes",
		"below":      "revoke cleo --on /ws/1/docs --below --yes",
		"principal":  "principal remove cleo --on /ws/1/docs --yes",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := sinceCase{
				before: "grant cleo --permission write --on /ws/1/docs/a", since: "resource remove /ws/1/docs --yes",
				want: "!cleo write /ws/1/docs/a; cleo manage /ws/1; dora write /ws/1/docs", says: "cleo: write on /ws/1/docs",
			}
			restore := c.run(t, revocation, "")
			says(t, cli.ExitOK, restore+" --readmit", "are readmitted")
			expectAccess(t, "cleo write /ws/1/docs/a")
		})
	}
}

func TestMistakesAreReverted(t *testing.T) {
	t.Parallel()
	const promote = "revoke dora --role viewer --on /ws/1 --yes; grant dora --role admin --on /ws/1"
	for name, c := range map[string]sinceCase{
		"promotion": {"", promote, "!dora manage /ws/1; dora read /ws/1", ""},
		"promotion to a group": {
			"group create admins --scope /ws/1; grant group:admins@/ws/1 --role admin --on /ws/1",
			"group remove eng@/ws/1 anna --yes; group add admins@/ws/1 anna", "!anna manage /ws/1; anna read /ws/1", "",
		},
		"renamed role": {"", "role update reviewer@/ws/1 --rename checker@/ws/1", "ben write /ws/1/doc", ""},
		"wider role":   {"", "role update reviewer@/ws/1 --add-permission manage --yes", "ben write /ws/1/doc; !ben manage /ws/1/doc", ""},
		"moved twice": {
			"", "resource move /ws/1/docs /ws/1/a --yes; resource move /ws/1/a /ws/1/b --yes", "dora write /ws/1/docs; !dora write /ws/1/b", "",
		},
		"removed with links, a role and a group": {
			`resource link /ws/1/page --to /ws/1/docs; role create owner --scope /ws/1/docs --permission manage; group create team --scope /ws/1/docs;
				group add team@/ws/1/docs dora; grant group:team@/ws/1/docs --role owner@/ws/1/docs --on /ws/1/docs`,
			"resource remove /ws/1/docs --yes", "dora write /ws/1/page; dora manage /ws/1/page", "",
		},
		"closed, then removed": {"", "resource close /ws/1/docs --yes; resource remove /ws/1/docs --yes", "dora write /ws/1/docs; !dora read /ws/1/docs", ""},
		"removed, then closed": {"", "resource remove /ws/1/docs --yes; resource close /ws/1/docs --yes", "!dora write /ws/1/docs", ""},
		"link to a more public parent": {
			"resource link /ws/1/page --to /ws/1/docs; grant --everyone --permission read --on /ws/1/blog",
			"resource link /ws/1/page --to /ws/1/blog --from /ws/1/docs", "!anyone read /ws/1/page", "links of /ws/1/page",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c.run(t, "", "")
		})
	}
}

// What is private stays so by default, and when the deleted tenant is restored with --readmit.
func TestPrivateStaysPrivate(t *testing.T) {
	t.Parallel()
	const (
		closing = "resource close /ws/1/pay --yes"
		move    = "resource move /ws/1/pay /ws/1/wages --yes"
		linked  = "resource link /ws/1/page --to /ws/1/docs"
		role    = "role update reviewer@/ws/1 --yes "
	)
	// Each check of want is denied, until --reopen.
	for name, c := range map[string]sinceCase{
		"closed":             {"", closing, "!dora read /ws/1/pay", "closed resource /ws/1/pay: it has been closed since"},
		"closed, then moved": {"", closing + ";" + move, "!dora read /ws/1/pay; !dora read /ws/1/wages", ""},
		"moved, then closed": {
			"grant cleo --role admin --on /ws/1/pay", move + "; resource close /ws/1/wages --yes", "!dora read /ws/1/pay; !dora read /ws/1/wages", "",
		},
		"closed and revoked": {
			"grant anna --permission write --on /ws/1/pay/a", closing + "; revoke anna --permission write --on /ws/1/pay/a --yes",
			"!anna write /ws/1/pay/a", "revoked in a resource that has been closed since",
		},
		"link cut":     {linked, "resource unlink /ws/1/page --from /ws/1/docs --yes", "!dora write /ws/1/page", "it has been removed since"},
		"public grant": {"grant --everyone --role viewer --on /ws/1/blog", "revoke --everyone --role viewer --on /ws/1/blog --yes", "!anyone read /ws/1/blog", ""},
		"permission":   {"", role + "--remove-permission write", "!ben write /ws/1/doc", "it has been narrowed since (- write)"},
		"include":      {"", role + "--remove-role viewer", "!ben read /ws/1/doc", ""},
		"condition":    {"", role + "--add-if amount<=5", "!ben write /ws/1/doc", ""},
	} {
		for mistake, flags := range map[string]string{"grant eve --role admin --on /ws/1": "", "resource remove /ws/1 --yes": " --readmit"} {
			t.Run(name+flags, func(t *testing.T) {
				t.Parallel()
				restore := c.run(t, mistake, flags)
				expectAccess(t, "dora write /ws/1/docs; !eve read /ws/1")
				stage(t, restore+" --readmit --reopen")
				expectAccess(t, strings.ReplaceAll(c.want, "!", ""))
			})
		}
	}
}

func TestPrivateResourcesKeepTheirMembers(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]sinceCase{
		"closed": {
			"grant root --role viewer --on /ws; group create staff; group add staff sam; grant group:staff --role viewer --on /ws/1",
			"resource close /ws/1/pay --keep cleo --keep root --keep sam --yes; grant eve --role viewer --on /ws/1/pay",
			"cleo manage /ws/1/pay; root read /ws/1/pay; sam read /ws/1/pay; !dora read /ws/1/pay; !eve read /ws/1/pay", "links of eve that give more",
		},
		"linked to a private folder": {
			"resource link /ws/1/page --to /ws/1/docs; grant cleo --permission write --on /ws/1/private",
			"resource link /ws/1/page --to /ws/1/private --from /ws/1/docs", "cleo write /ws/1/page; !dora write /ws/1/page", "",
		},
		"closed and opened": {"", "resource close /ws/1/pay --yes; resource open /ws/1/pay --yes", "dora read /ws/1/pay", ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c.run(t, "", "")
		})
	}
}

// Without the history, a removed resource cannot be told from a demotion. A deleted tenant still returns with its links.
func TestShortHistory(t *testing.T) {
	t.Parallel()
	clitest.StartTenants(t)
	stage(t, staffed+"; resource link /ws/1/page --to /ws/1/docs; grant dora --role viewer --on /ws/2; grant dora --permission write --on /ws/2/a")
	restore := save(t) + " --yes"
	stage(t, "resource close /ws/1/pay --yes; resource remove /ws/1 --yes; resource remove /ws/2/a --yes")
	stage(t, "role create editor; import "+clitest.Saved(t, "large.csv", clitest.LongRows(600))+"; history limits --max-size 1MiB --yes")
	says(t, cli.ExitOK, strings.Replace(restore, "/ws/1", "/ws/2", 1), "the history goes back only to", "dora: write on /ws/2/a")
	stage(t, restore+" --readmit")
	expectAccess(t, "!dora write /ws/2/a; dora write /ws/1/page; !dora read /ws/1/pay")
}
