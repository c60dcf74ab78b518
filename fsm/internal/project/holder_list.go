package project

import (
	"iter"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/index"
)

// A HolderList lists who has a permission that is subject to requirements, stops, limited links or an actor. Then a grantee need not have
// it, and a member can have it although none of its groups does. So the list goes through candidates by name, with an Intersection for each.
//
// A principal is listed where its own grants take effect, or with Expand those of its groups too. It is also listed wherever else it has
// the permission, unless an entry for one of its groups or for everyone says so.
//
// All calls must get the same version of one project. The members of groups that it hides are not listed.
type HolderList struct {
	// Subject has the actor, the values, the parents and OnConditions.
	Subject Subject
	URI     string      // canonical
	Wanted  *Permission // nil stands for any
	Below   bool
	Expand  bool // replaces the groups that have members with those
	// OmitsStopsBelow limits the exceptions to the URI itself. It must not be set with Below.
	OmitsStopsBelow bool
	found           *candidates
}

// A HolderStep is a place at which a page can end, with what was found there.
type HolderStep struct {
	Place   string
	Holding *Holding // may be nil
	// Exceptions limit the holding, unless there are more than maxExceptions, or the project redacts their stops.
	Exceptions     []Exception
	MoreExceptions bool
	// Partial is a group whose members are unknown, and that has only some of what the permission takes.
	Partial string
}

// An Exception is a pattern on and below which a holding does not apply to one principal. An empty one stands for the holder as a whole.
type Exception struct{ Principal, URI string }

const maxExceptions = 1000

// NeedsHolderList reports whether Holdings could give a wrong or incomplete list of holders.
func (p *Project) NeedsHolderList(l *HolderList) bool {
	if p.resourceStops == nil || p.WithoutResourceStops().IsRestricted(l.Wanted) {
		return p.IsRestricted(l.Wanted)
	}
	return l.Below && p.followsLinks(l.Subject.Parents) || hasAny(p.stopsNear(l.URI, l.Subject.Parents))
}

// The parts of one principal's entries, in order.
const (
	ownPart   = "1" // through the grants that the list is about
	otherPart = "2" // through any grants
	lastPart  = "3"
)

// After yields the steps after a place, which is empty at the beginning.
func (l *HolderList) After(p *Project, place string) iter.Seq[HolderStep] {
	return func(yield func(HolderStep) bool) {
		page := &holderPage{
			HolderList: l, project: p, terms: p.Terms(l.Wanted), clauses: p.Clauses(l.Wanted), users: p.NamedUsers(l.Subject.Values),
			covers: map[[2]string]*Holding{},
		}
		last, rest, _ := strings.Cut(place, "\n")
		if part, within, _ := strings.Cut(rest, "\n"); last != "" && part != lastPart && !page.stepsOf(last, part, within, yield) {
			return
		}
		for principal := range page.candidatesAfter(last) {
			if !page.stepsOf(principal, ownPart, "", yield) {
				return
			}
		}
	}
}

// A holderPage has what one page of a HolderList caches.
type holderPage struct {
	*HolderList
	project  *Project
	terms    []Term
	clauses  []Clause
	users    NamedUsers
	covers   map[[2]string]*Holding // by group and place, up to maxKept; nil if the group lacks the permission
	withPass []Link                 // the result of passLinks
	limited  []Link                 // that of limitedLinks
}

// subject returns a principal with all its groups, or for ownPart as the list sees it.
func (l *holderPage) subject(principal, part string) Subject {
	who := l.Subject
	who.Principal, who.WithoutGroups, who.WithoutEveryone = principal, part == ownPart && !l.Expand, part == ownPart
	return who
}

func (l *holderPage) accessOf(who Subject) *Intersection {
	return l.project.Intersection(who, l.URI, l.Wanted)
}

func (l *holderPage) hasRequirements() bool {
	return len(l.terms) > 0 || l.Wanted == nil && l.project.requirements != nil
}

func (l *holderPage) hasMembers(group string) bool { return hasAny(l.project.Members(group, "")) }

