// Package conditions reads the conditions of a role as people write them, in a flag or a policy file.
//
// The API takes one comparison per string, and everything after its operator is the value. So it would store
// "region = eu and amount <= 5" as a comparison with the text "eu and amount <= 5". That grammar cannot change, since logs and snapshots
// are read with it. This package splits or rejects such expressions first, and adds quotes for values that only look like one.
package conditions

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/remit-io/remit/cmd/remit/internal/cli"
	"github.com/remit-io/remit/fsm"
)

const (
	name = `[A-Za-z_][\w.-]*`
	// operator also has those that remit lacks. A < that is followed by a letter begins an address, as in Anna Berg <anna@example.com>.
	operator = ` *(?:[=≤≥≠]|[<>!]=|<>|[<>] *-?\d|[<>] )`
	// within counts only before something like an IP address, since it is prose in: Peace and love within us.
	within = ` +(?i:(?:not +)?within) +["'(\[]?(?:\x00|\d+[./][\d*]|[\dA-Fa-f]*:[\dA-Fa-f]*:)`
	// comparison is how one begins. With "in", a capitalized word without a list is prose: Research and Development in Europe.
	comparison = `(?:(?i:not) +|[!(] *)*(?:` + name + operator + `|(?:[a-z_][\w.-]*|[A-Z][a-z]*[A-Z_.\d][\w.-]*) +(?i:(?:not +)?in)[ (\[]|` +
		name + `(?:` + within + `| +in +[^ ,]+,| +is +(?:not +)?(?:principal\b|\$` + name + `)| *[<>]\$` + name + `))`
	// maxText is more than the conditions of one role can have together.
	maxText = 64 << 10
)

var (
	head = regexp.MustCompile(`^ *` + name + `(?: *(?:==?|<=?|>=?|≤|≥|!=|≠)| +(?:not +)?(?:with)?in ) *`)
	// quoted is a text in quotes, in which a doubled quote stands for one. A quote inside a word, as in O'Brien, begins none.
	quoted = regexp.MustCompile(`(?:^|[ =,])("(?:[^"]|"")*"|'(?:[^']|'')*')`)
	and    = regexp.MustCompile(`( +(?i:and)\b *| *&& *)` + comparison)
	or     = regexp.MustCompile(`(?: (?i:or)\b *|\|\| *)` + comparison + `| \|\| | \|\|$`)
	// adjacent is another comparison, without "and" before it.
	adjacent = regexp.MustCompile(`[,;&|] *` + comparison + `| ` + name + operator)
	// reference is what may be meant as the principal or another value.
	reference = regexp.MustCompile(`(?:^|, *)(\$` + name + `|principal) *(?:,|$)`)
	// sentence is what may be meant as another comparison, after != or "not in".
	sentence = regexp.MustCompile(`(?i) (?:is|not in) `)
	// logic is what may be meant as logic in a value.
	logic = regexp.MustCompile(` (?:AND|OR)(?: |$)| (?:and|or)(?: \P{Lu}|$| \p{Lu}+$)|&&|\||^(?:not |NOT |!)|^[^(]*\)$`)
)

// A Comparison is one condition as nodes store it.
type Comparison struct {
	Text string
	// Doubt is a warning if the value may be meant as more than text.
	Doubt string
	// IsReference says that the doubt is about a value such as $principal.
	IsReference bool
}

// Parse reads comparisons that are joined by "and" or "&&".
func Parse(text string) (all []Comparison, err error) {
	if len(text) > maxText {
		_, err := fsm.ParseCondition(text)
		return nil, err
	}
	// Quotes hide what is in them. The offsets stay the same.
	hidden := []byte(text)
	for _, at := range quoted.FindAllStringSubmatchIndex(text, -1) {
		copy(hidden[at[2]+1:], strings.Repeat("\x00", at[3]-at[2]-2))
	}
	for bare := string(hidden); ; {
		at := and.FindStringSubmatchIndex(bare)
		if at == nil {
			last, err := parseOne(text, bare)
			return append(all, last), err
		}
		one, err := parseOne(text[:at[2]], bare[:at[2]])
		if err != nil {
			return nil, err
		}
		all, text, bare = append(all, one), text[at[3]:], bare[at[3]:]
	}
}

