package policy

import (
	"slices"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/internal/planner/stored"
)

// This file reads the definitions that a file's tests need from a project.

func (r references) areNone() bool { return len(r.permissions)+len(r.roles)+len(r.groups) == 0 }

// testReferences also has the permissions that the file only asks about, which can repeat.
func (f *file) testReferences() references {
	r := f.references()
	defined := setOfNames(f.permissions)
	for _, t := range f.tests {
		for _, q := range t.questions {
			for _, asked := range slices.Concat(q.may, q.mayNot) {
				if !defined[asked.text] {
					r.permissions = append(r.permissions, asked)
				}
			}
		}
	}
	return r
}

// undefinedGroups returns those that have a grant or a stop in the file, which does not define them.
func (f *file) undefinedGroups() []string {
	defined := setOfNames(f.groups)
	principals := principalsOf(f.allGrants(), f.allStops())
	return slices.DeleteFunc(planner.SetOf(principals), func(principal string) bool { return !fsm.IsGroup(principal) || defined[principal] })
}

// A borrower collects the stored definitions that a file lacks.
type borrower struct {
	looker
	// defined are the file's own, which replace the stored ones.
	defined   map[planner.Record]place
	isRemoved func(planner.Record) bool
	into      *file
}

// borrow returns a file with what another one refers to, directly or not, as far as the project has it and keeps it.
func borrow(l looker, f *file, isRemoved func(planner.Record) bool) (*file, error) {
	b := borrower{looker: l, defined: f.definitions(), isRemoved: isRemoved, into: newFile("")}
	needed := f.testReferences()
	if err := b.addGroups(append(textsOf(needed.groups), f.undefinedGroups()...)); err != nil {
		return nil, err
	}
	if err := b.addRoles(textsOf(needed.roles)); err != nil {
		return nil, err
	}
	for _, r := range b.into.roles {
		needed.permissions = append(needed.permissions, r.permissions...)
	}
	return b.into, b.addPermissions(textsOf(needed.permissions))
}

func (b borrower) lacks(kind planner.Kind, text string) bool {
	r := planner.Record{Kind: kind, Name: text}
	_, isDefined := b.defined[r]
	return !isDefined && !b.isRemoved(r)
}

// visit calls a function once for each name, and for each that it returns.
func visit(names []string, each func(string) ([]string, error)) (err error) {
	planner.PostOrder(names, func(text string) (next []string) {
		if err == nil {
			next, err = each(text)
		}
		return next
	})
	return err
}

func (b borrower) addGroups(names []string) error {
	return visit(names, func(text string) ([]string, error) {
		if !fsm.IsGroup(text) || !b.lacks(planner.Group, text) {
			return nil, nil
		}
		if found, err := b.names.Groups.Find(text); err != nil || found != text {
			return nil, err
		}
		members := stored.NewProject()
		if err := b.lookAtGroup(text, members); err != nil {
			return nil, err
		}
		g := group{name: name{text: text}, scope: b.groups[text].GetScope(), hasMembers: true}
		for r, v := range members.Records {
			if r.Kind == planner.Membership && !b.isRemoved(planner.Record{Kind: planner.Group, Name: r.Principal}) {
				g.members = append(g.members, member{name{text: r.Principal}, v.Until.Time()})
			}
		}
		b.into.groups = append(b.into.groups, g)
		return textsOf(g.members), nil
	})
}

// addRoles leaves out the permissions that a role inherits, because the file may take them from an included role.
func (b borrower) addRoles(names []string) error {
	var found []string
	err := visit(names, func(text string) ([]string, error) {
		if known, err := b.names.Roles.Find(text); err != nil || known != text {
			return nil, err
		}
		found = append(found, text)
		return b.roles[text].GetIncludedRoles().GetRoles(), nil
	})
	if err != nil {
		return err
	}
	state := b.withDefinitions()
	inherited := planner.Roles(state.Role).Inherited(found)
	for _, text := range found {
		if !b.lacks(planner.Role, text) {
			continue
		}
		definition := state.Role(text)
		b.into.roles = append(b.into.roles, role{
			name:        name{text: text},
			scope:       b.roles[text].GetScope(),
			permissions: b.remaining(planner.Permission, definition.Permissions.Minus(inherited[text])),
			includes:    b.remaining(planner.Role, definition.Includes),
			conditions:  namesOf(definition.Conditions),
		})
	}
	return nil
}

// remaining omits the definitions that the deployment deletes.
func (b borrower) remaining(kind planner.Kind, names []string) []name {
	return slices.DeleteFunc(namesOf(names), func(n name) bool { return b.isRemoved(planner.Record{Kind: kind, Name: n.text}) })
}

func (b borrower) addPermissions(names []string) error {
	return visit(names, func(text string) ([]string, error) {
		if !b.lacks(planner.Permission, text) {
			return nil, nil
		}
		if found, err := b.names.Permissions.Find(text); err != nil || found != text {
			return nil, err
		}
		requires := requirementsOf(b.project.permissions[text].GetRequirements())
		b.into.permissions = append(b.into.permissions, permission{name: name{text: text}, requires: requires})
		return textsOf(permissionsIn(requires)), nil
	})
}
