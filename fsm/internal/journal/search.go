package journal

import (
	"bytes"
	"iter"
	"maps"
	"slices"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/history"
)

// maxQueryKeys is the size of a query above which a full scan is cheaper.
const maxQueryKeys = 4096

// A HistoryQuery selects the changes of one organisation that a search must find. Each method widens the query and returns it. A search
// always finds cluster-wide changes, such as restores. It can also return false positives, so callers must filter the results. A nil query
// finds everything.
type HistoryQuery struct {
	salt keySalt
	keys map[history.Key]bool
	// scopes has a key for some of those of resources. It does not count towards the size of the query.
	scopes map[history.Key]bool
	pairs  [][2]*HistoryQuery
	all    bool
}

// NewHistoryQuery returns an empty query.
func NewHistoryQuery(organisation ID) *HistoryQuery {
	return &HistoryQuery{salt: saltOf(organisation[:]), keys: map[history.Key]bool{}}
}

// New returns an empty query about the same organisation.
func (q *HistoryQuery) New() *HistoryQuery {
	return &HistoryQuery{salt: q.salt, keys: map[history.Key]bool{}}
}

func (q *HistoryQuery) addKey(key history.Key) *HistoryQuery {
	if !q.all {
		q.keys[key] = true
		q.all = len(q.keys) > maxQueryKeys
	}
	return q
}

func (q *HistoryQuery) add(kind keyKind, text string) *HistoryQuery {
	return q.addKey(q.salt.key(kind, []byte(text)))
}

// FindsEverything reports whether a search has to read all entries, because the query asks for them or is too large.
func (q *HistoryQuery) FindsEverything() bool {
	return q == nil || q.all || q.Len() > maxQueryKeys || slices.ContainsFunc(q.pairs, func(p [2]*HistoryQuery) bool { return p[0].all && p[1].all })
}

// Len returns the number of keys. It grows whenever the query is widened, unless it already finds everything.
func (q *HistoryQuery) Len() int {
	n := len(q.keys)
	for _, pair := range q.pairs {
		n += len(pair[0].keys) + len(pair[1].keys)
	}
	return n
}

// Everything adds all changes, of all organisations.
func (q *HistoryQuery) Everything() *HistoryQuery {
	q.all = true
	return q
}

// Both adds the intersection of two queries about changes. Neither may use Both itself. A search costs about as much as for the smaller
// one.
func (q *HistoryQuery) Both(a, b *HistoryQuery) *HistoryQuery {
	q.pairs = append(q.pairs, [2]*HistoryQuery{a, b})
	return q
}

// Principal adds a principal's grants, memberships and stops, and the changes of a provisioned user.
func (q *HistoryQuery) Principal(name string) *HistoryQuery { return q.add(keyPrincipal, name) }

// Members adds the memberships in a group.
func (q *HistoryQuery) Members(group string) *HistoryQuery { return q.add(keyMembers, group) }

// Group adds the changes of a group itself.
func (q *HistoryQuery) Group(name string) *HistoryQuery { return q.add(keyGroup, name) }

// Record adds the changes of the record with an ID.
func (q *HistoryQuery) Record(id ID) *HistoryQuery {
	if id == (ID{}) { // which is not stored
		return q.add(keyChanged, "")
	}
	return q.add(keyChanged, string(id[:]))
}

// Uses adds the changes of grants, roles, stops and requirements that gain or lose a permission or role.
func (q *HistoryQuery) Uses(id ID) *HistoryQuery { return q.add(keyUses, string(id[:])) }

// RoleName is Record and Uses for the roles that had a name.
func (q *HistoryQuery) RoleName(name string) *HistoryQuery { return q.add(keyRoleName, name) }

// On adds the changes whose resource or scope is exactly this one. A name counts as scoped here if it has that form.
func (q *HistoryQuery) On(pattern string) *HistoryQuery {
	path := indexedPath([]byte(pattern))
	return q.addScope(path).addKey(q.salt.key(keyOn, path))
}

func (q *HistoryQuery) addScope(path []byte) *HistoryQuery {
	if q.scopes == nil {
		q.scopes = map[history.Key]bool{}
	}
	if !q.all && len(path) > 0 { // the root is no scope
		q.scopes[q.salt.key(keyScope, path)] = true
	}
	return q
}

// Above adds the changes whose resource or scope covers a resource.
func (q *HistoryQuery) Above(pattern string) *HistoryQuery {
	for path := range pathsAbove(pattern) {
		q.addScope(path)
	}
	return q.ResourcesAbove(pattern)
}

// ResourcesAbove is Above without the roles, groups and memberships that are scoped there, of which a tenant can have very many.
func (q *HistoryQuery) ResourcesAbove(pattern string) *HistoryQuery {
	return q.addAbove(keyOn, pattern)
}

// Near is Above plus the changes below the resource, and those of links whose parent is on or below it.
func (q *HistoryQuery) Near(pattern string) *HistoryQuery {
	return q.Above(pattern).addBelow(keyBelow, pattern)
}

// NearResources is Near without the roles, groups and memberships that are scoped above the resource.
func (q *HistoryQuery) NearResources(pattern string) *HistoryQuery {
	return q.ResourcesAbove(pattern).On(pattern).addBelow(keyBelow, pattern)
}

// anyHidden is the hash under which the index has all entries with hidden changes. They are rare.
const anyHidden = 0

// Subtree is Near without the changes above the resource, and with the deletions of groups that had grants or memberships there.
func (q *HistoryQuery) Subtree(pattern string) *HistoryQuery {
	q.addKey(q.salt.key(keyKeptOn, indexedPath([]byte(pattern))))
	return q.On(pattern).addBelow(keyBelow, pattern).addBelow(keyKeptBelow, pattern)
}

