package index

import (
	"encoding/binary"
	"math/bits"
	"strings"
)

// compact is the layout of the trees that a check does not read. It stores a key without the prefix that it shares with the key
// before it, and UUIDs in 16 bytes. A reader must therefore rebuild each key that it needs.
//
// An entry is the length of the shared prefix, as a uvarint, followed by a plain entry whose key is the encoded suffix. The prefix is
// always as long as possible, which locate relies on. A suffix is a sequence of tokens, each starting with one byte:
//
//   - up to maxLiteral: that many bytes follow as they are;
//   - uuidToken + n: a packed UUID follows. Its first n characters belong to the shared prefix.
type compact struct{}

const (
	// maxUUIDShared is the most that a packed UUID can share with the key before it. Beyond that, its remaining text is shorter.
	maxUUIDShared = uuidText - uuidPacked - 2
	uuidToken     = 255 - maxUUIDShared
	maxLiteral    = uuidToken - 1
)

// compactAt returns the entry at an offset, and the offset of the next one.
func compactAt(p page, off int) (shared int, suffix, value string, next int) {
	shared, off = uvarint(p, off)
	suffix, value, next = entryAt(p, off)
	return shared, suffix, value, next
}

// appendCompact appends an entry whose key shares so many bytes with the key before it.
func appendCompact(p []byte, shared int, key, value string) []byte {
	var space [keySpace]byte
	suffix, done := space[:0], shared
	for at := findUUID(key, max(0, shared-maxUUIDShared)); at >= 0; at = findUUID(key, done) {
		if at > done {
			suffix, done = appendLiteral(suffix, key[done:at]), at
		}
		suffix, done = appendPacked(append(suffix, byte(uuidToken+done-at)), key[at:]), at+uuidText
	}
	return appendEntry(binary.AppendUvarint(p, uint64(shared)), view(appendLiteral(suffix, key[done:])), value)
}

func appendLiteral(suffix []byte, text string) []byte {
	for text != "" {
		n := min(len(text), maxLiteral)
		suffix, text = append(append(suffix, byte(n)), text[:n]...), text[n:]
	}
	return suffix
}

// cutToken returns the text of a suffix's first token, which may be in uuid, and the other tokens.
func cutToken(suffix string, uuid *[uuidText]byte) (text, rest string) {
	n := int(suffix[0])
	if n <= maxLiteral {
		return suffix[1 : 1+n], suffix[1+n:]
	}
	unpackUUID(uuid, suffix[1:])
	return view(uuid[n-uuidToken:]), suffix[1+uuidPacked:]
}

// appendSuffix appends the text of a suffix.
func appendSuffix(key []byte, suffix string) []byte {
	var uuid [uuidText]byte
	for suffix != "" {
		var text string
		text, suffix = cutToken(suffix, &uuid)
		key = append(key, text...)
	}
	return key
}

// compareSuffix compares the text of a suffix with a string, and returns the length of their common prefix.
func compareSuffix(suffix, s string) (common, order int) {
	var uuid [uuidText]byte
	for suffix != "" {
		var text string
		text, suffix = cutToken(suffix, &uuid)
		n := commonPrefix(text, s[common:])
		if common += n; n < len(text) {
			if common < len(s) && text[n] < s[common] {
				return common, -1
			}
			return common, 1
		}
	}
	if common < len(s) {
		return common, -1
	}
	return common, 0
}

// commonPrefix returns the length of the longest prefix of both strings.
func commonPrefix(a, b string) (n int) {
	size := min(len(a), len(b))
	for ; n+8 <= size; n += 8 {
		if differ := binary.LittleEndian.Uint64([]byte(a[n:n+8])) ^ binary.LittleEndian.Uint64([]byte(b[n:n+8])); differ != 0 {
			return n + bits.TrailingZeros64(differ)/8
		}
	}
	for n < size && a[n] == b[n] {
		n++
	}
	return n
}

// A place is where a key belongs in a compact page.
type place struct {
	off           int // of the first entry whose key is not below it, or len(page)
	before, after int // how many bytes it shares with the entry before off, and with the one at off
	found         bool
}

// locate finds the place of a key. It starts at an offset, where the key is above the previous entry and shares so many bytes with it.
// Only an entry that shares exactly as many must be decoded: one that shares more is below the key, and one that shares fewer is above.
func locate(p page, off, before int, key string) place {
	for off < len(p) {
		shared, suffix, _, next := compactAt(p, off)
		if shared < before {
			return place{off, before, shared, false}
		}
		if shared == before {
			common, order := compareSuffix(suffix, key[before:])
			if order >= 0 {
				return place{off, before, before + common, order == 0}
			}
			before += common
		}
		off = next
	}
	return place{off, before, 0, false}
}

// appendRest appends the entries of a page from an offset on. The first of them follows another key now, and shares so many bytes with
// it. old starts with the prefix that the entry omits so far.
func appendRest(to []byte, p page, off int, old string, shared int) []byte {
	if off == len(p) {
		return to
	}
	was, suffix, value, next := compactAt(p, off)
	if was == shared {
		return append(to, p[off:]...)
	}
	var space [keySpace]byte
	key := appendSuffix(append(space[:0], old[:was]...), suffix)
	return append(appendCompact(to, shared, view(key), value), p[next:]...)
}

// pageSpace is enough to build most pages on the stack.
const pageSpace = maxPage + keySpace

func (compact) appendEntry(p []byte, previous, key, value string) []byte {
	return appendCompact(p, commonPrefix(previous, key), key, value)
}

func (compact) with(p page, key, value string) (_ page, added bool) {
	var space [pageSpace]byte
	at := locate(p, 0, 0, key)
	next := appendCompact(append(space[:0], p[:at.off]...), at.before, key, value)
	if at.found {
		_, _, _, end := compactAt(p, at.off)
		return page(append(next, p[end:]...)), false
	}
	return page(appendRest(next, p, at.off, key, at.after)), true
}

func (compact) without(p page, key string) (_ page, removed bool) {
	at := locate(p, 0, 0, key)
	if !at.found {
		return p, false
	}
	_, _, _, end := compactAt(p, at.off)
	if end == len(p) {
		return strings.Clone(p[:at.off]), true
	}
	var space [pageSpace]byte
	shared, _ := uvarint(p, end)
	return page(appendRest(append(space[:0], p[:at.off]...), p, end, key, min(shared, at.before))), true
}

func (compact) split(p page) (left, right page, separator string) {
	var keys [keySpace]byte
	key := keys[:0]
	for off := 0; off < len(p); {
		shared, suffix, _, next := compactAt(p, off)
		key = appendSuffix(key[:shared], suffix)
		if off > 0 && (next > len(p)/2 || next == len(p)) {
			var space [pageSpace]byte
			return strings.Clone(p[:off]), page(appendRest(space[:0], p, off, view(key), 0)), string(key[:shared+1])
		}
		off = next
	}
	return p, "", ""
}

func (compact) join(left, right page) page {
	var keys [keySpace]byte
	_, suffix, _, _ := compactAt(right, 0)
	at := locate(left, 0, 0, view(appendSuffix(keys[:0], suffix)))
	var space [pageSpace]byte
	return page(appendRest(append(space[:0], left...), right, 0, "", at.before))
}
