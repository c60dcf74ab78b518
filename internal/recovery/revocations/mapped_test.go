package revocations_test

import (
	"strings"
	"testing"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/testing/clitest"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	"github.com/remit-io/remit/server/node"
)

func TestMappedRestrictionsAreLeftToTheRelay(t *testing.T) {
	t.Parallel()
	i := newIncident(t, "grant --everyone --permission read --on /")
	i.RegisterMapping()
	i.PlaceMapped("anna", "ben", "cleo/ws/3", "dora/ws/3")
	stage(t, "snapshot save "+i.snapshot+".mapped")
	i.PlaceMapped("eve", "/ws/2/x")
	stage(t, "stop anna; stop ben; stop dora --on /ws/3 --yes")
	clitest.Says(t, cli.ExitError, []string{"start", "ben"})
	audit := clitest.Saved(t, "audit", i.settle())
	stage(t, "recover snapshot "+i.snapshot+".mapped --data-dir "+i.data)
	recovered := clitest.StartEmptyNode(t, func(c *node.Config) { c.DataDir = i.data })

	const want = "stop anna; stop dora on /ws/3"
	for _, source := range []string{audit, "--from " + i.backup.Dir} {
		var out struct {
			Removals []struct{ Description string }
			Notes    []string
		}
		clitest.Decode(t, "recover revocations --dry-run "+source, &out)
		var got []string
		for _, r := range out.Removals {
			got = append(got, r.Description)
		}
		if strings.Join(got, "; ") != want || !strings.Contains(strings.Join(out.Notes, " "), "sync status --wait") {
			t.Errorf("from %s: got %q with %q", source, got, out.Notes)
		}
	}
	stage(t, "recover revocations --yes "+audit)
	recovered.LiftMapped("anna", "ben", "cleo/ws/3", "dora/ws/3")
	expectAccess(t, "!anna read /ws/2; ben read /ws/2; cleo read /ws/3; !dora read /ws/3; eve read /ws/2/x")
}

func TestMappedRecordsAreLeftToTheRelay(t *testing.T) {
	t.Parallel()
	i := newIncident(t, "group create support; grant group:support --role viewer --on /support; grant user:1 --role viewer --on /billing;"+
		"grant user:2 --role viewer --on /billing")
	i.RegisterMapping()
	i.Deliver(clitest.GrantRole("user:1", "viewer", "/ws/1"), clitest.GrantRole("user:2", "viewer", "/ws/1"), clitest.AddMember("group:support", "user:3"))
	stage(t, "snapshot save "+i.snapshot+".mapped")
	i.snapshot += ".mapped"
	i.Deliver(clitest.RevokeRole("user:2", "viewer", "/ws/1"), &changesv1.Change{Change: &changesv1.Change_RemoveMembers{
		RemoveMembers: &accessv1.RemoveGroupMembersRequest{Name: "group:support", Members: []string{"user:3"}},
	}})
	clitest.Says(t, cli.ExitError, []string{"principal", "remove", "user:1", "--yes"})
	stage(t, "revoke user:2 --on / --below --yes; group delete support --yes")
	audit := clitest.Saved(t, "audit", i.recover())

	clitest.Says(t, cli.ExitOK, []string{"recover", "revocations", "--yes", audit}, "left to the relay", "to user:1 on /ws/1", "remove group:support")
	expectAccess(t, "!user:1 read /billing; !user:2 read /billing; !user:3 read /support; user:1 read /ws/1; user:2 read /ws/1")
}
