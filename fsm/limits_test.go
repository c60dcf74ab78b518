package fsm

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/mapped"
	"github.com/remit-io/remit/fsm/internal/project"
	"github.com/remit-io/remit/index"
	"github.com/remit-io/remit/scripts/framework/testsize"
)

// TestLimitsNeverChange: nodes of two releases would come to different states. A new limit needs a new level, and a new line.
// The private limits of the lower layers are in their tests of the same name.
func TestLimitsNeverChange(t *testing.T) {
	limits := map[string][2]int64{ // what it is, and has to be
		"bytes of a name":                        {MaxNameBytes, 256},
		"no-ops of an entry":                     {maxNoOps, 65_536},
		"bytes of a display name":                {MaxDisplayNameBytes, 4096},
		"bytes of resource types":                {MaxSchemaBytes, 256 << 10},
		"bytes of a description":                 {MaxDescriptionBytes, 1024},
		"bytes of a project's name":              {MaxProjectNameBytes, 63},
		"bytes of a resource":                    {index.MaxURIBytes, 2048},
		"segments of a resource":                 {index.MaxURISegments, 64},
		"assignments that one walk looks at":     {index.MaxCovering, 4096},
		"permissions of a role":                  {MaxRolePermissions, 1000},
		"permissions and roles of an assignment": {MaxGrantRights, 10_000},
		"assignments in a built-in project":      {MaxBuiltInGrants, 1000},
		"sensitive permissions":                  {MaxSensitivePermissions, 256},
		"keys of a project":                      {MaxProjectKeys, 10_000},
		"roles that include others":              {MaxComposedRoles, 256},
		"roles in a role":                        {MaxIncludedRoles, 20},
		"groups":                                 {MaxGroups, 10_000},
		"groups in groups":                       {MaxGroupDepth, 10},
		"groups of a principal":                  {MaxMemberships, 1000},
		"members in a command":                   {MaxCallMembers, 1000},
		"parents of a resource":                  {MaxParents, 16},
		"parents of a resource from level 28":    {MaxResourceParents, 1000},
		"links above a new parent":               {MaxAncestorLinks, 10_000},
		"requirements of a permission":           {base.MaxRequirements, 16},
		"requirements checked by a transaction":  {base.MaxVisitedRequirements, 100_000},
		"permissions of a stop":                  {base.MaxStoppedPermissions, 1000},
		"bytes of stops without a quota":         {base.MaxFreeStopBytes, 4 << 20},
		"inspected by a transaction":             {base.MaxInspectedInTotal, 200_000},
		"calls in a minute":                      {MaxRateLimit, 1_000_000_000},
		"roles visited by a command":             {base.MaxVisitedRoles, 200_000},
		"memberships searched by a command":      {base.MaxSearched, 50_000},
		"grants judged by a command":             {base.MaxInspected, 5000},
		"grants removed by a command":            {base.MaxRemovedAtOnce, 1000},
		"ended by a command":                     {base.MaxExpiredAtOnce, 500},
		"bytes of an entry of the history":       {base.MaxEntryBytes, 3 << 20},
		"bytes of the parts of a transaction":    {maxTransactionBytes, 16 << 20},
		"parts of a transaction":                 {maxParts, 10_000},
		"the latest end":                         {project.MaxExpiry, 253_402_300_799_999},
		"deletions kept":                         {base.MaxDeletions, 1000},
		"requests remembered":                    {base.GenerationSize, 131_072},
		"bytes of a backup":                      {MaxBackupBytes, 4 << 30},
		"bytes of a part of a backup":            {MaxChunkBytes, 512 << 10},
		"bytes of history, by default":           {defaultHistoryBytes, 64 << 20},
		"bytes of history, at least":             {minHistoryBytes, 1 << 20},
		"age of history, at least":               {minHistoryAge, 86_400_000},
		"providers of an organisation":           {MaxProviders, 10},
		"users of a provider":                    {MaxPushedUsers, 100_000},
		"members in a push":                      {MaxPushedMembers, 10_000},
		"bytes of the attributes of an entry":    {MaxAttributesBytes, 8 << 10},
		"groups that let a person administer":    {MaxAdministeringGroups, 100},
		"mappings of a project":                  {project.MaxMappings, 100},
		"bytes of a mapping's report":            {MaxMappingReportBytes, 64 << 10},
		"bytes of a mapping's expression":        {mapped.MaxExpressionBytes, 32 << 10},
		"hand-made records of a mapping":         {MaxHandMade, 10_000},
		"bytes of hand-made records":             {MaxHandMadeBytes, 2 << 20},
		"redirects of a mapping":                 {project.MaxRedirects, 100_000},
		"lasting redirects of a mapping":         {project.MaxLastingRedirects, 1000},
		"records surveyed by a command":          {maxRedirected, 20_000},
		"grants surveyed for renamed roles":      {maxGrantsForRename, 200_000},
		"stops surveyed for renamed permissions": {maxStopsForRename, 200_000},
	}
	for _, what := range slices.Sorted(maps.Keys(limits)) {
		if is, was := limits[what][0], limits[what][1]; is != was {
			t.Errorf("%s: %d, and in earlier releases %d", what, is, was)
		}
	}
}

