package databases

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/scripts/framework/harness"
	"github.com/remit-io/remit/scripts/framework/seaweedfs"
)

const drillUsers = 30

// A drill is a cluster with a backup and a relay, whose users lose their access one by one.
type drill struct {
	*syncRig
	nodes  harness.Cluster[*harness.Node]
	random *rand.Rand
	dir    string
	// words replace those in the pages' commands.
	words    map[string]string
	removals []drillRemoval
	// unknownAfter is the time from which a command has said that writes are unknown. The restore of a tenant has named the gains.
	unknownAfter time.Time
	gains        string
	isHolding    bool
}

type drillRemoval struct {
	kind, user, resource string
	acknowledged         time.Time
}

// TestRunbooks follows each runbook after random revocations, stops and freezes.
func TestRunbooks(t *testing.T) {
	if !seaweedfs.Installed() {
		t.Skip("run make test-runbooks")
	}
	seed, _ := strconv.ParseUint(os.Getenv("REMIT_TEST_SEED"), 10, 64)
	seed = cmp.Or(seed, rand.Uint64N(1e6))
	t.Logf("SEED=%d", seed)
	pg := newPostgres(t, memoryDir(t), "fsync=off")
	s3, err := seaweedfs.Start(t.Context(), t.TempDir(), "")
	must(t, err)
	t.Cleanup(s3.Close)
	lostDisks := readRunbook(t, "disaster-recovery", "Lose all disks")
	for name, run := range map[string]func(*drill){
		"all-disks": func(d *drill) {
			d.removeSome()
			must(d.t, s3.Pause())
			d.removeSome()
			d.collectAuditLog()
			d.removeSome()
			d.destroy(d.nodes...)
			must(d.t, s3.Resume())
			d.follow(lostDisks)
		},
		"survivor": func(d *drill) {
			d.removeSome()
			d.node.Kill()
			_, err := d.nodes.Leader(d.t.Context(), d.nodes[1].Client)
			must(d.t, err)
			d.collectAuditLog()
			d.removeSome()
			d.awaitBackup()
			d.removeSome()
			d.destroy(d.nodes[1:]...)
			if out := d.follow(slices.Concat(readRunbook(d.t, "disaster-recovery", "Recover from a survivor"), lostDisks[1:])); !strings.Contains(out, "gives this access back") {
				d.t.Error("the recovery did not say who regains access")
			}
		},
		"earlier-time": func(d *drill) {
			d.makeMistake()
			d.awaitBackup()
			d.follow(readRunbook(d.t, "disaster-recovery", "Restore an earlier time"))
			d.unknownAfter = time.Time{} // the backup has everything
		},
		"tenant": func(d *drill) {
			d.makeMistake()
			d.drained()
			d.prints("", "resource remove /ws/1 --remove-stops --yes")
			d.awaitBackup()
			d.gains = d.follow(readRunbook(d.t, "restore-tenant", "Tenants with an outbox"))
		},
	} {
		t.Run(name, func(t *testing.T) {
			d := newDrill(t, pg, s3, name, seed)
			run(d)
			d.verify()
		})
	}
}

// readRunbook returns the commands of each numbered step in a section.
func readRunbook(t *testing.T, page, heading string) (steps [][]string) {
	text, err := os.ReadFile("../../../docs/operations/" + page + ".md")
	must(t, err)
	_, section, _ := strings.Cut(string(text), "\n## "+heading+"\n")
	for _, step := range regexp.MustCompile(`(?m)^\d+\. .*(\n+ .*)*`).FindAllString(strings.Split(section, "\n## ")[0], -1) {
		var commands []string
		for _, match := range regexp.MustCompile("(?m)(?:^ +|`)remit ([^`\n]+)").FindAllStringSubmatch(step, -1) {
			commands = append(commands, match[1])
		}
		steps = append(steps, commands)
	}
	if len(steps) == 0 || len(steps) > 8 {
		t.Fatalf("%q has %d steps", heading, len(steps))
	}
	return steps
}

