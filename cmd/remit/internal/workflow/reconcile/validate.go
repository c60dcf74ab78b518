package reconcile

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/remit-io/remit/cmd/remit/internal/client/api"
	"github.com/remit-io/remit/cmd/remit/internal/client/catalogue"
	"github.com/remit-io/remit/cmd/remit/internal/planner"
	"github.com/remit-io/remit/cmd/remit/internal/workflow/syncing"
	"github.com/remit-io/remit/fsm"
)

// validate finds what remit would reject, perhaps only after earlier batches. It also replaces IDs with names, and adds the missing groups.
func (d *Desired) validate(ctx context.Context) error {
	all := slices.SortedFunc(maps.Keys(d.Records), planner.Record.Compare)
	names, err := d.resolve(ctx, all)
	if err != nil {
		return err
	}
	d.otherRoles = names.Roles.Known
	d.validateRoles(names)
	for _, text := range d.Reserved {
		if names.permissions[text] == "" {
			return fmt.Errorf("--reserved: permission %.256q does not exist", text)
		}
		d.mentioned[names.permissions[text]] = true
	}
	var links planner.Graph
	groupsOf := map[string][]string{}
	for _, r := range all {
		switch r.Kind {
		case planner.Link:
			_, err := links.Add(r.Resource, r.Name)
			d.failures.add(r.Resource, err)
		case planner.Membership:
			groupsOf[r.Principal] = append(groupsOf[r.Principal], r.Name)
		case planner.Grant, planner.StoppedOn:
			named := r
			if r.IsRole {
				named.Name = names.role(r, r.Name)
			} else if r.Name != "" {
				named.Name = names.permission(r, r.Name)
			}
			if r.IsDirectGrant() {
				d.mentioned[named.Name] = true
			}
			if named != r {
				d.Add(named, d.Records[r])
				delete(d.Records, r)
			}
			if r.IsRole && (d.roles[named.Name] != nil || names.Roles.Known[named.Name].GetScope() != "") {
				d.failures.add(r.Resource, catalogue.CheckRoleOn(named.Name, r.Resource))
			}
		}
	}
	if d.Queries[planner.Membership] != "" || d.Queries[planner.Group] != "" {
		d.checkNesting(groupsOf)
		if err := d.addGroups(ctx, names.Catalogue, all, groupsOf); err != nil {
			return err
		}
	}
	return d.failures.fatal(d.On)
}

// distinct returns the sorted values of a field.
func distinct(all []planner.Record, field func(syncing.Columns) string) []string {
	values := map[string]bool{}
	for _, r := range all {
		values[field(syncing.ColumnsOf(r))] = true
	}
	delete(values, "")
	return slices.Sorted(maps.Keys(values))
}

// A resolver has the name for each name or ID in the results. It is empty for one that remit does not know.
type resolver struct {
	*catalogue.Catalogue
	desired            *Desired
	roles, permissions map[string]string
	reported           map[[2]string]bool // by tenant and error
}

func (d *Desired) resolve(ctx context.Context, all []planner.Record) (n *resolver, err error) {
	n = &resolver{Catalogue: catalogue.New(ctx, d.Remit.Node(), d.Remit.Project), desired: d, reported: map[[2]string]bool{}}
	roles, permissions := distinct(all, func(c syncing.Columns) string { return c.Role }), distinct(all, func(c syncing.Columns) string { return c.Permission })
	for _, role := range d.roles {
		roles, permissions = append(roles, role.Includes...), append(permissions, role.Permissions...)
	}
	if n.roles, err = findAll(n.Roles, slices.DeleteFunc(planner.SetOf(roles), func(name string) bool { return d.roles[name] != nil })); err != nil {
		return nil, err
	}
	n.permissions, err = findAll(n.Permissions, planner.SetOf(permissions, d.Reserved))
	return n, err
}

func findAll[T catalogue.Record](names *catalogue.Names[T], texts []string) (found map[string]string, err error) {
	found, err = map[string]string{}, names.FindAll(texts)
	for i := 0; i < len(texts) && err == nil; i++ {
		found[texts[i]], err = names.Find(texts[i])
	}
	return found, err
}

