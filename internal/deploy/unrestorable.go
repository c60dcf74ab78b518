package deploy

import (
	"context"
	"slices"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/mapping"
	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/internal/policy"
)

// findUnrestorable finds the hand-made records that the new mapping owns, and those that go with a deleted role, permission or group.
func (d *Deployer) findUnrestorable(ctx context.Context, p *Plan) error {
	p.Unrestorable = slices.Clone(p.policy.Unrestorable)
	for _, difference := range p.handMade() {
		p.Unrestorable = append(p.Unrestorable, describe(difference.Record))
	}
	deletion := newDeletion(p, p.policy)
	deletion.addDeleted(p.mapped())
	if len(deletion.deleted) == 0 {
		return nil
	}
	stored, err := d.storedRecords(ctx, p)
	if err != nil {
		return err
	}
	if err := p.requireUnusedByMappings(deletion, stored); err != nil {
		return err
	}
	lost, err := p.lostWith(deletion, stored)
	p.Unrestorable = append(p.Unrestorable, lost...)
	p.usedDefinitions = usedDefinitions(stored, deletion.changed)
	return err
}

// requireReviewedLosses fails with errOutdated if somebody has used a definition since the plan, and a policy would now delete that too.
func (d *Deployer) requireReviewedLosses(ctx context.Context, p *Plan, planned *policy.Deployment) error {
	lost := planned.Unrestorable
	if deletion := newDeletion(p, planned); len(deletion.deleted) > 0 {
		project, err := d.project().ReadAll(ctx)
		if err != nil {
			return err
		}
		others, err := p.lostWith(deletion, project.State)
		if err != nil {
			return err
		}
		lost = slices.Concat(lost, others)
	}
	return p.requireShown(lost)
}

// requireReviewedMappedLosses is the same for the roles and groups that the mapping's part deletes. It returns the token of its read, which
// is empty if there are none.
func (d *Deployer) requireReviewedMappedLosses(ctx context.Context, p *Plan) (token string, _ error) {
	deletion := p.mappedDeletion()
	if len(deletion.deleted) == 0 {
		return "", nil
	}
	project, err := d.project().ReadAll(ctx)
	if err != nil {
		return "", err
	}
	lost, err := p.lostWith(deletion, project.State)
	if err != nil {
		return "", err
	}
	return project.Token, p.requireShown(lost)
}

func (p *Plan) requireShown(lost []string) error {
	if len(planner.SetOf(lost).Minus(planner.SetOf(p.Unrestorable))) > 0 {
		return errOutdated
	}
	return nil
}

// A deletion has the definitions that a deployment deletes, and all records that it changes explicitly.
type deletion struct {
	deleted map[planner.Record]bool
	changed map[planner.Record]*planner.Difference
}

// newDeletion has only the policy's definitions.
func newDeletion(p *Plan, planned *policy.Deployment) deletion {
	d := deletion{deleted: map[planner.Record]bool{}, changed: map[planner.Record]*planner.Difference{}}
	for _, difference := range slices.Concat(planned.Differences(), p.mapped()) {
		d.changed[difference.Record] = difference
	}
	d.addDeleted(planned.Differences())
	return d
}

// mappedDeletion has only the mapping's definitions.
func (p *Plan) mappedDeletion() deletion {
	d := newDeletion(p, p.policy)
	clear(d.deleted)
	d.addDeleted(p.mapped())
	return d
}

func (d deletion) addDeleted(differences []*planner.Difference) {
	for _, difference := range differences {
		if isDefinition(difference.Kind) && difference.Action == planner.Remove {
			d.deleted[difference.Record] = true
		}
	}
}

// lostWith describes the stored records that a deletion takes along, and that neither file would bring back.
func (p *Plan) lostWith(deletion deletion, stored planner.State) (lost []string, _ error) {
	isMapped, err := p.mappedRecords()
	if err != nil {
		return nil, err
	}
	isDeleted := func(definition planner.Record) bool { return deletion.deleted[definition] }
	removable := p.earlier.Removable()
	for r, v := range stored.Records {
		if isMapped(r) {
			continue
		}
		if deletion.changed[r] == nil && slices.ContainsFunc(definitionsOf(r), isDeleted) {
			lost = append(lost, describe(r))
		}
		if r.Kind == planner.Role {
			lost = append(lost, lostParts(r, v.Definition, deletion.deleted, removable)...)
		}
	}
	slices.Sort(lost)
	return lost, nil
}

func describe(r planner.Record) string {
	switch r.Kind {
	case planner.Requirement:
		return "permission " + cli.Name(r.Name) + " requires " + r.Required()
	case planner.Reserved:
		return "permission " + cli.Name(r.Name) + " is reserved"
	default:
		return r.Kind.Noun() + " " + mapping.DescribeRecord(r)
	}
}

func isDefinition(kind planner.Kind) bool {
	return kind == planner.Role || kind == planner.Permission || kind == planner.Group
}

func (d *Deployer) storedRecords(ctx context.Context, p *Plan) (planner.State, error) {
	if p.mapping != nil && p.mapping.preview != nil {
		return p.mapping.preview.Stored(), nil
	}
	project, err := d.project().ReadAll(ctx)
	if err != nil {
		return planner.State{}, err
	}
	return project.State, nil
}

// mappedRecords returns what tells whether a relay would bring a record back.
func (p *Plan) mappedRecords() (func(planner.Record) bool, error) {
	if p.mapping == nil || p.mapping.state == nil {
		return func(planner.Record) bool { return false }, nil
	}
	m, err := p.mapping.state.MappingInForce()
	if err != nil {
		return nil, err
	}
	return func(r planner.Record) bool { return p.mapping.isRelays(r) || m.Owns(r) && !p.mapping.isUnconfirmed(r) }, nil
}

// definitionsOf returns those whose deletion takes a record along. A node rejects that of a link's pass instead.
func definitionsOf(r planner.Record) []planner.Record {
	holder := planner.Record{Kind: planner.Group, Name: r.Principal}
	switch {
	case r.Kind == planner.Membership:
		return []planner.Record{holder, {Kind: planner.Group, Name: r.Name}}
	case r.Kind == planner.Grant:
		return []planner.Record{holder, grantedBy(r)}
	case r.Kind == planner.Link:
		return r.LimitedBy()
	case r.Kind == planner.Requirement || r.Kind == planner.Reserved:
		return []planner.Record{{Kind: planner.Permission, Name: r.Name}}
	default:
		return nil
	}
}

// lostParts describes what a role loses with the deleted definitions, unless a deployment has declared that.
func lostParts(role planner.Record, stored *planner.Definition, deleted map[planner.Record]bool, earlier policy.Declarations) (lost []string) {
	if deleted[role] && !earlier[policy.Declaration{Record: role}] { // it is among the hand-made records
		return nil
	}
	for _, part := range policy.PartsOf(role, stored) {
		named, namesOne := part.Names()
		if !earlier[part] && (deleted[role] || namesOne && deleted[named]) {
			lost = append(lost, describe(role)+": "+cli.Printable(part.Part))
		}
	}
	return lost
}
