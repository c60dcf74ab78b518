// Package model is a naive model of one project, for TestModel_Long. It is written from the docs, and imports nothing of
// remit, so that a bug in the product is not also a bug here. Nothing is indexed: every function reads the whole state.
package model

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"
)

// Kind says what an item is, and which of its fields are set.
type Kind string

// The kinds of a project.
const (
	Role   Kind = "role"    // What
	Group  Kind = "group"   // Who
	Member Kind = "member"  // Who is in the group What
	Grant  Kind = "grant"   // Who has What, a role or a permission, on Path
	Closed Kind = "closed"  // Path
	Link   Kind = "link"    // Path inherits from the parent What, for the holders of Pass and up to the role UpTo
	Stop   Kind = "stop"    // Who
	StopOn Kind = "stop on" // Who is stopped on Path, for the permission What or for all
	Rules  Kind = "rules"   // of the permission What, if it has any: see RulesOf
)

// The kinds that SCIM provisions. They count in all projects.
const (
	Provisioned       Kind = "provisioned"        // Who, a user or group, has the SCIM id What
	ProvisionedMember Kind = "provisioned member" // Who is in the group What
	Deactivated       Kind = "deactivated"        // Who
)

// Everyone stands in place of a principal.
const Everyone = "(everyone)"

// An Item is the smallest thing that a command can add or remove.
type Item struct {
	Kind            Kind
	Who, What, Path string
	Pass, UpTo      string // the limits of a link, if it has any
}

func (i Item) String() string {
	text := strings.Join(strings.Fields(fmt.Sprint(i.Kind, " ", i.Who, " ", i.What, " ", i.Path)), " ")
	if i.HasLimits() {
		text += fmt.Sprintf(" (pass %q, up to %q)", i.Pass, i.UpTo)
	}
	return text
}

// uses reports whether an item is a grant or membership that names a role or group.
func (i Item) uses(definition Item) bool {
	name := definition.Who + definition.What
	return (i.Kind == Grant || i.Kind == Member) && (i.Who == name || i.What == name)
}

// An Expiry is a time in Unix milliseconds. Of two, the greater one gives more. That of a role says how it was edited: see Define.
type Expiry int64

// The expiries of an item that does not exist, and of one that does not expire.
const (
	Absent Expiry = 0
	Never  Expiry = math.MaxInt64
)

func (e Expiry) String() string {
	switch e {
	case Absent:
		return "absent"
	case Never:
		return "never"
	}
	if e^Never <= allRules {
		return fmt.Sprintf("edited (%03b)", int64(e^Never))
	}
	return time.UnixMilli(int64(e)).UTC().Format(time.RFC3339Nano)
}

// at returns what is left of an expiry at a time.
func (e Expiry) at(now Expiry) Expiry {
	if e <= now {
		return Absent
	}
	return e
}

// State is what is stored. Its methods return a new state, and leave the old one as it is.
type State map[Item]Expiry

// Has reports whether an item exists.
func (s State) Has(i Item) bool { return s[i] != Absent }

// Items returns the items of these kinds, or all, in a fixed order.
func (s State) Items(kinds ...Kind) []Item {
	if len(kinds) > 0 {
		s = s.Only(kinds...)
	}
	return slices.SortedFunc(maps.Keys(s), compareItems)
}

func compareItems(a, b Item) int {
	return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Who, b.Who), cmp.Compare(a.What, b.What), cmp.Compare(a.Path, b.Path),
		cmp.Compare(a.Pass, b.Pass), cmp.Compare(a.UpTo, b.UpTo))
}

// Where keeps the items that match.
func (s State) Where(matches func(Item) bool) State {
	next := State{}
	for i, expiry := range s {
		if matches(i) {
			next[i] = expiry
		}
	}
	return next
}

// Without drops the items that match.
func (s State) Without(matches func(Item) bool) State {
	return s.Where(func(i Item) bool { return !matches(i) })
}

// Only keeps the items of these kinds.
func (s State) Only(kinds ...Kind) State {
	return s.Where(func(i Item) bool { return slices.Contains(kinds, i.Kind) })
}

// Set sets the expiry of an item. Absent removes it.
func (s State) Set(i Item, expiry Expiry) State {
	next := s.Without(func(other Item) bool { return other == i })
	if expiry != Absent {
		next[i] = expiry
	}
	return next
}

// Add adds the items of another state. Where both have one, the later expiry counts.
func (s State) Add(other State) State {
	next := State{}
	maps.Copy(next, s)
	for i, expiry := range other {
		next[i] = max(next[i], expiry)
	}
	return next
}

// At drops what has expired by a time.
func (s State) At(now Expiry) State {
	return s.Where(func(i Item) bool { return s[i] > now })
}

// Differing returns the items that two states do not agree on.
func (s State) Differing(other State) []Item {
	return s.Add(other).Where(func(i Item) bool { return s[i] != other[i] }).Items()
}

// Below reports whether a path is another one or below it. A wildcard is a name like any other here.
func Below(path, parent string) bool {
	return path != "" && (parent == "/" || path == parent || strings.HasPrefix(path, parent+"/"))
}

// Overlap reports whether one of two paths is at or below the other.
func Overlap(a, b string) bool { return Below(a, b) || Below(b, a) }

// GrantsBelow matches the grants on a path and below it.
func GrantsBelow(parent string) func(Item) bool {
	return func(i Item) bool { return i.Kind == Grant && Below(i.Path, parent) }
}
