package project

import (
	"iter"
	"maps"
	"math"
	"slices"
	"sync"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/fsm/internal/membership"
)

// MaxSubjectGroups limits the groups that a request can name in addition to a principal.
const MaxSubjectGroups = 1000

// A Subject is who a request is about.
type Subject struct {
	Principal string
	// Groups are groups of the principal in addition to the stored ones, such as those of a directory. All have GroupPrefix. Otherwise
	// whoever creates a directory group named alice would get alice's access.
	Groups []string
	// WithoutGroups counts only the principal's own grants, and ignores its groups.
	WithoutGroups bool
	// Actor acts on behalf of the principal, such as an agent. Both must then be allowed. Groups does not apply to the actor.
	Actor string
	// Values are the attributes of the request, for roles with conditions.
	Values map[string]string
	// OnConditions treats all conditions as met.
	OnConditions bool
	// WithoutEveryone ignores the grants to everyone, so that a list of holders shows those once, and not for each principal.
	WithoutEveryone bool
	// Parents are links that the request adds to the stored ones.
	Parents *RequestLinks

	actsFor    string // the user, if Principal is an actor
	inEveryone bool   // a group has the grants to everyone, as its members do
}

// user returns what conditions call the principal. It is empty for an anonymous request.
func (s *Subject) user() string {
	user := s.actsFor
	if user == "" {
		user = s.Principal
	}
	if user == base.Everyone {
		return ""
	}
	return user
}

// Apart returns the principal and its actor as separate subjects.
func (s *Subject) Apart() (principal, actor Subject) {
	principal = *s
	principal.Actor = ""
	return principal, s.acting()
}

// Required returns the subject as which requirements are evaluated. All its groups count, and so do grants to everyone, even for a group.
func (s *Subject) Required() Subject {
	required := *s
	required.WithoutGroups, required.WithoutEveryone, required.inEveryone = false, false, IsGroup(s.Principal) && s.Principal != base.Everyone
	return required
}

// hasEveryone reports whether the grants to everyone apply to one of the subject's holders directly. Groups are not members of everyone,
// since their members are.
func (s *Subject) hasEveryone(member string) bool {
	return !s.WithoutEveryone && (!IsGroup(member) || s.inEveryone && member == s.Principal)
}

// acting returns the subject's actor as a subject.
func (s *Subject) acting() Subject {
	return Subject{
		Principal: s.Actor, actsFor: s.Principal, Values: s.Values, OnConditions: s.OnConditions, WithoutEveryone: s.WithoutEveryone, Parents: s.Parents,
	}
}

// equal ignores Parents, on which the cache of a Checker does not depend.
func (s *Subject) equal(other *Subject) bool {
	return s.Principal == other.Principal && s.Actor == other.Actor && s.actsFor == other.actsFor && s.OnConditions == other.OnConditions &&
		s.WithoutGroups == other.WithoutGroups && s.WithoutEveryone == other.WithoutEveryone && s.inEveryone == other.inEveryone &&
		slices.Equal(s.Groups, other.Groups) && maps.Equal(s.Values, other.Values)
}

// Validate fails if the subject's principal, actor, values or groups are invalid.
func (s *Subject) Validate() error { return base.OrNil(s.validate()) }

func (s *Subject) validate() *Error {
	if s.Principal != base.Everyone { // which stands for an anonymous user
		if err := base.ValidatePrincipal(s.Principal, base.MaxLevel); err != nil {
			return err
		}
	}
	if s.Actor != "" {
		if err := base.ValidatePrincipal(s.Actor, base.MaxLevel); err != nil {
			return err
		}
		if IsGroup(s.Actor) {
			return base.GroupNotActing.With(s.Actor)
		}
	}
	if err := validateValues(s.Values); err != nil {
		return err
	}
	if len(s.Groups) > MaxSubjectGroups {
		return base.TooManyAsserted.With(len(s.Groups), MaxSubjectGroups)
	}
	for _, group := range s.Groups {
		if err := ValidateGroup(group, base.MaxLevel); err != nil {
			return err
		}
	}
	return nil
}

// A holder is the principal of a subject, or a group that it is in.
type holder struct {
	name string
	// member is the position of the holder that is a member of this group. It is -1 for the principal, and for groups that the caller
	// named.
	member int
}

// holders lists the principals whose grants apply to a subject: first its own, then its groups, the nearest first. It finds groups lazily.
type holders struct {
	project  *Project
	who      Subject
	all      []holder
	expanded int            // how many of all have their own groups in the list
	places   map[string]int // positions by name, built when the list is long
	space    [8]holder      // for all, without another allocation

	// If isPartial, the list can omit the groups whose scope is outside of the area. partial has the holders of which it does.
	isPartial    bool
	area         membership.Area
	partial      []partialHolder
	partialSpace [2]partialHolder
}

