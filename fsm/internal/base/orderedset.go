package base

import (
	"cmp"
	"iter"

	"github.com/tidwall/btree"
)

// An OrderedSet is a copy-on-write B-tree of keys. Like an OrderedMap, only a copy may be changed. An empty one takes no memory, and
// copying it is free.
type OrderedSet[K cmp.Ordered] struct{ tree *btree.Map[K, struct{}] }

// Copy returns a copy that can be changed.
func (s OrderedSet[K]) Copy() OrderedSet[K] {
	if s.tree == nil {
		return s
	}
	return OrderedSet[K]{CopyTree(s.tree)}
}

// Len returns the number of keys.
func (s OrderedSet[K]) Len() int {
	if s.tree == nil {
		return 0
	}
	return s.tree.Len()
}

// Has reports whether the set contains a key.
func (s OrderedSet[K]) Has(key K) (ok bool) {
	if s.tree != nil {
		_, ok = s.tree.Get(key)
	}
	return ok
}

// Set adds a key or removes it.
func (s *OrderedSet[K]) Set(key K, isIn bool) {
	switch {
	case s.Has(key) == isIn:
	case isIn:
		if s.tree == nil {
			s.tree = new(btree.Map[K, struct{}])
		}
		s.tree.Set(key, struct{}{})
	case s.tree.Len() == 1:
		s.tree = nil
	default:
		s.tree.Delete(key)
	}
}

// From yields the keys in order, beginning at the given one.
func (s OrderedSet[K]) From(key K) iter.Seq[K] {
	return func(yield func(K) bool) {
		if s.tree != nil {
			s.tree.Ascend(key, func(k K, _ struct{}) bool { return yield(k) })
		}
	}
}

// All yields the keys in order.
func (s OrderedSet[K]) All() iter.Seq[K] {
	var first K
	return s.From(first)
}
