package index

// maxHeight is more levels than any tree has. A root splits only when the tree has grown by a
// factor of 32 at least.
const maxHeight = 12

// A position is a place in a tree, whatever its layout.
type position struct {
	path  [maxHeight]step
	depth int
	page  page
	next  int // offset of the next entry
}

// A cursor walks through a plain tree in the order of its keys. It uses no heap memory.
type cursor struct {
	position
	key   string
	value string
	atEnd bool
}

type step struct {
	node *node
	at   int
}

// seek moves to the first entry whose key is not below the given one.
func (c *cursor) seek(t *tree[plain], key string) {
	c.depth, c.atEnd = 0, t.root == nil
	if !c.atEnd {
		c.descend(t.root, key)
		c.scan(key)
	}
}

// ahead is like seek, for a key above the current one.
func (c *cursor) ahead(t *tree[plain], key string) {
	c.approach(t.root, key)
	c.scan(key)
}

// approach moves to the page of a key above the current one, unless it is there already. It starts at the lowest node that can have the
// key, because the key is often near.
func (c *position) approach(root *node, key string) {
	for depth := c.depth; depth > 0; depth-- {
		top := c.path[depth-1]
		if top.at == len(top.node.keys) || key >= top.node.keys[top.at] {
			continue
		}
		if depth < c.depth {
			c.depth = depth
			c.descend(top.node.nodes[top.at], key)
		}
		return
	}
	c.depth = 0
	c.descend(root, key)
}

// descend moves to the start of the key's page.
func (c *position) descend(n *node, key string) {
	for {
		i := n.child(key)
		c.path[c.depth] = step{n, i}
		c.depth++
		if len(n.nodes) == 0 {
			c.page, c.next = n.pages[i], 0
			return
		}
		n = n.nodes[i]
	}
}

// scan moves forward to the first entry whose key is not below the given one.
func (c *cursor) scan(key string) {
	for {
		c.advance()
		if c.atEnd || c.key >= key {
			return
		}
	}
}

// Wanted reports whether a walk is interested in grants with a value. If it is nil, all are. A walk may reuse the result for equal values.
type Wanted func(value string) bool

// stopsAt reports whether a walk must look at an entry with this value.
func (wanted Wanted) stopsAt(value string) bool {
	return wanted == nil || copied(value) == "" || wanted(value)
}

// maxSkipped entries take about as long as a caller needs to look at one.
const maxSkipped = 32

// skip moves past some entries whose values are short, not empty and not wanted. It reports whether it is at an entry then.
func (c *cursor) skip(wanted Wanted) bool {
	for range maxSkipped {
		if c.atEnd || wanted.stopsAt(c.value) {
			break
		}
		c.advance()
	}
	return !c.atEnd
}

// advance moves to the next entry.
func (c *cursor) advance() {
	for c.next >= len(c.page) {
		if !c.nextPage() {
			c.atEnd = true
			return
		}
	}
	c.key, c.value, c.next = entryAt(c.page, c.next)
}

func (c *position) nextPage() bool {
	for c.depth > 0 {
		top := &c.path[c.depth-1]
		top.at++
		if top.at < top.node.size() {
			break
		}
		c.depth--
	}
	if c.depth == 0 {
		return false
	}
	for {
		top := c.path[c.depth-1]
		if len(top.node.nodes) == 0 {
			c.page, c.next = top.node.pages[top.at], 0
			return true
		}
		c.path[c.depth] = step{node: top.node.nodes[top.at]}
		c.depth++
	}
}
