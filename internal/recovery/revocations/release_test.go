package revocations_test

import (
	"crypto/rand"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/testing/clitest"
	mappingsv1 "github.com/remit-io/remit/proto/mappings/v1"
	"github.com/remit-io/remit/server/node"
)

// createOrganisation returns the flags for its owner, and the ID of that key. Its user carl can read /a.
func createOrganisation(t *testing.T, name string) (flags, keyID string) {
	var created struct {
		APIKey struct{ ID, Key string } `json:"api_key"`
	}
	clitest.Decode(t, "organisation create "+name, &created)
	flags = " --project default --key " + created.APIKey.Key
	clitest.Stage(t, "permission create read"+flags, "grant carl --permission read --on /a"+flags)
	return flags, created.APIKey.ID
}

func TestOneRunRepairsAllOrganisations(t *testing.T) {
	t.Parallel()
	i := newIncident(t, "")
	second, _ := createOrganisation(t, "second")
	stage(t, "snapshot save --replace "+i.snapshot+"; principal remove ben --yes; principal remove carl --yes"+second)
	third, _ := createOrganisation(t, "third")
	stage(t, "principal remove carl --yes"+third+"; snapshot restore --yes "+i.snapshot)

	clitest.Mentions(t, cli.ExitError, "on hold", "check carl read --on /a"+second)
	clitest.Mentions(t, cli.ExitOK, "allowed", "check carl read --on /a --allow-stale"+second)
	clitest.Mentions(t, cli.ExitOK, "remit recover revocations (for 2 organisations)", "status")
	says(t, cli.ExitOK, "--dry-run", "to carl on /a (project default of organisation second)")
	says(t, cli.ExitError, "", "--yes")
	clitest.Mentions(t, cli.ExitError, "(2 in all)", "release")

	says(t, cli.ExitOK, "--yes", "repeated 3 of 3", "recorded the repair of 2 organisations")
	clitest.Stage(t, "release")
	clitest.ExpectAccess(t, "anna read /ws/1; !ben read /ws/1/doc")
	clitest.Mentions(t, cli.ExitDenied, "denied", "check carl read --on /a"+second)
	says(t, cli.ExitOK, "--yes", "nothing to repeat", "shows only the organisation default")
}

func TestOwnersRepairTheirOwnOrganisations(t *testing.T) {
	t.Parallel()
	i := newIncident(t, "")
	second, _ := createOrganisation(t, "second")
	_, editor := clitest.CreateKey(t, "key create editor --project remit --admin-role editor")
	_, owner := clitest.CreateKey(t, "key create owner --project remit --admin-role owner")
	stage(t, "snapshot save --replace "+i.snapshot+"; principal remove ben --yes")
	audit := clitest.Saved(t, "audit", i.settle())
	stage(t, "snapshot restore --yes "+i.snapshot)
	says(t, cli.ExitOK, "--yes"+strings.TrimPrefix(second, " --project default"), "recorded the repair of 1 organisation")
	says(t, cli.ExitOK, "--yes --key "+editor+" "+audit, "repeated 2 of 2", "this key cannot confirm the repair")
	clitest.Mentions(t, cli.ExitError, `"default" (1 in all)`, "release")
	says(t, cli.ExitOK, "--yes --key "+owner, "nothing to repeat")
	clitest.Stage(t, "release")
}

func TestFailedRepairNeedsAWaiver(t *testing.T) {
	t.Parallel()
	for name, flags := range map[string]func(*incident) string{
		"no source":      func(*incident) string { return "--yes" },
		"a gap":          func(i *incident) string { return "--yes " + clitest.Saved(i.t, "empty", "") },
		"manual removal": func(i *incident) string { return "--yes " + i.audit },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			i := newIncident(t, "project create old")
			stage(t, "project delete old --yes")
			i.recover()
			says(t, cli.ExitError, flags(i))
			clitest.Mentions(t, cli.ExitError, "--accept-restored-access", "release")
			clitest.Stage(t, "release --accept-restored-access")
			clitest.ExpectAccess(t, "anna read /ws/1")
		})
	}
}

