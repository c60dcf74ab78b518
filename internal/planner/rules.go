package planner

import (
	"iter"
	"slices"

	"github.com/remit-io/remit/index"
	"github.com/remit-io/remit/internal/cli"
	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/server/conditions"
)

// Stops yields a record for each permission of a stop on a resource. Without any, it yields the stop of all permissions.
func Stops(principal, resource string, permissions []string) iter.Seq[Record] {
	if len(permissions) == 0 {
		permissions = []string{""}
	}
	return func(yield func(Record) bool) {
		for _, name := range permissions {
			if !yield(Record{Kind: StoppedOn, Principal: principal, Resource: resource, Name: name}) {
				return
			}
		}
	}
}

// Requires returns the record of a requirement. The pattern can be empty. Conditions and alternatives are in their text form.
func Requires(permission, required, on string) Record {
	return Record{Kind: Requirement, Name: permission, Principal: required, Resource: on}
}

// Requirement returns a requirement as the API takes it.
func (r Record) Requirement() *permissionsv1.Requirement {
	return &permissionsv1.Requirement{Permission: r.Principal, On: r.Resource}
}

// RequiredNames returns the permissions in a requirement.
func (r Record) RequiredNames() []string {
	return cli.Map(conditions.Permissions(r.Requirement()), (*permissionsv1.Requirement).GetPermission)
}

// Required names what a requirement asks for, as in "plan.insights on /ws/*".
func (r Record) Required() string {
	if !conditions.IsPlain(r.Requirement()) {
		return cli.Printable(r.Principal)
	} else if r.Resource == "" {
		return cli.Name(r.Principal)
	}
	return cli.Name(r.Principal) + " on " + cli.Name(r.Resource)
}

// Stop describes a stop on a resource, as in "everyone on /ws/1 for issue.edit".
func (r Record) Stop() string {
	text := cli.Holder(r.Principal).String() + " on " + cli.Name(r.Resource)
	if r.Name != "" {
		text += " for " + cli.Name(r.Name)
	}
	return text
}

// IsDirectGrant reports whether it is a grant of a permission, and not of a role.
func (r Record) IsDirectGrant() bool { return r.Kind == Grant && !r.IsRole }

// ruleChange returns the change for a stop on a resource, or for a rule of a permission.
func (d *Difference) ruleChange() *changesv1.Change {
	if d.Kind == StoppedOn {
		who, permissions := cli.Holder(d.Principal), slices.DeleteFunc([]string{d.Name}, func(name string) bool { return name == "" })
		if d.Action == Stop {
			return &changesv1.Change{Change: &changesv1.Change_StopOnResource{StopOnResource: &accessv1.StopOnResourceRequest{
				PrincipalId: who.GetPrincipalId(), Everyone: who.GetEveryone(), ResourceUri: d.Resource, Permissions: permissions,
			}}}
		}
		return &changesv1.Change{Change: &changesv1.Change_StartOnResource{StartOnResource: &accessv1.StartOnResourceRequest{
			PrincipalId: who.GetPrincipalId(), Everyone: who.GetEveryone(), ResourceUri: d.Resource, Permissions: permissions, KeepLimited: d.Name == "",
		}}}
	}
	request, required := &accessv1.UpdatePermissionRulesRequest{Permission: d.Name}, []*permissionsv1.Requirement{d.Requirement()}
	switch {
	case d.Kind == Reserved:
		request.Reserved = new(d.Action == Restrict)
	case d.Action == Restrict:
		request.AddRequirements = required
	default:
		request.RemoveRequirements = required
	}
	return &changesv1.Change{Change: &changesv1.Change_UpdatePermissionRules{UpdatePermissionRules: request}}
}

// A ruleOrder has the differences of permissions' rules, by their place in an Order.
type ruleOrder struct {
	// first follow the creation of permissions, and last end the additions.
	first, last []*Difference
	// reserved wait until no scoped role lists their permission, and unreserved precede the scoped roles that do.
	reserved, unreserved []*Difference
	// swap has the changes that a node accepts only after a restriction is lifted: a new requirement could form a cycle with an old one or
	// exceed the limit, and a permission cannot be deleted while it is required or stopped. It belongs in one transaction, after all losses
	// and before any gain, where the desired rules allow no more than the desired state does.
	swap []*Difference
}

