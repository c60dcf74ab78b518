package fsm

import (
	"cmp"
	"iter"
	"slices"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/mapped"
	"github.com/remit-io/remit/fsm/internal/packed"
	"github.com/remit-io/remit/fsm/internal/project"
	"github.com/remit-io/remit/index"
)

// A record that a mapping owns has one writer: its relay. Each command that callers can send checks the records that it names or finds,
// before it changes anything. A named record need not exist, because the relay may be about to deliver or to delete it.
//
// Expiries, sweeps and identity providers do not ask. Restrictions have placers instead: see mapping_restrictions.go.

// MappedRecordReason is the reason of the errors for a change that only a relay may make.
const MappedRecordReason = "MAPPED_RECORD"

// An edit is what a command does to a record. Anybody may remove a hand-made one.
type edit bool

const (
	// writing is adding, extending or replacing.
	writing edit = false
	// removing includes shortening.
	removing edit = true
)

// editOfName takes the next display name.
func editOfName(name string) edit { return name == "" }

// enforcesWriters is also true in a dry run at level 33, so that the leader rejects the same before the log.
func (b *batch) enforcesWriters(p *project.Draft) bool {
	return p.HasMappings() && (b.state.Level >= base.LevelOfWriters || b.isDryRun)
}

// hasOtherWriter reports whether the command must leave the records of some mapping alone.
func (b *batch) hasOtherWriter(p *project.Draft) bool {
	if !b.enforcesWriters(p) {
		return false
	}
	for m := range p.Mappings() {
		if m.Cursor != b.mapping {
			return true
		}
	}
	return false
}

// otherWriter returns the mapping that keeps a caller from editing a record, or nil. If the caller is a relay, it has that mapping's cursor.
func otherWriter(p *Project, relay string, r mapped.Record, e edit) *Mapping {
	if r.IsRestriction() {
		if m := p.Claimant(r); m != nil && m.Cursor != relay && project.ViewOf(p).HasRestriction(r) {
			return m
		}
		return nil
	}
	var other *Mapping
	for m := range p.Mappings() {
		if m.Cursor != relay && m.Has(r) && !(e == removing && m.IsHandMade(r)) {
			other = m
			break
		}
	}
	// Mappings that level 33 has accepted can overlap. They keep running.
	if own := p.Mapping(relay); other != nil && own != nil && own.Has(r) {
		return nil
	}
	return other
}

// WriterOf returns the mapping whose relay alone can remove a record, or nil.
func WriterOf(p *Project, r MappedRecord) *Mapping { return otherWriter(p, "", r, removing) }

// mayEdit is for a record that the command names.
func (b *batch) mayEdit(p *project.Draft, r mapped.Record, e edit) *Error {
	if !b.enforcesWriters(p) {
		return nil
	}
	if m := otherWriter(p.Project, b.mapping, r, e); m != nil {
		return errMapped(m, r)
	}
	return nil
}

// mayEditGrant is mayEdit for the permissions and roles of a grant. It skips deleted ones.
func (b *batch) mayEditGrant(p *project.Draft, principal, pattern string, numbers []number, e edit) *Error {
	if !b.hasOtherWriter(p) {
		return nil
	}
	for _, n := range numbers {
		r, exists := grantRecord(p.View, principal, pattern, n)
		if !exists {
			continue
		}
		if m := otherWriter(p.Project, b.mapping, r, e); m != nil {
			return errMapped(m, r)
		}
	}
	return nil
}

// mayEditMembers is mayEdit for memberships.
func (b *batch) mayEditMembers(p *project.Draft, group string, members []string, e edit) *Error {
	for _, member := range members {
		if err := b.mayEdit(p, membershipRecord(member, group), e); err != nil {
			return err
		}
	}
	return nil
}

// mayEditAll is for records that the command has found, and which the caller may be unable to read.
func (b *batch) mayEditAll(o *project.OrganisationDraft, p *project.Draft, records iter.Seq[mapped.Record], e edit) *Error {
	if !b.hasOtherWriter(p) {
		return nil
	}
	for r := range records {
		m := otherWriter(p.Project, b.mapping, r, e)
		if m == nil {
			continue
		}
		if !b.mayRead("principal.assignment.get", p.ResourceURI(o.ID, placeOf(p, r))) {
			return base.HideValues(errMapped(m, r), "record")
		}
		return errMapped(m, r)
	}
	return nil
}

// placeOf returns the resource on which a caller must be able to read grants, to learn of a record.
func placeOf(p *project.Draft, r mapped.Record) string {
	if r.Resource != "" && r.Kind != mapped.Link {
		return r.Resource
	}
	if scope := p.ScopeOf(r.Name); scope != "" && r.Kind != mapped.Link {
		return scope
	}
	return "/"
}

