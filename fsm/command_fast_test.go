package fsm

import (
	"bytes"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"

	"github.com/vmihailenco/msgpack/v5"

	"github.com/remit-io/remit/fsm/internal/basetest"
	"github.com/remit-io/remit/fsm/internal/codec"
	"github.com/remit-io/remit/scripts/framework/testsize"
)

// TestFastCommands_Long compares the fast form of random commands with what msgpack makes of them.
func TestFastCommands_Long(t *testing.T) {
	testsize.Slow(t)
	r := rand.New(rand.NewPCG(3, 1))
	text := func() string { return strings.Repeat("ü", []int{0, 1, 15, 16, 127, 128, 40_000}[r.IntN(7)]) }
	list := func() int { return []int{0, 1, 15, 16, 300}[r.IntN(5)] }
	ids := func() (all []ID) {
		if r.IntN(2) == 0 {
			all = []ID{} // which is not nil
		}
		for range list() {
			all = append(all, randomID(r))
		}
		return all
	}
	for range basetest.Sized(30, 200) {
		grant := PutGrant{Scope{Organisation: randomID(r), Project: randomID(r)}, text(), text(), ids(), ids()}
		c := &Command{Envelope{randomID(r), randomID(r), text(), text(), r.Int64() - r.Int64(), nil, r.Uint64N(2) * r.Uint64(), text(), text(), r.Int64N(2) * r.Int64(), []string{"", text()}[r.IntN(2)], nil, nil, false, nil, nil}, &grant}
		if r.IntN(2) == 0 {
			c.Body = (*Revoke)(&grant)
		}
		for range r.IntN(20) {
			q := Requirement{Permission: text(), Prefix: text(), Suffixes: [][]string{nil, {}}[r.IntN(2)]}
			for range list() {
				q.Suffixes = append(q.Suffixes, "/x")
			}
			c.Envelope.Requires = append(c.Envelope.Requires, q)
		}
		fast, ok := c.appendFast(nil)
		slow, err := msgpack.Marshal(&encoded{&c.Envelope, c.Body})
		if !ok || err != nil || string(fast) != string(slow) {
			t.Fatalf("%+v\n is written as %x,\nwant %x", c, fast, slow)
		}
		again, ok := readFast(kindOf(c.Body), fast)
		if !ok || !reflect.DeepEqual(again, c) {
			t.Fatalf("%+v\n is read as %+v", c, again)
		}
		for range 50 { // whatever it reads, the other one reads too, and in the same way
			damaged := []byte(string(fast))
			damaged[r.IntN(min(len(damaged), 300))] = byte(r.Uint32())
			if c, ok := readFast(KindGrant, damaged); ok {
				if want, err := readCommand(KindGrant, damaged); err != nil || !reflect.DeepEqual(c, want) {
					t.Fatalf("%x\n is read as %+v, want %+v, %v", damaged, c, want, err)
				}
			}
		}
	}
}

// TestFastEnvelopes: the bodies of other commands are read by reflection, after the same envelope.
func TestFastEnvelopes(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 2))
	cursor := &Command{Envelope{Requires: []Requirement{{"a", "/b", []string{"/c"}}}}, &SetCursor{Name: "outbox", Value: "1"}}
	for _, c := range []*Command{cursor, {Envelope{Request: randomID(r), OnBehalfOf: "anna", Content: 7}, &Transaction{Parts: []*Command{cursor, cursor}}}} {
		kind := kindOf(c.Body)
		data, _ := c.appendTo(nil)
		if again, ok := readFast(kind, data); !ok || !reflect.DeepEqual(again, c) {
			t.Fatalf("%+v\n is read as %+v", c, again)
		}
		quick, _ := c.EncodeQuickly()
		if again, err := DecodeCommand(quick); err != nil || !reflect.DeepEqual(again, c) {
			t.Fatalf("%+v\n is read as %+v, %v", c, again, err)
		}
		for range 2000 {
			damaged := []byte(string(data))
			damaged[r.IntN(len(damaged))] = byte(r.Uint32())
			if c, ok := readFast(kind, damaged); ok {
				if want, err := readCommand(kind, damaged); err != nil || !reflect.DeepEqual(c, want) {
					t.Fatalf("%x\n is read as %+v, want %+v, %v", damaged, c, want, err)
				}
			}
		}
	}
}

// The grants of a batch are compressed already, so only a transaction that is too large for a stored block is compressed again.
func TestQuickEncodingOfABatch(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 4))
	for grants, wantStored := range map[int]bool{1000: true, 5000: false} {
		batch := &ChangeGrants{Rights: []SharedRights{{Roles: []ID{randomID(r)}}}}
		for range grants {
			batch.Grants = append(batch.Grants, GrantChange{Principal: randomID(r).String(), URI: "/a"})
		}
		transaction := &Transaction{Parts: []*Command{{Body: batch}, {Body: &SetCursor{Name: "outbox", Value: "1"}}}}
		var parts bytes.Buffer
		if err := transaction.writeParts(&parts); err != nil {
			t.Fatal(err)
		}
		c := &Command{Body: transaction}
		quick, _ := c.EncodeQuickly()
		if again, err := DecodeCommand(quick); err != nil || !reflect.DeepEqual(again, c) {
			t.Fatalf("%d grants are not read as they were written: %v", grants, err)
		}
		if wantStored && !bytes.Contains(quick, codec.Store(parts.Bytes())) {
			t.Errorf("%d grants are compressed twice", grants)
		}
	}
}

func BenchmarkCommand(b *testing.B) {
	c := &Command{
		Envelope{ID{1}, ID{2}, KeyPrincipal(ID{2}), "127.0.0.1:41234", 1766353200000, []Requirement{{"grant.create", ManagementURI(ID{3}), []string{"/project/production"}}}, 77, "", "", 0, "", nil, nil, false, nil, nil},
		&PutGrant{Scope{Organisation: ID{3}, Project: ID{4}}, "usr_123", "/folder/12/document/1234567", []ID{{5}}, nil},
	}
	data, _ := c.Encode()
	b.Run("encode", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			_, _ = c.Encode()
		}
	})
	b.Run("decode", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			_, _ = DecodeCommand(data)
		}
	})
}
