package stop_test

import (
	"strings"
	"testing"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/testing/clitest"
	"github.com/remit-io/remit/server/node"
)

func TestStopAsksAboutUnknownNames(t *testing.T) {
	t.Parallel()
	clitest.StartEmptyNode(t, func(config *node.Config) { config.NodeName = "node2" })
	clitest.Stage(t, "permission create read", "grant anna --permission read --on /ws/1", "group create team ben")

	const question = "Stop a principal with this name anyway?"
	for command, want := range map[string]string{
		"stop node2":           "remit leave node2",
		"stop Anna":            "looks like",
		"stop anan --on /ws/1": "anan has no grants or memberships",
	} {
		got := clitest.AtTerminal(t, "no\n", strings.Fields(command)...)
		if got.Code != cli.ExitError || !strings.Contains(got.Stderr, question) || !strings.Contains(got.Stderr, want) {
			t.Errorf("%s: %+v", command, got)
		}
	}
	clitest.Lists(t, 0, "stop --list")
	clitest.Lists(t, 0, "stop --list --on /")

	for _, test := range []struct {
		command string
		asks    bool
	}{{"stop anna", false}, {"stop ben", false}, {"stop carl", true}, {"stop dora --yes", false}, {"stop --everyone --on /ws/1", false}} {
		got := clitest.AtTerminal(t, "yes\n", strings.Fields(test.command)...)
		if got.Code != cli.ExitOK || strings.Contains(got.Stderr, question) != test.asks {
			t.Errorf("%s: %+v", test.command, got)
		}
	}

	// A script is never asked.
	clitest.Mentions(t, cli.ExitOK, "remit leave node2", "stop node2")
	clitest.Mentions(t, cli.ExitOK, "PRINCIPAL\nanna\nben\ncarl\ndora\nnode2\n", "stop --list")
}
