package revocations_test

import (
	"compress/gzip"
	"encoding/json"
	"errors"
	"io"
	"os"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc/metadata"

	"github.com/remit-io/remit/cluster/clustertest"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/testing/clitest"
	identityv1 "github.com/remit-io/remit/proto/identity/v1"
	"github.com/remit-io/remit/server/auditlog"
	"github.com/remit-io/remit/server/node"
)

func TestMain(m *testing.M) { clitest.Main(m) }

func stage(t *testing.T, commands string) {
	t.Helper()
	for command := range strings.SplitSeq(commands, ";") {
		if strings.TrimSpace(command) == "undo" {
			command += " --yes " + clitest.LastRevision(t)
		}
		if command != "" {
			clitest.Stage(t, command)
		}
	}
}

func says(t *testing.T, code int, flags string, texts ...string) string {
	t.Helper()
	return clitest.Says(t, code, strings.Fields("recover revocations "+flags), texts...)
}

// expectAccess works during a hold.
func expectAccess(t *testing.T, checks string) {
	t.Helper()
	clitest.ExpectAccess(t, checks, "--allow-stale")
}

// An incident is a node with an audit log and a backup, which loses its writes after a snapshot.
type incident struct {
	*clitest.Proxy
	t                     *testing.T
	backup                *clitest.LateBackup
	audit, snapshot, data string
}

func newIncident(t *testing.T, before string) *incident {
	dir := t.TempDir()
	i := &incident{t: t, backup: clitest.NewBackup(t), audit: dir + "/audit", snapshot: dir + "/snapshot", data: dir + "/data"}
	i.Proxy = clitest.StartTenants(t, i.backup.Attach, func(c *node.Config) { c.AuditLog, _ = auditlog.ParseTarget(i.audit) })
	i.backup.Start(t)
	stage(t, before+";snapshot save "+i.snapshot)
	return i
}

// settle waits until the audit log and the backup have all writes, and returns the former.
func (i *incident) settle() (audit string) {
	stage(i.t, "resource name /end TheEnd")
	clitest.AwaitBackup(i.t)
	clustertest.WaitFor(i.t, "the audit log", func() bool {
		content, _ := os.ReadFile(i.audit)
		audit = string(content)
		return strings.Contains(audit, "TheEnd") && strings.HasSuffix(audit, "\n")
	})
	return audit
}

func (i *incident) recover() (audit string) {
	audit = i.settle()
	stage(i.t, "recover snapshot "+i.snapshot+" --data-dir "+i.data+" --root-key "+clitest.RootKey)
	clitest.StartEmptyNode(i.t, func(c *node.Config) { c.DataDir = i.data })
	return audit
}

