package fsm

import (
	"cmp"
	"iter"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/fsm/internal/packed"
	"github.com/remit-io/remit/fsm/internal/project"
	"github.com/remit-io/remit/index"
)

// To lift a restriction is to grant: the caller needs the admin permissions for all that it gives back. These checks share one shape.
// A caller who may grant every permission and role passes without a scan. For others, up to MaxInspected grants, permissions and roles are
// looked at, and more than that are denied. A denial never names what was found.

// checksLifting reports whether the current command gets the checks of LevelOfLifting.
func (b *batch) checksLifting() bool {
	return !b.byCluster && (b.isDryRun || b.state.Level >= base.LevelOfLifting)
}

// mayNameAny fails unless the caller may grant every permission and unscoped role, and the scoped roles that can be granted on these
// resources or below them.
func (b *batch) mayNameAny(o *project.OrganisationDraft, p *project.Draft, uris ...string) *Error {
	err := base.FirstOf(b.require("permission.get", ManagementURI(o.ID, "permission")), b.require("role.get", ManagementURI(o.ID, "role")))
	for _, uri := range uris {
		err = base.FirstOf(err, b.mayNameScopedRoles(o, p, uri))
	}
	return err
}

// mayGiveBack fails unless the caller may grant the permissions and roles of the grants that a lifted restriction held back from
// some resources.
func (b *batch) mayGiveBack(o *project.OrganisationDraft, p *project.Draft, uris []string, heldBack func() project.CombinedGrants) *Error {
	if !b.checksLifting() {
		return nil
	}
	err := b.mayNameAny(o, p, uris...)
	if err == nil {
		return nil
	}
	if found := heldBack(); !found.More {
		return b.mayName(o, p, found.Numbers)
	}
	return err
}

// mayStart fails unless the caller may grant all that a stopped principal gets back, including the admin permissions of its keys.
func (b *batch) mayStart(o *project.OrganisationDraft, p *project.Draft, principal string) *Error {
	if !b.checksLifting() {
		return nil
	}
	if !p.IsBuiltIn() {
		if err := b.mayGiveBack(o, p, []string{"/"}, func() project.CombinedGrants { return p.GrantsReaching(o, principal) }); err != nil {
			return err
		}
	}
	root, enough := ManagementURI(o.ID), project.Management.Granted[project.NumberOf(base.Must(project.Management.Roles.ByName(RoleEditor)))]
	if IsKeyPrincipal(principal) {
		enough = project.Management.Granted[project.NumberOf(project.Management.Owner)]
	}
	notEnough := b.requireAll(root, enough)
	if notEnough == nil {
		return nil
	}
	builtIn, inspected := o.EditBuiltIn(), 0
	for _, key := range p.KeysStoppedWith(principal) {
		for pattern, value := range builtIn.Builder.Held(key) {
			if inspected++; inspected > MaxBuiltInGrants {
				return notEnough
			}
			if missing := project.Management.SetIn(packed.Set(value)) & project.Management.KnownAt(b.state.Level) &^ b.heldOn(pattern); missing != 0 {
				return missing.Denied(root)
			}
		}
	}
	return nil
}

// mayOpen fails unless the caller may grant all that a closed resource inherits once it is open.
func (b *batch) mayOpen(o *project.OrganisationDraft, p *project.Draft, uri string) *Error {
	if !p.IsClosed(uri) {
		return nil
	}
	return b.mayGiveBack(o, p, []string{uri}, func() project.CombinedGrants {
		found := inheritance{project: p}
		found.add(uri, p.ClosedAbove(eval.Parent(uri)))
		return found.result()
	})
}

// mayMoveOut is mayOpen for a move. It opens the closed resources that it leaves behind, and a resource that moves out of a closed one
// inherits at its new place.
func (b *batch) mayMoveOut(o *project.OrganisationDraft, p *project.Draft, from, to string) *Error {
	if p.ClosedSet() == nil {
		return nil
	}
	return b.mayGiveBack(o, p, []string{from, to}, func() project.CombinedGrants {
		found, above := inheritance{project: p, except: from}, p.ClosedAbove(eval.Parent(from))
		left, _ := base.Take(p.ClosedBelow(from, ""), maxMovedClosed)
		for _, uri := range left {
			found.add(uri, above)
		}
		if above != "" && !p.IsClosed(from) && !index.Covers(above, to) {
			found.add(to, p.ClosedAbove(to))
		}
		return found.result()
	})
}

// mayChangeStop fails unless the caller may place or lift a stop on a canonical URI. One of everyone takes the admin permission on the whole
// project, so that a tenant cannot lift what the product has imposed on it.
func (b *batch) mayChangeStop(o *project.OrganisationDraft, p *project.Draft, uri string, ofEveryone, isLifted bool) *Error {
	if ofEveryone {
		uri = "/"
	}
	if isLifted {
		return b.requireOn("principal.assignment.create", o, p, uri)
	}
	return b.requireOn("principal.assignment.delete", o, p, uri)
}

