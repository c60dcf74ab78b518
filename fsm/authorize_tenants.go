package fsm

import (
	"iter"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/fsm/internal/mapped"
	"github.com/remit-io/remit/fsm/internal/packed"
	"github.com/remit-io/remit/fsm/internal/project"
	"github.com/remit-io/remit/index"
)

// From LevelOfConfinement on, a tenant is a confined key, or a person with an admin role on a subtree, that can neither grant nor revoke in
// the whole project. Two rules hold on top of its admin permissions:
//
//   - It hands out a reserved permission only through a role that is tenant-grantable.
//   - It lifts only the restrictions that nobody but tenants has placed. One without a recorded placer is the project's.

// isTenant reports whether the caller is a tenant of the project.
func (b *batch) isTenant(p *project.Draft) bool {
	if b.byCluster || b.state.Level < base.LevelOfConfinement || p.IsBuiltIn() {
		return false
	}
	if b.person == nil && !b.caller.IsConfined() {
		return false
	}
	root := p.ResourceURI(b.caller.Organisation, "/")
	if b.require("principal.assignment.create", root) == nil || b.require("principal.assignment.delete", root) == nil {
		return false
	}
	return b.person == nil || b.hasRoleOnSubtree()
}

func (b *batch) hasRoleOnSubtree() bool {
	o, _ := b.organisationDraft(b.caller.Organisation) // which admitPerson has found
	for _, holder := range b.holders {
		for pattern, value := range o.EditBuiltIn().Builder.Held(holder) {
			if isRoleOnSubtree(o.ID, pattern, packed.Set(value).Numbers()) {
				return true
			}
		}
	}
	return false
}

// isRoleOnSubtree reports whether an admin grant has an admin role, and is on a resource below the root of a project.
func isRoleOnSubtree(organisation ID, pattern string, numbers []number) bool {
	segments := strings.Split(strings.TrimPrefix(pattern, ManagementURI(organisation)+"/"), "/") // project, its name, resource, and the path
	return len(segments) > 3 && slices.ContainsFunc(numbers, number.IsRole)
}

// confine follows an admin grant. A key stays confined when it loses the grant, or a revocation would let it check in the whole project.
func (b *batch) confine(o *project.OrganisationDraft, principal, pattern string, numbers []number) {
	key, _ := b.validKeyOf(o.ID, principal) // which the grant has validated
	if key == nil || key.Confinement != project.Confinable || !isRoleOnSubtree(o.ID, pattern, numbers) {
		return
	}
	confined := *key
	confined.Confinement = project.Confined
	b.replaceKey(o, o.Edit(base.Must(o.Project(key.Project))), key, &confined)
}

// confinementOfNewKey keeps a confined key from creating one that can check where it cannot.
func (b *batch) confinementOfNewKey(o *project.OrganisationDraft, p *project.Draft, isConfinable bool) project.Confinement {
	switch {
	case !b.byCluster && b.caller.IsConfined() && b.requireOn("principal.assignment.get", o, p, "/") != nil:
		return project.Confined
	case isConfinable:
		return project.Confinable
	}
	return project.Exempt
}

// ConfinesTenants reports whether the cluster supports confinable keys and tenant-grantable roles.
func (s *State) ConfinesTenants() bool { return s.Level >= base.LevelOfConfinement }

// IsConfined reports whether the caller is a key that can check only where it can read the grants.
func (a Caller) IsConfined() bool { return a.key.IsConfined() }

