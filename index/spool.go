package index

import (
	"encoding/binary"
	"iter"
	"math/bits"
	"runtime"
	"slices"
)

// A spool holds the records of a Loader, in order of principal, until both the table and the tree by pattern are built from them.
// It is a list of large plain pages, so that it costs the allocator and the garbage collector next to nothing.
type spool struct {
	full []page
	last []byte
	// decoded has the grants of the group that is being sorted, if that is small. The page of its refs is then a position here.
	decoded []Grant
}

// spoolPage is the size of those pages. Only a page with a single entry can be larger.
const spoolPage = 32 << 10

func (s *spool) add(principal string, record page) {
	if len(s.last)+entryBytes(principal, record) > spoolPage {
		s.flush()
		s.last = make([]byte, 0, spoolPage) // only now, since most projects are small
	}
	s.last = appendEntry(s.last, principal, record)
}

// flush ends the last page. The spool can be read only after that.
func (s *spool) flush() {
	if len(s.last) > 0 {
		s.full, s.last = append(s.full, view(s.last)), nil
	}
}

// A ref points to a grant in a spool. Sorting refs moves 16 bytes for each grant, and compares numbers.
type ref struct {
	word   uint64 // eight bytes of the pattern
	page   uint32
	record uint16 // offset in the page
	entry  uint16 // offset in the record
}

// all yields the records, each with a ref to its start.
func (s *spool) all() iter.Seq2[ref, Entry] {
	return func(yield func(ref, Entry) bool) {
		for i, p := range s.full {
			for off := 0; off < len(p); {
				principal, record, next := entryAt(p, off)
				if !yield(ref{page: uint32(i), record: uint16(off)}, Entry{principal, record}) {
					return
				}
				off = next
			}
		}
	}
}

func (s *spool) pattern(r ref) string {
	if len(s.decoded) > 0 {
		return s.decoded[r.page].Pattern
	}
	return s.grant(r).Pattern
}

func (s *spool) grant(r ref) (g Grant) {
	if len(s.decoded) > 0 {
		return s.decoded[r.page]
	}
	principal, record, _ := entryAt(s.full[r.page], int(r.record))
	g.Pattern, g.Value, _ = entryAt(record, int(r.entry))
	g.Principal = principal
	return g
}

// refs returns a ref for each of so many grants, with the first word of its pattern: those below a pivot pattern, and the rest.
func (s *spool) refs(grants int, pivot string) (below, rest []ref) {
	refs, low, high := make([]ref, grants), 0, grants
	for r, e := range s.all() {
		for off := 0; off < len(e.Value) && !inTree(e.Value); {
			pattern, _, next := entryAt(e.Value, off)
			r.word, r.entry = wordAt(pattern, 0), uint16(off)
			if pattern < pivot {
				refs[low] = r
				low++
			} else {
				high--
				refs[high] = r
			}
			off = next
		}
	}
	slices.Reverse(refs[high:])
	return refs[:low], refs[high:]
}

// wordAt returns eight bytes of a pattern as a number that sorts like them. It pads them with zeros, which no pattern contains.
func wordAt(pattern string, off int) uint64 {
	if off+8 <= len(pattern) {
		return binary.BigEndian.Uint64([]byte(pattern[off : off+8]))
	}
	var word [8]byte
	copy(word[:], pattern[min(off, len(pattern)):])
	return binary.BigEndian.Uint64(word[:])
}

// inOrder calls visit for grants in order of pattern and principal. Their refs are in order of principal. Their patterns are equal up to an
// offset, and the refs have the word that follows. The space is as large as refs.
//
// It sorts by those words, and then each group with the same word by the first word that differs within it. A group is visited as soon as
// it is sorted, while its grants are still in the processor's cache.
func (s *spool) inOrder(refs, space []ref, off int, visit func(Grant)) {
	sortWords(refs, space)
	fetched := 0 // how many of the refs
	for len(refs) > 0 {
		n := 1
		for n < len(refs) && refs[n].word == refs[0].word {
			n++
		}
		if fetched < n && len(s.decoded) == 0 {
			fetched = min(max(n, fetchedAtATime), len(refs))
			s.fetch(refs[:min(fetched, maxFetched)])
		}
		if group := refs[:n]; n > 1 && byte(group[0].word) != 0 {
			isDecoded := s.decode(group)
			if s.inOrder(group, space, s.nextWords(group, off+8), visit); isDecoded {
				s.decoded = s.decoded[:0]
			}
		} else {
			for _, r := range group {
				visit(s.grant(r))
			}
		}
		refs, fetched = refs[n:], fetched-n
	}
}

