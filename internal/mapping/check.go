package mapping

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/policy"
)

// RecordablePatterns is Patterns, but fails unless remit can store them. A relay delivers nothing without that.
func (m *Mapping) RecordablePatterns() (fsm.OwnedPatterns, error) {
	patterns := m.Patterns()
	if size := len(patterns.String()); size > fsm.MaxOwnedBytes {
		return fsm.OwnedPatterns{}, fmt.Errorf("the patterns of the rules take %d bytes, and remit stores at most %d: "+
			"use fewer or shorter templates, or cover several rules with one pattern under owns", size, fsm.MaxOwnedBytes)
	}
	return patterns, nil
}

// A ruleCheck examines one rule, without reading any row.
type ruleCheck struct {
	source   *Source
	rule     *rule
	policies []*policy.Policy
}

// A choice is the templates of which a row uses the first without a NULL: the alternatives of a field, or one element of a list.
type choice struct {
	templates []*template
	// isOptional means that the row yields its record even if all of them have a NULL.
	isOptional bool
}

// A form is the templates that one row uses, by slot.
type form [slotCount]*template

// run returns the findings that need no other rule's columns.
func (c ruleCheck) run() Findings {
	withoutPolicies := ruleCheck{source: c.source, rule: c.rule}
	if _, err := withoutPolicies.checkAllForms(); err != nil {
		severity := Broken
		if c.rule.restricts() {
			severity = Unsafe
		}
		return Findings{c.finding(severity, "no row works", "cannot work for any row: "+err.Error())}
	}
	all, err := c.checkAllForms()
	if err != nil {
		return Findings{c.finding(Misfit, "no row fits the policy", "cannot work for any row: "+err.Error())}
	}
	all = append(all, c.misspelledStops()...)
	for _, problem := range c.doubtfulBits() {
		all = append(all, c.finding(c.severityOfFailure(), "undefined bit", problem))
	}
	for _, problem := range c.doubtfulArrays() {
		all = append(all, c.finding(Unsafe, "condition for each element", problem))
	}
	for _, problem := range c.ambiguousConditions() {
		all = append(all, c.finding(Unsafe, "ambiguous condition", problem))
	}
	for _, problem := range c.unwatchableColumns() {
		all = append(all, c.finding(Unsafe, "unwatchable column", problem))
	}
	if problem := c.listRace(); problem != "" {
		all = append(all, c.finding(Unsafe, "list race", problem))
	}
	if problem := c.bypassedLink(); problem != "" {
		all = append(all, c.finding(Unsafe, "bypassed link", problem))
	}
	if problem := c.bypassedPass(); problem != "" {
		all = append(all, c.finding(Unsafe, "bypassed pass", problem))
	}
	return all
}

// finding takes a problem that continues "the stop rule of bans", and ends with its remedy.
func (c ruleCheck) finding(severity Severity, cause, problem string) Finding {
	problem = fmt.Sprintf("the %s rule of %s %s", c.rule.Kind, c.source.Name, problem)
	return Finding{
		Severity: severity, cause: cause, problem: problem, line: c.rule.line, topic: fmt.Sprint(c.rule.line, problem),
		rules: []ruleID{c.source.mapping.idOf(c.source.Table, c.rule)},
	}
}

// severityOfFailure is that of a record that some rows fail to yield. A role that lacks a condition gives nothing.
func (c ruleCheck) severityOfFailure() Severity {
	if c.rule.kind.IsRestriction() {
		return Unsafe
	}
	return Doubtful
}

func (c ruleCheck) checkAllForms() (all Findings, _ error) {
	identifiers, details := c.choices()
	// Details do not depend on each other, so it is enough to combine one at a time with the identifiers.
	combinations := [][]choice{identifiers}
	for _, detail := range details {
		combinations = append(combinations, append(slices.Clone(identifiers), detail))
	}
	for _, choices := range combinations {
		found, err := c.checkForms(c.forms(choices))
		if err != nil {
			return nil, err
		}
		all = append(all, found...)
	}
	return all, nil
}