// mayRebindRole fails if a rule could name a role. A rename or an undeletion would give that name grants which no row yields, or take them
// out of the mapping.
func (b *batch) mayRebindRole(p *project.Draft, name string) *Error {
	if !b.enforcesWriters(p) {
		return nil
	}
	for m := range p.Mappings() {
		isRelaysOwn := m.Cursor == b.mapping && m.Has(roleRecord(name))
		if !isRelaysOwn && (m.CanNameRole(name) || m.HasRedirectTo(roleRecord(name))) {
			return base.MappedName.With(m.Name(), "", inWords(roleRecord(name)))
		}
	}
	return nil
}

// mayRebindPermission is the same for a permission, which can also be split.
func (b *batch) mayRebindPermission(p *project.Draft, name string) *Error {
	if !b.enforcesWriters(p) {
		return nil
	}
	for m := range p.Mappings() {
		if m.CanNamePermission(name) || m.HasRedirectTo(mapped.Record{Kind: mapped.Grant, Name: name}) {
			return base.MappedName.With(m.Name(), "", `the permission "`+base.Excerpt(name)+`"`)
		}
	}
	return nil
}

// isNamedByRule reports whether one could name a role, or else the permission with a record's name.
func (b *batch) isNamedByRule(p *project.Draft, r mapped.Record) bool {
	if b.state.Level < base.LevelOfWriters {
		return false
	}
	for m := range p.Mappings() {
		if r.NamesRole() && m.CanNameRole(r.Name) || !r.NamesRole() && m.CanNamePermission(r.Name) {
			return true
		}
	}
	return false
}

// markEarlierDeletions assumes that a rule could name each one in a project with a mapping, because level 33 has not recorded that.
func (b *batch) markEarlierDeletions() {
	b.restart(*b.finish(b.state.Revision)) // so that the result does not depend on where the batch began
	for _, found := range slices.Collect(b.state.Organisations(ID{})) {
		draft, err := b.organisationDraft(found.ID)
		if err != nil {
			continue
		}
		for _, p := range projectsWithMappings(draft) {
			p.MarkDeletionsAsMapped()
		}
	}
}

// mayUndelete fails if a rule could name a role or permission when it was deleted. No relay can revoke its grants meanwhile, and the
// patterns may no longer cover them.
func (b *batch) mayUndelete(p *project.Draft, id ID, name string) *Error {
	d := p.DeletionOf(id, b.state.Epoch)
	if d == nil || !d.Mapped {
		return nil
	}
	return base.MappedDeletion.With("", "", `"`+base.Excerpt(name)+`"`)
}

// mayRestoreLinks fails if the undeletion of a role would bring back a link between two mapped resources. A mapping owns those whatever
// their limits are, so no rule needs to name the role.
func (b *batch) mayRestoreLinks(o *project.OrganisationDraft, p *project.Draft, role *project.Deletion) *Error {
	inScope := p.LinkIndex().LimitedFrom(cmp.Or(role.Scope(), "/"), Link{})
	hidden := base.Where(inScope, func(link Link) bool {
		limit, hasRole := link.Limits.Role()
		return hasRole && limit == role.Number
	})
	return b.mayEditAll(o, p, base.Mapped(hidden, func(link Link) mapped.Record { return linkRecord(p.View, link) }), writing)
}

// mayDeleteGroup also covers the memberships and grants that go with the group. Those of another mapping do not stop a relay, because the
// group must end with its row.
func (b *batch) mayDeleteGroup(o *project.OrganisationDraft, p *project.Draft, group string) *Error {
	if own := p.Mapping(b.mapping); own != nil && own.Has(mapped.Record{Kind: mapped.Group, Name: group}) {
		return nil
	}
	grants := recordsOfGrants(p.View, asGrants(group, p.Builder.Held(group)))
	return b.mayEditAll(o, p, base.Chained(membershipsOf(p, group), grants), removing)
}

// mayRemoveResource examines all that one command can remove. A dry run looks further, rather than let the removal stop halfway.
func (b *batch) mayRemoveResource(o *project.OrganisationDraft, p *project.Draft, uri string, removesStops bool) *Error {
	if !b.hasOtherWriter(p) {
		return nil
	}
	recordsUpTo := func(limit int) iter.Seq[mapped.Record] {
		records := base.Chained(grantsAndNamesIn(p, uri, limit), linksIn(p, uri, limit), scopedIn(p, uri, limit))
		if removesStops {
			return base.Chained(records, stopsIn(p, uri, limit))
		}
		return records
	}
	if b.isDryRun {
		ahead := recordsUpTo(maxMoveLookahead)
		_, room := base.Take(ahead, base.MaxRemovedAtOnce)
		if room > 0 || b.looksAhead(Cause{Kind: ResourceRemoved, Project: p.ID, From: uri}) { // few records take less time than asking
			return b.mayEditAll(o, p, ahead, removing)
		}
	}
	return b.mayEditAll(o, p, recordsUpTo(base.MaxRemovedAtOnce), removing)
}

