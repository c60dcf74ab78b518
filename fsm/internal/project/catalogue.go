package project

import (
	"iter"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/packed"
)

// A number stands for a permission or role within its project.
type number = packed.Number

// A CatalogueRecord is a permission or a role.
type CatalogueRecord interface {
	comparable
	identity() (ID, string, number)
	bytes() int64
}

// A catalogue holds the permissions or the roles of a project, indexed by name, ID and number.
type catalogue[T CatalogueRecord] struct {
	names   base.OrderedMap[T]
	ids     base.OrderedMap[T]
	numbers base.NumberMap[number, T]
	// nameCache duplicates names in a hash map. Without it, the tree search would take a fifth of a check.
	nameCache *nameCache[T]
	bytes     int64     // estimated memory
	order     nameOrder // of names
}

// A nameCache is built lazily, some lookups after a change. Otherwise each change in a long series would rebuild it for a few lookups.
type nameCache[T CatalogueRecord] struct {
	lookups atomic.Int32 // until it is built
	names   atomic.Pointer[map[string]T]
}

const (
	maxCachedNames = 4096 // limits the cost of building it
	lookupsBefore  = 16   // how many lookups search the tree first
)

func (c catalogue[T]) copy() catalogue[T] {
	return catalogue[T]{c.names.Copy(), c.ids.Copy(), c.numbers.Copy(), c.nameCache, c.bytes, c.order}
}

// trim frees the trees of an empty catalogue, which a snapshot loads without any.
func (c *catalogue[T]) trim() {
	if c.ids.Len() == 0 {
		*c = catalogue[T]{nameCache: c.nameCache, bytes: c.bytes, order: c.order}
	}
}

// find looks up a record by ID if the string has the form of one, and otherwise by name. Names never have that form.
func (c catalogue[T]) find(s string) (T, bool) {
	if id, isID := base.ParseID(s); isID {
		return c.ids.Get(base.MapKey(id))
	}
	return c.ByName(s)
}

// ByName returns the record with a name.
func (c catalogue[T]) ByName(name string) (T, bool) {
	if c.nameCache == nil || c.names.Len() > maxCachedNames {
		return c.Named(name)
	}
	names := c.nameCache.names.Load()
	if names == nil {
		if c.nameCache.lookups.Add(1) <= lookupsBefore {
			return c.Named(name)
		}
		names = &map[string]T{}
		for t := range c.names.From("") {
			_, name, _ := t.identity()
			(*names)[name] = t
		}
		c.nameCache.names.Store(names) // another goroutine may have stored the same
	}
	t, ok := (*names)[name]
	return t, ok
}

// Named is ByName without the cache, for commands.
func (c catalogue[T]) Named(name string) (T, bool) { return c.names.Get(c.order.key(name)) }

// ByID returns the record with an ID.
func (c catalogue[T]) ByID(id ID) (T, bool) { return c.ids.Get(base.MapKey(id)) }

// ByNumber returns the record with a number.
func (c catalogue[T]) ByNumber(n number) (T, bool) { return c.numbers.Get(n) }

func (c catalogue[T]) after(name string) iter.Seq[T] { return c.names.After(c.order.key(name)) }

// Existing returns the records with these numbers, sorted by name. It leaves out deleted ones.
func (c catalogue[T]) Existing(numbers []number) []T {
	var all []T
	for _, n := range numbers {
		if t, ok := c.ByNumber(n); ok {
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

// Growth returns how many bytes storing a record would add.
func (c catalogue[T]) Growth(t T) int64 {
	id, _, _ := t.identity()
	if old, ok := c.ByID(id); ok {
		return c.sizeOf(t) - c.sizeOf(old)
	}
	return c.sizeOf(t)
}

// put adds a record, or replaces the one with the same ID.
func (c *catalogue[T]) put(t T) {
	id, name, n := t.identity()
	if old, ok := c.ByID(id); ok {
		c.remove(old)
	}
	c.nameCache = new(nameCache[T])
	c.names.Set(c.order.key(name), t)
	c.ids.Set(base.MapKey(id), t)
	c.numbers.Set(n, t)
	c.bytes += c.sizeOf(t)
}

func (c *catalogue[T]) remove(t T) {
	c.nameCache = new(nameCache[T])
	id, name, n := t.identity()
	c.names.Delete(c.order.key(name))
	c.ids.Delete(base.MapKey(id))
	c.numbers.Delete(n)
	c.bytes -= c.sizeOf(t)
}

// A CatalogueVersion changes with every permission and role, since each change replaces a name cache.
type CatalogueVersion struct {
	roles       *nameCache[*Role]
	permissions *nameCache[*Permission]
}

// CatalogueVersion returns the current version of the permissions and roles.
func (p View) CatalogueVersion() CatalogueVersion {
	return CatalogueVersion{p.roles.nameCache, p.permissions.nameCache}
}