// checkForms fails if all forms are rejected. Otherwise it finds the doubtful forms, and the templates that work in none.
func (c ruleCheck) checkForms(forms []form) (all Findings, _ error) {
	rejections := make([]error, len(forms))
	works := map[*template]bool{}
	for i, f := range forms {
		rejections[i] = c.rejection(f)
		if rejections[i] != nil {
			continue
		}
		for _, t := range f {
			works[t] = true
		}
		if doubt := c.doubtUnderPolicies(f); doubt != nil {
			all = append(all, c.finding(c.severityOfFailure(), "policy", "may not work: "+doubt.Error()))
		}
		if doubt := c.doubtOfFragments(f); doubt != nil {
			all = append(all, c.finding(Doubtful, "fragment", "may not work: "+doubt.Error()))
		}
	}
	if !slices.Contains(rejections, nil) {
		return nil, cmp.Or(rejections...)
	}
	for i, f := range forms {
		for _, t := range f {
			if t == nil || works[t] {
				continue
			}
			severity := c.severityOfFailure()
			if t.slot == untilSlot { // without which a restriction stays
				severity = Doubtful
			}
			all = append(all, c.finding(severity, "alternative", fmt.Sprintf("fails for every row that uses %s: %v", t.text, rejections[i])))
		}
	}
	return all, nil
}

// rejection returns why every row of a form is bad, or has its record rejected by a node. If that is not certain, it returns nil.
func (c ruleCheck) rejection(f form) error {
	for _, t := range f {
		if t != nil && !t.hasFragment() {
			if err := c.checkTemplate(t); err != nil {
				return err
			}
		}
	}
	err := cmp.Or(c.checkScopes(f), c.checkCycle(f), c.checkOwned(f), c.checkListSizes())
	for _, p := range c.policies {
		err = cmp.Or(err, checkReserved(f, p))
		if p.EnforcesTypes() {
			err = cmp.Or(err, c.checkResourceTypes(f, p))
		}
	}
	return err
}

// doubtOfFragments returns why a condition or an expiry works only with unusual values.
func (c ruleCheck) doubtOfFragments(f form) error {
	for _, t := range f {
		if t != nil && t.hasFragment() {
			if err := c.checkTemplate(t); err != nil {
				return err
			}
		}
	}
	return nil
}

// doubtUnderPolicies returns why a form works only if the project differs from its policy files.
func (c ruleCheck) doubtUnderPolicies(f form) error {
	for _, p := range c.policies {
		if err := c.checkResourceTypes(f, p); err != nil {
			return fmt.Errorf("%w (remit rejects this if the project enforces its types)", err)
		}
	}
	return c.checkDefined(f)
}

// choices returns the fields that identify a record, and those of its content. Any label is valid.
func (c ruleCheck) choices() (identifiers, details []choice) {
	for s := range slotCount {
		templates := c.rule.templates[s]
		switch {
		case len(templates) == 0 || s == labelSlot:
		case s == untilSlot:
			details = append(details, choice{templates: templates, isOptional: true})
		case s.isList():
			for _, t := range templates {
				details = append(details, choice{templates: []*template{t}, isOptional: s != conditionsSlot || c.rule.Optional})
			}
		default:
			identifiers = append(identifiers, choice{templates: templates})
		}
	}
	return identifiers, details
}

// forms returns the combinations of templates that a row can use.
func (c ruleCheck) forms(choices []choice) []form {
	all := []form{{}}
	for _, one := range choices {
		var extended []form
		for _, f := range all {
			for _, t := range one.templates {
				next := f
				next[t.slot] = t
				extended = append(extended, next)
			}
			if one.isOptional {
				extended = append(extended, f)
			}
		}
		all = extended
	}
	return slices.DeleteFunc(all, func(f form) bool { return !c.isReachable(f, choices) })
}

// isReachable reports whether each template that a form skips can have a NULL, while those that it uses have none.
func (c ruleCheck) isReachable(f form, choices []choice) bool {
	mayBeNull := func(p part) bool {
		isUsed := slices.ContainsFunc(f[:], func(t *template) bool { return t != nil && t.hasPlaceholder(p.name) })
		return !isUsed && c.mayBeAbsent(p)
	}
	for _, one := range choices {
		for _, t := range one.templates {
			if f[t.slot] == t {
				break
			}
			if !slices.ContainsFunc(t.parts, mayBeNull) {
				return false
			}
		}
	}
	return true
}

func (t *template) hasPlaceholder(name string) bool {
	return slices.ContainsFunc(t.parts, func(p part) bool { return p.name == name })
}
