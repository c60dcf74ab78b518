package schedule

import (
	"fmt"
	"slices"
)

// A VirtualColumn is a mapped column that a trigger cannot read. Both names are the current ones, and the table's includes its schema.
type VirtualColumn struct {
	Table, Name string
	// IsWatched means that the trigger takes every update for a change of it.
	IsWatched bool
}

// HasUnwatchedColumns reports whether a migration has made a mapped column virtual, and its trigger has not been told yet.
func (f Fingerprint) HasUnwatchedColumns() bool {
	return slices.ContainsFunc(f.Virtual, func(c VirtualColumn) bool { return !c.IsWatched })
}

// requireWatched takes virtual columns of a table.
func (f Fingerprint) requireWatched(table string, columns []string) error {
	for _, name := range columns {
		if !slices.Contains(f.Virtual, VirtualColumn{Table: table, Name: name, IsWatched: true}) {
			return fmt.Errorf("%s.%s has become a virtual generated column, and the trigger misses its changes until it is installed again", table, name)
		}
	}
	return nil
}

// mayMissRevocations reports whether the markers of a table may not tell whom a suspended source has to take access from. That does not
// depend on a change since the baseline, because a relay of an earlier release may have stored one with the virtual column.
func (s *Source) mayMissRevocations(current Fingerprint, table string) bool {
	hasVirtual := slices.ContainsFunc(current.Virtual, func(c VirtualColumn) bool { return c.Table == table })
	return hasVirtual && s.Table.AffectsAccess() && s.anyBinding() == nil
}
