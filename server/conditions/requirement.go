package conditions

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/index"
	permissionsv1 "github.com/remit-io/remit/proto/permissions/v1"
	"github.com/remit-io/remit/server/lazyregexp"
)

// A Requirement is met if one of its alternatives is. They name their permissions, and have their conditions as the state stores them.
//
// Its text is, for example, "(confidential = false) or plan.audit on /ws/*". Messages have that in place of a permission's name. So a client
// that knows only required permissions writes back what it read, and a node that knows only those rejects it.
type Requirement []fsm.Alternative

var (
	permissionHead = lazyregexp.New(`^([A-Za-z\d][\w.:-]*)([\s\pZ]+on[\s\pZ]+)?`)
	nextOr         = lazyregexp.New(`[\s\pZ](?i:or)(?:[\s\pZ(]|$)`)
	nextAnd        = lazyregexp.New(`[\s\pZ](?i:and|if|&&|\|\|)[\s\pZ(]`)
	nextPattern    = lazyregexp.New(`\son\s+/`)
	leadingOr      = lazyregexp.New(`^(?i:or)[\s\pZ(]`)
	leadingIf      = lazyregexp.New(`^(if:?\s+)` + name + `(?:\s*[=!<>≤≥≠]|\s+(?:is|in|not|within)\s)`)
	hasOperator    = lazyregexp.New(`^` + name + `(?:[\s\pZ]*[=!<>≤≥≠]|[\s\pZ]+(?:is|in|not|within)[\s\pZ])`)
)

// ParseRequirement reads the text of a requirement. Conditions without an alternative need no parentheses.
func ParseRequirement(text string) (Requirement, error) {
	return parseRequirement(text, rejectPatterns)
}

// ParseStoredRequirement is ParseRequirement for a text that names a stored requirement, and so needs no quotes around a pattern.
func ParseStoredRequirement(text string) (Requirement, error) {
	return parseRequirement(text, keepPatterns)
}

func parseRequirement(text string, patterns patternRule) (Requirement, error) {
	r, err := split(text)
	if err != nil {
		return nil, err
	}
	return r.parsed(patterns)
}

// Requoted returns the text of a stored requirement as String writes it today. Logs, exports and deployments can have it with fewer quotes.
func Requoted(text string) string {
	if !strings.Contains(text, "(") {
		return text
	}
	if r, err := ParseStoredRequirement(text); err == nil {
		return r.String()
	}
	return text
}

// split finds the alternatives of a text, and leaves their conditions as they are written.
func split(text string) (r Requirement, err error) {
	malformed := func() (Requirement, error) {
		return nil, fmt.Errorf("invalid requirement %s: expected PERMISSION, 'PERMISSION on PATTERN', conditions such as 'mfa = true', "+
			"or alternatives such as '(confidential = false) or issue.read_confidential'; give each requirement separately", shown(text))
	}
	if text = strings.TrimSpace(text); len(text) > 4*maxText {
		return malformed()
	} else if m := leadingIf.FindStringSubmatch(text); m != nil {
		return Requirement{{Conditions: []string{text[len(m[1]):]}}}, nil
	} else if hasOperator.MatchString(text) {
		return Requirement{{Conditions: []string{text}}}, nil
	}
	for bare := hideQuoted(text); len(r) <= fsm.MaxRequirements; bare = strings.TrimSpace(bare[len("or"):]) {
		a, length := firstAlternative(text[len(text)-len(bare):], bare)
		if r, bare = append(r, a), strings.TrimSpace(bare[length:]); length == 0 || bare != "" && !leadingOr.MatchString(bare) {
			return malformed()
		} else if bare == "" {
			break
		}
	}
	return r, nil
}

// firstAlternative returns the alternative that a text begins with, and its length, which is 0 if there is none.
func firstAlternative(text, bare string) (a fsm.Alternative, length int) {
	if strings.HasPrefix(bare, "(") {
		for i, depth := 0, 0; i < len(bare); i++ {
			if bare[i] == '(' {
				depth++
			} else if bare[i] == ')' && depth > 1 {
				depth--
			} else if bare[i] == ')' {
				return fsm.Alternative{Conditions: []string{text[1:i]}}, i + 1
			}
		}
	}
	m := permissionHead.FindStringSubmatch(bare)
	if m == nil {
		return a, 0
	} else if a.Name = m[1]; m[2] == "" {
		return a, len(a.Name)
	}
	start, length := len(m[0]), len(bare)
	if at := nextOr.FindStringIndex(bare[start:]); at != nil {
		length = start + at[0]
	}
	if nextAnd.MatchString(bare[start:length]) {
		return a, 0
	}
	if a.On = strings.TrimSpace(text[start:length]); allQuoted.MatchString(strings.TrimSpace(bare[start:length])) {
		a.On = withoutQuotes(a.On)
	}
	return a, length
}

