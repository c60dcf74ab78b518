package planner

import (
	"cmp"
	"iter"
	"math"
	"strings"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/remit-io/remit/internal/cli"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
)

// A Kind is a type of record.
type Kind uint8

// The kinds are in the order of their names.
const (
	DisplayName Kind = iota
	Grant
	Group
	Link
	Membership
	Permission
	Stopped
	PrincipalName
	Requirement
	Reserved
	Closed
	StoppedOn
	Role
	kindCount
)

// Kinds yields all kinds.
func Kinds(yield func(Kind) bool) {
	for k := range kindCount {
		if !yield(k) {
			return
		}
	}
}

// String names Stopped and Closed after what they restrict, so that a difference reads "stop principal" or "close resource".
func (k Kind) String() string {
	return [...]string{
		"display_name", "grant", "group", "link", "membership", "permission", "principal", "principal_name", "requirement", "reservation", "resource",
		"resource_stop", "role",
	}[k]
}

// Noun is the name in a sentence.
func (k Kind) Noun() string {
	switch k {
	case Closed:
		return "closed resource"
	case Stopped:
		return "stopped principal"
	default:
		return strings.ReplaceAll(k.String(), "_", " ")
	}
}

// IsName reports whether it is the display name of a resource or of a principal, which does not affect access.
func (k Kind) IsName() bool { return k == DisplayName || k == PrincipalName }

// A Record identifies one thing that remit stores. An import can have millions, so the kinds share their fields.
type Record struct {
	Kind Kind
	// IsRole says that a grant is of a role, and not of a permission.
	IsRole bool
	// Principal has the grant, or the display name, or is the member, or is stopped. It can be fsm.Everyone. For a requirement, it is the
	// required permission.
	Principal string
	// Resource has the grant, the link, the display name or the stop, or is closed. For a requirement, it is the pattern, if any.
	Resource string
	// Name is what is granted or defined, the group of a membership, or the parent of a link. It is also the permission that has a
	// requirement, is reserved or is stopped. A stop of all permissions has none.
	Name string
	// HoldersOf and UpTo are the pass and the role that limit a link, if any. Two resources can have a link for each combination.
	HoldersOf, UpTo string
}

// List identifies the records that are replaced together: the grants of a principal on a resource, the links of a resource, or the members
// of a group. Any other record is its own list.
func (r Record) List() Record {
	switch r.Kind {
	case Grant, Link:
		return Record{Kind: r.Kind, Principal: r.Principal, Resource: r.Resource}
	case Membership:
		r.Principal = ""
	}
	return r
}

// Granted names the role or permission of a grant, as in "role editor".
func (r Record) Granted() string {
	if r.IsRole {
		return "role " + cli.Name(r.Name)
	}
	return "permission " + cli.Name(r.Name)
}

// Compare sorts by kind and by list. Everyone comes before principals, and permissions before roles.
func (r Record) Compare(other Record) int {
	if r.Kind == Membership && other.Kind == Membership && r.Name != other.Name {
		return strings.Compare(r.Name, other.Name)
	}
	order := cmp.Or(cmp.Compare(r.Kind, other.Kind), strings.Compare(cli.Holder(r.Principal).GetPrincipalId(), cli.Holder(other.Principal).GetPrincipalId()),
		strings.Compare(r.Resource, other.Resource))
	switch {
	case order != 0:
		return order
	case r.Kind == Link && r.Name == other.Name:
		return cmp.Or(strings.Compare(r.HoldersOf, other.HoldersOf), strings.Compare(r.UpTo, other.UpTo))
	case r.IsRole == other.IsRole:
		return strings.Compare(r.Name, other.Name)
	case r.IsRole:
		return 1
	}
	return -1
}

// Grants yields a record for each permission and role that a principal has on a resource.
func Grants(principal, resource string, permissions, roles []string) iter.Seq[Record] {
	return func(yield func(Record) bool) {
		for i, names := range [...][]string{permissions, roles} {
			for _, name := range names {
				if !yield(Record{Kind: Grant, IsRole: i == 1, Principal: principal, Resource: resource, Name: name}) {
					return
				}
			}
		}
	}
}

// RecordsOf yields the membership, the stops or the grants in a row of an export.
func RecordsOf(row *changesv1.Row) iter.Seq[Record] {
	return func(yield func(Record) bool) {
		if row.Group != "" {
			yield(Record{Kind: Membership, Principal: row.PrincipalId, Name: row.Group})
		} else if row.GetStoppedOn() != "" {
			Stops(cli.HolderOf(row), row.GetStoppedOn(), row.Permissions)(yield)
		} else {
			Grants(cli.HolderOf(row), row.ResourceUri, row.Permissions, row.Roles)(yield)
		}
	}
}

// An Expiry is in Unix milliseconds, remit's precision. It is 0 for a record that does not exist, so a greater one is always more access.
type Expiry int64

// Never is the expiry of a permanent record.
const Never Expiry = math.MaxInt64

// ExpiryAt returns Never for the zero time, and for the year 9999, which applications use for that.
func ExpiryAt(t time.Time) Expiry {
	if t.IsZero() || t.UTC().Year() >= 9999 {
		return Never
	}
	return Expiry(t.UnixMilli())
}

// ExpiryOf is ExpiryAt for the optional field of a message.
func ExpiryOf(until *timestamppb.Timestamp) Expiry {
	if until == nil {
		return Never
	}
	return ExpiryAt(until.AsTime())
}

// IsZero reports whether there is no time to show.
func (e Expiry) IsZero() bool { return e == 0 || e == Never }

// Time returns the zero time if there is none.
func (e Expiry) Time() time.Time {
	if e.IsZero() {
		return time.Time{}
	}
	return time.UnixMilli(int64(e)).UTC()
}

// String returns the time in RFC 3339, or nothing.
func (e Expiry) String() string {
	if e.IsZero() {
		return ""
	}
	return e.Time().Format(time.RFC3339Nano)
}

// A Value is the content of a record.
type Value struct {
	Until Expiry
	// Row is the position of a desired record in the caller's input, if that matters.
	Row int
	// Definition belongs to a role, a permission or a group. Without one, only the existence of a group is compared.
	Definition *Definition
}

// A State is one side of a comparison.
type State struct {
	Records        map[Record]Value // all kinds but display names
	Names          map[string]Label // display names, by resource
	PrincipalNames map[string]Label // display names, by principal
}

// A Label is a display name. An empty one does not exist.
type Label struct {
	Text string
	Row  int // as in Value
}

// NewState returns an empty state.
func NewState() State { return State{map[Record]Value{}, map[string]Label{}, map[string]Label{}} }

// Add adds a record. Of duplicates it keeps the first one with the latest expiry, as remit does.
func (s State) Add(r Record, v Value) {
	if old, exists := s.Records[r]; !exists || v.Until > old.Until {
		s.Records[r] = v
	}
}

// Put adds a permanent record. The definition may be nil.
func (s State) Put(r Record, d *Definition) { s.Records[r] = Value{Until: Never, Definition: d} }

// Label returns the display name of a record whose kind is one.
func (s State) Label(r Record) Label {
	if r.Kind == PrincipalName {
		return s.PrincipalNames[r.Principal]
	}
	return s.Names[r.Resource]
}

// Has reports whether a record exists.
func (s State) Has(r Record) bool {
	_, exists := s.Records[r]
	return exists
}

// Role returns the definition of a role, or nil.
func (s State) Role(name string) *Definition {
	return s.Records[Record{Kind: Role, Name: name}].Definition
}
