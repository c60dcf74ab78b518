package schedule

import (
	"cmp"
	"time"

	"github.com/remit-io/remit/internal/mapping"
)

// A Source is a mapped table with its rules. It can be suspended, which affects no other.
type Source struct {
	Table *mapping.Table
	// Bound is nil if the rules do not fit the catalog. That suspends the source for the whole term.
	Bound *mapping.Source
	// WithoutLabels stands in for it while it is suspended, because the cause may be only in a display name. It has no fallback itself.
	WithoutLabels *Source
	// Previous has the old rules of a source that has both versions in a deployment.
	Previous *mapping.Source
	// relations are the tables that a changing source reads. They are nil for any other.
	relations []string
	// Queue is the XID under which its postponed markers wait.
	Queue int64

	suspendedUntil time.Time
	// failures counts the reads since the last successful one that have failed for another reason than a lock.
	failures int
	// page is how many rows a scan can expect to be evaluated in one round.
	page int
}

// IsSuspended reports whether it must not be read now.
func (s *Source) IsSuspended(now time.Time) bool {
	return s.Bound == nil || now.Before(s.suspendedUntil)
}

// ReaderFor returns what a scan reads now: the source, or its stand-in without labels. The result can be suspended too.
func (s *Source) ReaderFor(scan *Scan, now time.Time) *Source {
	if s.IsSuspended(now) && scan.MayOmitLabels() {
		return s.WithoutLabels
	}
	return s
}

// anyBinding is nil unless at least the rules that affect access fit the catalog.
func (s *Source) anyBinding() *mapping.Source { return cmp.Or(s.Bound, s.WithoutLabels.Bound) }

// HasTenant reports whether a row's own columns tell its tenant. Labels make no difference to that.
func (s *Source) HasTenant() bool { return s.anyBinding().HasTenant() }

// Suspend follows a failed read. The longer that took, the longer the pause, so that a broken table gets little of the relay's time.
func (s *Source) Suspend(now time.Time, took time.Duration) {
	const minPause = 100 * time.Millisecond
	s.suspendedUntil = now.Add(minPause + 5*took)
}

// NoteFailure follows a read that has failed for another reason than a lock.
func (s *Source) NoteFailure() { s.failures++ }

// NoteSuccess follows a successful read, even one of no rows.
func (s *Source) NoteSuccess() { s.failures = 0 }

// isBroken ignores a single failure, because the pause after one timeout can be as long as the lag bound.
func (s *Source) isBroken() bool { return s.Bound == nil || s.failures > 1 }

// NoteEvaluated adapts the pages of scans, because an evaluation stops early at many bad or large rows.
func (s *Source) NoteEvaluated(evaluated, requested int) {
	if evaluated < requested {
		s.page = evaluated
	} else {
		s.page = min(2*s.page, MaxBudget)
	}
}

// Sources are those of the current mapping, by name. Markers, scans and the ledger can also name a source of an earlier mapping, which
// counts as having no rows.
type Sources map[string]*Source

// Add must be called in the order of the mapping, so that each source has the same queue in every term.
func (all Sources) Add(table *mapping.Table, bound, withoutLabels *mapping.Source) {
	all[table.Name] = &Source{
		Table:         table,
		Bound:         bound,
		WithoutLabels: &Source{Table: table, Bound: withoutLabels},
		Queue:         ResendQueue - 1 - int64(len(all)),
		page:          MaxBudget,
	}
}

// AddChanging is Add for a source that a deployment changes. Without new rules, it is bound to the old ones.
func (all Sources) AddChanging(table *mapping.Table, pair mapping.Pair, relations []string) {
	bind := func(s *Source, pair mapping.Pair) {
		s.Bound = cmp.Or(pair.To, pair.From)
		if pair.To != nil {
			s.Previous = pair.From
		}
	}
	all.Add(table, nil, nil)
	s := all[table.Name]
	s.relations = relations
	bind(s, pair)
	bind(s.WithoutLabels, pair.WithoutLabels())
}

// IsSuspended is false for a source of an earlier mapping.
func (all Sources) IsSuspended(name string, now time.Time) bool {
	s := all[name]
	return s != nil && s.IsSuspended(now)
}

// AreAllBroken reports whether no change of access can be read until an operator acts.
func (all Sources) AreAllBroken() (hasBroken bool) {
	for _, s := range all {
		if !s.Table.AffectsAccess() {
			continue
		}
		if !s.isBroken() || !s.WithoutLabels.isBroken() {
			return false
		}
		hasBroken = true
	}
	return hasBroken
}

// SuspendedQueues returns the queues whose markers cannot be evaluated now.
func (all Sources) SuspendedQueues(now time.Time) (queues []int64) {
	for _, s := range all {
		if s.IsSuspended(now) && s.WithoutLabels.IsSuspended(now) {
			queues = append(queues, s.Queue)
		}
	}
	return queues
}

// Page returns how many rows a scan of a source should take at most.
func (all Sources) Page(name string) int {
	if s := all[name]; s != nil {
		return s.page
	}
	return MaxBudget
}
