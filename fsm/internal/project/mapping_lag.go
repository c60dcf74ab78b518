package project

import (
	"cmp"
	"slices"
)

// These limit a mapping's lag bound. They are part of LevelOfLagBounds, so they never change.
const (
	DefaultMaxLagSeconds = 2 * 60
	// MinMaxLagSeconds lets one relay take over from another.
	MinMaxLagSeconds = 5
	MaxMaxLagSeconds = 30 * 24 * 60 * 60
)

// DefaultMappingName stands for a project's only mapping, or for the one without a name. No mapping file can have it.
const DefaultMappingName = "."

// MappingLag is the state of a mapping's lag bound.
//
// As with expiries, the leader decides that the time has come, and commits that. So checks read no clock, all nodes agree at each
// revision, and one wrong clock has no effect.
type MappingLag struct {
	// MaxSeconds is zero for the default.
	MaxSeconds int32 `msgpack:"max_seconds,omitempty"`
	// ActiveUntil is when the relay's next report of progress is due, in Unix milliseconds. The bound counts from then, because the relay
	// may have been delivering all that time. It is zero while the bound does not apply.
	ActiveUntil int64 `msgpack:"active_until,omitempty"`
	// StaleSince is the revision at which the mapping has exceeded the bound, or zero.
	StaleSince uint64 `msgpack:"stale_since,omitempty"`
}

// IsZero is true for a mapping that has never had a bound. A snapshot then omits the field.
func (l MappingLag) IsZero() bool { return l == MappingLag{} }

// BoundSeconds returns the bound, even if it does not apply at the moment.
func (l MappingLag) BoundSeconds() int32 { return cmp.Or(l.MaxSeconds, DefaultMaxLagSeconds) }

// IsBounded reports whether the bound applies.
func (l MappingLag) IsBounded() bool { return l.ActiveUntil != 0 }

// IsStale reports whether checks fail.
func (l MappingLag) IsStale() bool { return l.StaleSince != 0 }

// restoredLongAgo is the ActiveUntil of a mapping that a restore has taken back in time. It exceeds every bound.
const restoredLongAgo = 1

// Restored returns the lag after a restore at a revision.
func (l MappingLag) Restored(revision uint64) MappingLag {
	l.ActiveUntil = restoredLongAgo
	l.StaleSince = revision
	return l
}

// AwaitsRepair reports whether no relay has made progress since a restore.
func (l MappingLag) AwaitsRepair() bool { return l.ActiveUntil == restoredLongAgo }

// IsExceededAt takes a time in Unix milliseconds.
func (l MappingLag) IsExceededAt(now int64) bool {
	return l.IsBounded() && now-1000*int64(l.BoundSeconds()) > l.ActiveUntil
}

func (l MappingLag) isValid() bool {
	return l.BoundSeconds() >= MinMaxLagSeconds && l.BoundSeconds() <= MaxMaxLagSeconds
}

// HasStaleMapping reports whether any is beyond its lag bound.
func (p *Project) HasStaleMapping() bool { return p.StaleMapping(nil) != nil }

// StaleMapping returns one that is beyond its lag bound, or nil. It ignores those for which the caller has run the freshness query.
func (p *Project) StaleMapping(freshNames []string) *Mapping {
	all := p.mappingList()
	for _, m := range all {
		if !m.Lag.IsStale() {
			continue
		}
		isDefault := len(all) == 1 || m.Name() == ""
		if isDefault && slices.Contains(freshNames, DefaultMappingName) {
			continue
		}
		if m.Name() == "" || !slices.Contains(freshNames, m.Name()) {
			return m
		}
	}
	return nil
}
