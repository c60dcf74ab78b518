package mapping

import (
	"fmt"
	"slices"

	"github.com/remit-io/remit/internal/planner"
)

// PostgreSQL computes a virtual generated column when a query reads it, and never for a trigger. So rules can read one if every update
// counts as a change of it, but a marker cannot take its key, tenant or user from one.

// isInTriggers reports whether there is such a column, and a trigger gets its values.
func (c *column) isInTriggers() bool { return c != nil && !c.IsVirtual }

// VirtualColumns returns those of Columns that are virtual.
func (w *Watch) VirtualColumns() []string {
	return slices.DeleteFunc(slices.Clone(w.Columns), func(name string) bool { return !w.Relation.Columns[name].IsVirtual })
}

// UserColumns returns those that UserSQL reads.
func (w *Watch) UserColumns() (names planner.Set) {
	if w.user == nil {
		return nil
	}
	for _, p := range w.user.parts {
		names = planner.SetOf(names, []string{p.name})
	}
	return names
}

// virtualKeyError takes an empty lookup for the table's own key.
func virtualKeyError(lookup, name string) error {
	problem := name + " is a virtual generated column, which a trigger cannot read"
	if lookup == "" {
		return fmt.Errorf("%s, so it cannot be in a key: make it a STORED column, or name other columns under key", problem)
	}
	return fmt.Errorf("%s, so it cannot be looked up: make it a STORED column, or compare the columns from which it is computed", problem)
}
