package policy

import (
	"fmt"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/planner"
)

// This file has what a deployment owes to the project's other deployments, its peers. A definition, a type or a mapping has one deployment.
// Any other record can have several, if they say the same. A node enforces the same for definitions and types, but only the plan can
// reject a deployment before its first step.

// declareOthers adds what the policy's records do not say: the types, the definitions that the files only use, and Target.Beside.
func (d *Deployment) declareOthers(desired planner.State) {
	d.Declares = d.Declares.Union(typeDeclarations(d.file.types.own))
	others := slices.Clone(d.target.Beside)
	withoutTests := *d.file
	withoutTests.tests = nil
	used := withoutTests.references()
	for kind, names := range map[planner.Kind][]name{planner.Permission: used.permissions, planner.Role: used.roles, planner.Group: used.groups} {
		for _, n := range names {
			others = append(others, UseOf(planner.Record{Kind: kind, Name: n.text}))
		}
	}
	for r := range desired.Records {
		if fsm.IsGroup(r.Principal) && r.Principal != fsm.Everyone {
			others = append(others, UseOf(planner.Record{Kind: planner.Group, Name: r.Principal}))
		}
	}
	for _, other := range others {
		if other.Part != fsm.UsedPart || !desired.Has(other.Record) {
			d.Declares[other] = true
		}
	}
}

// requireOwnDefinitions fails if the files define what a peer does.
func (d *Deployment) requireOwnDefinitions() error {
	var taken []string
	for declared := range d.Declares {
		if owner := d.target.Peers.Owner(declared); owner != "" && declared.Stored().IsExclusive() {
			taken = append(taken, fmt.Sprintf("%s belongs to the deployment %s", declared, cli.Name(owner)))
		}
	}
	if len(taken) == 0 {
		return nil
	}
	message := "nothing was changed: " + slices.Min(taken)
	if len(taken) > 1 {
		message += fmt.Sprintf(", and %d more of this policy's definitions belong to another", len(taken)-1)
	}
	return &cli.Failure{
		Message: message,
		Hint: "remove it from these files, which can refer to it without defining it, or have it handed over with remit deployment release\n" +
			"these files are deployed as " + cli.Name(d.target.Name) + ": if that is wrong, set deployment in remit.yaml; " +
			"to rename a deployment, first run remit deployment retire --keep",
	}
}

// requireUnused fails if a peer refers to a definition that the policy has dropped.
func (d *Deployment) requireUnused(definition planner.Record) error {
	if user := d.target.Peers.Owner(UseOf(definition)); user != "" {
		return ErrStillUsed(Declaration{Record: definition}, "the deployment "+cli.Name(user))
	}
	return nil
}

// ErrStillUsed is the error for a deployment that would delete what another one needs.
func ErrStillUsed(dropped Declaration, user string) error {
	return &cli.Failure{
		Message: fmt.Sprintf("nothing was changed: this would delete %s, which %s still uses", dropped, user),
		Hint:    "keep it in the policy until that use has ended, or hand it over with remit deployment release",
	}
}

// requireSameAsPeers fails if the file has another version of a record that a peer declares too, such as a grant with another expiry. Each
// deployment would undo the other.
func (d *Deployment) requireSameAsPeers() error {
	differs := func(r planner.Record, peer string) error {
		return &cli.Failure{
			Message: fmt.Sprintf("nothing was changed: the deployment %s declares %s too, but differently", cli.Name(peer), subject(r)),
			Hint:    "remove it from one of the two policy files",
		}
	}
	for _, peer := range d.target.Peers {
		for declared := range peer.Declares {
			whole := Declaration{Record: declared.Record}
			if strings.HasPrefix(declared.Part, expiryPart) && d.Declares[whole] && !d.Declares[declared] {
				return differs(declared.Record, peer.Name)
			}
		}
		for declared := range d.Declares {
			whole := Declaration{Record: declared.Record}
			if strings.HasPrefix(declared.Part, expiryPart) && peer.Declares[whole] && !peer.Declares[declared] {
				return differs(declared.Record, peer.Name)
			}
		}
		for _, difference := range d.plan.differences {
			r := difference.Record
			isRenamed := r.Kind.IsName() && d.plan.comparison.Stored.Label(r).Text != ""
			if isRenamed && peer.Declares[Declaration{Record: r}] {
				return differs(r, peer.Name)
			}
		}
	}
	return nil
}
