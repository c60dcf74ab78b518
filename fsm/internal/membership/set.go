// Package membership stores which principals are in which groups, and finds a member's groups by their scope.
//
// A scoped group has grants only within its scope, so a read of one tenant needs only the groups that are scoped there. Names sort by their
// local part, which scatters a tenant's groups among those of all others. Members of many groups therefore have a second index, by scope.
// It is derived from the memberships and never stored, and no result depends on which members have it.
package membership

import (
	"iter"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/index"
)

// Few is the largest number of memberships that are read one by one.
const Few = 32

// A Set is an immutable set of memberships. The zero Set is empty.
type Set struct {
	// Index has a member as the principal, and a group as the pattern: a check goes from the member to its groups.
	index.Index
	// byScope has the members of more than Few groups, of which at least one has a scope. isIndexed has the same keys, so that a check of
	// any other member does not search a tree.
	byScope   base.OrderedMap[*Groups]
	isIndexed index.Table
	depths    uint64 // a bit for each number of segments that a scope in byScope has, or had
}

// HasIndexed reports whether any member's groups are indexed by scope.
func (s *Set) HasIndexed() bool { return s.isIndexed.Len() > 0 }

// ByScope returns a member's groups by scope. It returns nil if they are at most Few, or if none has a scope.
func (s *Set) ByScope(member string) *Groups {
	if !s.HasIndexed() {
		return nil
	}
	if _, ok := s.isIndexed.Get(member); !ok {
		return nil
	}
	groups, _ := s.byScope.Get(member)
	return groups
}

// In yields a member's groups that have exactly this scope, or none if it is empty, in order.
func (s *Set) In(member, scope string) iter.Seq[string] {
	if groups := s.ByScope(member); groups != nil {
		return slices.Values(groups.In(scope))
	}
	return func(yield func(string) bool) {
		seen := 0
		for group := range s.Held(member, "") {
			if seen++; scope != "" && seen > Few || hasScope(group, scope) && !yield(group) { // of more than Few, none has a scope
				return
			}
		}
	}
}

func hasScope(group, scope string) bool {
	return strings.HasSuffix(group, scope) && scopeOf(group) == scope
}

// scopeOf returns the scope that a name has by its form. Callers must ignore it in a project that does not use scopes.
func scopeOf(group string) string {
	_, scope := index.SplitScopedName(group)
	return scope
}

// A Builder makes the next Set.
type Builder struct {
	*index.Builder
	before  Set
	changed []membership
}

type membership struct{ member, group string }

// Build returns a builder that starts with the content of the set, which does not change.
func (s *Set) Build() *Builder { return &Builder{Builder: s.Index.Build(), before: *s} }

// Put adds a membership. The value must be empty.
func (b *Builder) Put(member, group, value string) {
	b.Builder.Put(member, group, value)
	b.changed = append(b.changed, membership{member, group})
}

// Delete removes a membership, if it exists.
func (b *Builder) Delete(member, group string) {
	b.Builder.Delete(member, group)
	b.changed = append(b.changed, membership{member, group})
}

// Set returns what was built.
func (b *Builder) Set() Set {
	x := indexer{set: b.before, before: b.before.Index}
	x.set.Index = b.Index()
	for _, m := range b.changed {
		x.update(m)
	}
	for _, m := range b.changed { // only now, since an index that is half updated may be too small
		if groups := x.own[m.member]; groups != nil && (groups.count <= Few || groups.scoped.Len() == 0) {
			x.drop(m.member)
		}
	}
	b.before, b.changed = x.set, nil
	return x.set
}

// An indexer updates the indexes by scope of a set.
type indexer struct {
	set    Set
	before index.Index        // the memberships before the changes
	edit   *index.Edit        // nil until the first change
	own    map[string]*Groups // those that it has copied or made
	names  map[string]string  // of the groups, so that their members share one copy
}

// update makes the index agree with the set on one membership.
func (x *indexer) update(m membership) {
	groups := x.own[m.member]
	if groups == nil {
		old := x.set.ByScope(m.member)
		if old == nil {
			if x.needsIndex(m) {
				x.add(m.member, slices.Collect(base.KeysOf(x.set.Held(m.member, ""))))
			}
			return
		}
		groups = old.copy()
		x.put(m.member, groups)
	}
	_, isMember := x.set.Get(m.member, m.group)
	name, scope := x.intern(m.group)
	groups.set(scope, name, isMember)
}

// needsIndex reports whether a member without an index now has more than Few groups, and a scoped one: the changed one, or one from before.
// It had none of those if it had more than Few.
func (x *indexer) needsIndex(m membership) bool {
	seen := 0
	for range x.set.Held(m.member, "") {
		if seen++; seen > Few {
			break
		}
	}
	if seen <= Few {
		return false
	}
	if _, isMember := x.set.Get(m.member, m.group); isMember && scopeOf(m.group) != "" {
		return true
	}
	seen = 0
	for group := range x.before.Held(m.member, "") {
		if seen++; seen > Few {
			return false
		}
		if _, isMember := x.set.Get(m.member, group); scopeOf(group) != "" && isMember {
			return true
		}
	}
	return false
}

// add indexes all groups of a member, which must be in order.
func (x *indexer) add(member string, names []string) {
	groups := new(Groups)
	x.put(member, groups)
	for _, name := range names { // in order, and nobody shares the lists yet
		name, scope := x.intern(name)
		groups.replace(scope, append(groups.In(scope), name))
	}
	groups.count = len(names)
}

func (x *indexer) put(member string, groups *Groups) {
	if x.edit == nil {
		x.edit, x.own, x.names, x.set.byScope = new(index.Edit), map[string]*Groups{}, map[string]string{}, x.set.byScope.Copy()
	}
	member = strings.Clone(member)
	x.own[member] = groups
	x.set.byScope.Set(member, groups)
	x.set.isIndexed.Put(x.edit, member, "")
}

func (x *indexer) drop(member string) {
	delete(x.own, member)
	x.set.byScope.Delete(member)
	x.set.isIndexed.Delete(x.edit, member)
}

// intern returns the shared copy of a group's name, and its scope.
func (x *indexer) intern(group string) (name, scope string) {
	name, isKnown := x.names[group]
	if !isKnown {
		name = strings.Clone(group) // which may be part of a page or of a large command
		x.names[name] = name
	}
	if scope = scopeOf(name); scope != "" {
		x.set.depths |= 1 << (strings.Count(scope, "/") - 1)
	}
	return name, scope
}

// A Loader builds a Set from memberships in order, faster than a Builder does.
type Loader struct {
	index.Loader
	indexer indexer
	// names are the last member and its groups, separated by zeros. They are a copy, since a snapshot's reader reuses its buffer.
	names        []byte
	memberLength int
	groups       int
}

// Add adds a membership, which must sort after the previous one. The value must be empty.
func (l *Loader) Add(member, group, value string) {
	if member != string(l.names[:l.memberLength]) {
		l.finishMember()
		l.names, l.memberLength, l.groups = append(l.names[:0], member...), len(member), 0
	}
	l.names, l.groups = append(append(l.names, 0), group...), l.groups+1
	l.Loader.Add(member, group, value)
}

func (l *Loader) finishMember() {
	if l.groups <= Few {
		return
	}
	if names := strings.Split(string(l.names), "\x00"); slices.ContainsFunc(names[1:], func(group string) bool { return scopeOf(group) != "" }) {
		l.indexer.add(names[0], names[1:])
	}
}

// Set returns what was added.
func (l *Loader) Set() Set {
	l.finishMember()
	l.indexer.set.Index = l.Index()
	return l.indexer.set
}