// mayMoveRecords takes those of one command of a move. A dry run looks further if more commands must follow.
func (b *batch) mayMoveRecords(o *project.OrganisationDraft, p *project.Draft, move mapped.Redirect, records iter.Seq[mapped.Record]) *Error {
	if !b.hasOtherWriter(p) {
		return nil
	}
	if move.IsPartial && b.looksAhead(moveOf(p, move.From, move.To)) {
		records = base.Chained(records, grantsAndNamesIn(p, move.From, maxMoveLookahead), stopsIn(p, move.From, maxMoveLookahead))
	}
	if err := b.mayEditAll(o, p, records, removing); err != nil {
		return err
	}
	givingAccess := base.Where(records, func(r mapped.Record) bool { return !r.IsRestriction() })
	return b.mayEditAll(o, p, base.Mapped(givingAccess, move.Apply), writing)
}

// mayLift fails if only a mapping has placed each of some restrictions, so that the caller has nothing to withdraw.
func (b *batch) mayLift(p *project.Draft, restrictions ...mapped.Record) *Error {
	if !b.enforcesWriters(p) || b.mapping != "" || len(restrictions) == 0 {
		return nil
	}
	for _, r := range restrictions {
		if !p.HasRestriction(r) || !p.IsOnlyMapped(r) {
			return nil
		}
	}
	return errMapped(p.Claimant(restrictions[0]), restrictions[0])
}

// removableGrants leaves out what an offboarding must leave to a relay.
func (b *batch) removableGrants(p *project.Draft, grants iter.Seq[index.Grant]) iter.Seq[index.Grant] {
	if !b.hasOtherWriter(p) {
		return grants
	}
	return func(yield func(index.Grant) bool) {
		for g := range grants {
			numbers := slices.DeleteFunc(project.NumbersIn(g), func(n number) bool {
				r, exists := grantRecord(p.View, g.Principal, g.Pattern, n)
				return exists && !b.isRemovable(p, r)
			})
			g.Value = string(packed.Make(numbers))
			if len(numbers) > 0 && !yield(g) {
				return
			}
		}
	}
}

// removableGroups is the same for the groups of a member.
func (b *batch) removableGroups(p *project.Draft, member string, groups iter.Seq[string]) iter.Seq[string] {
	return base.Where(groups, func(group string) bool { return b.isRemovable(p, membershipRecord(member, group)) })
}

func (b *batch) isRemovable(p *project.Draft, r mapped.Record) bool {
	return !b.enforcesWriters(p) || otherWriter(p.Project, b.mapping, r, removing) == nil
}

// RecordsOfPrincipal yields what RemovePrincipal would remove without a mapping or, with a canonical URI, what RemovePrincipalFrom would.
func RecordsOfPrincipal(p *Project, principal, uri string) iter.Seq[MappedRecord] {
	view := project.ViewOf(p)
	return heldBy(view, *view.GrantIndex(), principal, uri)
}

// heldBy is RecordsOfPrincipal, given the current grants of the project.
func heldBy(p project.View, all index.Index, principal, uri string) iter.Seq[mapped.Record] {
	grants := asGrants(principal, all.Held(principal, ""))
	groups := p.GroupsOf(principal, "")
	var names []mapped.Record
	if uri != "" {
		grants = project.HeldWithin(all, principal, uri)
		groups = slices.Values(p.GroupsWithin(principal, uri))
	} else if p.PrincipalName(principal) != "" {
		names = append(names, principalNameRecord(principal))
	}
	memberships := base.Mapped(groups, func(group string) mapped.Record { return membershipRecord(principal, group) })
	return base.Chained(recordsOfGrants(p, grants), memberships, slices.Values(names))
}

// isMappedUnderEither reports whether a provider's rename deletes a record instead of moving it. A mapped one would outlive its row, and
// any other must not become mapped without one.
func (b *batch) isMappedUnderEither(p *project.Draft, r mapped.Record, newName string) bool {
	if b.state.Level < base.LevelOfWriters {
		return false
	}
	renamed := r
	renamed.Principal = newName
	return otherWriter(p.Project, "", r, removing) != nil || otherWriter(p.Project, "", renamed, writing) != nil
}

// dropMapped revokes that part of a grant, and returns the rest.
func (b *batch) dropMapped(o *project.OrganisationDraft, p *project.Draft, g project.Share, newName string) project.Share {
	if !p.HasMappings() {
		return g
	}
	var dropped, rest []number
	for _, n := range g.Numbers {
		r, exists := grantRecord(p.View, g.Principal, g.Pattern, n)
		if exists && b.isMappedUnderEither(p, r, newName) {
			dropped = append(dropped, n)
		} else {
			rest = append(rest, n)
		}
	}
	if len(dropped) > 0 {
		b.take(o, p, g.Principal, g.Pattern, dropped)
	}
	g.Numbers = rest
	return g
}
