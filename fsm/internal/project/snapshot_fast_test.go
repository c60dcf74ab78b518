package project

import (
	"encoding/binary"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/remit-io/remit/fsm/internal/codec"
	"github.com/remit-io/remit/scripts/framework/testsize"
)

func TestFastRecords_Long(t *testing.T) {
	testsize.Slow(t)
	r := rand.New(rand.NewPCG(3, 2))
	text := func() string { return strings.Repeat("x", []int{1, 1, 31, 32, 255, 256, 65_535, 65_536}[r.IntN(8)]) }
	until := func() int64 { return []int64{0, 1, -1, 300, MaxExpiry}[r.IntN(5)] }
	for range 100 {
		grant := GrantRecord{text(), text(), []byte(text()), nil}
		for range []int{0, 1, 2, 15, 16}[r.IntN(5)] {
			grant.Ends = append(grant.Ends, ExpiryRecord{number(r.Uint32() >> r.IntN(32)), until()})
		}
		checkFastRecord(t, r, grant, appendGrantRecord(nil, grant.Principal, grant.URI, string(grant.Rights), grant.Ends), readGrantRecord)
		membership := MembershipRecord{text(), text(), until()}
		checkFastRecord(t, r, membership, appendMembershipRecord(nil, membership), readMembershipRecord)
		group := GroupRecord{text(), text()[1:]}
		checkFastRecord(t, r, group, appendGroupRecord(nil, group), readGroupRecord)
		numbers := [][]number{nil, {}, {0}, {1, 1 << 31}, make([]number, 16)}
		var id ID
		binary.BigEndian.PutUint64(id[:], r.Uint64())
		binary.BigEndian.PutUint64(id[8:], r.Uint64())
		role := RoleRecord{id, text(), text()[1:], number(r.Uint32()), numbers[r.IntN(5)], numbers[[]int{0, 2, 3}[r.IntN(3)]], nil, false}
		data, err := msgpack.Marshal(&role)
		if err != nil {
			t.Fatal(err)
		}
		checkFastRecord(t, r, role, data, readRoleRecord)
	}
}

// checkFastRecord compares the fast encoding of a record, and its reader, with msgpack.
func checkFastRecord[T any](t *testing.T, r *rand.Rand, record T, fast []byte, read func([]byte) (T, bool)) {
	t.Helper()
	if slow, err := msgpack.Marshal(&record); err != nil || string(fast) != string(slow) {
		t.Fatalf("written as %.100x,\nwant %.100x", fast, slow)
	}
	if again, ok := read(fast); !ok || !reflect.DeepEqual(again, record) {
		t.Fatalf("%.100x is read as %.100v", fast, again)
	}
	for range 50 { // whatever it reads, the other one reads too, and in the same way
		damaged, at := []byte(string(fast)), r.IntN(min(len(fast), 100))
		if r.IntN(2) == 0 {
			at = len(fast) - 1 - at
		}
		damaged[at] = byte(r.Uint32())
		var want T
		if got, ok := read(damaged); ok && (codec.Decode(damaged, &want) != nil || !reflect.DeepEqual(got, want)) {
			t.Fatalf("%.100x\n is read as %.100v, want %.100v", damaged, got, want)
		}
	}
}
