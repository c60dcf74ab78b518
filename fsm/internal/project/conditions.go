package project

import (
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/eval"
)

// These limits are part of level 15, so they never change.
const (
	MaxConditions     = 10
	maxConditionBytes = 4096
	maxOperands       = 100
)

// validateValues fails if a request cannot have these values.
func validateValues(values map[string]string) *Error {
	if len(values) == 0 { // iterating over an empty map takes 2% of a check
		return nil
	}
	if len(values) > eval.MaxValues {
		return base.TooManyValues.With(len(values), eval.MaxValues)
	}
	for name, value := range values {
		if !eval.IsValueName(name) {
			return base.ValueNameWrong.With(base.Excerpt(name))
		}
		if len(value) > eval.MaxValueBytes {
			return base.ValueTooLong.With(name, len(value), eval.MaxValueBytes)
		}
	}
	return nil
}

// parseConditions parses the conditions of one role.
func parseConditions(texts []string, level uint32) (all []eval.Condition, err *Error) {
	if len(texts) > MaxConditions {
		return nil, base.TooManyConditions.With(len(texts), MaxConditions)
	}
	for _, text := range texts {
		c, err := parseCondition(text, level)
		if err != nil {
			return nil, err
		}
		all = append(all, c.rule().Compiled())
	}
	return all, nil
}

// Conditions returns what a request has to meet for the role to give its permissions.
func (r *Role) Conditions() []Condition { return ConditionsOf(r.conditions) }

// HasConditions reports whether any role has conditions.
func (p *Project) HasConditions() bool { return p.conditional.Len() > 0 }

// ConditionTexts returns the conditions as they are stored.
func ConditionTexts(r *Role) (all []string) {
	for _, c := range r.conditions {
		all = append(all, c.String())
	}
	return all
}

// Meets reports whether the subject's values meet all conditions, given as text. An invalid condition is never met.
func (s *Subject) Meets(conditions []string) bool {
	all, err := parseConditions(conditions, base.MaxLevel)
	return err == nil && eval.AllMet(all, s.Values, s.user())
}

// DropsCondition reports whether a role has lost a condition, given Content.Conditions before and after. Unlike eval.Implies, it compares
// text: the history marks escalations by this rule, so it must not change.
func DropsCondition(before, now string) bool {
	kept := strings.Split(now, "\n")
	return slices.ContainsFunc(strings.Split(before, "\n"), func(old string) bool { return old != "" && !slices.Contains(kept, old) })
}

// WithConditions returns a copy of a role with other conditions.
func WithConditions(old *Role, texts []string, level uint32) (role *Role, err *Error) {
	role = new(*old)
	role.conditions, err = parseConditions(texts, level)
	return role, err
}

// A Way is a chain of included roles through which a role gives a permission.
type Way struct {
	Included   []*Role     // the role includes the first, and each the next
	Conditions []Condition // of the role and of all these
}

// maxWays limits the ways of one role in an explanation.
const maxWays = 10

// Ways returns how a role gives the subject a permission, or any, those through the fewest conditional roles first. It returns nil if the
// role includes no conditional role: then only its own conditions count.
func (p *Project) Ways(who Subject, r *Role, wanted *Permission) (all []Way) {
	if !p.IncludesConditional(r) {
		return nil
	}
	rules := p.evaluator(&who)
	rules.Lookup = func(n number) (eval.Role, bool) { // a flattened list would hide the end of a chain
		if role, ok := p.roles.ByNumber(n); ok {
			return role.rule(), true
		}
		return eval.Role{}, false
	}
	var found []*eval.Way
	for way := range rules.Ways(r.number, maxWays) {
		if !p.isAmong(wanted, way.Permissions) || rules.IsRedundant(way, found) {
			continue
		}
		var included []*Role
		for at := way; at.From != nil; at = at.From {
			included = append(included, base.Must(p.roles.ByNumber(at.Role)))
		}
		slices.Reverse(included)
		found, all = append(found, way), append(all, Way{included, ConditionsOf(way.Conditions)})
		if len(all) == maxWays || len(way.Conditions) == len(r.conditions) {
			break
		}
	}
	return all
}

// isAmong reports whether an ascending list has a permission or, for nil, any that exists.
func (p *Project) isAmong(wanted *Permission, all []number) bool {
	if wanted == nil {
		return slices.ContainsFunc(all, func(n number) bool { return !p.isDeleted(n) })
	}
	return eval.Role{Permissions: all}.Has(wanted.number)
}

// waysOf returns the value of Source.Ways.
func (p *Project) waysOf(who *Subject, roles []*Role, wanted *Permission) (all map[*Role][]Way) {
	for _, role := range roles {
		if ways := p.Ways(*who, role, wanted); ways != nil {
			if all == nil {
				all = map[*Role][]Way{}
			}
			all[role] = ways
		}
	}
	return all
}

// NamedUsers are the sorted values of a request that some role or requirement compares with the principal.
type NamedUsers []string

// NamedUsers selects the NamedUsers from the values of a request.
func (p *Project) NamedUsers(values map[string]string) (all NamedUsers) {
	isIn := func(set base.OrderedSet, prefix string) bool {
		for key := range set.From(prefix) {
			return strings.HasPrefix(key, prefix)
		}
		return false
	}
	for name, value := range values {
		if isIn(p.userValues, name+" ") || p.requirements != nil && isIn(p.requirements.userValues, name+" ") {
			all = append(all, value)
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// TestedValues returns a function that reports whether a role or requirement may have a condition on a value. In a project with many of
// them, that is so for every value.
func (p *Project) TestedValues() func(name string) bool {
	const maxRoles = 1000
	if p.conditional.Len() > maxRoles || p.requirements != nil && p.requirements.rules.Len() > maxRoles {
		return func(string) bool { return true }
	}
	tested := map[string]bool{}
	add := func(all []eval.Condition) {
		for _, c := range all {
			tested[c.Name], tested[c.Other] = true, true
		}
	}
	for n := range p.conditional.All() {
		add(base.Must(p.roles.ByNumber(n)).conditions)
	}
	if p.requirements != nil {
		for _, r := range p.requirements.rules.All {
			for set := r.conditional; set != 0; set &= set - 1 {
				add(r.terms[set.first()].conditions.all)
			}
		}
	}
	return func(name string) bool { return tested[name] }
}

// Class returns a key that is equal for principals that meet the same conditions.
func (all NamedUsers) Class(principal string) string {
	if len(all) > 0 && (principal == base.Everyone || slices.Contains(all, principal)) {
		return principal
	}
	return ""
}

// ImpliesConditions is eval.Implies for conditions as they are stored. Invalid ones neither imply nor follow.
func ImpliesConditions(texts, others []string) bool {
	these, err := parseConditions(texts, base.MaxLevel)
	those, otherErr := parseConditions(others, base.MaxLevel)
	return err == nil && otherErr == nil && eval.Implies(these, those)
}