// UnconfinedIn returns the names of the projects in which a key would be a tenant's, if it had been created from LevelOfConfinement on.
func UnconfinedIn(o *Organisation, key *Key) (names []string) {
	if key.Confinement != project.Exempt {
		return nil
	}
	principal := KeyPrincipal(key.ID)
	for pattern, value := range project.ViewOf(base.Must(o.Project(BuiltInProject))).GrantIndex().Held(principal, "") {
		if !isRoleOnSubtree(o.ID, pattern, packed.Set(value).Numbers()) {
			continue
		}
		for p := range o.Projects("") {
			root := project.ViewOf(p).ResourceURI(o.ID, "/")
			isUsable := !p.IsBuiltIn() && project.ActsOn(key, Scope{Organisation: o.ID, Project: p.ID})
			if isUsable && index.ReachesBelow(pattern, root) && !o.Holds(principal, "principal.assignment.create", root) {
				names = append(names, p.Name)
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// markTenantGrantable lets tenants grant a role or not, unless that should stay as it is.
func (b *batch) markTenantGrantable(p *project.Draft, role *Role, isGrantable *bool) *Error {
	if isGrantable == nil {
		return nil
	}
	if err := b.requireLevel(base.LevelOfConfinement); err != nil {
		return err
	}
	if *isGrantable && p.ScopeOf(role.Name) != "" {
		return base.ScopedNotGrantable.With(role.Name)
	}
	if *isGrantable && !role.TenantGrantable && b.isTenant(p) {
		return Denied("principal.assignment.create", p.ResourceURI(b.caller.Organisation, "/"))
	}
	role.TenantGrantable = *isGrantable
	return nil
}

// mayHandOut fails if the caller is a tenant, and one of these permissions and roles is withheld from tenants.
func (b *batch) mayHandOut(p *project.Draft, numbers []number) *Error {
	if !b.isTenant(p) {
		return nil
	}
	n, isWithheld := p.FirstWithheld(numbers)
	if !isWithheld {
		return nil
	}
	role, isRole := p.RoleTable().ByNumber(n)
	if isRole && b.mayRead("role.get", p.RoleURI(b.caller.Organisation, role)) {
		return base.RoleWithheld.With(role.Name)
	}
	return base.AccessWithheld.With()
}

// mayHandOutAll is mayHandOut for grants that may be too many to examine.
func (b *batch) mayHandOutAll(p *project.Draft, collect func() project.CombinedGrants) *Error {
	if !b.isTenant(p) || !base.Any(p.Permissions(""), func(x *Permission) bool { return x.Reserved }) {
		return nil
	}
	found := collect()
	if found.More {
		return base.TooManyToHandOut.With(base.MaxInspected)
	}
	return b.mayHandOut(p, found.Numbers)
}

// grantsThrough returns those that reach the parent of a link, and that the child does not inherit by its path. Closed resources hide none
// of the parent's, because they can be opened later. Nor do they hide the child's, if the tenant could open them itself.
func grantsThrough(p *project.Draft, link Link) project.CombinedGrants {
	closedAboveChild := p.ClosedAbove(link.Child)
	for closedAboveChild != "" && p.IsOnlyTenants(closed(closedAboveChild)) {
		closedAboveChild = p.ClosedAbove(eval.Parent(closedAboveChild))
	}
	found := inheritance{project: p, isInclusive: true, skips: func(pattern string) bool {
		return index.Covers(pattern, link.Child) && eval.Counts(pattern, closedAboveChild)
	}}
	graph := eval.Graph{Stored: p.LinkIndex(), MaxFollowed: MaxAncestorLinks}
	for _, ancestor := range graph.Ancestors(nil, link.Parent) {
		for _, match := range found.addAbove(ancestor.URI, ancestor.Closed) {
			found.addOn(match, ancestor.Closed)
		}
	}
	if graph.Followed > MaxAncestorLinks {
		found.giveUp()
	}
	return found.result()
}

// mayWithdraw fails if the caller is a tenant, and lifting would take the project's own placer from a restriction.
func (b *batch) mayWithdraw(p *project.Draft, restrictions ...mapped.Record) *Error {
	if !b.isTenant(p) {
		return nil
	}
	for _, r := range restrictions {
		staysAsMapped := b.isKept(p, r) && p.StoredPlacers(r).Other != project.ByOperator
		if p.HasRestriction(r) && !p.IsOnlyTenants(r) && !staysAsMapped {
			return b.errOfProject(p, r)
		}
	}
	return nil
}

// mayEscape fails if the caller is a tenant, and somebody else has placed one of the restrictions that a move or removal ends.
func (b *batch) mayEscape(p *project.Draft, restrictions iter.Seq[mapped.Record]) *Error {
	if !b.isTenant(p) {
		return nil
	}
	inspected := 0
	for r := range restrictions {
		if !p.IsOnlyTenants(r) {
			return b.errOfProject(p, r)
		}
		inspected++
		b.inspected++
		if inspected > base.MaxInspected || b.inspected > base.MaxInspectedInTotal {
			return Denied("principal.assignment.create", p.ResourceURI(b.caller.Organisation, "/"))
		}
	}
	return nil
}

func (b *batch) errOfProject(p *project.Draft, r mapped.Record) *Error {
	resource := base.HiddenValue
	if b.mayRead("principal.assignment.get", p.ResourceURI(b.caller.Organisation, r.Resource)) {
		resource = base.Excerpt(r.Resource)
	}
	if r.Kind == mapped.Closed {
		return base.ClosedByProject.With(resource)
	}
	return base.StoppedByProject.With(resource)
}

// restrictionsOf yields each part of some stops.
func restrictionsOf(p *project.Draft, stops iter.Seq[project.StoredStop]) iter.Seq[mapped.Record] {
	return base.FlatMapped(stops, func(s project.StoredStop) iter.Seq[mapped.Record] { return slices.Values(p.RestrictionsIn(s)) })
}

// closedLeftBy returns the closed resources that a move opens, and those that it moves out of.
func closedLeftBy(p *project.Draft, from, to string) (all []mapped.Record) {
	left, _ := base.Take(p.ClosedBelow(from, ""), maxMovedClosed) // more than that cannot move
	for _, uri := range left {
		all = append(all, closed(uri))
	}
	for above := p.ClosedAbove(eval.Parent(from)); above != "" && !index.Covers(above, to); above = p.ClosedAbove(eval.Parent(above)) {
		all = append(all, closed(above))
	}
	return all
}
