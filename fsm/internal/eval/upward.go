package eval

// An UpwardSearch tests many resources for whether one of their Ancestors, by stored links, matches. It visits each parent once.
type UpwardSearch struct {
	graph   Graph
	matches func(uri string) bool
	known   map[string]bool // the results for parents
}

// NewUpwardSearch returns a search in the graph.
func (g *Graph) NewUpwardSearch(matches func(uri string) bool) *UpwardSearch {
	return &UpwardSearch{graph: *g, matches: matches, known: map[string]bool{}}
}

// Finds reports whether a resource, or one that it inherits from, matches. It tries the parents first, since most of them are known.
func (s *UpwardSearch) Finds(uri string) bool {
	g := &s.graph
	for end := g.nextChild(uri, len(g.Closed.Above(uri))); end > 0; end = g.nextChild(uri, end) {
		for parent, limits := range g.Stored.index.Held(uri[:end], "") {
			if s.findsParent(parent) && g.firstAdmitted(uri[:end], limitList(limits)) >= 0 {
				return true
			}
		}
	}
	return s.matches(uri)
}

func (s *UpwardSearch) findsParent(uri string) bool {
	g := &s.graph
	isFound, isKnown := s.known[uri]
	if !g.Budget.Spend(1) || isKnown {
		return isFound
	}
	s.known[uri] = false // apply rejects cycles, but no read relies on that
	isFound = !g.Barrier.Blocks(uri, g.Budget) && s.Finds(uri)
	s.known[uri] = isFound
	return isFound
}