// TestBuiltInGrantLimit_Long: one principal can have 1,000 grants in the built-in project.
// Existing ones can still change.
func TestBuiltInGrantLimit_Long(t *testing.T) {
	testsize.Slow(t)
	for _, principal := range []string{"u", KeyPrincipal(emptyKey)} {
		m := newFixtureWithKeys(t)
		get := []ID{permissionID("role.get")}
		grant := func(principal string, i int, permissions ...ID) *PutGrant {
			return &PutGrant{builtInScope, principal, own("role", fmt.Sprint(i)), permissions, nil}
		}
		m.grantMany(principal, MaxBuiltInGrants-1, func(i int) string { return own("role", fmt.Sprint(i)) })
		m.restart()
		// One batch has the last one that is allowed and one more.
		results := m.apply(grant(principal, 5000, get...), grant(principal, 5001, get...))
		if results[0].Err != nil || results[1].Err == nil || results[1].Err.Code != CodeResourceExhausted {
			t.Errorf("in one batch: %v, %v", results[0].Err, results[1].Err)
		}
		full := because(base.TooManyGrants, principal, 1000, "remit")
		m.refuses(byCluster(grant(principal, 5001, get...)), full)
		m.refuses(by(rootID, grant(principal, 5001, get...)), full)
		m.restart()
		m.refuses(byCluster(grant(principal, 5001, get...)), full)
		// Those who may not grant do not learn how much somebody has.
		m.refuses(by(viewerKey, grant(principal, 5001, permissionID("audit.get"))), missing("audit.get", own("role", "5001")))
		m.refuses(byCluster(&PutGrant{builtInScope, principal, "/", get, nil}), because(base.OutsideOrganisation, "/"))

		m.must(grant(principal, 5000, permissionID("role.list"))) // more on the same
		m.must(grant(principal, 0, get...))                       // the same again
		m.must(grant("another", 5001, get...))
		m.must(&PutGrant{m.scope, principal, "/a", []ID{readID}, nil}) // another project
		m.must(&Revoke{builtInScope, principal, own("role", "7"), get, nil})
		m.must(grant(principal, 5001, get...))
		m.refuses(byCluster(grant(principal, 5002, get...)), full)
		m.must(&Revoke{builtInScope, principal, own("role", "5000"), get, nil}) // only a part of the assignment: it still counts
		m.refuses(byCluster(grant(principal, 5002, get...)), full)
	}
}

// TestWhoLearnsOfDeletions: only those who could grant on a project learn that it is being deleted.
func TestWhoLearnsOfDeletions(t *testing.T) {
	m := newFixtureWithKeys(t)
	uri := own("project", "production")
	m.grantMany("u", base.MaxRemovedAtOnce+2, func(i int) string { return fmt.Sprint(uri, "/resource/", i) })
	m.must(&DeleteProject{m.scope})
	if ending := deletedProjects(m.organisation()); !slices.Equal(ending, []string{uri}) {
		t.Fatalf("%q are ending", ending)
	}
	for range 2 {
		for _, below := range []string{uri, uri + "/resource/1", uri + "/*"} {
			audit := &PutGrant{builtInScope, "v", below, []ID{permissionID("audit.get")}, nil}
			m.refuses(by(viewerKey, audit), missing("audit.get", below))
			m.refuses(by(emptyKey, audit), missing("audit.get", below))
			m.refuses(by(editorKey, &PutGrant{builtInScope, "v", below, nil, []ID{roleOwner}}), missingOwner(below))
			m.refuses(by(rootID, audit), because(base.ResourceBeingDeleted))
			m.refuses(byCluster(audit), because(base.ResourceBeingDeleted))
		}
		m.restart()
	}
	m.must(&Sweep{builtInScope, 3, false}) // one of them is that of the project's own key
	m.mustBy(by(rootID, &PutGrant{builtInScope, "v", uri, []ID{permissionID("audit.get")}, nil}))
}

// A fullProject has nearly as many keys as allowed. Many machines can start from its state.
type fullProject struct {
	*State
	keys []Key // in the order of the list
}