// role returns the name of a role that a record refers to.
func (n *resolver) role(of planner.Record, text string) string {
	d, name := n.desired, cmp.Or(n.roles[text], text)
	switch scope := api.ScopeInName(name); {
	case d.roles[name] != nil:
	case d.Queries[planner.Role] != "" && scope != "" && api.IsBelow(scope, d.On):
		n.fail(of, fmt.Errorf("role %.256q is used, but --roles does not return it", name))
	case n.roles[text] == "":
		n.fail(of, fmt.Errorf("role %.256q does not exist: create it first", text))
	}
	return name
}

func (n *resolver) permission(of planner.Record, text string) string {
	if n.permissions[text] == "" {
		n.fail(of, fmt.Errorf("permission %.256q does not exist: create it first", text))
	}
	return cmp.Or(n.permissions[text], text)
}

// fail reports an error once for each tenant.
func (n *resolver) fail(of planner.Record, err error) {
	if key := [2]string{n.desired.Tenants.of(syncing.PlaceOf(of)), err.Error()}; !n.reported[key] {
		n.reported[key] = true
		n.desired.failures.add(syncing.PlaceOf(of), err)
	}
}

// addGroups adds every group that a query names. That includes those with only grants, so that the application can add their first member.
func (d *Desired) addGroups(ctx context.Context, names *catalogue.Catalogue, all []planner.Record, groupsOf map[string][]string) error {
	groups := planner.SetOf(distinct(all, func(c syncing.Columns) string { return c.Group }), distinct(all, func(c syncing.Columns) string { return c.Principal }))
	groups = slices.DeleteFunc(groups, func(name string) bool { return !fsm.IsGroup(name) })
	if err := names.Groups.FindAll(groups); err != nil {
		return err
	}
	for _, name := range groups {
		provider, err := d.Remit.ProviderOf(ctx, name)
		if err != nil {
			return err
		}
		r := planner.Record{Kind: planner.Group, Name: name}
		isCovered, err := d.covers(ctx, r)
		if err != nil {
			return err
		}
		failParents := func(err error) {
			for _, tenant := range slices.Sorted(maps.Keys(d.countByTenant(groupsOf[name]))) {
				d.failures.add(tenant, err)
			}
		}
		switch group, isMember := names.Groups.Known[name], len(groupsOf[name]) > 0; {
		case isMember && provider != "":
			failParents(fmt.Errorf("%q belongs to an identity provider, so it cannot be a member of another group", name))
		case group == nil && !isCovered:
			failParents(fmt.Errorf("%q does not exist, and is not scoped on or below %s: create it first", name, d.On))
		case group != nil && isCovered && d.On != "/" && group.GetScope() != api.ScopeInName(name):
			d.failures.add(syncing.PlaceOf(r), fmt.Errorf("%q has no scope, because the project does not use scopes: reconcile it with --on /", name))
		case isCovered && (group == nil || d.Queries[planner.Group] != ""):
			d.Put(r, nil)
		}
	}
	return nil
}

func (d *Desired) countByTenant(groups []string) map[string]int {
	counts := map[string]int{}
	for _, group := range groups {
		counts[d.Tenants.of(api.ScopeInName(group))]++
	}
	return counts
}

// checkNesting applies the limits on memberships and nesting, which count per scope.
func (d *Desired) checkNesting(groupsOf map[string][]string) {
	const visiting = -1
	depths := map[string]int{}
	var depth func(member string) int
	depth = func(member string) int {
		switch depths[member] {
		case visiting:
			d.failures.add(api.ScopeInName(member), fmt.Errorf("%q would be a member of itself", member))
		case 0:
			depths[member] = visiting
			above, deepest := 0, ""
			for _, group := range groupsOf[member] {
				if n := depth(group); n > above && api.ScopeInName(group) == api.ScopeInName(member) {
					above, deepest = n, group
				}
			}
			if depths[member] = above + 1; above == fsm.MaxGroupDepth {
				d.failures.add(api.ScopeInName(deepest), fmt.Errorf("%q would be nested more than %d groups deep", member, fsm.MaxGroupDepth))
			}
		}
		return depths[member]
	}
	for _, member := range slices.Sorted(maps.Keys(groupsOf)) {
		if len(groupsOf[member]) > fsm.MaxMemberships {
			counts := map[string]int{}
			for _, group := range groupsOf[member] {
				scope := api.ScopeInName(group)
				if counts[scope]++; counts[scope] == fsm.MaxMemberships+1 {
					d.failures.add(scope, fmt.Errorf("%q would be in more than %d groups with the same scope as %q", member, fsm.MaxMemberships, group))
				}
			}
		}
		if fsm.IsGroup(member) {
			depth(member)
		}
	}
}
