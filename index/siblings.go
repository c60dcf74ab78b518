package index

import "strings"

// siblings has what a walk has learnt about all URIs with one parent. Linked resources mostly have the same one, such as /ws/1/folder.
//
// A walk stops at each place where a wildcard could stand for a segment of its URI. If it has seen none, a sibling is covered only by the
// same grants above it, and by a grant on exactly itself. That takes one lookup.
type siblings struct {
	parent string // with its final slash; empty if nothing is known
	above  [4]Grant
	count  int // of the grants above, which can be more than fit
}

// walkTreeEach is WalkEach for a principal in byPrincipal.
func (x *Index) walkTreeEach(
	prefix string, n int, uriAt func(i int) string, spend func(steps int) bool, yield func(i int, pattern, value string) bool,
) {
	var known siblings
	goesOn := true
	for i := 0; i < n && goesOn && spend(1); i++ {
		uri := uriAt(i)
		found := func(pattern, value string) bool {
			goesOn = yield(i, pattern, value)
			return goesOn
		}
		if known.has(uri) {
			x.walkSibling(prefix, uri, &known, spend, found)
		} else if i+1 < n && uri != "/" && parentOf(uri) == parentOf(uriAt(i+1)) {
			x.walkFirstSibling(prefix, uri, &known, spend, found)
		} else {
			x.walkTree(prefix, uri, spend, found, nil)
		}
	}
}

func parentOf(uri string) string { return uri[:strings.LastIndexByte(uri, '/')+1] }

func (s *siblings) has(uri string) bool {
	name, isBelow := strings.CutPrefix(uri, s.parent)
	return s.parent != "" && isBelow && name != "" && !strings.Contains(name, "/")
}

// walkFirstSibling is walkTree, and records what the siblings share.
func (x *Index) walkFirstSibling(prefix, uri string, known *siblings, spend func(steps int) bool, yield func(pattern, value string) bool) {
	*known = siblings{}
	sawWildcard := false
	x.walkTree(prefix, uri, spend, func(pattern, value string) bool {
		if pattern != uri {
			if known.count < len(known.above) {
				known.above[known.count] = Grant{Pattern: pattern, Value: value}
			}
			known.count++
		}
		return yield(pattern, value)
	}, &sawWildcard)
	if !sawWildcard && known.count <= len(known.above) {
		known.parent = parentOf(uri)
	}
}

// walkSibling is walkTree for a URI that known has.
func (x *Index) walkSibling(prefix, uri string, known *siblings, spend func(steps int) bool, yield func(pattern, value string) bool) {
	if !spend(placeSteps*(1+known.count) + len(uri)/stepBytes) {
		return
	}
	for _, grant := range known.above[:known.count] {
		if !yield(grant.Pattern, grant.Value) {
			return
		}
	}
	if value, ok := x.inRecord(prefix, uri); ok {
		yield(uri, value)
	}
}
