package policy

import (
	"maps"
	"slices"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/planner"
)

// WithPeers is WithDependencies, with the definitions and the stored types of other deployments. It is only for validating a mapping: of a
// definition, it has only the name.
func (p *Policy) WithPeers(peers Deployments, stored *fsm.Schema) []*Policy {
	own := *p
	all := append([]*Policy{&own}, p.Dependencies...)
	for _, peer := range peers {
		standIn := EmptyPolicy()
		standIn.Path = "the deployment " + cli.Name(peer.Name)
		for d := range peer.Declares {
			isKept := d.Kind == planner.Permission || d.Kind == planner.Role || d.Kind == planner.Group || d.Kind == planner.Reserved
			if isKept && d.Part == "" {
				standIn.Put(d.Record, new(planner.Definition))
			}
		}
		all = append(all, standIn)
	}
	if !p.set.mustFitTypes(p.file) {
		return all
	}
	types := p.set.missingTypes(stored)
	types.Types = slices.DeleteFunc(types.Types, func(t fsm.TypeDeclaration) bool { return !peers.has(TypeDeclaration(t.Name)) })
	for _, f := range p.set.files {
		types.Types = append(types.Types, f.types.own.Types...)
		maps.Copy(types.RequestValues, f.types.own.RequestValues)
	}
	if schema, err := fsm.NewSchema(types); err == nil { // the plan reports a conflict
		own.Types = schema
	}
	return all
}
