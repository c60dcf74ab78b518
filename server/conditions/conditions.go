// Package conditions reads conditions and requirements as people write them, for the node, the CLI and policy files.
//
// The state stores one comparison per string, and everything after its operator is the value. So it would store
// "region = eu and amount <= 5" as a comparison with the text "eu and amount <= 5". That grammar cannot change, since logs and snapshots
// are read with it. This package splits or rejects such expressions first, and rejects values that look like patterns. Quotes say that the
// text is meant. They are not stored, so whatever sends a stored condition to a node again passes it through Format.
package conditions

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/server/lazyregexp"
)

const (
	name = `[A-Za-z_][\w.-]*`
	// operator also has those that remit lacks. A < that is followed by a letter begins an address, as in Anna Berg <anna@example.com>.
	operator = ` *(?:[=≤≥≠]|[<>!]=|<>|[<>] *-?\d|[<>] )`
	// within counts only before something like an IP address, since it is prose in: Peace and love within us.
	within = ` +(?i:(?:not +)?within) +["'(\[]?(?:\x00|\d+[./][\d*]|[\dA-Fa-f]*:[\dA-Fa-f]*:)`
	// comparison is how one begins. With "in", a capitalized word without a list is prose: Research and Development in Europe.
	comparison = `(?:(?i:not) +|[!(] *)*(?:` + name + operator + `|(?:[a-z_][\w.-]*|[A-Z][a-z]*[A-Z_.\d][\w.-]*) +(?i:(?:not +)?in)[ (\[]|` +
		name + `(?:` + within + `| +in +[^ ,]+,| +(?:not +)?in +["']\x00| +is +(?:not +)?(?:principal\b|\$` + name + `)| *[<>]\$` + name + `))`
	// maxText is more than the conditions of one role can have together.
	maxText = 64 << 10

	// maxBreaks and maxJoined limit the work for one text. They leave room for one value per line, and for repeated conditions.
	maxBreaks, maxJoined = 1100, 10 * fsm.MaxConditions

	quoteIt = "if this is one value, quote it"
)

var (
	head = lazyregexp.New(`^ *` + name + `(?: *(?:==?|<=?|>=?|≤|≥|!=|≠)| +(?:not +)?(?:with)?in ) *`)
	// quoted is a text in quotes, in which a doubled quote stands for one. A quote inside a word, as in O'Brien, begins none.
	quoted = lazyregexp.New(`(?:^|[=,\s\pZ])("(?:[^"]|"")*"|'(?:[^']|'')*')`)
	and    = lazyregexp.New(`( +(?i:and)\b *| *&& *)` + comparison)
	or     = lazyregexp.New(`(?: (?i:or)\b *|\|\| *)` + comparison + `| \|\| | \|\|$`)
	// adjacent is another comparison, without "and" before it.
	adjacent = lazyregexp.New(`[,;&|] *` + comparison + `| ` + name + operator)
	// reference is what may be meant as the principal or another value.
	reference = lazyregexp.New(`(?:^|, *)(\$` + name + `|principal) *(?:,|$)`)
	// sentence is what may be meant as another comparison, after != or "not in".
	sentence = lazyregexp.New(`(?i) (?:is|not in) `)
	// logic is what may be meant as logic in a value.
	logic = lazyregexp.New(` (?:AND|OR)(?: |$)| (?:and|or)(?: \P{Lu}|$| \p{Lu}+$)|&&|\||^(?:not |NOT |!)|^[^(]*\)$`)
	// providerID is an ID such as auth0|123.
	providerID = lazyregexp.New(`\b[a-z][\w-]*\|[a-f]*\d[\w-]*`)
)

// hasLogic reports whether a value may be meant as logic. An excluded ID needs quotes, because a mistake there allows everybody.
func hasLogic(value string, excludes bool) bool {
	if !excludes {
		value = providerID.ReplaceAllString(value, "_")
	}
	return logic.MatchString(value)
}

// A Comparison is one condition as nodes store it.
type Comparison struct {
	Text string
	// Doubt explains the mistake if the value may be meant as more than text.
	Doubt string
	// IsQuoted says that all values were in quotes.
	IsQuoted bool
	// isPattern says that the only doubt is about a pattern.
	isPattern bool
}

