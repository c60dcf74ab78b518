// Package packed has the permissions and roles of a grant in few bytes: their numbers in ascending order, as differences.
package packed

import (
	"encoding/binary"
	"fmt"
	"slices"
)

// A Number stands for a permission or role within its project. It is much shorter than an ID.
// Numbers are given out in order and never reused. Permissions have even numbers, roles have odd
// ones. The number of a deleted permission or role finds nothing in the catalogue. So it grants
// nothing, wherever it is still stored.
type Number uint32

// IsRole reports whether the number stands for a role.
func (n Number) IsRole() bool { return n&1 == 1 }

// A Set has the permissions and roles of one grant: their numbers in ascending order, as
// uvarint differences.
type Set string

// Next decodes the first number. prev is the number before it, and rest is what follows. The set
// must not be empty.
func (s Set) Next(prev Number) (Number, Set) {
	if b := s[0]; b < 0x80 {
		return prev + Number(b), s[1:]
	}
	n, shift := Number(0), 0
	for i := 0; ; i++ {
		b := s[i]
		n |= Number(b&0x7f) << shift
		if b < 0x80 {
			return prev + n, s[i+1:]
		}
		shift += 7
	}
}

// Has reports whether the set has a number.
func (s Set) Has(wanted Number) bool {
	for n := Number(0); s != ""; {
		if n, s = s.Next(n); n >= wanted {
			return n == wanted
		}
	}
	return false
}

// Numbers returns them all.
func (s Set) Numbers() []Number {
	var all []Number
	for n := Number(0); s != ""; {
		n, s = s.Next(n)
		all = append(all, n)
	}
	return all
}

// Make encodes a set of numbers. It sorts the set in place.
func Make(set []Number) Set {
	slices.Sort(set)
	var b []byte
	prev := Number(0)
	for i, n := range set {
		if i > 0 && n == prev {
			continue
		}
		b = binary.AppendUvarint(b, uint64(n-prev))
		prev = n
	}
	return Set(b)
}

// Len returns how many numbers there are. Only the last byte of a number is below 0x80.
func (s Set) Len() (n int) {
	for i := range len(s) {
		if s[i] < 0x80 {
			n++
		}
	}
	return n
}

// Without returns the numbers of a set that are not in the other one, each once. Both must be
// sorted.
func Without(set, other []Number) []Number {
	var rest []Number
	for _, n := range set {
		for len(other) > 0 && other[0] < n {
			other = other[1:]
		}
		isOther := len(other) > 0 && other[0] == n
		if !isOther && (len(rest) == 0 || rest[len(rest)-1] != n) {
			rest = append(rest, n)
		}
	}
	return rest
}

// Parse validates a set that comes from a snapshot. It also returns the highest number.
func Parse(s string) (r Set, highest Number, err error) {
	prev := uint64(0)
	for b := []byte(s); len(b) > 0; {
		d, n := binary.Uvarint(b)
		// A number has no byte more than it needs, and stands once.
		if n <= 0 || n > 1 && b[n-1] == 0 || d > 1<<32-1 || prev+d > 1<<32-1 || (d == 0 && len(b) < len(s)) {
			return "", 0, fmt.Errorf("malformed permission set %x", s)
		}
		prev += d
		b = b[n:]
	}
	if s == "" {
		return "", 0, fmt.Errorf("malformed permission set %x", s)
	}
	return Set(s), Number(prev), nil
}
