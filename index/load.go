package index

import (
	"cmp"
	"encoding/binary"
	"runtime"
	"slices"
	"strings"
	"sync"
)

// A Loader makes an Index from grants that are already in order, as in a snapshot. It takes a
// fraction of the time of a Builder, which must find a place for each one. The result is the same,
// except for how full the pages are.
type Loader struct {
	principal    []byte // of the last grant, like the next one
	pattern      []byte
	record       []byte // of the principal, as a page
	grants       int
	samples      []string // of the patterns
	byPrincipal  treeLoader[plain]
	prefixes     uint64
	batch, spare []byte // records by principal, for store

	// The rest belongs to store, which runs on another core while a large index is read.
	storing    sync.WaitGroup
	records    spool
	principals treeLoader[compact]
	bytes      sizes
}

// batchBytes is how much is handed to store at a time.
const batchBytes = 1 << 20

const (
	// sampleInterval is prime, so that it does not always pick the same one of each principal's grants.
	sampleInterval = 1021
	// minSamples is how many samples an index needs to be sorted on two cores.
	minSamples = 16
)

// IsBefore reports whether all grants so far come before this one.
func (l *Loader) IsBefore(principal, pattern string) bool {
	return cmp.Or(strings.Compare(view(l.principal), principal), strings.Compare(view(l.pattern), pattern)) < 0
}

// Add adds a grant. It must come after all others, in order of principal and pattern. The loader keeps none of the texts.
func (l *Loader) Add(principal, pattern, value string) {
	if l.grants++; principal != view(l.principal) {
		l.finishPrincipal()
		l.principal = append(l.principal[:0], principal...)
	}
	if l.grants%sampleInterval == 0 {
		l.samples = append(l.samples, strings.Clone(pattern))
	}
	l.record, l.pattern = appendEntry(l.record, pattern, value), append(l.pattern[:0], pattern...)
}

// finishPrincipal queues the principal's record. If that is a prefix in the tree, the grants follow, each as a record of its own.
func (l *Loader) finishPrincipal() {
	principal, record := view(l.principal), view(l.record)
	if len(record) > maxRecord {
		prefix := treePrefix(l.prefixes)
		l.prefixes++
		l.queue(principal, prefix)
		for off := 0; off < len(record); {
			pattern, value, next := entryAt(record, off)
			l.byPrincipal.add(value, prefix, pattern)
			l.queue(principal, record[off:next])
			off = next
		}
	} else if record != "" {
		l.queue(principal, record)
	}
	l.record = l.record[:0]
}

func (l *Loader) queue(principal string, record page) {
	if l.batch = appendEntry(l.batch, principal, record); len(l.batch) >= batchBytes {
		l.storing.Wait()
		batch := l.batch
		l.batch, l.spare = l.spare[:0], batch
		l.storing.Go(func() { l.store(view(batch)) })
	}
}

// store spools a batch of records, and accounts for their principals and grants.
func (l *Loader) store(batch page) {
	for at := 0; at < len(batch); {
		var principal, record string
		principal, record, at = entryAt(batch, at)
		l.records.add(principal, record)
		uuids := countUUIDs(principal)
		if l.principals.len == 0 || principal != view(l.principals.key) {
			l.principals.add("", principal)
			l.bytes = l.bytes.plus(principalBytesOf(principal, uuids))
		}
		for off := 0; off < len(record) && !inTree(record); {
			var pattern, value string
			pattern, value, off = entryAt(record, off)
			l.bytes = l.bytes.plus(grantBytesOf(principal, uuids, pattern, value))
		}
	}
}

// Index returns the index. Do not use the loader afterwards.
func (l *Loader) Index() Index {
	l.finishPrincipal()
	l.storing.Wait()
	l.store(view(l.batch))
	l.records.flush()
	x := Index{byPrincipal: l.byPrincipal.tree(), principals: l.principals.tree(), prefixes: l.prefixes}
	if l.grants > 0 {
		x.bytes = l.bytes.plus(rootBytes)
	}
	var loading sync.WaitGroup
	loading.Go(func() { x.records = l.loadRecords() })
	x.byPattern = l.loadByPattern()
	loading.Wait()
	*l = Loader{}
	return x
}