// newFullProject leaves room for this many keys, at the last level that limits the valid ones.
func newFullProject(t *testing.T, room int) fullProject {
	m := newFixtureWithKeysAt(t, base.LevelOfTenantLimits-1)
	m.putKeys(m.scope, MaxProjectKeys-room-1) // and the fixture's
	var keys []Key
	for k := range m.project().Keys("") {
		keys = append(keys, *k)
	}
	if len(keys) != MaxProjectKeys-room {
		t.Fatalf("there are %d keys", len(keys))
	}
	return fullProject{m.store.State(), keys}
}

func (f fullProject) newMachine(t *testing.T) *machine {
	m := &machine{t: t, store: newStore(t), scope: productionScope, index: f.Revision}
	m.store.publish(f.State)
	return m
}

// createAt creates a key at a given time.
func createAt(m *machine, id ID, name string, time int64) Result {
	c := byCluster(&CreateKey{m.scope, id, name, [32]byte(append(id[:], id[:]...)), ID{}, false, "", false})
	c.Envelope.Time = time
	return m.play(c)[0]
}

// TestKeyLimit_Long: a full project forgets its oldest invalid key for a new one. It never forgets a
// valid key.
func TestKeyLimit_Long(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	full := newFullProject(t, 3)
	m := full.newMachine(t)
	for i, name := range []string{"c", "a", "b"} { // b and a have the same time
		if r := createAt(m, ID{0xdd, byte(i)}, name, []int64{9, 5, 5}[i]); r.Err != nil {
			t.Fatal(r.Err)
		}
	}
	another := func(i byte) *CreateKey { return newKey(m.scope, ID{0xee, i}, ID{}) }
	exhausted := because(base.TooManyKeys, "production", 10_000)
	m.refuses(byCluster(another(0)), exhausted)
	m.refuses(byCluster(&CreateKey{m.scope, ID{0xee}, "k", hashOf(ID{0xee}), roleViewer, false, "", false}), exhausted)
	m.must(newKey(builtInScope, ID{0xee, 100}, ID{})) // another project
	m.restart()
	m.refuses(byCluster(another(0)), exhausted)

	for _, id := range []ID{{0xdd, 0}, {0xdd, 2}, {0xdd, 1}} { // the time of this does not matter
		m.must(&InvalidateKey{m.scope, id})
	}
	// A valid key has the secret of a key that will be forgotten.
	heir := newKey(builtInScope, ID{0xee, 101}, ID{})
	heir.Hash = [32]byte(append(slices.Clone((&ID{0xdd, 1})[:]), (&ID{0xdd, 1})[:]...))
	m.must(heir)
	// A command that is refused for another reason forgets no key.
	known := another(1)
	known.ID = appKey
	m.refuses(byCluster(known), because(base.KeyIDTaken))
	nameless := another(1)
	nameless.Name = ""
	m.refuses(byCluster(nameless), because(base.NameEmpty, "key name"))
	m.refuses(by(viewerKey, newKey(m.scope, ID{0xee, 1}, roleOwner)), missingOwner(own()))

	for i, forgotten := range []ID{{0xdd, 1}, {0xdd, 2}, {0xdd, 0}} { // "a" before "b", and "c" is the youngest
		before := m.keyCount()
		m.must(another(byte(i)))
		for range 1 + i%2 { // restored in between, once
			if _, ok := m.store.State().keys.ids.Get(base.MapKey(forgotten)); ok || m.keyCount() != before {
				t.Errorf("%s is not forgotten, of %d keys there are %d", forgotten, before, m.keyCount())
			}
			n := 0
			for k := range m.project().Keys("") {
				if n++; k.ID == forgotten {
					t.Errorf("%s is listed", forgotten)
				}
			}
			if n != MaxProjectKeys || !m.finds(ID{0xee, byte(i)}) {
				t.Errorf("%d keys are listed; the new one is found: %v", n, m.finds(ID{0xee, byte(i)}))
			}
			m.restart()
		}
		m.refuses(byCluster(&InvalidateKey{m.scope, forgotten}), because(base.KeyNotFound, forgotten))
	}
	m.refuses(byCluster(another(9)), exhausted)
	if k, _, ok := m.store.State().Key(heir.Hash); !ok || k.ID != heir.ID {
		t.Errorf("the secret of a forgotten key finds %+v, %v", k, ok)
	}

	// The same in one batch: each invalid key makes room for one.
	results := m.apply(another(10), &InvalidateKey{m.scope, appKey}, another(11), another(12))
	for i, refused := range []bool{true, false, false, true} {
		if (results[i].Err != nil) != refused {
			t.Errorf("command %d of a batch: %v", i, results[i].Err)
		}
	}
	if m.finds(appKey) || m.finds(ID{0xee, 12}) || !m.finds(ID{0xee, 11}) {
		t.Error("the batch left other keys")
	}

	// At the next level, a valid key always finds room, and still takes the place of an invalid one.
	m.must(&RaiseLevel{base.LevelOfTenantLimits})
	before := m.keyCount()
	m.must(another(12))
	m.must(&InvalidateKey{m.scope, ID{0xee, 12}})
	m.must(another(13))
	if m.restart(); m.keyCount() != before+1 || !m.finds(ID{0xee, 13}) {
		t.Errorf("of %d keys there are %d", before, m.keyCount())
	}
}

