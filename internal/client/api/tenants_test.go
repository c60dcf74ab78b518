package api_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/testing/clitest"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
)

// A short name is never resolved. The hint has the full names that would be accepted, and no others.
func TestShortNamesLeadToFullNames(t *testing.T) {
	t.Parallel()
	clitest.StartTenants(t)
	clitest.Stage(t, "group create ops --scope /ws/1", "group create staff")
	const noGroup = "remit: group \"group:eng\" does not exist in the project: create it first\nhint: "
	noRole := func(name, hint string) string {
		return fmt.Sprintf("remit: role %q does not exist in project \"production\": create it first\nhint: %s shows the existing ones\n", name, hint)
	}
	const unknownGroup = "warning: group:eng does not exist in remit: this applies only to checks that name the group"
	clitest.Replay(t,
		clitest.Transcript{"grant anna --role reviewer --on /ws/1/doc", 2, noRole("reviewer", "did you mean reviewer@/ws/1? remit role list")},
		clitest.Transcript{"grant anna --role reviewer --on /ws/3/doc", 2, noRole("reviewer", "remit role list")},
		clitest.Transcript{"grant anna --role reviewer --on /ws/*/doc", 2, noRole("reviewer", "remit role list")},
		clitest.Transcript{"grant anna --role viewer --scope /ws/1 --on /ws/1", 2, noRole("viewer@/ws/1", "did you mean viewer? remit role list --scope /ws/1")},
		clitest.Transcript{"grant anna --role Reviewer@/ws/1 --on /ws/1", 2, noRole("Reviewer@/ws/1", "did you mean reviewer@/ws/1? remit role list --scope /ws/1")},
		clitest.Transcript{"role get reviewer", 2, noRole("reviewer", "did you mean reviewer@/ws/1 or reviewer@/ws/2? remit role list")},
		clitest.Transcript{"role create lead --scope /ws/2 --role reviewer", 2, noRole("reviewer", "did you mean reviewer@/ws/2? remit role list")},
		clitest.Transcript{"role create lead --role reviewer", 2, noRole("reviewer", "remit role list")},
		clitest.Transcript{"role delete reviewer --yes", 0, "role reviewer does not exist: nothing changed\nhint: did you mean reviewer@/ws/1 or reviewer@/ws/2?\n"},
		clitest.Transcript{"grant ben --role reviewer --scope /ws/1 --on /ws/1/a", 0, "granted ben: role reviewer@/ws/1 on /ws/1/a\n"},
		clitest.Transcript{"revoke ben --role reviewer --scope /ws/1 --on /ws/1/a", 0, "revoked from ben: role reviewer@/ws/1 on /ws/1/a\n"},
		clitest.Transcript{"revoke ben --scope /ws/1 --on / --below --yes", 2, "remit: --scope applies only to --role: <any>\nhint: <any>\n"},
		clitest.Transcript{"group add ops anna", 2, "remit: group \"group:ops\" does not exist<any>\nhint: did you mean group:ops@/ws/1? remit group list shows the existing ones\n"},
		clitest.Transcript{"group remove ops group:eng --scope /ws/1", 0, "group:ops@/ws/1 has none of these members: nothing changed\nhint: did you mean group:eng@/ws/1?\n"},
		clitest.Transcript{"group add ops group:eng --scope /ws/1 --dry-run", 2, noGroup + "did you mean group:eng@/ws/1? remit group list shows the existing ones\n"},
		clitest.Transcript{"group add staff group:eng --dry-run", 2, noGroup + "remit group list shows the existing ones\n"},
		clitest.Transcript{"grant group:eng --role viewer --on /ws/2/a", 0, "granted group:eng: role viewer on /ws/2/a\n" + unknownGroup + "; did you mean group:eng@/ws/2?\n"},
		clitest.Transcript{"grant group:eng --role viewer --on /ws/3", 0, "granted group:eng: role viewer on /ws/3\n" + unknownGroup + "\n"},
	)
	clitest.Says(t, cli.ExitOK, strings.Fields("revoke group:eng --role viewer --on /ws/1"), "hint: did you mean group:eng@/ws/1?\n")
	clitest.Says(t, cli.ExitError, strings.Fields("revoke ben --role reviewer --on /ws/1/doc"), "did you mean reviewer@/ws/1?")
	clitest.Says(t, cli.ExitError, strings.Fields("resource close /ws/1/x --keep group:eng --yes"), "hint: did you mean group:eng@/ws/1?\n")
	if got := clitest.Remit(t, strings.Fields("group add ops group:eng --scope /ws/1")...); !strings.Contains(got.Stderr, "did you mean group:eng@/ws/1?") {
		t.Errorf("%+v", got)
	}
}

func TestHintsRespectScopes(t *testing.T) {
	t.Parallel()
	clitest.StartTenants(t)
	clitest.Says(t, cli.ExitDenied, strings.Fields("check group:eng@/ws/1 write --on /ws/1/a --explain"),
		"to grant it: remit grant group:eng@/ws/1 --permission write --on /ws/1/a\n")
	got := clitest.Remit(t, strings.Fields("check group:eng@/ws/1 write --on /ws/2 --explain")...)
	if !strings.Contains(got.Stdout, "  group:eng@/ws/1 can be granted access only on /ws/1 and below it.\n") || strings.Contains(got.Stdout, "remit grant") {
		t.Errorf("%+v", got)
	}
	clitest.Stage(t, "grant dora --role viewer --on /WS/1")
	if got := clitest.Remit(t, strings.Fields("revoke dora --role reviewer@/ws/1 --on /ws/1")...); strings.Contains(got.Stderr, "/WS/1") {
		t.Errorf("%+v", got)
	}
}

// The commands that an import and a failed key creation suggest work.
func TestSuggestionsForTenants(t *testing.T) {
	t.Parallel()
	p := clitest.StartTenants(t)
	follow := func(got clitest.Outcome, pattern string) {
		t.Helper()
		match := regexp.MustCompile(pattern).FindStringSubmatch(got.Stderr)
		if match == nil {
			t.Fatalf("no suggestion in %+v", got)
		}
		clitest.Stage(t, match[1])
	}
	file := clitest.Saved(t, "members.csv", "principal,group\nanna,group:ops@/ws/1\n")
	follow(clitest.Remit(t, "import", file), `remit (group create ops --scope /ws/1)`)
	clitest.Says(t, cli.ExitOK, []string{"import", file}, "imported 1 row")

	p.Rejects = func(request any) error {
		apply, isApply := request.(*changesv1.ApplyRequest)
		if _, invalidates := request.(*organisationv1.InvalidateAPIKeyRequest); invalidates || isApply && !apply.DryRun {
			return status.Error(codes.Unavailable, "there is no leader")
		}
		return nil
	}
	failed := clitest.Remit(t, "key", "create", "lost", "--scope", "/ws/1")
	p.Rejects = nil
	follow(failed, `its secret is lost: remit (.+)`)
	clitest.Says(t, cli.ExitOK, []string{"key", "list"}, "invalidated")
}
