package mapping

import (
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/planner"
)

// misspelledStops finds the principals of a stop whose form no grant or membership has. Others may grant to those, so that is unsafe only
// if a rule evidently gives the same users access under another name.
func (c ruleCheck) misspelledStops() (all Findings) {
	if !c.rule.kind.IsRestriction() {
		return nil
	}
	m := c.source.mapping
	granted := slices.Concat(m.templatesOf(planner.Grant, principalSlot), m.templatesOf(planner.Membership, principalSlot))
	granted = slices.DeleteFunc(granted, func(t *template) bool { return t.isScopable })
	for _, who := range c.rule.templates[principalSlot] {
		hasSameForm := func(t *template) bool { return t.pattern() == who.pattern() }
		if len(granted) == 0 || slices.ContainsFunc(granted, hasSameForm) {
			continue
		}
		problem := fmt.Sprintf("stops %s, but no grant or member rule spells a principal that way", who.text)
		severity := Doubtful
		hasSameLetters := func(t *template) bool { return lettersOf(t) == lettersOf(who) }
		mayBeTypo := len(who.parts) > 0 && !slices.ContainsFunc(granted, hasSameLetters)
		isMeant := func(t *template) bool {
			return c.namesSameUsers(who, t) || mayBeTypo && isTypoOf(lettersOf(who), lettersOf(t))
		}
		if i := slices.IndexFunc(granted, isMeant); i >= 0 {
			severity = Unsafe
			problem += fmt.Sprintf(": write it like %s; if these are other principals, give them a clearly different prefix and a placeholder of their own, "+
				"which let can define", granted[i].text)
		}
		all = append(all, c.finding(severity, "misspelled stop", problem))
	}
	return all
}

// namesSameUsers reports whether two forms have the same placeholders, or differ only in case, punctuation or a missing prefix.
func (c ruleCheck) namesSameUsers(stopped, granted *template) bool {
	hasSameName := func(a, b part) bool { return unqualified(a.name) == unqualified(b.name) }
	if len(stopped.parts) > 0 && slices.EqualFunc(stopped.parts, granted.parts, hasSameName) {
		return true
	}
	if fsm.ExpressionsOverlap(c.yields(stopped), granted.pattern()) {
		return false
	}
	letters := lettersOf(stopped)
	return len(stopped.parts) > 0 && (letters == "" || letters == lettersOf(granted))
}

// isTypoOf reports whether two words differ by one missing, added or replaced letter, or by two swapped ones. Abbreviations such as u and s
// do not count.
func isTypoOf(word, other string) bool {
	const minLetters = 3
	a, b := []rune(word), []rune(other)
	if max(len(a), len(b)) < minLetters {
		return false
	}
	for len(a) > 0 && len(b) > 0 && a[0] == b[0] {
		a, b = a[1:], b[1:]
	}
	for len(a) > 0 && len(b) > 0 && a[len(a)-1] == b[len(b)-1] {
		a, b = a[:len(a)-1], b[:len(b)-1]
	}
	isSwap := len(a) == 2 && len(b) == 2 && a[0] == b[1] && a[1] == b[0]
	return isSwap || max(len(a), len(b)) == 1
}

func unqualified(name string) string { return name[strings.LastIndex(name, ".")+1:] }

// lettersOf returns those of a template's fixed text, in lowercase.
func lettersOf(t *template) string {
	words := strings.FieldsFunc(shapeOf(t), func(r rune) bool { return !unicode.IsLetter(r) })
	return strings.ToLower(strings.Join(words, ""))
}
