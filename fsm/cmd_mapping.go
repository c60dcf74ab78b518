package fsm

import (
	"fmt"
	"maps"
	"slices"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/project"
)

// SetMapping registers a mapping, or updates its record. Like SetCursor, it reports no Change.
type SetMapping struct {
	Scope
	// Cursor identifies the mapping. That cursor must exist, so a delayed request cannot bring a removed mapping back.
	Cursor string `msgpack:"cursor"`
	// Expected is the value that the cursor must have, unless it is empty.
	Expected string `msgpack:"expected,omitempty"`
	// Digest and Owned are replaced unless Digest is empty, and Report unless it is.
	Digest string `msgpack:"digest,omitempty"`
	Owned  string `msgpack:"owned,omitempty"`
	Report []byte `msgpack:"report,omitempty"`
	// DroppedHandMade and then AddedHandMade change the mapping's hand-made records.
	DroppedHandMade []MappedRecord `msgpack:"dropped_hand_made,omitempty"`
	AddedHandMade   []MappedRecord `msgpack:"added_hand_made,omitempty"`
	// ActiveUntil replaces that of the mapping's lag bound, so zero suspends the bound. MaxLagSeconds replaces the bound unless it is zero.
	ActiveUntil   *int64 `msgpack:"active_until,omitempty"`
	MaxLagSeconds int32  `msgpack:"max_lag_seconds,omitempty"`
	// Dropped are the numbers of redirects that have been migrated.
	Dropped []uint64 `msgpack:"dropped,omitempty"`
	// Announced and Acknowledged occur only in logs of level 33.
	Announced    *Redirect `msgpack:"announced,omitempty"`
	Acknowledged *uint64   `msgpack:"acknowledged,omitempty"`
}

// DeleteMapping deletes a mapping's record. What it has written stays, and anybody can then lift its restrictions.
type DeleteMapping struct {
	Scope
	Cursor string `msgpack:"cursor"`
}

// ErrMappingNotFound is the error for a cursor that no mapping of a project has.
func ErrMappingNotFound(cursor string) *Error { return base.MappingNotFound.With(base.Excerpt(cursor)) }

// ErrRelayTooOld is the error for a relay that would follow a mapping's redirects.
func ErrRelayTooOld(m *Mapping) *Error { return base.RelayTooOld.With(m.Title()) }

// A MappingCandidate is a mapping that is to be registered, or to get further patterns. The leader validates it before the log.
type MappingCandidate struct {
	Name string
	// Stored are the patterns that it has, and Patterns those that it needs.
	Stored, Patterns OwnedPatterns
	// MustBeFirst means that it is new, and that authorizers would have to wait for it.
	MustBeFirst bool
}

// Validate takes the patterns of the project's other mappings, by name. What already overlaps them is accepted, so that it keeps running.
func (c MappingCandidate) Validate(others map[string]OwnedPatterns) *Error {
	if len(c.Stored.With(c.Patterns).String()) > MaxOwnedBytes {
		return base.MappingInvalid.With(MappingCursor(c.Name), fmt.Sprintf("its patterns and those of its previous version exceed %d bytes", MaxOwnedBytes))
	}
	added := c.Patterns.Without(c.Stored)
	for _, name := range slices.Sorted(maps.Keys(others)) {
		if c.MustBeFirst {
			return base.SecondMapping.With(project.TitleOfMapping(name))
		}
		if kind := added.SharedKind(others[name]); kind != "" {
			return base.MappingsOverlap.With(project.TitleOfMapping(name), kind)
		}
	}
	return nil
}

// ErrInvalidPatterns is the error for an expression that ParseOwnedPatterns rejects.
func ErrInvalidPatterns(name string, cause error) *Error {
	return base.MappingInvalid.With(base.Excerpt(MappingCursor(name)), "its expression is invalid: "+cause.Error())
}

// KeepsHandMade reports whether a mapping's record can list hand-made records.
func (s *State) KeepsHandMade() bool { return s.Level >= base.LevelOfWriters }