type partialHolder struct {
	place  int
	groups *membership.Groups
}

// maxScanned is the length up to which scanning the list is faster than a map.
const maxScanned = 32

func (p *Project) holders(who Subject) *holders { return p.initHolders(new(holders), who) }

// spareHolders pools the holders of single checks, so that one through a group or everyone does not allocate.
var spareHolders = sync.Pool{New: func() any { return new(holders) }}

// initHolders sets up empty holders.
func (p *Project) initHolders(h *holders, who Subject) *holders {
	h.project, h.who = p, who
	h.all = append(h.space[:0], holder{who.Principal, -1})
	if p.isStopped(&who) {
		h.all = nil
		return h
	}
	if who.WithoutGroups {
		h.expanded = 1
		return h
	}
	for _, group := range who.Groups {
		h.add(group, -1)
	}
	return h
}

// Holders yields the principals whose grants apply to a subject: its own, and then its groups, the nearest first.
func (p *Project) Holders(who Subject) iter.Seq[string] {
	return func(yield func(string) bool) { p.holders(who).names(yield) }
}

// HoldersNear is Holders for the grants that apply, by their path, to some canonical URIs or to something below them. It can omit the
// groups whose scope is elsewhere.
func (p *Project) HoldersNear(who Subject, uris ...string) iter.Seq[string] {
	return func(yield func(string) bool) { p.holdersNear(who, uris...).names(yield) }
}

// holdersIn is holdersNear for the grants that are inherited through links, too.
func (p *Project) holdersIn(who Subject, uris ...string) *holders {
	h := p.holdersNear(who, uris...)
	if !h.isPartial {
		return h
	}
	outside, ok := p.ancestorsOutside(uris, who.Parents, h.omitted())
	if !ok {
		return p.holders(who)
	}
	for _, uri := range outside {
		h.cover(uri)
	}
	return h
}

// omitted returns about how many memberships the list omits.
func (h *holders) omitted() (count int) {
	h.at(nowhere)
	for _, member := range h.partial {
		count += member.groups.Len()
	}
	return count
}

// holdersOn returns at least the holders whose grants can apply to the resources of an ancestry.
func (p *Project) holdersOn(who Subject, ancestry eval.Ancestry) *holders {
	h := p.holders(who)
	h.coverAll(ancestry)
	return h
}

// holdersNear returns at least the holders whose grants can apply, by their path, to canonical URIs or to something below them.
func (p *Project) holdersNear(who Subject, uris ...string) *holders {
	h := p.holders(who)
	if h.isPartial = p.hasGroupsByScope() && !slices.Contains(uris, "/"); h.isPartial {
		for _, uri := range uris {
			h.area.AddSubtree(&p.groups.memberships, uri)
		}
	}
	return h
}

// cover makes sure that the list has the groups whose grants can apply to a URI by its path. Called before the list is read, it lets the list
// omit others. Later calls only append, so positions stay valid, and so does what is known about the patterns that cover earlier URIs.
func (h *holders) cover(uri string) {
	if h.project.hasGroupsByScope() {
		h.coverScopes(uri)
	}
}

// coverAll is cover for each resource of an ancestry.
func (h *holders) coverAll(ancestry eval.Ancestry) {
	for i := 0; i < len(ancestry) && h.project.hasGroupsByScope(); i++ {
		h.coverScopes(ancestry[i].URI)
	}
}

func (h *holders) coverScopes(uri string) {
	p := h.project
	h.isPartial = true
	added := h.area.AddPath(&p.groups.memberships, uri)
	if len(added) == 0 {
		return
	}
	h.partial = slices.DeleteFunc(h.partial, func(member partialHolder) (isComplete bool) {
		if h.area.Exceeds(member.groups) {
			h.complete(member)
			return true
		}
		for _, scope := range added {
			if p.budget.Spend(MembershipSteps) {
				h.addGroups(member.groups.In(scope), member.place)
			}
		}
		return false
	})
}

// complete adds all groups of a holder.
func (h *holders) complete(member partialHolder) {
	h.addGroups(slices.Collect(h.project.ownGroupsOf(h.all[member.place].name, "")), member.place)
}

func (h *holders) addGroups(groups []string, member int) {
	for _, group := range groups {
		if h.project.budget.Spend(1) && !h.project.ignoresGroup(group) {
			h.add(group, member)
		}
	}
}

func (h *holders) names(yield func(name string) bool) {
	h.each(func(_ int, name string) bool { return yield(name) })
}

