package eval

import (
	"cmp"
	"slices"
	"strings"
)

// maxNumberDigits is a part of level 15, so it never changes.
const maxNumberDigits = 60

// A Condition compares a value of a request with what it has to be, as in "amount <= 500". A role with conditions gives its
// permissions only to requests that meet them all.
//
// All nodes have to agree on what a condition says, so none of this changes at a level. Nothing is converted: = and in compare texts,
// <= and >= compare decimal numbers of any length.
type Condition struct {
	Name     string // of the value
	Operator Operator
	Operands []string // several for In and NotIn
	// In place of operands, a value can be compared with the one that Other names or, by Equal and NotEqual, with the principal.
	Other       string
	IsPrincipal bool
}

// An Operator says how a condition compares.
type Operator string

// These are the operators.
const (
	Equal    Operator = "="
	In       Operator = "in"
	AtMost   Operator = "<="
	AtLeast  Operator = ">="
	NotEqual Operator = "!="
	NotIn    Operator = "not in"
	Less     Operator = "<"
	Greater  Operator = ">"
)

func (c Condition) String() string {
	return c.Name + " " + string(c.Operator) + " " + strings.Join(c.Operands, ", ")
}

// ComparesNumbers reports whether the condition is about a number.
func (c *Condition) ComparesNumbers() bool {
	return c.Operator == AtMost || c.Operator == AtLeast || c.Operator == Less || c.Operator == Greater
}

// IsMetBy reports whether the values of a request meet the condition. Without the value, or with an odd one, they do not.
func (c *Condition) IsMetBy(values map[string]string) bool {
	value, ok := values[c.Name]
	switch {
	case !ok:
		return false
	case c.Operator == Equal || c.Operator == In:
		return slices.Contains(c.Operands, value)
	case c.Operator == NotEqual || c.Operator == NotIn:
		return !slices.Contains(c.Operands, value)
	case !IsNumber(value):
		return false
	case c.Operator == AtMost:
		return compareDecimals(value, c.Operands[0]) <= 0
	case c.Operator == AtLeast:
		return compareDecimals(value, c.Operands[0]) >= 0
	case c.Operator == Less:
		return compareDecimals(value, c.Operands[0]) < 0
	case c.Operator == Greater:
		return compareDecimals(value, c.Operands[0]) > 0
	}
	return false
}

// AllMet reports whether the values of a request meet all conditions.
func AllMet(conditions []Condition, values map[string]string) bool {
	for i := range conditions {
		if !conditions[i].IsMetBy(values) {
			return false
		}
	}
	return true
}

// Implies reports whether every request that meets some conditions meets the others, as far as single conditions can be compared. Apply
// depends on it from level 17 on, so its results never change.
func Implies(conditions, others []Condition) bool {
	return !slices.ContainsFunc(others, func(other Condition) bool { return !slices.ContainsFunc(conditions, other.followsFrom) })
}

// followsFrom reports whether every request that meets another condition meets this one.
func (c Condition) followsFrom(other Condition) bool {
	if other.ComparesNumbers() && other.Operator != c.Operator {
		return false
	}
	return !slices.ContainsFunc(other.Operands, func(value string) bool { return !c.IsMetBy(map[string]string{other.Name: value}) })
}

// IsNumber reports whether a text is a number such as -12.50.
func IsNumber(text string) bool {
	text = strings.TrimPrefix(text, "-")
	whole, fraction, isBroken := strings.Cut(text, ".")
	isDigits := func(s string) bool {
		return s != "" && strings.IndexFunc(s, func(r rune) bool { return r < '0' || r > '9' }) < 0
	}
	return len(text) <= maxNumberDigits && isDigits(whole) && (!isBroken || isDigits(fraction))
}

// compareDecimals compares two decimal numbers without rounding.
func compareDecimals(a, b string) int {
	a, aIsBelow := strings.CutPrefix(a, "-")
	b, bIsBelow := strings.CutPrefix(b, "-")
	aWhole, aFraction, _ := strings.Cut(a, ".")
	bWhole, bFraction, _ := strings.Cut(b, ".")
	aWhole, bWhole = strings.TrimLeft(aWhole, "0"), strings.TrimLeft(bWhole, "0")
	aFraction, bFraction = strings.TrimRight(aFraction, "0"), strings.TrimRight(bFraction, "0")
	size := cmp.Or(cmp.Compare(len(aWhole), len(bWhole)), cmp.Compare(aWhole, bWhole), cmp.Compare(aFraction, bFraction))
	switch {
	case aWhole+aFraction+bWhole+bFraction == "": // 0 and -0
		return 0
	case aIsBelow && bIsBelow:
		return -size
	case aIsBelow:
		return -1
	case bIsBelow:
		return 1
	}
	return size
}
