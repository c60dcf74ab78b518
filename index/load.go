package index

import (
	"encoding/binary"
	"slices"
	"strings"
	"sync"
)

// A Loader makes an Index from grants that are already in order, as in a snapshot. It takes a
// fraction of the time of a Builder, which must find a place for each one. The result is the same,
// except for how full the pages are.
type Loader struct {
	principal   string // of the last grant, like the next one
	pattern     []byte
	record      []byte  // of the principal, as a page
	records     []Entry // by principal
	byPrincipal treeLoader[plain]
	principals  treeLoader[compact]
	byPattern   sorter
	prefixes    uint64
	bytes       sizes
}

// IsBefore reports whether all grants so far come before this one.
func (l *Loader) IsBefore(principal, pattern string) bool {
	return l.principal < principal || l.principal == principal && string(l.pattern) < pattern
}

// Add adds a grant. It must come after all others, in order of principal and pattern. The loader keeps none of the texts.
func (l *Loader) Add(principal, pattern, value string) {
	if l.bytes == (sizes{}) {
		l.bytes = rootBytes
	}
	if principal != l.principal {
		l.finishPrincipal()
		l.principal = strings.Clone(principal)
		l.bytes = l.bytes.plus(principalBytes(principal))
	}
	l.bytes = l.bytes.plus(grantBytes(principal, pattern, value))
	l.record, l.pattern = appendEntry(l.record, pattern, value), append(l.pattern[:0], pattern...)
	var space [keySpace]byte
	l.byPattern.add(key(space[:0], pattern, separator, principal), copied(value))
}

func (l *Loader) finishPrincipal() {
	if len(l.record) == 0 {
		return
	}
	record := page(l.record)
	if len(record) > maxRecord {
		prefix := treePrefix(l.prefixes)
		l.prefixes++
		for off := 0; off < len(record); {
			pattern, value, next := entryAt(record, off)
			l.byPrincipal.add(prefix+pattern, value)
			off = next
		}
		record = prefix
	}
	l.records = append(l.records, Entry{l.principal, record})
	l.principals.add(l.principal, "")
	l.record = l.record[:0]
}

// Index returns the index. Do not use the loader afterwards.
func (l *Loader) Index() Index {
	l.finishPrincipal()
	x := Index{byPrincipal: l.byPrincipal.tree(), principals: l.principals.tree(), prefixes: l.prefixes, bytes: l.bytes}
	var loading sync.WaitGroup
	loading.Go(func() { x.records, l.records = LoadTable(l.records), nil })
	var byPattern treeLoader[compact]
	for key, value := range l.byPattern.all() {
		byPattern.add(key, value)
	}
	x.byPattern = byPattern.tree()
	loading.Wait()
	return x
}

func appendEntry(p []byte, key, value string) []byte {
	p = append(binary.AppendUvarint(p, uint64(len(key))), key...)
	return append(binary.AppendUvarint(p, uint64(len(value))), value...)
}

// entryBytes is what appendEntry appends.
func entryBytes(key, value string) int {
	return uvarintLen(len(key)) + len(key) + uvarintLen(len(value)) + len(value)
}

// An Entry is a key of a [Table] with its value.
type Entry struct{ Key, Value string }

func byKey(a, b Entry) int { return strings.Compare(a.Key, b.Key) }

// LoadTable makes a table from entries in order of their keys. It takes much less time than to put
// one after the other.
func LoadTable(entries []Entry) (t Table) {
	if len(entries) == 0 {
		return t
	}
	for _, e := range entries {
		t.bytes += entryBytes(e.Key, e.Value)
	}
	t.buckets, t.len = (t.bytes+bucketBytes-1)/bucketBytes, len(entries)
	// The entries of each bucket are linked, in order. 0 ends a list, so all places count from 1.
	firsts, next := make([]int, t.buckets), make([]int, len(entries))
	for i, e := range slices.Backward(entries) {
		b := t.bucket(e.Key)
		firsts[b], next[i] = i+1, firsts[b]
	}
	var p []byte
	for part := range slices.Chunk(firsts, groupChunks*chunkBuckets) {
		g := new(group)
		for chunk := range slices.Chunk(part, chunkBuckets) {
			loaded := make([]bucket, len(chunk))
			for i, at := range chunk {
				for p = p[:0]; at > 0; at = next[at-1] {
					p = appendEntry(p, entries[at-1].Key, entries[at-1].Value)
				}
				loaded[i] = newBucket(page(p))
			}
			g.chunks = append(g.chunks, loaded)
		}
		t.groups = append(t.groups, g)
	}
	return t
}

const (
	// Trees are loaded only so full that the first writes need not split them.
	loadedPage   = maxPage * 3 / 4
	loadedFanout = maxFanout * 3 / 4
)

// A treeLoader makes a tree of keys in order.
type treeLoader[L layout] struct {
	len   int
	last  string
	page  []byte
	pages []page
	keys  []string // between the pages
}

func (l *treeLoader[L]) add(key, value string) {
	var layout L
	filled := len(l.page)
	if l.page = layout.appendEntry(l.page, l.last, key, value); filled > 0 && len(l.page) > loadedPage {
		l.pages = append(l.pages, page(l.page[:filled]))
		l.keys = append(l.keys, shortestBetween(l.last, key))
		l.page = layout.appendEntry(l.page[:0], "", key, value)
	}
	l.last = key
	l.len++
}

func (l *treeLoader[L]) tree() tree[L] {
	if l.len == 0 {
		return tree[L]{}
	}
	pages, keys := append(l.pages, page(l.page)), l.keys
	var nodes []*node
	var between []string
	for _, part := range parts(len(pages)) {
		nodes = append(nodes, &node{keys: slices.Clone(keys[part.from : part.to-1]), pages: slices.Clone(pages[part.from:part.to])})
		if part.to < len(pages) {
			between = append(between, keys[part.to-1])
		}
	}
	for len(nodes) > 1 {
		below, keys := nodes, between
		nodes, between = nil, nil
		for _, part := range parts(len(below)) {
			nodes = append(nodes, &node{keys: slices.Clone(keys[part.from : part.to-1]), nodes: slices.Clone(below[part.from:part.to])})
			if part.to < len(below) {
				between = append(between, keys[part.to-1])
			}
		}
	}
	return tree[L]{nodes[0], l.len}
}

type part struct{ from, to int }

// parts divides n children among as few nodes as possible, evenly.
func parts(n int) []part {
	count := (n + loadedFanout - 1) / loadedFanout
	all := make([]part, count)
	for i := range all {
		all[i] = part{i * n / count, (i + 1) * n / count}
	}
	return all
}
