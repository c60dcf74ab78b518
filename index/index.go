package index

import (
	"bytes"
	"encoding/binary"
	"iter"
	"strings"
	"unsafe"
)

// An Index holds grants: a value for each principal and pattern. A pattern is the canonical
// URI of a grant, maybe with wildcards. The index does not look into values. It is immutable, so
// any number of goroutines may read it without a lock. The zero Index is empty.
//
// It works like a URI trie for each principal, and one for all principals together. Each trie is
// stored as a sorted list: what is below a node of the trie follows its prefix in the list.
type Index struct {
	records     Table         // principal → page of pattern → value, or its prefix in byPrincipal
	byPrincipal tree[plain]   // prefix and pattern → value, for principals with many grants
	byPattern   tree[compact] // pattern NUL principal → copy of the value
	principals  tree[compact] // principal
	prefixes    uint64        // how many were given out
	bytes       sizes
}

const (
	// separator separates the parts of a key. No part can contain it, and it sorts before
	// everything that a part can contain.
	separator = "\x00"
	// maxRecord is the size, in bytes, above which a principal's grants move from its record to byPrincipal.
	maxRecord = 2048
)

// treePrefix returns the nth prefix for a principal's keys in byPrincipal. It also serves as the principal's record, since no page of
// patterns starts with a zero. No prefix starts with another, and later ones sort last.
func treePrefix(n uint64) page {
	var number [8]byte
	binary.BigEndian.PutUint64(number[:], n)
	digits := bytes.TrimLeft(number[:], "\x00")
	return page(append([]byte{0, byte(len(digits))}, digits...))
}

// inTree reports whether a record is a prefix in byPrincipal.
func inTree(record page) bool { return record != "" && record[0] == 0 }

// maxCopied is the length of the longest value that byPattern has, too. Most grants have one role, which takes a byte or two.
const maxCopied = 4

// copied returns what byPattern has of a value: all of it, or nothing.
func copied(value string) string {
	if len(value) > maxCopied {
		return ""
	}
	return value
}

// MaxCovering limits how many grants one walk looks at.
const MaxCovering = 4096

// These are the measured costs of a walk, in steps: one for stepBytes that it reads, and placeSteps
// for each record or place in the tree.
const (
	stepBytes  = 64
	placeSteps = 6
)

// Len returns the number of grants.
func (x *Index) Len() int { return x.byPattern.len }

// Holders returns the number of principals that have a grant.
func (x *Index) Holders() int { return x.principals.len }

// Has reports whether the principal has a grant.
func (x *Index) Has(principal string) bool {
	_, ok := x.records.Get(principal)
	return ok
}

// Get returns the value of one grant.
func (x *Index) Get(principal, pattern string) (value string, ok bool) {
	record, ok := x.records.Get(principal)
	if !ok {
		return "", false
	}
	return x.inRecord(record, pattern)
}

// inRecord is Get for a record that was already found.
func (x *Index) inRecord(record page, pattern string) (value string, ok bool) {
	if inTree(record) {
		var space [keySpace]byte
		k := key(space[:0], record, pattern)
		return lookUp(x.byPrincipal.pageOf(k), k)
	}
	return lookUp(record, pattern)
}

// lookUp returns the value of a key in a plain page.
func lookUp(p page, key string) (value string, ok bool) {
	start, _, ok := search(p, key)
	if !ok {
		return "", false
	}
	_, value, _ = entryAt(p, start)
	return value, true
}

// Covering yields the principal's grants that apply to the URI: those on it and on its
// ancestors, wildcards included, in order of their patterns. It does not allocate.
//
// It reads the whole record of a principal with few grants. With many, it skips from each
// grant that does not apply to the next one that could. So the cost depends on the depth of
// the URI, not on the number of grants. Only wildcards can make a walk long. After MaxCovering
// places it ends with an empty pattern, which no grant has.
func (x *Index) Covering(principal, uri string) iter.Seq2[string, string] {
	return x.Walk(principal, uri, func(int) bool { return true })
}

// Walk is Covering with a budget. It calls spend before each piece of work, with its cost in steps
// of about 50 ns. It ends when spend returns false.
func (x *Index) Walk(principal, uri string, spend func(steps int) bool) iter.Seq2[string, string] {
	return func(yield func(pattern, value string) bool) {
		record, _ := x.records.Get(principal)
		if inTree(record) {
			x.walkTree(record, uri, spend, yield, nil)
			return
		}
		if !spend(placeSteps + len(record)/stepBytes) {
			return
		}
		for off := 0; off < len(record); {
			pattern, value, next := entryAt(record, off)
			if Covers(pattern, uri) && !yield(pattern, value) {
				return
			}
			off = next
		}
	}
}