// Within is Subtree plus all changes to grants of deleted roles, which events do not show.
func (q *HistoryQuery) Within(pattern string) *HistoryQuery {
	return q.NoOps(anyHidden).Subtree(pattern)
}

func (q *HistoryQuery) addAbove(kind keyKind, pattern string) *HistoryQuery {
	for path := range pathsAbove(pattern) {
		q.addKey(q.salt.key(kind, path))
	}
	return q
}

// pathsAbove yields the indexed path of a pattern, and those above it.
func pathsAbove(pattern string) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		path := indexedPath([]byte(pattern))
		for yield(path) && len(path) > 0 {
			path = path[:max(bytes.LastIndexByte(path, '/'), 0)]
		}
	}
}

func (q *HistoryQuery) addBelow(kind keyKind, pattern string) *HistoryQuery {
	path := indexedPath([]byte(pattern))
	if len(path) == 0 {
		return q.Everything()
	}
	for depth := bytes.Count(path, []byte("/")); depth > indexedDepth; depth-- {
		path = path[:bytes.LastIndexByte(path, '/')]
	}
	return q.addKey(q.salt.key(kind, path))
}

// Unscoped adds the changes of some types other than grants, unless their name has the form of a scoped one.
func (q *HistoryQuery) Unscoped(types ...RecordType) *HistoryQuery {
	for _, t := range types {
		q.addKey(q.salt.typeKey(t.index(), false))
	}
	return q
}

// Scoped adds the changes of the roles, groups or memberships that Unscoped leaves out.
func (q *HistoryQuery) Scoped(types ...RecordType) *HistoryQuery {
	for _, t := range types {
		q.addKey(q.salt.typeKey(t.index(), true))
	}
	return q
}

// StopsOfEveryone adds the changes of everyone's stops on resources.
func (q *HistoryQuery) StopsOfEveryone() *HistoryQuery { return q.add(keyStopOfEveryone, "") }

// Escalations adds the changes that are marked as escalations.
func (q *HistoryQuery) Escalations() *HistoryQuery { return q.add(keyEscalation, "") }

// EscalationsIn adds those of one type in the projects that had a name.
func (q *HistoryQuery) EscalationsIn(project string, t RecordType) *HistoryQuery {
	return q.addKey(q.salt.escalationKey(t.index(), []byte(project)))
}

// Organisations adds the changes of all organisations' own records.
func (q *HistoryQuery) Organisations() *HistoryQuery {
	return q.addKey(keySalt(0).key(keyOrganisation, nil))
}

// The following methods add whole entries, and cannot be used in Both.

// CausesNear adds the moves and removals of a resource, and of those above and below it.
func (q *HistoryQuery) CausesNear(pattern string) *HistoryQuery {
	return q.addAbove(keyCauseOn, pattern).addBelow(keyCauseBelow, pattern).add(keyCauseInferred, "")
}

// CausesOf adds the removals of a principal, and the renames from and to its name.
func (q *HistoryQuery) CausesOf(principal string) *HistoryQuery {
	return q.add(keyCausePrincipal, principal).add(keyCauseInferred, "")
}

// NoOps adds the entries that set the record with a hash to the value that it had.
func (q *HistoryQuery) NoOps(hash uint64) *HistoryQuery {
	return q.addKey(q.salt.numberKey(keyNoOp, hash))
}

// Revision adds the entry at a revision.
func (q *HistoryQuery) Revision(revision uint64) *HistoryQuery {
	return q.addKey(q.salt.numberKey(keyRevision, revision))
}

// Undos adds the entries that undo a revision.
func (q *HistoryQuery) Undos(revision uint64) *HistoryQuery {
	return q.addKey(q.salt.numberKey(keyUndoes, revision))
}

// Operation adds the entries of the operations with a name.
func (q *HistoryQuery) Operation(name string) *HistoryQuery { return q.add(keyOperation, name) }

// Caller adds the entries of a person, or of the keys with a name or ID.
func (q *HistoryQuery) Caller(nameOrID string) *HistoryQuery {
	if id, isID := base.ParseID(nameOrID); isID && id == (ID{}) { // the cluster's own entries have no key
		return q.Everything()
	} else if isID {
		q.add(keyCaller, string(id[:]))
	}
	return q.add(keyCaller, nameOrID)
}

// OnBehalfOf adds the entries that were made for a person.
func (q *HistoryQuery) OnBehalfOf(person string) *HistoryQuery { return q.add(keyOnBehalfOf, person) }

// CompileQuery converts a query to index keys. It returns nil if the search needs a full scan.
func CompileQuery(q *HistoryQuery) *history.Query {
	if q.FindsEverything() {
		return nil
	}
	c := &history.Query{Keys: q.appendKeys([]history.Key{keySalt(0).key(keyCluster, nil), q.salt.key(keyUnindexed, nil)})}
	for _, pair := range q.pairs {
		switch a, b := pair[0], pair[1]; {
		case a.all:
			c.Keys = b.appendKeys(c.Keys)
		case b.all:
			c.Keys = a.appendKeys(c.Keys)
		default:
			c.Pairs = append(c.Pairs, [2][]history.Key{a.appendKeys(nil), b.appendKeys(nil)})
		}
	}
	return c
}

func (q *HistoryQuery) appendKeys(to []history.Key) []history.Key {
	return slices.AppendSeq(slices.AppendSeq(to, maps.Keys(q.keys)), maps.Keys(q.scopes))
}
