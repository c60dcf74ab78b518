package deploy

import (
	"context"
	"fmt"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/catalogue"
	"github.com/remit-io/remit/internal/mapping"
	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/internal/policy"
)

// policiesFor returns those on which a mapping can rely: the files, and what other deployments declare. A hand-made definition does not
// count, and neither does one that the files have dropped. It fails if the mapping does not fit them.
func (d *Deployer) policiesFor(ctx context.Context, m *mapping.Mapping, peers policy.Deployments) ([]*policy.Policy, error) {
	policies := d.Files.Policy.WithDependencies()
	if len(peers) > 0 {
		types, err := d.project().ResourceTypes(ctx)
		if err != nil {
			return nil, err
		}
		policies = d.Files.Policy.WithPeers(peers, types.Schema)
	}
	if d.Files.Misfit != nil {
		if err := m.CheckPolicies(policies); err != nil {
			return nil, inFile(d.Files.Mapping, err)
		}
	}
	return policies, d.requireDeployedDependencies(ctx, m)
}

// requireDeployedDependencies fails if the mapping names what only a dependency's file has so far. Its rows would yield nothing.
func (d *Deployer) requireDeployedDependencies(ctx context.Context, m *mapping.Mapping) error {
	names := catalogue.New(ctx, d.Node, d.Connection.Project)
	require := func(kind planner.Kind, used []string, find func(string) (string, error)) error {
		for _, dependency := range d.Files.Policy.Dependencies {
			for _, name := range used {
				if !dependency.Has(planner.Record{Kind: kind, Name: name}) {
					continue
				}
				found, err := find(name)
				if err != nil {
					return err
				}
				if found == "" {
					return &cli.Failure{
						Message: fmt.Sprintf("nothing was changed: the mapping names the %s %s, which the project does not have yet", kind, cli.Name(name)),
						Hint:    "deploy " + cli.Name(dependency.Path) + " first",
					}
				}
			}
		}
		return nil
	}
	roles, permissions := m.Names()
	if err := require(planner.Role, roles, names.Roles.Find); err != nil {
		return err
	}
	return require(planner.Permission, permissions, names.Permissions.Find)
}
