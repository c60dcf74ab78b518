package relay

import (
	"context"
	"fmt"
	"slices"

	"google.golang.org/grpc/status"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/api"
	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/internal/policy"
	"github.com/remit-io/remit/internal/relay/delivery"
	"github.com/remit-io/remit/internal/relay/remote"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
)

const (
	// maxValidated bounds the time of a first load's plan.
	maxValidated = 100_000
	// validatedAtOnce leaves room in a call for the definitions that its records name, and for maxRemovals of each kind.
	validatedAtOnce = 1000
	maxRemovals     = 2000
	// validatedTogether is higher, because a node finds a cycle only among the records of one call.
	validatedTogether = 5000
)

// A Validator asks a node which records it would reject, so that a plan can skip those as a relay does.
//
// Each record is sent once, with all that could make a node accept it: the policy's changes, the roles and groups that it names, and the
// removals of its kind. So it is never skipped by mistake, which would hide a gain. Links have calls of their own, and so do
// memberships. A cycle is missed only if those need several calls, and its records are in different ones.
type Validator struct {
	Project *remote.Project
	// Mapping is the name of the one whose relay sends the records.
	Mapping string
	// Policy has the changes that precede them.
	Policy []*changesv1.Change

	definitions Definitions
	removals    map[planner.Kind][]*planner.Difference
	rejected    Rejections
}

// Rejections have the node's message for each difference that it would reject.
type Rejections map[*planner.Difference]string

// Has reports whether a relay would skip a difference.
func (r Rejections) Has(d *planner.Difference) bool {
	_, isRejected := r[d]
	return isRejected
}

// Validate returns what it has found even with an error, which then says why there may be more.
func (v *Validator) Validate(ctx context.Context, all []*planner.Difference) (Rejections, error) {
	v.rejected = Rejections{}
	v.definitions = NewDefinitions(all)
	v.removals = map[planner.Kind][]*planner.Difference{}
	var candidates []*planner.Difference
	for _, d := range all {
		switch d.Action {
		case planner.Remove:
			v.removals[d.Kind] = append(v.removals[d.Kind], d)
		case planner.Shorten, planner.Open, planner.Start: // a relay has nothing left to do if their record is gone
		default:
			candidates = append(candidates, d)
		}
	}
	total := len(candidates)
	candidates = slices.DeleteFunc(candidates, func(d *planner.Difference) bool {
		return dependsOnRemovals(d.Kind) && len(v.removals[d.Kind]) > maxRemovals
	})
	candidates = DefinitionsFirst(candidates)
	candidates = candidates[:min(len(candidates), maxValidated)]
	for _, some := range inCalls(candidates) {
		if err := v.validateSome(ctx, some); err != nil {
			return v.rejected, err
		}
	}
	if len(candidates) < total {
		return v.rejected, fmt.Errorf("only %d of %s were validated", len(candidates), cli.Count(total, "record"))
	}
	return v.rejected, nil
}

// inCalls keeps the records that can form a cycle together. Among memberships, only those of groups can, so they come first.
func inCalls(candidates []*planner.Difference) [][]*planner.Difference {
	var others, links, ofGroups, ofPrincipals []*planner.Difference
	for _, d := range candidates {
		switch {
		case d.Kind == planner.Link:
			links = append(links, d)
		case d.Kind == planner.Membership && fsm.IsGroup(d.Principal):
			ofGroups = append(ofGroups, d)
		case d.Kind == planner.Membership:
			ofPrincipals = append(ofPrincipals, d)
		default:
			others = append(others, d)
		}
	}
	calls := slices.Collect(slices.Chunk(others, validatedAtOnce))
	calls = slices.AppendSeq(calls, slices.Chunk(links, validatedTogether))
	return slices.AppendSeq(calls, slices.Chunk(slices.Concat(ofGroups, ofPrincipals), validatedTogether))
}

// dependsOnRemovals is true of the kinds that can form cycles, or exceed a limit together.
func dependsOnRemovals(kind planner.Kind) bool {
	return kind == planner.Link || kind == planner.Membership
}

