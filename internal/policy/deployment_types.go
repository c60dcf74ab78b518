package policy

import (
	"fmt"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/server/conditions"
)

// This file has a deployment's part of the project's resource types, and of their enforcement, which applies to all deployments.

func (d *Deployment) planTypes() (typesPlan, error) {
	declared := d.file.types
	stored := d.looker.types
	var err error
	if declared.enforced, err = d.planEnforcement(); err != nil {
		return typesPlan{}, err
	}
	isDropped := func(one Declaration) bool { return d.target.Earlier[one] && !d.target.Peers.has(one) }
	types := declared.plan(stored, isDropped)
	if d.othersEnforce() && types.desired.schema == nil {
		types = declared.plan(stored, func(Declaration) bool { return false })
		for one := range typeDeclarations(stored.schema.Declarations()) {
			d.Declares[one] = true
		}
		d.Others = append(d.Others, "the resource types, because an operator enforces them")
	}
	if types.conflict != nil {
		return types, d.blameDroppedType(types)
	}
	if err := d.requireFittingPeers(types); err != nil {
		return types, err
	}
	if err := d.requireNoBypass(types); err != nil {
		return types, err
	}
	if types.isByDefault {
		d.Declares[enforcementDeclaration] = true
	}
	d.addOthersTypes(types)
	return types, nil
}

// othersEnforce reports whether the types are enforced because an operator or another deployment wants that.
func (d *Deployment) othersEnforce() bool {
	isOnlyOurs := d.target.Earlier[enforcementDeclaration] && !d.target.Peers.has(enforcementDeclaration)
	return d.looker.types.enforced && !isOnlyOurs
}

// planEnforcement returns whether the project will enforce its types, or nil if the file has no say. That stays on for as long as an
// operator or any deployment wants it.
func (d *Deployment) planEnforcement() (isEnforced *bool, _ error) {
	declared := d.file.types
	if declared.enforced == nil {
		if declared.hasOwn() && d.wasEnforcing() { // so that the file can still turn it off
			d.Declares[enforcementDeclaration] = true
		}
		return nil, nil
	}
	if declared.onlyReports() {
		if d.othersEnforce() {
			d.Others = append(d.Others, "enforce types: true")
		}
		return new(d.othersEnforce()), nil
	}
	if err := d.requireReadyPeers(); err != nil {
		return nil, err
	}
	peers := d.target.Peers
	isDeployed := d.wasEnforcing() || peers.has(enforcementDeclaration)
	isFirst := d.target.Earlier == nil && len(peers) == 0 // which cannot tell remit apply from an operator
	if !d.looker.types.enforced || isDeployed || isFirst {
		d.Declares[enforcementDeclaration] = true
	}
	return new(true), nil
}

// wasEnforcing reports whether an earlier version has declared the enforcement, or an earlier step of this one has started it.
func (d *Deployment) wasEnforcing() bool {
	reviewed := d.target.Reviewed
	return d.target.Earlier[enforcementDeclaration] || reviewed != nil && reviewed.Declares[enforcementDeclaration]
}

// requireReadyPeers fails if starting to enforce the types could fail the checks of another deployment.
func (d *Deployment) requireReadyPeers() error {
	stored := d.looker.types
	unready := slices.IndexFunc(d.target.Peers, func(peer Deployed) bool { return !peer.Declares[enforcementDeclaration] })
	if stored.enforced || unready < 0 {
		return nil
	}
	if stored.schema == nil { // where the default would enforce them, a file can say so
		hasGrants, err := d.looker.hasGrants()
		if err != nil || !hasGrants {
			return err
		}
	}
	return &cli.Failure{
		Message: "nothing was changed: enforce_types applies to the whole project, so it could fail the checks of the deployment " +
			cli.Name(d.target.Peers[unready].Name),
		Hint: "deploy with enforce_types: false; once remit type errors finds nothing for any team, run remit type enforce, and set it to true",
	}
}

// blameDroppedType explains a conflict if a peer's type refers to one that the file has dropped. checkTypes reports any other.
func (d *Deployment) blameDroppedType(types typesPlan) error {
	for _, t := range types.stored.schema.Types() {
		one := TypeDeclaration(t.Name)
		if !d.target.Earlier[one] || d.Declares[one] {
			continue
		}
		for _, user := range types.stored.schema.Types() {
			peer := d.target.Peers.Owner(TypeDeclaration(user.Name))
			if peer != "" && refersTo(user, t.Name) {
				return ErrStillUsed(one, "the type "+cli.Name(user.Name)+" of the deployment "+cli.Name(peer))
			}
		}
	}
	return nil
}

func refersTo(t *fsm.ResourceType, other string) bool {
	for _, edge := range t.Edges {
		if edge.ParentType != nil && edge.ParentType.Name == other {
			return true
		}
	}
	return slices.Contains(t.Links, other)
}

// requireFittingPeers fails if a peer's request value would change, or if one of its records would no longer fit the types.
func (d *Deployment) requireFittingPeers(types typesPlan) error {
	altered := types.altered()
	for _, one := range altered {
		if peer := d.target.Peers.Owner(one); peer != "" {
			return &cli.Failure{
				Message: fmt.Sprintf("nothing was changed: the deployment %s declares %s too, but differently", cli.Name(peer), one),
				Hint:    "give it the same type in both policy files, or another name in one",
			}
		}
	}
	if len(altered) == 0 {
		return nil
	}
	isBroken := func(u typedUse) bool {
		return u.check(types.stored.schema) == nil && u.check(types.desired.schema) != nil
	}
	for _, peer := range d.target.Peers {
		for declared := range peer.Declares {
			if !slices.ContainsFunc(typedUsesOf(declared), isBroken) {
				continue
			}
			return &cli.Failure{
				Message: fmt.Sprintf("nothing was changed: %s of the deployment %s would no longer fit the resource types", declared, cli.Name(peer.Name)),
				Hint:    "keep the type or value that it uses until that deployment's files have changed",
			}
		}
	}
	return nil
}

// typedUsesOf returns the paths, links and conditions in a declaration.
func typedUsesOf(d Declaration) (all []typedUse) {
	condition, isCondition := strings.CutPrefix(d.Part, conditionPart)
	switch {
	case isCondition:
		all = append(all, typedUse{condition: condition})
	case d.Part == pathKind:
		all = append(all, typedUse{Record: planner.Record{Resource: d.Name}})
	case d.Kind == planner.Requirement:
		for _, c := range conditions.Required(d.Requirement()) {
			all = append(all, typedUse{condition: c})
		}
	}
	if d.Resource != "" && d.Part != mappedLinkPart { // whose paths have declarations of their own
		all = append(all, typedUse{Record: d.Record})
	}
	return all
}

// addOthersTypes reports the types that no deployment has declared, if the file takes them over or leaves them.
func (d *Deployment) addOthersTypes(types typesPlan) {
	isAltered := map[Declaration]bool{}
	for _, one := range types.altered() {
		isAltered[one] = true
	}
	isLater := d.target.Earlier != nil || len(d.target.Peers) > 0 // the first deployment takes over from remit apply
	for _, t := range types.stored.schema.Types() {
		one := TypeDeclaration(t.Name)
		switch {
		case d.target.Earlier[one] || d.target.Peers.has(one):
		case !d.Declares[one] && d.file.prunesType(d.looker.project, true)(one):
			d.Others = append(d.Others, one.String())
		case d.Declares[one] && isLater && isAltered[one]:
			d.Unrestorable = append(d.Unrestorable, one.String()+", which no deployment has declared")
		case d.Declares[one] && isLater:
			d.Adopted = append(d.Adopted, one.String())
		}
	}
}
