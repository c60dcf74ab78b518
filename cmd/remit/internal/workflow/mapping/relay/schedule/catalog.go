package schedule

import (
	"fmt"

	"github.com/remit-io/remit/cmd/remit/internal/workflow/mapping"
)

// A Fingerprint changes whenever rows may have changed without a marker. The SQL function mapping_fingerprint computes it.
type Fingerprint struct {
	// File is the digest of the installed mapping.
	File     string `json:"file"`
	Database string `json:"database"`
	// Tables are those that the mapping reads and that exist, by schema and name.
	Tables map[string]TableFingerprint `json:"tables"`
}

// A TableFingerprint describes one table with its partitions.
type TableFingerprint struct {
	// Rows is a digest of its files, partitions and triggers. Columns is one of the mapped columns.
	Rows    string `json:"rows"`
	Columns string `json:"columns"`
	// IsTracked means that its triggers exist and are enabled.
	IsTracked bool `json:"tracked"`
	// IsDateless means that its trigger cannot record a key with a date.
	IsDateless bool `json:"dateless,omitempty"`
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
}

func (p *Progress) rescanIfChanged(m *mapping.Mapping, s *Source, current Fingerprint) {
	for _, table := range s.Table.Reads() {
		schema, name := m.Qualify(table)
		before := p.Fingerprint.Tables[schema+"."+name]
		after, exists := current.Tables[schema+"."+name]
		if before == after {
			continue
		}
		// While only a column is missing, the triggers still say which tenants have changed.
		onlyLacksColumn := s.anyBinding() == nil && exists && before.Rows == after.Rows
		p.Rescan(s.Table.Name, s.Table.AffectsAccess() && !onlyLacksColumn)
	}
}