// Parse reads comparisons that are joined by "and", "&&" or a line break. New conditions need ParseStrictly, which rejects the doubts.
func Parse(text string) (all []Comparison, err error) {
	if len(text) > maxText {
		_, err := fsm.ParseCondition(text)
		return nil, err
	}
	spaced := withPlainSpaces(text)
	if all, err = parseAll(spaced); err == nil && spaced != text {
		// Within a value, a space such as U+00A0 is part of the text.
		if literal, wrong := parseAll(text); wrong == nil && len(literal) == len(all) {
			return literal, nil
		}
		if i := slices.IndexFunc(all, func(c Comparison) bool { return c.Doubt != "" && !c.isPattern }); i >= 0 { // such as two lines that were meant as a list
			return nil, errors.New(all[i].Doubt)
		}
	}
	return all, err
}

// hideQuoted hides what is in quotes. The offsets stay the same.
func hideQuoted(text string) string {
	if !strings.ContainsAny(text, `"'`) {
		return text
	}
	hidden := []byte(text)
	for _, at := range quoted.FindAllStringSubmatchIndex(text, -1) {
		clear(hidden[at[2]+1 : at[3]-1])
	}
	return string(hidden)
}

var (
	oddSpace = lazyregexp.New(` *(?:[\t-\r\x85]|[^\PZ ])[\t-\r\x85\pZ]*`)
	// A line break joins two comparisons, unless a word or an operator continues the first line.
	beginsComparison = lazyregexp.New(`^` + comparison)
	beginsWithWord   = lazyregexp.New(`^(?i:and|or|not)\s`)
	isContinued      = lazyregexp.New(`(?i)(?:\s(?:and|or|in|is|not|within)|[&|,=<>])$`)
)

// withPlainSpaces replaces tabs, line breaks and other white space outside of quotes.
func withPlainSpaces(text string) string {
	const context = 256 // bytes, which are enough for a value's name and its operator
	text = strings.TrimSpace(text)
	var spaced strings.Builder
	bare, from := hideQuoted(text), 0
	for _, at := range oddSpace.FindAllStringIndex(bare, maxBreaks) {
		spaced.WriteString(text[from:at[0]] + " ")
		from = at[1]
		if !strings.Contains(bare[at[0]:from], "\n") {
			continue
		}
		next, _, _ := strings.Cut(bare[from:min(from+context, len(bare))], "\n")
		next = oddSpace.ReplaceAllString(next, " ")
		if beginsComparison.MatchString(next) && !beginsWithWord.MatchString(next) && !isContinued.MatchString(bare[max(at[0]-8, 0):at[0]]) {
			spaced.WriteString("and ")
		}
	}
	return spaced.String() + text[from:]
}

func parseAll(text string) (all []Comparison, err error) {
	for bare := hideQuoted(text); ; {
		if len(all) == maxJoined {
			return nil, fmt.Errorf("%s exceeds the limit of %d conditions: remove some", shown(text), fsm.MaxConditions)
		}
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
	if or.MatchString(bare) {
		return Comparison{}, fmt.Errorf(`%s contains "or", but all of a role's conditions must be met: `+
			"list the values as in 'region in eu, us', or create a role for each alternative; %s", shown(text), quoteIt)
	}
	// A value with a = of its own is something like CN=anna,OU=eng or ?a=1&b=2.
	if at := adjacent.FindStringIndex(value); start > 0 && at != nil && !strings.Contains(value[:at[0]], "=") {
		return Comparison{}, fmt.Errorf(`%s contains multiple comparisons: join them with "and"; %s`, shown(text), quoteIt)
	}
	c, err := unquote(text, bare, start)
	if err != nil {
		return Comparison{}, err
	}
	one := Comparison{Text: c.String()}
	list, is, excludes := "in", "is", Excludes(c)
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
		one.Doubt = fmt.Sprintf("%s compares %s with the literal text %s: did you mean '%[2]s %[4]s %[5]s'? If you mean the text, quote it",
			shown(one.Text), c.Name, meant[1], is, right)
	case isList || hasLogic(value, excludes) || excludes && sentence.MatchString(value):
		one.Doubt = fmt.Sprintf("%s compares %s with the string %s: for multiple values, use a list as in 'region %s eu, us'; %s",
			shown(one.Text), c.Name, shown(strings.Join(c.Operands, ", ")), list, quoteIt)
	}
	if excludes && one.Doubt != "" { // nearly every request would meet such a mistake
		return Comparison{}, errors.New(one.Doubt)
	}
	isDoubtful := func(item string) bool { return !allQuoted.MatchString(item) && !isWord(strings.TrimSpace(item)) }
	if excludes && c.Operands != nil && slices.ContainsFunc(strings.Split(value, ","), isDoubtful) {
		one.Doubt = fmt.Sprintf("%s excludes only that exact text: separate values with commas after 'not in', and comparisons with 'and'; %s",
			shown(one.Text), quoteIt)
	}
	unquoted := unquotedValues(c, value)
	one.IsQuoted = len(c.Operands) > 0 && len(unquoted) == 0
	for _, operand := range unquoted {
		if doubt := writtenDoubt(c, operand); doubt != "" {
			one.isPattern = one.Doubt == ""
			one.Doubt = doubt
			break
		}
	}
	return one, nil
}

