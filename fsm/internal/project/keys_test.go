package project

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
)

// scanKeys returns the oldest invalid key, of which the first by name wins a tie, and the keys of an actor.
func scanKeys(l keyList, actor string) (oldest *Key, bound []*Key) {
	for k := range l.From("") {
		if k.Invalidated && (oldest == nil || k.Created < oldest.Created) {
			oldest = k
		}
		if k.Actor == actor {
			bound = append(bound, k)
		}
	}
	return oldest, bound
}

// Which key is forgotten is replicated state, so the indexes must choose the one that earlier releases found by a scan.
func TestKeyIndexesAgreeWithAScan(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	var versions []keyList
	var list keyList
	for range 500 {
		list = list.copy()
		id := random.IntN(20)
		k := &Key{ID: ID{byte(id)}, Name: fmt.Sprint("key", id%3), Created: random.Int64N(5) - 2, Invalidated: random.IntN(2) == 0}
		k.Actor = []string{"", "agent", "agent2"}[random.IntN(3)]
		if random.IntN(4) == 0 {
			list.remove(k)
		} else {
			list.put(k)
		}
		versions = append(versions, list)
	}
	for i, version := range versions { // only now, because no later change may reach an earlier version
		wantOldest, wantBound := scanKeys(version, "agent")
		var oldest *Key
		if version.invalid.Len() > 0 {
			oldest, _ = version.invalid.Get(version.invalid.KeyAt(0))
		}
		bound := slices.Collect(version.boundTo("agent", ""))
		if oldest != wantOldest || !slices.Equal(bound, wantBound) {
			t.Fatalf("version %d: got %+v and %d bound keys, want %+v and %d", i, oldest, len(bound), wantOldest, len(wantBound))
		}
	}
}
