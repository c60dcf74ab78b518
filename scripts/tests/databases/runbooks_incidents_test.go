package databases

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"time"

	"github.com/remit-io/remit/scripts/framework/harness"
)

// A drillRemoval is access that must not return.
type drillRemoval struct {
	access
	// command is empty if a row has removed the access.
	command      string
	acknowledged time.Time
	// mayBeLost means that the test has not made sure that a source has the removal.
	mayBeLost bool
}

// loseAllDisks leaves some removals in the backup, some only in the audit log, and some nowhere.
func (d *drill) loseAllDisks() {
	d.removeSome()
	d.awaitBackup()
	must(d.t, d.storage.pause())
	d.rotateKeys()
	d.exec(`INSERT INTO members VALUES ($1, 1)`, lateMember)
	d.removeSome()
	d.collectAuditLog()
	d.sourcesAreCut = true
	d.removeSome()
	d.destroy(d.nodes...)
	must(d.t, d.storage.resume())
}

// loseQuorum leaves the first voter, which has missed changes. The backup has some of those, and the audit log none.
func (d *drill) loseQuorum() {
	d.removeSome()
	d.node.Kill()
	_, err := d.nodes.Leader(d.t.Context(), d.lastVoter().Client)
	must(d.t, err)
	d.collectAuditLog()
	d.rotateKeys()
	d.removeSome()
	d.awaitBackup()
	d.sourcesAreCut = true
	d.removeSome()
	d.destroy(d.nodes[1:]...)
	must(d.t, d.node.Start(d.t.Context()))
}

func (d *drill) damageCluster() {
	d.makeMistake()
	d.awaitBackup()
}

// damageTenant also removes stops, and deletes rows that give and that restrict access.
func (d *drill) damageTenant() {
	d.makeMistake()
	d.prints("", "resource remove /ws/1/doc --remove-stops --yes")
	d.exec(`DELETE FROM members WHERE id = $1`, deletedMember)
	d.exec(`DELETE FROM suspensions`)
	d.hasLostRows = true
	d.awaitRelay()
	d.awaitBackup()
}

// makeMistake deletes a role and removes a resource between other removals. Then it offboards some of those who had access through them.
func (d *drill) makeMistake() {
	d.removeSome()
	first := d.revisionOf("role delete author --yes")
	second := d.revisionOf("resource remove /ws/1/team --yes")
	d.operator.words["48212"] = fmt.Sprint(first - 1)
	d.operator.words["48213"] = fmt.Sprintf("%d,%d", first, second)
	for _, leaver := range drillLeavers {
		d.remove(access{d.mapped, leaver.user, leaver.resource}, leaver.command)
	}
	d.rotateKeys()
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

// removalCommands are the ways to take access away by hand. The first is a plain revocation.
func removalCommands(a access) []string {
	limited := " --on " + a.resource + " --permission " + harness.Permission
	return []string{
		"revoke " + a.user + limited,
		"principal remove --yes " + a.user,
		"stop " + a.user,
		"stop " + a.user + " --on " + a.resource,
		"stop --everyone --yes" + limited,
	}
}

// removeSome takes access away at random moments: in every way in the mapped project, and in two ways in each of the others.
func (d *drill) removeSome() {
	ways := len(removalCommands(access{}))
	removeInWay := func(p *drillProject, way int) func() {
		return func() {
			a := p.user(len(d.removals))
			d.remove(a, removalCommands(a)[way])
		}
	}
	all := []func(){d.deleteRow, d.deleteRow}
	for way := range ways {
		all = append(all, removeInWay(d.mapped, way))
	}
	for _, p := range []*drillProject{d.unmapped, d.foreign} {
		all = append(all, removeInWay(p, 0), removeInWay(p, 1+d.random.IntN(ways-1)))
	}
	for _, i := range d.random.Perm(len(all)) {
		time.Sleep(time.Duration(d.random.Int64N(int64(d.maxPause))))
		all[i]()
	}
	d.awaitRelay()
}

func (d *drill) remove(a access, command string) {
	d.eventually(func() error { // a busy machine can cause an election, and all these commands are idempotent
		_, err := harness.Run(d.command(d.t.Context(), command+" --addr "+d.lastVoter().GRPC, a.project.env()...))
		return err
	})
	d.removals = append(d.removals, &drillRemoval{access: a, command: command, acknowledged: time.Now(), mayBeLost: d.sourcesAreCut})
}

func (d *drill) deleteRow() {
	id := len(d.removals)
	d.exec(`DELETE FROM members WHERE id = $1`, id)
	d.removals = append(d.removals, &drillRemoval{access: d.member(id), acknowledged: time.Now()})
}

// collectAuditLog is a collector that gets everything so far, and nothing later.
func (d *drill) collectAuditLog() {
	latest := d.removals[len(d.removals)-1]
	marker := "collected after " + latest.user
	_, _, err := d.lastVoter().CreateKey(d.t.Context(), marker)
	must(d.t, err)
	var text []byte
	d.eventually(func() error {
		text, err = os.ReadFile(auditLogOf(d.lastVoter()))
		text = text[:bytes.LastIndexByte(text, '\n')+1]
		if err == nil && !bytes.Contains(text, []byte(marker)) {
			return errors.New("the audit log is behind")
		}
		return err
	})
	must(d.t, os.WriteFile(d.operator.words["audit.jsonl"], text, 0o600))
}

// destroy stops all voters, and replaces the machines of some.
func (d *drill) destroy(nodes ...*harness.Node) {
	d.nodes.Kill()
	for _, n := range nodes {
		must(d.t, errors.Join(os.RemoveAll(n.Data), os.RemoveAll(n.Data+"-state"), os.Remove(auditLogOf(n))))
	}
	for _, n := range slices.Concat(nodes, d.replicas) {
		n.Unset = []string{"REMIT_ROOT_KEY"}
	}
	for _, n := range d.replicas { // no operator is quicker than their staleness bound
		d.eventually(func() error {
			if check(d.t.Context(), n, d.unmapped.user(drillUsers)) == nil {
				return fmt.Errorf("the %s replica still serves checks", n.Name)
			}
			return nil
		})
	}
}
