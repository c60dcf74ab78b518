package schedule

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/remit-io/remit/internal/relay/ledger"

	"github.com/remit-io/remit/internal/mapping"
	"github.com/remit-io/remit/internal/relay/fencing"
)

// A Fingerprint changes whenever rows may have changed without a marker. The SQL function mapping_fingerprint computes it.
type Fingerprint struct {
	// File is the digest of the installed mapping.
	File     string           `json:"file"`
	Database string           `json:"database"`
	Timeline fencing.Timeline `json:"timeline,omitempty"`
	// Tables are those that the mapping reads, by schema and name.
	Tables map[string]TableFingerprint `json:"tables"`
	// Renames are those since the mapping was installed. Tables has the current names.
	Renames mapping.Renames `json:"renames,omitempty"`
	// Virtual are the mapped columns that are virtual. They are read separately, because the function of format 2 does not know them.
	Virtual []VirtualColumn `json:"-"`
	// Baseline is what the database will compare the catalog with, once a term has stored it. One that was recorded in format 1 has none.
	Baseline json.RawMessage `json:"baseline,omitempty"`
}

// A TableFingerprint describes one table with its partitions.
type TableFingerprint struct {
	// Change is the result of a comparison with the stored baseline.
	Change Change `json:"change,omitempty"`
	// One that was recorded in format 1 has two digests instead: of its files, partitions and triggers, and of the mapped columns.
	Rows    string `json:"rows"`
	Columns string `json:"columns"`
	// IsTracked means that its triggers exist and are enabled.
	IsTracked bool `json:"tracked"`
	// IsDateless means that its trigger cannot record a key with a date.
	IsDateless bool `json:"dateless,omitempty"`
}

// A Change is what DDL may have done to a table's rows without leaving markers.
type Change string

const (
	// Unchanged includes maintenance, such as VACUUM FULL or a new empty partition.
	Unchanged Change = "none"
	// NewVisibility is a change of row-level security, after which the relay may be unable to read the same rows.
	NewVisibility Change = "visibility"
	// Insertions is a new partition with rows.
	Insertions Change = "insertions"
	// NewColumns means that a mapped column was dropped, replaced or retyped, or that a virtual one has a new expression.
	NewColumns Change = "columns"
	// NewRows is anything else.
	NewRows Change = "rows"
)

// ChangeSince compares a table with the fingerprint of the previous term.
func (f Fingerprint) ChangeSince(recorded Fingerprint, table string) Change {
	before := recorded.Tables[table]
	after := f.Tables[table]
	switch {
	case after.Change != "":
		return after.Change
	case before == after:
		return Unchanged
	case before.Rows == after.Rows:
		return NewColumns
	default:
		return NewRows
	}
}

// NeedsRescan reports whether the rows of any table may have changed since the previous term.
func (f Fingerprint) NeedsRescan(recorded Fingerprint) bool {
	tables := slices.AppendSeq(slices.Collect(maps.Keys(f.Tables)), maps.Keys(recorded.Tables))
	return slices.ContainsFunc(tables, func(table string) bool { return f.ChangeSince(recorded, table) != Unchanged })
}

// TracksAll reports whether each mapped table exists, and has a trigger that watches all its mapped columns.
func (f Fingerprint) TracksAll() bool {
	for _, table := range f.Tables {
		if !table.IsTracked {
			return false
		}
	}
	return !f.HasUnwatchedColumns()
}

// RequireTriggers fails if a change of a source could go unnoticed.
func (f Fingerprint) RequireTriggers(s *mapping.Source) error {
	for _, w := range s.Watches {
		name := w.Relation.Schema + "." + w.Relation.Name
		table := f.Tables[name]
		if !table.IsTracked {
			return fmt.Errorf("the trigger on %s is missing or disabled", name)
		}
		if table.IsDateless && w.MayHaveDates() {
			return fmt.Errorf("a key of %s has changed to a type that its trigger cannot record", name)
		}
		if err := f.requireWatched(name, w.VirtualColumns()); err != nil {
			return err
		}
	}
	return nil
}

// FollowCatalog starts a load if the mapping has changed, or else a rescan of each source whose tables have. hasDelivered says whether the
// project has had any delivery from this mapping.
func (p *Progress) FollowCatalog(m *mapping.Mapping, sources Sources, current Fingerprint, hasDelivered bool) {
	if p.Fingerprint.File != current.File {
		p.startLoad(sources, m.Adopt || !hasDelivered)
	} else {
		for _, s := range sources {
			p.rescanIfChanged(m, s, current)
		}
	}
	p.Fingerprint = current
	if current.Baseline != nil { // which has the tables, and is stored apart from the progress
		p.Fingerprint = Fingerprint{File: current.File, Database: current.Database}
	}
}

func (p *Progress) rescanIfChanged(m *mapping.Mapping, s *Source, current Fingerprint) {
	relations := s.relations
	if relations == nil {
		for _, table := range s.Table.Reads() {
			relations = append(relations, m.RelationName(table))
		}
	}
	for i, relation := range relations {
		change := current.ChangeSince(p.Fingerprint, relation)
		if change != Unchanged {
			p.Rescan(s.Table.Name, s.effectOf(change, i))
		}
		if s.mayMissRevocations(current, relation) {
			p.Rescan(s.Table.Name, ledger.Effect{Revokes: true, Adds: true})
		}
	}
}

// effectOf returns what a rescan may find after a change of one of the tables that the source reads.
func (s *Source) effectOf(change Change, table int) ledger.Effect {
	switch {
	case !s.Table.AffectsAccess() || change == NewVisibility:
		return ledger.Effect{}
	case change == NewColumns && s.anyBinding() == nil: // while only a column is missing, the triggers still say which rows have changed
		return ledger.Effect{}
	case change == Insertions && s.Bound != nil && s.relations == nil:
		return ledger.Effect{Revokes: s.Bound.Watches[table].InsertRevokes, Adds: true}
	default:
		return ledger.Effect{Revokes: true, Adds: true}
	}
}
