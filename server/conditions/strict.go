package conditions

import (
	"errors"
	"fmt"
	"slices"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/server/lookalike"
)

// ParseStrictly is Parse for the conditions of one role or alternative. It fails in case of any doubt, and returns them as they are stored.
func ParseStrictly(texts ...string) (stored []string, err error) {
	count := 0
	for _, text := range texts {
		all, err := Parse(text)
		if err != nil {
			return nil, err
		}
		for _, c := range all {
			switch count++; {
			case c.Doubt != "":
				return nil, errors.New(c.Doubt)
			case count > fsm.MaxConditions:
				return nil, fmt.Errorf("%s exceeds the limit of %d conditions: remove some", shown(c.Text), fsm.MaxConditions)
			case !slices.Contains(stored, c.Text):
				stored = append(stored, c.Text)
			}
		}
	}
	return stored, nil
}

// OfRole returns what SetRoleConditions stores, and its warnings. A text that is valid as one comparison keeps that meaning. An invalid
// one stays as it is, for the state to reject.
func OfRole(texts []string) (stored, warnings []string) {
	if len(texts) > fsm.MaxConditions {
		return texts, nil
	}
	for _, text := range texts {
		literal, err := fsm.ParseCondition(text)
		if err != nil {
			meant, wrong := ParseStrictly(text)
			if wrong != nil {
				return append(stored, text), nil
			}
			stored, warnings = append(stored, meant...), append(warnings, lookalike.ConditionWarnings(meant...)...)
			continue
		}
		found := lookalike.ConditionWarnings(text)
		if found == nil && Format(literal.String()) != literal.String() {
			found = []string{literalWarning(literal)}
		}
		stored, warnings = append(stored, text), append(warnings, found...)
	}
	return stored, warnings
}

func literalWarning(c fsm.Condition) string {
	effect, advice := "only that exact text matches", "send each comparison as a condition of its own; "+quoteIt
	if c.Operator == fsm.NotEqual || c.Operator == fsm.NotIn {
		effect = "nearly every request meets it"
	}
	if _, err := ParseStrictly(c.String()); err != nil {
		advice = err.Error()
	}
	return fmt.Sprintf("condition %s is one comparison with literal text, so %s: %s", shown(c.String()), effect, advice)
}

// DoubtAbout says why a stored condition may not mean what its author thought, or returns "".
func DoubtAbout(stored string) string {
	if _, warnings := OfRole([]string{stored}); len(warnings) > 0 {
		return warnings[0]
	}
	return ""
}