func (v *Validator) validateSome(ctx context.Context, some []*planner.Difference) error {
	deletedRoles := v.removals[planner.Role]
	removed := slices.Clone(deletedRoles[:min(len(deletedRoles), maxRemovals)])
	for kind := range planner.Kinds {
		if dependsOnRemovals(kind) && slices.ContainsFunc(some, func(d *planner.Difference) bool { return d.Kind == kind }) {
			removed = append(removed, v.removals[kind]...)
		}
	}
	first, _ := planner.Changes(removed, nil)
	first = append(first, v.Policy...)
	tried := slices.DeleteFunc(v.definitions.AddTo(some), v.rejected.Has)
	changes, sources := planner.Changes(DefinitionsFirst(tried), nil)
	if len(changes) == 0 {
		return nil
	}
	changes = slices.Concat(first, changes)
	if half := len(some) / 2; half > 0 && policy.FitsOneCall(first) && !policy.FitsOneCall(changes) {
		if err := v.validateSome(ctx, some[:half]); err != nil {
			return err
		}
		return v.validateSome(ctx, some[half:])
	}
	resp, err := v.Project.Changes().Apply(ctx, &changesv1.ApplyRequest{
		ProjectName: v.Project.Name, Changes: changes, DryRun: true, AsMapping: &v.Mapping, ListRejections: new(true),
	})
	if err != nil {
		return err
	}
	hasPartialRole := false
	for _, r := range resp.GetRejections() {
		i := int(r.GetChange()) - 1 - len(first)
		if i < 0 || r.GetReason() == "GROUP_EXISTS" { // a running relay has created that one since the comparison
			continue
		}
		v.rejected[sources[i]] = r.GetMessage()
		hasPartialRole = hasPartialRole || sources[i].Kind == planner.Role
	}
	if hasPartialRole { // a role can take two changes, of which a relay makes both or neither
		return v.validateSome(ctx, some)
	}
	return nil
}

// UnvalidatedWarning is for an error of Validate.
func UnvalidatedWarning(err error) string {
	why := status.Convert(err).Message()
	if api.IsDenied(err) {
		why = "only a key with the admin role editor can have a node validate them"
	}
	return "remit may reject more of the records than are listed as bad: " + why
}

// Definitions are the differences that create or change roles and groups, by record.
type Definitions map[planner.Record][]*planner.Difference

// NewDefinitions finds them.
func NewDefinitions(all []*planner.Difference) Definitions {
	definitions := Definitions{}
	for _, d := range all {
		if defines(d) {
			definitions[d.Record] = append(definitions[d.Record], d)
		}
	}
	return definitions
}

func defines(d *planner.Difference) bool {
	return (d.Kind == planner.Role || d.Kind == planner.Group) && d.Action != planner.Remove
}

// AddTo returns some differences, and the definitions that they name, directly or through included roles.
func (all Definitions) AddTo(some []*planner.Difference) []*planner.Difference {
	result := slices.Clone(some)
	isAdded := map[*planner.Difference]bool{}
	for _, d := range some {
		isAdded[d] = true
	}
	for i := 0; i < len(result); i++ {
		for _, named := range namedBy(result[i]) {
			for _, d := range all[named] {
				if !isAdded[d] {
					isAdded[d] = true
					result = append(result, d)
				}
			}
		}
	}
	return result
}

// namedBy returns the roles and groups that a difference may name. A role names itself, because its halves belong together.
func namedBy(d *planner.Difference) []planner.Record {
	named := []planner.Record{{Kind: planner.Group, Name: d.Principal}}
	switch {
	case d.Kind == planner.Membership:
		named = append(named, planner.Record{Kind: planner.Group, Name: d.Name})
	case d.Kind == planner.Role || d.IsRole:
		named = append(named, roleNamed(d.Name).Record)
	case d.UpTo != "":
		named = append(named, roleNamed(d.UpTo).Record)
	}
	if d.Definition != nil {
		for _, included := range d.Definition.Includes {
			named = append(named, roleNamed(included).Record)
		}
	}
	return named
}

// DefinitionsFirst orders differences so that one transaction does what a relay does with retries. It keeps the order of the others.
func DefinitionsFirst(all []*planner.Difference) []*planner.Difference {
	var definitions, others []*planner.Difference
	for _, d := range all {
		if defines(d) {
			definitions = append(definitions, d)
		} else {
			others = append(others, d)
		}
	}
	return slices.Concat(delivery.InOrder(definitions), others)
}
