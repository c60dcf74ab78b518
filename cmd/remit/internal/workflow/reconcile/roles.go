package reconcile

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/remit-io/remit/cmd/remit/internal/cli"
	"github.com/remit-io/remit/cmd/remit/internal/client/api"
	"github.com/remit-io/remit/cmd/remit/internal/client/catalogue"
	"github.com/remit-io/remit/cmd/remit/internal/planner"
	"github.com/remit-io/remit/cmd/remit/internal/workflow/syncing"
	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/server/conditions"
	"github.com/remit-io/remit/server/lookalike"
)

// patternWarnings is about the conditions that a difference adds to a role.
func patternWarnings(d *planner.Difference) (all []string) {
	if d.Definition == nil {
		return nil
	}
	added := d.Definition.Conditions.Minus(cmp.Or(d.StoredDefinition, &planner.Definition{}).Conditions)
	for _, warning := range lookalike.ConditionWarnings(added...) {
		all = append(all, "role "+cli.Name(d.Name)+": "+warning)
	}
	return all
}

// validateRoles also replaces IDs with names, and conditions with the text that remit stores.
func (d *Desired) validateRoles(names *resolver) {
	for _, name := range slices.Sorted(maps.Keys(d.roles)) {
		role, r := d.roles[name], planner.Record{Kind: planner.Role, Name: name}
		fail := func(err error) { d.failures.add(syncing.PlaceOf(r), fmt.Errorf("role %s: %w", cli.Name(name), err)) }
		for i, text := range role.Permissions {
			if role.Permissions[i] = names.permission(r, text); names.Permissions.Known[role.Permissions[i]].GetReserved() {
				d.failures.add(syncing.PlaceOf(r), catalogue.ReservedInScope(name, role.Permissions[i]))
			}
		}
		for i, text := range role.Includes {
			role.Includes[i] = names.role(r, text)
			d.failures.add(syncing.PlaceOf(r), catalogue.CheckIncluded(role.Includes[i], name))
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
		role.Permissions, role.Includes, role.Conditions = planner.SetOf(role.Permissions), planner.SetOf(role.Includes), planner.SetOf(parsed)
		if n := len(role.Conditions); n > fsm.MaxConditions {
			fail(fmt.Errorf("it has %d conditions, more than %d", n, fsm.MaxConditions))
		}
		if n := len(role.Includes); n > fsm.MaxIncludedRoles {
			fail(fmt.Errorf("it includes %d roles, more than %d", n, fsm.MaxIncludedRoles))
		}
	}
	isDone := map[string]bool{}
	for _, name := range planner.Roles(d.role).IncludedFirst(slices.Sorted(maps.Keys(d.roles))) {
		for _, included := range cmp.Or(d.roles[name], &planner.Definition{}).Includes {
			if !isDone[included] {
				d.failures.add(api.ScopeInName(included), fmt.Errorf("role %s would include itself", cli.Name(included)))
			}
		}
		isDone[name] = true
	}
}

// role returns the definition of a role that the queries return or refer to. The permissions of the latter include those that it inherits.
func (d *Desired) role(name string) *planner.Definition {
	other := d.otherRoles[name]
	if d.roles[name] != nil || other == nil {
		return d.roles[name]
	}
	return &planner.Definition{Permissions: cli.Names(other.Permissions), Conditions: other.Conditions}
}

// completeRoles turns the desired roles into what remit will store. A role keeps what the query has no column for, and a permission that
// it inherits unconditionally does not become its own.
func (d *Desired) completeRoles(stored *storedSide) {
	was := func(name string) *planner.Definition { return cmp.Or(stored.Role(name), &planner.Definition{}) }
	for name, role := range d.roles {
		if !d.roleColumns["description"] {
			role.Description = was(name).Description
		}
		if !d.roleColumns["conditions"] && len(was(name).Conditions) > 0 {
			role.Conditions, stored.ignored["conditions of scoped roles"] = was(name).Conditions, true
		}
	}
	inherited := planner.Roles(d.role).Inherited(slices.Sorted(maps.Keys(d.roles)))
	for name, role := range d.roles {
		role.Permissions = role.Permissions.Minus(inherited[name].Minus(was(name).Permissions))
		d.Put(planner.Record{Kind: planner.Role, Name: name}, role)
	}
}
