package preview

import (
	"cmp"
	"encoding/binary"
	"iter"
	"maps"
	"slices"

	"github.com/remit-io/remit/fsm/internal/project"
)

// An Impact has the differences of one principal. The members of a large group mostly have the same ones, which are computed once.
type Impact struct {
	Principal string
	// Class is the same for impacts of one sequence whose differences are equal but for the principal and the exact expiry times.
	Class  int
	shared *impactClass
	times  []int64 // the expiries of the principal's memberships, in place of those of the class
}

// Len returns the number of differences.
func (i Impact) Len() int { return len(i.shared.differences) }

// Differences yields what the principal gains and loses.
func (i Impact) Differences() iter.Seq[Difference] {
	return func(yield func(Difference) bool) {
		for _, d := range i.shared.differences {
			for _, time := range [...]*int64{&d.Until, &d.PreviousUntil, &d.GainedUntil} {
				if place, ok := slices.BinarySearch(i.shared.times, *time); ok {
					*time = i.times[place]
				}
			}
			if d.Principal = i.Principal; !yield(d) {
				return
			}
		}
	}
}

// An impactClass has the differences of the first principal of a class, and the expiries of its memberships.
type impactClass struct {
	id          int
	differences []Difference
	times       []int64
}

// sharing interns lists and classes, up to maxShared entries.
type sharing struct {
	lists   map[string]*grantList
	classes map[string]*impactClass
	entries int
	lastID  int
	key     []byte // a reused buffer
}

const maxShared = 200_000

// newID makes room for more entries, and returns an unused ID.
func (s *sharing) newID(entries int) int {
	if s.entries > maxShared || s.lists == nil {
		s.lists, s.classes, s.entries = map[string]*grantList{}, map[string]*impactClass{}, 0
	}
	s.entries, s.lastID = s.entries+1+entries, s.lastID+1
	return s.lastID
}

// list returns the interned list of what was granted, or nil if it is empty.
func (s *sharing) list(all []granted) *grantList {
	if len(all) == 0 {
		return nil
	}
	list := newGrantList(all)
	s.key = s.key[:0]
	for _, g := range list.all {
		s.appendKey(int64(g.permission), int64(g.limit), g.until, int64(len(g.pattern)))
		s.key = append(s.key, g.pattern...)
	}
	if known, ok := s.lists[string(s.key)]; ok {
		return known
	}
	for _, g := range list.all {
		if g.until != noExpiry {
			list.times = append(list.times, g.until)
		}
	}
	slices.Sort(list.times)
	list.id = s.newID(len(list.all))
	s.lists[string(s.key)] = list
	return list
}

func (s *sharing) appendKey(numbers ...int64) {
	for _, n := range numbers {
		s.key = binary.AppendVarint(s.key, n)
	}
}

// A heldList is what a principal was granted itself, or what it has through one membership.
type heldList struct {
	*grantList
	until int64 // of the membership
}

// Impacts yields the principals that gain or lose something, in order, starting after the given one.
func (e *Effect) Impacts(after string) iter.Seq[Impact] {
	return func(yield func(Impact) bool) {
		from, found := slices.BinarySearch(e.principals, after)
		if found {
			from++
		}
		e.narrowGroups()
		budget := e.before.project.Budget()
		for _, principal := range e.principals[from:] {
			if !budget.Spend(2) { // an exhausted budget finds nothing more
				return
			}
			had, has := e.have(&e.before, principal), e.have(&e.after, principal)
			if e.rules == nil && slices.Equal(had, has) {
				continue
			}
			class, times := e.classOf(principal, had, has)
			if budget.Err() != nil { // unread grants would look like a gain or a loss
				return
			}
			if len(class.differences) > 0 && !yield(Impact{principal, class.id, class, times}) {
				return
			}
		}
		if e.rules != nil && after == "" {
			e.rules.isCompared = true
		}
	}
}

// narrowGroups lets each side skip the groups whose scope has none of the grants that are compared. A member can have teams in every tenant.
func (e *Effect) narrowGroups() {
	for _, s := range []*side{&e.before, &e.after} {
		patterns, subtrees := e.places, []string(nil)
		switch {
		case s.within != "" && e.rules == nil:
			patterns, subtrees = slices.Collect(maps.Keys(s.relinked)), []string{s.within, cmp.Or(s.pending, s.within)}
		case e.places == nil:
			continue
		case e.rules != nil && e.rules.zone != nil:
			subtrees = e.rules.zone.subtrees
		}
		s.above = s.project.AboveNear(&project.Subject{WithoutEveryone: e.rules != nil}, patterns, subtrees)
	}
}

