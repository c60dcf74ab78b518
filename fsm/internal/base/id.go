package base

import (
	"bytes"
	"encoding/hex"
)

// An ID identifies a cluster, an epoch or a record. It is a random UUID, which the sender of a command generates.
type ID [16]byte

// An Epoch identifies one history of a cluster. It changes when a backup replaces the data.
type Epoch = ID

// IDBytes is the length of an ID as a string.
const IDBytes = 36

// ParseID parses an ID. It accepts only the form that String returns.
func ParseID(s string) (id ID, ok bool) {
	if len(s) != IDBytes || s[8] != '-' || s[13] != '-' || s[18] != '-' || s[23] != '-' {
		return ID{}, false
	}
	digits := make([]byte, 0, 32)
	for i := range len(s) {
		switch c := s[i]; {
		case i == 8 || i == 13 || i == 18 || i == 23:
		case '0' <= c && c <= '9' || 'a' <= c && c <= 'f':
			digits = append(digits, c)
		default:
			return ID{}, false
		}
	}
	_, err := hex.Decode(id[:], digits)
	return id, err == nil
}

// String returns the ID as a lowercase UUID.
func (id ID) String() string {
	var space [IDBytes]byte
	return string(AppendID(id, space[:0]))
}

// AppendID appends the string form of an ID.
func AppendID(id ID, b []byte) []byte {
	b = append(hex.AppendEncode(b, id[:4]), '-')
	b = append(hex.AppendEncode(b, id[4:6]), '-')
	b = append(hex.AppendEncode(b, id[6:8]), '-')
	b = append(hex.AppendEncode(b, id[8:10]), '-')
	return hex.AppendEncode(b, id[10:])
}

// MapKey returns the ID as the key of an OrderedMap.
func MapKey(id ID) string { return string(id[:]) }

// CompareIDs orders IDs by their bytes.
func CompareIDs(id, other ID) int { return bytes.Compare(id[:], other[:]) }

// A Scope names the project that a command changes.
type Scope struct {
	Organisation ID `msgpack:"organisation"`
	Project      ID `msgpack:"project"`
}

func (s Scope) scope() Scope { return s }

// EmbeddedScope returns the Scope that a struct embeds.
func EmbeddedScope(v any) (Scope, bool) {
	if s, ok := v.(interface{ scope() Scope }); ok {
		return s.scope(), true
	}
	return Scope{}, false
}

// ScopeMapKey returns the scope as the key of an OrderedMap. The projects of one organisation are adjacent.
func ScopeMapKey(s Scope) string { return MapKey(s.Organisation) + MapKey(s.Project) }
