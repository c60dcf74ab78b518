package tenantrestore_test

import (
	"strings"
	"testing"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/testing/clitest"
)

func TestMove(t *testing.T) {
	t.Parallel()
	const rules = "permission create plan; permission update plan --reserved; permission update write --add-requirement plan --yes"
	const shared = "permission create read; permission create write; role create viewer --permission read;" + rules
	clitest.StartTenants(t)
	stage(t, rules+`; grant ben --permission plan --on /ws/1; group add eng@/ws/1 cleo dora emil; role create unused --permission read;
		stop cleo --on /ws/1 --yes; stop dora --yes; stop emil --on /ws --permission read --yes; stop bystander --yes`)
	restore := save(t) + " --readmit --yes"
	stage(t, "organisation create second")
	ofTwo := save(t) + " --readmit --yes"
	for name, c := range map[string]struct{ setup, command, fails string }{
		"equal":               {"", restore, ""},
		"path in use":         {"grant stranger --permission read --on /ws/1", restore, ""},
		"wider role":          {"role update viewer --add-permission write --yes", restore, "role viewer differs here: + write"},
		"conditional role":    {"role update viewer --add-if amount<=5 --yes", restore, "role viewer differs here: + if "},
		"missing role":        {"role delete viewer --yes", restore, "role viewer does not exist here"},
		"missing permission":  {"permission delete write --yes", restore, "permission write does not exist here"},
		"missing requirement": {"permission update write --remove-requirement plan --yes", restore, "permission write differs here: - requires plan"},
		"not reserved":        {"permission update plan --reserved=false", restore, "permission plan differs here: - reserved"},
		"two organisations":   {"", ofTwo, "choose one with --from-organisation"},
		"chosen organisation": {"", ofTwo + " --from-organisation default", ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			clitest.StartEmptyNode(t)
			stage(t, strings.TrimSuffix(shared+"; grant dora --permission read --on /ws/9;"+c.setup, ";"))
			if before := policy(t, "/"); c.fails != "" {
				says(t, cli.ExitError, c.command, c.fails)
				expectPolicy(t, "/", before)
				return
			}
			out := says(t, cli.ExitOK, c.command, "moves here with its stops", "turn scopes on", "left out 1 project-wide stop of")
			if strings.Contains(out, "bystander") {
				t.Errorf("a principal of another tenant was stopped: %s", out)
			}
			if strings.Contains(out, "check that it is the same tenant") != (name == "path in use") {
				t.Errorf("wrong notes: %s", out)
			}
			expectAccess(t, "anna read /ws/1; ben write /ws/1/doc; !cleo read /ws/1; !dora read /ws/1; !emil read /ws/1; dora read /ws/9; !anna read /ws/2")
			says(t, cli.ExitOK, c.command, "nothing to change")
		})
	}
}

// A recovered cluster has another ID, but its reserved grants are newer than those in its predecessor's backups.
func TestFromPredecessor(t *testing.T) {
	t.Parallel()
	clitest.StartTenants(t)
	stage(t, "permission create plan; permission update plan --reserved; grant ben --permission plan --on /ws/1")
	restore := save(t)
	clitest.StartEmptyNode(t)
	stage(t, "snapshot restore --hold=false --yes "+strings.Fields(restore)[4]+"; resource remove /ws/1 --yes")
	says(t, cli.ExitOK, restore+" --readmit --yes", "grants of reserved permissions stay as they are")
	expectAccess(t, "anna read /ws/1; !ben plan /ws/1")
}
