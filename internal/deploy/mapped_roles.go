package deploy

import (
	"context"
	"slices"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/internal/policy"
	"github.com/remit-io/remit/internal/relay/store"
)

// What the rows of a role come to depends on the policy, as when a new permission fits a pattern. The relay finds that by an audit.

func (p *Plan) changesDefinitions() bool {
	return slices.ContainsFunc(p.policy.Differences(), func(d *planner.Difference) bool {
		return d.Kind == planner.Permission || d.Kind == planner.Reserved || d.Kind == planner.Role
	})
}

// changesMappedRoles reports whether the policy can change one, given the relay's current state.
func (p *Plan) changesMappedRoles(state *store.State) bool {
	return p.changesDefinitions() && state.Progress.FollowsPolicy(p.mapping.target.Mapping())
}

// mayReleaseIncludes is true if the old version has kept roles with reserved permissions out of mapped ones, even during the transition.
func (p *Plan) mayReleaseIncludes() bool {
	return p.mapping.method == byTransition && p.mapping.transition.Mapping().Previous().IncludesFromColumns()
}

// mayChangeMappedRoles is changesMappedRoles at the time of the plan.
func (p *Plan) mayChangeMappedRoles() bool {
	return p.mapping != nil && p.mapping.state != nil && p.changesMappedRoles(p.mapping.state)
}

// requireUnreservedIncludes fails if a role that rows include would get a reserved permission. Their holders would have that permission
// until the audit, and then lose the whole role.
func (d *Deployer) requireUnreservedIncludes(ctx context.Context, p *Plan) error {
	if !p.mayChangeMappedRoles() || !p.mapping.target.Mapping().IncludesFromColumns() {
		return nil
	}
	m := p.mapping.target.Mapping()
	isReserved := func(name string) bool {
		reserved := policy.Declaration{Record: planner.Record{Kind: planner.Reserved, Name: name}}
		return d.Files.Policy.Reserves(name) || p.peers.Owner(reserved) != ""
	}
	project, err := d.project().ReadAll(ctx)
	if err != nil {
		return err
	}
	for r, v := range project.Records {
		if r.Kind != planner.Role || !m.Owns(r) {
			continue
		}
		for _, included := range v.Definition.Includes {
			if m.ExcludesAsReserved(included, m.OwnsRole(included), p.policy.FinalRole, isReserved) {
				return &cli.Failure{
					Message: "nothing was changed: the mapped role " + cli.Name(r.Name) + " includes " + cli.Name(included) + ", which would have a reserved permission",
					Hint:    "give that permission through another role, or first change the rows or the mapping so that none includes this one",
				}
			}
		}
	}
	return nil
}