// Preload makes the next lookups of the first few of n principals faster. It has no other effect.
func (x *Index) Preload(n int, principalAt func(i int) string) { x.records.preloadKeys(n, principalAt) }

// WalkEach is Walk for the URIs at positions 0 to n-1, in that order. It finds the principal's grants only once.
func (x *Index) WalkEach(
	principal string, n int, uriAt func(i int) string, spend func(steps int) bool, yield func(i int, pattern, value string) bool,
) {
	record, goesOn := x.records.Get(principal)
	goesOn = spend(placeSteps) && goesOn
	if goesOn && inTree(record) {
		x.walkTreeEach(record, n, uriAt, spend, yield)
		return
	}
	isWild := strings.Contains(record, Wildcard)
	for i := 0; i < n && goesOn && spend(1+len(record)/stepBytes); i++ {
		uri := uriAt(i)
		for off := 0; off < len(record) && goesOn; {
			pattern, value, next := entryAt(record, off)
			last := len(pattern) - 1 // paths mostly differ at the end
			differs := !isWild && (last >= len(uri) || pattern[last] != uri[last])
			goesOn, off = differs || !Covers(pattern, uri) || yield(i, pattern, value), next
		}
	}
}

// walkTree is Walk for a principal in byPrincipal. It sets sawWildcard, which may be nil, if it looks at a pattern with a wildcard.
func (x *Index) walkTree(prefix, uri string, spend func(steps int) bool, yield func(pattern, value string) bool, sawWildcard *bool) {
	var keys [keySpace]byte
	space := leapSpace(keys[:], prefix, uri)
	var c cursor
	c.seek(&x.byPrincipal, prefix)
	steps := placeSteps + len(uri)/stepBytes
	for places := 0; !c.atEnd && strings.HasPrefix(c.key, prefix) && spend(steps); places++ {
		if places == MaxCovering {
			yield("", "")
			return
		}
		pattern := c.key[len(prefix):]
		if sawWildcard != nil && strings.Contains(pattern, Wildcard) {
			*sawWildcard = true
		}
		if Covers(pattern, uri) {
			if !yield(pattern, c.value) {
				return
			}
			c.advance()
		} else if to := leap(space, prefix, pattern, uri, false); to != "" {
			c.ahead(&x.byPrincipal, to)
		} else {
			return
		}
	}
}

// ByPattern yields grants in order of pattern and principal, starting after the given one. It skips many that do
// not apply to the URI nor, if below is true, to anything below it. Covers and ReachesBelow find the others. They are
// yielded too, so that the caller can count the work and stop at any of them. In the same way, it skips many grants whose
// values are not wanted.
func (x *Index) ByPattern(uri string, below bool, wanted Wanted, after Grant) iter.Seq[Grant] {
	return func(yield func(Grant) bool) {
		var keys [keySpace]byte
		space := leapSpace(keys[:], "", uri)
		last := ""
		if after.Pattern != "" {
			last = after.Pattern + separator + after.Principal
		}
		var c compactCursor
		for c.seek(&x.byPattern, last); c.skip(wanted); {
			pattern, principal, _ := strings.Cut(strings.Clone(c.key()), separator)
			if c.key() != last && !yield(Grant{Principal: principal, Pattern: pattern}) {
				return
			}
			if Covers(pattern, uri) || below && ReachesBelow(pattern, uri) {
				c.advance()
			} else if to := leap(space, "", pattern, uri, below); to != "" {
				c.ahead(&x.byPattern, to)
			} else {
				return
			}
		}
	}
}

// Within yields every grant whose pattern is the URI or starts with it, in order of pattern
// and principal. A wildcard counts as text.
func (x *Index) Within(uri string) iter.Seq2[string, string] { return x.WithinAfter(uri, Grant{}) }

// WithinAfter is Within, starting after the given grant.
func (x *Index) WithinAfter(uri string, after Grant) iter.Seq2[string, string] {
	return func(yield func(pattern, principal string) bool) {
		from := after.Pattern + separator + after.Principal + separator
		for _, prefix := range []string{uri + separator, strings.TrimSuffix(uri, "/") + "/"} {
			var c compactCursor
			for c.seek(&x.byPattern, max(prefix, from)); c.has(prefix); c.advance() {
				pattern, principal, _ := strings.Cut(strings.Clone(c.key()), separator)
				if (pattern != uri || prefix[len(prefix)-1] != '/') && !yield(pattern, principal) {
					return
				}
			}
		}
	}
}

