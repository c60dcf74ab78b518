// Package mapped says which records a mapping owns. The nodes and the relay share it.
package mapped

import (
	"strings"

	"github.com/remit-io/remit/fsm/internal/base"
)

// A Kind is the name of a record type in the history.
type Kind string

// These are the kinds of records that a row can yield.
const (
	Grant         Kind = "grant"
	Membership    Kind = "membership"
	Link          Kind = "link"
	Group         Kind = "group"
	Role          Kind = "role"
	DisplayName   Kind = "display name"
	PrincipalName Kind = "principal name"
	Closed        Kind = "resource"
	Stop          Kind = "principal"
	ResourceStop  Kind = "resource stop"
)

// keyPrefix is project.KeyPrincipalPrefix, which this layer cannot import.
const keyPrefix = "key:"

// A Record identifies something that a row can yield. The fields that its kind lacks are empty.
type Record struct {
	Kind      Kind   `msgpack:"kind"`
	Principal string `msgpack:"principal,omitempty"`
	Resource  string `msgpack:"resource,omitempty"`
	// Name is the role or permission of a grant or a stop, the group of a membership, the parent of a link, or a role's or group's own.
	Name string `msgpack:"name,omitempty"`
	// IsRole means that a grant names a role.
	IsRole bool `msgpack:"is_role,omitempty"`
	// HoldersOf and UpTo are the pass and the role of a link. Patterns ignore them, so a mapping owns all links between two resources.
	HoldersOf string `msgpack:"holders_of,omitempty"`
	UpTo      string `msgpack:"up_to,omitempty"`
}

// Bytes returns the length of its texts.
func (r Record) Bytes() int {
	return len(r.Kind) + len(r.Principal) + len(r.Resource) + len(r.Name) + len(r.HoldersOf) + len(r.UpTo)
}

// IsRestriction reports whether the record takes access away.
func (r Record) IsRestriction() bool {
	return r.Kind == Closed || r.Kind == Stop || r.Kind == ResourceStop
}

// NamesRole reports whether Name is that of a role.
func (r Record) NamesRole() bool { return r.Kind == Role || r.Kind == Grant && r.IsRole }

// NamesPermission reports whether Name is that of a permission.
func (r Record) NamesPermission() bool {
	return r.Kind == Grant && !r.IsRole || r.Kind == ResourceStop && r.Name != ""
}

// Line is what a mapping's expression matches. Apply depends on it, so it never changes.
func (r Record) Line() string {
	name := r.Name
	if r.Kind == Grant && r.IsRole {
		name = "role:" + name
	} else if r.Kind == Grant {
		name = "permission:" + name
	}
	return Line(r.Kind, r.Principal, r.Resource, name)
}

// Line is Record.Line for a name that already has the prefix of a grant's.
func Line(kind Kind, principal, resource, name string) string {
	class, principal := classOf(kind, principal, name)
	return strings.Join([]string{string(kind), class, principal, resource, name}, "\n")
}

// isProvided reports whether a name is that of an identity provider's group, which no mapping owns.
func isProvided(name string) bool {
	local, _, _ := strings.Cut(name, "@/")
	return strings.HasPrefix(name, base.GroupPrefix) && strings.Contains(local, "/")
}
