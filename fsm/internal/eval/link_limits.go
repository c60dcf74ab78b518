package eval

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"

	"github.com/remit-io/remit/fsm/internal/packed"
)

// Limits say for whom a link works, and what it passes on. They are a part of its identity. The zero value has none.
type Limits struct {
	pass, role uint32 // numbers plus one, or 0
}

// WithPass returns the limits of a link that works only for those who have a permission on its child.
func WithPass(l Limits, permission packed.Number) Limits {
	l.pass = uint32(permission) + 1
	return l
}

// WithRole returns the limits of a link that passes on only the permissions of a role.
func WithRole(l Limits, role packed.Number) Limits {
	l.role = uint32(role) + 1
	return l
}

// IsZero reports whether there are no limits.
func (l Limits) IsZero() bool { return l == Limits{} }

// Pass returns the number of the pass, if there is one.
func (l Limits) Pass() (packed.Number, bool) { return packed.Number(l.pass - 1), l.pass != 0 }

// Role returns the number of the role, if there is one.
func (l Limits) Role() (packed.Number, bool) { return packed.Number(l.role - 1), l.role != 0 }

func (l Limits) compare(other Limits) int {
	return cmp.Or(cmp.Compare(l.pass, other.pass), cmp.Compare(l.role, other.role))
}

// isValid reports whether the pass is a permission, and the role a role.
func (l Limits) isValid() bool {
	pass, hasPass := l.Pass()
	role, hasRole := l.Role()
	return (!hasPass || !pass.IsRole()) && (!hasRole || role.IsRole())
}

// String encodes the limits for cursors and snapshots. It is empty if there are none.
func (l Limits) String() string {
	if l.IsZero() {
		return ""
	}
	return fmt.Sprintf("%d.%d", l.pass, l.role)
}

// ParseLimits is the inverse of Limits.String.
func ParseLimits(text string) (l Limits, ok bool) {
	if text == "" {
		return l, true
	}
	_, err := fmt.Sscanf(text, "%d.%d", &l.pass, &l.role)
	return l, err == nil && l.isValid() && l.String() == text
}

// A Gate decides which limited links a walk follows.
type Gate interface {
	Admits(child string, limits Limits) bool
}

// PassesOn reports whether a link that is limited to a role passes on a target: the role has it without conditions. It passes on Any if it
// has some permission, and another role if it has all of that role's.
func (e *Evaluator) PassesOn(limit packed.Number, target Target) bool {
	unconditional := Evaluator{Lookup: e.Lookup, Budget: e.Budget}
	if target == Any || !packed.Number(target).IsRole() {
		return unconditional.ItemGives(limit, target)
	}
	anyValues := Evaluator{Lookup: e.Lookup, Budget: e.Budget, IgnoreConditions: true}
	role, _ := e.Lookup(packed.Number(target))
	isBlocked := func(n packed.Number) bool { return e.exists(n) && !unconditional.ItemGives(limit, Target(n)) }
	return e.exists(limit) && !slices.ContainsFunc(anyValues.Flatten(role), isBlocked)
}

// A limitList has the Limits of all links between two resources, in order, as the index stores them. The empty list stands for a single
// link without limits, so that such a link costs what it did before there were limits.
type limitList string

const limitsBytes = 8

// listOf encodes sorted limits, of which there must be one at least.
func listOf(all []Limits) limitList {
	if len(all) == 1 && all[0].IsZero() {
		return ""
	}
	data := make([]byte, 0, limitsBytes*len(all))
	for _, l := range all {
		data = binary.BigEndian.AppendUint32(data, l.pass)
		data = binary.BigEndian.AppendUint32(data, l.role)
	}
	return limitList(data)
}

func (s limitList) len() int { return max(1, len(s)/limitsBytes) }

func (s limitList) at(i int) Limits {
	if s == "" {
		return Limits{}
	}
	data := []byte(s[i*limitsBytes:][:limitsBytes])
	return Limits{pass: binary.BigEndian.Uint32(data), role: binary.BigEndian.Uint32(data[4:])}
}

func (s limitList) all() []Limits {
	all := make([]Limits, s.len())
	for i := range all {
		all[i] = s.at(i)
	}
	return all
}
