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
		if i := slices.IndexFunc(granted, func(t *template) bool { return c.namesSameUsers(who, t) }); i >= 0 {
			severity = Unsafe
			problem += fmt.Sprintf(": write it like %s; if these are other principals, give them a prefix and a placeholder of their own, "+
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

func unqualified(name string) string { return name[strings.LastIndex(name, ".")+1:] }

// lettersOf returns those of a template's fixed text, in lowercase.
func lettersOf(t *template) string {
	words := strings.FieldsFunc(shapeOf(t), func(r rune) bool { return !unicode.IsLetter(r) })
	return strings.ToLower(strings.Join(words, ""))
}
