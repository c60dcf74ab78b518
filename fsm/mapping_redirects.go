package fsm

import (
	"iter"
	"slices"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/mapped"
	"github.com/remit-io/remit/fsm/internal/project"
	"github.com/remit-io/remit/index"
)

// A command that renames, splits or moves mapped records gives their mappings a redirect, by which a relay ties them to their rows. Each
// plans that before it changes anything, because it is rejected if the redirect cannot be stored.

// These are part of LevelOfMappings, so they never change.
const (
	// maxStopsForRename limits the stops that one command examines for their claims, which have a permission's name.
	maxStopsForRename = 200_000
	// maxRedirected limits the records that one command examines. With more, it assumes that they are mapped.
	maxRedirected = 20_000
)

// A redirection is the next version of some mappings.
type redirection []redirectedMapping

type redirectedMapping struct {
	project *project.Draft
	mapping *Mapping
}

func (b *batch) storeRedirects(all redirection) {
	for _, r := range all {
		b.redirected = r.mapping
		r.project.SetMapping(r.mapping.Cursor, r.mapping)
	}
}

// everything stands for the records of a role or permission of the whole project, which are too many to examine.
var everything iter.Seq[mapped.Record]

// planRedirect returns the mappings that own one of the records at a redirect's source, with that redirect.
func (b *batch) planRedirect(o *project.OrganisationDraft, p *project.Draft, x mapped.Redirect, records iter.Seq[mapped.Record]) (redirection, *Error) {
	var all redirection
	var growth Usage
	for m := range p.Mappings() {
		isMapped, leaver := b.survey(p, m, x, records)
		if !isMapped {
			continue
		}
		// A mapping would own all at the target that fits its rules at the source, and so delete what somebody has granted there by hand.
		if leaver != nil && x.Kind == mapped.ResourceMoved {
			return nil, base.MoveLeavesMapping.With(base.Excerpt(x.From), base.Excerpt(x.To), m.Title())
		}
		x.Extends = leaver != nil || records == nil || b.isTooMuchToMatch()
		next, err := project.WithRedirect(m, x)
		if err != nil {
			return nil, err
		}
		all = append(all, redirectedMapping{p, next})
		growth.Bytes += project.BytesOfMapping(next) - project.BytesOfMapping(m)
	}
	if len(all) == 0 {
		return nil, nil
	}
	return all, b.checkQuotas(o, growth)
}

func (b *batch) isTooMuchToMatch() bool { return b.matching.IsExhausted() || b.matched > maxRedirected }

// survey reports whether a mapping may own some records, and returns one that it would not own at the target.
func (b *batch) survey(p *project.Draft, m *Mapping, x mapped.Redirect, records iter.Seq[mapped.Record]) (isMapped bool, leaver *mapped.Record) {
	if records == nil {
		return true, nil
	}
	for r := range records {
		b.matched++
		isOwned := r.IsRestriction() && p.Claimant(r) == m || !r.IsRestriction() && m.Owns(r, &b.matching)
		stays := !isOwned || m.Owns(x.Apply(r), &b.matching)
		switch {
		case b.isTooMuchToMatch():
			return true, nil
		case !stays:
			return true, &r
		}
		isMapped = isMapped || isOwned
	}
	return isMapped, nil
}

// recordsOfGrant returns one for each permission and role. A deleted one has no name, and a relay audits if it is undeleted.
func recordsOfGrant(p *project.Draft, principal, pattern string, numbers []number) (all []mapped.Record) {
	for _, permission := range p.PermissionTable().Existing(numbers) {
		all = append(all, mapped.Record{Kind: mapped.Grant, Principal: principal, Resource: pattern, Name: permission.Name})
	}
	for _, role := range p.RoleTable().Existing(numbers) {
		all = append(all, mapped.Record{Kind: mapped.Grant, Principal: principal, Resource: pattern, Name: role.Name, IsRole: true})
	}
	return all
}

