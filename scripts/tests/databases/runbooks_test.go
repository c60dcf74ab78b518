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
	"github.com/remit-io/remit/scripts/framework/machines"
	"github.com/remit-io/remit/scripts/framework/seaweedfs"
)

const drillUsers = 40

const drillMapping = `
tenant: /ws/{ws}
tables:
  members:
    - grant: {to: "member:{id}", role: reader, on: .}
`

// maxSteps keeps the runbooks from growing.
var maxSteps = map[string]int{"Lose all disks": 7, "Recover from a survivor": 3, "Restore an earlier time": 3, "Tenants with a mapping": 3}

// drillLeavers are offboarded after the mistake has taken their access, so no command changes any.
var drillLeavers = []struct{ user, resource, command string }{
	{"bruno", "/ws/1/wiki", "principal remove bruno --yes"},
	{"carla", "/ws/1/team", "revoke carla --on /ws/1 --below --yes"},
	{"dario", "/ws/1/team", "principal remove dario --on /ws/1 --yes"},
	{"elena", "/ws/1/wiki", "revoke elena --on /ws/1/wiki --yes"},
}

// A drill is a cluster with replicas, a backup and a mapping, whose users lose their access one by one.
type drill struct {
	*mappingRig
	nodes harness.Cluster[*harness.Node]
	// The replicas keep running when the voters are lost.
	permanent, disposable *harness.Node
	mappingRelay          syncRelay
	random                *rand.Rand
	dir                   string
	site                  *machines.Site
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

// TestRunbooks follows each runbook after random revocations, offboardings, stops and freezes.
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
			retired := d.rotateSecrets()
			d.removeSome()
			must(d.t, s3.Pause())
			d.removeSome()
			d.collectAuditLog()
			d.removeSome()
			d.destroy(d.nodes...)
			must(d.t, s3.Resume())
			d.prepareNewMachines()
			d.follow(lostDisks)
			d.verifyRetired(retired)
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
			if !d.isAllowed("anna", "/ws/1/wiki") {
				d.t.Error("the deleted role has not returned")
			}
		},
		"tenant": func(d *drill) {
			d.makeMistake()
			d.prints("", "sync status --wait 1m")
			d.prints("", "resource remove /ws/1/doc --remove-stops --yes")
			d.awaitBackup()
			d.gains = d.follow(readRunbook(d.t, "restore-tenant", "Tenants with a mapping"))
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
	if len(steps) == 0 || len(steps) > maxSteps[heading] {
		t.Fatalf("%q has %d steps", heading, len(steps))
	}
	return steps
}

func newDrill(t *testing.T, pg *postgresServer, s3 *seaweedfs.Server, name string, seed uint64) *drill {
	d := &drill{random: rand.New(rand.NewPCG(seed, uint64(len(name)))), dir: t.TempDir()}
	publicKey, err := exec.Command("../../../bin/remit", "backup", "keygen", d.dir+"/backup.key").Output()
	must(t, err)
	d.setUpSite(t)
	d.nodes = startSyncCluster(t, d.dir, func(n *harness.Node) {
		must(t, d.site.Add(n))
		n.Env = s3.Env()
		n.Flags = []string{"--backup-url", s3.URL(name), "--backup-public-key", strings.TrimSpace(string(publicKey)), "--audit-log", n.Data + ".jsonl"}
	})
	d.mappingRig = newMappingRig(t, pg, d.nodes...)
	must(t, d.node.CreatePermissions(t.Context(), harness.Permission))
	d.env = slices.Concat(d.env, s3.Env(), []string{"REMIT_BACKUP_PRIVATE_KEY_FILE=" + d.dir + "/backup.key"})
	d.env = append(d.env, "REMIT_TLS_CA="+d.node.CA, "REMIT_TLS_CERT="+d.site.File(d.node, "node1.pem"))
	d.words = map[string]string{
		"s3://bucket/remit": s3.URL(name), "/var/lib/remit": d.node.Data, "audit.jsonl": d.dir + "/audit.jsonl",
		"node1:7603": d.node.Gossip,
	}
	d.permanent = d.newReplica("permanent", "REMIT_REPLICA=true")
	d.disposable = d.newReplica("disposable", "REMIT_DISPOSABLE=true")
	d.disposable.Seeds = []string{d.node.Gossip}
	d.join("join "+d.node.Gossip+" --addr node2:7601", d.permanent, d.disposable)
	d.startMapping()
	d.prints("", "role create author --permission "+harness.Permission)
	d.prints("", "grant anna --role author --on /ws/1/wiki")
	for _, leaver := range drillLeavers {
		role := map[string]string{"/ws/1/wiki": "author", "/ws/1/team": "reader"}[leaver.resource]
		d.prints("", "grant "+leaver.user+" --role "+role+" --on "+leaver.resource)
	}
	for i := range drillUsers + 1 {
		user, resource := drillUser(i)
		d.prints("", "grant "+user+" --permission "+harness.Permission+" --on "+resource)
	}
	d.awaitBackup()
	return d
}