func TestEachKindFromEachSource(t *testing.T) {
	t.Parallel()
	const cleo, revoke = "grant cleo --role viewer --on /a", "revoke cleo --role viewer --on /a"
	for name, c := range map[string]struct{ before, lost, want string }{
		"grants": {cleo + "; grant --everyone --permission read --on /b", revoke + "; revoke --everyone --permission read --on /b; grant dora --role viewer --on /a",
			"remove grant of permission read to everyone on /b; remove grant of role viewer to cleo on /a"},
		"reverted": {cleo, revoke + ";" + cleo + "; stop anna; start anna; role delete viewer --yes; undo; group delete eng@/ws/1 --yes; undo", ""},
		"renamed":  {cleo, "role update viewer --rename reader; revoke cleo --role reader --on /a", "remove grant of role viewer to cleo on /a"},
		"members and links": {"resource link /a --to /b", "resource unlink /a --from /b --yes; group remove eng@/ws/1 anna --at 2097-01-01T00:00:00Z --yes",
			"remove link from /a to /b; shorten membership of anna in group:eng@/ws/1 until 2097-01-01T00:00:00Z"},
		"one of several links": {
			"resource link /a --to /b; resource link /a --to /b --keep-other-links --holders-of write --up-to viewer",
			"role update viewer --rename reader; resource unlink /a --from /b --holders-of write --up-to reader --yes",
			"remove link from /a to /b for holders of write up to role viewer",
		},
		"limited links": {
			"resource link /a --to /b; resource link /c --to /b --up-to viewer",
			"resource link /a --to /b --from /b --holders-of write --yes; resource unlink /c --from /b --at 2097-01-01T00:00:00Z --yes",
			"remove link from /a to /b; shorten link from /c to /b up to role viewer until 2097-01-01T00:00:00Z",
		},
		"link with a newer role": {
			"resource link /a --to /b",
			"role create new --permission read; resource link /a --to /b --keep-other-links --up-to new;" +
				"resource unlink /a --from /b --up-to new --yes", "",
		},
		"restrictions": {"", "stop ben; stop --everyone --on /ws/1 --permission read --yes; resource close /ws/2/x --yes",
			"close /ws/2/x; stop ben; stop everyone on /ws/1 for read"},
		"rules": {"permission create paid", "permission update paid --reserved --yes; permission update read --add-requirement paid --add-requirement (mfa=true) --yes",
			"restrict paid as reserved; restrict read with the requirement (mfa = true); restrict read with the requirement paid"},
		"roles": {"", "role update viewer --remove-permission read --add-permission write --add-if n<5 --yes; role delete reviewer@/ws/2 --yes",
			"narrow role viewer (- read, + if 'n < 5'); remove role reviewer@/ws/2"},
		"name reused": {"", "role update viewer --rename old; role create viewer --permission read; role update viewer --remove-permission read --yes", ""},
		"permission":  {"", "permission delete write --yes", "remove permission write"},
		"group created again": {"", "group delete eng@/ws/1 --yes; group create eng --scope /ws/1; group add eng@/ws/1 anna",
			"remove grant of role viewer to group:eng@/ws/1 on /ws/1"},
		"tenant": {"", "resource remove /ws/1 --yes", "remove grant of role reviewer@/ws/1 to ben on /ws/1/doc; remove grant of role viewer to group:eng@/ws/1 on /ws/1; " +
			"remove group:eng@/ws/1; remove membership of anna in group:eng@/ws/1; remove role reviewer@/ws/1"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			i := newIncident(t, c.before)
			stage(t, c.lost)
			audit, backup := clitest.Saved(t, "audit", i.settle()), t.TempDir()
			if err := os.CopyFS(backup, os.DirFS(i.backup.Dir)); err != nil {
				t.Fatal(err)
			}
			stage(t, "snapshot save "+i.snapshot+".later; snapshot restore --yes "+i.snapshot)
			stage(t, "start ben; start --everyone --on /ws/1") // a restore keeps stops, unlike a recovery
			expect := func(flags, want string) {
				t.Helper()
				var out struct {
					Removals []struct{ Description, Problem string }
					Gaps     []string
				}
				clitest.Decode(t, "recover revocations "+flags, &out)
				for _, r := range out.Removals {
					out.Gaps = append(out.Gaps, r.Description+r.Problem)
				}
				if slices.Sort(out.Gaps); strings.Join(out.Gaps, "; ") != want {
					t.Errorf("with %s: got %q, want %s", flags, out.Gaps, want)
				}
			}
			expect("--dry-run", c.want)
			stage(t, "recover snapshot "+i.snapshot+" --data-dir "+i.data)
			clitest.StartEmptyNode(t, func(c *node.Config) { c.DataDir = i.data })
			for _, source := range []string{audit, "--from " + backup, "--from " + i.snapshot + ".later"} {
				expect("--dry-run "+source, c.want)
			}
			expect("--yes "+audit, c.want)
			expect("--yes "+audit, "")
		})
	}
}

func TestRecoveryOnHold(t *testing.T) {
	t.Parallel()
	i := newIncident(t, "")
	id, secret := clitest.CreateKey(t, "key create app --admin-role editor")
	demoted, other := clitest.CreateKey(t, "key create other --admin-role editor")
	stage(t, "snapshot save --replace "+i.snapshot+"; key invalidate "+id+"; admin revoke --role editor --on / key:"+demoted+"; principal remove ben --yes")
	i.recover()
	preview := []string{"recover", "snapshot", i.snapshot, "--dry-run", "--backup-url"}
	clitest.Says(t, cli.ExitOK, append(preview, i.backup.Dir), "keys work again (1)", "ben (role reviewer@/ws/1 on /ws/1/doc)", "Any writes after revision")
	clitest.Says(t, cli.ExitOK, append(preview, t.TempDir()), "warning: cannot tell who regains access")
	for _, command := range []string{"check ben read --on /ws/1/doc", "check ben read --on /a --explain", "who read --on /ws/1", "where ben read"} {
		clitest.Mentions(t, cli.ExitError, "on hold", command)
	}
	says(t, cli.ExitError, "--yes", "name an audit log")
	says(t, cli.ExitError, i.audit, "--yes")
	says(t, cli.ExitOK, "--yes "+i.audit, "invalidate key app", "the sources end at")
	clitest.Mentions(t, cli.ExitError, "not valid", "whoami --key "+secret)
	clitest.Mentions(t, cli.ExitError, "Permission denied", "permission create x --key "+other)
	says(t, cli.ExitOK, "--yes --from "+i.backup.Dir, "nothing to repeat")
}

