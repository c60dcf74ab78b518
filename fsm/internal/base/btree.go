package base

import (
	"cmp"
	"reflect"
	"unsafe"

	"github.com/tidwall/btree"
)

// Go compiles all methods of a generic type again in each package that can reach it through a field, a signature or an inlined function.
// For the state's B-trees, that is seconds per package. So they are only named in the bodies of functions that are never inlined, and a
// tree is held as an untyped pointer. Each type below has one conversion.
type (
	stringTree    struct{ p unsafe.Pointer }
	numberTree    struct{ p unsafe.Pointer }
	keyTree       struct{ p unsafe.Pointer }
	numberKeyTree struct{ p unsafe.Pointer }
)

func byString(t stringTree) *btree.Map[string, unsafe.Pointer] {
	return (*btree.Map[string, unsafe.Pointer])(t.p)
}
func byNumber(t numberTree) *btree.Map[uint64, unsafe.Pointer] {
	return (*btree.Map[uint64, unsafe.Pointer])(t.p)
}
func keysOf(t keyTree) *btree.Map[string, struct{}] { return (*btree.Map[string, struct{}])(t.p) }
func numbersOf(t numberKeyTree) *btree.Map[uint64, struct{}] {
	return (*btree.Map[uint64, struct{}])(t.p)
}

// erase returns what a tree stores for a value: the value itself if it is a pointer, and otherwise a pointer to a copy. An interface would
// take twice the memory, which is more than the quotas count. Only the size tells the two apart, because that costs a read nothing.
func erase[V any](v V) unsafe.Pointer {
	if unsafe.Sizeof(v) != unsafe.Sizeof(&v) {
		return unsafe.Pointer(new(v))
	}
	if reflect.TypeFor[V]().Kind() != reflect.Pointer {
		panic("base: a value of the size of a pointer must be one")
	}
	return *(*unsafe.Pointer)(unsafe.Pointer(&v))
}

// typed is the inverse of erase. It returns the zero value for nil.
func typed[V any](p unsafe.Pointer) (v V) {
	if unsafe.Sizeof(v) == unsafe.Sizeof(p) {
		*(*unsafe.Pointer)(unsafe.Pointer(&v)) = p
	} else if p != nil {
		v = *(*V)(p)
	}
	return v
}

// copyTree returns a copy that can be changed. Others may read or copy the same tree at the same
// time. The library's Copy writes to the tree that it copies, so it gets a struct of its own.
func copyTree[K cmp.Ordered, V any](t *btree.Map[K, V]) unsafe.Pointer {
	if t == nil {
		return unsafe.Pointer(new(btree.Map[K, V]))
	}
	own := *t
	return unsafe.Pointer(own.Copy())
}

//go:noinline
func (t stringTree) copy() stringTree { return stringTree{copyTree(byString(t))} }

//go:noinline
func (t stringTree) len() int {
	if t.p == nil {
		return 0
	}
	return byString(t).Len()
}

//go:noinline
func (t stringTree) get(key string) (unsafe.Pointer, bool) {
	if t.p == nil {
		return nil, false
	}
	return byString(t).Get(key)
}

//go:noinline
func (t stringTree) keyAt(i int) string {
	if t.p == nil {
		return ""
	}
	key, _, _ := byString(t).GetAt(i)
	return key
}

//go:noinline
func (t stringTree) ascend(from string, yield func(string, unsafe.Pointer) bool) {
	if t.p != nil {
		byString(t).Ascend(from, yield)
	}
}

//go:noinline
func (t stringTree) set(key string, v unsafe.Pointer) (unsafe.Pointer, bool) {
	return byString(t).Set(key, v)
}

//go:noinline
func (t stringTree) load(key string, v unsafe.Pointer) (unsafe.Pointer, bool) {
	return byString(t).Load(key, v)
}

//go:noinline
func (t stringTree) delete(key string) (unsafe.Pointer, bool) { return byString(t).Delete(key) }

//go:noinline
func (t numberTree) copy() numberTree { return numberTree{copyTree(byNumber(t))} }

//go:noinline
func (t numberTree) len() int {
	if t.p == nil {
		return 0
	}
	return byNumber(t).Len()
}

//go:noinline
func (t numberTree) get(key uint64) (unsafe.Pointer, bool) {
	if t.p == nil {
		return nil, false
	}
	return byNumber(t).Get(key)
}

//go:noinline
func (t numberTree) at(i int) (unsafe.Pointer, bool) {
	if t.p == nil {
		return nil, false
	}
	_, v, ok := byNumber(t).GetAt(i)
	return v, ok
}

//go:noinline
func (t numberTree) ascend(from uint64, yield func(uint64, unsafe.Pointer) bool) {
	if t.p != nil {
		byNumber(t).Ascend(from, yield)
	}
}

//go:noinline
func (t numberTree) set(key uint64, v unsafe.Pointer) (unsafe.Pointer, bool) {
	return byNumber(t).Set(key, v)
}

//go:noinline
func (t numberTree) delete(key uint64) (unsafe.Pointer, bool) { return byNumber(t).Delete(key) }

//go:noinline
func (t keyTree) copy() keyTree { return keyTree{copyTree(keysOf(t))} }

//go:noinline
func (t keyTree) len() int {
	if t.p == nil {
		return 0
	}
	return keysOf(t).Len()
}

//go:noinline
func (t keyTree) has(key string) bool {
	if t.p == nil {
		return false
	}
	_, ok := keysOf(t).Get(key)
	return ok
}

//go:noinline
func (t keyTree) first() string {
	key, _, _ := keysOf(t).Min()
	return key
}

//go:noinline
func (t keyTree) ascend(from string, yield func(string) bool) {
	if t.p != nil {
		keysOf(t).Ascend(from, func(key string, _ struct{}) bool { return yield(key) })
	}
}

//go:noinline
func (t keyTree) set(key string) { keysOf(t).Set(key, struct{}{}) }

//go:noinline
func (t keyTree) load(key string) { keysOf(t).Load(key, struct{}{}) }

//go:noinline
func (t keyTree) delete(key string) { keysOf(t).Delete(key) }

//go:noinline
func (t numberKeyTree) copy() numberKeyTree { return numberKeyTree{copyTree(numbersOf(t))} }

//go:noinline
func (t numberKeyTree) len() int {
	if t.p == nil {
		return 0
	}
	return numbersOf(t).Len()
}

//go:noinline
func (t numberKeyTree) has(key uint64) bool {
	if t.p == nil {
		return false
	}
	_, ok := numbersOf(t).Get(key)
	return ok
}

//go:noinline
func (t numberKeyTree) ascend(from uint64, yield func(uint64) bool) {
	if t.p != nil {
		numbersOf(t).Ascend(from, func(key uint64, _ struct{}) bool { return yield(key) })
	}
}

//go:noinline
func (t numberKeyTree) set(key uint64) { numbersOf(t).Set(key, struct{}{}) }

//go:noinline
func (t numberKeyTree) delete(key uint64) { numbersOf(t).Delete(key) }
