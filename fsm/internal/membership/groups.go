package membership

import (
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm/internal/base"
)

// Groups are the groups of one member, by scope. Callers must not modify the lists.
type Groups struct {
	unscoped []string
	scoped   base.OrderedMap[[]string]
	count    int
}

// Len returns the number of groups.
func (g *Groups) Len() int { return g.count }

// In returns the groups that have exactly this scope, or none if it is empty, in order.
func (g *Groups) In(scope string) []string {
	if scope == "" {
		return g.unscoped
	}
	names, _ := g.scoped.Get(scope)
	return names
}

// Append appends to an empty slice the unscoped groups and those in an area, in order. It returns them all if that is less work, and
// reports which it did.
func (g *Groups) Append(all []string, a *Area) (_ []string, isAll bool) {
	all = append(all, g.unscoped...)
	if isAll = a.Exceeds(g); isAll {
		all = g.appendBelow(all, "/")
	} else {
		for _, scope := range a.scopes {
			all = append(all, g.In(scope)...)
		}
		for _, uri := range a.subtrees {
			all = g.appendBelow(all, uri)
		}
	}
	if isAll || len(a.subtrees) > 0 {
		slices.Sort(all)
	} else {
		slices.SortStableFunc(all, strings.Compare) // which is faster for a few sorted runs
	}
	return slices.Compact(all), isAll
}

func (g *Groups) appendBelow(all []string, uri string) []string {
	prefix := strings.TrimSuffix(uri, "/") + "/"
	g.scoped.Ascend(prefix, func(scope string, names []string) bool {
		isBelow := strings.HasPrefix(scope, prefix)
		if isBelow {
			all = append(all, names...)
		}
		return isBelow
	})
	return all
}

func (g *Groups) copy() *Groups { return &Groups{g.unscoped, g.scoped.Copy(), g.count} }

// set adds or removes a group. Lists are shared with earlier versions, so it replaces the one that it changes.
func (g *Groups) set(scope, name string, isMember bool) {
	names := g.In(scope)
	switch i, wasMember := slices.BinarySearch(names, name); {
	case isMember == wasMember:
		return
	case isMember:
		names, g.count = slices.Concat(names[:i], []string{name}, names[i:]), g.count+1
	default:
		names, g.count = slices.Concat(names[:i], names[i+1:]), g.count-1
	}
	g.replace(scope, names)
}

func (g *Groups) replace(scope string, names []string) {
	if g.scoped.IsZero() {
		g.scoped = g.scoped.Copy()
	}
	switch {
	case scope == "":
		g.unscoped = names
	case len(names) == 0:
		g.scoped.Delete(scope)
	default:
		g.scoped.Set(scope, names)
	}
}