func TestRestoredKeysOnlyTakeAccessAway(t *testing.T) {
	t.Parallel()
	i := newIncident(t, "")
	second, formerOwner := createOrganisation(t, "second")
	leakedID, leaked := clitest.CreateKey(t, "admin key create leaked --cluster --admin-role owner")
	_, app := clitest.CreateKey(t, "key create app --admin-role editor")
	stage(t, "snapshot save --replace "+i.snapshot+"; admin key invalidate "+leakedID)
	_, successor := clitest.CreateKey(t, "key create successor --admin-role owner"+strings.Replace(second, "default", "remit", 1))
	stage(t, "admin key invalidate "+formerOwner+" --key "+successor)
	i.settle()
	stage(t, "recover snapshot "+i.snapshot+" --data-dir "+i.data)
	clitest.StartEmptyNode(t, func(c *node.Config) { c.DataDir = i.data })

	for _, command := range []string{
		"grant eve --role viewer --on /ws/1 --key " + app,
		"group add eng@/ws/1 eve --key " + app,
		"key create another --key " + leaked,
		"release --accept-restored-access --key " + leaked,
		"snapshot save " + t.TempDir() + "/copy --key " + leaked,
		"grant eve --permission read --on /a" + second,
	} {
		clitest.Mentions(t, cli.ExitError, "can therefore only take access away", command)
	}
	clitest.Stage(t, "principal remove anna --yes --key "+app, "stop ben --key "+app)

	var out struct {
		NewOwners []struct{ Key string } `json:"new_owner_keys"`
	}
	clitest.Decode(t, "recover revocations --yes "+i.audit, &out) // with the root key, which was restored too
	if len(out.NewOwners) != 1 {
		t.Fatalf("the new owner keys are %v", out.NewOwners)
	}
	clitest.Stage(t, "grant eve --role viewer --on /ws/1 --key "+app, "release")
	clitest.Stage(t, "grant eve --permission read --on /a --project default --key "+out.NewOwners[0].Key)
	clitest.Mentions(t, cli.ExitError, "not valid", "whoami --key "+leaked)
	clitest.Mentions(t, cli.ExitError, "not valid", "whoami"+strings.TrimPrefix(second, " --project default"))
}

func TestReleaseDoesNotWaitForMappings(t *testing.T) {
	t.Parallel()
	i := newIncident(t, "project create plain; permission create read --project plain")
	i.RegisterMapping()
	stage(t, "snapshot save --replace "+i.snapshot+"; snapshot restore --yes "+i.snapshot+"; recover revocations --yes; release")
	clitest.Mentions(t, cli.ExitError, "no relay has repaired", "check anna read --on /ws/1")
	clitest.Mentions(t, cli.ExitDenied, "denied", "check anna read --on /ws/1 --project plain")

	i.SetMapping(&mappingsv1.SetMappingRequest{ExpectedCursor: "1", Progress: mappingsv1.RelayProgress_HANDED_OVER})
	i.SetMapping(&mappingsv1.SetMappingRequest{ExpectedCursor: "1", Report: &mappingsv1.MappingReport{}}) // as by a relay of the previous release
	clitest.Mentions(t, cli.ExitError, "no relay has repaired", "check anna read --on /ws/1")
	clitest.Mentions(t, cli.ExitError, "--accept-restored-access", "sync remove --keep --name= --yes")
	clitest.Stage(t, "sync remove --keep --name= --accept-restored-access --yes")
	clitest.ExpectAccess(t, "anna read /ws/1")
}

// Each of these sources is valid, but does not have the removal.
func TestRepairNeedsASourceOfTheLostChanges(t *testing.T) {
	t.Parallel()
	replace := func(i *incident) {
		clitest.StartEmptyNode(i.t)
		stage(i.t, "permission create other; snapshot restore --yes "+i.snapshot)
	}
	for name, run := range map[string]func(i *incident, earlyAudit string) (flags string){
		"a replacement's history": func(i *incident, _ string) string { replace(i); return "" },
		"the restored snapshot":   func(i *incident, _ string) string { i.recover(); return "--from " + i.snapshot },
		"an older audit log":      func(i *incident, earlyAudit string) string { i.recover(); return earlyAudit },
		"a restore after a recovery": func(i *incident, _ string) string {
			i.recover()
			stage(i.t, "permission create other; snapshot restore --yes "+i.snapshot)
			return ""
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			i := newIncident(t, "")
			first, _, _ := strings.Cut(i.settle(), "\n")
			stage(t, "permission create later; snapshot save --replace "+i.snapshot+"; principal remove ben --yes")
			says(t, cli.ExitError, "--yes "+run(i, clitest.Saved(t, "early", first+"\n")))
			clitest.Mentions(t, cli.ExitError, "have not been repeated", "release")
		})
	}
}

func TestOtherSourceMustReachATrimmedHistory(t *testing.T) {
	t.Parallel()
	i := newIncident(t, "history limits --max-size 1MiB --yes; organisation create idle")
	stage(t, "permission create later; snapshot save "+i.snapshot+".early; principal remove ben --yes")
	for part := range 12 {
		var rows strings.Builder
		rows.WriteString("principal,permission,resource\n")
		for range 1000 {
			rows.WriteString(rand.Text() + rand.Text() + ",read,/" + rand.Text() + rand.Text() + "\n")
		}
		stage(t, "import --yes "+clitest.Saved(t, fmt.Sprint(part, ".csv"), rows.String()))
	}
	clitest.AwaitBackup(t)
	stage(t, "snapshot restore --yes "+i.snapshot)
	says(t, cli.ExitError, "--yes", "no longer goes back")
	says(t, cli.ExitError, "--yes --from "+i.snapshot+".early", "where the cluster's history begins")
	clitest.Mentions(t, cli.ExitError, "have not been repeated", "release")
	says(t, cli.ExitOK, "--yes --from "+i.backup.Dir, "repeated 2 of 2")
	clitest.Stage(t, "release")

	stage(t, "permission create recent; snapshot save --replace "+i.snapshot+"; snapshot restore --yes "+i.snapshot)
	says(t, cli.ExitOK, "--yes", "recorded the repair of 2 organisations") // although one has no event left
}

