package reconcile

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/remit-io/remit/cmd/remit/cli"
	"github.com/remit-io/remit/cmd/remit/internal/catalogue"
	"github.com/remit-io/remit/cmd/remit/internal/conditions"
	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/server/lookalike"
)

// A Definition is the content of a scoped role.
type Definition struct {
	Permissions set    `json:"permissions,omitempty"` // its own
	Includes    set    `json:"includes,omitempty"`
	Conditions  set    `json:"conditions,omitempty"`
	Description string `json:"description,omitempty"`
}

// A set is sorted, and has no duplicates.
type set []string

func setOf(lists ...[]string) set {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(lists...))))
}

func (s set) has(text string) bool {
	_, found := slices.BinarySearch(s, text)
	return found
}

func (s set) minus(other set) set { return slices.DeleteFunc(slices.Clone(s), other.has) }

func (s set) intersect(other set) set { return s.minus(s.minus(other)) }

// changesFrom lists what affects access, as in "+ doc.read, - role viewer, + if amount <= 5". The old definition may be nil.
func (d *Definition) changesFrom(old *Definition) string {
	if old == nil {
		old = &Definition{}
	}
	var all []string
	list := func(kind string, before, after set) {
		for _, text := range after.minus(before) {
			all = append(all, "+ "+kind+cli.Name(text))
		}
		for _, text := range before.minus(after) {
			all = append(all, "- "+kind+cli.Name(text))
		}
	}
	list("", old.Permissions, d.Permissions)
	list("role ", old.Includes, d.Includes)
	list("if ", old.Conditions, d.Conditions)
	return strings.Join(all, ", ")
}

// patternWarnings is about the conditions that a difference adds to a role.
func (d *Difference) patternWarnings() (all []string) {
	if d.Definition == nil {
		return nil
	}
	added := d.Definition.Conditions
	if d.StoredDefinition != nil {
		added = added.minus(d.StoredDefinition.Conditions)
	}
	for _, warning := range lookalike.ConditionWarnings(added...) {
		all = append(all, "role "+cli.Name(d.Role)+": "+warning)
	}
	return all
}

// meet returns a definition that gives no more than either one.
func meet(stored, desired *Definition) *Definition {
	both := setOf(stored.Conditions, desired.Conditions)
	if len(both) > fsm.MaxConditions {
		return &Definition{Conditions: stored.Conditions, Description: desired.Description}
	}
	return &Definition{stored.Permissions.intersect(desired.Permissions), stored.Includes.intersect(desired.Includes), both, desired.Description}
}

// compareRoles splits a change that both narrows and widens a role, because the two halves belong at opposite ends of the plan.
func compareRoles(stored, desired map[string]*Definition) (all []*Difference) {
	add := func(action Action, name string, from, to *Definition) {
		all = append(all, &Difference{Action: action, Record: Record{Kind: Role, Role: name}, Definition: to, StoredDefinition: from})
	}
	for name, was := range stored {
		if desired[name] == nil {
			add(Remove, name, was, nil)
		}
	}
	for name, wanted := range desired {
		was := stored[name]
		switch {
		case was == nil:
			add(Add, name, nil, wanted)
		case wanted.changesFrom(was) != "":
			narrow := meet(was, wanted)
			if narrow.changesFrom(was) != "" {
				add(Narrow, name, was, narrow)
			}
			if wanted.changesFrom(narrow) != "" {
				add(Widen, name, narrow, wanted)
			}
		case wanted.Description != was.Description:
			add(Update, name, was, wanted)
		}
	}
	return all
}

// includedFirst visits each role after those that it includes, and reports a role of each cycle.
func includedFirst(roles map[string]*Definition, visit, cycle func(name string)) {
	isDone := map[string]bool{}
	var walk func(name string)
	walk = func(name string) {
		if done, seen := isDone[name]; seen && !done {
			cycle(name)
		} else if !seen && roles[name] != nil {
			isDone[name] = false
			for _, included := range roles[name].Includes {
				walk(included)
			}
			isDone[name] = true
			visit(name)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(roles)) {
		walk(name)
	}
}

// validateRoles also replaces IDs with names, and conditions with the text that remit stores.
func (d *Desired) validateRoles(names *resolver) {
	for _, name := range slices.Sorted(maps.Keys(d.roles)) {
		role, r := d.roles[name], Record{Kind: Role, Role: name}
		fail := func(err error) { d.failures.add(r.place(), fmt.Errorf("role %s: %w", cli.Name(name), err)) }
		for i, text := range role.Permissions {
			role.Permissions[i] = names.permission(r, text)
		}
		for i, text := range role.Includes {
			role.Includes[i] = names.role(r, text)
			d.failures.add(r.place(), catalogue.CheckIncluded(role.Includes[i], name))
		}
		var parsed []string
		for _, text := range role.Conditions {
			comparisons, err := conditions.Parse(text)
			if err != nil {
				fail(err)
				comparisons = []conditions.Comparison{{Text: text}} // so that the role counts as yet to be narrowed
			}
			for _, c := range comparisons {
				parsed = append(parsed, c.Text)
			}
		}
		role.Permissions, role.Includes, role.Conditions = setOf(role.Permissions), setOf(role.Includes), setOf(parsed)
		if n := len(role.Conditions); n > fsm.MaxConditions {
			fail(fmt.Errorf("it has %d conditions, more than %d", n, fsm.MaxConditions))
		}
		if n := len(role.Includes); n > fsm.MaxIncludedRoles {
			fail(fmt.Errorf("it includes %d roles, more than %d", n, fsm.MaxIncludedRoles))
		}
	}
	includedFirst(d.roles, func(string) {}, func(name string) {
		d.failures.add(Record{Role: name}.place(), fmt.Errorf("role %s would include itself", cli.Name(name)))
	})
}

// completeRoles turns the desired roles into what remit will store. A role keeps what the query has no column for, and a permission that
// it inherits unconditionally does not become its own.
func (d *Desired) completeRoles(stored *stored) {
	gives := map[string]set{} // to a role that includes it
	for name, role := range d.otherRoles {
		if len(role.Conditions) == 0 && d.roles[name] == nil {
			var names []string
			for _, permission := range role.Permissions {
				names = append(names, permission.Name)
			}
			gives[name] = setOf(names)
		}
	}
	includedFirst(d.roles, func(name string) {
		role, was := d.roles[name], stored.roles[name]
		if was == nil {
			was = &Definition{}
		}
		if !d.roleColumns["description"] {
			role.Description = was.Description
		}
		if !d.roleColumns["conditions"] && len(was.Conditions) > 0 {
			role.Conditions, stored.ignored["conditions of scoped roles"] = was.Conditions, true
		}
		var inherited set
		for _, included := range role.Includes {
			inherited = setOf(inherited, gives[included])
		}
		role.Permissions = role.Permissions.minus(inherited.minus(was.Permissions))
		if len(role.Conditions) == 0 {
			gives[name] = setOf(role.Permissions, inherited)
		}
	}, func(string) {})
}