// loadByPattern builds the two halves of a large tree at the same time.
func (l *Loader) loadByPattern() tree[compact] {
	var median string
	if len(l.samples) >= minSamples {
		slices.Sort(l.samples)
		median = l.samples[len(l.samples)/2]
	}
	below, rest := l.records.refs(l.grants, median)
	if len(below) == 0 {
		return l.pagesByPattern(rest).tree()
	}
	done := make(chan *treeLoader[compact], 1)
	go func() { done <- l.pagesByPattern(rest) }()
	all := l.pagesByPattern(below)
	all.join(median, <-done)
	return all.tree()
}

func (l *Loader) pagesByPattern(refs []ref) *treeLoader[compact] {
	var pages treeLoader[compact]
	records := spool{full: l.records.full} // with its own decoded grants
	records.inOrder(refs, make([]ref, len(refs)), 0, func(g Grant) {
		pages.add(copied(g.Value), g.Pattern, separator, g.Principal)
	})
	return &pages
}

func (l *Loader) loadRecords() Table {
	records := make([]Entry, 0, l.principals.len)
	for _, e := range l.records.all() {
		if len(records) == 0 || e.Key != records[len(records)-1].Key {
			records = append(records, e)
		}
	}
	return LoadTable(records)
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
	order, ends := t.byBucket(entries)
	var p []byte
	start := 0
	for part := range slices.Chunk(ends, groupChunks*chunkBuckets) {
		g := new(group)
		for chunk := range slices.Chunk(part, chunkBuckets) {
			fetchEntries(entries, order[start:chunk[len(chunk)-1]])
			loaded := make([]bucket, len(chunk))
			for i, end := range chunk {
				for p = p[:0]; start < end; start++ {
					p = appendEntry(p, entries[order[start]].Key, entries[order[start]].Value)
				}
				loaded[i] = newBucket(page(p))
			}
			g.chunks = append(g.chunks, loaded)
		}
		t.groups = append(t.groups, g)
	}
	return t
}

// byBucket returns the positions of the entries in order of bucket and key, and where those of each bucket end.
func (t *Table) byBucket(entries []Entry) (order []uint32, ends []int) {
	buckets, next := make([]uint32, len(entries)), make([]int, t.buckets)
	for i, e := range entries {
		buckets[i] = uint32(t.bucket(e.Key))
	}
	for _, b := range buckets {
		next[b]++
	}
	start := 0
	for b, count := range next {
		next[b], start = start, start+count
	}
	order = make([]uint32, len(entries))
	for i, b := range buckets {
		order[next[b]] = uint32(i)
		next[b]++
	}
	return order, next
}

// fetchEntries is like spool.fetch.
func fetchEntries(entries []Entry, positions []uint32) {
	var sum byte
	for _, i := range positions {
		sum += touch(entries[i].Key, 0) + touch(entries[i].Value, 0) + touch(entries[i].Value, 2*cacheLine)
	}
	runtime.KeepAlive(sum)
}

const (
	// Trees are loaded only so full that the first writes need not split them.
	loadedPage   = maxPage * 5 / 6
	loadedFanout = maxFanout * 3 / 4
)

// A treeLoader makes a tree of keys in order.
type treeLoader[L layout] struct {
	len       int
	key, last []byte
	page      []byte
	pages     []page
	keys      []string // between the pages
}

// add adds an entry whose key is the concatenation of the parts.
func (l *treeLoader[L]) add(value string, parts ...string) {
	l.key, l.last = l.last[:0], l.key
	for _, part := range parts {
		l.key = append(l.key, part...)
	}
	key, last := view(l.key), view(l.last)
	var layout L
	filled := len(l.page)
	if l.page = layout.appendEntry(l.page, last, key, value); filled > 0 && len(l.page) > loadedPage {
		l.pages = append(l.pages, page(l.page[:filled]))
		l.keys = append(l.keys, shortestBetween(last, key))
		l.page = layout.appendEntry(l.page[:0], "", key, value)
	}
	l.len++
}

// join appends the entries of another loader. Neither may be empty, and between has to separate their keys.
func (l *treeLoader[L]) join(between string, next *treeLoader[L]) {
	l.pages = append(append(l.pages, page(l.page)), next.pages...)
	l.keys = append(append(l.keys, between), next.keys...)
	l.page, l.key, l.len = next.page, next.key, l.len+next.len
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
