package deploy

import (
	"context"
	"errors"

	"github.com/remit-io/remit/internal/mapping"
	"github.com/remit-io/remit/internal/policy"
	"github.com/remit-io/remit/internal/relay"
	"github.com/remit-io/remit/internal/relay/store"
)

// admitRules fails if the file introduces a rule that is unsafe or cannot work.
func (d *Deployer) admitRules(ctx context.Context, p *mappingPlan, policies []*policy.Policy, purpose Purpose) (warnings []string, err error) {
	s := store.Search{Depth: store.SomeRows, Policies: policies, Types: mapping.TypesOf(policies), HasTypes: true}
	if purpose == Check || p.state != nil && p.state.Has(p.target) {
		s.Depth = store.NoRows
	}
	warnings, err = d.Database.Admit(ctx, p.target, s, mapping.Broken)
	rejection, isRejected := errors.AsType[*store.Rejection](err)
	if !isRejected {
		return warnings, err
	}
	s.WasDeployed, err = relay.WasDeployed(ctx, d.Database, d.project(), p.target)
	if err != nil {
		return nil, err
	}
	if !s.WasDeployed {
		return nil, inFile(d.Files.Mapping, rejection)
	}
	warnings, err = d.Database.Admit(ctx, p.target, s, mapping.Broken)
	return warnings, inFile(d.Files.Mapping, err)
}