// parseOne reads one comparison. Bare is the same text with what is in quotes hidden.
func parseOne(text, bare string) (Comparison, error) {
	start := len(head.FindString(bare))
	value := strings.TrimSpace(bare[start:])
	const quote = "if this is one value, quote it"
	if or.MatchString(bare) {
		return Comparison{}, fmt.Errorf(`%s contains "or", but all of a role's conditions must be met: `+
			"list the values as in 'region in eu, us', or create a role for each alternative; %s", cli.Name(text), quote)
	}
	// A value with a = of its own is something like CN=anna,OU=eng or ?a=1&b=2.
	if at := adjacent.FindStringIndex(value); start > 0 && at != nil && !strings.Contains(value[:at[0]], "=") {
		return Comparison{}, fmt.Errorf(`%s contains multiple comparisons: join them with "and"; %s`, cli.Name(text), quote)
	}
	c, err := unquote(text, bare, start)
	if err != nil {
		return Comparison{}, err
	}
	one := Comparison{Text: c.String()}
	list, is, excludes := "in", "is", c.Operator == fsm.NotEqual || c.Operator == fsm.NotIn
	if excludes {
		list, is = "not in", "is not"
	}
	isList := (c.Operator == fsm.Equal || c.Operator == fsm.NotEqual) && strings.Contains(value, ",") && !strings.Contains(value, "=")
	switch meant := reference.FindStringSubmatch(value); {
	case c.Operands == nil || c.ComparesAddresses():
	case meant != nil:
		right := meant[1]
		if right == "$principal" {
			right = "principal"
		}
		one.IsReference, one.Doubt = true, fmt.Sprintf("%s compares %s with the literal text %s: did you mean '%[2]s %[4]s %[5]s'? If you mean the text, quote it",
			cli.Name(one.Text), c.Name, meant[1], is, right)
	case isList || logic.MatchString(value) || excludes && sentence.MatchString(value):
		one.Doubt = fmt.Sprintf("%s compares %s with the string %s: for multiple values, use a list as in 'region %s eu, us'; %s",
			cli.Name(one.Text), c.Name, cli.Name(strings.Join(c.Operands, ", ")), list, quote)
	}
	if excludes && one.Doubt != "" { // nearly every request would meet such a mistake
		return Comparison{}, errors.New(one.Doubt)
	}
	return one, nil
}

var allQuoted = regexp.MustCompile(`^ *(?:"\x00+"|'\x00+') *$`)

// unquote parses a comparison whose values, which begin at start, may be in quotes.
func unquote(text, bare string, start int) (fsm.Condition, error) {
	values := []string{bare[start:]}
	if before := strings.TrimRight(bare[:start], " "); strings.HasSuffix(before, " in") || strings.HasSuffix(before, " within") {
		values = strings.Split(bare[start:], ",")
	}
	if start == 0 || !slices.ContainsFunc(values, allQuoted.MatchString) {
		return fsm.ParseCondition(text)
	}
	for i, at := 0, start; i < len(values); i++ {
		value := strings.TrimSpace(text[at : at+len(values[i])])
		if at += len(values[i]) + 1; allQuoted.MatchString(values[i]) {
			value = strings.ReplaceAll(value[1:len(value)-1], value[:1]+value[:1], value[:1])
		}
		values[i] = value
	}
	c, err := fsm.ParseCondition(text[:start] + " " + strings.Join(values, ", "))
	if err == nil && !slices.Equal(c.Operands, values) {
		err = fmt.Errorf("%s cannot be stored: a value cannot start or end with a space, and a list item cannot contain a comma", cli.Name(text))
	}
	return c, err
}

// Format writes a stored condition so that Parse returns exactly that, without a doubt.
func Format(stored string) string {
	c, err := fsm.ParseCondition(stored)
	if all, wrong := Parse(stored); err != nil || wrong == nil && slices.Equal(all, []Comparison{{Text: stored}}) {
		return stored
	}
	for i, value := range c.Operands {
		c.Operands[i] = `"` + strings.ReplaceAll(value, `"`, `""`) + `"`
	}
	return c.String()
}