func TestExceptAndUndo(t *testing.T) {
	t.Parallel()
	i := newIncident(t, "")
	stage(t, "resource remove /ws/1 --yes")
	mistake := clitest.LastRevision(t)
	stage(t, "principal remove ben --yes")
	i.recover()
	says(t, cli.ExitError, i.audit+" --yes --except 1", "--except 1 matches no lost change")
	says(t, cli.ExitError, i.audit+" --yes --except 9-3", "ascending")
	says(t, cli.ExitOK, i.audit+" --yes --except "+mistake, "repeated 2 of 2")
	expectAccess(t, "anna read /ws/1; !ben read /ws/1/doc; !ben read /ws/2/doc")
	var history struct {
		Events []struct{ Revision json.Number }
	}
	clitest.Decode(t, "history --principal ben --limit 1", &history)
	stage(t, "undo --yes "+history.Events[0].Revision.String())
	expectAccess(t, "ben read /ws/2/doc")
}

func TestWhatCannotBeRepeated(t *testing.T) {
	t.Parallel()
	i := newIncident(t, "project create old")
	stage(t, `project delete old --yes; permission create new; stop anna --on /ws/1 --permission new; permission update write --add-requirement new --yes;
		principal remove ben --yes`)
	i.recover()
	says(t, cli.ExitError, i.audit+" --yes", "delete project old", "its permission does not exist", "rejected:", "3 removals could not be repeated")
	expectAccess(t, "!ben read /ws/2/doc")
	stage(t, "project delete old --yes; permission create new")
	says(t, cli.ExitOK, i.audit+" --yes", "repeated 2 of 2")
}

func TestDeactivatedUser(t *testing.T) {
	t.Parallel()
	i := newIncident(t, "login configure corp --cli-client-id app --issuer https://id.invalid") // which is never called
	key := strings.TrimSpace(clitest.Succeeds(t, "login", "scim", "corp").Stdout)
	push := func(id string, entry *identityv1.Entry) string {
		pushed, err := identityv1.NewIdentityServiceClient(i.Conn).PushEntry(metadata.AppendToOutgoingContext(t.Context(), "authorization", "Bearer "+key),
			&identityv1.PushEntryRequest{Kind: identityv1.EntryKind_USER, Id: id, Entry: entry})
		if err != nil {
			t.Fatal(err)
		}
		return pushed.Id
	}
	id := push("", &identityv1.Entry{Name: "cleo"})
	stage(t, "grant --everyone --role viewer --on /a; snapshot save --replace "+i.snapshot)
	push(id, &identityv1.Entry{Name: "left-cleo", Deactivated: true})
	i.recover()
	says(t, cli.ExitOK, i.audit+" --yes", "stop corp/cleo (project production)", "stop corp/cleo (project remit)")
	expectAccess(t, "!corp/cleo read /a")
}

