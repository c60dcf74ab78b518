package fsm

import (
	"cmp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/remit-io/remit/index"
)

// These limits are a part of level 15, so they never change.
const (
	MaxConditions     = 10
	maxConditionBytes = 4096
	maxOperands       = 100
	maxNumberDigits   = 60
)

const (
	// MaxValues and MaxValueBytes limit the values that a question can have.
	MaxValues     = 50
	MaxValueBytes = 1024
	// MaxValueNameBytes limits their names.
	MaxValueNameBytes = 64
)

// A Condition compares a value of a question with what it has to be, as in "amount <= 500". A role with conditions gives its
// permissions only to questions that meet them all.
//
// All nodes have to agree on what a condition says, so none of this changes at a level. Nothing is converted: = and in compare texts,
// <= and >= compare decimal numbers of any length.
type Condition struct {
	Name     string // of the value
	Operator Operator
	Operands []string // several for In
}

// An Operator says how a condition compares.
type Operator string

// These are the operators.
const (
	Equal   Operator = "="
	In      Operator = "in"
	AtMost  Operator = "<="
	AtLeast Operator = ">="
)

// ParseCondition reads a condition as people write it: amount <= 500, or region in eu, us.
func ParseCondition(text string) (Condition, error) {
	c, err := parseCondition(text)
	if err != nil {
		return c, err
	}
	return c, nil
}

func parseCondition(text string) (c Condition, err *Error) {
	if len(text) > maxConditionBytes {
		return c, conditionTooLong.with(excerpt(text), len(text), maxConditionBytes)
	}
	if !utf8.ValidString(text) || strings.ContainsFunc(text, index.IsControl) {
		return c, conditionWrong.with(excerpt(text))
	}
	rest := strings.TrimSpace(text)
	end := strings.IndexFunc(rest, func(r rune) bool { return !isValueNameRune(r) })
	if end < 0 {
		return c, conditionWrong.with(excerpt(text))
	}
	c.Name, rest = rest[:end], rest[end:]
	if !IsValueName(c.Name) {
		return c, conditionWrong.with(excerpt(text))
	}
	for _, o := range [...]struct {
		written  string
		operator Operator
	}{{"<=", AtMost}, {"≤", AtMost}, {">=", AtLeast}, {"≥", AtLeast}, {"==", Equal}, {"=", Equal}, {" in ", In}} {
		trimmed := strings.TrimLeft(rest, " ")
		if o.operator == In {
			trimmed = " " + trimmed
		}
		if operand, found := strings.CutPrefix(trimmed, o.written); found {
			c.Operator, rest = o.operator, strings.TrimSpace(operand)
			break
		}
	}
	if c.Operands = []string{rest}; c.Operator == In {
		c.Operands = strings.Split(rest, ",")
		for i, operand := range c.Operands {
			c.Operands[i] = strings.TrimSpace(operand)
		}
	}
	isTypingError := func(operand string) bool {
		return operand == "" || strings.ContainsRune("<>=≤≥([{\"'", []rune(operand)[0])
	}
	switch {
	case c.Operator == "" || slices.ContainsFunc(c.Operands, isTypingError):
		return c, conditionWrong.with(excerpt(text))
	case len(c.Operands) > maxOperands:
		return c, tooManyOperands.with(excerpt(text), len(c.Operands), maxOperands)
	case c.ComparesNumbers() && !IsNumber(rest):
		return c, operandNoNumber.with(excerpt(text), excerpt(rest))
	}
	if stored := c.String(); len(stored) > maxConditionBytes { // snapshots have it so, and read it again
		return c, conditionTooLong.with(excerpt(text), len(stored), maxConditionBytes)
	}
	return c, nil
}

func (c Condition) String() string {
	return c.Name + " " + string(c.Operator) + " " + strings.Join(c.Operands, ", ")
}

// ComparesNumbers reports whether the condition is about a number.
func (c *Condition) ComparesNumbers() bool { return c.Operator == AtMost || c.Operator == AtLeast }

// IsMetBy reports whether the values of a question meet the condition. Without the value, or with an odd one, they do not.
func (c *Condition) IsMetBy(values map[string]string) bool {
	value, ok := values[c.Name]
	switch {
	case !ok:
		return false
	case c.Operator == Equal || c.Operator == In:
		return slices.Contains(c.Operands, value)
	case !IsNumber(value):
		return false
	case c.Operator == AtMost:
		return compareDecimals(value, c.Operands[0]) <= 0
	case c.Operator == AtLeast:
		return compareDecimals(value, c.Operands[0]) >= 0
	}
	return false
}

// IsValueName reports whether a value can have this name.
func IsValueName(name string) bool {
	return name != "" && len(name) <= MaxValueNameBytes && strings.IndexFunc(name, func(r rune) bool { return !isValueNameRune(r) }) < 0 &&
		!strings.ContainsRune("0123456789.-", rune(name[0]))
}

func isValueNameRune(r rune) bool {
	return r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || r == '_' || r == '.' || r == '-'
}

// validateValues fails if a question cannot have these values.
func validateValues(values map[string]string) *Error {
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
	role := *old
	if role.conditions, err = parseConditions(c.Conditions); err != nil {
		return failed(err)
	}
	if len(role.conditions) > 0 {
		if including := p.including(role.number); including != nil {
			return failed(b.hideRole(o, p, conditionIncluded.with(role.Name, including.Name), "including_role", role.Name))
		}
	}
	if err := firstOf(b.maySetConditions(o, p, old, &role), b.checkQuotas(o, Usage{Bytes: p.roles.growth(&role)})); err != nil {
		return failed(err)
	}
	p.storeRole(&role)
	b.roleChanged(c.Scope, p, old, &role)
	return Result{Role: &role, Granted: p.RolePermissions(&role)}
}

// parseConditions reads the conditions of one role.
func parseConditions(texts []string) (all []Condition, err *Error) {
	if len(texts) > MaxConditions {
		return nil, tooManyConditions.with(len(texts), MaxConditions)
	}
	for _, text := range texts {
		c, err := parseCondition(text)
		if err != nil {
			return nil, err
		}
		all = append(all, c)
	}
	return all, nil
}

// Conditions returns what a question has to meet for the role to give its permissions.
func (r *Role) Conditions() []Condition { return r.conditions }

// conditionTexts returns the conditions as they are stored.
func (r *Role) conditionTexts() (all []string) {
	for _, c := range r.conditions {
		all = append(all, c.String())
	}
	return all
}

// including returns a role that includes the one with this number, or nil.
func (p *Project) including(n number) *Role {
	for _, other := range p.composed {
		if role := must(p.roles.byNumber(other)); slices.Contains(role.includes, n) {
			return role
		}
	}
	return nil
}

// meets reports whether a question about the subject meets the conditions of a role.
func (who *Subject) meets(r *Role) bool {
	if r.conditions == nil || who.OnConditions {
		return true
	}
	for i := range r.conditions {
		if !r.conditions[i].IsMetBy(who.Values) {
			return false
		}
	}
	return true
}

// isLooser reports whether a role has not all the conditions that it had.
func isLooser(role, old *Role) bool {
	now := role.conditionTexts()
	return slices.ContainsFunc(old.conditionTexts(), func(c string) bool { return !slices.Contains(now, c) })
}
