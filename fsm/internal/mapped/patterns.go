package mapped

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
)

// These are part of level 33, so they never change.
const (
	// MaxExpressionBytes limits the regular expression for the lines of a mapping's records.
	MaxExpressionBytes = 32 << 10
	// MaxWork bounds the products of the lengths of an expression and its lines. It is enough for about 2,000 records of a usual mapping.
	MaxWork = 1 << 28
)

// Patterns match the records that a mapping's rules could yield.
type Patterns struct{ expression *regexp.Regexp }

var (
	escapedPunctuation = regexp.MustCompile(`\\[[:punct:]]`)
	errUnsupported     = errors.New(`it has a counted repetition, a flag, a named class or an escape such as \p`)
)

// Compile accepts only syntax whose meaning cannot depend on the Go release, and whose size follows from its length.
func Compile(expression string) (Patterns, error) {
	if len(expression) > MaxExpressionBytes {
		return Patterns{}, fmt.Errorf("it exceeds %d bytes", MaxExpressionBytes)
	}
	plain := strings.ReplaceAll(escapedPunctuation.ReplaceAllString(expression, "_"), "(?:", "(")
	if strings.ContainsAny(plain, `\{`) || strings.Contains(plain, "(?") || strings.Contains(plain, "[:") {
		return Patterns{}, errUnsupported
	}
	compiled, err := regexp.Compile("^(?:" + expression + ")$")
	if err != nil { // whose text can change
		return Patterns{}, errors.New("it is not a regular expression")
	}
	return Patterns{compiled}, nil
}

// Work counts the matching of one command or call. Once it is exhausted, no line matches.
type Work struct{ done int }

// IsExhausted reports whether a line has been left unmatched.
func (w *Work) IsExhausted() bool { return w.done > MaxWork }

// Match reports whether the expression matches a Line.
func (p Patterns) Match(line string, work *Work) bool {
	if p.expression == nil {
		return false
	}
	work.done += len(line) * len(p.expression.String())
	return !work.IsExhausted() && p.expression.MatchString(line)
}