// unquotedValues returns the operands that are not in quotes. Written is all that follows the operator, with what is in quotes hidden.
func unquotedValues(c fsm.Condition, written string) (unquoted []string) {
	items := []string{written}
	if len(c.Operands) > 1 {
		items = strings.Split(written, ",")
	}
	if len(items) != len(c.Operands) { // quotes within a value have hidden a comma
		return c.Operands
	}
	for i, operand := range c.Operands {
		if !allQuoted.MatchString(items[i]) {
			unquoted = append(unquoted, operand)
		}
	}
	return unquoted
}

var allQuoted = lazyregexp.New(`^ *(?:"\x00+"|'\x00+') *$`)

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
			value = withoutQuotes(value)
		}
		values[i] = value
	}
	c, err := fsm.ParseCondition(text[:start] + " " + strings.Join(values, ", "))
	if err == nil && !slices.Equal(c.Operands, values) {
		err = fmt.Errorf("%s cannot be stored: a value cannot start or end with a space, and a list item cannot contain a comma", shown(text))
	}
	return c, err
}

// Format writes a stored condition so that Parse returns exactly that, without a doubt.
func Format(stored string) string {
	c, err := fsm.ParseCondition(stored)
	if err != nil || !mayNeedQuotes(c) {
		return stored
	}
	if all, wrong := Parse(stored); wrong == nil && len(all) == 1 && all[0].Text == stored && all[0].Doubt == "" {
		return stored
	}
	return withQuotes(c)
}

// FormatAll is Format for the conditions of a role.
func FormatAll(stored []string) (all []string) {
	for _, text := range stored {
		all = append(all, Format(text))
	}
	return all
}

// Unformat is the inverse of FormatAll. It keeps a condition that is already in the stored form.
func Unformat(texts []string) (stored []string) {
	for _, text := range texts {
		if _, err := fsm.ParseCondition(text); err != nil { // no stored value begins with a quote
			if all, err := Parse(text); err == nil && len(all) == 1 {
				text = all[0].Text
			}
		}
		stored = append(stored, text)
	}
	return stored
}

// mayNeedQuotes spares most conditions the parser.
func mayNeedQuotes(c fsm.Condition) bool {
	return slices.ContainsFunc(c.Operands, func(value string) bool {
		isKeyword := slices.Contains([]string{"and", "or", "not", "is", "in", "principal"}, strings.ToLower(value))
		return isKeyword || !isWord(value) || writtenDoubt(c, value) != ""
	})
}

// isWord reports whether a value looks like one identifier, path or address.
func isWord(value string) bool {
	return !strings.ContainsFunc(value, func(r rune) bool {
		return !unicode.In(r, unicode.L, unicode.M, unicode.N) && !strings.ContainsRune("._:/@+*-", r)
	})
}

func withQuotes(c fsm.Condition) string {
	for i, value := range c.Operands {
		c.Operands[i] = quote(value)
	}
	return c.String()
}

func quote(value string) string { return `"` + strings.ReplaceAll(value, `"`, `""`) + `"` }

func withoutQuotes(value string) string {
	return strings.ReplaceAll(value[1:len(value)-1], value[:1]+value[:1], value[:1])
}

// shown quotes a text for a message.
func shown(text string) string {
	const most = 200
	if len(text) > most {
		text = strings.ToValidUTF8(text[:most], "") + "…"
	}
	switch {
	case !utf8.ValidString(text) || strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsPrint(r) || r == '\'' }):
		return strconv.Quote(text)
	case strings.Contains(text, " "):
		return "'" + text + "'"
	}
	return text
}