// mayRegain is mayGiveBack for stops on resources, of which a transaction can lift thousands. They share MaxInspectedInTotal.
func (b *batch) mayRegain(o *project.OrganisationDraft, p *project.Draft, uris []string, collect func(*inheritance)) *Error {
	return b.mayGiveBack(o, p, uris, func() project.CombinedGrants {
		if b.inspected > base.MaxInspectedInTotal {
			return project.CombinedGrants{More: true}
		}
		found := inheritance{project: p}
		collect(&found)
		b.inspected += found.inspected
		return found.result()
	})
}

// mayStartOn fails unless the caller may grant what a principal, or anybody, regains when a stop on a canonical URI is lifted.
func (b *batch) mayStartOn(o *project.OrganisationDraft, p *project.Draft, principal, uri string, lifted eval.Stop) *Error {
	if lifted.IsEmpty() || !lifted.All && b.mayNameWithDependents(o, p, lifted.Permissions.Numbers()) == nil {
		return nil
	}
	return b.mayRegain(o, p, []string{uri}, func(found *inheritance) {
		closed := p.ClosedAbove(uri)
		linked, _ := base.Take(p.LinkIndex().From(uri, Link{}), 1)
		isLinked := len(linked) > 0 || p.IsLinkedBelow(uri, closed)
		if found.isInclusive = true; principal != Everyone {
			search, near := project.MembershipSearch{Left: base.MaxSearched}, uri
			if isLinked || b.state.Level < base.LevelOfTenantLimits {
				near = "/"
			}
			found.holders = p.HoldersFor(o, principal, near, &search)
			if b.inspected += base.MaxSearched - search.Left + len(found.holders); found.holders == nil {
				found.giveUp()
				return
			}
		}
		switch {
		case !isLinked:
			found.add(uri, closed)
		case principal == Everyone:
			found.giveUp()
		default: // links can lead to any of its grants
			found.addWithin("/")
		}
	})
}

// mayNameWithDependents fails unless the caller may grant some permissions, and all that require them.
func (b *batch) mayNameWithDependents(o *project.OrganisationDraft, p *project.Draft, numbers []number) *Error {
	err := b.require("permission.get", ManagementURI(o.ID, "permission"))
	if err == nil || b.inspected > base.MaxInspectedInTotal {
		return err
	}
	all := p.WithDependents(numbers, base.MaxInspected)
	if b.inspected += len(all); len(all) > base.MaxInspected {
		return err
	}
	return b.mayName(o, p, all)
}

// mayLiftStopsIn fails unless the caller may lift all stops on and below a resource, once its grants are gone.
func (b *batch) mayLiftStopsIn(o *project.OrganisationDraft, p *project.Draft, uri string) *Error {
	some, ofEveryone := p.HasStopsIn(uri)
	if !some {
		return nil
	}
	if err := base.FirstOf(b.mayChangeStop(o, p, uri, ofEveryone, true), b.mayEscape(p, restrictionsOf(p, p.StopsIn(uri)))); err != nil {
		return err
	}
	return b.mayRegain(o, p, []string{uri}, func(found *inheritance) {
		found.except = uri
		found.add(uri, p.ClosedAbove(eval.Parent(uri)))
	})
}

// mayMoveStops fails unless the caller may place the stops of a resource on another one, lift them where they were, and lift those that the
// resource moves out from under. mayMove covers the grants that move.
func (b *batch) mayMoveStops(o *project.OrganisationDraft, p *project.Draft, from, to string) *Error {
	if p.ResourceStopCount() == 0 {
		return nil
	}
	if some, ofEveryone := p.HasStopsIn(from); some {
		if err := base.FirstOf(b.mayChangeStop(o, p, to, ofEveryone, false), b.mayLiftStopsIn(o, p, from)); err != nil {
			return err
		}
	}
	escapes := false
	for above := eval.Parent(from); !index.Covers(above, to); above = eval.Parent(above) {
		if some, ofEveryone := p.HasStopsOn(above); some {
			if err := b.mayChangeStop(o, p, above, ofEveryone, true); err != nil {
				return err
			}
			if err := b.mayEscape(p, restrictionsOf(p, p.StopsOn(above))); err != nil {
				return err
			}
			escapes = true
		}
	}
	if !escapes {
		return nil
	}
	return b.mayRegain(o, p, []string{to}, func(found *inheritance) { found.add(to, p.ClosedAbove(eval.Parent(to))) })
}

// An inheritance collects the grants that reach resources from outside of them. What it counts against MaxInspected depends on the grants
// alone, never on the shape of the index, which differs between nodes.
type inheritance struct {
	project     *project.Draft
	except      string                    // grants on this resource and below it are left out; may be empty
	isInclusive bool                      // the resource's own grants, and those below it, count too
	holders     []string                  // whose grants count; nil for anybody's
	skips       func(pattern string) bool // grants on such a pattern above the resource are left out; may be nil
	numbers     []number
	seen        map[string]bool // patterns whose grants were collected
	inspected   int
}

// add collects the grants from above a canonical URI, and those that match it with wildcards, as far as they count below a closed
// resource, which may be empty.
func (h *inheritance) add(uri, closed string) {
	if h.project.IsLinkedBelow(uri, closed) { // a link that takes effect can pass on anything, as in mayLink
		h.giveUp()
		return
	}
	for _, match := range h.addAbove(uri, closed) {
		if eval.Counts(match, closed) && !h.addWithin(match) {
			return
		}
	}
}

