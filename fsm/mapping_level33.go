package fsm

import (
	"iter"
	"slices"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/mapped"
	"github.com/remit-io/remit/fsm/internal/project"
	"github.com/remit-io/remit/index"
)

// This file only replays logs of level 33, so what it does in apply never changes.
//
// At that level, a command that renames, splits or moves mapped records gives their mappings a redirect, by which a relay of that release
// ties them to their rows. Each command plans that before it changes anything, because it is rejected if the redirect cannot be stored.
// While a cluster is still at that level, its leader rejects what would leave a redirect.

// These are part of LevelOfMappings, so they never change.
const (
	// maxStopsForRename limits the stops that one command examines for their claims, which have a permission's name.
	maxStopsForRename = 200_000
	// maxRedirected limits the records that one command examines. With more, it assumes that they are mapped.
	maxRedirected = 20_000
	// maxGrantsForRename limits the grants that one command searches for those of renamed roles. With more, it assumes the same.
	maxGrantsForRename = 200_000
	// announcementMillis is how long a leader relied on an announcement, and recentRedirects bounds the search for one.
	announcementMillis = 30_000
	recentRedirects    = 2000
)

// makesRedirects reports whether a project's mappings are treated as at level 33.
func (b *batch) makesRedirects(p *project.Draft) bool {
	return p.HasMappings() && b.state.Level < base.LevelOfWriters
}

// requireNoRedirects keeps a command out of the log if it would leave any.
func (b *batch) requireNoRedirects(all redirection) *Error {
	if !b.isDryRun || len(all) == 0 {
		return nil
	}
	return b.requireLevel(base.LevelOfWriters)
}

// requireNoMappedHoldings keeps an offboarding out of the log if it would remove mapped records. The URI can be empty.
func (b *batch) requireNoMappedHoldings(o *project.OrganisationDraft, p *project.Draft, principal, uri string) *Error {
	if !b.makesRedirects(p) || !b.isDryRun {
		return nil
	}
	records := heldBy(p.View, p.Builder.View(), principal, uri)
	err := b.mayEditAll(o, p, records, removing)
	if err == nil {
		return nil
	}
	values := err.Metadata()
	return base.MappedOffboarding.With(values["mapping"], values["tables"], values["record"])
}

// surveyWork is what one command has spent on finding mapped records. The parts of a transaction share it.
type surveyWork struct {
	matching               mapped.Work
	records, grants, stops int
}

func (w *surveyWork) isExhausted() bool { return w.matching.IsExhausted() || w.records > maxRedirected }

// A redirection is the next version of some mappings.
type redirection []redirectedMapping

type redirectedMapping struct {
	project *project.Draft
	mapping *Mapping
}

func (all redirection) store() {
	for _, r := range all {
		r.project.SetMapping(r.mapping.Cursor, r.mapping)
	}
}

// everything stands for the records of a role or permission of the whole project, which are too many to examine.
var everything iter.Seq[mapped.Record]

