package preview

import (
	"slices"

	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/fsm/internal/project"
	"github.com/remit-io/remit/index"
)

// A zone has linked descendants because a requirement can be met there and not further up. But a term such as "member on /ws/*" is checked
// on one resource for a whole tenant. If all terms are like that, and no link leaves the tenant, the descendants change with the resource
// that they inherit from, as they do without requirements. Following their links costs a fraction of comparing access on each.

// descendantsShareTerms reports whether each term is checked on the same resource for a subtree and for all that inherits from it.
func (z *zoneSearch) descendantsShareTerms() bool {
	if len(z.indexes) == 0 || len(z.reruled) > 0 {
		return false
	}
	patterns, ok := z.termPatterns()
	if !ok {
		return false
	}
	seen := map[string]bool{}
	for _, root := range z.subtrees {
		anchor, ok := lowestMatch(patterns, root)
		if !ok || !z.descendantsAreWithin(root, anchor, seen) {
			return false
		}
	}
	return true
}

// termPatterns returns those on which the terms of the affected permissions are checked. ok is false if a term takes a grant on the
// resource of the request.
func (e *Effect) termPatterns() (patterns []string, ok bool) {
	for _, s := range e.sides() {
		for permission := range s.project.Permissions("") {
			n := project.NumberOf(permission)
			if !e.isConcerned(n) || len(s.project.Requirements(permission)) == 0 {
				continue
			}
			for _, t := range s.termsOf(n) {
				if t.On != "" {
					patterns = append(patterns, t.On)
				} else if t.takesGrant() {
					return nil, false
				}
			}
		}
	}
	slices.Sort(patterns)
	return slices.Compact(patterns), true
}

// lowestMatch returns the lowest of the resources on or above a URI that the patterns match. ok is false if one matches none.
func lowestMatch(patterns []string, uri string) (lowest string, ok bool) {
	lowest = "/"
	for _, pattern := range patterns {
		at, matches := project.Term{On: pattern}.At(uri)
		if !matches {
			return "", false
		}
		if len(at) > len(lowest) {
			lowest = at
		}
	}
	return lowest, true
}

// descendantsAreWithin reports whether all that inherits from a root is within a resource, or in a subtree of the zone. It does not follow
// the links of what it has seen.
func (z *zoneSearch) descendantsAreWithin(root, anchor string, seen map[string]bool) bool {
	for queue := []string{root}; len(queue) > 0; queue = queue[1:] {
		for _, links := range z.indexes {
			for link := range links.To(queue[0], eval.Link{}) {
				switch {
				case !z.goesOn(project.LookSteps):
					return false
				case z.contains(link.Child):
				case !index.Covers(anchor, link.Child):
					return false
				case !seen[link.Child]:
					seen[link.Child] = true
					queue = append(queue, link.Child)
				}
			}
		}
		if !z.goesOn(project.HoldingSteps) {
			return false
		}
	}
	return true
}
