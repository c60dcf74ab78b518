package index

import "strings"

// A compactCursor is a cursor for a tree with the compact layout. It uses heap memory only for keys above keySpace.
type compactCursor struct {
	position
	short [keySpace]byte // the current key, unless long is set
	long  []byte
	size  int // of the key
	value string
	atEnd bool
}

// key returns the current key. It is valid only until the cursor moves: clone what a caller gets.
func (c *compactCursor) key() string { return view(c.buffer()) }

func (c *compactCursor) buffer() []byte {
	if c.long != nil {
		return c.long[:c.size]
	}
	return c.short[:c.size]
}

// has reports whether the cursor is at a key with this prefix.
func (c *compactCursor) has(prefix string) bool {
	return !c.atEnd && strings.HasPrefix(c.key(), prefix)
}

// write replaces the key from an offset on.
func (c *compactCursor) write(off int, text string) {
	if c.size = off; off+len(text) > cap(c.buffer()) {
		long := make([]byte, 2*(off+len(text)))
		copy(long, c.buffer())
		c.long = long
	}
	c.size += len(text)
	copy(c.buffer()[off:], text)
}

// seek moves to the first entry whose key is not below the given one.
func (c *compactCursor) seek(t *tree[compact], key string) {
	if c.atEnd = t.root == nil; !c.atEnd {
		c.depth = 0
		c.descend(t.root, key)
		c.scan(0, key)
	}
}

// ahead is like seek, for a key above the current one.
func (c *compactCursor) ahead(t *tree[compact], key string) {
	if c.approach(t.root, key); c.next > 0 {
		c.scan(commonPrefix(c.key(), key), key)
	} else {
		c.scan(0, key)
	}
}

// scan moves forward to the first entry whose key is not below the given one, which shares so many bytes with the entry before c.next.
func (c *compactCursor) scan(shared int, key string) {
	at := locate(c.page, c.next, shared, key)
	c.next = at.off
	c.write(0, key[:at.before]) // the entry shares no more than that with its predecessor
	c.advance()
}

// skip is like cursor.skip. It rebuilds only the key at which it stops.
func (c *compactCursor) skip(wanted Wanted) bool {
	if c.atEnd || wanted.stopsAt(c.value) {
		return !c.atEnd
	}
	var passed [maxSkipped]keyDelta
	// This loop inlines compactAt and keeps the position in local variables, which saves a tenth of a search for a rare permission.
	n, p, off, value := 0, c.page, c.next, c.value
	for stops := false; !stops && n < maxSkipped; n++ {
		if off == len(p) {
			if c.next = off; !c.hasNext() {
				return false
			}
			p, off = c.page, c.next
		}
		var size int
		unwanted := value
		passed[n].shared, off = uvarint(p, off)
		size, off = uvarint(p, off)
		passed[n].suffix = p[off : off+size]
		size, off = uvarint(p, off+size)
		value, off = p[off:off+size], off+size
		stops = value != unwanted && wanted.stopsAt(value)
	}
	c.next, c.value = off, value
	// An entry contributes to the last key only if it shares less than all entries after it.
	first := n - 1
	for i := first - 1; i >= 0 && passed[first].shared > 0; i-- {
		if passed[i].shared < passed[first].shared {
			first--
			passed[first] = passed[i]
		}
	}
	for _, delta := range passed[first:n] {
		c.apply(delta)
	}
	return true
}

// advance moves to the next entry.
func (c *compactCursor) advance() {
	if c.hasNext() {
		var delta keyDelta
		delta.shared, delta.suffix, c.value, c.next = compactAt(c.page, c.next)
		c.apply(delta)
	}
}

// hasNext turns the page if necessary, and reports whether there is an entry at c.next.
func (c *compactCursor) hasNext() bool {
	c.atEnd = c.next == len(c.page) && !c.nextPage()
	return !c.atEnd
}

// A keyDelta is a key as an entry stores it.
type keyDelta struct {
	shared int
	suffix string
}

func (c *compactCursor) apply(delta keyDelta) {
	var text string
	var uuid [uuidText]byte
	for c.size = delta.shared; delta.suffix != ""; c.write(c.size, text) {
		text, delta.suffix = cutToken(delta.suffix, &uuid)
	}
}