// parsed validates the alternatives, and makes their conditions and patterns canonical.
func (r Requirement) parsed(patterns patternRule) (_ Requirement, err error) {
	if len(r) > fsm.MaxRequirements {
		return nil, fmt.Errorf("a requirement has more than %d alternatives: remove some", fsm.MaxRequirements)
	}
	for i := range r {
		switch a := &r[i]; {
		case len(a.Conditions) > 0 && a.Name+a.On != "", len(a.Conditions) == 0 && a.Name == "":
			err = fmt.Errorf("alternative %d must have either a permission or conditions", i+1)
		case len(a.Conditions) > 0:
			a.Conditions, err = parseRequired(a.Conditions, patterns)
		case a.On != "":
			a.On, err = index.ParsePattern(a.On)
		}
		if err != nil {
			return nil, err
		}
	}
	return r, nil
}

// ParseRequired is ParseStrictly for the conditions of a requirement.
func ParseRequired(texts ...string) ([]string, error) { return parseRequired(texts, rejectPatterns) }

func parseRequired(texts []string, patterns patternRule) ([]string, error) {
	stored, err := parseTexts(texts, patterns)
	for _, text := range texts[:min(len(texts), fsm.MaxConditions)] {
		switch bare := hideQuoted(text[:min(len(text), maxText)]); {
		case err != nil && nextOr.MatchString(bare):
			return nil, fmt.Errorf(`%s contains "or": for alternatives, use any, or parentheses around each condition as in '(a = 1) or doc.admin'; `+
				"for values, use a list as in 'a in 1, 2' or 'a not in 1, 2'; %s", shown(text), quoteIt)
		case nextPattern.MatchString(bare):
			return nil, fmt.Errorf("%s has a pattern, but conditions apply on every resource; %s", shown(text), quoteIt)
		}
	}
	return stored, err
}

// Follows reports whether one of some requirements is at least as strict as another, so that removing that lifts nothing.
func Follows(m *permissionsv1.Requirement, from ...*permissionsv1.Requirement) bool {
	r, _ := RequirementOf(m)
	isNew := func(a fsm.Alternative) bool {
		return !slices.ContainsFunc(r, func(b fsm.Alternative) bool {
			return a.Name == b.Name && a.On == b.On && fsm.ImpliesConditions(a.Conditions, b.Conditions)
		})
	}
	return slices.ContainsFunc(from, func(m *permissionsv1.Requirement) bool {
		other, err := RequirementOf(m)
		return err == nil && !slices.ContainsFunc(other, isNew)
	})
}

// isText reports whether the field for a permission has more than a name, valid or not.
func isText(permission string) bool {
	return strings.ContainsAny(permission, "(=<>≤≥≠") || strings.ContainsFunc(permission, unicode.IsSpace) && len(strings.Fields(permission)) > 2
}

// IsPlain reports whether a message is a single required permission.
func IsPlain(m *permissionsv1.Requirement) bool {
	return len(m.GetConditions())+len(m.GetAny()) == 0 && !isText(m.GetPermission())
}

// alternativesIn returns the alternatives of a message, with their conditions as they are written.
func alternativesIn(m *permissionsv1.Requirement) (r Requirement, err error) {
	switch {
	case IsPlain(m):
		return Requirement{{Name: m.GetPermission(), On: m.GetOn()}}, nil
	case m.On != "":
		return nil, errors.New("a requirement with conditions or alternatives has no pattern: give it to the alternative that needs it")
	case len(m.Conditions) > 0 && len(m.Any) > 0:
		return nil, errors.New("a requirement has either conditions or alternatives: write two requirements")
	case len(m.Conditions) > 0:
		return Requirement{{Conditions: m.Conditions}}, nil
	case len(m.Any) == 0:
		return split(m.Permission)
	}
	for _, a := range m.Any[:min(len(m.Any), fsm.MaxRequirements+1)] {
		r = append(r, fsm.Alternative{Name: a.GetPermission(), On: a.GetOn(), Conditions: a.GetConditions()})
	}
	return r, nil
}