func (d *drill) newReplica(name string, env ...string) *harness.Node {
	n := &harness.Node{Binary: d.node.Binary, Name: name, Data: d.dir + "/" + name, Env: env, Client: harness.NewClient(d.node.Key)}
	must(d.t, n.Reserve())
	must(d.t, d.site.Add(n))
	d.t.Cleanup(n.Kill)
	return n
}

// join starts nodes with empty data directories, and adds them with a command.
func (d *drill) join(line string, nodes ...*harness.Node) {
	for _, n := range nodes {
		n.Kill()
		must(d.t, os.RemoveAll(n.Data))
		must(d.t, n.Start(d.t.Context()))
		if n != d.disposable {
			d.prints("", strings.Replace(line, "node2:7601", n.GRPC, 1))
		}
		must(d.t, n.AwaitReady(d.t.Context()))
	}
}

func (d *drill) startMapping() {
	d.prints("", "role create reader --permission "+harness.Permission)
	d.exec(`CREATE TABLE members (id int PRIMARY KEY, ws int NOT NULL)`)
	d.exec(`INSERT INTO members SELECT generate_series(0, $1::int), 1`, drillUsers)
	d.install(drillMapping)
	d.mappingRelay = d.relay()
	d.prints("", "sync status --wait 1m")
}

func drillMember(i int) (user, resource string) { return fmt.Sprint("member:", i), "/ws/1" }

func drillUser(i int) (user, resource string) {
	if i == drillUsers { // whom the mistake removes
		return "user:last", "/ws/1/team"
	}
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
	kinds := []string{"mapping", "revocation", "stop", "suspension", "freeze", "offboarding"}
	for _, k := range slices.Concat(d.random.Perm(len(kinds)), d.random.Perm(len(kinds))[:d.random.IntN(len(kinds))]) {
		time.Sleep(time.Duration(d.random.IntN(500)) * time.Millisecond)
		user, resource := drillUser(len(d.removals))
		switch on := " --on " + resource; kinds[k] {
		case "mapping":
			user, resource = drillMember(len(d.removals))
			d.exec(`DELETE FROM members WHERE id = $1`, len(d.removals))
		case "offboarding":
			d.prints("", "principal remove --yes "+user+" --addr "+d.nodes[1].GRPC)
		default:
			limited := on + " --permission " + harness.Permission
			d.prints("", []string{1: "revoke " + user + limited, "stop " + user, "stop " + user + on, "stop --everyone --yes" + limited}[k]+" --addr "+d.nodes[1].GRPC)
		}
		d.removals = append(d.removals, drillRemoval{kinds[k], user, resource, time.Now()})
	}
}

// makeMistake deletes a role and removes a resource between other removals. Then it offboards some of those who had access through them.
func (d *drill) makeMistake() {
	d.removeSome()
	d.prints("", "sync status --wait 1m")
	first := d.revisionOf("role delete author --yes")
	second := d.revisionOf("resource remove /ws/1/team --yes")
	d.words["48212"] = fmt.Sprint(first - 1)
	d.words["48213"] = fmt.Sprintf("%d,%d", first, second)
	for _, leaver := range drillLeavers {
		d.prints("", leaver.command)
		d.removals = append(d.removals, drillRemoval{"offboarding", leaver.user, leaver.resource, time.Now()})
	}
	d.removeSome()
}

