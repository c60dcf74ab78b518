package tenantrestore

import (
	"slices"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/internal/planner/plantext"
)

// A link of the source returns with all of its limits, or not at all. Without --reopen, it does not replace a newer link with limits.

var limitedSince = private("a link with other limits has taken its place since")

// addLink adds a link under the current names of its pass and role.
func (b *builder) addLink(then planner.Record, v planner.Value) {
	if v.Until <= b.clock {
		b.leaveOut(then, v.Until, expired)
		return
	}
	link, why := then, b.linkObstacle(then)
	if then.HoldersOf != "" {
		pass := b.permission(then.HoldersOf)
		if pass == nil {
			b.leaveOut(then, v.Until, missing("permission", then.HoldersOf))
			return
		}
		if len(pass.Requirements) > 0 {
			why = &obstacle{"PASS_HAS_REQUIREMENTS", "its pass " + cli.Name(pass.Name) + " has requirements now, which a pass cannot have"}
		}
		link.HoldersOf = pass.Name
	}
	if then.UpTo != "" {
		link.UpTo = b.roleName(then.UpTo)
		if link.UpTo == "" {
			b.leaveOut(then, v.Until, missing("role", then.UpTo))
			return
		}
	}
	b.add(link, v, why)
}

// linkRecord names a link of a backup.
func linkRecord(p *fsm.Project, link fsm.Link) planner.Record {
	r := planner.Record{Kind: planner.Link, Resource: link.Child, Name: link.Parent}
	pass, role := p.LimitsOf(link)
	if pass != nil {
		r.HoldersOf = pass.Name
	}
	if role != nil {
		r.UpTo = role.Name
	}
	return r
}

// endsOf returns what all links between two resources have in common.
func endsOf(link planner.Record) planner.Record {
	return planner.Record{Kind: planner.Link, Resource: link.Resource, Name: link.Name}
}

// newerLimitedLinks returns the ends of the stored links that have limits, and that the desired state lacks.
func (b *builder) newerLimitedLinks() map[planner.Record]bool {
	ends := map[planner.Record]bool{}
	for r := range b.now.Records {
		if r.HasLimits() && !b.desired.Has(r) {
			ends[endsOf(r)] = true
		}
	}
	return ends
}

// noteLiftedLimits reports the links that return in place of one with limits.
func (b *builder) noteLiftedLimits() {
	replaced := b.newerLimitedLinks()
	for _, d := range b.steps {
		if d.Kind == planner.Link && d.Action == planner.Add && replaced[endsOf(d.Record)] {
			b.Lifted = append(b.Lifted, plantext.ChangeOf(d))
		}
	}
}

// passesOnUntil returns the time until which one link between the same resources passes on all that another would, or 0.
func (a *access) passesOnUntil(link planner.Record) (until planner.Expiry) {
	for _, own := range a.links[link.Resource] {
		admitsAll := own.HoldersOf == "" || own.HoldersOf == link.HoldersOf
		if own.Name == link.Name && admitsAll && a.isWithinRole(link.UpTo, own.UpTo) {
			until = max(until, a.state.Records[own].Until)
		}
	}
	return until
}

// isWithinRole reports whether a link that is limited to one role passes on no more than with another. No role is no limit.
func (a *access) isWithinRole(role, other string) bool {
	if other == "" || role == other {
		return true
	}
	if role == "" || a.roles(role) == nil {
		return false
	}
	return len(a.passedOn(role).Minus(a.passedOn(other))) == 0
}

// passedOn returns the unconditional permissions of a role.
func (a *access) passedOn(role string) planner.Set {
	rights := slices.Clone(a.rightsOf(planner.Record{IsRole: true, Name: role}))
	rights = slices.DeleteFunc(rights, func(r right) bool { return len(r.conditions) > 0 })
	return planner.SetOf(cli.Map(rights, func(r right) string { return r.permission }))
}
