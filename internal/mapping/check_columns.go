package mapping

import (
	"fmt"
	"slices"
	"strings"
)

// followsCatalog reports whether DDL on another object can change the text of its values, as renaming a role does that of a regrole. That
// is true of plain enums too, but the relay's baseline has their labels.
func (c *column) followsCatalog() bool {
	name := strings.TrimPrefix(c.Storage.Type, "_") // of an array's elements
	namesObjects := c.Storage.Schema == "pg_catalog" && (strings.HasPrefix(name, "reg") || name == "aclitem")
	return namesObjects || c.Storage.HasDefinedParts
}

// unwatchableColumns reports those of the rule whose text can change without a trigger.
func (c ruleCheck) unwatchableColumns() (problems []string) {
	if c.rule.kind.IsName() {
		return nil
	}
	for _, r := range c.source.readsAt(c.accessOutputs()) {
		if r.followsCatalog() {
			problems = append(problems, fmt.Sprintf("reads %s.%s (%s), whose text changes without a trigger when a type is altered or an object renamed: "+
				"store what the rule needs in a column of a plain type, such as text", r.of.Relation.Name, r.Name, r.Type))
		}
	}
	return problems
}

// accessOutputs returns the positions of the rule's condition and placeholders in the query, without its label.
func (c ruleCheck) accessOutputs() (positions []int) {
	if position, hasIf := c.source.ifs[c.rule]; hasIf {
		positions = append(positions, position)
	}
	for _, t := range slices.Concat(c.rule.templates[:]...) {
		if t.slot == labelSlot {
			continue
		}
		for _, p := range t.parts {
			positions = append(positions, c.source.placeholders[p.name])
		}
	}
	return positions
}

// readsAt returns the columns on which some outputs depend, also through the values of lookups.
func (s *Source) readsAt(positions []int) (all []reference) {
	for i := 0; i < len(positions); i++ {
		for _, r := range s.outputs[positions[i]].reads {
			if !slices.Contains(all, r) {
				all = append(all, r)
				positions = slices.Concat(positions, r.of.values)
			}
		}
	}
	return all
}
