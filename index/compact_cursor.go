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

// skip is like cursor.skip.
func (c *compactCursor) skip(wanted Wanted) bool {
	for range maxSkipped {
		if c.atEnd || wanted.stopsAt(c.value) {
			break
		}
		c.advance()
	}
	return !c.atEnd
}

// advance moves to the next entry.
func (c *compactCursor) advance() {
	if c.atEnd = c.next == len(c.page) && !c.nextPage(); c.atEnd {
		return
	}
	var suffix, text string
	var uuid [uuidText]byte
	for c.size, suffix, c.value, c.next = compactAt(c.page, c.next); suffix != ""; c.write(c.size, text) {
		text, suffix = cutToken(suffix, &uuid)
	}
}
