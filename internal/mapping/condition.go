package mapping

import (
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/server/conditions"
	"github.com/remit-io/remit/server/lazyregexp"
)

// A value must not change what a condition means. So the template is parsed with a stand-in for each value, and the values go into the
// parsed comparisons.

// listSuffix ends the name of a placeholder whose array has the operands of one comparison.
const listSuffix = ":list"

var (
	// standInPrefix is random, so that neither a template nor a value can contain it.
	standInPrefix = "v" + strings.ToLower(rand.Text())
	// plainValue cannot add a comparison or a list element. With a digit, it cannot be a keyword either.
	plainValue = lazyregexp.New(`^[\pL\pN_.:/+@-]+$`)
	// joinedComparison finds one that has passed for text, because its operand is no number or address.
	joinedComparison = lazyregexp.New(`(?i)(\sand\s|&&).*(\swithin\s|[<>])`)
	listComparison   = lazyregexp.New(`^\s*\S+\s+(not\s+)?(with)?in\s+(\{[^{}]+:list\}|"\{[^{}]+:list\}")\s*$`)

	// errNeverMet is for a comparison with an empty list.
	errNeverMet = errors.New("no request can meet the condition")
)

func (p part) isList() bool { return strings.HasSuffix(p.name, listSuffix) }

// comparisons returns those of a condition, as nodes store them.
func (t *template) comparisons(value func(name string) []byte) ([]string, error) {
	literal, err := t.render(value)
	if err != nil {
		return nil, err
	}
	if len(t.parts) == 0 { // doubts about it are findings, because a relay follows whatever is installed
		return textsOf(conditions.Parse(literal))
	}
	if t.text == "{"+firstName(t)+"}" {
		return wholeCondition(literal)
	}
	var pairs, fromColumns []string
	areAllPlain := true
	standIn := func(name string) []byte {
		text := string(value(name))
		fromColumns = append(fromColumns, text)
		isPlain := plainValue.MatchString(text)
		areAllPlain = areAllPlain && isPlain
		mayBeNumberOrAddress := isPlain && strings.ContainsAny(text, "0123456789") && !strings.Contains(text[1:], "-")
		if mayBeNumberOrAddress { // which the parser must see itself
			return []byte(text)
		}
		word := fmt.Sprintf("%s%dv", standInPrefix, len(pairs))
		pairs = append(pairs, word, text)
		return []byte(word)
	}
	text, _ := t.fill(standIn)
	values := strings.NewReplacer(pairs...)
	parsed, err := parseUnambiguously(text)
	if err != nil && areAllPlain { // as in "author is {what}", where the mapping leaves a keyword to the column
		parsed, err = parseUnambiguously(literal)
	}
	if err != nil {
		return nil, t.explain(literal, values.Replace(err.Error()))
	}
	var all []string
	for _, one := range parsed {
		c, _ := fsm.ParseCondition(one.Text) // Parse has validated it
		c.Name = values.Replace(c.Name)
		c.Other = values.Replace(c.Other)
		for i, operand := range c.Operands {
			c.Operands[i] = values.Replace(operand)
		}
		if err := requireStorable(c); err != nil {
			return nil, err
		}
		if err := requireNoExcludedPattern(c, fromColumns); err != nil && !one.IsQuoted {
			return nil, err
		}
		all = append(all, c.String())
	}
	return all, nil
}

// wholeCondition parses the condition in a column. A doubt makes the row bad only if the mistake would allow too much.
func wholeCondition(text string) ([]string, error) {
	parsed, err := conditions.Parse(text)
	if err != nil {
		return nil, err
	}
	for _, one := range parsed {
		if c, err := fsm.ParseCondition(one.Text); err == nil && one.Doubt != "" && conditions.Excludes(c) {
			return nil, errors.New(one.Doubt)
		}
	}
	return textsOf(parsed, nil)
}

// requireNoExcludedPattern fails if a column has a value such as 10.0.0.0/8 for != or "not in", which would then exclude nobody.
func requireNoExcludedPattern(c fsm.Condition, fromColumns []string) error {
	if !conditions.Excludes(c) {
		return nil
	}
	for _, operand := range c.Operands {
		if doubt := conditions.PatternDoubt(c, operand); doubt != "" && slices.Contains(fromColumns, operand) {
			return errors.New(doubt + " in the mapping")
		}
	}
	return nil
}

// explain words the error for a condition, whose text alone can be valid.
func (t *template) explain(literal, message string) error {
	if _, err := parseUnambiguously(literal); err == nil {
		return fmt.Errorf("%s yields %.200q, but a value cannot be an operator or a comparison: write a rule for each operator, with an if", t.text, literal)
	}
	return errors.New(message)
}

func firstName(t *template) string {
	if len(t.parts) == 0 {
		return ""
	}
	return t.parts[0].name
}

func textsOf(parsed []conditions.Comparison, err error) (all []string, _ error) {
	for _, c := range parsed {
		all = append(all, c.Text)
	}
	return all, err
}

func parseUnambiguously(text string) ([]conditions.Comparison, error) {
	parsed, err := conditions.Parse(text)
	for _, c := range parsed {
		if err == nil && c.Doubt != "" && joinedComparison.MatchString(c.Text) {
			err = fmt.Errorf("invalid condition %.200q: expected a number after < or >, and an IP range after within", text)
		}
	}
	return parsed, err
}

// requireStorable fails unless a node reads a comparison back as it is.
func requireStorable(c fsm.Condition) error {
	stored, err := fsm.ParseCondition(c.String())
	isSame := stored.Name == c.Name && stored.Operator == c.Operator && stored.Other == c.Other && slices.Equal(stored.Operands, c.Operands)
	if err == nil && !isSame {
		return fmt.Errorf("the condition %.200q cannot be stored: a value cannot start or end with a space, and a list item cannot contain a comma; "+
			"for several items, use an array with %s", c.String(), listSuffix)
	}
	return err
}

// comparisonWith is comparisons for a template with listSuffix. It returns none if nothing is excluded.
func (t *template) comparisonWith(operands []string) ([]string, error) {
	head, isQuoted := strings.CutSuffix(t.parts[0].before, `"`)
	c, err := fsm.ParseCondition(head + "::")
	if err != nil {
		return nil, err
	}
	excludes := c.Operator == fsm.NotIn || c.Operator == fsm.NotWithin
	switch {
	case len(operands) == 0 && excludes:
		return nil, nil
	case len(operands) == 0:
		return nil, errNeverMet
	}
	c.Operands = operands
	if err := requireNoExcludedPattern(c, operands); err != nil && !isQuoted {
		return nil, err
	}
	return []string{c.String()}, requireStorable(c)
}