// revisionOf runs a command, and returns the revision of its change.
func (d *drill) revisionOf(line string) int {
	d.prints("", line)
	newest := d.prints("", "history --limit 1 --consistent -o json")
	revision, err := strconv.Atoi(regexp.MustCompile(`"revision": *"?(\d+)`).FindStringSubmatch(newest)[1])
	must(d.t, err)
	return revision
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
	for _, n := range []*harness.Node{d.permanent, d.disposable} { // no operator is quicker than their staleness bound
		d.eventually(func() error {
			if n.Check(d.t.Context(), n.CheckRequest(drillUser(drillUsers))) == nil {
				return fmt.Errorf("the %s replica still serves checks", n.Name)
			}
			return nil
		})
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
			d.isHolding = true
		case words[0] == "join":
			d.join(line, d.nodes[1], d.nodes[2], d.permanent, d.disposable)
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
			for _, n := range []*harness.Node{d.node, d.permanent, d.disposable} {
				if d.isHolding && n.Check(d.t.Context(), n.CheckRequest(r.user, r.resource)) == nil {
					d.t.Errorf("after remit %s, the hold lets %s in on %s", command, r.user, n.Name)
				}
			}
		}
	}
	return output
}

// read takes from a command's output what the operator would.
func (d *drill) read(command, out string) {
	if m := regexp.MustCompile(`to release it: remit undo (\d+)`).FindStringSubmatch(out); m != nil {
		d.words["48300"], d.isHolding = m[1], true
	} else if command == "snapshot" {
		d.isHolding = true
	} else if command == "undo" || command == "release" {
		d.isHolding = false
	} else if m := regexp.MustCompile(`the sources end at (\S+),`).FindStringSubmatch(out); m != nil {
		must(d.t, d.unknownAfter.UnmarshalText([]byte(m[1])))
	}
}

// isAllowed asks a voter and both replicas, which must agree.
func (d *drill) isAllowed(user, resource string) bool {
	request := d.node.CheckRequest(user, resource)
	request.Consistency = permissionsv1.Consistency_FULLY_CONSISTENT
	var passed []bool
	for _, n := range []*harness.Node{d.nodes[2], d.permanent, d.disposable} {
		resp, err := n.Permissions().Check(d.t.Context(), request)
		must(d.t, err)
		passed = append(passed, resp.Passed)
	}
	if slices.Contains(passed, !passed[0]) {
		d.t.Errorf("the nodes disagree about %s: %v", user, passed)
	}
	return passed[0]
}

func (d *drill) verify() {
	_, err := append(slices.Clone(d.nodes), d.permanent, d.disposable).AwaitHealthy(d.t.Context(), d.node.Client)
	must(d.t, err)
	outcomes := map[string]int{}
	for _, r := range d.removals {
		switch {
		case !d.isAllowed(r.user, r.resource):
			outcomes["holds"]++
		case (r.kind == "revocation" || r.kind == "offboarding") && regexp.MustCompile(`(?m)^.*\badd\b.* `+r.user+` `).MatchString(d.gains): // the restore has listed it
			outcomes["named"]++
		case r.kind != "mapping" && !d.unknownAfter.IsZero() && r.acknowledged.After(d.unknownAfter):
			outcomes["in the lost time"]++
		default:
			d.t.Errorf("the %s of %s at %s was reverted silently", r.kind, r.user, r.acknowledged)
		}
	}
	for i := len(d.removals); i <= drillUsers; i++ {
		if !d.isAllowed(drillUser(i)) || !d.isAllowed(drillMember(i)) {
			d.t.Errorf("user %d has lost access", i)
		}
	}
	d.awaitMetrics(d.mappingRelay, "mapping_drift_total 0")
	d.t.Logf("of %d removals: %v", len(d.removals), outcomes)
}
