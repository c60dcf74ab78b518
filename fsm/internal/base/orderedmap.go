package base

import (
	"iter"
	"unsafe"
)

// An OrderedMap is a copy-on-write B-tree with string keys. The zero value is empty. Change only a copy: a published map is immutable.
// Maps are equal if they are the same copy. Unless V is a pointer, each value takes an allocation. For integers, use pointers to them.
type OrderedMap[V any] struct{ tree stringTree }

// Copy returns a copy that can be changed.
func (m OrderedMap[V]) Copy() OrderedMap[V] { return OrderedMap[V]{m.tree.copy()} }

// IsZero reports whether this is the zero value, which no copy is.
func (m OrderedMap[V]) IsZero() bool { return m.tree.p == nil }

// Len returns the number of keys.
func (m OrderedMap[V]) Len() int { return m.tree.len() }

// Get returns the value of a key.
func (m OrderedMap[V]) Get(key string) (V, bool) {
	found, ok := m.tree.get(key)
	return typed[V](found), ok
}

// KeyAt returns the key at a position, or "" if there is none.
func (m OrderedMap[V]) KeyAt(i int) string { return m.tree.keyAt(i) }

// Set stores a value, and reports whether it replaced one.
func (m OrderedMap[V]) Set(key string, v V) bool {
	_, replaced := m.tree.set(key, erase(v))
	return replaced
}

// Load is Set for keys that come in ascending order, for which it is faster. It also returns the replaced value.
func (m OrderedMap[V]) Load(key string, v V) (V, bool) {
	found, ok := m.tree.load(key, erase(v))
	return typed[V](found), ok
}

// Delete removes a key, and returns its value.
func (m OrderedMap[V]) Delete(key string) (V, bool) {
	found, ok := m.tree.delete(key)
	return typed[V](found), ok
}

// Ascend yields the entries in order of their keys, beginning at the given one.
func (m OrderedMap[V]) Ascend(from string, yield func(string, V) bool) {
	m.tree.ascend(from, func(key string, v unsafe.Pointer) bool { return yield(key, typed[V](v)) })
}

// From yields the values in order of their keys, beginning at the given one.
func (m OrderedMap[V]) From(key string) iter.Seq[V] {
	return func(yield func(V) bool) {
		m.tree.ascend(key, func(_ string, v unsafe.Pointer) bool { return yield(typed[V](v)) })
	}
}

// After is From without the value of the given key.
func (m OrderedMap[V]) After(key string) iter.Seq[V] {
	return func(yield func(V) bool) {
		m.tree.ascend(key, func(k string, v unsafe.Pointer) bool { return k == key || yield(typed[V](v)) })
	}
}

// A NumberMap is an OrderedMap with integer keys.
type NumberMap[K ~uint32 | ~uint64, V any] struct{ tree numberTree }

// Copy returns a copy that can be changed.
func (m NumberMap[K, V]) Copy() NumberMap[K, V] { return NumberMap[K, V]{m.tree.copy()} }

// Len returns the number of keys.
func (m NumberMap[K, V]) Len() int { return m.tree.len() }

// Get returns the value of a key.
func (m NumberMap[K, V]) Get(key K) (V, bool) {
	found, ok := m.tree.get(uint64(key))
	return typed[V](found), ok
}

// At returns the value at a position.
func (m NumberMap[K, V]) At(i int) (V, bool) {
	found, ok := m.tree.at(i)
	return typed[V](found), ok
}

// Set stores a value, and reports whether it replaced one.
func (m NumberMap[K, V]) Set(key K, v V) bool {
	_, replaced := m.tree.set(uint64(key), erase(v))
	return replaced
}

// Delete removes a key.
func (m NumberMap[K, V]) Delete(key K) { m.tree.delete(uint64(key)) }

// Ascend yields the entries in order of their keys, beginning at the given one.
func (m NumberMap[K, V]) Ascend(from K, yield func(K, V) bool) {
	m.tree.ascend(uint64(from), func(key uint64, v unsafe.Pointer) bool { return yield(K(key), typed[V](v)) })
}

// All yields the entries in order of their keys.
func (m NumberMap[K, V]) All(yield func(K, V) bool) { m.Ascend(0, yield) }