// planRedirect returns the mappings that own one of the records at a redirect's source, with that redirect.
func (b *batch) planRedirect(o *project.OrganisationDraft, p *project.Draft, x mapped.Redirect, records iter.Seq[mapped.Record]) (redirection, *Error) {
	if !b.makesRedirects(p) {
		return nil, nil
	}
	var all redirection
	var growth Usage
	for m := range p.Mappings() {
		isMapped, leaves := b.surveyed.survey(p, m, x, records)
		if x.Kind == mapped.PrincipalRenamed && project.MayStop(m, x.From, &b.surveyed.matching) { // such a stop may be committed, but not yet delivered
			isMapped = true
			leaves = leaves || !project.MayStop(m, x.To, &b.surveyed.matching)
		}
		if !isMapped {
			continue
		}
		// A mapping would own all at the target that fits its rules at the source, and so delete what somebody has granted there by hand.
		if leaves && x.Kind == mapped.ResourceMoved {
			return nil, errMoveLeaves(m, x)
		}
		x.Extends = leaves || records == nil || b.surveyed.isExhausted()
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

func errMoveLeaves(m *Mapping, x mapped.Redirect) *Error {
	return base.MoveLeavesMapping.With(base.Excerpt(x.From), base.Excerpt(x.To), m.Title())
}

// survey reports whether a mapping may own some records, and whether it is known not to own one of those at the target.
func (w *surveyWork) survey(p *project.Draft, m *Mapping, x mapped.Redirect, records iter.Seq[mapped.Record]) (isMapped, leaves bool) {
	if records == nil {
		return true, false
	}
	for r := range records {
		w.records++
		isOwned := r.IsRestriction() && p.Claimant(r) == m || !r.IsRestriction() && m.Owns(r, &w.matching)
		stays := !isOwned || m.Owns(x.Apply(r), &w.matching)
		switch {
		case w.isExhausted():
			return true, false
		case !stays:
			return true, true
		}
		isMapped = isMapped || isOwned
	}
	return isMapped, false
}

func (b *batch) planRoleRedirect(o *project.OrganisationDraft, p *project.Draft, old *Role, name string) (redirection, *Error) {
	if name == old.Name || !b.makesRedirects(p) {
		return nil, nil
	}
	x := mapped.Redirect{Kind: mapped.RoleRenamed, From: old.Name, To: name, Source: old.ID, Target: old.ID}
	scope := p.ScopeOf(old.Name)
	if scope == "" {
		return b.planRedirect(o, p, x, everything)
	}
	records := []mapped.Record{{Kind: mapped.Role, Name: old.Name}}
	role := []number{project.NumberOf(old)}
	for g := range p.GrantsIn(scope) {
		b.surveyed.grants++
		if b.surveyed.grants > maxGrantsForRename {
			return b.planRedirect(o, p, x, everything)
		}
		if len(records) <= maxRedirected && slices.Contains(project.NumbersIn(g), role[0]) {
			records = append(records, recordsOfGrant(p.View, g.Principal, g.Pattern, role)...)
		}
	}
	return b.planRedirect(o, p, x, slices.Values(records))
}

// planPermissionRedirect is for a rename or a split.
func (b *batch) planPermissionRedirect(o *project.OrganisationDraft, p *project.Draft, old *Permission, x mapped.Redirect) (redirection, *Error) {
	if x.To == old.Name || !b.makesRedirects(p) {
		return nil, nil
	}
	if p.StopsNaming(old) > 0 {
		b.surveyed.stops += p.ResourceStopCount()
	}
	if b.surveyed.stops > maxStopsForRename {
		return nil, base.TooManyStopsToRedirect.With(old.Name, maxStopsForRename)
	}
	x.From = old.Name
	x.Source = old.ID
	return b.planRedirect(o, p, x, everything)
}

// renamePlacers gives the stops of a permission their placers under another name. A rename then drops those under the old one.
func (b *batch) renamePlacers(p *project.Draft, old *Permission, name string, isCopy bool) {
	hasPlacers := b.makesRedirects(p) || p.HasTenantPlacers()
	if name == old.Name || !hasPlacers || p.StopsNaming(old) == 0 {
		return
	}
	for r := range p.RestrictionsNaming(old) {
		renamed := r
		renamed.Name = name
		p.SetPlacers(renamed, p.PlacersOf(r).OfCopy(b.state.Level))
		if !isCopy {
			p.ReleaseClaim(r.Principal, r.Resource, r.Name)
		}
	}
}

// surveyable returns how many of a move's grants one command can match at both ends, and at least one. Beyond that, it would have to assume
// that they leave their mapping. Half of the work is left for restrictions and display names.
func (b *batch) surveyable(p *project.Draft, grants []project.Share, targetBytes int) int {
	if !b.makesRedirects(p) {
		return len(grants)
	}
	const otherBytes = 50 // of a line: about its kind and name
	expressionBytes := 0
	for m := range p.Mappings() {
		expressionBytes += len(m.Owned)
	}
	work := 0
	for i, g := range grants {
		lineBytes := otherBytes + len(g.Principal) + len(g.Pattern)
		work += expressionBytes * len(g.Numbers) * (2*lineBytes + targetBytes)
		if work > mapped.MaxWork/2 {
			return max(i, 1)
		}
	}
	return len(grants)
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
		return slices.Values(recordsOfGrant(p.View, principal, g.Pattern, project.NumbersIn(g)))
	})
	memberships := base.Mapped(p.GroupsOf(principal, ""), func(group string) mapped.Record {
		return mapped.Record{Kind: mapped.Membership, Principal: principal, Name: group}
	})
	return base.Chained(slices.Values(own), grants, memberships, resourceStopsOf(p, principal))
}