// decode decodes the grants of a small group once, for all the passes that sort it, and reports whether it did.
func (s *spool) decode(refs []ref) bool {
	if len(refs) > maxFetched || len(s.decoded) > 0 {
		return false
	}
	decoded := s.decoded
	for i, r := range refs {
		decoded, refs[i].page = append(decoded, s.grant(r)), uint32(i)
	}
	s.decoded = decoded
	return true
}

// A fetch takes enough refs for their cache misses to overlap, and no more than the cache keeps.
const (
	fetchedAtATime = 64
	maxFetched     = 2048
)

// fetch brings grants into the processor's cache. Decoding one by one would wait for each miss, which takes longer than all other work.
func (s *spool) fetch(refs []ref) {
	var sum byte
	for _, r := range refs {
		record := s.full[r.page][r.record:]
		sum += touch(record, 0) + touch(record, int(r.entry)+cacheLine)
	}
	runtime.KeepAlive(sum)
}

const cacheLine = 64

// touch reads a byte from each of two cache lines at an offset, or from the end of the string.
func touch(s string, off int) byte {
	if s == "" {
		return 0
	}
	return s[min(off, len(s)-1)] + s[min(off+cacheLine, len(s)-1)]
}

// sortWords is a stable radix sort. With millions of refs, it is several times faster than slices.SortFunc.
func sortWords(refs, space []ref) {
	if len(refs) <= 64 {
		for i, r := range refs {
			for ; i > 0 && r.word < refs[i-1].word; i-- {
				refs[i] = refs[i-1]
			}
			refs[i] = r
		}
		return
	}
	var differ uint64
	for _, r := range refs {
		differ |= r.word ^ refs[0].word
	}
	if differ == 0 {
		return
	}
	shift := max(bits.Len64(differ)-8, 0)
	var next [256]int // for each digit: how many have it, then where the next one goes
	for _, r := range refs {
		next[byte(r.word>>shift)]++
	}
	start := 0
	for digit, count := range next {
		next[digit], start = start, start+count
	}
	for _, r := range refs {
		digit := byte(r.word >> shift)
		space[next[digit]] = r
		next[digit]++
	}
	copy(refs, space)
	start = 0
	for _, end := range next {
		sortWords(refs[start:end], space)
		start = end
	}
}

// nextWords gives the refs the words behind the common prefix of their patterns, and returns its length, which is at least from.
// It reads each pattern once, because a large group does not stay in the processor's cache.
func (s *spool) nextWords(refs []ref, from int) (off int) {
	type run struct {
		refs   []ref
		common string // that their words follow
	}
	runs := make([]run, 0, 8) // that were read while the common prefix was longer
	common, start := s.pattern(refs[0])[from:], 0
	for i, r := range refs {
		if i >= maxFetched && i%fetchedAtATime == 0 { // inOrder has fetched the first ones
			s.fetch(refs[i:min(i+fetchedAtATime, len(refs))])
		}
		rest := s.pattern(r)[from:]
		if n := commonPrefix(common, rest); n < len(common) {
			runs = append(runs, run{refs[start:i], common})
			common, start = common[:n], i
		}
		refs[i].word = wordAt(rest, len(common))
	}
	for _, r := range runs {
		prependToWords(r.refs, r.common[len(common):])
	}
	return from + len(common)
}

// prependToWords shifts a prefix into the front of each word, and drops the bytes that no longer fit.
func prependToWords(refs []ref, prefix string) {
	high := wordAt(prefix, 0)
	for i := range refs {
		refs[i].word = high | refs[i].word>>(8*len(prefix))
	}
}
