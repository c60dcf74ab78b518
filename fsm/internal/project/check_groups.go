package project

import (
	"cmp"
	"slices"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/fsm/internal/packed"
	"github.com/remit-io/remit/index"
)

// given has the permissions and roles that a subject's groups were granted on one pattern, each with the position of its first holder.
type given struct{ permissions, roles map[number]int }

// permissionOn is a permission on exactly one pattern.
type permissionOn struct {
	pattern    string
	permission number
}

// markHeld is Project.markHeld for the groups of a subject. It examines the grants of each until nothing is missing.
func (h *holders) markHeld(uri string, want []eval.Wanted, held []bool, missing int, used func(holder, uri string)) (count int, ok bool) {
	for i := 1; count < missing; i++ {
		group, isIn := h.at(i)
		if !isIn {
			break
		}
		more, ok := h.project.markHeld(&h.who, group, uri, want, held, missing-count, used)
		if count += more; !ok {
			return count, false
		}
	}
	return count, true
}

// areMany reports whether there are too many holders to examine each.
func (h *holders) areMany() bool {
	_, many := h.at(fewHolders)
	return many
}

// markHeldAgain is holders.markHeld for groups that an earlier check has used. If there are many, it iterates over the patterns that cover
// the URI instead, and caches what the groups were granted there.
func (c *Checker) markHeldAgain(uri string, want []eval.Wanted, held []bool, missing int, used func(holder, uri string)) (count int, ok bool) {
	h := c.groups
	if !h.areMany() {
		return h.markHeld(uri, want, held, missing, used)
	}
	h.at(nowhere)
	var patterns []string
	for pattern := range h.project.patternsAbove(uri) {
		if patterns = append(patterns, pattern); len(patterns) > index.MaxCovering {
			return h.markHeld(uri, want, held, missing, used)
		}
	}
	type grant struct {
		place   int
		pattern string
	}
	var grants []grant // by which the subject holds the permissions
	for _, w := range want {
		if held[w.Place] {
			continue
		}
		first := grant{place: nowhere}
		for _, pattern := range patterns {
			if place := c.firstOn(pattern, w.Number); place < first.place {
				first = grant{place, pattern}
			}
		}
		if first.place < nowhere {
			held[w.Place] = true
			grants = append(grants, first)
			count++
		}
	}
	if used != nil {
		slices.SortFunc(grants, func(a, b grant) int {
			return cmp.Or(cmp.Compare(a.place, b.place), cmp.Compare(a.pattern, b.pattern))
		})
		for _, g := range slices.Compact(grants) {
			used(h.all[g.place].name, g.pattern)
		}
	}
	return count, true
}

// firstOn returns the position of the first group whose grant on exactly this pattern gives a permission, or nowhere.
func (c *Checker) firstOn(pattern string, permission number) int {
	key := permissionOn{pattern, permission}
	if place, ok := c.found[key]; ok || !c.project.budget.Spend(1) {
		return place
	}
	g := c.givenOn(pattern)
	first, ok := g.permissions[permission]
	if !ok {
		first = nowhere
	}
	rules := c.project.evaluator(&c.who)
	for n, place := range g.roles {
		if c.project.budget.Spend(1) && place < first && rules.ItemGives(n, eval.Target(permission)) {
			first = place
		}
	}
	c.keep(1)
	c.found[key] = first
	return first
}

// givenOn returns what the groups were granted on exactly this pattern.
func (c *Checker) givenOn(pattern string) *given {
	if g, ok := c.given[pattern]; ok {
		return g
	}
	p, h, g := c.project, c.groups, &given{map[number]int{}, map[number]int{}}
	h.placeAll()
	var places []int
	looked := 0
	for group := range p.grants.On(pattern, base.GroupPrefix) {
		if looked++; !IsGroup(group) || looked > len(h.all) || !p.budget.Spend(1) {
			break
		}
		if place := h.places[group]; place > 0 {
			places = append(places, place)
		}
	}
	if looked > len(h.all) { // looking up each group's grant is faster
		places = places[:0]
		for place := 1; place < len(h.all); place++ {
			places = append(places, place)
		}
	}
	for _, place := range places {
		name := h.all[place].name
		if !p.budget.Spend(HoldingSteps) {
			break
		}
		value, _ := p.grantsOf(name).Get(name, pattern)
		n := number(0)
		for r := packed.Set(value); r != "" && p.budget.Spend(1); {
			n, r = r.Next(n)
			first := g.permissions
			if n.IsRole() {
				first = g.roles
			}
			if other, listed := first[n]; !listed || place < other {
				first[n] = place
			}
		}
	}
	c.keep(1 + len(g.permissions) + len(g.roles))
	c.given[pattern] = g
	return g
}

// keep makes room for more entries in the cache of markHeldAgain.
func (c *Checker) keep(entries int) {
	if c.kept+entries > maxKept || c.given == nil {
		c.given, c.found, c.kept = map[string]*given{}, map[permissionOn]int{}, 0
	}
	c.kept += entries
}
