package eval

import (
	"slices"
	"strings"

	"github.com/remit-io/remit/index"
)

// A Graph says where resources inherit from. A grant applies to a resource if it applies, by Closed.Applies, to one of its Ancestors.
type Graph struct {
	Closed *Closed
	Stored *Links
	// Requested are the links that one request adds, in order. Unlike the stored ones, they can form cycles.
	Requested []Link
	// Barrier blocks links to the parents that are on or below a stop.
	Barrier Barrier
	// Gate decides on the stored links that have limits. If it is nil, all are followed.
	Gate Gate
	// Budget may be nil. Once it is used up, results are incomplete.
	Budget *Budget
	// MaxFollowed, unless it is 0, ends a walk once Followed exceeds it. Commands use it, because the steps of a budget may change between
	// releases.
	MaxFollowed, Followed int
}

// An Ancestor is a resource that another one inherits from through links, or that resource itself.
type Ancestor struct {
	URI    string
	Closed string // the nearest closed resource on or above it
	// from is the position of the ancestor that led to it. The first child bytes of that one's URI are linked to it, and the chain of links
	// starts at the first entry bytes of the resource.
	from, child, entry int32
	// link is the position, plus one, of the link's limits among those between the two resources. It is 0 if none of them has any.
	link int32
}

// Ancestry is a resource followed by its other ancestors, each once.
type Ancestry []Ancestor

const (
	// fewAncestors is up to how many ancestors a scan is quicker than a map.
	fewAncestors = 16
	// The costs of finding the parents of a resource, and of following one link.
	parentsSteps, linkSteps = 6, 4
)

// Ancestors appends the ancestry of a resource to an empty slice. It follows the links of the resource and of those above it, up to the
// nearest closed one, and does the same for each parent. What a higher resource leads to comes first.
func (g *Graph) Ancestors(all Ancestry, uri string) Ancestry {
	all = append(all, Ancestor{URI: uri, Closed: g.Closed.Above(uri)})
	var visited map[string]bool
	for entry := g.nextChild(uri, len(all[0].Closed)); entry > 0; entry = g.nextChild(uri, entry) {
		next := len(all)
		all = g.addParents(all, &visited, Ancestor{child: int32(entry), entry: int32(entry)})
		for ; next < len(all); next++ {
			for end := g.nextChild(all[next].URI, len(all[next].Closed)); end > 0; end = g.nextChild(all[next].URI, end) {
				all = g.addParents(all, &visited, Ancestor{from: int32(next), child: int32(end), entry: int32(entry)})
			}
		}
	}
	return all
}

// HasParents reports whether an ancestor has further ones.
func (g *Graph) HasParents(a Ancestor) bool {
	all := Ancestry{a}
	var visited map[string]bool
	for end := g.nextChild(a.URI, len(a.Closed)); end > 0 && len(all) == 1; end = g.nextChild(a.URI, end) {
		all = g.addParents(all, &visited, Ancestor{child: int32(end)})
	}
	return len(all) > 1
}

// nextChild returns the length of the next longer path on or above a resource that can have parents, or 0 if the walk ends there.
func (g *Graph) nextChild(uri string, end int) int {
	if end == len(uri) || g.MaxFollowed > 0 && g.Followed > g.MaxFollowed {
		return 0
	}
	depths := ^uint64(0)
	if len(g.Requested) == 0 {
		depths = g.Stored.orEmpty().depths
	}
	for depths >>= strings.Count(uri[:end], "/"); depths != 0 && end < len(uri); depths >>= 1 {
		if slash := strings.IndexByte(uri[end+1:], '/'); slash >= 0 {
			end += 1 + slash
		} else {
			end = len(uri)
		}
		if depths&1 != 0 && g.Budget.Spend(parentsSteps) {
			return end
		}
	}
	return 0
}

// addParents adds the parents of the child that a route names, unless they were visited.
func (g *Graph) addParents(all Ancestry, visited *map[string]bool, route Ancestor) Ancestry {
	child := all[route.from].URI[:route.child]
	if g.Stored != nil {
		for parent, limits := range g.Stored.index.Held(child, "") {
			route.URI = parent
			if limits == "" {
				all = g.visit(all, visited, route)
			} else {
				all = g.visitLimited(all, visited, route, limitList(limits))
			}
		}
	}
	i, _ := slices.BinarySearchFunc(g.Requested, Link{Child: child}, Link.Compare)
	for ; i < len(g.Requested) && g.Requested[i].Child == child; i++ {
		route.URI = g.Requested[i].Parent
		all = g.visit(all, visited, route)
	}
	return all
}

// visitLimited visits a parent if the gate admits one of the links to it. Otherwise another route may still lead there.
func (g *Graph) visitLimited(all Ancestry, visited *map[string]bool, a Ancestor, list limitList) Ancestry {
	i := g.firstAdmitted(all[a.from].URI[:a.child], list)
	if i < 0 {
		return all
	}
	a.link = int32(i) + 1
	return g.visit(all, visited, a)
}

// firstAdmitted returns the position of the first of a child's links to one parent that can be followed, or -1.
func (g *Graph) firstAdmitted(child string, list limitList) int {
	for i := range list.len() {
		limits := list.at(i)
		if limits.IsZero() || g.Gate == nil || g.Budget.Spend(linkSteps) && g.Gate.Admits(child, limits) {
			return i
		}
	}
	return -1
}

func (g *Graph) visit(all Ancestry, visited *map[string]bool, a Ancestor) Ancestry {
	g.Followed++
	g.Budget.Spend(linkSteps)
	if len(all) < fewAncestors {
		for i := range all {
			if all[i].URI == a.URI {
				return all
			}
		}
	} else {
		if *visited == nil {
			*visited = map[string]bool{}
			for i := range all {
				(*visited)[all[i].URI] = true
			}
		}
		if (*visited)[a.URI] {
			return all
		}
		(*visited)[a.URI] = true
	}
	if g.Barrier.Blocks(a.URI, g.Budget) {
		return all
	}
	a.Closed = g.Closed.Above(a.URI)
	return append(all, a)
}

// Entry returns the highest resource, on or above the first one, that inherits from the ancestor at a position. It is empty for position 0.
func (all Ancestry) Entry(i int) string { return all[0].URI[:all[i].entry] }

// Chain returns the links that lead to the ancestor at a position. stored must be the links that the walk has followed.
func (all Ancestry) Chain(i int, stored *Links) (links []Link) {
	for ; i > 0; i = int(all[i].from) {
		link := Link{Child: all[all[i].from].URI[:all[i].child], Parent: all[i].URI}
		if all[i].link > 0 {
			list, _ := stored.index.Get(link.Child, link.Parent)
			link.Limits = limitList(list).at(int(all[i].link) - 1)
		}
		links = append(links, link)
	}
	slices.Reverse(links)
	return links
}

// Walk is Closed.Walk for each ancestor in turn, with its position. A grant can apply to several.
func (all Ancestry) Walk(grants *index.Index, principal string, budget *Budget, yield func(i int, pattern, value string) bool) {
	grants.WalkEach(principal, len(all), func(i int) string { return all[i].URI }, budget.Spend, func(i int, pattern, value string) bool {
		return pattern != "" && !Counts(pattern, all[i].Closed) || yield(i, pattern, value)
	})
}
