package policy

import (
	"context"

	"google.golang.org/grpc"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"

	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
	paginationv1 "github.com/remit-io/remit/proto/pagination/v1"
)

// A project's first types are enforced by default. If it has grants, that could fail the checks of a running application, so the file must
// say what it wants. A node has the same rule, but a plan has to show the outcome, also to a key that cannot write.

// EnforcesByDefault reports whether the policy and its dependencies would bring a project its first types. It is for files without
// enforce_types, and fails if they need one.
func (p *Policy) EnforcesByDefault(ctx context.Context, node grpc.ClientConnInterface, project string) (bool, error) {
	l := newLooker(ctx, node, project)
	if err := l.lookAtTypes(resourceTypes{isDeclared: true}); err != nil {
		return false, err
	}
	if l.types.schema != nil || !p.set.hasTypes() {
		return false, nil
	}
	return true, l.requireNoGrants(p.Path)
}

// requireNoGrants is for a file that brings the first types, and has no enforce_types.
func (l looker) requireNoGrants(path string) error {
	hasGrants, err := l.hasGrants()
	why := "has grants"
	switch {
	case api.IsDenied(err):
		why = "may have grants that this key cannot read"
	case err != nil:
		return err
	case !hasGrants:
		return nil
	}
	return &cli.Failure{
		Message: "nothing was changed: project " + cli.Name(l.name) + " " + why + ", so " + cli.Name(path) +
			" must say whether to enforce its first resource types",
		Hint: "add enforce_types: true to reject the checks and writes that do not fit them\n" +
			"or add enforce_types: false until remit type errors finds nothing; meanwhile, /page/007 escapes a restriction of /page/7",
	}
}

func (l looker) hasGrants() (found bool, _ error) {
	request := &changesv1.ExportRequest{
		ProjectName: l.name, Consistency: organisationv1.Consistency(l.names.Freshness()), Token: l.names.Token(),
		GrantsOnly: true, WithRules: true,
	}
	err := api.EachPage(func(page *paginationv1.PaginationRequest) (*paginationv1.PaginationResponse, error) {
		request.Pagination = page
		answer, err := l.changes.Export(l.ctx, request)
		found = len(answer.GetRows()) > 0
		if found {
			return nil, err
		}
		return answer.GetPagination(), err
	})
	return found, err
}
