package membership

import (
	"slices"
	"strings"

	"github.com/remit-io/remit/index"
)

// An Area is the scopes whose groups can have the grants that a read needs. It belongs to one Set, and must not be copied once it is used.
// The zero Area has no scopes.
//
// A scoped group is a member only of groups on or below its scope, and an area has all scopes above each of its own. So every chain of
// memberships that ends in the area lies within it.
type Area struct {
	scopes   []string
	subtrees []string        // all scopes below these
	isListed map[string]bool // the scopes, once they are too many to scan
	space    [8]string       // for scopes, without an allocation
}

// AddPath adds the scopes on and above a URI or pattern, and returns those that are new.
func (a *Area) AddPath(s *Set, uri string) []string {
	if a.scopes == nil {
		a.scopes = a.space[:0]
	}
	known := len(a.scopes)
	for depths, end := s.depths, 0; depths != 0 && end < len(uri); depths >>= 1 {
		if slash := strings.IndexByte(uri[end+1:], '/'); slash >= 0 {
			end += 1 + slash
		} else {
			end = len(uri)
		}
		if depths&1 != 0 && uri != "/" {
			a.add(uri[:end])
		}
	}
	return a.scopes[known:]
}

// AddSubtree adds the scopes above, on and below a canonical URI.
func (a *Area) AddSubtree(s *Set, uri string) {
	a.AddPath(s, uri)
	a.subtrees = append(a.subtrees, uri)
}

func (a *Area) add(scope string) {
	if a.isListed == nil && len(a.scopes) >= Few {
		a.isListed = map[string]bool{}
		for _, listed := range a.scopes {
			a.isListed[listed] = true
		}
	}
	switch {
	case a.isListed == nil && slices.Contains(a.scopes, scope) || a.isListed[scope]:
		return
	case a.isListed != nil:
		a.isListed[scope] = true
	}
	a.scopes = append(a.scopes, scope)
}

// Len returns the number of lookups that finding a member's groups in the area takes.
func (a *Area) Len() int { return len(a.scopes) + len(a.subtrees) }

// Exceeds reports whether reading all groups of a member is less work than those lookups. It never is for a single path or subtree, so what
// a list finds there does not depend on Set.depths, which can differ between nodes.
func (a *Area) Exceeds(g *Groups) bool { return a.Len() > index.MaxURISegments+g.count }
