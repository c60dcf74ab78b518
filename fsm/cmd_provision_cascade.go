package fsm

import (
	"iter"
	"slices"

	"github.com/remit-io/remit/index"
)

// A provider's people and groups can have something in every project. When they are deleted or renamed, that goes, project by project.

// levelOfMergedMemberships is the level from which on the later expiry counts if both names of a renamed user are in a group.
const levelOfMergedMemberships = 17

// names yields those of some principals that an index has.
type names func(*index.Index) iter.Seq[string]

func only(principal string) names {
	return func(x *index.Index) iter.Seq[string] {
		return func(yield func(string) bool) {
			if x.Has(principal) {
				yield(principal)
			}
		}
	}
}

// current yields the projects as they are in this batch, the built-in one last: who removes admin permissions may need its own until then.
func (o *organisationDraft) current() iter.Seq[*Project] {
	return func(yield func(*Project) bool) {
		now := func(p *Project) *Project {
			d, ok := o.projectDrafts[p.ID]
			if !ok {
				return p
			}
			changed := d.own
			changed.grants = d.builder.Index()
			return &changed
		}
		for p := range o.Projects("") {
			if !p.IsBuiltIn() && !yield(now(p)) {
				return
			}
		}
		yield(now(must(o.Project(BuiltInProject))))
	}
}

// firstHolding returns the first project in which one of the names has a grant or a membership, or nil.
func (o *organisationDraft) firstHolding(these names) (*Project, string) {
	for p := range o.current() {
		for principal := range these(&p.grants) {
			return p, principal
		}
		if p.groups != nil {
			for member := range these(&p.groups.memberships) {
				return p, member
			}
		}
	}
	return nil, ""
}

// cascade takes grants and memberships from some principals, as many as one command may, and gives them to another one if that is not
// empty. It reports whether there are more.
func (b *batch) cascade(o *organisationDraft, these names, to string) (more bool) {
	found, _ := o.firstHolding(these)
	if found == nil {
		return false
	}
	p := o.edit(found)
	shares, left, _ := p.atOnce(maxRemovedAtOnce/2, func(yield func(index.Grant) bool) { // each may be a revoke and a grant
		for principal := range these(&found.grants) {
			for pattern, value := range found.grants.Held(principal, "") {
				if !yield(index.Grant{Principal: principal, Pattern: pattern, Value: value}) {
					return
				}
			}
		}
	})
	for _, g := range shares {
		if to == "" {
			b.take(o, p, g.Principal, g.Pattern, g.numbers)
		} else {
			b.move(o, p, g, to, g.Pattern)
		}
	}
	if p.Memberships() != nil {
		b.cascadeMemberships(Scope{o.ID, p.ID}, p, these, to, left)
	}
	found, _ = o.firstHolding(these)
	return found != nil
}

// cascadeMemberships is cascade for so many memberships in the groups of a project.
func (b *batch) cascadeMemberships(scope Scope, p *projectDraft, these names, to string, left int) {
	before := p.Memberships()
	next := before.Build()
	for member := range these(before) {
		var groups []string
		groups, left = take(keysOf(before.Held(member, "")), left)
		for _, group := range groups {
			expiry, there := p.expiries.of(membershipExpiry(member, group)), p.expiries.of(membershipExpiry(to, group))
			switch _, isIn := next.Get(to, group); {
			case to == "" || p.isDeletedGroup(group):
			case isIn && there != 0 && (expiry == 0 || expiry > there) && b.state.Level >= levelOfMergedMemberships:
				b.until = expiry
				b.changeMembershipExpiry(scope, p, to, group, false)
				b.until = 0
			case !isIn:
				next.Put(to, group, "")
				p.setExpiry(membershipExpiry(to, group), expiry)
				b.changed(Change{Action: Granted, Type: TypeMembership, Scope: scope, Content: Content{Name: group, Until: expiry}, Grant: Grant{Principal: to}})
			}
			b.removeMember(scope, p, next, member, group)
		}
		if left == 0 {
			break
		}
	}
	p.setMemberships(next)
}

// mayMerge fails if a principal would have too many admin permissions with those of another, which may be empty.
func (o *organisationDraft) mayMerge(from, to string) *Error {
	if from == "" {
		return nil
	}
	for p := range o.current() {
		if !p.IsBuiltIn() {
			continue
		}
		moving, room := take(keysOf(p.grants.Held(from, "")), MaxBuiltInGrants)
		if there, _ := take(keysOf(p.grants.Held(to, "")), MaxBuiltInGrants); len(moving) > 0 && len(there) > room {
			return tooManyGrants.with(excerpt(to), MaxBuiltInGrants, BuiltInProject)
		}
	}
	return nil
}

// copyStops stops a principal wherever another one is stopped. A new name is no way out, and keys may be bound to the old one.
func (b *batch) copyStops(o *organisationDraft, from, to string) {
	for _, found := range slices.Collect(o.current()) {
		if found.HasStop(from) && !found.HasStop(to) {
			p := o.edit(found)
			p.setStopped(to, true)
			b.changed(Change{Action: Stopped, Type: TypePrincipal, Scope: Scope{o.ID, p.ID}, Grant: Grant{Principal: to}})
		}
	}
}
