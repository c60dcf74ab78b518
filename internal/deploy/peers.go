package deploy

import (
	"context"
	"fmt"
	"slices"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/mapping"
	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/internal/policy"
)

// A mapping belongs to one deployment. The others deploy without its file or its database, and know it only from the project.

// declareMapping finds what the deployment declares and uses through its mapping.
func (d *Deployer) declareMapping(ctx context.Context, p *Plan) error {
	if !d.Files.HasMapping() {
		return d.requireNoMapping(ctx, p)
	}
	m, err := d.Files.ParseMapping()
	if err != nil {
		return err
	}
	declared := policy.MappingDeclaration(m.Name)
	if owner := p.peers.Owner(declared); owner != "" {
		return &cli.Failure{
			Message: "nothing was changed: " + declared.String() + " belongs to the deployment " + cli.Name(owner),
			Hint: "deploy without the mapping file, or have the mapping handed over with remit deployment release\n" +
				"these files are deployed as " + cli.Name(p.earlier.name) + ": if that is wrong, set deployment in " + ProjectFile,
		}
	}
	if err := requireUnmappedPeers(m, p.peers); err != nil {
		return err
	}
	p.beside = append(cli.Map(m.Paths(), policy.UseOfPath), declared)
	if links := m.LinkPatterns(); slices.ContainsFunc(links, planner.Record.HasLimits) {
		p.beside = append(p.beside, cli.Map(links, policy.UseOfLink)...)
	}
	roles, permissions := m.Names()
	for kind, names := range map[planner.Kind][]string{planner.Role: roles, planner.Permission: permissions} {
		for _, name := range names {
			p.beside = append(p.beside, policy.UseOf(planner.Record{Kind: kind, Name: name}))
		}
	}
	return nil
}

// requireUnmappedPeers fails if the mapping would own a peer's record. It would delete that, or make the peer's deployments fail.
func requireUnmappedPeers(m *mapping.Mapping, peers policy.Deployments) error {
	for _, peer := range peers {
		for declared := range peer.Declares {
			if declared.Part != "" || declared.Kind.IsRestriction() || !m.Owns(declared.Record) {
				continue
			}
			return &cli.Failure{
				Message: "nothing was changed: the mapping would own " + declared.String() + ", which the deployment " + cli.Name(peer.Name) + " declares",
				Hint:    "narrow the mapping with owns, or have that team remove the record from its policy first",
			}
		}
	}
	return nil
}

// requireNoMapping fails if the files lack a mapping that was deployed with them. Removing it would fail the authorizers that still use
// it, and keeping it would combine its records with a policy that was not written for them.
func (d *Deployer) requireNoMapping(ctx context.Context, p *Plan) error {
	declared := p.earlier.Mappings()
	names, err := d.project().Mappings(ctx)
	if api.IsDenied(err) {
		names = declared
	} else if err != nil {
		return err
	}
	for _, name := range names {
		one := policy.MappingDeclaration(name)
		switch {
		case slices.Contains(declared, name) && d.Retires:
			return &cli.Failure{
				Message: "nothing was changed: the deployment " + cli.Name(p.earlier.name) + " still has " + one.String(),
				Hint:    "retire the mapping first with remit sync remove, or hand it over with remit deployment release --mapping",
			}
		case slices.Contains(declared, name):
			return &cli.Failure{
				Message: "nothing was changed: the deployment " + cli.Name(p.earlier.name) + " has " + one.String() + ", but no file for it",
				Hint:    "add the mapping file, or retire the mapping first with remit sync remove, or hand it over with remit deployment release --mapping",
			}
		case p.peers.Owner(one) == "" && p.earlier.name == fsm.DefaultDeployment:
			p.others = append(p.others, one.String()+", which only remit sync remove retires")
		}
	}
	return nil
}

// revivedByPeers says if rows of a peer's mapping may already name a new definition. Only that peer's database could tell who gains access.
func (p *Plan) revivedByPeers() (note string) {
	for _, definition := range addedDefinitions(p.policy) {
		for _, name := range p.policy.MappingsThatCanName(definition) {
			if owner := p.peers.Owner(policy.MappingDeclaration(name)); owner != "" {
				return fmt.Sprintf("rows of the mapping of the deployment %s that already name %s give access once it exists: remit sync list counts its bad rows",
					cli.Name(owner), policy.Declaration{Record: definition})
			}
		}
	}
	return ""
}

// requireUnusedByMappings fails if the policy deletes a definition that the rows of a peer's mapping name.
func (p *Plan) requireUnusedByMappings(deletion deletion, stored planner.State) error {
	if len(p.peers) == 0 {
		return nil
	}
	for r, v := range stored.Records {
		named := definitionsOf(r)
		if r.Kind == planner.Role {
			for _, part := range policy.PartsOf(r, v.Definition) {
				if definition, namesOne := part.Names(); namesOne {
					named = append(named, definition)
				}
			}
		}
		i := slices.IndexFunc(named, func(definition planner.Record) bool { return deletion.deleted[definition] })
		if i < 0 {
			continue
		}
		name, isMapped := p.policy.MappingOf(r)
		if owner := p.peers.Owner(policy.MappingDeclaration(name)); isMapped && owner != "" {
			return policy.ErrStillUsed(policy.Declaration{Record: named[i]}, "the mapping of the deployment "+cli.Name(owner))
		}
	}
	return nil
}
