package codec

import (
	"encoding/binary"

	"github.com/vmihailenco/msgpack/v5/msgpcode"
)

// A Packer appends msgpack. Each method begins with the bytes before the value, which are the name of the field.
type Packer []byte

// Raw appends bytes as they are.
func (w *Packer) Raw(s string) { *w = append(*w, s...) }

// ID appends a UUID.
func (w *Packer) ID(before string, id [16]byte) {
	w.Raw(before)
	*w = append(append(*w, msgpcode.Bin8, byte(len(id))), id[:]...)
}

// Number appends eight bytes. Their type code is the last byte of before.
func (w *Packer) Number(before string, v uint64) {
	w.Raw(before)
	*w = binary.BigEndian.AppendUint64(*w, v)
}

// Number32 is Number for four bytes.
func (w *Packer) Number32(before string, v uint32) {
	w.Raw(before)
	*w = binary.BigEndian.AppendUint32(*w, v)
}

// Text appends a string.
func (w *Packer) Text(before, s string) {
	w.Raw(before)
	switch n := len(s); {
	case n < 32:
		*w = append(*w, msgpcode.FixedStrLow|byte(n))
	case n < 1<<8:
		*w = append(*w, msgpcode.Str8, byte(n))
	case n < 1<<16:
		*w = append(*w, msgpcode.Str16, byte(n>>8), byte(n))
	default:
		*w = binary.BigEndian.AppendUint32(append(*w, msgpcode.Str32), uint32(n))
	}
	w.Raw(s)
}

// Bytes appends binary data.
func (w *Packer) Bytes(before, s string) {
	w.Raw(before)
	switch n := len(s); {
	case n < 1<<8:
		*w = append(*w, msgpcode.Bin8, byte(n))
	case n < 1<<16:
		*w = append(*w, msgpcode.Bin16, byte(n>>8), byte(n))
	default:
		*w = binary.BigEndian.AppendUint32(append(*w, msgpcode.Bin32), uint32(n))
	}
	w.Raw(s)
}

// List appends the header of a list of n values, or nil.
func (w *Packer) List(before string, n int, isNil bool) {
	w.Raw(before)
	switch {
	case isNil:
		*w = append(*w, msgpcode.Nil)
	case n < 16:
		*w = append(*w, msgpcode.FixedArrayLow|byte(n))
	case n < 1<<16:
		*w = append(*w, msgpcode.Array16, byte(n>>8), byte(n))
	default:
		*w = binary.BigEndian.AppendUint32(append(*w, msgpcode.Array32), uint32(n))
	}
}

// PackIDs appends a list of UUIDs.
func PackIDs[ID ~[16]byte](w *Packer, before string, ids []ID) {
	w.List(before, len(ids), ids == nil)
	for _, id := range ids {
		w.ID("", id)
	}
}

// An Unpacker reads what a Packer wrote. It fails at anything else.
type Unpacker struct {
	rest   string
	failed bool
}

// NewUnpacker returns one that reads data. The texts that it returns are parts of that.
func NewUnpacker(data string) *Unpacker { return &Unpacker{rest: data} }

// Done reports whether all data was read, and was as expected.
func (r *Unpacker) Done() bool { return !r.failed && r.rest == "" }

// Len returns how many bytes are left, which is 0 after a failure.
func (r *Unpacker) Len() int {
	if r.failed {
		return 0
	}
	return len(r.rest)
}

// take returns the next n bytes, or fails.
func (r *Unpacker) take(n int) string {
	if r.failed || n > len(r.rest) {
		r.rest, r.failed = "", true
		return ""
	}
	taken := r.rest[:n]
	r.rest = r.rest[n:]
	return taken
}

// Next reads one byte.
func (r *Unpacker) Next() byte {
	if b := r.take(1); b != "" {
		return b[0]
	}
	return 0
}

// Has skips s if that comes next, and reports whether it did.
func (r *Unpacker) Has(s string) bool {
	if len(r.rest) < len(s) || r.rest[:len(s)] != s {
		return false
	}
	r.rest = r.rest[len(s):]
	return true
}

// Raw skips s, or fails.
func (r *Unpacker) Raw(s string) { r.failed = !r.Has(s) || r.failed }

// ID reads a UUID.
func (r *Unpacker) ID(before string) (id [16]byte) {
	r.Raw(before)
	r.Raw("\xc4\x10")
	copy(id[:], r.take(len(id)))
	return id
}

// size reads a length of so many bytes.
func (r *Unpacker) size(bytes int) (n int) {
	for _, b := range []byte(r.take(bytes)) {
		n = n<<8 | int(b)
	}
	return n
}

// Number reads eight bytes.
func (r *Unpacker) Number(before string) uint64 {
	r.Raw(before)
	return uint64(r.size(8))
}

// Number32 reads four bytes.
func (r *Unpacker) Number32(before string) uint32 {
	r.Raw(before)
	return uint32(r.size(4))
}

// Text reads a string.
func (r *Unpacker) Text(before string) string {
	r.Raw(before)
	switch b := r.Next(); {
	case msgpcode.IsFixedString(b):
		return r.take(int(b & msgpcode.FixedStrMask))
	case b >= msgpcode.Str8 && b <= msgpcode.Str32:
		return r.take(r.size(1 << (b - msgpcode.Str8)))
	}
	r.failed = true
	return ""
}

// Bytes reads binary data.
func (r *Unpacker) Bytes(before string) string {
	r.Raw(before)
	if b := r.Next(); b >= msgpcode.Bin8 && b <= msgpcode.Bin32 {
		return r.take(r.size(1 << (b - msgpcode.Bin8)))
	}
	r.failed = true
	return ""
}

// List returns the length of a list whose values have so many bytes at least. It returns false if the list is nil.
func (r *Unpacker) List(before string, least int) (n int, ok bool) {
	r.Raw(before)
	switch b := r.Next(); {
	case b == msgpcode.Nil:
		return 0, false
	case msgpcode.IsFixedArray(b):
		n = int(b & msgpcode.FixedArrayMask)
	case b == msgpcode.Array16 || b == msgpcode.Array32:
		n = r.size(2 << (b - msgpcode.Array16))
	default:
		r.failed = true
	}
	if r.failed = r.failed || n > len(r.rest)/least; r.failed {
		return 0, false
	}
	return n, true
}

// UnpackIDs reads what PackIDs wrote.
func UnpackIDs[ID ~[16]byte](r *Unpacker, before string) []ID {
	n, ok := r.List(before, 2+16)
	if !ok {
		return nil
	}
	ids := make([]ID, n)
	for i := range ids {
		ids[i] = r.ID("")
	}
	return ids
}
