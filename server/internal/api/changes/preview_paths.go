package changes

import (
	"iter"
	"path"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
)

// movedPaths are the paths at which a moved resource was or will be, and that hold nothing else. Comparing such a path with itself says
// nothing about the resource: once a closed folder has left, everybody above it seems to gain access.
type movedPaths map[string]bool

// movedPathsOf returns those of some valid moves. It omits a move that overlaps another, since only a part of its resource may be compared
// with what it was.
func movedPathsOf(before, after *fsm.Project, moves []*fsm.MoveResource) movedPaths {
	ends := make([]string, 0, 2*len(moves))
	for _, move := range moves {
		from, _ := index.ParseURI(move.From)
		to, _ := index.ParseURI(move.To)
		ends = append(ends, from, to)
	}
	shared := overlapping(ends)
	paths := movedPaths{}
	for i := 0; i < len(ends); i += 2 {
		from, to := ends[i], ends[i+1]
		if shared[from] || shared[to] {
			continue
		}
		paths[from] = !storesWithin(after, from)
		paths[to] = !storesWithin(before, to)
	}
	return paths
}

// covers reports whether a difference compares only one of the paths.
func (paths movedPaths) covers(d fsm.Difference) bool {
	// The comparison of a moved resource ignores expiries, so only that of its path shows them.
	isExpiry := d.Until != 0 || d.PreviousUntil != 0
	if len(paths) == 0 || d.PreviousURI != "" || isExpiry {
		return false
	}
	for uri := range selfAndAncestors(d.URI) {
		if paths[uri] {
			return true
		}
	}
	return false
}

// overlapping returns the canonical URIs that are on, above or below another in the list.
func overlapping(uris []string) map[string]bool {
	count := map[string]int{}
	for _, uri := range uris {
		count[uri]++
	}
	found := map[string]bool{}
	for _, uri := range uris {
		for other := range selfAndAncestors(uri) {
			if count[other] > 1 || count[other] == 1 && other != uri {
				found[uri] = true
				found[other] = true
			}
		}
	}
	return found
}

// selfAndAncestors yields a canonical URI, and those above it except the root.
func selfAndAncestors(uri string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for at := uri; len(at) > 1; at = path.Dir(at) {
			if !yield(at) {
				return
			}
		}
	}
}

// storesWithin reports whether a project has a sign that a resource exists on or below a canonical URI.
func storesWithin(p *fsm.Project, uri string) bool {
	return p.IsGranted(uri) ||
		hasAny(p.ClosedBelow(uri, "")) ||
		hasAny(p.ResourceStops(uri, fsm.ResourceStop{})) ||
		hasAny(p.NamedResources(uri, ""))
}

func hasAny[T any](all iter.Seq[T]) bool {
	for range all {
		return true
	}
	return false
}
