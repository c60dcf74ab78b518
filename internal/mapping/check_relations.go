package mapping

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/server/conditions"
)

// This file validates how templates relate to each other. Samples cannot decide that: /ws/{id} is within /ws/main for only one value.

// These are regular expressions.
const (
	anyInteger = `-?[0-9]+`
	anyUUID    = `[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}`
	orBelow    = `(?:/.*)?`
)

// yields returns a regular expression for all that a template can yield with the types of its columns.
func (c ruleCheck) yields(t *template) string {
	var out strings.Builder
	for _, p := range t.parts {
		out.WriteString(regexp.QuoteMeta(p.before))
		family := c.familyOf(p)
		switch {
		case family == "integer":
			out.WriteString(anyInteger)
		case family == "uuid":
			out.WriteString(anyUUID)
		case p.isPath:
			out.WriteString(`.*`) // a path loses a trailing slash, which can be the whole value
		case p.isSegment:
			out.WriteString(`[^/*]+`)
		case t.isScopable:
			out.WriteString(`[^/]+`)
		default:
			out.WriteString(`.+`)
		}
	}
	return out.String() + regexp.QuoteMeta(t.end)
}

// scopeOf returns the scope of a role or group. It is nil unless the template spells one out.
func scopeOf(t *template) *template {
	if t == nil || !t.isScopable {
		return nil
	}
	name, path, isScoped := strings.Cut(t.text, "@/")
	if !isScoped || strings.Contains(name, ":path}") {
		return nil
	}
	scope, err := parseTemplate("/"+path, resourceSlot, "")
	if err != nil { // "@/" is in the name of a column
		return nil
	}
	return scope
}

// checkScopes fails if a scoped role or group is always used outside its scope.
func (c ruleCheck) checkScopes(f form) error {
	place := f[c.rule.placeSlot()]
	for _, t := range f {
		scope := scopeOf(t)
		if scope == nil || place == nil || t == place {
			continue
		}
		allowed := c.yields(scope) + orBelow
		remedy := "grant on or below " + scope.text
		if c.rule.kind == planner.Link {
			remedy = "use a role whose scope contains the link's from"
		}
		if place.isScopable {
			allowed = `[^/]+@` + allowed
			remedy = "give it a scope on or below " + scope.text
		}
		if !fsm.ExpressionsOverlap(c.yields(place), allowed) {
			return fmt.Errorf("%s is outside the scope of %s: %s", place.text, t.text, remedy)
		}
	}
	return nil
}

// checkCycle fails if a record always refers to itself.
func (c ruleCheck) checkCycle(f form) error {
	switch {
	case c.rule.kind == planner.Link && f[parentSlot].isWithin(f[resourceSlot].text):
		return fmt.Errorf("a link from %s to %s is a cycle: link to a parent that is not on or below the resource", f[resourceSlot].text, f[parentSlot].text)
	case c.rule.kind == planner.Membership && f[principalSlot].text == f[groupSlot].text:
		return fmt.Errorf("%s cannot be a member of itself: use different columns in who and of", f[groupSlot].text)
	case f[includesSlot] != nil && f[includesSlot].text == f[roleSlot].text:
		return fmt.Errorf("role %s cannot include itself: use different columns in name and includes", f[roleSlot].text)
	}
	return nil
}

// checkOwned fails if owns has patterns for the rule's kind, and none can match its records.
func (c ruleCheck) checkOwned(f form) error {
	m := c.source.mapping
	if !m.declared[c.rule.kind] || slices.ContainsFunc(m.owned[c.rule.kind], func(pattern *rule) bool { return c.mayMatch(pattern, f) }) {
		return nil
	}
	return errors.New("owns does not cover what it yields: add a pattern for that under owns")
}

// mayMatch is rule.matches for any record of a form.
func (c ruleCheck) mayMatch(pattern *rule, f form) bool {
	if pattern.Everyone != c.rule.Everyone {
		return false
	}
	for s := range untilSlot {
		mayEqual := func(t *template) bool {
			return f[s] != nil && mayBeSameKind(t, f[s]) && fsm.ExpressionsOverlap(t.pattern(), c.yields(f[s]))
		}
		if pattern.has(s) && !slices.ContainsFunc(pattern.templates[s], mayEqual) {
			return false
		}
	}
	return true
}

// mayBeSameKind is false if one template admits only users, and the other only groups.
func mayBeSameKind(a, b *template) bool {
	return a.isScopable == b.isScopable || a.startsWithPath() || b.startsWithPath()
}

// checkListSizes fails if the constant elements of a role exceed a limit. Those with columns can coincide.
func (c ruleCheck) checkListSizes() error {
	var comparisons []string
	for _, text := range c.rule.constants(conditionsSlot) {
		parsed, _ := conditions.Parse(text) // checkTemplate reports an invalid one
		for _, one := range parsed {
			comparisons = append(comparisons, one.Text)
		}
	}
	check := func(noun string, elements []string, limit int) error {
		if n := len(planner.SetOf(elements)); n > limit {
			return fmt.Errorf("it has %d %s, but a role can have %d: remove some", n, noun, limit)
		}
		return nil
	}
	return errors.Join(
		check("conditions", comparisons, fsm.MaxConditions),
		check("included roles", c.rule.constants(includesSlot), fsm.MaxIncludedRoles),
		check("permissions", c.rule.constants(permissionsSlot), fsm.MaxRolePermissions),
	)
}

// constants returns the templates of a slot that have no placeholder.
func (r *rule) constants(s slot) (all []string) {
	for _, t := range r.templates[s] {
		if len(t.parts) == 0 {
			all = append(all, t.text)
		}
	}
	return all
}

// templatesOf returns what all rules of a kind have in a slot.
func (m *Mapping) templatesOf(kind planner.Kind, s slot) (all []*template) {
	for _, t := range m.Tables {
		for _, r := range m.rules[t] {
			if r.kind == kind {
				all = append(all, r.templates[s]...)
			}
		}
	}
	return all
}
