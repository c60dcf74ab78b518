package fsm

import (
	"cmp"
	"iter"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/fsm/internal/packed"
	"github.com/remit-io/remit/index"
)

// To lift a restriction is to grant: the caller needs the admin permissions for all that it gives back. These checks share one shape.
// A caller who may grant every permission and role passes without a scan. For others, up to maxInspected grants, permissions and roles are
// looked at, and more than that are denied. A denial never names what was found.

// levelOfLifting is the level from which on apply makes these checks. Below it, only dry runs do, so old logs keep their results.
const levelOfLifting = 17

// checksLifting reports whether the current command gets the checks of levelOfLifting.
func (b *batch) checksLifting() bool {
	return !b.byCluster && (b.isDryRun || b.state.Level >= levelOfLifting)
}

// mayNameAny fails unless the caller may grant every permission and unscoped role, and the scoped roles that can be granted on these
// resources or below them.
func (b *batch) mayNameAny(o *organisationDraft, p *projectDraft, uris ...string) *Error {
	err := firstOf(b.require("permission.get", ManagementURI(o.ID, "permission")), b.require("role.get", ManagementURI(o.ID, "role")))
	for _, uri := range uris {
		err = firstOf(err, b.mayNameScopedRoles(o, p, uri))
	}
	return err
}

// mayGiveBack fails unless the caller may grant the permissions and roles of the grants that a lifted restriction held back from
// some resources.
func (b *batch) mayGiveBack(o *organisationDraft, p *projectDraft, uris []string, heldBack func() grants) *Error {
	if !b.checksLifting() {
		return nil
	}
	err := b.mayNameAny(o, p, uris...)
	if err == nil {
		return nil
	}
	if found := heldBack(); !found.more {
		return b.mayName(o, p, found.numbers)
	}
	return err
}

// mayStart fails unless the caller may grant all that a stopped principal gets back, including the admin permissions of its keys.
func (b *batch) mayStart(o *organisationDraft, p *projectDraft, principal string) *Error {
	if !b.checksLifting() {
		return nil
	}
	if !p.IsBuiltIn() {
		if err := b.mayGiveBack(o, p, []string{"/"}, func() grants { return p.grantsReaching(o, principal) }); err != nil {
			return err
		}
	}
	root, enough := ManagementURI(o.ID), management.granted[must(management.roles.byName(RoleEditor)).number]
	if IsKeyPrincipal(principal) {
		enough = management.granted[management.owner.number]
	}
	notEnough := b.requireAll(root, enough)
	if notEnough == nil {
		return nil
	}
	builtIn, inspected := o.editBuiltIn(), 0
	for _, key := range p.keysStoppedWith(principal) {
		for pattern, value := range builtIn.builder.Held(key) {
			if inspected++; inspected > MaxBuiltInGrants {
				return notEnough
			}
			if missing := management.setIn(packed.Set(value)) & management.knownAt(b.state.Level) &^ b.heldOn(pattern); missing != 0 {
				return missing.denied(root)
			}
		}
	}
	return nil
}

// keysStoppedWith returns the principals of the keys that cannot call while a principal is stopped.
func (p *Project) keysStoppedWith(principal string) (keys []string) {
	if IsKeyPrincipal(principal) {
		keys = append(keys, principal)
	}
	for k := range p.Keys("") {
		if k.Actor == principal && !k.Invalidated {
			keys = append(keys, KeyPrincipal(k.ID))
		}
	}
	return keys
}

// grantsReaching returns the grants of a principal, of its groups and of everyone.
func (d *projectDraft) grantsReaching(o *organisationDraft, principal string) grants {
	search := membershipSearch{left: maxSearched}
	holders, _, err := search.reach(principal, func(member string) iter.Seq[string] { return d.GroupsOf(member, "") })
	if err != nil {
		return grants{more: true}
	}
	if provider := o.providers.of(principal); provider != nil && provider.SCIMKey != (ID{}) {
		holders = slices.AppendSeq(holders, provider.Related(principal, ""))
	} else if provider != nil { // a token can name any of the provider's groups
		groups, _ := take(withPrefix(new(d.builder.Index()), provider.Group("")), maxInspected+1)
		if len(groups) > maxInspected {
			return grants{more: true}
		}
		holders = append(holders, groups...)
	}
	return d.combinedGrants(append(holders, principal, Everyone))
}

// mayOpen fails unless the caller may grant all that a closed resource inherits once it is open.
func (b *batch) mayOpen(o *organisationDraft, p *projectDraft, uri string) *Error {
	if !p.IsClosed(uri) {
		return nil
	}
	return b.mayGiveBack(o, p, []string{uri}, func() grants {
		found := inheritance{project: p}
		found.add(uri, p.ClosedAbove(eval.Parent(uri)))
		return found.result()
	})
}

