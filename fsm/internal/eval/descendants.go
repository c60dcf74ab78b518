package eval

import (
	"encoding/binary"
	"hash/maphash"
	"math/bits"
	"slices"
	"strings"
)

// Descendants is the inverse of Ancestors for stored links. It returns the linked resources that inherit a grant on one of the patterns,
// each once, but omits many that such a grant reaches by their path. It calls goesOn for each link that it looks at, with the bytes that
// it keeps of it, and is not ok if that returns false.
//
// Cache misses would take most of the time. So it goes down level by level, and sorts each, also in memory: one cursor then passes through
// the index, and so does whoever reads the result.
func (g *Graph) Descendants(patterns []string, goesOn func(kept int) bool) (all []string, ok bool) {
	if g.Stored == nil {
		return nil, true
	}
	level, subtrees := patterns, make([]string, len(patterns))
	for i, pattern := range patterns {
		subtrees[i] = Plain(pattern)
	}
	var found pathSet
	var next []string
	var texts arena
	for ok = true; ok && len(level) > 0; subtrees, next = level, next[:0] {
		g.Stored.index.WithinEach(subtrees, func(i int, parent, child string) bool {
			kept := 0
			if g.passesOn(level[i], parent, child) {
				if len(next) == cap(next) { // append would grow a long list by only a quarter
					next = slices.Grow(next, len(next))
				}
				next, kept = append(next, texts.clone(child)), len(child)
			}
			ok = goesOn(kept)
			return ok
		})
		sortPaths(next, g.Budget)
		for i, child := range next {
			next[i] = texts.clone(child)
		}
		level = found.add(next)
	}
	return found.all, ok
}

// passesOn reports whether a link is needed, and enough, for its child to inherit a grant on a pattern.
func (g *Graph) passesOn(pattern, parent, child string) bool {
	return (parent == pattern || g.Closed.Applies(pattern, parent)) && !g.Closed.Applies(pattern, child) && !g.Closed.Has(child) &&
		!g.Barrier.Blocks(parent, g.Budget) && g.admitsAny(child, parent)
}

// admitsAny reports whether one of the links between two resources can be followed. Their texts may be in a buffer of the index.
func (g *Graph) admitsAny(child, parent string) bool {
	list := g.Stored.limitsBetween(child, parent)
	return list == "" || g.firstAdmitted(strings.Clone(child), list) >= 0
}

// MayHaveDescendant reports whether one of the Descendants of a pattern matches. It takes its work from steps, and reports true once they
// are used up.
func (g *Graph) MayHaveDescendant(pattern string, matches func(uri string) bool, steps *int) (found bool) {
	if *steps--; *steps < 0 {
		return true
	}
	seen := map[string]bool{}
	for stack := []string{pattern}; g.Stored != nil && len(stack) > 0 && !found; {
		pattern, stack = stack[len(stack)-1], stack[:len(stack)-1]
		g.Stored.index.WithinEach([]string{Plain(pattern)}, func(_ int, parent, child string) bool {
			if *steps--; *steps < 0 {
				found = true
			} else if !seen[child] && g.passesOn(pattern, parent, child) {
				child = strings.Clone(child)
				seen[child], stack, found = true, append(stack, child), matches(child)
			}
			return !found
		})
	}
	return found
}

// An arena stores many texts in few allocations, one after the other.
type arena struct{ block strings.Builder }

func (a *arena) clone(text string) string {
	if a.block.Cap()-a.block.Len() < len(text) {
		size := min(2*a.block.Cap(), 1<<18)
		a.block = strings.Builder{}
		a.block.Grow(size + len(text))
	}
	a.block.WriteString(text)
	return a.block.String()[a.block.Len()-len(text):]
}

// A pathSet is a hash set that, unlike a map, does not read its paths again when it grows.
type pathSet struct {
	all   []string
	slots []uint64 // 32 bits of a hash, and a position in all plus one
}

var pathSeed = maphash.MakeSeed()

// add returns those of the paths that are new.
func (s *pathSet) add(paths []string) []string {
	before := len(s.all)
	if needed := 2 * (before + len(paths)); needed > len(s.slots) {
		old := s.slots
		s.slots, s.all = make([]uint64, 1<<bits.Len(uint(needed))), slices.Grow(s.all, len(paths))
		for _, slot := range old {
			if slot != 0 {
				*s.find(slot>>32, "") = slot
			}
		}
	}
	for _, path := range paths {
		hash := maphash.String(pathSeed, path) >> 32
		if slot := s.find(hash, path); *slot == 0 {
			s.all = append(s.all, path)
			*slot = hash<<32 | uint64(len(s.all))
		}
	}
	return s.all[before:]
}

// find returns the slot of a path, or the empty one where it belongs.
func (s *pathSet) find(hash uint64, path string) *uint64 {
	for i := hash; ; i++ {
		if slot := &s.slots[i&uint64(len(s.slots)-1)]; *slot == 0 || *slot>>32 == hash && s.all[uint32(*slot)-1] == path {
			return slot
		}
	}
}

// SortPaths sorts paths in place, and returns them without duplicates.
func SortPaths(paths []string, budget *Budget) []string {
	sortPaths(paths, budget)
	return slices.Compact(paths)
}

// sortPaths sorts integers that hold the first bytes after the common prefix and a position, and then each run of equal ones.
func sortPaths(paths []string, budget *Budget) {
	if !budget.Spend(2*len(paths)) || slices.IsSorted(paths) {
		return
	}
	if len(paths) < 32 {
		slices.Sort(paths)
		return
	}
	shared := paths[0]
	for _, path := range paths {
		for !strings.HasPrefix(path, shared) {
			shared = shared[:len(shared)-1]
		}
	}
	keys, unsorted, position := make([]uint64, len(paths)), slices.Clone(paths), uint64(1)<<bits.Len(uint(len(paths)))-1
	for i, path := range paths {
		var first [8]byte
		copy(first[:], path[len(shared):])
		keys[i] = binary.BigEndian.Uint64(first[:])&^position | uint64(i)
	}
	slices.Sort(keys)
	for i, key := range keys {
		paths[i] = unsorted[key&position]
	}
	for start, end := 0, 1; end <= len(keys); end++ {
		if end == len(keys) || keys[end]^keys[start] > position {
			if end-start > 1 {
				sortPaths(paths[start:end], budget)
			}
			start = end
		}
	}
}