// WithinEach is Within for each of the URIs in turn, with its position. If they are in order, it is much faster than a call for each. The
// pattern and the principal are valid only until yield returns.
func (x *Index) WithinEach(uris []string, yield func(i int, pattern, principal string) bool) {
	var c compactCursor
	var space [keySpace]byte
	passed := "" // the last URI. The cursor has passed only keys that sort before it, and those within it
	moveTo := func(key string) {
		if !c.atEnd && c.key() < key {
			c.ahead(&x.byPattern, key)
		}
	}
	for i, uri := range uris {
		rest, isLonger := strings.CutPrefix(uri, passed)
		if uri <= passed || passed == "/" || isLonger && rest[0] <= '/' {
			c.seek(&x.byPattern, uri)
		} else {
			moveTo(uri)
		}
		passed = uri
		for _, next := range [...]string{separator, "/"} {
			if !c.has(uri) {
				break
			}
			prefix := uri
			if uri != "/" {
				prefix = key(space[:0], uri, next)
			}
			for moveTo(prefix); c.has(prefix); c.advance() {
				if pattern, principal, _ := strings.Cut(c.key(), separator); !yield(i, pattern, principal) {
					return
				}
			}
		}
	}
}

// On yields the principals that have a grant with exactly this pattern, in order, starting after the given one.
func (x *Index) On(pattern, after string) iter.Seq[string] {
	return func(yield func(principal string) bool) {
		var space [keySpace]byte
		from := key(space[:0], pattern, separator, after)
		prefix := from[:len(from)-len(after)]
		var c compactCursor
		for c.seek(&x.byPattern, from); c.has(prefix); c.advance() {
			if principal := c.key()[len(prefix):]; principal != after && !yield(strings.Clone(principal)) {
				return
			}
		}
	}
}

// Held yields the principal's grants in order of pattern, starting after the given pattern.
func (x *Index) Held(principal, after string) iter.Seq2[string, string] {
	return func(yield func(pattern, value string) bool) {
		record, _ := x.records.Get(principal)
		if inTree(record) {
			prefix := record
			var c cursor
			c.seek(&x.byPrincipal, prefix+after)
			for ; !c.atEnd && strings.HasPrefix(c.key, prefix); c.advance() {
				if pattern := c.key[len(prefix):]; pattern != after && !yield(pattern, c.value) {
					return
				}
			}
			return
		}
		for off := 0; off < len(record); {
			pattern, value, next := entryAt(record, off)
			if pattern > after && !yield(pattern, value) {
				return
			}
			off = next
		}
	}
}

// Principals yields everyone who has a grant, in order, starting after the given principal.
func (x *Index) Principals(after string) iter.Seq[string] {
	return func(yield func(principal string) bool) {
		var c compactCursor
		for c.seek(&x.principals, after); !c.atEnd; c.advance() {
			if c.key() != after && !yield(strings.Clone(c.key())) {
				return
			}
		}
	}
}

// A Grant is one entry of the index.
type Grant struct{ Principal, Pattern, Value string }

// Grants yields all grants in order of principal and pattern, starting after the given
// one.
func (x *Index) Grants(after Grant) iter.Seq[Grant] {
	return func(yield func(Grant) bool) {
		rest := func(principal, pattern string) bool {
			for pattern, value := range x.Held(principal, pattern) {
				if !yield(Grant{principal, pattern, value}) {
					return false
				}
			}
			return true
		}
		if !rest(after.Principal, after.Pattern) {
			return
		}
		for principal := range x.Principals(after.Principal) {
			if !rest(principal, "") {
				return
			}
		}
	}
}

// Values yields the values of all grants in no particular order. It is the fastest way to read
// all of them.
func (x *Index) Values() iter.Seq[string] {
	return func(yield func(value string) bool) {
		for _, record := range x.records.All() {
			for at := 0; at < len(record) && !inTree(record); {
				var value string
				if _, value, at = entryAt(record, at); !yield(value) {
					return
				}
			}
		}
		var c cursor
		for c.seek(&x.byPrincipal, ""); !c.atEnd; c.advance() {
			if !yield(c.value) {
				return
			}
		}
	}
}

// keySpace is enough for most keys, so that they can be built on the stack.
const keySpace = 256

// key joins the parts in the given space, or in new memory if they do not fit. The result is valid
// only until the space is used again.
func key(space []byte, parts ...string) string {
	for _, part := range parts {
		space = append(space, part...)
	}
	return view(space)
}

// view returns bytes as a string, without a copy. The result is valid only until they change.
func view(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }
