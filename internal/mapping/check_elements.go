package mapping

import (
	"fmt"
	"slices"
	"strings"

	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/internal/policy"
	"github.com/remit-io/remit/server/lazyregexp"
)

// doubtfulBits describes the names of a mask's bits that the rule takes for permissions, although no policy defines them.
func (c ruleCheck) doubtfulBits() (all []string) {
	if len(c.policies) == 0 {
		return nil
	}
	for _, l := range c.source.lists {
		isUse := func(t *template) bool { return t.text == "{"+l.Name+"}" }
		if !slices.ContainsFunc(slices.Concat(c.rule.templates[permissionsSlot], c.rule.templates[permissionSlot]), isUse) {
			continue
		}
		for _, b := range l.Bits {
			defines := func(p *policy.Policy) bool { return p.Has(planner.Record{Kind: planner.Permission, Name: b.Name}) }
			isPattern := c.rule.Patterns && strings.Contains(b.Name, "*")
			if !isPattern && !slices.ContainsFunc(c.policies, defines) {
				all = append(all, fmt.Sprintf("names the permission %q for the bit %d, but no policy defines it: define it, or correct the name", b.Name, b.Mask))
			}
		}
	}
	return all
}

var anyOfOperator = lazyregexp.New(`^\s*\S+\s+(with)?in\s+$`)

// doubtfulArrays describes the conditions that are probably meant for any element of an array, but must hold for each.
func (c ruleCheck) doubtfulArrays() (all []string) {
	for _, t := range c.rule.templates[conditionsSlot] {
		if len(t.parts) == 0 || t.parts[0].isList() || !anyOfOperator.MatchString(t.parts[0].before) {
			continue
		}
		name := t.parts[0].name
		if e := c.source.outputs[c.source.placeholders[name]]; e.isArray || e.lists != 0 {
			all = append(all, fmt.Sprintf("has a condition for each element in {%s}, and none for an empty list: "+
				"to allow any of them, name the whole array, as in {regions%s}", name, listSuffix))
		}
	}
	return all
}