// orderRules takes the rules out of the differences, with the deletions that depend on them.
func (c *Comparison) orderRules(differences []*Difference) (o ruleOrder, rest []*Difference) {
	var inUse []string
	var adds, lifts bool
	for _, d := range differences {
		switch {
		case d.Kind == Requirement && d.Action == Lift:
			inUse, lifts = append(inUse, d.RequiredNames()...), true
		case d.Kind == Requirement:
			adds = true
		case d.Kind == StoppedOn && d.Action == Start && d.Name != "":
			inUse = append(inUse, d.Name)
		}
	}
	if !adds && !lifts && len(inUse) == 0 && !slices.ContainsFunc(differences, func(d *Difference) bool { return d.Kind == Reserved }) {
		return o, differences
	}
	isUsed, isBlocked := SetOf(PostOrder(inUse, c.Stored.required())), map[string]bool{}
	isDeleted := map[string]bool{}
	for _, d := range differences {
		if d.Kind == Permission && d.Action == Remove {
			isDeleted[d.Name] = true
			if isUsed.Has(d.Name) {
				isBlocked[d.Name] = true
			}
		}
	}
	for _, d := range differences { // a node rejects the lifting of a rule that has gone with its permission
		followsDeletion := d.Kind == Reserved || d.Kind == Requirement && !isBlocked[d.Name]
		if d.Action == Lift && isDeleted[d.Name] && followsDeletion {
			d.isImplied = true
		}
	}
	var lifted, deleted, added []*Difference
	swaps, inScopedRoles := adds && lifts || len(isBlocked) > 0, c.Desired.inScopedRoles()
	for _, d := range differences {
		stage := &rest
		switch isNew := !c.Stored.Has(Record{Kind: Permission, Name: d.Name}); {
		case d.Kind == Permission && isBlocked[d.Name]:
			stage = &deleted
		case d.Kind == StoppedOn && isBlocked[d.Name], d.Kind == Requirement && d.Action == Lift && swaps:
			stage = &lifted
		case d.Kind != Requirement && d.Kind != Reserved:
		case d.Kind == Requirement && swaps:
			stage = &added
		case d.Action == Restrict && (d.Kind == Requirement || isNew):
			stage = &o.first
		case d.Action == Restrict:
			stage = &o.reserved
		case d.Kind == Reserved && inScopedRoles.Has(d.Name):
			stage = &o.unreserved
		default:
			stage = &o.last
		}
		*stage = append(*stage, d)
	}
	o.swap = join(lifted, c.requiringFirst(deleted), added)
	return o, rest
}

// needsSeveralRecords reports whether access can take several grants, or a grant and the limit of a link. An old one must then never meet a
// new one, even on another resource.
func (c *Comparison) needsSeveralRecords() bool {
	has := func(s State) bool {
		for r := range s.Records {
			if r.Kind == Requirement || r.HasLimits() {
				return true
			}
		}
		return false
	}
	return c.UsesRequirements || has(c.Stored) || has(c.Desired)
}

// lossesFirst reorders replacements so that all losses precede all gains, with a swap of rules between them.
func lossesFirst(replacements, swap []*Difference) []*Difference {
	var losses, gains []*Difference
	for _, d := range replacements {
		if d.Restricts() {
			losses = append(losses, d)
		} else {
			gains = append(gains, d)
		}
	}
	if len(swap) == 0 {
		return join(losses, gains)
	}
	return slices.Concat(join(losses), swap, join(gains)) // so that a cut falls beside the swap
}

// requiringFirst sorts deletions so that a permission precedes those that it requires.
func (c *Comparison) requiringFirst(deletions []*Difference) []*Difference {
	var names []string
	for _, d := range deletions {
		if d.Kind == Permission {
			names = append(names, d.Name)
		}
	}
	if len(names) < 2 {
		return deletions
	}
	required, height := c.Stored.required(), map[string]int{}
	for _, name := range PostOrder(names, required) {
		for _, other := range required(name) {
			height[name] = max(height[name], height[other]+1)
		}
	}
	slices.SortStableFunc(deletions, func(a, b *Difference) int { return height[b.Name] - height[a.Name] })
	return deletions
}

// required returns a function that lists what a permission requires directly.
func (s State) required() func(permission string) []string {
	all := map[string][]string{}
	for r := range s.Records {
		if r.Kind == Requirement {
			all[r.Name] = append(all[r.Name], r.RequiredNames()...)
		}
	}
	return func(permission string) []string { return SetOf(all[permission]) }
}

// inScopedRoles returns the permissions that scoped roles list.
func (s State) inScopedRoles() (all Set) {
	for r, v := range s.Records {
		if _, scope := index.SplitScopedName(r.Name); r.Kind == Role && scope != "" {
			all = append(all, v.Definition.Permissions...)
		}
	}
	return SetOf(all)
}
