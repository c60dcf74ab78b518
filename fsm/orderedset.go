package fsm

import (
	"cmp"
	"iter"

	"github.com/tidwall/btree"
)

// An orderedSet is a copy-on-write B-tree of keys. Like an orderedMap, only a copy may be changed. An empty one takes no memory, and
// copying it is free.
type orderedSet[K cmp.Ordered] struct{ tree *btree.Map[K, struct{}] }

func (s orderedSet[K]) copy() orderedSet[K] {
	if s.tree == nil {
		return s
	}
	return orderedSet[K]{copyTree(s.tree)}
}

func (s orderedSet[K]) len() int {
	if s.tree == nil {
		return 0
	}
	return s.tree.Len()
}

func (s orderedSet[K]) has(key K) (ok bool) {
	if s.tree != nil {
		_, ok = s.tree.Get(key)
	}
	return ok
}

// set adds a key or removes it.
func (s *orderedSet[K]) set(key K, isIn bool) {
	switch {
	case s.has(key) == isIn:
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

// from yields the keys in order, beginning at the given one.
func (s orderedSet[K]) from(key K) iter.Seq[K] {
	return func(yield func(K) bool) {
		if s.tree != nil {
			s.tree.Ascend(key, func(k K, _ struct{}) bool { return yield(k) })
		}
	}
}

func (s orderedSet[K]) all() iter.Seq[K] {
	var first K
	return s.from(first)
}