// KnowsMembers reports whether the members of a group can be listed, even if it has none. Those of other groups are sent with checks.
func (p *Project) KnowsMembers(group string) bool {
	_, exists := p.Group(group)
	return !p.HidesMembers(group) && (exists || hasAny(p.Members(group, "")))
}

// stepsOf yields the steps of one principal from a part on, starting after a place in that, and reports whether to continue.
func (l *holderPage) stepsOf(principal, from, after string, yield func(HolderStep) bool) bool {
	isKnownGroup := IsGroup(principal) && l.hasMembers(principal)
	for _, part := range [...]string{ownPart, otherPart} {
		if part < from || l.Expand && isKnownGroup || part == otherPart && !l.mayHaveMore(principal) {
			continue
		}
		access := l.accessOf(l.subject(principal, part))
		if part == otherPart && !l.narrowToGaps(access, principal) {
			continue
		}
		for place, h := range l.entries(access, after) {
			step := HolderStep{Place: principal + "\n" + part + "\n" + place}
			if h != nil && (part == ownPart || !l.isCovered(access, h)) {
				step.Holding = h
				step.Exceptions, step.MoreExceptions = l.exceptions(access, h)
			}
			if !yield(step) {
				return false
			}
		}
		after = ""
	}
	step := HolderStep{Place: principal + "\n" + lastPart}
	if IsGroup(principal) && principal != base.Everyone && !l.project.KnowsMembers(principal) && l.isPartial(principal) {
		step.Partial = principal
	}
	return yield(step)
}

// entries is Intersection.After for the list's resource alone, unless it includes those below.
func (l *holderPage) entries(access *Intersection, after string) iter.Seq2[string, *Holding] {
	if l.Below {
		return access.After(after)
	}
	return func(yield func(string, *Holding) bool) {
		if after != "" {
			return
		}
		if h, ok := access.At(l.URI); ok {
			yield(l.URI, &h)
		}
	}
}

// mayHaveMore reports whether a principal can have access that neither its own entries show, nor those of its groups.
func (l *holderPage) mayHaveMore(principal string) bool {
	return principal != base.Everyone &&
		(l.hasRequirements() || len(l.passLinks()) > 0 || slices.Contains(l.users, principal) ||
			l.project.resourceStops.orEmpty().index.Has(principal))
}

// isCovered reports whether other entries of the list already say that a principal has a holding.
func (l *holderPage) isCovered(access *Intersection, h *Holding) bool {
	left := slices.Clone(h.By)
	isCoveredBy := func(who Subject, cover *Holding) bool {
		if cover == nil || !l.OmitsStopsBelow && (l.Wanted == nil || access.hasChoices()) && keepsMore(access, l.accessOf(who), h.URI) {
			return false
		}
		if len(cover.RequiredBy) == len(h.RequiredBy) { // so it needs no more conditions than the holding does
			left = slices.DeleteFunc(left, func(by Source) bool {
				return slices.ContainsFunc(cover.By, func(other Source) bool { return other.Principal == by.Principal && other.URI == by.URI })
			})
		}
		return l.isComplete(cover) || len(left) == 0
	}
	alone := l.subject(h.Principal, ownPart)
	if own, ok := l.accessOf(alone).At(h.URI); ok && isCoveredBy(alone, &own) {
		return true
	}
	if l.hasStopAbove(h.Principal, l.readablePlaces(h.URI)) { // a group's entry further up may have an exception for it
		return false
	}
	groups := l.project.holders(Subject{Principal: h.Principal})
	if l.project.hasGroupsByScope() {
		for _, place := range l.checkedPlaces(h.URI) {
			groups.cover(place)
		}
	}
	for group := range groups.names {
		if group != h.Principal && (!l.Expand || group == base.Everyone) && isCoveredBy(l.subject(group, otherPart), l.coverOf(group, h.URI)) {
			return true
		}
	}
	return false
}

// keepsMore reports whether a principal keeps some permission or alternative under a stop that takes all of those of another entry.
func keepsMore(access, other *Intersection, place string) bool {
	return slices.ContainsFunc(other.StoppedIn(place), func(uri string) bool { return hasAnyAt(access, place, uri) })
}

