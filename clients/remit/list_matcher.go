package remit

import (
	"strings"

	"github.com/remit-io/remit/index"
)

// Matcher returns a function like [List.Covers], whose cost does not grow with the list. It ignores later changes to the list.
func (l List) Matcher() func(resource string) bool {
	root := &patternNode{}
	for _, pattern := range l.Resources {
		if strings.HasPrefix(pattern, "/") { // anything else covers nothing
			root.add(pattern).isCovered = true
		}
	}
	for _, closed := range l.Closed {
		root.add(closed).isClosed = true
	}
	return func(resource string) bool {
		uri, err := index.ParseURI(resource)
		if err != nil {
			return false
		}
		nearest, rest := root.nearestClosed(segmentsOf(uri))
		return nearest.covers(rest)
	}
}

// A patternNode is one segment of a list's patterns.
type patternNode struct {
	children            map[string]*patternNode
	isCovered, isClosed bool
}

func segmentsOf(uri string) []string {
	if uri == "/" {
		return nil
	}
	return strings.Split(strings.TrimPrefix(uri, "/"), "/")
}

func (n *patternNode) add(pattern string) *patternNode {
	for _, name := range segmentsOf(pattern) {
		if n.children == nil {
			n.children = map[string]*patternNode{}
		}
		if n.children[name] == nil {
			n.children[name] = &patternNode{}
		}
		n = n.children[name]
	}
	return n
}

// nearestClosed returns the last closed node on a path, or else n, and the names after it. Only the patterns from there on count.
func (n *patternNode) nearestClosed(names []string) (nearest *patternNode, rest []string) {
	nearest, rest = n, names
	for i, name := range names {
		n = n.children[name]
		if n == nil {
			break
		}
		if n.isClosed {
			nearest, rest = n, names[i+1:]
		}
	}
	return nearest, rest
}

func (n *patternNode) covers(names []string) bool {
	if n == nil {
		return false
	}
	if n.isCovered || len(names) == 0 {
		return n.isCovered
	}
	return n.children[names[0]].covers(names[1:]) || n.children["*"].covers(names[1:])
}
