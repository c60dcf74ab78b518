package fsm

import (
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/remit-io/remit/index"
)

// Logs and snapshots have conditions as text. So a level can only give a meaning to texts that were errors before.

// ParseCondition reads a condition as people write it: amount <= 500, region in eu, us, or author is principal.
func ParseCondition(text string) (Condition, error) {
	c, err := parseCondition(text, MaxLevel)
	return c, err.orNil()
}

// A spelling is one way to write an operator. A space in it stands for one or more.
type spelling struct {
	text     string
	operator Operator
	level    uint32
}

// spellings has each before those that it begins with.
var spellings = []spelling{
	{"<=", AtMost, 0}, {"≤", AtMost, 0}, {">=", AtLeast, 0}, {"≥", AtLeast, 0}, {"==", Equal, 0}, {"=", Equal, 0}, {"in ", In, 0},
	{"<", Less, levelOfComparisons}, {">", Greater, levelOfComparisons}, {"!=", NotEqual, levelOfComparisons}, {"≠", NotEqual, levelOfComparisons},
	{"not in ", NotIn, levelOfComparisons}, {"is not ", NotEqual, levelOfComparisons}, {"is ", Equal, levelOfComparisons},
}

// cutOperator returns the operator that a text begins with, if any, and the rest.
func cutOperator(text string, level uint32) (spelling, string) {
	for _, s := range spellings {
		rest, found := text, level >= s.level
		for word := range strings.SplitAfterSeq(s.text, " ") {
			if found {
				rest, found = strings.CutPrefix(strings.TrimLeft(rest, " "), word)
			}
		}
		if found {
			return s, strings.TrimSpace(rest)
		}
	}
	return spelling{}, text
}

func parseCondition(text string, level uint32) (c Condition, err *Error) {
	if len(text) > maxConditionBytes {
		return c, conditionTooLong.with(excerpt(text), len(text), maxConditionBytes)
	}
	malformed := conditionMalformed
	if level < levelOfComparisons {
		malformed = conditionWrong
	}
	trimmed := strings.TrimSpace(text)
	end := strings.IndexFunc(trimmed, func(r rune) bool { return !isValueNameRune(r) })
	if !utf8.ValidString(text) || strings.ContainsFunc(text, index.IsControl) || end < 0 || !IsValueName(trimmed[:end]) {
		return c, malformed.with(excerpt(text))
	}
	written, right := cutOperator(trimmed[end:], level)
	c = Condition{Name: trimmed[:end], Operator: written.operator}
	switch needsName := strings.HasPrefix(written.text, "is "); {
	case needsName && right == "principal":
		c.IsPrincipal = true
		return c, nil
	case (needsName || c.ComparesNumbers() && level >= levelOfComparisons) && isReference(right) && right != "$principal":
		c.Other = right[1:]
		return c, nil
	case needsName:
		return c, operandNoReference.with(excerpt(text))
	}
	if c.Operands = []string{right}; c.Operator == In || c.Operator == NotIn {
		c.Operands = strings.Split(right, ",")
		for i, operand := range c.Operands {
			c.Operands[i] = strings.TrimSpace(operand)
		}
	}
	switch {
	case c.Operator == "" || slices.ContainsFunc(c.Operands, isTypingError):
		return c, malformed.with(excerpt(text))
	case len(c.Operands) > maxOperands:
		return c, tooManyOperands.with(excerpt(text), len(c.Operands), maxOperands)
	case c.ComparesNumbers() && !IsNumber(right):
		return c, operandNoNumber.with(excerpt(text), excerpt(right))
	case (c.Operator == NotEqual || c.Operator == NotIn) && slices.ContainsFunc(c.Operands, isReference): // as text, nearly all would meet it
		return c, operandIsReference.with(excerpt(text))
	}
	if stored := c.String(); len(stored) > maxConditionBytes { // snapshots have it so, and read it again
		return c, conditionTooLong.with(excerpt(text), len(stored), maxConditionBytes)
	}
	return c, nil
}

func isReference(operand string) bool {
	return strings.HasPrefix(operand, "$") && IsValueName(operand[1:])
}

func isTypingError(operand string) bool {
	return operand == "" || strings.ContainsRune("<>=≤≥([{\"'", []rune(operand)[0])
}
