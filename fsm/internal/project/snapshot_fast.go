package project

import (
	"strings"
	"unsafe"

	"github.com/remit-io/remit/fsm/internal/codec"
)

// Nearly all records of a large snapshot are grants, memberships, groups and roles. So they are read, and mostly written, without
// reflection, in the encoding that msgpack gives their structs. TestFastRecords_Long compares the two.
//
// A reader returns false for any other encoding, which codec.Decode then reads or rejects. The strings of a grant or a membership point
// into data, so they must be cloned to be retained.

const (
	untilField  = "\xa5until\xd3"
	expiryStart = "\x82\xa6number\xce"
)

// fastDecoding is codec.Decoding with a fast reader to try first. Records are passed by value, which keeps them off the heap.
func fastDecoding[T any](read func([]byte) (T, bool), add func(*Loader, T) error) func(*Loader, []byte) error {
	slow := codec.Decoding(func(b *Loader, r *T) error { return add(b, *r) })
	return func(b *Loader, data []byte) error {
		if r, ok := read(data); ok {
			return add(b, r)
		}
		return slow(b, data)
	}
}

func unpackerOf(data []byte) *codec.Unpacker {
	return codec.NewUnpacker(unsafe.String(unsafe.SliceData(data), len(data)))
}

// mapOf returns the header of a map with so many fields, or with one more.
func mapOf(fields byte, more bool) byte {
	if more {
		fields++
	}
	return 0x80 | fields
}

func appendGrantRecord(data []byte, principal, uri, items string, ends []ExpiryRecord) []byte {
	w := codec.Packer(append(data, mapOf(3, len(ends) > 0)))
	w.Text("\xa9principal", principal)
	w.Text("\xa3uri", uri)
	w.Bytes("\xa6rights", items)
	if len(ends) > 0 {
		w.List("\xa4ends", len(ends), false)
	}
	for _, end := range ends {
		w.Number32(expiryStart, uint32(end.Number))
		w.Number(untilField, uint64(end.Until))
	}
	return w
}

func readGrantRecord(data []byte) (g GrantRecord, ok bool) {
	r := unpackerOf(data)
	header := r.Next()
	g.Principal = r.Text("\xa9principal")
	g.URI = r.Text("\xa3uri")
	items := r.Bytes("\xa6rights")
	g.Rights = unsafe.Slice(unsafe.StringData(items), len(items))
	if header == mapOf(3, true) {
		n, _ := r.List("\xa4ends", len(expiryStart))
		for range n {
			g.Ends = append(g.Ends, ExpiryRecord{number(r.Number32(expiryStart)), int64(r.Number(untilField))})
		}
	}
	return g, r.Done() && header == mapOf(3, len(g.Ends) > 0)
}

func appendMembershipRecord(data []byte, m MembershipRecord) []byte {
	w := codec.Packer(append(data, mapOf(2, m.Until != 0)))
	w.Text("\xa6member", m.Member)
	w.Text("\xa5group", m.Group)
	if m.Until != 0 {
		w.Number(untilField, uint64(m.Until))
	}
	return w
}

func readMembershipRecord(data []byte) (m MembershipRecord, ok bool) {
	r := unpackerOf(data)
	header := r.Next()
	m.Member = r.Text("\xa6member")
	m.Group = r.Text("\xa5group")
	if header == mapOf(2, true) {
		m.Until = int64(r.Number(untilField))
	}
	return m, r.Done() && header == mapOf(2, m.Until != 0)
}

// readRoleRecord reads a role without conditions.
func readRoleRecord(data []byte) (role RoleRecord, ok bool) {
	r := unpackerOf(data)
	header := r.Next()
	role.ID = r.ID("\xa2id")
	role.Name = strings.Clone(r.Text("\xa4name"))
	role.Description = strings.Clone(r.Text("\xabdescription"))
	role.Number = number(r.Number32("\xa6number\xce"))
	role.Permissions = readNumbers(r, "\xabpermissions")
	if header == mapOf(5, true) {
		role.Includes = readNumbers(r, "\xa8includes")
	}
	return role, r.Done() && header == mapOf(5, len(role.Includes) > 0)
}

func readNumbers(r *codec.Unpacker, field string) []number {
	n, ok := r.List(field, 5)
	if !ok {
		return nil
	}
	numbers := make([]number, n)
	for i := range numbers {
		numbers[i] = number(r.Number32("\xce"))
	}
	return numbers
}

func appendGroupRecord(data []byte, g GroupRecord) []byte {
	w := codec.Packer(data)
	w.Text("\x82\xa4name", g.Name)
	w.Text("\xabdescription", g.Description)
	return w
}

func readGroupRecord(data []byte) (g GroupRecord, ok bool) {
	r := unpackerOf(data)
	g.Name = strings.Clone(r.Text("\x82\xa4name"))
	g.Description = strings.Clone(r.Text("\xabdescription"))
	return g, r.Done()
}
