package conditions

import (
	"errors"
	"fmt"
	"slices"

	"github.com/remit-io/remit/fsm"
)

// ParseStrictly is Parse for the conditions of one role or alternative. It fails in case of any doubt, and returns them as they are stored.
func ParseStrictly(texts ...string) ([]string, error) { return parseTexts(texts, rejectPatterns) }

// A patternRule says what happens to a value that looks like a pattern, and is not in quotes.
type patternRule int

const (
	rejectPatterns patternRule = iota
	// keepPatterns is for the text of a stored requirement, which earlier releases wrote without those quotes.
	keepPatterns
)

func parseTexts(texts []string, patterns patternRule) (stored []string, err error) {
	count := 0
	for _, text := range texts {
		all, err := Parse(text)
		if err != nil {
			return nil, err
		}
		for _, c := range all {
			count++
			isKept := c.isPattern && patterns == keepPatterns
			switch {
			case c.Doubt != "" && !isKept:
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

// OfRole returns what SetRoleConditions stores, or fails for a text that is ambiguous. A condition that the role has is kept, so that a
// client can write back what it has read. An invalid text stays as it is, for the state to reject.
func OfRole(texts, present []string) (stored []string, _ error) {
	if len(texts) > fsm.MaxConditions {
		return texts, nil
	}
	for _, text := range texts {
		if literal, err := fsm.ParseCondition(text); err == nil {
			if doubt := DoubtAbout(literal.String()); doubt != "" && !slices.Contains(present, literal.String()) {
				return nil, errors.New(doubt)
			}
			stored = append(stored, text)
			continue
		}
		all, err := Parse(text)
		if err != nil {
			return append(stored, text), nil
		}
		for _, c := range all {
			if c.Doubt != "" {
				return nil, errors.New(c.Doubt)
			}
			stored = append(stored, c.Text)
		}
	}
	return stored, nil
}

// DoubtAbout says why a stored condition may not mean what its author thought, or returns "".
func DoubtAbout(stored string) string {
	if Format(stored) == stored {
		return ""
	}
	_, err := ParseStrictly(stored)
	if _, isInvalid := errors.AsType[*fsm.Error](err); err != nil && !isInvalid {
		return err.Error()
	}
	return fmt.Sprintf("condition %s looks like several, but is one comparison with literal text: make each a condition of its own; %s",
		shown(stored), quoteIt)
}