// each yields the holders with their positions. It looks up groups only as far as it is read.
func (h *holders) each(yield func(place int, name string) bool) {
	for i := 0; ; i++ {
		if name, ok := h.at(i); !ok || !yield(i, name) {
			return
		}
	}
}

// isInGroups reports whether the subject is in any group, so that holders has more than the principal.
func (p *Project) isInGroups(who *Subject) bool {
	if provisioned := p.directoryOf(who.Principal); provisioned != nil && provisioned.Has(who.Principal) {
		return true
	}
	return len(who.Groups) > 0 || p.toEveryone || p.groups != nil && p.groups.memberships.Has(who.Principal)
}

// at returns the holder at a position, if there is one.
func (h *holders) at(i int) (name string, ok bool) {
	for i >= len(h.all) {
		if h.expanded >= len(h.all) || !h.expand(math.MaxInt) {
			return "", false
		}
	}
	return h.all[i].name, true
}

// expand adds the groups of the next holder. It returns false if that exceeds the budget, or most holders.
func (h *holders) expand(most int) (ok bool) {
	if !h.project.budget.Spend(MembershipSteps) {
		return false
	}
	p, member := h.project, h.all[h.expanded].name
	switch byScope := p.groupsByScope(member); {
	case byScope == nil:
	case h.isPartial:
		return h.expandInArea(byScope, most)
	case byScope.Len() > most: // even if most of them are hidden, which takes as long to find out
		return false
	}
	if p.members != nil || p.directoryOf(member) != nil {
		return h.expandBy(p.aboveIn(&h.who, nil)(member), most)
	}
	// This is the same for stored groups alone. It is inlined, whereas each call of an iterator would allocate several times.
	for group := range p.ownGroupsOf(member, "") {
		if !h.addNext(group, most) {
			return false
		}
	}
	if p.toEveryone && h.who.hasEveryone(member) && !h.addNext(base.Everyone, most) {
		return false
	}
	h.expanded++
	return true
}

func (h *holders) expandInArea(byScope *membership.Groups, most int) (ok bool) {
	p, member := h.project, h.all[h.expanded].name
	var space [16]string
	groups, isAll := p.appendGroups(space[:0], member, byScope, &h.area)
	if p.toEveryone && h.who.hasEveryone(member) {
		groups = append(groups, base.Everyone)
	}
	for _, group := range groups {
		if !h.addNext(group, most) {
			return false
		}
	}
	if !isAll {
		if h.partial == nil {
			h.partial = h.partialSpace[:0]
		}
		h.partial = append(h.partial, partialHolder{h.expanded, byScope})
	}
	h.expanded++
	return true
}

func (h *holders) expandBy(groups iter.Seq[string], most int) (ok bool) {
	for group := range groups {
		if !h.addNext(group, most) {
			return false
		}
	}
	h.expanded++
	return true
}

// addNext adds a group of the holder that is being expanded.
func (h *holders) addNext(group string, most int) (ok bool) {
	if ok = len(h.all) <= most && h.project.budget.Spend(1); ok {
		h.add(group, h.expanded)
	}
	return ok
}

func (h *holders) add(group string, member int) {
	if len(h.all) < maxScanned {
		if slices.ContainsFunc(h.all, func(other holder) bool { return other.name == group }) {
			return
		}
	} else {
		h.placeAll()
		if _, listed := h.places[group]; listed {
			return
		}
		h.places[group] = len(h.all)
	}
	h.all = append(h.all, holder{group, member})
}

// placeAll builds the map of positions.
func (h *holders) placeAll() {
	if h.places == nil {
		h.places = make(map[string]int, 2*len(h.all))
		for i, other := range h.all {
			h.places[other.name] = i
		}
	}
}

// path returns the chain of groups from the subject to the holder at a position.
func (h *holders) path(i int) (groups []string) {
	for ; i > 0; i = h.all[i].member {
		groups = append(groups, h.all[i].name)
	}
	slices.Reverse(groups)
	return groups
}

// aboveIn returns a function that yields the groups whose grants apply directly to a member: its own and then, unless the request excludes
// it, everyone. It can omit the groups outside of an area, unless that is nil.
func (p *Project) aboveIn(who *Subject, area *membership.Area) func(member string) iter.Seq[string] {
	if !p.toEveryone || who.WithoutEveryone {
		return func(member string) iter.Seq[string] { return p.groupsNear(member, area) }
	}
	return func(member string) iter.Seq[string] {
		return func(yield func(string) bool) {
			for group := range p.groupsNear(member, area) {
				if !yield(group) {
					return
				}
			}
			if who.hasEveryone(member) {
				yield(base.Everyone)
			}
		}
	}
}
