package definitions

import (
	"maps"
	"slices"
	"strings"

	"github.com/remit-io/remit/cmd/remit/cli"

	accessv1 "github.com/remit-io/remit/proto/access/v1"
	changesv1 "github.com/remit-io/remit/proto/changes/v1"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
)

// A roleContent is what a role has itself, and what it includes.
type roleContent struct{ own, includes map[string]bool }

// roleContents has that of each role of a project, by name.
type roleContents map[string]roleContent

func contentsOf(now *project) roleContents {
	all := roleContents{}
	for name, r := range now.roles {
		c := roleContent{map[string]bool{}, setOf(r.GetIncludedRoles().GetRoles())}
		inherited := setOf(r.GetIncludedRoles().GetPermissions())
		for _, permission := range r.GetPermissions() {
			if !inherited[permission.GetName()] {
				c.own[permission.GetName()] = true
			}
		}
		all[name] = c
	}
	return all
}

// inheritance returns a function that finds the permissions that a role has unconditionally from those that it includes. It works out each
// included role once, however many roles include it.
func (all roleContents) inheritance(isConditional map[string]bool) (inheritedBy func(role string) map[string]bool) {
	known := map[string]map[string]bool{}
	inheritedBy = func(role string) map[string]bool {
		inherited := map[string]bool{}
		for included := range all[role].includes {
			if isConditional[included] {
				continue
			}
			if _, ok := known[included]; !ok {
				known[included] = nil // which ends a cycle; the node rejects it
				gives := inheritedBy(included)
				maps.Copy(gives, all[included].own)
				known[included] = gives
			}
			maps.Copy(inherited, known[included])
		}
		return inherited
	}
	return inheritedBy
}

// includedBy returns the roles that some roles include, at any depth.
func (all roleContents) includedBy(roles []role) map[string]bool {
	var next []string
	for _, r := range roles {
		next = append(next, textsOf(r.includes)...)
	}
	found := map[string]bool{}
	for ; len(next) > 0; next = next[1:] {
		if name := next[0]; !found[name] {
			found[name], next = true, slices.AppendSeq(next, maps.Keys(all[name].includes))
		}
	}
	return found
}

// A comparedRole is a role as the file wants it, beside what it is now.
type comparedRole struct {
	role
	now         *permissionsv1.Role // nil if there is none
	had, wanted roleContent
	// isIncluded says that another role includes it now, but none of the file will. Below level 20, its conditions have to wait for that.
	isIncluded bool
}

// compareRoles returns the roles of a file, each behind those that it includes. What a role has from these does not become its own,
// whatever the file says. So only the rest of its permissions is compared.
func compareRoles(f *file, now *project) (compared []comparedRole) {
	before := contentsOf(now)
	after := maps.Clone(before)
	ordered := f.rolesInOrder(new(mistakes))
	isIncluded, isConditional := map[string]bool{}, map[string]bool{}
	for name, c := range before {
		isConditional[name] = len(now.roles[name].GetConditions()) > 0
		maps.Copy(isIncluded, c.includes)
	}
	for _, r := range ordered {
		after[r.text] = roleContent{setOfNames(r.permissions), setOfNames(r.includes)}
		isConditional[r.text] = len(r.conditions) > 0
	}
	for name := range after.includedBy(ordered) {
		delete(isIncluded, name)
	}
	inheritedBy := after.inheritance(isConditional)
	for _, r := range ordered {
		inherited := inheritedBy(r.text)
		without := func(own map[string]bool) map[string]bool {
			own = maps.Clone(own)
			maps.DeleteFunc(own, func(permission string, _ bool) bool { return inherited[permission] })
			return own
		}
		compared = append(compared, comparedRole{r, now.roles[r.text],
			roleContent{without(before[r.text].own), before[r.text].includes},
			roleContent{without(after[r.text].own), after[r.text].includes}, isIncluded[r.text],
		})
	}
	return compared
}

// role compares a role. If others include it now, it returns the change of its conditions, which is for the end.
func (p *plan) role(r comparedRole) (limiting []*changesv1.Change) {
	content := append(differences("", r.had.own, r.wanted.own), differences("role ", r.had.includes, r.wanted.includes)...)
	conditions := differences("if ", setOf(r.now.GetConditions()), setOfNames(r.conditions))
	differs := append(content, conditions...)
	mark := "+"
	if r.now != nil {
		mark = "~"
		if len(content) > 0 {
			p.edited = append(p.edited, r.text)
		}
		if r.now.GetDescription() != r.description {
			content = append(content, "description")
			differs = append(differs, "description")
		}
		if len(differs) == 0 {
			return nil
		}
	}
	line := mark + " role " + cli.Name(r.text)
	if len(differs) > 0 {
		line += ": " + strings.Join(differs, ", ")
	}
	p.say("%s", line)
	if r.now == nil || len(content) > 0 {
		p.change(r.put(r.wanted))
	}
	if len(conditions) == 0 {
		return nil
	}
	set := r.setConditions(textsOf(r.conditions))
	if r.isIncluded {
		return []*changesv1.Change{set}
	}
	p.change(set)
	return nil
}

// put returns the change that gives a role this content.
func (r role) put(content roleContent) *changesv1.Change {
	includes := &permissionsv1.IncludedRoles{Roles: sorted(content.includes)} // also if there are none, so that others go
	if r.scope != "" {
		return &changesv1.Change{Change: &changesv1.Change_CreateScopedRole{CreateScopedRole: &accessv1.CreateScopedRoleRequest{
			Scope: r.scope, Name: shortName(r.text, r.scope), Description: r.description, Permissions: sorted(content.own), IncludedRoles: includes,
		}}}
	}
	return &changesv1.Change{Change: &changesv1.Change_CreateRole{CreateRole: &permissionsv1.CreateRoleRequest{
		Name: r.text, Description: r.description, Permissions: sorted(content.own), IncludedRoles: includes,
	}}}
}

func (r role) setConditions(conditions []string) *changesv1.Change {
	return &changesv1.Change{Change: &changesv1.Change_SetRoleConditions{SetRoleConditions: &accessv1.SetRoleConditionsRequest{
		Role: r.text, Conditions: conditions, Always: len(conditions) == 0,
	}}}
}

// differences says what is new in a set, and what is gone.
func differences(kind string, before, after map[string]bool) (all []string) {
	for _, text := range sorted(after) {
		if !before[text] {
			all = append(all, "+ "+kind+cli.Name(text))
		}
	}
	for _, text := range sorted(before) {
		if !after[text] {
			all = append(all, "- "+kind+cli.Name(text))
		}
	}
	return all
}

func sorted(set map[string]bool) []string { return slices.Sorted(maps.Keys(set)) }

func setOf(texts []string) map[string]bool {
	set := make(map[string]bool, len(texts))
	for _, text := range texts {
		set[text] = true
	}
	return set
}

func setOfNames(names []name) map[string]bool {
	set := make(map[string]bool, len(names))
	for _, n := range names {
		set[n.text] = true
	}
	return set
}
