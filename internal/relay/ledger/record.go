// Package ledger decides what a changed row means: which records it yields, which of them become dirty, and whether that revokes access.
//
// The ledger has the records that each row has yielded, and so is what remit should store. A record is dirty while remit may differ from
// it. This package does no I/O.
package ledger

import (
	"crypto/sha256"
	"fmt"
	"strings"

	"github.com/google/uuid"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/mapping"
	"github.com/remit-io/remit/internal/planner"
)

// A Record is a grant, link, stop or anything else that a row can yield.
type Record struct{ planner.Record }

// roleGrant is the stored kind of a grant that names a role instead of a permission.
const roleGrant = "role_grant"

// limitedLink is the stored kind of a link with limits. A relay that does not know those fails on it, instead of delivering a plain link.
const limitedLink = "limited_link"

// IsZero reports whether there is no record.
func (r Record) IsZero() bool { return r == Record{} }

// Text is the stored form: the kind and the fields, separated by tabs. Only the last field can contain a tab, until remit rejects it.
func (r Record) Text() string {
	if r.IsZero() {
		return ""
	}
	if r.HasLimits() {
		return strings.Join([]string{limitedLink, "", r.Resource, r.Name, r.HoldersOf, r.UpTo}, "\t")
	}
	kind := r.Kind.String()
	if r.IsRole {
		kind = roleGrant
	}
	principal := r.Principal
	if principal == fsm.Everyone {
		principal = ""
	}
	return kind + "\t" + principal + "\t" + r.Resource + "\t" + r.Name
}

// ParseRecord is the inverse of Text.
func ParseRecord(text string) (Record, error) {
	if text == "" {
		return Record{}, nil
	}
	if strings.HasPrefix(text, limitedLink+"\t") {
		return parseLimitedLink(text)
	}
	fields := strings.SplitN(text, "\t", 4)
	kind, isKnown := parseKind(fields[0])
	if !isKnown || len(fields) != 4 {
		return Record{}, errInvalidRecord(text)
	}
	r := planner.Record{Kind: kind, IsRole: fields[0] == roleGrant, Principal: fields[1], Resource: fields[2], Name: fields[3]}
	if r.Principal == "" && (kind == planner.Grant || kind == planner.StoppedOn) {
		r.Principal = fsm.Everyone
	}
	return Record{r}, nil
}

func parseLimitedLink(text string) (Record, error) {
	fields := strings.SplitN(text, "\t", 6)
	if len(fields) != 6 || fields[4]+fields[5] == "" {
		return Record{}, errInvalidRecord(text)
	}
	return Record{planner.Record{Kind: planner.Link, Resource: fields[2], Name: fields[3], HoldersOf: fields[4], UpTo: fields[5]}}, nil
}

func errInvalidRecord(text string) error {
	return fmt.Errorf("invalid record %q in the mapping's tables", text)
}

func parseKind(name string) (_ planner.Kind, isKnown bool) {
	if name == roleGrant {
		return planner.Grant, true
	}
	for kind := range planner.Kinds {
		if kind.String() == name {
			return kind, true
		}
	}
	return 0, false
}

// ID identifies the record in the ledger and among the dirty records.
func (r Record) ID() uuid.UUID { return Hash(r.Text()) }

func (r Record) String() string { return r.Kind.Noun() + " " + mapping.DescribeRecord(r.Record) }

// IsDefinition reports whether it is a role or a group, which other records can name.
func (r Record) IsDefinition() bool { return r.Kind == planner.Role || r.Kind == planner.Group }

// HasContent reports whether its value is more than an expiry.
func (r Record) HasContent() bool { return r.Kind == planner.Role || r.Kind.IsName() }

// Needs returns the IDs of the groups and mapped roles whose deletion takes the record, or a part of it, out of remit.
func (r Record) Needs(v mapping.Value) (all uuid.UUIDs) {
	groups := []string{r.Principal}
	var roles []string
	switch {
	case r.IsRole:
		roles = []string{r.Name}
	case r.UpTo != "":
		roles = []string{r.UpTo}
	case r.Kind == planner.Membership:
		groups = append(groups, r.Name)
	case r.Kind == planner.Role:
		roles = v.Role().Includes
	}
	for _, name := range groups {
		if fsm.IsGroup(name) {
			all = append(all, Record{planner.Record{Kind: planner.Group, Name: name}}.ID())
		}
	}
	for _, name := range roles {
		if mapping.MayBeMapped(name) {
			all = append(all, Record{planner.Record{Kind: planner.Role, Name: name}}.ID())
		}
	}
	return all
}

// RowID identifies a row of a source.
func RowID(source, key string) uuid.UUID { return Hash(source, key) }

// ProbeID identifies a value that a lookup of a source has searched for.
func ProbeID(source, lookup, key string) uuid.UUID { return Hash(source, lookup, key) }

// Hash returns an ID for texts that can be too long for an index. Users choose them, so it must resist collisions.
func Hash(texts ...string) uuid.UUID {
	joined := make([]byte, 0, 256) // on the stack
	for i, text := range texts {
		if i > 0 {
			joined = append(joined, 0)
		}
		joined = append(joined, text...)
	}
	sum := sha256.Sum256(joined)
	return uuid.UUID(sum[:16])
}