func (c *SetMapping) apply(b *batch) Result {
	o, p, err := b.projectOfMapping(c.Scope)
	if err != nil {
		return failed(err)
	}
	if len(c.DroppedHandMade)+len(c.AddedHandMade) > 0 {
		if err := b.requireLevel(base.LevelOfWriters); err != nil {
			return failed(err)
		}
	}
	if c.ActiveUntil != nil || c.MaxLagSeconds != 0 {
		if err := b.requireLevel(base.LevelOfLagBounds); err != nil {
			return failed(err)
		}
	}
	old := p.Mapping(c.Cursor)
	switch actual := p.Cursor(c.Cursor); {
	case actual == "" || c.Expected != "" && actual != c.Expected:
		return failed(base.CursorMoved.With(base.Excerpt(c.Cursor), actual, base.Excerpt(c.Expected)))
	case old == nil && c.Digest == "":
		return failed(ErrMappingNotFound(c.Cursor))
	case old == nil && !p.HasRoomForMapping():
		return failed(base.TooManyMappings.With(project.MaxMappings))
	}
	next, err := project.WithRecord(old, c.record(old, b.time))
	if err != nil {
		return failed(err)
	}
	next, err = c.announce(project.WithoutRedirects(next, c.Dropped), b.time)
	if err != nil {
		return failed(err)
	}
	if err := b.checkQuotas(o, Usage{Bytes: project.BytesOfMapping(next) - project.BytesOfMapping(old)}); err != nil {
		return failed(err)
	}
	p.SetMapping(c.Cursor, next)
	return Result{}
}

func (c *SetMapping) record(old *Mapping, now int64) MappingRecord {
	record := MappingRecord{Cursor: c.Cursor}
	if old != nil {
		record = old.MappingRecord
	}
	if c.Digest != "" {
		record.Digest = c.Digest
		record.Owned = c.Owned
	}
	record.HandMade = project.ChangeHandMade(record.HandMade, c.DroppedHandMade, c.AddedHandMade)
	if len(c.Report) > 0 {
		record.Report = c.Report
		record.ReportedAt = now
	}
	record.Lag = c.lag(record.Lag, now)
	if c.Acknowledged != nil {
		record.StoresAliases = true
		record.AcknowledgedRedirect = min(*c.Acknowledged, record.LatestRedirect)
	}
	return record
}

func (c *SetMapping) announce(m *Mapping, now int64) (*Mapping, *Error) {
	x := c.Announced
	if x == nil {
		return m, nil
	}
	if !x.IsValid() || x.IsOfName() {
		return nil, base.MappingInvalid.With(base.Excerpt(c.Cursor), "only a move or the rename of a principal can be announced")
	}
	m = project.WithoutRedirects(m, unheardAnnouncements(m, now))
	return project.WithRedirect(m, Redirect{Kind: x.Kind, From: x.From, To: x.To, AnnouncedAt: max(now, 1)})
}

func (c *DeleteMapping) apply(b *batch) Result {
	_, p, err := b.projectOfMapping(c.Scope)
	if err != nil {
		return failed(err)
	}
	p.SetMapping(c.Cursor, nil)
	return Result{}
}

func (b *batch) projectOfMapping(scope Scope) (*project.OrganisationDraft, *project.Draft, *Error) {
	o, p, err := b.editableProject(scope)
	if err := base.FirstOf(err, b.requireLevel(base.LevelOfMappings)); err != nil {
		return nil, nil, err
	}
	return o, p, b.requireEditor(o)
}

// requireEditor guards claims and mappings. Either can make a relay lift any restriction.
func (b *batch) requireEditor(o *project.OrganisationDraft) *Error {
	editor := project.Management.Granted[project.NumberOf(base.Must(project.Management.Roles.ByName(RoleEditor)))]
	return b.requireAll(ManagementURI(o.ID), editor)
}

// mappingOf returns the cursor of the mapping whose relay has sent a transaction, or nothing. Only an editor's key counts as a relay.
func (b *batch) mappingOf(c *Transaction) string {
	if len(c.Parts) == 0 {
		return ""
	}
	last, setsCursor := c.Parts[len(c.Parts)-1].Body.(*SetCursor)
	if !setsCursor || b.state.Level < base.LevelOfMappings {
		return ""
	}
	o, p, err := b.project(last.Scope)
	if err != nil || p.Mapping(last.Name) == nil || b.requireEditor(o) != nil {
		return ""
	}
	for _, part := range c.Parts {
		if scope, _ := scopeOf(part.Body); scope != last.Scope {
			return ""
		}
	}
	return last.Name
}
