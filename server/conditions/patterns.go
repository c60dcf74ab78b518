package conditions

import (
	"fmt"
	"net/netip"
	"strconv"
	"strings"
	"unicode"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/server/lazyregexp"
)

// PatternDoubt explains the mistake if a value of a condition looks like a pattern, which remit compares as literal text. Otherwise it
// returns "".
func PatternDoubt(c fsm.Condition, value string) string {
	return doubtOf(c, value, patternOf(value))
}

// writtenDoubt is PatternDoubt for a value that somebody has typed. It suspects more of an excluded one, where a mistake allows everybody
// and quotes cost little.
func writtenDoubt(c fsm.Condition, value string) string {
	kind := patternOf(value)
	if kind == "" && Excludes(c) {
		kind = excludedPatternOf(value)
	}
	return doubtOf(c, value, kind)
}

func doubtOf(c fsm.Condition, value, kind string) string {
	if kind == "" || !comparesText(c) {
		return ""
	}
	effect, within := "only that exact text matches", fsm.Within
	if Excludes(c) {
		effect, within = "every other value meets the condition", fsm.NotWithin
	}
	advice := "match the pattern in your application, and send the result as a value"
	switch kind {
	case numericRange:
		advice = "compare numbers with >= and <="
	case ipRange:
		advice = fmt.Sprintf("to compare IP addresses, use CIDR ranges as in '%s %s 10.0.0.0/8'", c.Name, within)
		if meant, err := fsm.ParseCondition(fsm.Condition{Name: c.Name, Operator: within, Operands: c.Operands}.String()); err == nil {
			advice = "to compare IP addresses, write " + shown(meant.String())
		}
	}
	return fmt.Sprintf("condition %s: %s looks like %s but is compared as literal text, so %s; %s; if you mean exactly this text, quote it",
		shown(c.String()), shown(value), kind, effect, advice)
}

// Excludes reports whether every text but its values meets a condition. A mistake in such a value allows nearly every request.
func Excludes(c fsm.Condition) bool { return c.Operator == fsm.NotEqual || c.Operator == fsm.NotIn }

func comparesText(c fsm.Condition) bool { return !c.ComparesNumbers() && !c.ComparesAddresses() }

const (
	ipRange      = "an IP range"
	numericRange = "a numeric range"
	number       = `-?\d+(?:\.\d+)?`
	instant      = `(?:\d\d?:\d\d(?::\d\d)?|\d{4}-\d\d-\d\d)`
)

type pattern struct {
	kind string
	*lazyregexp.Regexp
}

var (
	// harmless matches ordinary uses of ? and %: a query string, a question, a percentage and percent-encoding.
	harmless = lazyregexp.New(`\?[\w.-]+=|^\p{Lu}\p{Ll}+\?$| [\pL\d]+\?$|(?:^|[ (])[+-]?\d+(?:[.,]\d+)? ?%(?:$|[ )])|` +
		`(?:%[\da-f]{2}){2,}|%\d[\dA-Fa-f]|%[A-F][\dA-F]`)
	hyphenated = lazyregexp.New(`^(-?(?:0|[1-9]\d*)(?:\.\d+)?)-([1-9]\d*(?:\.\d+)?|0\.\d+)$`)

	// patterns are tried in order, since a regular expression can contain wildcards. A bare | is part of IDs such as auth0|123.
	patterns = []pattern{
		{ipRange, lazyregexp.New(`^\d+(?:\.\d+){3}(?:/\d+(?:\.\d+){0,3}| ?- ?\d+(?:(?:\.\d+){3})?)$|^\d+(?:\.\d+){1,2}(?:\.[xX]){1,2}$`)},
		{numericRange, lazyregexp.New(`^` + number + `(?: ?\.\.[.=<]? ?| ?– ?| - | to )` + number + `$|^` + number + `(?:\+|\.\.)$|^\.\.` + number + `$`)},
		{"a time range", lazyregexp.New(`^` + instant + ` ?(?:\.\.|-|–|to) ?` + instant + `$`)},
		{"a placeholder", lazyregexp.New(`\$\{.+\}|\{\{.+\}\}`)},
		{"a regular expression", lazyregexp.New(`^/?\^.|^~[^/]|[\p{Ll})\]]\$$|\.\+|^\.\*|\pL\.\*\pL|\\\.|\\[dws](?:[+*{\\]|$)|\(.+\|.+\)|[\])][+*{]`)},
		{"a wildcard pattern", lazyregexp.New(`[*?]|\[[^\]]*(?:\d-\d|[a-z]-[a-z]|[A-Z]-[A-Z])\]|\{[^{}:]+(?:,|\.\.)[^{}:]+\}`)},
		{"a LIKE pattern", lazyregexp.New(`%`)},
		{"a domain suffix", lazyregexp.New(`^[@.][\w.-]+\.(?:com|org|net|io|edu|gov|example)$|^@[\w.-]+\.[a-z]{2}$`)},
	}

	// excludedPatterns are also plausible as plain values.
	excludedPatterns = []pattern{
		{ipRange, lazyregexp.New(`^\d+(?:\.\d+){0,2}/\d\d?$|^\d+(?:\.(?:\d+|[xX]))*\.[xX]$|^[\da-fA-F:]*::[\da-fA-F:]*-[\da-fA-F:]+$`)},
		{"a time range", lazyregexp.New(`(?i)^\d\d?(?::\d\d)? ?(?:[ap]m)? ?- ?\d\d?(?::\d\d)? ?[ap]m$`)},
		{numericRange, lazyregexp.New(`^\d{1,5}-\d{1,5}$`)},
		{"a domain suffix", lazyregexp.New(`^[@.][\w-]+(?:\.[\w-]+)+$`)},
		{"a reference to the principal", lazyregexp.New(`(?i)^principal(?:\.\w+)*$`)},
	}
	month = lazyregexp.New(`^\d{4}-(?:0[1-9]|1[0-2])$`)
)

func excludedPatternOf(value string) string {
	if month.MatchString(value) {
		return ""
	}
	for _, p := range excludedPatterns {
		if p.MatchString(value) {
			return p.kind
		}
	}
	return ""
}

// patternOf names the kind of pattern that a value looks like, or returns "".
func patternOf(value string) string {
	if !strings.ContainsFunc(value, func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) }) { // most values
		return ""
	}
	if _, err := netip.ParseAddr(value); err == nil { // an IPv6 zone follows a %
		return ""
	}
	if _, err := netip.ParsePrefix(value); err == nil {
		return ipRange
	}
	if isHyphenatedRange(value) {
		return numericRange
	}
	value = harmless.ReplaceAllString(value, "_")
	for _, p := range patterns {
		if p.MatchString(value) {
			return p.kind
		}
	}
	return ""
}

// isHyphenatedRange tells 18-65 and 100-500 from months, phone numbers and IDs, whose parts are rarely ascending and small or round.
func isHyphenatedRange(value string) bool {
	bounds := hyphenated.FindStringSubmatch(value)
	if bounds == nil {
		return false
	}
	low, _ := strconv.ParseFloat(bounds[1], 64)
	high, _ := strconv.ParseFloat(bounds[2], 64)
	isRound := strings.HasSuffix(bounds[2], "0") || strings.HasSuffix(bounds[2], "99") || high == 65535
	return low < high && (low <= 1 || high <= 100 || isRound && high-low > 1)
}
