package planner

import (
	"cmp"
	"slices"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/server/conditions"
)

// A Definition is the content of a role, a permission or a group.
type Definition struct {
	Permissions Set    `json:"permissions,omitempty"` // its own
	Includes    Set    `json:"includes,omitempty"`
	Conditions  Set    `json:"conditions,omitempty"`
	Description string `json:"description,omitempty"`
	Sensitive   bool   `json:"-"`
	// TenantGrantable lets tenants grant a role even if it has reserved permissions.
	TenantGrantable bool `json:"tenant_grantable,omitempty"`
	// WrittenConditions are the desired conditions in the order in which a node is to show them, if that matters.
	WrittenConditions []string `json:"-"`
	// IsUnscoped says that a role or group has no scope, even if its name looks as if it had.
	IsUnscoped bool `json:"-"`
	// KeepsOwn makes a role's permissions its own even if it inherits them, so that it keeps one that an included role drops.
	KeepsOwn bool `json:"-"`
	// ID is that of a stored role, if it is to be deleted by ID and not by name.
	ID string `json:"-"`
}

// undefined stands in for the definition of what does not exist.
var undefined = &Definition{}

func (d *Definition) equal(other *Definition) bool {
	return d.givesSame(other) && d.Description == other.Description && d.Sensitive == other.Sensitive
}

func (d *Definition) givesSame(other *Definition) bool {
	return d.HasSameContent(other) && slices.Equal(d.Conditions, other.Conditions) && d.TenantGrantable == other.TenantGrantable
}

// HasSameContent reports whether two roles have the same permissions and included roles.
func (d *Definition) HasSameContent(other *Definition) bool {
	return slices.Equal(d.Permissions, other.Permissions) && slices.Equal(d.Includes, other.Includes)
}

// ChangesFrom lists what affects access, such as "+ doc.read", "- role viewer" or "+ if amount <= 5". The old definition may be nil.
func (d *Definition) ChangesFrom(old *Definition) (all []string) {
	list := func(kind string, before, after Set) {
		for _, text := range after.Minus(before) {
			all = append(all, "+ "+kind+cli.Name(text))
		}
		for _, text := range before.Minus(after) {
			all = append(all, "- "+kind+cli.Name(text))
		}
	}
	old = cmp.Or(old, undefined)
	list("", old.Permissions, d.Permissions)
	list("role ", old.Includes, d.Includes)
	list("if ", SetOf(conditions.FormatAll(old.Conditions)), SetOf(conditions.FormatAll(d.Conditions)))
	switch {
	case d.TenantGrantable && !old.TenantGrantable:
		all = append(all, "+ tenant_grantable")
	case old.TenantGrantable && !d.TenantGrantable:
		all = append(all, "- tenant_grantable")
	}
	return all
}

// A Set is sorted, and has no duplicates.
type Set []string

// SetOf returns the union of lists.
func SetOf(lists ...[]string) Set {
	all := slices.Concat(lists...)
	slices.Sort(all)
	return slices.Compact(all)
}

// Has reports whether a text is in the set.
func (s Set) Has(text string) bool {
	_, found := slices.BinarySearch(s, text)
	return found
}

// Minus returns the texts that the other set lacks.
func (s Set) Minus(other Set) Set { return slices.DeleteFunc(slices.Clone(s), other.Has) }

func (s Set) intersect(other Set) Set { return s.Minus(s.Minus(other)) }

// PostOrder returns the roots and all that they lead to, each after what it leads to. It stops at a cycle.
func PostOrder(roots []string, next func(string) []string) (all []string) {
	seen := map[string]bool{}
	var walk func(names []string)
	walk = func(names []string) {
		for _, name := range names {
			if !seen[name] {
				seen[name] = true
				walk(next(name))
				all = append(all, name)
			}
		}
	}
	walk(roots)
	return all
}

// Roles looks up definitions by name. It returns nil for a role that it does not know.
type Roles func(name string) *Definition

// IncludedFirst returns some roles and all that they include, each after those that it includes.
func (roles Roles) IncludedFirst(names []string) []string {
	return PostOrder(names, func(name string) []string { return cmp.Or(roles(name), undefined).Includes })
}

// Inherited returns the permissions that each of some roles has unconditionally from those that it includes. A node does not store these as
// the role's own.
func (roles Roles) Inherited(names []string) map[string]Set {
	all := map[string]Set{}
	for _, name := range roles.IncludedFirst(names) {
		var lists [][]string
		for _, included := range cmp.Or(roles(name), undefined).Includes {
			if role := roles(included); role != nil && len(role.Conditions) == 0 {
				lists = append(lists, role.Permissions, all[included])
			}
		}
		all[name] = SetOf(lists...)
	}
	return all
}

// SplitRoles replaces each update of what a role gives with a Narrow, a Widen or both, which belong at opposite ends of a plan. Order does
// so too. A caller needs it only to show or filter the halves.
func (c *Comparison) SplitRoles(differences []*Difference) []*Difference {
	all := make([]*Difference, 0, len(differences))
	for _, d := range differences {
		was, wanted := d.StoredDefinition, d.Definition
		switch {
		case d.Kind == Role && d.Action == Update && !wanted.givesSame(was):
			narrow := meet(was, wanted)
			if !narrow.givesSame(was) {
				all = append(all, d.between(Narrow, was, narrow))
			}
			if !narrow.givesSame(wanted) {
				all = append(all, d.between(Widen, narrow, wanted))
			}
		default:
			all = append(all, d)
		}
	}
	return all
}

// between returns a part of a role's difference.
func (d *Difference) between(action Action, from, to *Definition) *Difference {
	part := *d
	part.Action, part.StoredDefinition, part.Definition = action, from, to
	return &part
}

// FinalRole returns the definition that a role will have unless it is deleted: the desired one, or else the stored one.
func (c *Comparison) FinalRole(name string) *Definition {
	return cmp.Or(c.Desired.Role(name), c.Stored.Role(name))
}

// meet returns a definition that gives no more than either one.
func meet(stored, desired *Definition) *Definition {
	both := *desired
	both.TenantGrantable = stored.TenantGrantable && desired.TenantGrantable
	both.Permissions, both.Includes = stored.Permissions.intersect(desired.Permissions), stored.Includes.intersect(desired.Includes)
	if both.Conditions = SetOf(stored.Conditions, desired.Conditions); len(both.Conditions) > fsm.MaxConditions {
		both.Permissions, both.Includes, both.Conditions = nil, nil, stored.Conditions
	}
	return &both
}

// includedFirst sorts the differences of roles so that each comes after those that it includes. Otherwise it keeps their order.
func includedFirst(differences []*Difference, roles Roles) (all []*Difference) {
	byName, names := map[string]*Difference{}, []string{}
	for _, d := range differences {
		byName[d.Name], names = d, append(names, d.Name)
	}
	for _, name := range roles.IncludedFirst(names) {
		if d := byName[name]; d != nil {
			all = append(all, d)
		}
	}
	return all
}
