package project

import (
	"cmp"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/eval"
	"github.com/remit-io/remit/index"
)

// A RequiredPermission is a requirement as it is stored. On is the pattern of the path on which it is checked, or empty for the same
// resource.
type RequiredPermission struct {
	ID   ID     `msgpack:"id"`
	Name string `msgpack:"-"`
	On   string `msgpack:"on,omitempty"`
	// Any replaces the other fields if the requirement has conditions or several alternatives: see AnyOf and Alternatives. It is encoded
	// as text, so that the struct stays comparable.
	Any string `msgpack:"any,omitempty"`
}

// An Alternative is one way to meet a requirement: all of some conditions or, if there are none, a permission.
type Alternative struct {
	ID         ID
	Name, On   string
	Conditions []string
}

// These begin each alternative and each condition in RequiredPermission.Any. No valid name, pattern or condition has a control character.
const alternativeMark, conditionMark = "\x1e", "\x1f"

var withoutMarks = strings.NewReplacer(alternativeMark, "\x00", conditionMark, "\x00") // which is as invalid

// AnyOf returns the requirement that one of some alternatives is met.
func AnyOf(all ...Alternative) (r RequiredPermission) {
	if len(all) == 1 && len(all[0].Conditions) == 0 {
		return RequiredPermission{ID: all[0].ID, Name: all[0].Name, On: all[0].On}
	}
	for _, a := range all {
		if r.Any += alternativeMark; len(a.Conditions) == 0 {
			r.Any += withoutMarks.Replace(a.ID.String() + " " + a.Name + " " + a.On)
		}
		for _, c := range a.Conditions {
			r.Any += conditionMark + withoutMarks.Replace(c)
		}
	}
	return r
}

// Alternatives returns the ways to meet the requirement. There is at least one.
func (r RequiredPermission) Alternatives() (all []Alternative) {
	if r.Any == "" {
		return []Alternative{{ID: r.ID, Name: r.Name, On: r.On}}
	}
	for text := range strings.SplitSeq(strings.TrimPrefix(r.Any, alternativeMark), alternativeMark) {
		var a Alternative
		if conditions, ok := strings.CutPrefix(text, conditionMark); ok {
			a.Conditions = strings.Split(conditions, conditionMark)
		} else {
			id, rest, _ := strings.Cut(text, " ")
			a.ID, _ = base.ParseID(id)
			a.Name, a.On, _ = strings.Cut(rest, " ")
		}
		all = append(all, a)
	}
	return all
}

// PermissionsIn returns each permission that some requirements name, as a requirement of its own.
func PermissionsIn(requirements []RequiredPermission) (all []RequiredPermission) {
	for _, r := range requirements {
		for _, a := range r.Alternatives() {
			if a.Conditions == nil {
				all = append(all, AnyOf(a))
			}
		}
	}
	return all
}

// RequirementsIn parses Content.Requirements. Each line is one alternative in the encoding of RequiredPermission.Any, or all of that field.
func RequirementsIn(c *Content) (all []RequiredPermission) {
	for line := range strings.Lines(c.Requirements) {
		all = append(all, AnyOf(RequiredPermission{Any: strings.TrimSuffix(line, "\n")}.Alternatives()...))
	}
	return all
}

// A requirement is a RequiredPermission in memory. Its alternatives keep the order in which they were written.
type requirement []alternative

type alternative struct {
	permission number
	on         string
	conditions *conditionList // replaces the other fields, unless it is nil
}

type conditionList struct {
	all  []eval.Condition
	text string // one per line
}

func (c *conditionList) String() string {
	if c == nil {
		return ""
	}
	return c.text
}

func newConditionList(texts []string) (*conditionList, *Error) {
	all, err := parseConditions(texts, base.LevelOfAlternatives)
	return &conditionList{all, strings.Join(ConditionTexts(&Role{conditions: all}), "\n")}, err
}

func (a alternative) compare(other alternative) int {
	return cmp.Or(strings.Compare(a.conditions.String(), other.conditions.String()), cmp.Compare(a.permission, other.permission), strings.Compare(a.on, other.on))
}

func (r requirement) compare(other requirement) int {
	return slices.CompareFunc(r, other, alternative.compare)
}

func (r requirement) isPlain() bool { return len(r) == 1 && r[0].conditions == nil }

// implies reports whether whoever meets the alternative meets another one.
func (a alternative) implies(other alternative) bool {
	return a.compare(other) == 0 || a.conditions != nil && other.conditions != nil && eval.Implies(a.conditions.all, other.conditions.all)
}

// followsFrom reports whether one of some requirements is at least as strict as this one.
func (r requirement) followsFrom(all []requirement) bool {
	isNew := func(a alternative) bool { return !slices.ContainsFunc(r, a.implies) }
	return slices.ContainsFunc(all, func(other requirement) bool { return !slices.ContainsFunc(other, isNew) })
}

// loosens reports whether a subject may meet some requirements without meeting the old ones.
func loosens(old, now []requirement) bool {
	return slices.ContainsFunc(old, func(r requirement) bool { return !r.followsFrom(now) })
}

// Loosens reports whether a permission requires less here than in another version of the project.
func (p View) Loosens(permission *Permission, other *Project) bool {
	return loosens(other.requirements.directOf(permission.number), p.requirements.directOf(permission.number))
}

// resolveRequirement validates a requirement of a command. missing is set if it names a permission that does not exist.
func (p *Project) resolveRequirement(alternatives []Alternative) (r requirement, missing, err *Error) {
	for _, written := range alternatives {
		var a alternative
		if written.On != "" {
			var wrong error
			if a.on, wrong = index.ParsePattern(written.On); wrong != nil {
				return nil, nil, base.InvalidURI(wrong)
			}
		}
		if written.Conditions != nil {
			if a.conditions, err = newConditionList(written.Conditions); err != nil {
				return nil, nil, err
			}
		} else if required, exists := p.permissions.ByID(written.ID); exists {
			a.permission = required.number
		} else {
			return nil, base.PermissionNotFound.With(written.ID), nil
		}
		r = append(r, a)
	}
	return r, nil, nil
}

func (p *Project) requiredPermission(r requirement) RequiredPermission {
	all := make([]Alternative, len(r))
	for i, a := range r {
		if a.conditions != nil {
			all[i].Conditions = strings.Split(a.conditions.text, "\n")
		} else {
			required := base.Must(p.permissions.ByNumber(a.permission))
			all[i] = Alternative{ID: required.ID, Name: required.Name, On: a.on}
		}
	}
	return AnyOf(all...)
}