func newDrill(t *testing.T, pg *postgresServer, s3 *seaweedfs.Server, name string, seed uint64) *drill {
	d := &drill{random: rand.New(rand.NewPCG(seed, uint64(len(name)))), dir: t.TempDir()}
	publicKey, err := exec.Command("../../../bin/remit", "backup", "keygen", d.dir+"/backup.key").Output()
	must(t, err)
	d.nodes = startSyncCluster(t, d.dir, func(n *harness.Node) {
		n.Env, n.Flags = s3.Env(), []string{"--backup-url", s3.URL(name), "--backup-public-key", strings.TrimSpace(string(publicKey)), "--audit-log", n.Data + ".jsonl"}
	})
	d.syncRig = newSyncRig(t, pg, perKey, d.nodes...)
	d.env = slices.Concat(d.env, s3.Env(), []string{"REMIT_BACKUP_PRIVATE_KEY_FILE=" + d.dir + "/backup.key"})
	d.words = map[string]string{
		"s3://bucket/remit": s3.URL(name), "/var/lib/remit": d.node.Data, "audit.jsonl": d.dir + "/audit.jsonl", "@grants.sql": "@" + d.dir + "/grants.sql",
		"node1:7603": d.node.Gossip,
	}
	must(t, os.WriteFile(d.dir+"/grants.sql", []byte("TABLE shares"), 0o600))
	d.exec(`CREATE TABLE shares (principal text, resource text, permission text)`)
	d.relay()
	for i := range drillUsers + 1 {
		user, resource := drillUser(i)
		d.exec(`INSERT INTO shares VALUES ($1, $2, $3)`, user, resource, harness.Permission)
		d.insert("/ws/1", syncAccess("grant", user, resource))
	}
	d.drained()
	d.awaitBackup()
	return d
}

func drillUser(i int) (user, resource string) {
	return fmt.Sprintf("user:%02d", i), fmt.Sprintf("/ws/1/doc/%02d", i)
}

func (d *drill) awaitOutput(line, pattern string) {
	d.t.Helper()
	d.eventually(func() error {
		if out, err := d.command(d.t.Context(), line).CombinedOutput(); err != nil || !regexp.MustCompile(pattern).Match(out) {
			return fmt.Errorf("remit %s: %v: %s", line, err, out)
		}
		return nil
	})
}

func (d *drill) awaitBackup() {
	d.awaitOutput("status --addr "+d.nodes[1].GRPC, "up to date at revision")
}

// removeSome takes access away in each way once or twice, at random moments.
func (d *drill) removeSome() {
	kinds := []string{"outbox", "revocation", "stop", "suspension", "freeze"}
	for _, k := range slices.Concat(d.random.Perm(len(kinds)), d.random.Perm(len(kinds))[:d.random.IntN(len(kinds))]) {
		time.Sleep(time.Duration(d.random.IntN(500)) * time.Millisecond)
		user, resource := drillUser(len(d.removals))
		if on := " --on " + resource; k == 0 {
			d.exec(`DELETE FROM shares WHERE principal = $1`, user)
			d.insert("/ws/1", syncAccess("revoke", user, resource))
		} else {
			limited := on + " --permission " + harness.Permission
			d.prints("", []string{1: "revoke " + user + limited, "stop " + user, "stop " + user + on, "stop --everyone --yes" + limited}[k]+" --addr "+d.nodes[1].GRPC)
		}
		d.removals = append(d.removals, drillRemoval{kinds[k], user, resource, time.Now()})
	}
}

// makeMistake removes the last user between other removals.
func (d *drill) makeMistake() {
	d.removeSome()
	d.drained()
	user, _ := drillUser(drillUsers)
	d.prints("", "principal remove --yes "+user)
	revision, err := strconv.Atoi(regexp.MustCompile(`"revision": *"?(\d+)`).FindStringSubmatch(d.prints("", "history --limit 1 -o json"))[1])
	must(d.t, err)
	d.words["48212"], d.words["48213"] = fmt.Sprint(revision-1), fmt.Sprint(revision)
	d.removeSome()
}