// A keyChoice returns the place of the key that a full project forgets, or -1.
type keyChoice func(list []Key) int

// oldestInvalidated is the correct choice.
func oldestInvalidated(list []Key) int {
	at := -1
	for i, k := range list {
		if k.Invalidated && (at < 0 || k.Created < list[at].Created) {
			at = i
		}
	}
	return at
}

// runKeys plays a random history of a full project's keys on the state and on a list, and returns
// the first difference.
func runKeys(t *testing.T, full fullProject, seed uint64, choose keyChoice) error {
	r := rand.New(rand.NewPCG(seed, 5))
	m, list := full.newMachine(t), slices.Clone(full.keys)
	byPlace := func(a, b Key) int { return cmp.Compare(KeyPlace(a.Name, a.ID), KeyPlace(b.Name, b.ID)) }
	var given []ID
	for op := range 60 {
		if r.IntN(3) == 0 {
			id := list[r.IntN(len(list))].ID
			if len(given) > 0 && r.IntN(3) > 0 {
				id = given[r.IntN(len(given))]
			}
			got := m.apply(&InvalidateKey{m.scope, id})[0].Err
			at := slices.IndexFunc(list, func(k Key) bool { return k.ID == id })
			if (got != nil) != (at < 0) {
				return fmt.Errorf("operation %d: invalidated: %v, at %d of the list", op, got, at)
			}
			if at >= 0 {
				list[at].Invalidated = true
			}
			continue
		}
		id, name, time := ID{0xdd, byte(op)}, fmt.Sprint("k", r.IntN(4)), int64(r.IntN(4))
		given = append(given, id)
		got := createAt(m, id, name, time).Err
		if len(list) >= MaxProjectKeys {
			at := choose(list)
			if (got != nil) != (at < 0) {
				return fmt.Errorf("operation %d: created: %v, forgotten %d of the list", op, got, at)
			}
			if at < 0 {
				continue
			}
			list = slices.Delete(list, at, at+1)
		} else if got != nil {
			return fmt.Errorf("operation %d: %w", op, got)
		}
		k := Key{ID: id, Name: name, Created: time}
		at, _ := slices.BinarySearchFunc(list, k, byPlace)
		list = slices.Insert(list, at, k)
	}
	at := 0
	for k := range m.project().Keys("") {
		if at == len(list) || k.ID != list[at].ID || k.Invalidated != list[at].Invalidated || k.Created != list[at].Created {
			return fmt.Errorf("key %d of the list is %+v", at, k)
		}
		if _, ok := m.store.State().keys.ids.Get(base.MapKey(k.ID)); !ok {
			return fmt.Errorf("key %s is listed and not found", k.ID)
		}
		at++
	}
	if others := full.keys; at != len(list) || m.keyCount()-at != full.State.keys.ids.Len()-len(others) {
		return fmt.Errorf("%d keys of %d are listed, there are %d", at, len(list), m.keyCount())
	}
	return nil
}

func TestKeyHistories_Long(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	full := newFullProject(t, 6)
	for seed := range uint64(12) {
		if err := runKeys(t, full, seed, oldestInvalidated); err != nil {
			t.Fatalf("history %d: %v", seed, err)
		}
	}
	for name, choose := range map[string]keyChoice{
		"none": func([]Key) int { return -1 },
		"the first invalidated in the list": func(list []Key) int {
			return slices.IndexFunc(list, func(k Key) bool { return k.Invalidated })
		},
		"the youngest": func(list []Key) int {
			at := -1
			for i, k := range list {
				if k.Invalidated && (at < 0 || k.Created > list[at].Created) {
					at = i
				}
			}
			return at
		},
		"the last of those of one moment": func(list []Key) int {
			at := -1
			for i, k := range list {
				if k.Invalidated && (at < 0 || k.Created <= list[at].Created) {
					at = i
				}
			}
			return at
		},
		"a valid one where none is invalidated": func(list []Key) int { return max(oldestInvalidated(list), 0) },
	} {
		noticed := false
		for seed := uint64(0); seed < 12 && !noticed; seed++ {
			noticed = runKeys(t, full, seed, choose) != nil
		}
		if !noticed {
			t.Errorf("forgotten is %s, and 12 histories did not notice", name)
		}
	}
}