// have returns the lists that a principal has on one side, by ID.
func (e *Effect) have(s *side, principal string) (all []heldList) {
	p := s.project
	if p.IsStopped(principal) || !p.Budget().Spend(2*project.MembershipSteps) {
		return nil
	}
	if own := e.shared.list(e.grantedTo(s, principal)); own != nil {
		all = append(all, heldList{own, noExpiry})
	}
	for group := range s.above(principal) {
		if !p.Budget().Spend(1) {
			return nil
		}
		held := heldList{e.givenByGroup(s, group), noExpiry}
		if held.grantList == nil {
			continue
		}
		if e.withExpiries && p.HasEnds() && p.Budget().Spend(project.MembershipSteps) {
			held.until = cmp.Or(p.MembershipEnd(principal, group), noExpiry)
		}
		all = append(all, held)
	}
	slices.SortFunc(all, func(a, b heldList) int { return cmp.Or(cmp.Compare(a.id, b.id), cmp.Compare(b.until, a.until)) })
	return slices.CompactFunc(all, func(a, b heldList) bool { return a.id == b.id })
}

// givenByGroup returns what the members of a group have through it and the groups above it, or nil.
func (e *Effect) givenByGroup(s *side, group string) *grantList {
	list, known := s.groups[group]
	if known {
		return list
	}
	s.groups[group] = nil // so that even a cycle would end
	if held := e.have(s, group); len(held) == 1 && held[0].until == noExpiry {
		list = held[0].grantList
	} else {
		list = e.shared.list(e.joined(held))
	}
	s.groups[group] = list
	return list
}

// joinSteps is the cost of copying and sorting one permission on one pattern.
const joinSteps = 4

// joined concatenates lists, and caps each expiry at that of its membership.
func (e *Effect) joined(lists []heldList) (all []granted) {
	for _, held := range lists {
		if !e.before.project.Budget().Spend(joinSteps * len(held.all)) {
			return nil
		}
		for _, g := range held.all {
			g.until = min(g.until, held.until)
			all = append(all, g)
		}
	}
	return all
}

// classOf returns the class of a principal, and the expiries of its memberships, ascending. A comparison depends only on the order of
// times. So principals with the same lists are equivalent if their expiries have the same order, among themselves and relative to those in
// the lists.
func (e *Effect) classOf(principal string, had, has []heldList) (_ *impactClass, times []int64) {
	s, both := &e.shared, slices.Concat(had, has)
	var kind int64 // what the grants to everyone are to the principal
	if e.rules != nil {
		both = append(both, heldList{e.publicList(&e.before, principal), noExpiry}, heldList{e.publicList(&e.after, principal), noExpiry})
		if project.IsGroup(principal) {
			kind = 1
		} else if !e.isLikeEveryone(principal) {
			kind = 2
		}
	}
	for _, held := range both {
		if held.until != noExpiry {
			times = append(times, held.until)
		}
	}
	slices.Sort(times)
	times, s.key = slices.Compact(times), s.key[:0]
	s.appendKey(kind, int64(len(had)), int64(len(has)))
	ranks := make([]int64, len(times))
	for _, held := range both {
		place, _ := slices.BinarySearch(times, held.until)
		s.appendKey(int64(held.id), int64(place))
		if len(held.times) == 0 || !e.before.project.Budget().Spend(len(times)) {
			continue
		}
		for i, time := range times { // each term grows with the time, so equal sums have equal terms
			earlier, isEqual := slices.BinarySearch(held.times, time)
			if ranks[i] += 2 * int64(earlier); isEqual {
				ranks[i]++
			}
		}
	}
	s.appendKey(ranks...)
	if e.comparesLinkExpiries() { // those are in no list
		s.appendKey(times...)
	}
	class, known := s.classes[string(s.key)]
	if !known {
		if class = (&impactClass{times: times}); e.rules != nil {
			class.differences = e.compareWithRules(principal, had, has)
		} else {
			class.differences = e.compare(newGrantList(e.joined(had)), newGrantList(e.joined(has)))
		}
		if e.rewrite != nil {
			class.differences = e.rewrite(class.differences)
		}
		class.id = s.newID(len(class.differences))
		s.classes[string(s.key)] = class
	}
	return class, times
}
