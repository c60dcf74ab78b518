package index

import (
	"encoding/binary"
	"math/bits"
)

// A UUID in its canonical form, in lower case, has uuidText characters. Packed, it has uuidPacked bytes.
const (
	uuidText   = 36
	uuidPacked = 16
)

// eachByte repeats a byte in all bytes of a word. The functions below work on eight hex digits at a time.
const eachByte = 0x0101010101010101

// findUUID returns the offset of the first UUID that starts at from or later, or -1.
func findUUID(s string, from int) int {
	// It looks for the first hyphen. The segments between UUIDs are too short to repay a call of strings.IndexByte.
	for last := len(s) - uuidText; from <= last; from++ {
		x := binary.LittleEndian.Uint64([]byte(s[from+8:from+16])) ^ '-'*eachByte
		zeros := (x - eachByte) &^ x & (0x80 * eachByte)
		if zeros == 0 {
			from += 7
		} else if from += bits.TrailingZeros64(zeros) / 8; from <= last && isUUID(s[from:from+uuidText]) {
			return from
		}
	}
	return -1
}

// countUUIDs returns how many UUIDs a string contains.
func countUUIDs(s string) (n int) {
	for at := findUUID(s, 0); at >= 0; at = findUUID(s, at+uuidText) {
		n++
	}
	return n
}

func isUUID(s string) bool {
	if s[8] != '-' || s[13] != '-' || s[18] != '-' || s[23] != '-' {
		return false
	}
	a, b, c, d := digitsOf(s)
	return hexBits(a)&hexBits(b)&hexBits(c)&hexBits(d) == 0x80*eachByte
}

// digitsOf returns the characters of a UUID without its hyphens.
func digitsOf(s string) (a, b, c, d uint64) {
	le, u := binary.LittleEndian, []byte(s[:uuidText])
	b = uint64(le.Uint32(u[9:])) | uint64(le.Uint32(u[14:]))<<32
	c = uint64(le.Uint32(u[19:])) | uint64(le.Uint32(u[24:]))<<32
	return le.Uint64(u), b, c, le.Uint64(u[28:])
}

// hexBits returns a word that has the high bit of every byte set if, and only if, all characters are in 0-9 or a-f.
func hexBits(x uint64) uint64 {
	digit := (x + (0x80-'0')*eachByte) &^ (x + (0x7f-'9')*eachByte)
	letter := (x + (0x80-'a')*eachByte) &^ (x + (0x7f-'f')*eachByte)
	return (digit | letter) &^ x & (0x80 * eachByte)
}

// appendPacked appends the UUID that s starts with. The result does not sort like the text.
func appendPacked(p []byte, s string) []byte {
	values := func(x uint64) uint64 { return x&(0x0f*eachByte) + x>>6&eachByte*9 }
	a, b, c, d := digitsOf(s)
	p = binary.LittleEndian.AppendUint64(p, values(a)|values(b)<<4)
	return binary.LittleEndian.AppendUint64(p, values(c)|values(d)<<4)
}

// unpackUUID is the inverse of appendPacked.
func unpackUUID(text *[uuidText]byte, packed string) {
	digits := func(x uint64) uint64 {
		x &= 0x0f * eachByte
		return x + '0'*eachByte + (x+6*eachByte)>>4&eachByte*('a'-'9'-1)
	}
	le, p := binary.LittleEndian, []byte(packed[:uuidPacked])
	low, high := le.Uint64(p), le.Uint64(p[8:])
	b, c := digits(low>>4), digits(high)
	le.PutUint64(text[:], digits(low))
	le.PutUint32(text[9:], uint32(b))
	le.PutUint32(text[14:], uint32(b>>32))
	le.PutUint32(text[19:], uint32(c))
	le.PutUint32(text[24:], uint32(c>>32))
	le.PutUint64(text[28:], digits(high>>4))
	text[8], text[13], text[18], text[23] = '-', '-', '-', '-'
}
