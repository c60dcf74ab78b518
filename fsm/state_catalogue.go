package fsm

import (
	"iter"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/tidwall/btree"

	"github.com/remit-io/remit/fsm/internal/packed"
)

// A number stands for a permission or role within its project.
type number = packed.Number

// A catalogueRecord is a permission or a role.
type catalogueRecord interface {
	comparable
	identity() (ID, string, number)
	bytes() int64
}

// A catalogue holds the permissions or the roles of a project. It finds them by name, id and
// number.
type catalogue[T catalogueRecord] struct {
	names   orderedMap[T]
	ids     orderedMap[T]
	numbers *btree.Map[number, T]
	// nameCache has the names again, in a hash map. Without it, the search in the tree would take a fifth of a check.
	nameCache *nameCache[T]
	bytes     int64     // about what it takes in memory
	order     nameOrder // of names
}

// A nameCache is made by a later lookup after a change: many changes in a row have a few lookups each, and would make it each time.
type nameCache[T catalogueRecord] struct {
	lookups atomic.Int32 // until it is made
	names   atomic.Pointer[map[string]T]
}

const (
	maxCachedNames = 4096 // limits the work of that lookup
	lookupsBefore  = 16   // how many search the tree first
)

func (c catalogue[T]) copy() catalogue[T] {
	return catalogue[T]{c.names.copy(), c.ids.copy(), copyTree(c.numbers), c.nameCache, c.bytes, c.order}
}

// find looks up an id if the text has the form of one, and a name if not. Names never have that
// form.
func (c catalogue[T]) find(s string) (T, bool) {
	if id, isID := ParseID(s); isID {
		return c.ids.get(id.mapKey())
	}
	return c.byName(s)
}

func (c catalogue[T]) byName(name string) (T, bool) {
	if c.nameCache == nil || c.names.tree.Len() > maxCachedNames {
		return c.named(name)
	}
	names := c.nameCache.names.Load()
	if names == nil {
		if c.nameCache.lookups.Add(1) <= lookupsBefore {
			return c.named(name)
		}
		names = &map[string]T{}
		for t := range c.names.from("") {
			_, name, _ := t.identity()
			(*names)[name] = t
		}
		c.nameCache.names.Store(names) // another goroutine may have stored the same
	}
	t, ok := (*names)[name]
	return t, ok
}

// named is byName without the cache, for commands.
func (c catalogue[T]) named(name string) (T, bool) { return c.names.get(c.order.key(name)) }

func (c catalogue[T]) byID(id ID) (T, bool) { return c.ids.get(id.mapKey()) }

func (c catalogue[T]) byNumber(n number) (t T, ok bool) {
	if c.numbers == nil {
		return t, false
	}
	return c.numbers.Get(n)
}

func (c catalogue[T]) after(name string) iter.Seq[T] { return c.names.after(c.order.key(name)) }

// existing returns the records with these numbers, sorted by name. It leaves out deleted ones.
func (c catalogue[T]) existing(numbers []number) []T {
	var all []T
	for _, n := range numbers {
		if t, ok := c.byNumber(n); ok {
			all = append(all, t)
		}
	}
	slices.SortFunc(all, func(a, b T) int {
		_, x, _ := a.identity()
		_, y, _ := b.identity()
		return strings.Compare(x, y)
	})
	return all
}

// growth returns how many bytes put would add.
func (c catalogue[T]) growth(t T) int64 {
	id, _, _ := t.identity()
	if old, ok := c.byID(id); ok {
		return c.sizeOf(t) - c.sizeOf(old)
	}
	return c.sizeOf(t)
}

// put adds a record, or replaces the one with the same id.
func (c *catalogue[T]) put(t T) {
	id, name, n := t.identity()
	if old, ok := c.byID(id); ok {
		c.remove(old)
	}
	c.nameCache = new(nameCache[T])
	c.names.tree.Set(c.order.key(name), t)
	c.ids.tree.Set(id.mapKey(), t)
	c.numbers.Set(n, t)
	c.bytes += c.sizeOf(t)
}

func (c *catalogue[T]) remove(t T) {
	c.nameCache = new(nameCache[T])
	id, name, n := t.identity()
	c.names.tree.Delete(c.order.key(name))
	c.ids.tree.Delete(id.mapKey())
	c.numbers.Delete(n)
	c.bytes -= c.sizeOf(t)
}

// A catalogueVersion changes with every permission and role, since each change replaces a name cache.
type catalogueVersion struct {
	roles       *nameCache[*Role]
	permissions *nameCache[*Permission]
}

// catalogueVersion returns the current version of the permissions and roles.
func (p view) catalogueVersion() catalogueVersion {
	return catalogueVersion{p.roles.nameCache, p.permissions.nameCache}
}
