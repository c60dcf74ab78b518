package api_test

import (
	"strings"
	"testing"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/testing/clitest"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	"github.com/remit-io/remit/proto/reason"
)

func TestOlderNode(t *testing.T) {
	t.Parallel()
	const message = "remit: the node runs an older release that does not support this request: upgrade every node\n"
	p := clitest.StartTenants(t)

	p.Rejects = clitest.Rejecting[*accessv1.ListScopedRolesRequest](status.Error(codes.Unimplemented, "unknown method"))
	clitest.Fails(t, message+"hint: remit members shows the version of each node\n", "role", "list", "--scope", "/")

	// The real node gets what is left of a change or a precondition that it does not know.
	for _, unknown := range []*changesv1.Change{{}, {Change: &changesv1.Change_Require{Require: &changesv1.Condition{}}}} {
		p.Rejects = func(request any) error {
			if apply, ok := request.(*changesv1.ApplyRequest); ok {
				apply.Changes = append(apply.Changes, unknown)
			}
			return nil
		}
		clitest.Mentions(t, cli.ExitError, message, "grant cleo --role viewer --on /a --until 8h")
	}
	clitest.ExpectAccess(t, "!cleo read /a")

	p.Rejects = nil
	p.Edits = func(response any) error { // as if the node had ignored a field
		switch r := response.(type) {
		case *accessv1.GetListFilterResponse:
			r.Candidates, r.SearchFilter = nil, nil
		case *accessv1.ListResourcesResponse:
			r.Stored = nil
		}
		return nil
	}
	clitest.Mentions(t, cli.ExitError, message, "where anna read --resource /ws/{ws:int}/doc/{id:int} --fixed ws=1")
	clitest.Mentions(t, cli.ExitError, message, "where anna read --resource /ws/{ws:int}/doc/{id:int} --store qdrant")
	clitest.Mentions(t, cli.ExitError, message, "resource close /ws/1/doc --keep anna --yes")
	clitest.ExpectAccess(t, "anna read /ws/1/doc")
}

func TestOtherIncompleteRequestKeepsItsMessage(t *testing.T) {
	t.Parallel()
	p := clitest.StartTenants(t)
	p.Rejects = func(request any) error {
		if apply, ok := request.(*changesv1.ApplyRequest); ok {
			apply.Changes[0].GetGrant().Roles = nil
		}
		return nil
	}
	clitest.Mentions(t, cli.ExitError, "at least one permission or role is required", "grant cleo --role viewer --on /a --until 8h")
}

func TestLevelTooLow(t *testing.T) {
	t.Parallel()
	const message = "this requires level 34, but the cluster is at level 33"
	p := clitest.StartProxy(t)
	p.Rejects = clitest.Rejecting[*changesv1.ApplyRequest](reason.Error(codes.FailedPrecondition, "LEVEL_TOO_LOW", message, nil))
	clitest.Fails(t, "remit: "+message+"\nhint: every node must run the new release, and none may hold the level with --max-level\n",
		strings.Fields("permission create a --reserved")...)
}
