package fsm

import (
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm/internal/eval"
)

// levelOfComparisons is the level from which on conditions have more operators than =, in, <= and >=, can name the principal or another
// value, and can be those of an included role.
const levelOfComparisons = 20

// These limits are a part of level 15, so they never change.
const (
	MaxConditions     = 10
	maxConditionBytes = 4096
	maxOperands       = 100
)

const (
	// MaxValues and MaxValueBytes limit the values that a request can have.
	MaxValues     = 50
	MaxValueBytes = 1024
	// MaxValueNameBytes limits their names.
	MaxValueNameBytes = 64
)

// IsValueName reports whether a value can have this name.
func IsValueName(name string) bool {
	return name != "" && len(name) <= MaxValueNameBytes && strings.IndexFunc(name, func(r rune) bool { return !isValueNameRune(r) }) < 0 &&
		!strings.ContainsRune("0123456789.-", rune(name[0]))
}

func isValueNameRune(r rune) bool {
	return r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || r == '_' || r == '.' || r == '-'
}

// validateValues fails if a request cannot have these values.
func validateValues(values map[string]string) *Error {
	if len(values) == 0 { // to iterate over an empty map takes 2% of a check
		return nil
	}
	if len(values) > MaxValues {
		return tooManyValues.with(len(values), MaxValues)
	}
	for name, value := range values {
		if !IsValueName(name) {
			return valueNameWrong.with(excerpt(name))
		}
		if len(value) > MaxValueBytes {
			return valueTooLong.with(name, len(value), MaxValueBytes)
		}
	}
	return nil
}

// SetConditions replaces the conditions of a role. Without any, it gives its permissions always.
type SetConditions struct {
	Scope
	Role       ID       `msgpack:"role"`
	Conditions []string `msgpack:"conditions"`
}

func (c *SetConditions) apply(b *batch) Result {
	o, p, err := b.editableProject(c.Scope)
	if err := firstOf(err, b.requireLevel(levelOfActors)); err != nil {
		return failed(err)
	}
	old, ok := p.roles.byID(c.Role)
	if !ok {
		return failed(roleNotFound.with(c.Role))
	}
	role, err := withConditions(old, c.Conditions, b.state.Level)
	if err != nil {
		return failed(err)
	}
	if len(role.conditions) > 0 && b.state.Level < levelOfComparisons {
		if including := p.including(role.number); including != nil {
			return failed(b.hideRole(o, p, conditionIncluded.with(role.Name, including.Name), "including_role", role.Name))
		}
	}
	if err := firstOf(p.requireNesting(old), b.maySetConditions(o, p, old, role), b.checkQuotas(o, Usage{Bytes: p.roles.growth(role)})); err != nil {
		return failed(err)
	}
	return b.putRole(c.Scope, p, old, role)
}

// parseConditions reads the conditions of one role.
func parseConditions(texts []string, level uint32) (all []eval.Condition, err *Error) {
	if len(texts) > MaxConditions {
		return nil, tooManyConditions.with(len(texts), MaxConditions)
	}
	for _, text := range texts {
		c, err := parseCondition(text, level)
		if err != nil {
			return nil, err
		}
		all = append(all, *c.rule())
	}
	return all, nil
}

// Conditions returns what a request has to meet for the role to give its permissions.
func (r *Role) Conditions() []Condition { return conditionsOf(r.conditions) }

// conditionTexts returns the conditions as they are stored.
func (r *Role) conditionTexts() (all []string) {
	for _, c := range r.conditions {
		all = append(all, c.String())
	}
	return all
}

// Meets reports whether the subject's values meet all conditions, given as text. They do not meet one that is invalid.
func (s *Subject) Meets(conditions []string) bool {
	all, err := parseConditions(conditions, MaxLevel)
	return err == nil && eval.AllMet(all, s.Values, s.user())
}

// dropsCondition reports whether a role lacks one of the conditions that it had, as Content has them. Unlike eval.Implies, it compares
// their text: the history marks escalations by that, and it must not change.
func dropsCondition(before, now string) bool {
	kept := strings.Split(now, "\n")
	return slices.ContainsFunc(strings.Split(before, "\n"), func(old string) bool { return old != "" && !slices.Contains(kept, old) })
}

// withConditions returns a copy of a role with other conditions.
func withConditions(old *Role, texts []string, level uint32) (role *Role, err *Error) {
	role = new(*old)
	role.conditions, err = parseConditions(texts, level)
	return role, err
}
