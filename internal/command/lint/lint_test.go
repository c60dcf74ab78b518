package lint_test

import (
	"encoding/json"
	"slices"
	"testing"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/testing/clitest"
)

// findings runs the command, and returns the project and subject of each finding of one check.
func findings(t *testing.T, check string, flags ...string) (all []string) {
	t.Helper()
	got := clitest.Remit(t, append([]string{"lint", "-o", "json"}, flags...)...)
	var report struct {
		Findings []struct{ Project, Check, Subject string }
	}
	if err := json.Unmarshal([]byte(got.Stdout), &report); err != nil {
		t.Fatalf("%v: %+v", err, got)
	}
	if want := min(len(report.Findings), cli.ExitDenied); got.Code != want {
		t.Errorf("exit code %d with %d findings, want %d", got.Code, len(report.Findings), want)
	}
	for _, f := range report.Findings {
		if f.Check == check {
			all = append(all, f.Project+": "+f.Subject)
		}
	}
	return all
}

func TestListsAmbiguousConditions(t *testing.T) {
	clitest.StartNode(t)
	clitest.Succeeds(t, "role", "create", "office", "--if", "ip within 10.0.0.0/8", "--if", "dept = Research and Development")
	clitest.Expect(t, clitest.Outcome{Stderr: "No findings.\n"}, "lint")

	clitest.Stage(t, "project create staging")
	clitest.Succeeds(t, "role", "create", "outside", "--if", `ip not in "10.0.0.0/8"`)
	clitest.Succeeds(t, "role", "create", "joined", "--scope", "/ws/1", "--if", `status != "archived and tier != free"`, "--project", "staging")
	clitest.Succeeds(t, "permission", "update", "document.read", "--add-requirement", `email != "*@rival.example"`)
	id, stagingKey := clitest.CreateKey(t, "key create ci --project staging")
	clitest.Stage(t, "admin grant key:"+id+" --role viewer --on /")

	production := []string{"production: role outside", "production: permission document.read"}
	staging := []string{"staging: role joined@/ws/1"}
	for _, test := range []struct{ flags, want []string }{
		{nil, slices.Concat(production, staging)},
		{[]string{"--project", "production"}, production},
		{[]string{"--key", stagingKey}, staging},
		{[]string{"--skip", "conditions"}, nil},
	} {
		if got := findings(t, "conditions", test.flags...); !slices.Equal(got, test.want) {
			t.Errorf("with %q: got %q, want %q", test.flags, got, test.want)
		}
	}
	clitest.Mentions(t, cli.ExitDenied, "ip not within 10.0.0.0/8", "lint")
	clitest.Mentions(t, cli.ExitError, `unknown check "none"`, "lint --skip none")
}

func TestFailsIfTheKeyCanCheckNothing(t *testing.T) {
	clitest.StartNode(t)
	clitest.Mentions(t, cli.ExitError, "Permission denied", "lint "+clitest.NarrowKey(t))
}
