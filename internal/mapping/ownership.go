package mapping

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/remit-io/remit/fsm"
	"github.com/remit-io/remit/internal/planner"
)

// Patterns returns what remit stores to tell the mapping's records from those of other writers.
func (m *Mapping) Patterns() fsm.OwnedPatterns { return m.patterns }

// Owns reports whether a stored record is deleted unless a row yields it. A restriction must also have been placed by the mapping.
func (m *Mapping) Owns(record planner.Record) bool { return m.patterns.Has(planner.Mapped(record)) }

func (m *Mapping) addPatterns() error {
	patterns, err := fsm.ParseOwnedPatterns(strings.Join(planner.SetOf(m.expressions()), "|"))
	if err != nil {
		return fmt.Errorf("remit cannot store the patterns of the rules: %w; simplify their templates", err)
	}
	m.ownPatterns = patterns
	m.patterns = patterns
	return nil
}

// expressions returns one for each pattern of the mapping's own version.
func (m *Mapping) expressions() (all []string) {
	for kind := range m.owned {
		recordType := planner.Mapped(planner.Record{Kind: kind}).Kind
		tables := map[string][]string{} // by the expression without them
		for _, r := range m.owned[kind] {
			bare := r.expression(nil)
			tables[bare] = planner.SetOf(tables[bare], m.tablesOf(r))
		}
		for _, r := range m.owned[kind] {
			all = append(all, string(recordType)+"\n"+r.expression(tables[r.expression(nil)]))
		}
	}
	for _, t := range m.templatesOf(planner.Role, roleSlot) {
		if t.isUnscoped() {
			all = append(all, expressionOfNames(fsm.MappedUnscopedRole, t.pattern()))
		}
	}
	if len(m.owned[planner.Role]) > 0 {
		all = append(all, expressionOfNames(fsm.MappedRolePart, "(?:"+strings.Join(m.roleParts(), "|")+")"))
	}
	if limits := m.linkLimits(); len(limits) > 0 {
		all = append(all, expressionOfNames(fsm.MappedRolePart, "(?:"+strings.Join(limits, "|")+")"))
	}
	return all
}

// tablesOf returns the table of a rule or, for a pattern in owns, those with rules of its kind.
func (m *Mapping) tablesOf(owned *rule) (names []string) {
	standsFor := func(r *rule) bool { return r == owned || m.declared[owned.kind] && r.kind == owned.kind }
	for _, t := range m.Tables {
		if slices.ContainsFunc(m.rules[t], standsFor) {
			names = append(names, t.Name)
		}
	}
	return names
}

func expressionOfNames(kind fsm.MappedKind, names string) string {
	return fsm.MappedRecord{Kind: kind, Name: names}.Line()
}

// roleParts returns the expressions for the permissions and roles that the role rules can name.
func (m *Mapping) roleParts() planner.Set {
	withWildcards := func(pattern string) string { return strings.ReplaceAll(pattern, `\*`, ".*") }
	all := []string{fsm.MappedAnyName} // so that the list is never empty
	for _, rules := range m.rules {
		for _, r := range rules {
			for _, t := range r.templates[permissionsSlot] {
				all = append(all, "permission:"+withWildcards(t.pattern()))
			}
			for _, name := range r.Except {
				all = append(all, "permission:"+withWildcards(regexp.QuoteMeta(name)))
			}
			for _, t := range r.templates[includesSlot] {
				all = append(all, "role:"+t.pattern())
			}
		}
	}
	return planner.SetOf(all)
}

func (r *rule) expression(tables []string) string {
	var principals, resources, names []string
	for s := range untilSlot {
		for _, t := range r.templates[s] {
			pattern := t.pattern()
			switch {
			case s == principalSlot && (t.isScopable || t.startsWithPath()):
				principals = append(principals, "(?:user|group)\n"+pattern)
			case s == principalSlot:
				principals = append(principals, "user\n"+pattern)
			case s == resourceSlot:
				resources = append(resources, pattern)
			case r.kind == planner.Link && s != parentSlot: // a pattern covers all links between two resources
			case r.kind != planner.Grant:
				names = append(names, pattern)
			case s == roleSlot:
				names = append(names, "role:"+pattern, fsm.MappedAnyName)
			default:
				names = append(names, "permission:"+pattern, fsm.MappedAnyName)
			}
		}
	}
	if r.Everyone {
		principals = []string{"everyone\n"}
	}
	if len(principals) == 0 {
		principals = []string{"(?:user|group|key)\n.*"}
	}
	for _, table := range tables {
		principals = append(principals, fsm.MappedTableClass+"\n"+regexp.QuoteMeta(table))
	}
	anyOf := func(all []string) string { return "(?:" + cmp.Or(strings.Join(all, "|"), ".*") + ")" }
	return anyOf(principals) + "\n" + anyOf(resources) + "\n" + anyOf(names)
}
