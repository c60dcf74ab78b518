package policy

import (
	"context"
	"fmt"

	"google.golang.org/grpc"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/planner"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	organisationv1 "github.com/remit-io/remit/proto/organisation/v1"
	paginationv1 "github.com/remit-io/remit/proto/pagination/v1"
	"github.com/remit-io/remit/proto/reason"
	"github.com/remit-io/remit/server/declarations"
)

// A Deployed is the project's record of a deployment.
type Deployed struct {
	*changesv1.Deployment
	Declares Declarations
}

// Deployments are in the order of their names.
type Deployments []Deployed

// ReadDeployments returns those of a project, with all acknowledged changes.
func ReadDeployments(ctx context.Context, node grpc.ClientConnInterface, project string) (all Deployments, _ error) {
	client := changesv1.NewChangesServiceClient(node)
	listed, err := client.ListDeployments(ctx, &changesv1.ListDeploymentsRequest{ProjectName: project, Consistency: organisationv1.Consistency_FULLY_CONSISTENT})
	if err != nil {
		return nil, err
	}
	for _, deployment := range listed.Deployments {
		request := &changesv1.ListDeclarationsRequest{
			ProjectName: project, Deployment: deployment.Name, Consistency: organisationv1.Consistency_AT_LEAST_AS_FRESH, Token: listed.Token,
		}
		declared, err := readDeclarations(ctx, client, request)
		if isRetired := reason.Of(err) == "DEPLOYMENT_NOT_FOUND"; isRetired {
			continue
		}
		if err != nil {
			return nil, err
		}
		all = append(all, Deployed{deployment, declared})
	}
	return all, nil
}

func readDeclarations(ctx context.Context, client changesv1.ChangesServiceClient, request *changesv1.ListDeclarationsRequest) (Declarations, error) {
	const pageSize = 10_000
	all := Declarations{}
	request.Pagination = &paginationv1.PaginationRequest{Limit: new(int32(pageSize))}
	for {
		page, err := client.ListDeclarations(ctx, request)
		if err != nil {
			return nil, err
		}
		for _, stored := range declarations.FromMessages(page.Declarations) {
			if d, isKnown := declarationOf(stored); isKnown {
				all[d] = true
			}
		}
		next := page.Pagination.GetNextCursor()
		if next == "" {
			return all, nil
		}
		request.Pagination.Cursor = &next
	}
}

// Owner returns the name of the first one that has a declaration, or nothing.
func (all Deployments) Owner(d Declaration) string {
	for _, deployment := range all {
		if deployment.Declares[d] {
			return deployment.Name
		}
	}
	return ""
}

func (all Deployments) has(d Declaration) bool { return all.Owner(d) != "" }

// hasOtherWriter reports whether a file must leave a record that it does not declare: a mapping owns it, or a deployment declares or uses it.
func (p *project) hasOtherWriter(r planner.Record) bool {
	return p.isDeclaredElsewhere(r) || p.deployed.has(UseOf(r))
}

// isDeclaredElsewhere reports whether a mapping or a deployment says what a record is. One that only uses a role does not.
func (p *project) isDeclaredElsewhere(r planner.Record) bool {
	return p.mapped.has(r) || p.deployed.has(Declaration{Record: r})
}

// touched returns what the plan changes or removes, as declarations. A change of a rule also touches its permission.
func (p *plan) touched() []Declaration {
	all := p.types.altered()
	if p.types.stored.enforced && !p.types.desired.enforced {
		all = append(all, enforcementDeclaration)
	}
	for _, d := range p.differences {
		all = append(all, Declaration{Record: d.Record})
		if d.Kind == planner.Requirement || d.Kind == planner.Reserved {
			all = append(all, Declaration{Record: planner.Record{Kind: planner.Permission, Name: d.Name}})
		}
	}
	return all
}

// requireUndeclared fails if remit apply would change what a deployment declares. A file can repeat it, as an export does.
func (p *plan) requireUndeclared(deployed Deployments) error {
	for _, d := range p.touched() {
		if owner := deployed.Owner(d); owner != "" {
			return &cli.Failure{
				Message: fmt.Sprintf("nothing was changed: the file would change %s, which the deployment %s declares", d, cli.Name(owner)),
				Hint:    "change that deployment's policy file, and run remit deploy; another file can refer to a definition without defining it",
			}
		}
	}
	return nil
}
