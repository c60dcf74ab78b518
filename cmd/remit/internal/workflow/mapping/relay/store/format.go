package store

import "github.com/remit-io/remit/cmd/remit/internal/workflow/mapping/relay/schedule"

// A Format is a version of the tables. A relay cannot alter them, so it works with each that a release has installed.
type Format int

const (
	oldestFormat Format = 1
	// CurrentFormat is the one that Install creates or upgrades to.
	CurrentFormat Format = 2
)

// TracksUsers reports whether the tables tell whom a pending change concerns, and since when. Otherwise they tell only its tenant.
func (f Format) TracksUsers() bool { return f >= 2 }

// CanResume reports whether a relay can continue by itself after a failover or a handover. Otherwise both need a confirmation.
func (f Format) CanResume() bool { return f >= 2 }

// ifTracking returns a part of a statement that needs the columns for that.
func (f Format) ifTracking(sql string) string {
	if !f.TracksUsers() {
		return ""
	}
	return sql
}

// baselineColumns are those of mapping_file that the SQL function mapping_baseline returns.
const baselineColumns = "facts, own_files, context, xmins, schemas, classes, attributes, triggers, parents, enums, timeline, identities"

// sameCatalog returns the condition that the catalog has not changed since the term began.
func (s *statement) sameCatalog(p *schedule.Progress) string {
	if s.format == oldestFormat {
		return s.bind(` (SELECT mapping_fingerprint()) = ?::jsonb `, asJSON(p.Fingerprint))
	}
	return ` (SELECT mapping_is_unchanged()) `
}
