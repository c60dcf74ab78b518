// Package delta is the format in which a node sends a project, or its changes, to a local replica.
//
// A chunk is a sequence of whole records. A record is its kind, and then its fields, each with its length as a uvarint. Released SDKs
// read it, so any change needs a new level.
package delta

import (
	"encoding/binary"
	"fmt"
)

// A Kind is the first byte of a record. Flags are "1" or empty, and sets of numbers are as in package packed.
type Kind byte

// The kinds of records, with their fields.
const (
	Project         Kind = iota + 1 // level, ID, next number
	Provider                        // name, whether users go by external ID, the deactivated principal that a rename is heading for
	DropItem                        // ID of a permission or role
	Created                         // number of a permission or role
	Permission                      // ID, name, number
	Role                            // ID, number, permissions, included roles, conditions
	DropGroup                       // name: all its grants and memberships
	DropProvisioned                 // principal: all its provisioned memberships
	Grant                           // principal, pattern, numbers; none if it is gone
	Membership                      // member, group, whether it exists
	Provisioned                     // the same, in a provider's directory
	Link                            // child, parent, whether a link without limits exists. It replaces all links between the two
	Closed                          // resource, whether it is
	Stopped                         // principal, whether it is
	Deactivated                     // principal, whether it is
	Undeleted                       // scope, numbers: no role or grant has them but those that follow. From level 24 on
	Requirement                     // permission number, required number, pattern; follows its Permission. From level 25 on, like the next one
	ResourceStop                    // principal, resource, whether it stops all, numbers; neither if it is gone
	ResourceTypes                   // JSON form, whether they are enforced; neither if there are none. From level 26 on
	Scopes                          // no fields: the project uses scopes. From level 28 on
	Alternative                     // the fields of Requirement, conditions, whether it continues the previous one. From level 31 on
	LimitedLink                     // child, parent, limits; follows its Link. From level 34 on
)

var fieldCounts = [...]int{
	Project: 3, Provider: 3, DropItem: 1, Created: 1, Permission: 3, Role: 5, DropGroup: 1, DropProvisioned: 1,
	Grant: 3, Membership: 3, Provisioned: 3, Link: 3, Closed: 2, Stopped: 2, Deactivated: 2, Undeleted: 2, Requirement: 3, ResourceStop: 4,
	ResourceTypes: 2, Scopes: 0, Alternative: 5, LimitedLink: 3,
}

// Fields are those of one record.
type Fields [5]string

// Flag encodes a boolean.
func Flag(set bool) string {
	if set {
		return "1"
	}
	return ""
}

// chunkBytes take a few tenths of a millisecond to write.
const chunkBytes = 128 << 10

// A Writer hands each full chunk to Flush, which may keep it. After an error, it writes nothing.
type Writer struct {
	Flush func(chunk []byte) error
	Chunk []byte // the last one, which is not full
	Err   error
}

// Add writes a record, and reports whether to go on.
func (w *Writer) Add(kind Kind, fields ...string) bool {
	if w.Err != nil {
		return false
	}
	w.Chunk = append(w.Chunk, byte(kind))
	for _, field := range fields {
		w.Chunk = append(binary.AppendUvarint(w.Chunk, uint64(len(field))), field...)
	}
	if len(w.Chunk) >= chunkBytes {
		w.Err, w.Chunk = w.Flush(w.Chunk), make([]byte, 0, chunkBytes+chunkBytes/16)
	}
	return w.Err == nil
}

// Read calls add for each record. The fields share one copy of the chunk, so clone those that are kept.
func Read(chunk []byte, add func(Kind, *Fields) error) error {
	var fields Fields
	for text, at := string(chunk), 0; at < len(chunk); {
		kind := Kind(chunk[at])
		if at++; kind == 0 || int(kind) >= len(fieldCounts) {
			return fmt.Errorf("unknown record kind %d", kind)
		}
		for i := range fieldCounts[kind] {
			size, n := binary.Uvarint(chunk[at:])
			if at += n; n <= 0 || size > uint64(len(chunk)-at) {
				return fmt.Errorf("a record of kind %d is truncated", kind)
			}
			fields[i], at = text[at:at+int(size)], at+int(size)
		}
		if err := add(kind, &fields); err != nil {
			return fmt.Errorf("a record of kind %d: %w", kind, err)
		}
	}
	return nil
}
