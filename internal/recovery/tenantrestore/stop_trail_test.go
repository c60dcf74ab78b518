package tenantrestore_test

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/remit-io/remit/cluster/clustertest"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/testing/clitest"
	"github.com/remit-io/remit/server/node"
)

func TestStopsThatNobodyLifted(t *testing.T) {
	t.Parallel()
	const freeze, remove = "stop --everyone --permission read --yes --on ", "resource remove /ws/1 --remove-stops --yes"
	for name, c := range map[string]struct{ before, since, want string }{
		"newer, removed":         {"", "stop anna --on /ws/1/doc;" + remove, "!anna read /ws/1/doc; anna read /ws/1"},
		"newer, lifted":          {"", "stop anna --on /ws/1/doc; start anna --on /ws/1/doc;" + remove, "anna read /ws/1/doc"},
		"newer, undone":          {"", "stop anna --on /ws/1/doc; undo;" + remove, "anna read /ws/1/doc"},
		"newer, moved":           {"", "stop ben --on /ws/1/doc; move /ws/1/doc /ws/1/a", "!ben read /ws/1/doc"},
		"placed after two moves": {"", "move /ws/1/doc /ws/1/a; move /ws/1/a /ws/1/b; stop ben --on /ws/1/b/x", "!ben read /ws/1/doc/x; ben read /ws/1/doc"},
		"lifted after a move":    {"stop ben --on /ws/1/doc", "move /ws/1/doc /ws/1/a; start ben --on /ws/1/a", "ben read /ws/1/doc"},
		"lifted at the old path": {
			"stop ben --on /ws/1/doc", "move /ws/1/doc /ws/1/a; stop ben --on /ws/1/doc; start ben --on /ws/1/doc", "!ben read /ws/1/doc",
		},
		"placed in another tenant": {"grant cleo --role viewer --on /ws/1/x", "move /ws/1/x /ws/2/x; stop cleo --on /ws/2/x", "!cleo read /ws/1/x"},
		"split, then removed":      {freeze + "/ws/1/doc", "permission create list --like read;" + remove, "!anna list /ws/1/doc; anna list /ws/1"},
		"removed, then split twice": {
			freeze + "/ws/1/doc", remove + "; permission create a --like read; permission create b --like a; permission delete a --yes",
			"!anna b /ws/1/doc; anna b /ws/1",
		},
		"placed after a split": {"", "permission create list --like read;" + freeze + "/ws/1/doc;" + remove, "anna list /ws/1/doc; !anna read /ws/1/doc"},
		"copy lifted": {
			freeze + "/ws/1/doc", "permission create list --like read; start --everyone --permission list --on /ws/1/doc;" + remove,
			"anna list /ws/1/doc; !anna read /ws/1/doc",
		},
		"permission created again": {
			"", freeze + "/ws/1/doc;" + remove + "; permission delete read --yes; permission create read; role update viewer --add-permission read --yes",
			"!anna read /ws/1/doc; anna read /ws/1",
		},
		"permission renamed": {"", freeze + "/ws/1/doc;" + remove + "; permission update read --rename see", "!anna see /ws/1/doc; anna see /ws/1"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			clitest.StartTenants(t)
			stage(t, c.before)
			restore := save(t) + " --readmit --yes"
			for command := range strings.SplitSeq(c.since, ";") {
				if words := strings.Fields(command); words[0] == "undo" {
					command += " --yes " + clitest.LastRevision(t)
				} else if words[0] == "move" {
					command = "resource " + command + " --yes --leave-stops"
				}
				stage(t, command)
			}
			stage(t, "undo --yes "+decode(t, restore).Revision.String()) // which lifts nothing for good
			stage(t, restore)
			expectAccess(t, c.want)
			says(t, cli.ExitOK, restore, "nothing to change")
		})
	}
}

func TestRevertedRestrictionsAreNamed(t *testing.T) {
	t.Parallel()
	clitest.StartTenants(t)
	restore := save(t)
	stage(t, `resource close /ws/1/x --yes; group remove eng@/ws/1 anna --at 2097-01-01 --yes; role update reviewer@/ws/1 --add-if amount<=5 --yes;
		stop --everyone --on /ws/1/archive --yes; resource move /ws/1/doc /ws/1/archive/doc --yes`)
	says(t, cli.ExitOK, restore+" --readmit --reopen --dry-run", "the restrictions on /ws/1/archive do not apply at its old path",
		"reverted restrictions:\n  extend membership of anna in group:eng@/ws/1\n  open /ws/1/x\n  widen role reviewer@/ws/1 (- if 'amount <= 5')\n")
}

func TestHold(t *testing.T) {
	t.Parallel()
	clitest.StartTenants(t)
	stage(t, "stop --everyone --on /ws/1 --permission write --yes")
	restore := save(t) + " --hold --readmit --yes"
	hold := func() (release string) {
		stage(t, "resource remove /ws/1 --remove-stops --yes")
		_, release, _ = strings.Cut(clitest.Succeeds(t, strings.Fields(restore)...).Stderr, "to release it: remit ")
		expectAccess(t, "!ben read /ws/1/doc")
		return release + " --yes"
	}
	stage(t, hold())
	expectAccess(t, "ben read /ws/1/doc; !ben write /ws/1/doc")

	stage(t, "undo --yes "+regexp.MustCompile(`remit undo (\d+)`).FindStringSubmatch(clitest.Succeeds(t, strings.Fields(restore)...).Stderr)[1]) // without changes
	release := hold()
	stage(t, "stop --everyone --on /ws/1 --yes") // a legal hold
	says(t, cli.ExitError, release, "was changed again")
	if release := hold(); release != " --yes" {
		t.Errorf("the command offers to lift the legal hold: %s", release)
	}
}

func TestRestoreFromAnAncestor(t *testing.T) {
	t.Parallel()
	b, data := clitest.NewBackup(t), filepath.Join(t.TempDir(), "data")
	clitest.StartTenants(t, b.Attach)
	b.Start(t)
	then := time.Now()
	clustertest.WaitFor(t, "the next millisecond", func() bool { return time.Since(then) > time.Millisecond })
	stage(t, "resource remove /ws/1/doc --yes")
	clitest.AwaitBackup(t)
	stage(t, "recover snapshot "+b.Dir+" --hold=false --data-dir "+data+"; grant cleo --role viewer --on /ws/1")
	afterFork := save(t)
	clitest.StartEmptyNode(t, func(c *node.Config) { c.DataDir = data })
	stage(t, "role update viewer --add-permission write --yes")
	says(t, cli.ExitOK, "restore --on /ws/1 --readmit --yes --from "+b.Dir+" --at "+then.Format(time.RFC3339Nano), "viewer has changed since")
	expectAccess(t, "ben read /ws/1/doc")
	says(t, cli.ExitError, afterFork+" --yes", "the source is from another cluster")
}
