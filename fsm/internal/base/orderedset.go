package base

import "iter"

// An OrderedSet is a copy-on-write B-tree of strings. Like an OrderedMap, only a copy may be changed. An empty one takes no memory, and
// copying it is free.
type OrderedSet struct{ tree keyTree }

// Copy returns a copy that can be changed.
func (s OrderedSet) Copy() OrderedSet {
	if s.IsEmpty() {
		return s
	}
	return OrderedSet{s.tree.copy()}
}

// IsEmpty is cheaper than Len.
func (s OrderedSet) IsEmpty() bool { return s.tree.p == nil }

// Len returns the number of keys.
func (s OrderedSet) Len() int { return s.tree.len() }

// Has reports whether the set contains a key.
func (s OrderedSet) Has(key string) bool { return !s.IsEmpty() && s.tree.has(key) }

// First returns the least key of a set that is not empty.
func (s OrderedSet) First() string { return s.tree.first() }

// Set adds a key or removes it.
func (s *OrderedSet) Set(key string, isIn bool) {
	switch {
	case isIn:
		s.allocated().set(key)
	case !s.IsEmpty():
		if s.tree.delete(key); s.Len() == 0 {
			*s = OrderedSet{}
		}
	}
}

// Load adds a key. It is faster than Set for keys that come in ascending order.
func (s *OrderedSet) Load(key string) { s.allocated().load(key) }

func (s *OrderedSet) allocated() keyTree {
	if s.IsEmpty() {
		s.tree = s.tree.copy()
	}
	return s.tree
}

// Ascend yields the keys in order, beginning at the given one.
func (s OrderedSet) Ascend(from string, yield func(string) bool) { s.tree.ascend(from, yield) }

// From is Ascend as an iterator.
func (s OrderedSet) From(key string) iter.Seq[string] {
	return func(yield func(string) bool) { s.Ascend(key, yield) }
}

// After is From without the given key.
func (s OrderedSet) After(key string) iter.Seq[string] {
	return func(yield func(string) bool) {
		s.Ascend(key, func(k string) bool { return k == key || yield(k) })
	}
}

// A NumberSet is an OrderedSet of integers.
type NumberSet[K ~uint32 | ~uint64] struct{ tree numberKeyTree }

// Copy returns a copy that can be changed.
func (s NumberSet[K]) Copy() NumberSet[K] {
	if s.tree.p == nil {
		return s
	}
	return NumberSet[K]{s.tree.copy()}
}

// Len returns the number of keys.
func (s NumberSet[K]) Len() int {
	if s.tree.p == nil { // saves most checks a call
		return 0
	}
	return s.tree.len()
}

// Has reports whether the set contains a key.
func (s NumberSet[K]) Has(key K) bool { return s.tree.has(uint64(key)) }

// Set adds a key or removes it.
func (s *NumberSet[K]) Set(key K, isIn bool) {
	switch {
	case s.Has(key) == isIn:
	case isIn:
		if s.tree.p == nil {
			s.tree = s.tree.copy()
		}
		s.tree.set(uint64(key))
	case s.tree.len() == 1:
		s.tree = numberKeyTree{}
	default:
		s.tree.delete(uint64(key))
	}
}

// From yields the keys in order, beginning at the given one.
func (s NumberSet[K]) From(key K) iter.Seq[K] {
	return func(yield func(K) bool) {
		s.tree.ascend(uint64(key), func(k uint64) bool { return yield(K(k)) })
	}
}

// All yields the keys in order.
func (s NumberSet[K]) All() iter.Seq[K] { return s.From(0) }
