package index

import "slices"

// maxFanout is the number of children above which a node is split.
const maxFanout = 32

// A tree is an immutable ordered map from byte strings to byte strings. It is a B+tree whose leaves
// are pages. An edit copies the nodes on the way to the page that it changes. It changes nodes that
// it has made itself in place.
type tree[L layout] struct {
	root *node // nil when empty
	len  int
}

// A node has either pages or nodes as its children. keys[i] is above all keys of child i, and not
// above any key of child i+1.
type node struct {
	edit  *Edit
	keys  []string
	nodes []*node
	pages []page
}

// An Edit marks what belongs to one series of changes. Nobody else can see it yet, so it may change in
// place. After new(Edit), what was copied before stays as it is.
type Edit struct{ _ byte }

func (n *node) size() int { return len(n.nodes) + len(n.pages) }

// child returns the position of the child that the key belongs to.
func (n *node) child(key string) int {
	low, high := 0, len(n.keys)
	for low < high {
		mid := int(uint(low+high) / 2)
		if key < n.keys[mid] {
			high = mid
		} else {
			low = mid + 1
		}
	}
	return low
}

func (n *node) owned(e *Edit) *node {
	if n.edit == e {
		return n
	}
	return &node{edit: e, keys: slices.Clone(n.keys), nodes: slices.Clone(n.nodes), pages: slices.Clone(n.pages)}
}

// pageOf returns the page that the key belongs to.
func (t *tree[L]) pageOf(key string) page {
	n := t.root
	if n == nil {
		return ""
	}
	for len(n.nodes) > 0 {
		n = n.nodes[n.child(key)]
	}
	return n.pages[n.child(key)]
}

// put sets the value of a key and reports whether the key is new.
func (t *tree[L]) put(e *Edit, key, value string) (added bool) {
	var l L
	if t.root == nil {
		t.root = &node{edit: e, pages: []page{""}}
	}
	t.root = t.root.owned(e)
	added = t.root.put(e, l, key, value)
	if t.root.size() > maxFanout {
		right, separator := t.root.split(e)
		t.root = &node{edit: e, keys: []string{separator}, nodes: []*node{t.root, right}}
	}
	if added {
		t.len++
	}
	return added
}

// put requires that the edit owns the node. The node may then have up to two children too many, and
// the caller must split it.
func (n *node) put(e *Edit, l layout, key, value string) (added bool) {
	i := n.child(key)
	if len(n.nodes) > 0 {
		child := n.nodes[i].owned(e)
		n.nodes[i] = child
		added = child.put(e, l, key, value)
		if child.size() > maxFanout {
			right, separator := child.split(e)
			n.keys = slices.Insert(n.keys, i, separator)
			n.nodes = slices.Insert(n.nodes, i+1, right)
		}
		return added
	}
	n.pages[i], added = l.with(n.pages[i], key, value)
	n.splitPage(l, i)
	return added
}

// splitPage splits page i until no part is too large. A large entry may need two cuts.
func (n *node) splitPage(l layout, i int) {
	for len(n.pages[i]) > maxPage {
		left, right, separator := l.split(n.pages[i])
		if right == "" {
			return
		}
		n.pages[i] = left
		n.keys = slices.Insert(n.keys, i, separator)
		n.pages = slices.Insert(n.pages, i+1, right)
		n.splitPage(l, i+1)
	}
}

func (n *node) split(e *Edit) (right *node, separator string) {
	half := n.size() / 2
	right = &node{edit: e, keys: slices.Clone(n.keys[half:])}
	if len(n.nodes) > 0 {
		right.nodes, n.nodes = slices.Clone(n.nodes[half:]), slices.Delete(n.nodes, half, len(n.nodes))
	} else {
		right.pages, n.pages = slices.Clone(n.pages[half:]), slices.Delete(n.pages, half, len(n.pages))
	}
	separator = n.keys[half-1]
	n.keys = slices.Delete(n.keys, half-1, len(n.keys))
	return right, separator
}

// remove deletes a key and reports whether it was there.
func (t *tree[L]) remove(e *Edit, key string) bool {
	var l L
	rest, ok := l.without(t.pageOf(key), key)
	if !ok {
		return false
	}
	t.root = t.root.owned(e)
	t.root.remove(e, l, key, rest)
	for len(t.root.nodes) == 1 {
		t.root = t.root.nodes[0]
	}
	if t.root.size() == 0 {
		t.root = nil
	}
	t.len--
	return true
}

// remove replaces the key's page by what is left of it. It requires that the edit owns the node. The node may then be
// empty, and the caller must drop it.
func (n *node) remove(e *Edit, l layout, key string, rest page) {
	i := n.child(key)
	if len(n.nodes) > 0 {
		child := n.nodes[i].owned(e)
		n.nodes[i] = child
		child.remove(e, l, key, rest)
		n.mergeNodes(e, i)
		return
	}
	n.pages[i] = rest
	n.mergePages(l, i)
}

// mergePages drops page i if it is empty, or joins it with a neighbour if both are small. Otherwise
// deletions would leave many tiny pages.
func (n *node) mergePages(l layout, i int) {
	if n.pages[i] == "" {
		n.pages = slices.Delete(n.pages, i, i+1)
		n.dropKey(i)
		return
	}
	for _, left := range [2]int{i - 1, i} {
		if left < 0 || left+1 >= len(n.pages) || len(n.pages[left])+len(n.pages[left+1]) > maxJoined {
			continue
		}
		n.pages[left] = l.join(n.pages[left], n.pages[left+1])
		n.pages = slices.Delete(n.pages, left+1, left+2)
		n.keys = slices.Delete(n.keys, left, left+1)
		return
	}
}

func (n *node) mergeNodes(e *Edit, i int) {
	if n.nodes[i].size() == 0 {
		n.nodes = slices.Delete(n.nodes, i, i+1)
		n.dropKey(i)
		return
	}
	for _, left := range [2]int{i - 1, i} {
		if left < 0 || left+1 >= len(n.nodes) || n.nodes[left].size()+n.nodes[left+1].size() > maxFanout/2 {
			continue
		}
		a, b := n.nodes[left].owned(e), n.nodes[left+1]
		a.keys = append(append(a.keys, n.keys[left]), b.keys...)
		a.nodes = append(a.nodes, b.nodes...)
		a.pages = append(a.pages, b.pages...)
		n.nodes[left] = a
		n.nodes = slices.Delete(n.nodes, left+1, left+2)
		n.keys = slices.Delete(n.keys, left, left+1)
		return
	}
}

// dropKey removes the key next to a child that was dropped.
func (n *node) dropKey(child int) {
	if len(n.keys) == 0 {
		return
	}
	i := max(child-1, 0)
	n.keys = slices.Delete(n.keys, i, i+1)
}
