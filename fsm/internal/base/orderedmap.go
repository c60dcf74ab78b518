package base

import (
	"cmp"
	"iter"

	"github.com/tidwall/btree"
)

// An OrderedMap is a copy-on-write B-tree with string keys. The zero value is empty. Change only a copy: a published map is immutable.
type OrderedMap[V any] struct{ Tree *btree.Map[string, V] }

// Copy returns a copy whose Tree can be changed.
func (t OrderedMap[V]) Copy() OrderedMap[V] { return OrderedMap[V]{CopyTree(t.Tree)} }

// CopyTree returns a copy that can be changed. Others may read or copy the same tree at the same
// time. The library's Copy writes to the tree that it copies, so it gets a struct of its own.
func CopyTree[K cmp.Ordered, V any](t *btree.Map[K, V]) *btree.Map[K, V] {
	if t == nil {
		return new(btree.Map[K, V])
	}
	own := *t
	return own.Copy()
}

// Get returns the value of a key.
func (t OrderedMap[V]) Get(key string) (v V, ok bool) {
	if t.Tree == nil {
		return v, false
	}
	return t.Tree.Get(key)
}

// Len returns the number of keys.
func (t OrderedMap[V]) Len() int {
	if t.Tree == nil {
		return 0
	}
	return t.Tree.Len()
}

// From yields the values in order of their keys, beginning at the given one.
func (t OrderedMap[V]) From(key string) iter.Seq[V] {
	return func(yield func(V) bool) {
		if t.Tree != nil {
			t.Tree.Ascend(key, func(_ string, v V) bool { return yield(v) })
		}
	}
}

// After is From without the value of the given key.
func (t OrderedMap[V]) After(key string) iter.Seq[V] {
	return func(yield func(V) bool) {
		if t.Tree != nil {
			t.Tree.Ascend(key, func(k string, v V) bool { return k == key || yield(v) })
		}
	}
}