// isComplete reports whether a holding, which may be nil, leaves nothing for others to add.
func (l *holderPage) isComplete(h *Holding) bool {
	return h != nil && (!l.Subject.OnConditions || h.Conditions == nil && alternatives(h.By) == nil)
}

// coverOf returns the holding of a group or everyone on a place, or nil.
func (l *holderPage) coverOf(group, place string) *Holding {
	cover, isKnown := l.covers[[2]string{group, place}]
	if !isKnown && l.project.budget.Spend(1) {
		if h, ok := l.accessOf(l.subject(group, otherPart)).At(place); ok {
			cover = &h
		}
		if len(l.covers) == maxKept {
			clear(l.covers)
		}
		l.covers[[2]string{group, place}] = cover
	}
	return cover
}

// checkedPlaces returns a place, where its terms are checked, and the ancestors of all these whatever is stopped.
func (l *holderPage) checkedPlaces(place string) (all []string) {
	places := []string{place}
	for _, t := range l.terms {
		if at, ok := t.At(place); ok && !slices.Contains(places, at) {
			places = append(places, at)
		}
	}
	for _, at := range places {
		for _, a := range l.project.ancestry(nil, at, l.Subject.Parents) {
			all = append(all, a.URI)
		}
	}
	return all
}

// readablePlaces is checkedPlaces without the linked ones that are redacted. It is empty if the project has no stops.
func (l *holderPage) readablePlaces(place string) []string {
	if l.project.resourceStops == nil {
		return nil
	}
	return slices.DeleteFunc(l.checkedPlaces(place), func(uri string) bool { return !index.Covers(uri, place) && l.project.redaction.hides(uri) })
}

func (l *holderPage) hasStopAbove(principal string, places []string) bool {
	stops := &l.project.resourceStops.orEmpty().index
	return stops.Has(principal) && slices.ContainsFunc(places, func(uri string) bool {
		return hasAny(base.KeysOf(stops.Walk(principal, uri, l.project.budget.Spend)))
	})
}

// exceptions returns where a holding does not apply: to its principal, and to single members if that is a group or everyone.
func (l *holderPage) exceptions(access *Intersection, h *Holding) (all []Exception, more bool) {
	add := func(principal, uri string) {
		place, _ := index.Meet(h.URI, uri)
		all = append(all, Exception{principal, place})
	}
	stoppedIn := func(access *Intersection) []string {
		if l.OmitsStopsBelow {
			return nil
		}
		return access.StoppedIn(h.URI)
	}
	shared := stoppedIn(access)
	for _, uri := range shared {
		add("", uri)
	}
	for _, member := range l.mayBeExcepted(h) {
		if len(all) > maxExceptions {
			break
		}
		who := l.subject(member, otherPart)
		if h.Principal != base.Everyone {
			who.Groups = []string{h.Principal}
		}
		own := l.project.whole().Intersection(who, l.URI, l.Wanted)
		// Conditions that the group does not need may be all that a stop leaves to a member. Its own entries then have them.
		if held, ok := own.At(h.URI); !ok || !l.isComplete(&held) && l.hasStopAbove(member, l.checkedPlaces(h.URI)) {
			if slices.Contains(l.users, member) || l.hasStopAbove(member, l.readablePlaces(h.URI)) {
				add(member, h.URI)
			} else {
				more = true // naming it would reveal who is stopped in another tenant
			}
			continue
		}
		for _, uri := range stoppedIn(own) {
			if _, isShared := slices.BinarySearch(shared, uri); !isShared && (l.Wanted != nil || !hasAnyAt(own, h.URI, uri)) {
				add(member, uri)
			}
		}
	}
	return all[:min(len(all), maxExceptions)], more || len(all) > maxExceptions
}

// hasAnyAt reports whether some permission remains in the part of a pattern that is below a stop of only others.
func hasAnyAt(access *Intersection, pattern, stopped string) bool {
	place, _ := index.Meet(pattern, stopped)
	_, ok := access.At(place)
	return ok
}

