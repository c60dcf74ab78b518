package project

import (
	"cmp"
	"iter"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/index"
)

// A Holding is a resource on and below which a principal holds a permission.
type Holding struct {
	Principal string
	URI       string   // canonical, maybe with wildcards
	By        []Source // the grants that give it there
	More      bool     // whether By is incomplete
	ActorBy   []Source // the grants that give it to the actor, if there is one
	// An Intersection sets the rest. GrantedOn is where the holding would begin without requirements.
	GrantedOn  string
	RequiredBy []Source // the grants that meet the principal's requirements
	// Conditions are the alternatives on which those do, in a list that includes conditional access. nil needs none.
	Conditions [][]Condition
}

// Holdings runs a series of queries about who holds a permission on a resource and below it, for one page of a list. It caches which groups
// lead to a grant, and examines only those. Two simpler designs cost too much:
//   - Calling Project.Giving for each query examines all of a principal's groups each time, and there can be a thousand.
//   - Finding each principal's groups once per page is slow if many are in a thousand groups that give the same access: most pages
//     only skip what other pages have listed, and would spend all their time on that.
//
// A holding is on a place where the permission takes effect, but says nothing of the stops below it, or of requirements that are met only
// further down. If the permission is restricted, an Intersection or a HolderList has those.
type Holdings struct {
	project *Project
	subject Subject // whose principal is that of the last query
	parent  string
	wanted  *Permission
	few     int // fewHolders, but for tests
	// isShortest is whether a grant hides those below it.
	isShortest bool
	// isMixed says that some grants are conditional. These hide no others, so each grant has to be examined.
	isMixed  bool
	asserted map[string]int // the positions of the groups that the caller named
	users    NamedUsers     // what a grant gives depends on the class of the principal

	last      index.Grant   // the grant of the last query
	lastClass string        // of that query's principal
	lastGives bool          // whether it gives the permission
	holders   *holders      // of the last principal, if they are so few that examining each is fastest
	ancestry  eval.Ancestry // of the last holding
	stopped   *Project      // with the restrictions of the last principal

	// These caches have at most maxKept entries.
	givers map[[2]string]givers   // by pattern and class
	first  map[index.Grant]string // what firstOn found for a principal and a pattern
	// inherits has, for a principal and a linked resource, a grant that it inherits there. That hides all grants after it, of which a
	// member of many teams has one for each parent.
	inherits map[[2]string]index.Grant
	kept     int

	patternsOf string   // the last URI of holdersOn
	patterns   []string // that it inherits through links
}

// givers are the groups whose members have the permission through a grant on one pattern. Each maps to the first group that was granted it:
// itself, or one that contains it.
type givers map[string]string

const (
	// maxKept limits the memory of Holdings to a few megabytes.
	maxKept = 50_000
	// fewHolders is the largest number of a principal's groups that are examined one by one.
	fewHolders = 32
	// nowhere is greater than any position.
	nowhere = 1 << 30
	// behindGroups sorts after the names of all groups.
	behindGroups = "h"
)

// Holdings returns a Holdings for queries about the parent and everything below it. Their subjects differ only in their principals. A nil
// permission matches any.
func (p *Project) Holdings(of Subject, parent string, wanted *Permission) *Holdings {
	l := &Holdings{project: p, subject: of, parent: parent, wanted: wanted, few: fewHolders, asserted: map[string]int{}}
	l.isShortest = wanted != nil && !wanted.number.IsRole()
	for i, group := range slices.Backward(of.Groups) {
		l.asserted[group] = i
	}
	l.subject.Principal, l.stopped = "", p
	l.isMixed = of.OnConditions && p.conditional.Len() > 0
	l.users = p.NamedUsers(of.Values)
	l.keep(0)
	return l
}

// keep makes room for more entries.
func (l *Holdings) keep(entries int) {
	if l.kept += entries; l.kept > maxKept || l.givers == nil {
		l.givers, l.first, l.inherits, l.kept = map[[2]string]givers{}, map[index.Grant]string{}, map[[2]string]index.Grant{}, entries
	}
}

