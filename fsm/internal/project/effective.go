package project

import (
	"slices"

	"github.com/remit-io/remit/fsm/internal/eval"
)

// IsRestricted reports whether access to a permission can be less than its grants say, because of requirements, stops on resources or
// the limits of links. A nil permission stands for any.
func (p *Project) IsRestricted(wanted *Permission) bool {
	return p.restrictsLinks() || p.IsRequiring(wanted)
}

// IsRequiring reports whether a permission has requirements. A nil permission stands for any.
func (p *Project) IsRequiring(wanted *Permission) bool {
	return wanted == nil && p.requirements != nil || wanted != nil && p.requirements.of(wanted.number) != nil
}

// whole returns the project as a check sees it, whatever one read hides.
func (p *Project) whole() *Project {
	if p.members == nil && p.redaction == nil && p.barrier == nil {
		return p
	}
	read := *p
	read.members, read.redaction, read.barrier = nil, nil, nil
	return &read
}

// effectiveOn returns a function that reduces a source on the URI to what takes effect there, and reports whether anything does. The
// caller has already applied the stops for the wanted permission, which for nil are those of all permissions.
func (p *Project) effectiveOn(who Subject, uri string, wanted *Permission) func(*Source) bool {
	if !p.IsRestricted(wanted) || wanted != nil && p.requirements.of(wanted.number) == nil {
		return func(*Source) bool { return true }
	}
	c, known := &Checker{project: p.whole(), who: who}, map[number]bool{}
	has := func(n number) bool {
		is, isKnown := known[n]
		if !isKnown {
			count, ok := c.markRestricted(&who, uri, []eval.Wanted{{Number: n}}, make([]bool, 1), nil)
			is = ok && count == 1
			known[n] = is
		}
		return is
	}
	return func(by *Source) bool {
		if wanted != nil {
			return has(wanted.number)
		}
		by.Permissions = slices.DeleteFunc(by.Permissions, func(x *Permission) bool { return !has(x.number) })
		by.Roles = slices.DeleteFunc(by.Roles, func(r *Role) bool {
			return !p.evaluator(&who).AnyRole(r.rule(), func(rule eval.Role) bool {
				return slices.ContainsFunc(rule.Permissions, func(n number) bool { return !p.isDeleted(n) && has(n) })
			})
		})
		return by.HoldsAnything()
	}
}

// firstGiving returns the first result of Giving, or nil.
func (p *Project) firstGiving(who Subject, uri string, wanted *Permission) *Source {
	for by, err := range p.Giving(who, uri, wanted) {
		if err == nil {
			return &by
		}
	}
	return nil
}

// restriction returns the reason why a requirement, a stop on a resource or the limit of a link denies the subject a permission, if one
// does.
func (p *Project) restriction(who Subject, uri string, wanted *Permission) (d Denial, found bool) {
	if !p.IsRestricted(wanted) {
		return d, false
	}
	granting := p.WithoutRequirements()
	if granting.whole().Allows(who, uri, wanted) {
		d.Reason, d.Blocked = DeniedRequirementNotMet, granting.firstGiving(who, uri, wanted)
		for _, c := range p.Clauses(wanted) {
			if !c.isMet(granting.whole(), who.Required(), uri) {
				d.Requirement, d.Clause = &c[0], c
				return d, true
			}
		}
		return Denial{}, false
	}
	if d, found = granting.stopping(who, uri, wanted); found || !p.links.HasLimited() {
		return d, found
	}
	link, found := granting.blockingLink(who, uri, wanted)
	return Denial{Reason: LinkLimited, BlockingLink: link}, found
}

// stopping is restriction for stops.
func (p *Project) stopping(who Subject, uri string, wanted *Permission) (d Denial, found bool) {
	if p.resourceStops == nil {
		return d, false
	}
	stopped, unstopped := p.WithRestrictionsOf(who, wanted), p.WithoutResourceStops()
	d.Reason, d.Blocked, d.Stop = DeniedStoppedOnResource, unstopped.firstGiving(who, uri, wanted), stopped.blockingStop(uri)
	if d.Stop == nil && d.Blocked != nil {
		for _, link := range d.Blocked.Links {
			stop, on := stopped.blockingStop(link.Parent), link.Parent
			if pass, _ := p.LimitsOf(link); stop == nil && pass != nil {
				stop, on = p.WithRestrictionsOf(who, pass).blockingStop(link.Child), link.Child
			}
			if stop != nil {
				if !p.redaction.hides(on) {
					d.Stop = stop
				}
				break
			}
		}
	}
	return d, d.Stop != nil || unstopped.whole().Allows(who, uri, wanted)
}