// addAbove collects the grants from strictly above a canonical URI. It returns the patterns that match the URI itself, unless there is no
// room for more.
func (h *inheritance) addAbove(uri, closed string) []string {
	patterns := []string{""}
	for segment := range strings.SplitSeq(uri[1:], "/") {
		var deeper []string
		for _, parent := range patterns {
			if !h.addOn(cmp.Or(parent, "/"), closed) {
				return nil
			}
			for _, child := range [...]string{parent + "/" + segment, parent + "/" + index.Wildcard} {
				if child != h.except && (child != uri || h.isInclusive) && h.project.HasGrantsWithin(child) {
					deeper = append(deeper, child)
				}
			}
		}
		if h.inspected += len(deeper); h.inspected > base.MaxInspected {
			return nil
		}
		patterns = deeper
	}
	return patterns
}

// addOn collects the grants on exactly one pattern, and reports whether there is room for more.
func (h *inheritance) addOn(pattern, closed string) bool {
	isSkipped := h.skips != nil && h.skips(pattern)
	if isSkipped || !eval.Counts(pattern, closed) || h.seen[pattern] {
		return true
	}
	if h.seen == nil {
		h.seen = map[string]bool{}
	}
	h.seen[pattern] = true
	for principal := range h.granteesOn(pattern) {
		if !h.collect(principal, pattern) {
			return false
		}
	}
	return true
}

// giveUp makes the result incomplete.
func (h *inheritance) giveUp() { h.inspected = base.MaxInspected + 1 }

// granteesOn yields the principals whose grants on a pattern count.
func (h *inheritance) granteesOn(pattern string) iter.Seq[string] {
	if h.holders == nil {
		return h.project.Builder.On(pattern, "")
	}
	if h.inspected += len(h.holders); h.inspected > base.MaxInspected {
		return slices.Values([]string(nil))
	}
	return base.Where(slices.Values(h.holders), func(holder string) bool {
		_, ok := h.project.Builder.Get(holder, pattern)
		return ok
	})
}

// addWithin collects the grants on a pattern and below it, and reports whether there is room for more.
func (h *inheritance) addWithin(uri string) bool {
	grants := h.project.GrantsIn(uri)
	if h.holders != nil {
		h.inspected += len(h.holders)
		grants = base.FlatMapped(slices.Values(h.holders), func(holder string) iter.Seq[index.Grant] {
			if uri == "/" {
				return asGrants(holder, h.project.Builder.Held(holder))
			}
			return h.project.HeldWithin(holder, uri)
		})
	}
	return h.inspected <= base.MaxInspected && !base.Any(grants, func(g index.Grant) bool { return !h.collect(g.Principal, g.Pattern) })
}

// collect adds one grant, and reports whether there is room for more.
func (h *inheritance) collect(principal, pattern string) bool {
	value, _ := h.project.Builder.Get(principal, pattern)
	numbers := packed.Set(value).Numbers()
	h.numbers, h.inspected = append(h.numbers, numbers...), h.inspected+1+len(numbers)
	return h.inspected <= base.MaxInspected
}

func (h *inheritance) result() project.CombinedGrants {
	slices.Sort(h.numbers)
	return project.CombinedGrants{Numbers: slices.Compact(h.numbers), More: h.inspected > base.MaxInspected}
}

// mayAddToRole fails unless the caller may grant those of the permissions that a role does not have yet, or has only on the
// conditions of an included role.
func (b *batch) mayAddToRole(scope Scope, p *project.Draft, role *Role, permissions []ID) *Error {
	if !b.checksLifting() || b.require("permission.get", ManagementURI(scope.Organisation, "permission")) == nil {
		return nil
	}
	had := p.FlattenUnconditional(role) // if that is incomplete, the caller needs more
	return b.requireNamed("permission.get", scope, p, slices.DeleteFunc(slices.Clone(permissions), func(id ID) bool {
		permission, ok := p.PermissionTable().ByID(id)
		return ok && eval.Role{Permissions: had}.Has(project.NumberOf(permission))
	}))
}

// maySetConditions fails if a role's new conditions allow a request that the old ones deny, and the caller could not put into a role
// what this one has: its permissions, or its own ones and the roles that it includes.
func (b *batch) maySetConditions(o *project.OrganisationDraft, p *project.Draft, old, role *Role) *Error {
	if !b.checksLifting() || eval.Implies(project.RuleOf(role).Conditions, project.RuleOf(old).Conditions) {
		return nil
	}
	if err := b.mayHandOut(p, []number{project.NumberOf(old)}); err != nil {
		return err
	}
	if b.mayNameAny(o, p) == nil {
		return nil
	}
	if all, isComplete := p.Flatten(role); isComplete && b.mayName(o, p, all) == nil {
		return nil
	}
	return b.mayName(o, p, slices.Concat(project.RuleOf(role).Permissions, project.RuleOf(role).Includes))
}
