package base

import (
	"cmp"
	"unsafe"

	"github.com/tidwall/btree"
)

// Go compiles all methods of a generic type again in each package that can reach it through a field, a signature or an inlined function.
// For the state's B-trees, that is seconds per package. So they are only named in the bodies of functions that are never inlined, and a
// tree is held as an untyped pointer. Each type below has one conversion.
type (
	stringTree struct{ p unsafe.Pointer }
	numberTree struct{ p unsafe.Pointer }
	keyTree    struct{ p unsafe.Pointer }
)

func byString(t stringTree) *btree.Map[string, any] { return (*btree.Map[string, any])(t.p) }
func byNumber(t numberTree) *btree.Map[uint64, any] { return (*btree.Map[uint64, any])(t.p) }
func keysOf(t keyTree) *btree.Map[string, struct{}] { return (*btree.Map[string, struct{}])(t.p) }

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
func (t stringTree) get(key string) any {
	if t.p == nil {
		return nil
	}
	v, _ := byString(t).Get(key)
	return v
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
func (t stringTree) ascend(from string, yield func(string, any) bool) {
	if t.p != nil {
		byString(t).Ascend(from, yield)
	}
}

//go:noinline
func (t stringTree) set(key string, v any) (any, bool) { return byString(t).Set(key, v) }

//go:noinline
func (t stringTree) load(key string, v any) (any, bool) { return byString(t).Load(key, v) }

//go:noinline
func (t stringTree) delete(key string) (any, bool) { return byString(t).Delete(key) }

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
func (t numberTree) get(key uint64) any {
	if t.p == nil {
		return nil
	}
	v, _ := byNumber(t).Get(key)
	return v
}

//go:noinline
func (t numberTree) at(i int) any {
	if t.p == nil {
		return nil
	}
	_, v, _ := byNumber(t).GetAt(i)
	return v
}

//go:noinline
func (t numberTree) ascend(from uint64, yield func(uint64, any) bool) {
	if t.p != nil {
		byNumber(t).Ascend(from, yield)
	}
}

//go:noinline
func (t numberTree) set(key uint64, v any) (any, bool) { return byNumber(t).Set(key, v) }

//go:noinline
func (t numberTree) delete(key uint64) (any, bool) { return byNumber(t).Delete(key) }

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