func TestGapsInAuditLogs(t *testing.T) {
	t.Parallel()
	i := newIncident(t, "")
	stage(t, "stop cleo; stop dora; principal remove ben --yes")
	lines := slices.Collect(strings.Lines(i.recover()))
	n := len(lines) - 5 // the first lost one
	part := func(from, to int) string { return strings.Join(lines[from:to], "") }
	var compressed strings.Builder
	w := gzip.NewWriter(&compressed)
	if _, err := io.WriteString(w, part(0, n+3)); errors.Join(err, w.Close()) != nil {
		t.Fatal(err)
	}
	overlapping := clitest.Saved(t, "new", "\ufeff"+strings.ReplaceAll(part(n+1, n+5), "\n", "\r\n")) + " " + clitest.Saved(t, "old.gz", compressed.String())
	says(t, cli.ExitOK, "--yes "+overlapping, "repeated 4 of 4")
	says(t, cli.ExitOK, clitest.Saved(t, "log", part(0, n+1)+part(n+2, n+5)), "no record of these revisions")
	for want, content := range map[string]string{
		"no audit log goes back":   part(n+1, n+5),
		"only some changes":        part(0, n+3),
		"1 unreadable line":        part(0, n+1) + lines[n+1][:50],
		"lacks the events between": part(0, n) + `{"gap":{"after":1}}` + "\n" + part(n+1, n+5),
		"cannot be read after":     compressed.String()[:compressed.Len()-9],
		"is not an audit log":      `{"decision":"denied"}`,
	} {
		says(t, cli.ExitError, clitest.Saved(t, "log", content), want)
	}
	says(t, cli.ExitOK, "--from "+i.backup.Dir+" "+clitest.Saved(t, "log", part(n+1, n+5)), "nothing to repeat")
}

func TestBackupBeyondItsHistory(t *testing.T) {
	t.Parallel()
	i := newIncident(t, "history limits --max-size 1MiB --yes; role create editor")
	stage(t, "stop ben")
	for range 4 {
		stage(t, "import --yes "+clitest.Saved(t, "rows.csv", clitest.LongRows(200)))
	}
	stage(t, "snapshot save "+i.snapshot+".later")
	i.recover()
	says(t, cli.ExitError, "--yes --from "+i.snapshot+".later", "history lacks revisions")
	says(t, cli.ExitOK, "--yes --from "+i.backup.Dir, "stop ben")
}

func TestLostMoves(t *testing.T) {
	t.Parallel()
	for _, isRepeated := range []bool{false, true} {
		i := newIncident(t, "grant cleo --role viewer --on /a; grant dora --role viewer --on /a; grant eve --role viewer --on /a")
		stage(t, "revoke cleo --role viewer --on /a; stop eve --on /a/x; resource move /a /b --yes")
		move := clitest.LastRevision(t)
		stage(t, "revoke dora --role viewer --on /b")
		i.recover()
		says(t, cli.ExitOK, i.audit+" --dry-run", "to eve on /a (project production): it went with a move")
		want, flags := "!cleo read /a; !dora read /a; eve read /a; !eve read /a/x", " --yes --except "+move
		if isRepeated {
			stage(t, "resource move /a /b --yes")
			want, flags = strings.ReplaceAll(want, "/a", "/b"), " --yes"
		}
		says(t, cli.ExitOK, i.audit+flags)
		expectAccess(t, want)
	}
}

func TestRestoreAfterARecovery(t *testing.T) {
	t.Parallel()
	i := newIncident(t, "")
	stage(t, "permission create view --like read; permission delete read --yes")
	i.recover()
	stage(t, "principal remove ben --on /ws/1 --yes; snapshot restore --yes "+i.snapshot)
	says(t, cli.ExitError, "--yes --from "+i.backup.Dir, "repeat the split that created view first")
	expectAccess(t, "!ben read /ws/1/doc; ben read /ws/2/doc")
	says(t, cli.ExitError, "--after 1 --epoch 6f1f4b0e-3c1a-4a65-9d2c-0c7f0f6f2d11", "does not have the lost changes")
}

func TestRevocationsThatFoundNothing(t *testing.T) {
	t.Parallel()
	i := newIncident(t, "grant cleo --permission read --permission write --on /ws/1; grant dora --role viewer --on /ws/1")
	stage(t, "resource remove /ws/1 --yes")
	mistake := clitest.LastRevision(t)
	stage(t, "revoke cleo --permission write --on /ws/1; principal remove dora --yes"+strings.Repeat("; revoke eve --role viewer --on /a", 22))
	i.recover()
	says(t, cli.ExitError, i.audit+" --except "+mistake, "a file may be missing", "only a backup")
	says(t, cli.ExitOK, "--yes --from "+i.backup.Dir+" --except "+mistake, "repeated 2 of 2")
	expectAccess(t, "cleo read /ws/1; !cleo write /ws/1; !dora read /ws/1; anna read /ws/1")
}
