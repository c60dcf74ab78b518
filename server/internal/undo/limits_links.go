package undo

import (
	"slices"

	"github.com/remit-io/remit/fsm"
)

// maxScannedLinks limits the search for a link that a role limits.
const maxScannedLinks = 10_000

// passes returns those of the project's links, and of the links that the plan tracks.
func (p *Plan) passes() []fsm.ID {
	if p.knowsPasses {
		return p.allPasses
	}
	p.knowsPasses = true
	p.allPasses = slices.Clone(p.pastPasses)
	for permission := range p.Project.Permissions("") {
		if !p.Project.HasLimitedLinks() || !p.Budget.Spend(changeSteps) {
			break
		}
		if p.Project.IsPass(permission) {
			p.allPasses = append(p.allPasses, permission.ID)
		}
	}
	return p.allPasses
}

// limitsLinks reports whether a link can pass on what a role gives: it is limited to that role, or to one that includes it. Where that is
// hard to tell, it assumes so.
func (p *Plan) limitsLinks(role fsm.ID) bool {
	if !p.Project.HasLimitedLinks() {
		return false
	}
	scanned, seen := 0, map[*fsm.Role]bool{nil: true}
	for link := range p.Project.LinksFrom("/", fsm.Link{}) {
		scanned++
		_, limit := p.Project.LimitsOf(link)
		if scanned > maxScannedLinks || !p.Budget.Spend(1) || !seen[limit] && slices.Contains(p.givenBy(limit.ID), role) {
			return true
		}
		seen[limit] = true
	}
	return false
}

// sourcesPastLimit returns where access comes from that a limited link would block, if it stays removed and another link to its parent
// has taken its place.
func (p *Plan) sourcesPastLimit(u *unit) []string {
	if !hasLimits(u.Record) || !u.gives() || u.have.exists() || len(p.Project.LinksBetween(u.On, u.Who)) == 0 {
		return nil
	}
	return append(p.Project.Ancestors(u.Who, nil), u.Who)
}

// limitOfLinks returns the pass or role that stays deleted or wider, if one of the links that a unit restores has it as its limit.
func (p *Plan) limitOfLinks(u *unit) *unit {
	for _, link := range u.all() {
		if link.Type != fsm.TypeLink || !link.gives() {
			continue
		}
		for _, id := range p.givenBy(limitIDs(link.Record)...) {
			isLimit := id == link.Pass || id == link.ID // a deleted part of its role only narrows the link
			if by := p.byName[id.String()]; by != nil && (isLimit || !by.gives()) {
				return by
			}
		}
	}
	return nil
}