func TestRemovalsOfANewerMappingAreRepeated(t *testing.T) {
	t.Parallel()
	i := newIncident(t, "grant user:1 --role viewer --on /ws/1; grant user:2 --role viewer --on /ws/1; grant user:3 --role viewer --on /ws/1")
	i.RegisterMapping()
	i.Deliver(clitest.RevokeRole("user:2", "viewer", "/ws/1"), clitest.RevokeRole("user:3", "viewer", "/ws/1"))
	i.Deliver(clitest.GrantRole("user:3", "viewer", "/ws/1"))
	stage(t, "snapshot restore --yes "+i.snapshot+"; recover revocations --yes; release")
	clitest.ExpectAccess(t, "user:1 read /ws/1; !user:2 read /ws/1; user:3 read /ws/1")
}

func TestBackupMustReachTheRestoredData(t *testing.T) {
	t.Parallel()
	i := newIncident(t, "")
	i.settle()
	stalled := t.TempDir()
	if err := os.CopyFS(stalled, os.DirFS(i.backup.Dir)); err != nil {
		t.Fatal(err)
	}
	stage(t, "permission create later; snapshot save --replace "+i.snapshot+"; principal remove ben --yes")
	i.recover()
	says(t, cli.ExitError, "--yes --from "+stalled, "the sources end before")
	clitest.Mentions(t, cli.ExitError, "have not been repeated", "release")
}

func TestLaterTimelinesOfTheBackup(t *testing.T) {
	t.Parallel()
	i := newIncident(t, "")
	i.settle()
	if err := i.Close(); err != nil {
		t.Fatal(err)
	}
	successor := i.backup.Successor()
	stage(t, "recover snapshot "+i.snapshot+" --hold=false --data-dir "+i.data)
	clitest.StartEmptyNode(t, successor.Attach, func(c *node.Config) { c.DataDir = i.data })
	successor.Start(t)
	epoch := clitest.Field(t, "status", "epoch")
	stage(t, "principal remove ben --yes")
	clitest.AwaitBackup(t)

	data := t.TempDir()
	stage(t, "recover snapshot "+i.snapshot+" --data-dir "+data)
	clitest.StartEmptyNode(t, func(c *node.Config) { c.DataDir = data })
	from := "--from " + i.backup.Dir
	says(t, cli.ExitError, "--yes "+from, "--include "+epoch)
	clitest.Mentions(t, cli.ExitError, "have not been repeated", "release")
	says(t, cli.ExitOK, "--dry-run --except "+epoch+" "+from, "nothing to repeat")
	says(t, cli.ExitOK, "--yes --include "+epoch+" "+from, "repeated 2 of 2", "recorded the repair")
}

func TestExceptNamesAnEpoch(t *testing.T) {
	t.Parallel()
	i := newIncident(t, "")
	epoch := clitest.Field(t, "status", "epoch")
	stage(t, "principal remove ben --yes")
	mistake := clitest.LastRevision(t)
	stage(t, "snapshot restore --yes "+i.snapshot)
	says(t, cli.ExitError, "--yes --except 6f1f4b0e-3c1a-4a65-9d2c-0c7f0f6f2d11:"+mistake, "matches no lost change")
	says(t, cli.ExitError, "--yes --except "+epoch+":", "must be revisions")
	says(t, cli.ExitOK, "--yes --except "+epoch+":"+mistake, "nothing to repeat", "recorded the repair")
}

// Without a hold, or after remit recover for a cluster key, nothing has confined the key.
func TestGrantsOfAnInvalidatedKeyFailTheRepair(t *testing.T) {
	t.Parallel()
	i := newIncident(t, "")
	id, leaked := clitest.CreateKey(t, "key create leaked --admin-role owner")
	stage(t, "snapshot save --replace "+i.snapshot+"; key invalidate "+id)
	i.settle()
	stage(t, "recover snapshot "+i.snapshot+" --hold=false --data-dir "+i.data)
	clitest.StartEmptyNode(t, func(c *node.Config) { c.DataDir = i.data })
	_, child := clitest.CreateKey(t, "key create child --admin-role editor --key "+leaked)
	created := clitest.LastRevision(t)
	stage(t, "grant eve --role viewer --on /ws/1 --key "+child)
	granted := clitest.LastRevision(t)
	for range 2 {
		says(t, cli.ExitError, "--yes "+i.audit, "undo the revisions "+created+" in project", granted+" in project production")
	}
	stage(t, "undo --yes "+granted)
	if out := says(t, cli.ExitError, "--yes "+i.audit, created+" in project"); strings.Contains(out, granted+" in project") {
		t.Errorf("the grant is undone, but still listed: %s", out)
	}
}