// requireClaimedStops fails a relay's transaction that a rename has overtaken. Its stop has the permission's ID, but its claim the old name,
// so the stop would count as an operator's.
func (b *batch) requireClaimedStops(c *Transaction) *Error {
	if b.mapping == "" || b.state.Level >= base.LevelOfWriters {
		return nil
	}
	for _, part := range c.Parts {
		stop, isStop := part.Body.(*StopOnResource)
		if !isStop || stop.Started {
			continue
		}
		_, p, err := b.project(stop.Scope)
		if err != nil {
			return err
		}
		for _, id := range stop.Permissions {
			permission, exists := p.Permission(id.String())
			if exists && p.Cursor(ClaimName(stop.Principal, stop.URI, permission.Name)) == "" {
				return base.ChangedMeanwhile.With()
			}
		}
	}
	return nil
}

// unheardAnnouncements returns some that have expired without a relay. Failed commands would otherwise use up the mapping's redirects.
func unheardAnnouncements(m *Mapping, now int64) (numbers []uint64) {
	unacknowledged, _ := base.Take(m.Redirects(m.AcknowledgedRedirect), recentRedirects)
	for _, x := range unacknowledged {
		if x.IsAnnouncement() && x.AnnouncedAt <= now-announcementMillis {
			numbers = append(numbers, x.Number)
		}
	}
	return numbers
}

// At level 33, a move or a removal can lift a mapping's restriction. Undoing that gives it back to the mapping, because an
// operator's would outlive its row. The history has the lost claim among the hashes of the entry's no-ops.

// claimRecord stands for a mapping's claim on a restriction. No change has its type.
func claimRecord(m *Mapping, restriction Record) Record {
	restriction.Type += RecordType(" of " + m.Cursor)
	return restriction
}

// noteLostClaims precedes the lifting of restrictions regardless of their placers.
func (b *batch) noteLostClaims(p *project.Draft, restrictions ...mapped.Record) {
	for _, r := range restrictions {
		if b.makesRedirects(p) && p.IsOnlyMapped(r) {
			b.noOp(p.ID, claimRecord(p.Claimant(r), historyRecordOf(p, r)))
		}
	}
}

// restoredClaim returns the cursor of the mapping to which the current command gives a restriction back, or nothing.
func (b *batch) restoredClaim(p *project.Draft, r mapped.Record) string {
	if b.undone == nil || !b.makesRedirects(p) {
		return ""
	}
	if b.undone.claims == nil {
		b.undone.read(&b.state, p)
	}
	return b.undone.claims[historyRecordOf(p, r)]
}

// undoneClaims are those that restrictions had before the entries of an undo. They are read when it places the first one.
type undoneClaims struct {
	revisions []uint64
	claims    map[Record]string
}

// read gives up after lateSteps. The restrictions then become an operator's, which errs towards less access.
func (u *undoneClaims) read(s *State, p *project.Draft) {
	u.claims = map[Record]string{}
	steps := 0
	for _, revision := range u.revisions {
		entries, isComplete := s.HistoryAfter(s.Epoch, revision-1)
		if !isComplete || steps > lateSteps {
			clear(u.claims)
			return
		}
		first, _ := base.Take(entries, 1)
		for _, stored := range first {
			steps += entrySteps + stored.Bytes()/entryStepBytes
			u.add(stored.Read(), p)
		}
	}
}

func (u *undoneClaims) add(e *Entry, p *project.Draft) {
	isNoted := map[uint64]bool{}
	for hash := range e.NoOps() {
		isNoted[hash] = true
	}
	for i := range e.Changes {
		c := &e.Changes[i]
		if c.Type != TypeResource && c.Type != TypeResourceStop {
			continue
		}
		isPlacement := c.Action == Stopped || c.Action == Closed
		for record := range c.Records() {
			cursor := lostClaim(p, record, isNoted)
			earlier, hasEarlierChange := u.claims[record]
			switch {
			case !hasEarlierChange:
				u.claims[record] = cursor
			case !isPlacement && cursor != earlier: // the undo can restore either version
				u.claims[record] = ""
			}
		}
	}
}

func lostClaim(p *project.Draft, restriction Record, isNoted map[uint64]bool) (cursor string) {
	for m := range p.Mappings() {
		if isNoted[claimRecord(m, restriction).Hash(p.ID)] {
			return m.Cursor
		}
	}
	return ""
}