// NewRequirementOf reads a message that adds a requirement. It leaves it to the state to validate a single required permission.
func NewRequirementOf(m *permissionsv1.Requirement) (Requirement, error) {
	return requirementOf(m, rejectPatterns)
}

// RequirementOf is NewRequirementOf for a requirement that is stored or already validated, and so needs no quotes around a pattern.
func RequirementOf(m *permissionsv1.Requirement) (Requirement, error) {
	return requirementOf(m, keepPatterns)
}

func requirementOf(m *permissionsv1.Requirement, patterns patternRule) (Requirement, error) {
	r, err := alternativesIn(m)
	if err != nil || IsPlain(m) {
		return r, err
	}
	r, err = r.parsed(patterns)
	hasBothForms := m.Permission != "" && len(m.Conditions)+len(m.Any) > 0
	if err == nil && hasBothForms && m.Permission != r.String() && Requoted(m.Permission) != r.String() {
		return nil, fmt.Errorf("a requirement has the permission %s, but its other fields say %s: set only one of permission, conditions and any",
			shown(m.Permission), shown(r.String()))
	}
	return r, err
}

// Permissions returns each permission that some requirements name, as a requirement of its own. It skips malformed ones.
func Permissions(requirements ...*permissionsv1.Requirement) (all []*permissionsv1.Requirement) {
	for _, m := range requirements {
		r, _ := alternativesIn(m)
		for _, a := range r {
			if len(a.Conditions) == 0 {
				all = append(all, &permissionsv1.Requirement{Permission: a.Name, On: a.On})
			}
		}
	}
	return all
}

// Required returns the conditions in some requirements, as they are stored. It skips invalid requirements.
func Required(requirements ...*permissionsv1.Requirement) (all []string) {
	for _, m := range requirements {
		r, _ := RequirementOf(m)
		for _, a := range r {
			all = append(all, a.Conditions...)
		}
	}
	return all
}

// Stored returns a requirement of the state.
func Stored(r fsm.RequiredPermission) Requirement { return r.Alternatives() }

// OfClause returns a clause as a requirement.
func OfClause(terms ...fsm.Term) (r Requirement) {
	for _, t := range terms {
		var a fsm.Alternative
		for _, c := range t.Conditions() {
			a.Conditions = append(a.Conditions, c.String())
		}
		if a.Conditions == nil {
			a = fsm.Alternative{ID: t.Permission.ID, Name: t.Permission.Name, On: t.On}
		}
		r = append(r, a)
	}
	return r
}

// ByID returns the requirement with IDs in place of names.
func (r Requirement) ByID() Requirement {
	r = slices.Clone(r)
	for i, a := range r {
		if len(a.Conditions) == 0 {
			r[i].Name = a.ID.String()
		}
	}
	return r
}

// Message returns a message that RequirementOf reads as exactly this.
func (r Requirement) Message() *permissionsv1.Requirement {
	if len(r) == 1 && len(r[0].Conditions) == 0 {
		return &permissionsv1.Requirement{Permission: r[0].Name, On: r[0].On}
	}
	m := &permissionsv1.Requirement{Permission: r.String()}
	for _, a := range r {
		m.Any = append(m.Any, &permissionsv1.Alternative{Permission: a.Name, On: a.On, Conditions: formatNested(a.Conditions)})
	}
	if len(r) == 1 {
		m.Conditions, m.Any = m.Any[0].Conditions, nil
	}
	return m
}

// String returns a text that ParseRequirement reads as exactly this.
func (r Requirement) String() string {
	texts := make([]string, len(r))
	for i, a := range r {
		switch {
		case len(a.Conditions) > 0:
			texts[i] = "(" + strings.Join(formatNested(a.Conditions), " and ") + ")"
		case a.On == "":
			texts[i] = a.Name
		case strings.ContainsFunc(a.On, unicode.IsSpace) || strings.ContainsAny(a.On, `"'`):
			texts[i] = a.Name + " on " + quote(a.On)
		default:
			texts[i] = a.Name + " on " + a.On
		}
	}
	return strings.Join(texts, " or ")
}

// formatNested is Format for conditions within a longer text. After "and", a capitalized name before "in" would be prose without quotes.
func formatNested(stored []string) (all []string) {
	for i, text := range stored {
		c, _ := fsm.ParseCondition(text)
		if mayNeedQuotes(c) || i > 0 && (c.Operator == fsm.In || c.Operator == fsm.NotIn) && unicode.IsUpper(rune(text[0])) {
			text = withQuotes(c)
		}
		all = append(all, text)
	}
	return all
}