// mayBeExcepted returns the members of a holding's group that have a stop near it, or that meet other conditions, in order.
func (l *holderPage) mayBeExcepted(h *Holding) []string {
	p := l.project
	if !IsGroup(h.Principal) || !p.IsRestricted(l.Wanted) {
		return nil
	}
	all := slices.Clone(l.users)
	if p.resourceStops != nil && l.OmitsStopsBelow {
		for _, place := range l.checkedPlaces(h.URI) {
			for stop := range p.ResourceStopsAbove(strings.TrimSuffix(place, "/") + "/-") { // any child, so that the place counts too
				all = append(all, stop.Principal)
			}
		}
	} else if p.resourceStops != nil {
		for stop := range p.stopsAround(h.URI, l.checkedPlaces(h.URI)) {
			all = append(all, stop.Principal)
		}
	}
	p.budget.Spend(SortSteps * len(all))
	slices.Sort(all)
	isKnown := p.KnowsMembers(h.Principal)
	return slices.DeleteFunc(slices.Compact(all), func(member string) bool {
		who := Subject{Principal: member}
		return IsGroup(member) || who.validate() != nil || p.IsStopped(member) || isKnown && !p.whole().isHolder(who, h.Principal)
	})
}

// isHolder reports whether the grants of a group apply to a subject.
func (p *Project) isHolder(who Subject, group string) bool {
	h := p.holders(who)
	h.cover(p.ScopeOf(group))
	return base.Any(h.names, func(name string) bool { return name == group })
}

// isPartial reports whether a group meets one of the terms, or was granted the permission, somewhere where other grants can add to that.
func (l *holderPage) isPartial(group string) bool {
	requiresMore := l.hasRequirements() && (l.Wanted == nil || slices.ContainsFunc(l.terms, l.dependsOnMember))
	if !requiresMore && len(l.passLinks()) == 0 {
		return false
	}
	if l.opensLink(group) {
		return true
	}
	p, who := l.project.WithoutRequirements().WithoutPasses(), l.subject(group, otherPart)
	who.Actor, who.WithoutEveryone = "", true
	for _, t := range slices.Concat(l.placedClauses()...) {
		if t.hasConditions() {
			continue
		}
		if !l.Below {
			if p.Allows(who, t.at, t.Permission) && !l.isComplete(l.coverOf(group, l.URI)) {
				return true
			}
			continue
		}
		for _, h := range p.Intersection(who, eval.Plain(t.at), t.Permission).After("") {
			if h == nil || t.On != "" && depthOf(h.URI) > depthOf(t.On) {
				continue
			}
			place, ok := index.Meet(h.URI, l.URI)
			lacks := func(within string) bool {
				within, _ = index.Meet(place, within)
				return !l.isComplete(l.coverOf(group, within))
			}
			if ok && (lacks(place) || t.On != "" && base.Any(p.LeftOut(place), lacks)) { // such a term is met in closed resources too
				return true
			}
		}
	}
	return false
}

// dependsOnMember reports whether a member of a group can meet a term in a way that the group's entry does not show.
func (l *holderPage) dependsOnMember(t Term) bool {
	return !t.hasConditions() || len(l.users) > 0 && !l.Subject.OnConditions &&
		slices.ContainsFunc(t.conditions.all, func(c eval.Condition) bool { return c.IsPrincipal })
}

// A placedTerm has the resource or pattern on which a term is checked for a list, unless it has conditions.
type placedTerm struct {
	Term
	at string
}

// placedClauses returns the permission itself and then its clauses. It ends at one that nothing in the list can meet.
func (l *holderPage) placedClauses() (all [][]placedTerm) {
	for _, c := range slices.Concat([]Clause{{{Permission: l.Wanted}}}, l.clauses) {
		var placed []placedTerm
		for _, t := range c {
			place, ok := l.URI, true
			if l.Below {
				place, ok = t.narrow(place)
			}
			if ok {
				place, ok = t.At(place)
			}
			if ok || t.hasConditions() {
				placed = append(placed, placedTerm{t, place})
			}
		}
		if placed == nil {
			break
		}
		all = append(all, placed)
	}
	return all
}
