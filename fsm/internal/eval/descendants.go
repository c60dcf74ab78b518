package eval

import (
	"cmp"
	"encoding/binary"
	"slices"
	"strings"
)

// Descendants is the inverse of Ancestors for stored links. It returns the linked resources that inherit a grant on one of the patterns,
// each once, but omits many that such a grant reaches by their path. It calls goesOn for each link that it looks at, with the bytes that
// it keeps of it, and is not ok if that returns false.
//
// It goes down level by level, and sorts each, so that one cursor can pass through the index. A seek for each resource would take several
// times as long.
func (g *Graph) Descendants(patterns []string, goesOn func(kept int) bool) (all []string, ok bool) {
	if g.Stored == nil {
		return nil, true
	}
	var texts strings.Builder // one allocation serves many resources
	visited, level, subtrees := map[string]struct{}{}, patterns, make([]string, len(patterns))
	for i, pattern := range patterns {
		subtrees[i] = Plain(pattern)
	}
	for ok = true; ok && len(level) > 0; subtrees = level {
		var next []string
		g.Stored.index.WithinEach(subtrees, func(i int, parent, child string) bool {
			kept := 0
			if (parent == level[i] || g.Closed.Applies(level[i], parent)) && !g.Closed.Applies(level[i], child) && !g.Closed.Has(child) {
				if texts.Cap()-texts.Len() < len(child) {
					size := min(2*texts.Cap(), 1<<16)
					texts = strings.Builder{}
					texts.Grow(size + len(child))
				}
				texts.WriteString(child)
				next, kept = append(next, texts.String()[texts.Len()-len(child):]), len(child)
			}
			ok = goesOn(kept)
			return ok
		})
		level = slices.DeleteFunc(SortPaths(next, g.Budget), func(child string) bool {
			before := len(visited)
			visited[child] = struct{}{}
			return len(visited) == before
		})
		all = append(all, level...)
	}
	return all, ok
}

// SortPaths sorts paths in place, and returns them without duplicates. Paths share long prefixes, so it compares the eight bytes after that
// first.
func SortPaths(paths []string, budget *Budget) []string {
	if !budget.Spend(2*len(paths)) || slices.IsSorted(paths) {
		return slices.Compact(paths)
	}
	shared := paths[0]
	for _, path := range paths {
		for !strings.HasPrefix(path, shared) {
			shared = shared[:len(shared)-1]
		}
	}
	type keyed struct {
		key      uint64
		position int
	}
	keys, unsorted := make([]keyed, len(paths)), slices.Clone(paths)
	for i, path := range paths {
		var first [8]byte
		copy(first[:], path[len(shared):])
		keys[i] = keyed{binary.BigEndian.Uint64(first[:]), i}
	}
	slices.SortFunc(keys, func(a, b keyed) int {
		if a.key != b.key {
			return cmp.Compare(a.key, b.key)
		}
		return strings.Compare(unsorted[a.position], unsorted[b.position])
	})
	for i, k := range keys {
		paths[i] = unsorted[k.position]
	}
	return slices.Compact(paths)
}