// collectAuditLog is a collector that gets nothing later.
func (d *drill) collectAuditLog() {
	text, err := os.ReadFile(d.nodes[1].Data + ".jsonl")
	must(d.t, errors.Join(err, os.WriteFile(d.words["audit.jsonl"], text[:bytes.LastIndexByte(text, '\n')+1], 0o600)))
}

func (d *drill) destroy(nodes ...*harness.Node) {
	d.nodes.Kill()
	for _, n := range nodes {
		must(d.t, errors.Join(os.RemoveAll(n.Data), os.Remove(n.Data+".jsonl")))
	}
}

// follow runs the commands of a runbook, and returns their output.
func (d *drill) follow(steps [][]string) (output string) {
	for _, command := range slices.Concat(steps...) {
		words := strings.Fields(command)
		for i, word := range words {
			words[i] = cmp.Or(d.words[word], word)
		}
		switch line := strings.Join(words, " "); {
		case words[0] == "serve":
			d.node.Kill()
			must(d.t, d.node.StartReady(d.t.Context(), words[1:]...))
			d.isHolding = len(words) > 1
		case words[0] == "join":
			for _, n := range d.nodes[1:] {
				must(d.t, n.Start(d.t.Context()))
				d.prints("", strings.Replace(line, "node2:7601", n.GRPC, 1))
			}
		default:
			if strings.Contains(d.prints("", line+" --help"), "--yes  ") {
				line += " --yes"
			}
			out := d.prints("", line)
			d.t.Logf("$ remit %s\n%.3000s", command, out)
			d.read(words[0], out)
			output += out
		}
		for _, r := range d.removals {
			if d.isHolding && d.node.Check(d.t.Context(), d.node.CheckRequest(r.user, r.resource)) == nil {
				d.t.Errorf("after remit %s, the hold lets %s in", command, r.user)
			}
		}
	}
	return output
}

// read takes from a command's output what the operator would.
func (d *drill) read(command, out string) {
	if m := regexp.MustCompile(`to release it: remit undo (\d+)`).FindStringSubmatch(out); m != nil {
		d.words["48300"], d.isHolding = m[1], true
	} else if command == "undo" {
		d.isHolding = false
	} else if m := regexp.MustCompile(`the sources end at (\S+),`).FindStringSubmatch(out); m != nil {
		must(d.t, d.unknownAfter.UnmarshalText([]byte(m[1])))
	}
}

func (d *drill) verify() {
	_, err := d.nodes.AwaitHealthy(d.t.Context(), d.node.Client)
	must(d.t, err)
	isAllowed := func(user, resource string) bool {
		request := d.node.CheckRequest(user, resource)
		request.Consistency = permissionsv1.Consistency_FULLY_CONSISTENT
		resp, err := d.nodes[2].Permissions().Check(d.t.Context(), request)
		must(d.t, err)
		return resp.Passed
	}
	outcomes := map[string]int{}
	for _, r := range d.removals {
		switch {
		case !isAllowed(r.user, r.resource):
			outcomes["holds"]++
		case r.kind == "revocation" && regexp.MustCompile(`(?m)^.*\badd\b.* `+r.user+` `).MatchString(d.gains): // the table still has it
			outcomes["named"]++
		case r.kind != "outbox" && !d.unknownAfter.IsZero() && r.acknowledged.After(d.unknownAfter):
			outcomes["in the lost time"]++
		default:
			d.t.Errorf("the %s of %s at %s was reverted silently", r.kind, r.user, r.acknowledged)
		}
	}
	for i := len(d.removals); i <= drillUsers; i++ {
		if !isAllowed(drillUser(i)) {
			d.t.Errorf("user %d has lost access", i)
		}
	}
	d.t.Logf("of %d removals: %v", len(d.removals), outcomes)
}
