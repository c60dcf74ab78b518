package policy

import (
	"fmt"
	"slices"

	"github.com/remit-io/remit/internal/cli"
	"github.com/remit-io/remit/internal/client/catalogue"
	"github.com/remit-io/remit/internal/planner"
)

// includerNotes says which roles outside the file change with the roles that a plan edits or deletes. Every tenant can have some, so it
// reads a sample, and says so if that was not all.
func (l looker) includerNotes(f *file, p *plan) (notes []string, err error) {
	deleted := planner.SetOf(p.roles(planner.Remove))
	changed := slices.Concat(deleted, p.roles(planner.Update))
	if len(changed) == 0 {
		return nil, nil
	}
	scopes := planner.SetOf(mapped(changed, func(role string) string { return l.roles[role].GetScope() }))
	if err := l.names.Roles.Expect(len(scopes)); err != nil {
		return nil, err
	}
	isComplete := map[string]bool{} // by scope
	for _, scope := range scopes {
		if isComplete[scope], err = l.sampleIncluders(scope); err != nil {
			return nil, err
		}
	}
	defined := setOfNames(f.roles)
	includers := map[string][]string{}
	for text, r := range l.roles {
		for _, included := range r.GetIncludedRoles().GetRoles() {
			if !deleted.Has(text) || deleted.Has(included) {
				includers[included] = append(includers[included], text)
			}
		}
	}
	for _, role := range changed {
		if len(notes) == maxShown {
			return append(notes, fmt.Sprintf("only the first %d such roles are shown", maxShown)), nil
		}
		others := planner.PostOrder([]string{role}, func(role string) []string { return includers[role] })
		others = slices.DeleteFunc(others, func(other string) bool { return defined[other] || deleted.Has(other) })
		fate := "the change applies to them too"
		if deleted.Has(role) {
			fate = "they lose the permissions that they have only through it"
		}
		count, hasAll := cli.Count(len(others), "role"), isComplete[l.roles[role].GetScope()]
		if !hasAll {
			count = "at least " + count
		}
		if len(others) > 0 {
			notes = append(notes, fmt.Sprintf("role %s is included by %s outside the file, such as %s: %s", cli.Name(role), count, cli.Name(slices.Min(others)), fate))
		} else if !hasAll {
			notes = append(notes, fmt.Sprintf("role %s may be included by roles that were not read: if so, %s", cli.Name(role), fate))
		}
	}
	return notes, nil
}

// sampleIncluders reads roles that can include one with this scope, and reports whether those were all.
func (l looker) sampleIncluders(scope string) (isComplete bool, err error) {
	if isComplete, err = l.names.Roles.Sample(scope, catalogue.SamplePages); err != nil || scope != catalogue.Unscoped {
		return isComplete, err
	}
	hasScoped, err := l.names.Roles.Sample(catalogue.AllScopes, catalogue.SamplePages)
	return isComplete && hasScoped, err
}
