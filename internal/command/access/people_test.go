package access_test

import (
	"strings"
	"testing"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/testing/clitest"
)

func TestPeople(t *testing.T) {
	t.Parallel()
	clitest.StartWithRestrictions(t)
	clitest.Stage(t, "permission create read", "group create eng ben --scope /ws/1", "grant group:eng@/ws/1 --permission read --on /ws/1",
		"grant anna --permission read --on /ws/1/a", "grant anna --permission read --on /ws/1/b", "stop ben --on /ws/1 --yes",
		"resource name /ws/1 Acme", "resource name /ws/2 Twin", "resource name /ws/3 Twin")
	for tenant, want := range map[string]string{
		"acme":  "anna read on /ws/1/a and 1 more - - ben read on /ws/1 through group:eng@/ws/1 group:eng@/ws/1 suspended",
		"/ws/2": "Found no people in /ws/2.",
		"Twin":  "use a path: /ws/2",
		"Other": "found no tenant with the display name Other",
	} {
		if got := clitest.Remit(t, "people", tenant); !strings.Contains(strings.Join(strings.Fields(got.Stdout+got.Stderr), " "), want) {
			t.Errorf("%s: got %+v, want %q", tenant, got, want)
		}
	}
	key := strings.TrimSpace(clitest.Says(t, cli.ExitOK, []string{"key", "create", "tenant", "--scope", "/ws/1"}))
	if got := clitest.Remit(t, "people", "/ws/1", "--key", key); !strings.Contains(got.Stderr, "not allowed to see or search display names") {
		t.Errorf("with a tenant's key: %+v", got)
	}
	clitest.Stage(t, "permission create edit --add-requirement read")
	if got := clitest.Remit(t, "who", "edit", "--on", "/ws/1", "--below"); !strings.Contains(got.Stderr, "if your checks send parents") {
		t.Errorf("without types: %+v", got)
	}
}

func TestPrefix(t *testing.T) {
	t.Parallel()
	clitest.StartEmptyNode(t)
	clitest.Stage(t, "permission create read", "grant user:1 --permission read --on /ws/1", "grant agent:1 --permission read --on /ws/1")
	for _, command := range []string{"who read --on /ws/1", "people /ws/1"} {
		if got := clitest.Says(t, cli.ExitOK, strings.Fields(command+" --prefix user:"), "user:1"); strings.Contains(got, "agent:1") {
			t.Errorf("%s: %s", command, got)
		}
	}
	clitest.Mentions(t, cli.ExitOK, "Nobody with the prefix bot: has read", "who read --on /ws/1 --prefix bot:")
}
