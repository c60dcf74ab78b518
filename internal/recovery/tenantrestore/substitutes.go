package tenantrestore

import (
	"slices"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/planner"
)

var isSubstitute = &obstacle{"SUBSTITUTE", "it stands in for access that the source gave, and that does not return"}

// keepSubstitutes adds the newer records that give only what the source gave too, and that the desired state lacks: the lower role of a
// demoted member, or a grant on a resource that has been closed since. To remove them would lock their principals out.
func (b *builder) keepSubstitutes(then *access) {
	newer := slices.DeleteFunc(b.now.sorted(), b.desired.Has)
	if len(newer) == 0 {
		return
	}
	b.keepSubstituteLinks(newer, then)
	b.keepSubstituteGrants(newer, then)
	b.keepSubstituteMemberships(newer, then)
	b.noteLockedOut(newer, then)
}

// keepSubstituteLinks keeps a link that has been limited since. It also keeps a resource under the parent to which it has been moved, if
// that parent is the more private one.
func (b *builder) keepSubstituteLinks(newer []planner.Record, then *access) {
	isCut := func(link planner.Record) bool { return !b.desired.Has(link) }
	for _, r := range newer {
		if r.Kind != planner.Link || !slices.ContainsFunc(then.links[r.Resource], isCut) {
			continue
		}
		if until := then.passesOnUntil(r); until > 0 {
			b.keepSubstitute(r, until)
		} else if b.restore.tenant.has(r.Name) && then.coversLink(r, b.restore.tenant) {
			b.keepSubstitute(r, planner.Never)
		}
	}
}

func (b *builder) keepSubstituteGrants(newer []planner.Record, then *access) {
	after := b.desiredAccess()
	for _, r := range newer {
		if r.Kind != planner.Grant || r.IsDirectGrant() && b.now.Reserved[r.Name] {
			continue
		}
		stored := b.now.Records[r].Until
		until := min(stored, then.coversUntil(r, after))
		if until == 0 && b.wasInherited(r, after) {
			until = stored
		}
		if until > after.coversUntil(r, after) {
			b.keepSubstitute(r, until)
		}
	}
}

// wasInherited reports whether a grant on a resource that has been closed since gives what its principal had there in the source. Unlike
// an access, it counts shared groups and grants from above, which remit resource close --keep copies too.
func (b *builder) wasInherited(grant planner.Record, after *access) bool {
	closed := closedResource(grant.Resource)
	if b.from.isMove || b.from.Has(closed) || !after.state.Has(closed) {
		return false
	}
	rights := after.rightsOf(grant)
	for _, r := range rights {
		permission, exists := b.from.project.Permission(b.getPermission(r.permission).GetId())
		if !exists || !b.from.project.Allows(fsm.Subject{Principal: grant.Principal}, grant.Resource, permission) {
			return false
		}
	}
	return len(rights) > 0
}

// keepSubstituteMemberships compares a member with what the group had in the source, which is the most that the group can end up with. A
// newer group has what is stored, and stays with its grants.
func (b *builder) keepSubstituteMemberships(newer []planner.Record, then *access) {
	after := b.desiredAccess()
	newerGrants := planner.NewState()
	for _, r := range newer {
		if r.Kind == planner.Grant {
			newerGrants.Add(r, b.now.Records[r])
		}
	}
	ofNewerGroups := newAccess(newerGrants, b.finalRole)
	for _, r := range newer {
		if r.Kind != planner.Membership {
			continue
		}
		group := planner.Record{Kind: planner.Group, Name: r.Name}
		isNewerGroup := !then.state.Has(group)
		most, final := then, after
		if isNewerGroup {
			most, final = ofNewerGroups, ofNewerGroups
		}
		if isNewerGroup && (len(then.grantsOf[r.Name]) > 0 || len(then.groups[r.Name]) > 0) { // checks supplied its members then
			continue
		}
		until := min(b.now.Records[r].Until, then.coversUntil(r, most))
		if until == 0 || until <= after.coversUntil(r, final) {
			continue
		}
		b.keepSubstitute(r, until)
		if isNewerGroup && !b.desired.Has(group) {
			b.keepSubstitute(group, planner.Never)
			for _, grant := range slices.SortedFunc(slices.Values(ofNewerGroups.grantsOf[r.Name]), planner.Record.Compare) {
				b.keepSubstitute(grant, planner.Never)
			}
		}
	}
}

// keepSubstitute keeps a stored record until a time at the latest, with the newer roles that it needs.
func (b *builder) keepSubstitute(r planner.Record, until planner.Expiry) {
	if !b.now.Has(r) || b.desired.Has(r) {
		return
	}
	v := b.now.Records[r]
	v.Until = min(v.Until, until)
	b.keep(r, v.Until, isSubstitute)
	b.desired.Add(r, v)
	var roles []string
	if r.IsRole {
		roles = []string{r.Name}
	} else if r.UpTo != "" {
		roles = []string{r.UpTo}
	} else if r.Kind == planner.Role {
		roles = v.Definition.Includes
	}
	for _, name := range roles {
		b.keepSubstitute(planner.Record{Kind: planner.Role, Name: name}, planner.Never)
	}
}

// noteLockedOut names those who lose a newer record, although what it may have replaced does not return.
func (b *builder) noteLockedOut(newer []planner.Record, then *access) {
	const shown = 10
	isWithheld := map[string]bool{} // by principal, and by linked resource
	for r := range then.state.Records {
		if !b.desired.Has(r) {
			isWithheld[subjectOf(r)] = true
		}
	}
	var names []string
	for _, r := range newer {
		closed := closedResource(r.Resource)
		isInClosed := r.Kind == planner.Grant && b.desired.Has(closed) && !then.state.Has(closed)
		if !b.desired.Has(r) && subjectOf(r) != "" && (isWithheld[subjectOf(r)] || isInClosed) {
			names = append(names, subjectOf(r))
		}
	}
	all := planner.SetOf(names)
	if len(all) == 0 {
		return
	}
	list := cli.NameList(all[:min(len(all), shown)])
	if len(all) > shown {
		list += " and others"
	}
	b.note("the restore removes newer grants, memberships or links of " + list + " that give more than the source did, " +
		"and nothing returns in their place: add those again that are meant to stay")
}

// subjectOf returns the principal or the resource that a record gives access to.
func subjectOf(r planner.Record) string {
	switch {
	case r.Kind == planner.Link:
		return r.Resource
	case r.Kind == planner.Grant && r.Principal == fsm.Everyone:
		return "everyone"
	case r.Kind == planner.Grant, r.Kind == planner.Membership:
		return r.Principal
	}
	return ""
}