// mayMoveOut is mayOpen for a move. It opens the closed resources that it leaves behind, and a resource that moves out of a closed one
// inherits at its new place.
func (b *batch) mayMoveOut(o *organisationDraft, p *projectDraft, from, to string) *Error {
	if p.closed == nil {
		return nil
	}
	return b.mayGiveBack(o, p, []string{from, to}, func() grants {
		found, above := inheritance{project: p, except: from}, p.ClosedAbove(eval.Parent(from))
		left, _ := take(p.ClosedBelow(from, ""), maxMovedClosed)
		for _, uri := range left {
			found.add(uri, above)
		}
		if above != "" && !p.IsClosed(from) && !index.Covers(above, to) {
			found.add(to, p.ClosedAbove(to))
		}
		return found.result()
	})
}

// An inheritance collects the grants that reach resources from outside of them. What it counts against maxInspected depends on the grants
// alone, never on the shape of the index, which differs between nodes.
type inheritance struct {
	project   *projectDraft
	except    string // grants on this resource and below it are left out; may be empty
	numbers   []number
	seen      map[string]bool // patterns whose grants were collected
	inspected int
}

// add collects the grants from above a canonical URI, and those that match it with wildcards, as far as they count below a closed
// resource, which may be empty.
func (h *inheritance) add(uri, closed string) {
	if h.project.isLinkedBelow(uri, closed) { // a link that takes effect can pass on anything, as in mayLink
		h.inspected = maxInspected + 1
		return
	}
	if h.seen == nil {
		h.seen = map[string]bool{}
	}
	patterns := []string{""}
	for segment := range strings.SplitSeq(uri[1:], "/") {
		var deeper []string
		for _, parent := range patterns {
			if pattern := cmp.Or(parent, "/"); eval.Counts(pattern, closed) && !h.seen[pattern] {
				h.seen[pattern] = true
				for principal := range h.project.builder.On(pattern, "") {
					if !h.collect(principal, pattern) {
						return
					}
				}
			}
			for _, child := range [...]string{parent + "/" + segment, parent + "/" + index.Wildcard} {
				if child != h.except && child != uri && h.project.isUsed(child) {
					deeper = append(deeper, child)
				}
			}
		}
		if h.inspected += len(deeper); h.inspected > maxInspected {
			return
		}
		patterns = deeper
	}
	for _, match := range patterns {
		if !eval.Counts(match, closed) {
			continue
		}
		for pattern, principal := range h.project.builder.Within(match) {
			if !h.collect(principal, pattern) {
				return
			}
		}
	}
}

// collect adds one grant, and reports whether there is room for more.
func (h *inheritance) collect(principal, pattern string) bool {
	value, _ := h.project.builder.Get(principal, pattern)
	numbers := packed.Set(value).Numbers()
	h.numbers, h.inspected = append(h.numbers, numbers...), h.inspected+1+len(numbers)
	return h.inspected <= maxInspected
}

func (h *inheritance) result() grants {
	slices.Sort(h.numbers)
	return grants{numbers: slices.Compact(h.numbers), more: h.inspected > maxInspected}
}

// mayAddToRole fails unless the caller may grant those of the permissions that a role does not have yet, or has only on the
// conditions of an included role.
func (b *batch) mayAddToRole(scope Scope, p *projectDraft, role *Role, permissions []ID) *Error {
	if !b.checksLifting() || b.require("permission.get", ManagementURI(scope.Organisation, "permission")) == nil {
		return nil
	}
	had := p.flattenUnconditional(role) // if that is incomplete, the caller needs more
	return b.requireNamed("permission.get", scope, p, slices.DeleteFunc(slices.Clone(permissions), func(id ID) bool {
		permission, ok := p.permissions.byID(id)
		return ok && eval.Role{Permissions: had}.Has(permission.number)
	}))
}

// maySetConditions fails if a role's new conditions allow a request that the old ones deny, and the caller could not put into a role
// what this one has: its permissions, or its own ones and the roles that it includes.
func (b *batch) maySetConditions(o *organisationDraft, p *projectDraft, old, role *Role) *Error {
	if !b.checksLifting() || b.mayNameAny(o, p) == nil || eval.Implies(role.conditions, old.conditions) {
		return nil
	}
	if all, isComplete := p.flatten(role); isComplete && b.mayName(o, p, all) == nil {
		return nil
	}
	return b.mayName(o, p, slices.Concat(role.own, role.includes))
}
