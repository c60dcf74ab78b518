package mapping

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/internal/policy"
	"github.com/remit-io/remit/server/lazyregexp"
)

// CheckPolicies fails if the mapping uses what no policy file defines, if it would own a file's records, or if the types
// bypass the limit of a link.
func (m *Mapping) CheckPolicies(policies []*policy.Policy) error {
	var all []error
	require := func(kind planner.Kind, names []string) {
		for _, name := range names {
			if !slices.ContainsFunc(policies, func(p *policy.Policy) bool { return p.Has(planner.Record{Kind: kind, Name: name}) }) {
				err := fmt.Errorf("%s %q is not in the policy: define it there, or correct the mapping", kind, name)
				all = append(all, at(m.lineNaming(kind, name), err))
			}
		}
	}
	roles, permissions := m.Names()
	require(planner.Role, roles)
	require(planner.Permission, permissions)
	for _, p := range policies {
		for _, r := range slices.SortedFunc(maps.Keys(p.Records), planner.Record.Compare) {
			if r.Kind == planner.Role && m.mayYieldUnscoped(r.Name) {
				all = append(all, fmt.Errorf("a row could change the role %q of %s: give the mapping's roles another prefix", r.Name, p.Path))
			} else if !r.Kind.IsRestriction() && m.Owns(r) {
				all = append(all, fmt.Errorf("the mapping would delete a %s of %s (%s): narrow the mapping with owns",
					r.Kind.Noun(), p.Path, Describe(&planner.Difference{Record: r})))
			}
		}
		for _, t := range m.Tables {
			for _, r := range m.rules[t] {
				all = append(all, at(r.line, r.checkPolicy(p)))
			}
		}
	}
	return errors.Join(append(all, m.checkLinkLimits(policies)...)...)
}

// TypesOf returns the resource types of all policies.
func TypesOf(policies []*policy.Policy) (all []*fsm.ResourceType) {
	for _, p := range policies {
		all = append(all, p.Types.Types()...)
	}
	return all
}

var variableSegment = lazyregexp.New(`[^/]*\{[^/]*`)

func (r *rule) checkPolicy(p *policy.Policy) error {
	for t, path := range r.paths {
		if p.Types.CheckPath(path) != nil {
			return fmt.Errorf("%s fits no resource type in %s", t.text, p.Path)
		}
	}
	return nil
}

// Paths returns the patterns of the resources that its rules name. They can repeat.
func (m *Mapping) Paths() (all []string) {
	for _, t := range m.Tables {
		for _, r := range m.rules[t] {
			for _, path := range r.paths {
				all = append(all, path)
			}
		}
	}
	return all
}

// paths yields each template that names a resource, with a pattern for that.
func (r *rule) paths(yield func(*template, string) bool) {
	for _, t := range slices.Concat(r.templates[r.placeSlot()], r.templates[parentSlot]) {
		path := t.text
		if t.isScopable {
			_, path, _ = strings.Cut(path, "@")
		}
		if strings.Contains(path, ":path}") { // which can be anywhere
			continue
		}
		if scope := scopeOf(t); scope != nil {
			path = scope.text
		} else if t.isScopable { // its name can have an @, as an email address does
			path = ""
		}
		path = variableSegment.ReplaceAllString(path, index.Wildcard)
		if path != "" && !yield(t, path) {
			return
		}
	}
}
