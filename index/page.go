package index

import (
	"encoding/binary"
	"strings"
)

// A page is a leaf of the tree: entries in order of their keys, packed into one string. An entry is
// the length of the key, the key, the length of the value, and the value. Lengths are uvarints.
// This costs two bytes for each entry, where pointers cost dozens, and a reader goes through one
// piece of memory. A page never changes: edits write a new one.
type page = string

// maxPage is the size, in bytes, above which a page is split. Sizes from 256 to 4,096 were
// measured. Larger pages save little memory, and make checks and writes slower.
const maxPage = 768

// maxJoined is the size up to which two neighbouring pages are joined after a deletion.
const maxJoined = maxPage * 3 / 4

// A layout is a way to store the entries of a tree in pages: plain or compact.
type layout interface {
	// appendEntry appends an entry whose key is above the previous one. That is empty at the start of a page.
	appendEntry(p []byte, previous, key, value string) []byte
	// with returns the page with an entry, and whether its key is new.
	with(p page, key, value string) (_ page, added bool)
	// without returns the page without a key, and whether it was there.
	without(p page, key string) (_ page, removed bool)
	// split cuts a page in two near the middle. If it has only one entry, right is empty.
	split(p page) (left, right page, separator string)
	// join is the inverse of split.
	join(left, right page) page
}

// plain is the layout that stores keys as they are, so that readers need not copy them.
type plain struct{}

func (plain) appendEntry(p []byte, _, key, value string) []byte { return appendEntry(p, key, value) }

func (plain) with(p page, key, value string) (_ page, added bool) {
	start, end, found := search(p, key)
	return replace(p, start, end, key, value), !found
}

func (plain) without(p page, key string) (_ page, removed bool) {
	start, end, found := search(p, key)
	if !found {
		return p, false
	}
	return cut(p, start, end), true
}

func (plain) join(left, right page) page { return left + right }

// cut returns the page without the bytes from start to end. The result never keeps the old page alive.
func cut(p page, start, end int) page {
	if start == 0 || end == len(p) {
		return strings.Clone(p[:start] + p[end:])
	}
	return p[:start] + p[end:]
}

// entryAt returns the entry at an offset, and the offset of the next one.
func entryAt(p page, off int) (key, value string, next int) {
	n, off := uvarint(p, off)
	key, off = p[off:off+n], off+n
	n, off = uvarint(p, off)
	return key, p[off : off+n], off + n
}

func uvarint(s string, off int) (n, next int) {
	if b := s[off]; b < 0x80 {
		return int(b), off + 1
	}
	for shift := 0; ; shift += 7 {
		b := s[off]
		off++
		n |= int(b&0x7f) << shift
		if b < 0x80 {
			return n, off
		}
	}
}

func uvarintLen(n int) int {
	size := 1
	for ; n >= 0x80; n >>= 7 {
		size++
	}
	return size
}

// search returns the offset of the first entry whose key is not below the given one, and that of
// the entry after it. found says whether the keys are equal. If there is no such entry, start is
// len(p).
func search(p page, key string) (start, end int, found bool) {
	for start < len(p) {
		k, _, next := entryAt(p, start)
		if k == key {
			return start, next, true
		}
		if k > key {
			break
		}
		start = next
	}
	return start, start, false
}

// replace returns the page with an entry in place of the bytes from start to end.
func replace(p page, start, end int, key, value string) page {
	var b strings.Builder
	b.Grow(start + len(p) - end + entryBytes(key, value))
	b.WriteString(p[:start])
	var n [binary.MaxVarintLen64]byte
	b.Write(n[:binary.PutUvarint(n[:], uint64(len(key)))])
	b.WriteString(key)
	b.Write(n[:binary.PutUvarint(n[:], uint64(len(value)))])
	b.WriteString(value)
	b.WriteString(p[end:])
	return b.String()
}

func (plain) split(p page) (left, right page, separator string) {
	var last string
	for off := 0; off < len(p); {
		key, _, next := entryAt(p, off)
		if off > 0 && (next > len(p)/2 || next == len(p)) {
			return strings.Clone(p[:off]), strings.Clone(p[off:]), shortestBetween(last, key)
		}
		last, off = key, next
	}
	return p, "", ""
}

// shortestBetween returns the shortest prefix of high that sorts after low.
func shortestBetween(low, high string) string {
	return strings.Clone(high[:commonPrefix(low, high)+1])
}