// Of returns where, on the parent or below it, the principal holds the permission through a grant, its own or that of one of its groups. ok
// is false if that is nowhere, or if other grants make this one redundant. So the holdings of all grants form a minimal, complete list. For
// a nil permission, or for a role, a grant does not hide those below it.
func (l *Holdings) Of(principal string, by index.Grant) (h Holding, ok bool) {
	if class := l.users.Class(principal); by != l.last || class != l.lastClass {
		l.last, l.lastClass, l.lastGives = by, class, l.project.gives(l.subjectFor(principal), by, l.parent, true, l.wanted)
	}
	first := l.first[index.Grant{Principal: principal, Pattern: by.Pattern}]
	if !l.lastGives || first != "" && first < by.Principal || l.project.IsStopped(principal) {
		return h, false
	}
	h.Principal = principal
	if h.URI, ok = l.project.Narrow(by.Pattern, l.parent); !ok {
		return Holding{}, false
	}
	holders, ok := l.holdersOf(principal, h.URI, by)
	if !ok {
		return Holding{}, false
	}
	for source, err := range holders.giving(l.ancestry, l.wanted) {
		if h.More = err != nil; h.More {
			break
		}
		if l.isAbove(source, h.URI) {
			if l.hidesBelow(source) {
				return Holding{}, false
			}
		} else if source.entry == "" && isBefore(source.URI, source.Principal, by) {
			return Holding{}, false
		}
		if !source.isRepeated {
			h.By = append(h.By, source.Source)
		}
	}
	return l.effective(h)
}

// effective drops the sources of a holding that take no effect. ok is false if none does.
func (l *Holdings) effective(h Holding) (_ Holding, ok bool) {
	if !l.project.IsRestricted(l.wanted) {
		return h, true
	}
	isEffective, all := l.project.effectiveOn(l.subject, h.URI, l.wanted), h.By
	h.By = nil
	for _, by := range all {
		if isEffective(&by) {
			h.By = append(h.By, by)
		}
	}
	return h, len(h.By) > 0
}

func (l *Holdings) subjectFor(principal string) *Subject {
	who := l.subject
	who.Principal = principal
	return &who
}

// OfGrantee is Of for a grant that may be inherited through links. Such a grantee needs no grant, and then stands for any that it inherits
// there. Grants that apply there by their path come first.
func (l *Holdings) OfGrantee(g Grantee) (h Holding, ok bool) {
	if g.InheritedOn == "" {
		return l.Of(g.Principal, g.Grant)
	}
	by, isAny := g.Grant, g.Grant == index.Grant{}
	if g.Principal == "" || !l.project.budget.Spend(HoldingSteps) || !isAny && !l.project.givesOn(l.subjectFor(g.Principal), by.Principal, by.Pattern, l.wanted) {
		return h, false
	}
	key := [2]string{g.Principal, g.InheritedOn}
	if earlier, isKnown := l.inherits[key]; isKnown && isBefore(earlier.Pattern, earlier.Principal, by) {
		return h, false
	}
	hiddenBy := func(earlier index.Grant) (Holding, bool) {
		l.keep(1)
		l.inherits[key] = earlier
		return Holding{}, false
	}
	h.Principal, h.URI = g.Principal, g.InheritedOn
	holders, isOpen := l.holdersOf(g.Principal, h.URI, index.Grant{})
	if !isOpen {
		return Holding{}, false
	}
	for source, err := range holders.giving(l.ancestry, l.wanted) {
		if h.More = err != nil; h.More {
			ok = len(h.By) > 0
			break
		}
		switch {
		case l.isAbove(source, h.URI):
			if l.hidesBelow(source) {
				return hiddenBy(index.Grant{})
			}
		case source.isRepeated:
		case source.entry == "":
			return hiddenBy(index.Grant{})
		case isBefore(source.URI, source.Principal, by):
			return hiddenBy(index.Grant{Principal: source.Principal, Pattern: source.URI})
		default:
			ok = ok || isAny || source.URI == by.Pattern && source.Principal == by.Principal
		}
		if !source.isRepeated {
			h.By = append(h.By, source.Source)
		}
	}
	if !ok {
		return h, false
	}
	return l.effective(h)
}

// holdersOf returns the holders through which a principal can have the permission on the URI, and sets the ancestry. ok is false if a
// stop blocks the URI, or if a group's grant hides the given one, if there is one.
func (l *Holdings) holdersOf(principal, uri string, by index.Grant) (_ *holders, ok bool) {
	if principal != l.subject.Principal {
		l.subject.Principal = principal
		l.holders = l.fewHolders()
		if l.project.restrictsLinks() {
			l.stopped, l.ancestry = l.project.WithRestrictionsOf(l.subject, l.wanted), l.ancestry[:0]
		}
	}
	if l.stopped.IsBlocked(uri) {
		return nil, false
	}
	if len(l.ancestry) == 0 || l.ancestry[0].URI != uri {
		l.ancestry = l.stopped.ancestry(l.ancestry[:0], uri, l.subject.Parents)
	}
	switch {
	case l.holders != nil:
		return l.holders, true
	case l.isMixed:
		return l.project.holdersOn(l.subject, l.ancestry), true
	}
	return l.holdersOn(uri, by)
}

// isAbove reports whether a source gives a holding above the URI, not on it.
func (l *Holdings) isAbove(source routedSource, uri string) bool {
	return index.Narrow(cmp.Or(source.entry, source.URI), l.parent) != uri
}

// hidesBelow reports whether a source makes the holdings below it redundant.
func (l *Holdings) hidesBelow(source routedSource) bool {
	return l.isShortest && (!l.isMixed || !l.isConditional(&source.Grant))
}

// isBefore is the order of grants that give the same holding, of which only the first is listed.
func isBefore(pattern, principal string, other index.Grant) bool {
	return cmp.Or(strings.Compare(pattern, other.Pattern), strings.Compare(principal, other.Principal)) < 0
}

// isConditional reports whether a source's grant gives the permission only on conditions.
func (l *Holdings) isConditional(g *Grant) bool {
	rules := l.project.evaluator(&noCondition)
	return len(g.Permissions) == 0 && !slices.ContainsFunc(g.Roles, func(r *Role) bool { return rules.ItemGives(r.number, l.wanted.target()) })
}

// hides reports whether a grant's holding on the URI is omitted because another grant gives it, too.
func (l *Holdings) hides(pattern, principal, uri string, by index.Grant) bool {
	if index.Narrow(pattern, l.parent) != uri {
		return l.isShortest
	}
	return isBefore(pattern, principal, by)
}

// fewHolders returns the subject's holders, or nil if there are many.
func (l *Holdings) fewHolders() *holders {
	h := l.project.holders(l.subject)
	for h.expanded < len(h.all) {
		if len(h.all) > l.few || !h.expand(l.few) {
			return nil
		}
	}
	return h
}

// holdersOn returns the holders through which the subject can have the permission on the URI. ok is false if a group's grant hides the
// given one.
func (l *Holdings) holdersOn(uri string, by index.Grant) (h *holders, ok bool) {
	var on []givers
	if l.patternsOf != uri {
		l.patternsOf, l.patterns = uri, l.project.inheritedPatterns(uri, l.subject.Parents)
	}
	patterns := 0
	for pattern := range base.Chained(l.project.patternsAbove(uri), slices.Values(l.patterns)) {
		g := l.giversOn(pattern)
		if patterns++; patterns > index.MaxCovering || g == nil { // too many to examine
			return l.project.holdersOn(l.subject, l.ancestry), true
		}
		before := behindGroups
		if pattern == by.Pattern {
			before = by.Principal
		}
		first := l.firstOn(pattern, g, before)
		if first == "" {
			continue
		}
		if by.Pattern != "" && l.project.Applies(pattern, uri) && l.hides(pattern, first, uri, by) {
			return nil, false
		}
		on = append(on, g)
	}
	own := l.subject
	own.Groups, own.WithoutGroups = nil, false
	h = l.project.holders(own)
	for ; h.expanded < len(h.all) && l.project.budget.Spend(MembershipSteps); h.expanded++ {
		for group := range l.groupsAmong(h.all[h.expanded].name, on...) {
			h.add(group, h.expanded)
		}
	}
	return h, true
}

// giversOn returns the givers on exactly this pattern, or nil if too many groups were granted something there.
func (l *Holdings) giversOn(pattern string) givers {
	key := [2]string{pattern, l.users.Class(l.subject.Principal)}
	if g, ok := l.givers[key]; ok {
		return g
	}
	p, g, looked := l.project, givers{}, 0
	for granted := range p.grants.On(pattern, base.GroupPrefix) {
		if !IsGroup(granted) || !p.budget.Spend(HoldingSteps) {
			break
		}
		if looked++; looked > base.MaxGroups {
			g = nil
			break
		}
		if granted == base.Everyone && l.subject.WithoutEveryone || !p.givesOn(&l.subject, granted, pattern, l.wanted) {
			continue
		}
		search := []string{granted}
		for i := 0; i < len(search); i++ {
			group := search[i]
			if _, listed := g[group]; listed || !p.budget.Spend(MembershipSteps) {
				continue // all groups in it are listed, too
			}
			g[group] = granted
			search = slices.AppendSeq(search, p.groupsIn(group))
		}
	}
	l.keep(1 + len(g))
	l.givers[key] = g
	return g
}

// firstOn returns the first group whose grant on a pattern gives the subject the permission, or any such group that sorts before the given
// name. It returns "" if there is none.
func (l *Holdings) firstOn(pattern string, g givers, before string) string {
	key := index.Grant{Principal: l.subject.Principal, Pattern: pattern}
	first, isKnown := l.first[key]
	if isKnown && first < before {
		return first
	}
	first = ""
	for group := range l.groupsAmong(key.Principal, g) {
		if first == "" || g[group] < first {
			first = g[group]
		}
		if first < before {
			break
		}
	}
	if !isKnown {
		l.keep(1)
	}
	l.first[key] = first
	return first
}

// groupsAmong yields the givers that a member is in directly, in the order of groupsOf. It iterates over the member's groups or over the
// givers, whichever are fewer, so it may yield duplicates.
func (l *Holdings) groupsAmong(member string, all ...givers) iter.Seq[string] {
	return func(yield func(string) bool) {
		p, left := l.project, 0
		for _, g := range all {
			left += len(g)
		}
		if !p.hasMoreGroups(member, left) {
			for group := range l.groupsOf(member) {
				if left--; left < 0 {
					break
				}
				isIn := func(g givers) bool { return g[group] != "" }
				if !p.budget.Spend(1) || slices.ContainsFunc(all, isIn) && !yield(group) {
					return
				}
			}
			if left >= 0 {
				return
			}
		}
		var rest []string
		for _, g := range all {
			for group := range g {
				if l.place(member, group) < nowhere || p.IsMember(member, group) || group == base.Everyone && l.subject.hasEveryone(member) {
					rest = append(rest, group)
				}
			}
		}
		slices.SortFunc(rest, func(a, b string) int {
			return cmp.Or(l.place(member, a)-l.place(member, b), afterOthers(a)-afterOthers(b), strings.Compare(a, b))
		})
		slices.Values(rest)(yield)
	}
}

// afterOthers sorts everyone after all other groups, as aboveIn does.
func afterOthers(group string) int {
	if group == base.Everyone {
		return 1
	}
	return 0
}

// place returns the position of a group among those that the caller named for the subject, or nowhere.
func (l *Holdings) place(member, group string) int {
	if place, ok := l.asserted[group]; ok && member == l.subject.Principal {
		return place
	}
	return nowhere
}

// groupsOf yields the groups that a member is in directly. Those that the caller named for the subject come first.
func (l *Holdings) groupsOf(member string) iter.Seq[string] {
	stored := l.project.aboveIn(&l.subject, nil)(member)
	if member != l.subject.Principal {
		return stored
	}
	return base.Chained(slices.Values(l.subject.Groups), stored)
}
