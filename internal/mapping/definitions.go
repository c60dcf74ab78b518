package mapping

import (
	"regexp"
	"slices"

	"github.com/remit-io/remit/internal/planner"
)

// MayGrant reports whether a row could give somebody a role or a permission, by a grant or within a role of its own, or
// could give access through a link that names it as a limit.
func (m *Mapping) MayGrant(definition planner.Record) bool {
	name := definition.Name
	if definition.Kind == planner.Role {
		return m.mayYield(planner.Grant, roleSlot, name) || m.mayYield(planner.Link, roleSlot, name) ||
			m.mayYield(planner.Role, includesSlot, name)
	}
	return m.mayYield(planner.Grant, permissionSlot, name) || m.mayYield(planner.Link, permissionSlot, name) || m.MayList(name)
}

// MayList reports whether a row could put a permission into a role.
func (m *Mapping) MayList(permission string) bool {
	return slices.ContainsFunc(m.roleRules(), func(r *rule) bool {
		fits := func(names *regexp.Regexp) bool { return r.Patterns || names.MatchString(permission) }
		return !(pattern{except: r.Except}).excepts(permission) && slices.ContainsFunc(r.patterns[permissionsSlot], fits)
	})
}

// MayStop reports whether a row could place a stop for a permission.
func (m *Mapping) MayStop(permission string) bool {
	return m.mayYield(planner.StoppedOn, permissionSlot, permission)
}

func (m *Mapping) mayYield(kind planner.Kind, s slot, text string) bool {
	fits := func(t *template) bool { return regexp.MustCompile("^(?s:" + t.pattern() + ")$").MatchString(text) }
	for _, rules := range m.rules {
		for _, r := range rules {
			if r.kind == kind && slices.ContainsFunc(r.templates[s], fits) {
				return true
			}
		}
	}
	return false
}

// lineNaming returns that of the first rule that names a role or a permission literally, or 0.
func (m *Mapping) lineNaming(kind planner.Kind, name string) int {
	slots := [2]slot{permissionSlot, permissionsSlot}
	if kind == planner.Role {
		slots = [2]slot{roleSlot, includesSlot}
	}
	isName := func(t *template) bool { return t.text == name }
	for _, table := range m.Tables {
		for _, r := range m.rules[table] {
			if slices.ContainsFunc(slices.Concat(r.templates[slots[0]], r.templates[slots[1]]), isName) || slices.Contains(r.Except, name) {
				return r.line
			}
		}
	}
	return 0
}
