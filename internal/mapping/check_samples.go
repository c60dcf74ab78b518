package mapping

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	"github.com/remit-io/remit/internal/client/catalogue"
	"github.com/remit-io/remit/internal/planner"
	"github.com/remit-io/remit/server/conditions"
	"github.com/remit-io/remit/server/lazyregexp"
)

// This file validates one template at a time: it renders sample values, and runs the validation that real rows get.

const (
	sampleUUID = "00000000-0000-4000-8000-000000000001"
	// maxSampleRows bounds the search. A template with more combinations of samples is accepted.
	maxSampleRows = 20_000
)

// columnOf returns the column that a placeholder names. It is false for an expression.
func (c ruleCheck) columnOf(p part) (_ reference, isColumn bool) {
	name := strings.TrimSuffix(p.name, listSuffix)
	e, _ := c.source.resolve(name) // binding has done that before
	if _, isExpression := c.source.lets[name]; isExpression || !e.isColumn() {
		return reference{}, false
	}
	return e.reads[0], true
}

// familyOf returns the family of a placeholder's type, or "" if that is unknown.
func (c ruleCheck) familyOf(p part) string {
	if r, isColumn := c.columnOf(p); isColumn {
		return families[strings.TrimSuffix(r.Type, "[]")]
	}
	return ""
}

// mayBeAbsent reports whether a placeholder can be NULL or an empty array.
func (c ruleCheck) mayBeAbsent(p part) bool {
	r, isColumn := c.columnOf(p)
	return !isColumn || r.IsNullable || r.of.Lookup != "" || strings.HasSuffix(r.Type, "[]")
}

// samples returns a value for each purpose that a placeholder can have in a slot. The first one appears in errors. extra has more
// values for text in a condition.
func (c ruleCheck) samples(s slot, p part, extra []string) []string {
	family := c.familyOf(p)
	switch {
	case family == "uuid" && s == conditionsSlot:
		return []string{sampleUUID, "a" + sampleUUID[1:]} // the name of a value starts with a letter
	case family == "uuid":
		return []string{sampleUUID}
	case family == "integer" && s == conditionsSlot:
		return []string{"1", "0", "32", "128"} // also as parts of an IP range
	case family == "integer":
		return []string{"1"}
	case s == conditionsSlot:
		return append([]string{"1", "0", "32", "a", "0.0.0.0", "principal", "in", "is", "and", "a = 1"}, extra...)
	case s == untilSlot:
		return []string{"2100-01-01", "2100-01-01 12:00:00", "12:00:00", "2100", "12"}
	case p.isPath && (s == resourceSlot || s == parentSlot):
		return []string{"/1", "1"}
	case p.isPath:
		return []string{"1", "/1", "group:1", "group:1@/1"}
	}
	return []string{"1"}
}

// fragment matches a placeholder that is only a part of a word.
var fragment = lazyregexp.New(`[\pL\pN_.:/+@}-]\{|\}[\pL\pN_.:/+@-]`)

// hasFragment reports whether a column has a piece of an operand or of a time, as in "ip within {network}.0/24". No list of samples covers
// all such pieces, so the template may work although all samples fail.
func (t *template) hasFragment() bool {
	switch t.slot {
	case conditionsSlot:
		return fragment.MatchString(t.text)
	case untilSlot:
		return len(t.parts) > 0 && placeholder.FindString(t.text) != t.text
	}
	return false
}

// checkTemplate fails if a template is invalid with all samples.
func (c ruleCheck) checkTemplate(t *template) error {
	return c.trySamples(t, nil, func(text string) error {
		switch {
		case c.rule.leavesOpen(t):
			text = strings.ReplaceAll(text, "*", "any")
		case t.slot == permissionsSlot && strings.Contains(text, "*"):
			return errors.New("a pattern needs patterns: true in its rule")
		case t.slot == roleSlot && t.isUnscoped():
			return messageOf(fsm.ValidateRoleName(text, fsm.MaxLevel))
		}
		return validateField(c.rule.kind, t.slot, text)
	})
}

// ambiguousConditions describes the valid conditions that look like a pattern or an expression, whatever the columns have.
func (c ruleCheck) ambiguousConditions() (all []string) {
	parse := func(text string) error {
		_, err := conditions.ParseStrictly(text)
		return err
	}
	for _, t := range c.rule.templates[conditionsSlot] {
		// The value of a column is one operand, even if it has a space as a timestamp does. So it is enough that a plain one passes.
		plain, err := t.render(func(string) []byte { return []byte("1") })
		if err == nil && parse(plain) == nil {
			continue
		}
		if err := c.trySamples(t, nil, parse); err != nil && c.checkTemplate(t) == nil {
			all = append(all, "has an ambiguous condition: "+err.Error())
		}
	}
	return all
}

// trySamples renders a template with each combination of samples, until one is valid.
func (c ruleCheck) trySamples(t *template, extra []string, validate func(text string) error) error {
	var first error
	for n := range maxSampleRows {
		values, exists := c.sampleRow(t, extra, n)
		if !exists {
			return first
		}
		text, err := t.render(func(name string) []byte { return values[name] })
		if err == nil {
			err = validate(text)
		}
		if err == nil {
			return nil
		}
		if first == nil {
			first = fmt.Errorf("change %.200q: %w", t.text, err)
		}
	}
	return nil
}

// sampleRow returns the nth combination of values for the placeholders of a template.
func (c ruleCheck) sampleRow(t *template, extra []string, n int) (values map[string][]byte, exists bool) {
	values = map[string][]byte{}
	for _, p := range t.parts {
		if values[p.name] != nil {
			continue
		}
		samples := c.samples(t.slot, p, extra)
		values[p.name] = []byte(samples[n%len(samples)])
		n /= len(samples)
	}
	return values, n == 0
}

// validateField fails if no record of a kind can have a text in a slot.
func validateField(kind planner.Kind, s slot, text string) error {
	switch s {
	case untilSlot:
		_, err := ParseExpiry(text, time.UTC)
		return err
	case conditionsSlot:
		_, err := conditions.Parse(text)
		return err
	case permissionSlot, permissionsSlot:
		return messageOf(fsm.ValidatePermissionName(text))
	case roleSlot, includesSlot:
		isDefinition := kind == planner.Role && s == roleSlot
		if !isDefinition && !strings.Contains(text, "@/") {
			return messageOf(fsm.ValidateRoleName(text, fsm.MaxLevel))
		}
		kind = planner.Role
	}
	record, err := Canonical(recordAround(kind, s, text))
	if err == nil && namesProviderGroup(record) {
		return errors.New("a group with a slash in its name is left to identity providers: use another separator, or @ before a scope")
	}
	return err
}

// recordAround returns a record that has a text in one slot, and whose other fields suit that text.
func recordAround(kind planner.Kind, s slot, text string) planner.Record {
	place := "/sample"
	if s == principalSlot {
		place = cmp.Or(catalogue.ScopeOfPrincipal(text), place)
	}
	record := planner.Record{Kind: kind, Principal: "user", Resource: place, Name: place}
	if kind == planner.Membership {
		record.Name = index.ScopedName("group:g", place)
	}
	*field(&record, s) = text
	return record
}

func messageOf(err *fsm.Error) error {
	if err == nil {
		return nil
	}
	return errors.New(err.Message)
}
