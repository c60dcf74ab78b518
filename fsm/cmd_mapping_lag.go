package fsm

import (
	"iter"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/project"
)

// MarkMappingStale is the leader's command for a mapping that has exceeded its lag bound. It reports no Change.
type MarkMappingStale struct {
	Scope
	Cursor string `msgpack:"cursor"`
	// Time has come on most voters' clocks. The command does nothing if a relay has meanwhile reported progress.
	Time int64 `msgpack:"time"`
}

// HasLagBounds reports whether the cluster's level is high enough for them.
func (s *State) HasLagBounds() bool { return s.Level >= base.LevelOfLagBounds }

// Mappings yields those of all projects.
func (s *State) Mappings() iter.Seq2[Scope, *Mapping] {
	return func(yield func(Scope, *Mapping) bool) {
		for o := range s.Organisations(ID{}) {
			for p := range base.Where(o.Projects(""), (*Project).HasMappings) {
				for m := range p.Mappings() {
					if !yield(Scope{Organisation: o.ID, Project: p.ID}, m) {
						return
					}
				}
			}
		}
	}
}

func (c *MarkMappingStale) apply(b *batch) Result {
	if err := base.FirstOf(b.requireOperator(), b.requireLevel(base.LevelOfLagBounds)); err != nil {
		return failed(err)
	}
	_, p, err := b.project(c.Scope)
	if err != nil {
		return failed(err)
	}
	m := p.Mapping(c.Cursor)
	if m == nil || m.Lag.IsStale() || !m.Lag.IsExceededAt(c.Time) {
		return Result{}
	}
	lag := m.Lag
	lag.StaleSince = max(b.revision, 1) // a dry run has no revision
	b.setLag(c.Scope, m, lag)
	return Result{}
}

// setLag takes a mapping of the scope's project. It keeps the bound, so the record stays valid.
func (b *batch) setLag(scope Scope, m *Mapping, lag MappingLag) {
	_, p, _ := b.project(scope)
	record := m.MappingRecord
	record.Lag = lag
	if next, err := project.WithRecord(m, record); err == nil {
		p.SetMapping(m.Cursor, next)
	}
}

// lag returns a mapping's lag bound after the command. Progress ends its staleness, and so does a bound that it no longer exceeds.
func (c *SetMapping) lag(lag MappingLag, now int64) MappingLag {
	if c.ActiveUntil != nil {
		lag.ActiveUntil = *c.ActiveUntil
		lag.StaleSince = 0
	}
	if c.MaxLagSeconds != 0 {
		lag.MaxSeconds = c.MaxLagSeconds
		if !lag.IsExceededAt(now) {
			lag.StaleSince = 0
		}
	}
	return lag
}