func (b *batch) planRoleRedirect(o *project.OrganisationDraft, p *project.Draft, old *Role, name string) (redirection, *Error) {
	if name == old.Name || !p.HasMappings() {
		return nil, nil
	}
	x := mapped.Redirect{Kind: mapped.RoleRenamed, From: old.Name, To: name, Source: old.ID, Target: old.ID}
	scope := p.ScopeOf(old.Name)
	if scope == "" {
		return b.planRedirect(o, p, x, everything)
	}
	records := []mapped.Record{{Kind: mapped.Role, Name: old.Name}}
	role := []number{project.NumberOf(old)}
	examined := 0
	for g := range p.GrantsIn(scope) {
		examined++
		if examined > 10*maxRedirected {
			return b.planRedirect(o, p, x, everything)
		}
		if len(records) <= maxRedirected && slices.Contains(project.NumbersIn(g), role[0]) {
			records = append(records, recordsOfGrant(p, g.Principal, g.Pattern, role)...)
		}
	}
	return b.planRedirect(o, p, x, slices.Values(records))
}

// planPermissionRedirect is for a rename or a split.
func (b *batch) planPermissionRedirect(o *project.OrganisationDraft, p *project.Draft, old *Permission, x mapped.Redirect) (redirection, *Error) {
	if x.To == old.Name || !p.HasMappings() {
		return nil, nil
	}
	if p.StopsNaming(old) > 0 && p.ResourceStopCount() > maxStopsForRename {
		return nil, base.TooManyStopsToRedirect.With(old.Name, maxStopsForRename)
	}
	x.From = old.Name
	x.Source = old.ID
	return b.planRedirect(o, p, x, everything)
}

// renamePlacers gives the stops of a permission their placers under another name. A rename then drops those under the old one.
func renamePlacers(p *project.Draft, old *Permission, name string, isCopy bool) {
	if name == old.Name || !p.HasMappings() || p.StopsNaming(old) == 0 {
		return
	}
	for r := range p.RestrictionsNaming(old) {
		renamed := r
		renamed.Name = name
		p.SetPlacers(renamed, p.PlacersOf(r))
		if !isCopy {
			p.ReleaseClaim(r.Principal, r.Resource, r.Name)
		}
	}
}

// planMoveRedirect takes what one command of a move takes along.
func (b *batch) planMoveRedirect(
	o *project.OrganisationDraft, p *project.Draft, x mapped.Redirect, grants []project.Share, named []NamedResource, stops stopMove,
) (redirection, *Error) {
	if !p.HasMappings() {
		return nil, nil
	}
	var records []mapped.Record
	for _, g := range grants {
		records = append(records, recordsOfGrant(p, g.Principal, g.Pattern, g.Numbers)...)
	}
	for _, r := range named {
		records = append(records, mapped.Record{Kind: mapped.DisplayName, Resource: r.URI})
	}
	for _, s := range stops.sources {
		records = append(records, p.RestrictionsIn(s)...)
	}
	uris, _ := base.Take(p.ClosedBelow(x.From, ""), maxMovedClosed)
	for _, uri := range uris {
		records = append(records, closed(uri))
	}
	return b.planRedirect(o, p, x, slices.Values(records))
}

// planPrincipalRedirects is for a rename by an identity provider, which applies to all projects.
func (b *batch) planPrincipalRedirects(o *project.OrganisationDraft, from, to string) (all redirection, _ *Error) {
	x := mapped.Redirect{Kind: mapped.PrincipalRenamed, From: from, To: to}
	for _, p := range projectsWithMappings(o) {
		some, err := b.planRedirect(o, p, x, recordsOfPrincipal(p, from))
		if err != nil {
			return nil, err
		}
		all = append(all, some...)
	}
	return all, nil
}

func recordsOfPrincipal(p *project.Draft, principal string) iter.Seq[mapped.Record] {
	var own []mapped.Record
	if p.HasStop(principal) {
		own = append(own, stopOf(principal))
	}
	if p.PrincipalName(principal) != "" {
		own = append(own, mapped.Record{Kind: mapped.PrincipalName, Principal: principal})
	}
	grants := base.FlatMapped(asGrants(principal, p.Builder.Held(principal)), func(g index.Grant) iter.Seq[mapped.Record] {
		return slices.Values(recordsOfGrant(p, principal, g.Pattern, project.NumbersIn(g)))
	})
	memberships := base.Mapped(p.GroupsOf(principal, ""), func(group string) mapped.Record {
		return mapped.Record{Kind: mapped.Membership, Principal: principal, Name: group}
	})
	stops := base.FlatMapped(base.KeysOf(p.ResourceStopIndex().Held(principal, "")), func(uri string) iter.Seq[mapped.Record] {
		return slices.Values(p.RestrictionsIn(project.StoredStop{Principal: principal, URI: uri, Stop: p.StopOn(principal, uri)}))
	})
	return base.Chained(slices.Values(own), grants, memberships, stops)
}
