package undo_test

import (
	"strings"
	"testing"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/testing/clitest"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
)

// The console offboards with one operation, and one request for each project.
func TestUndoNamesTheOtherProjectsOfAnOperation(t *testing.T) {
	t.Parallel()
	n := clitest.StartNode(t)
	clitest.Stage(t, "grant anna --role viewer --on /a", "project create other", "permission create read --project other",
		"grant anna --permission read --on /b --project other")
	for _, project := range []string{"other", "production"} {
		removal := &changesv1.Change{Change: &changesv1.Change_RemovePrincipal{RemovePrincipal: &changesv1.RemovePrincipalRequest{PrincipalId: "anna"}}}
		request := &changesv1.ApplyRequest{ProjectName: project, Operation: "leaves", Changes: []*changesv1.Change{removal}}
		if _, err := changesv1.NewChangesServiceClient(n.Conn).Apply(n.Ctx, request); err != nil {
			t.Fatal(err)
		}
	}
	revision := clitest.LastRevision(t)
	clitest.Mentions(t, cli.ExitOK, "also changed project other: remit undo "+revision+" --project other\n", "undo --yes "+revision)
	clitest.ExpectAccess(t, "anna document.read /a")
	clitest.ExpectAccess(t, "!anna read /b", "--project", "other")

	if got := clitest.Succeeds(t, "undo", revision, "--yes", "--project", "other"); strings.Contains(got.Stderr, "also changed") {
		t.Errorf("it names a project in which it is undone: %+v", got)
	}
	clitest.ExpectAccess(t, "anna read /b", "--project", "other")
}
