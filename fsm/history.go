package fsm

import (
	"cmp"
	"fmt"
	"iter"
	"math"
	"sync"

	"github.com/remit-io/remit/fsm/internal/base"
	"github.com/remit-io/remit/fsm/internal/codec"
	"github.com/remit-io/remit/fsm/internal/history"
	"github.com/remit-io/remit/fsm/internal/journal"
	"github.com/remit-io/remit/fsm/internal/project"
)

// These are part of level 5, so they never change.
const (
	defaultHistoryBytes = 64 << 20
	minHistoryBytes     = 1 << 20
	minHistoryAge       = 24 * 60 * 60 * 1000
)

// MinHistoryBytes is the lowest size limit that a history can have, and DefaultHistoryBytes the one that it has unless it is changed.
const MinHistoryBytes, DefaultHistoryBytes = minHistoryBytes, defaultHistoryBytes

// SetHistoryLimits replaces the limits of the history.
type SetHistoryLimits struct {
	Limits HistoryLimits `msgpack:"limits"`
}

func (c *SetHistoryLimits) apply(b *batch) Result {
	if err := base.FirstOf(b.requireOperator(), b.requireLevel(base.LevelOfHistory), validateHistoryLimits(c.Limits)); err != nil {
		return failed(err)
	}
	if c.Limits != b.state.historyLimits {
		b.changed(Change{Action: Updated, Type: TypeCluster, ID: b.state.Cluster, Content: Content{History: c.Limits}, Before: Content{History: b.state.historyLimits},
			Escalation: areLowerLimits(c.Limits, b.state.historyLimits)})
	}
	b.state.historyLimits, b.state.retention.HeldUntil = c.Limits, 0
	b.trimHistory(math.MaxInt)
	return Result{}
}

// areLowerLimits reports whether one of the limits is lower than before.
func areLowerLimits(l HistoryLimits, before HistoryLimits) bool {
	return cmp.Or(l.Bytes, defaultHistoryBytes) < cmp.Or(before.Bytes, defaultHistoryBytes) || l.Age != 0 && (before.Age == 0 || l.Age < before.Age)
}

func validateHistoryLimits(l HistoryLimits) *Error {
	switch {
	case l.Bytes != 0 && l.Bytes < minHistoryBytes:
		return base.HistoryLimitWrong.With(fmt.Sprint(l.Bytes, " bytes"), fmt.Sprint(minHistoryBytes, " bytes"))
	case l.Age != 0 && l.Age < minHistoryAge:
		return base.HistoryLimitWrong.With(fmt.Sprint(l.Age/60_000, " minutes"), "24 hours")
	}
	return nil
}

// HasHistory reports whether the cluster's level is high enough to have a history. If so, envelopes may
// have Reason and OnBehalfOf.
func (s *State) HasHistory() bool { return s.Level >= base.LevelOfHistory }

// HistoryLimits returns the limits that apply.
func (s *State) HistoryLimits() HistoryLimits {
	return HistoryLimits{Bytes: cmp.Or(s.historyLimits.Bytes, defaultHistoryBytes), Age: s.historyLimits.Age}
}

// beginHistory begins the history of the state's epoch after a revision.
func (b *batch) beginHistory(after uint64) {
	b.state.history = b.state.history.Begin(history.Position{Epoch: b.state.Epoch, Revision: after})
}

// recordedKind returns the kind that the history shows for a command.
func recordedKind(body Body, level uint32) Kind {
	kind := kindOf(body)
	if kind == KindEndAccessInProjects {
		return KindEndAccess
	}
	t, isTransaction := body.(*Transaction)
	if isTransaction && len(t.Parts) == 2 && kindOf(t.Parts[0].Body) == KindRevoke && kindOf(t.Parts[1].Body) == KindRevokeAll {
		return KindRevoke // as for a single change without revoke_all: audit rules match on the call
	}
	if isTransaction && len(t.Parts) == 2 && level >= base.LevelOfConditionalWrites {
		if first, ok := t.Parts[0].Body.(*Require); ok && first.Unchanged != nil {
			return kindOf(t.Parts[1].Body) // as for the same change without a precondition
		}
	}
	return kind
}

// record adds the last command to the history, if it changed anything or can matter to an undo or a recovery.
func (b *batch) record(c *Command, changes []Change) {
	kind, isExact := kindOf(c.Body), b.state.HasExactHistory()
	requests := b.hidden.Requests
	if b.mapping != "" || c.Envelope.Undo != nil { // a relay repeats its own, and nobody has asked for the steps of an undo
		requests = journal.Requests{}
	}
	hasDecisions := len(b.causes)+len(b.hidden.NoOps)+len(requests.Changes) > 0
	matters := hasDecisions && !(c.Envelope.Redundant && isExact) || c.Envelope.Undo != nil && isExact
	if b.state.Level < base.LevelOfHistory || len(changes)+len(b.hidden.Changes) == 0 && !matters || hasTrait(kind, notInHistory) {
		return
	}
	e := &Entry{
		Time: c.Envelope.Time, Call: recordedKind(c.Body, b.state.Level), Key: c.Envelope.Key, Peer: c.Envelope.Peer,
		Reason: c.Envelope.Reason, OnBehalfOf: c.Envelope.OnBehalfOf, Operation: c.Envelope.Operation,
		Mapping: b.mapping, Changes: changes, Causes: b.causes, IsExact: isExact && len(b.causes)+b.kept > 0,
	}
	b.hidden.AddTo(e)
	requests.AddTo(e)
	if len(changes) > 0 {
		e.Organisation = changes[len(changes)-1].Organisation
	} else {
		e.Organisation = organisationOf(c.Body)
	}
	if u := c.Envelope.Undo; u != nil {
		if e.Undoes, e.UndoesPartly = u.Revisions, u.Partial; u.Project != nil && isExact {
			e.UndoesIn = *u.Project
			journal.AddNoOps(e, u.Idle...)
		}
	}
	if b.caller != nil {
		if e.KeyName = b.caller.Name; b.person != nil {
			e.Person = b.person.Principal
		}
		if home := b.senderOrganisation(); home != e.Organisation {
			e.KeyOrganisation = home
		}
	}
	if event, ok := c.Body.(*RecordNodeEvent); ok {
		event.attribute(e)
	}
	var encoded []byte
	if b.prepared != nil {
		e.Changes, encoded = nil, b.prepared.encoded
	}
	b.nameProjects(e.Changes)
	b.nameProjects(b.hidden.Changes)
	b.entry = append(journal.AppendEntry(e, b.entry[:0], b.state.Level), encoded...)
	b.state.history = b.state.history.Append(b.revision, e.Time, b.entry)
	// A few at a time: a node whose clock is wrong cannot end the history at once.
	b.trimHistory(2)
	b.indexHistory()
}

// entryBytes is how many bytes changes and causes take in the history, if they are no table. So it adds up over parts of them.
func (b *batch) entryBytes(changes []Change, causes []Cause) int {
	b.nameProjects(changes)
	b.entry = journal.AppendEntry(&Entry{Changes: changes, Causes: causes}, b.entry[:0], 0)
	return len(b.entry)
}

func (b *batch) nameProjects(changes []Change) {
	for i := range changes {
		if c := &changes[i]; i > 0 && c.Type == TypeGrant && changes[i-1].Type == TypeGrant && c.Scope == changes[i-1].Scope {
			c.ProjectName = changes[i-1].ProjectName
		} else {
			c.ProjectName = b.projectName(c)
		}
	}
}

// projectName returns the name of a change's project, which may not exist any more.
func (b *batch) projectName(c *Change) string {
	if c.Type == TypeProject {
		return c.Name
	}
	if o, ok := b.organisation(c.Organisation); ok {
		return project.ProjectNameOf(o, c.Project)
	}
	return ""
}

// HistoryBytes returns how many bytes the history has.
func (s *State) HistoryBytes() int64 { return s.history.Bytes() }

// HistoryBytesSince returns how many of these bytes are entries of a time, in Unix milliseconds, or later.
func (s *State) HistoryBytesSince(since int64) int64 {
	return s.history.BytesSince(since, journal.TimeOf)
}

// HistoryStart returns the position behind which the history is complete.
func (s *State) HistoryStart() (Epoch, uint64) {
	start := s.history.Start()
	return start.Epoch, start.Revision
}

// OldestEntry returns the oldest entry of the history, if there is any.
func (s *State) OldestEntry() (*Entry, bool) {
	if entries, complete := s.HistoryAfter(s.HistoryStart()); complete {
		for e := range entries {
			return e.Read(), true
		}
	}
	return nil, false
}

// HistoryAfter yields the entries after a revision, the oldest first. It returns false if the history
// does not have all of them.
func (s *State) HistoryAfter(epoch Epoch, revision uint64) (entries iter.Seq[StoredEntry], complete bool) {
	records, complete := s.history.After(history.Position{Epoch: epoch, Revision: revision})
	if !complete {
		return nil, false
	}
	return journal.StoredEntries(records), true
}

// HistoryBefore yields the entries before a revision, the newest first. The zero epoch stands for the
// end of the history. It skips many entries of times before since.
func (s *State) HistoryBefore(epoch Epoch, revision uint64, since int64) iter.Seq[StoredEntry] {
	return journal.StoredEntries(s.history.Before(history.Position{Epoch: epoch, Revision: revision}, since))
}

// historyRecord is followed by the entries.
type historyRecord struct {
	Limits   HistoryLimits `msgpack:"limits"`
	Epoch    ID            `msgpack:"epoch"` // the history is complete from this position on
	Revision uint64        `msgpack:"revision"`
	// Retention is there from level 17 on, if it says anything.
	Retention *retention `msgpack:"retention,omitempty"`
}

// entriesRecord is a chunk of the history.
type entriesRecord struct {
	Epoch    ID     `msgpack:"epoch"`
	Revision uint64 `msgpack:"revision"` // the one before its first
	First    int64  `msgpack:"first"`    // the times of its first and of its newest entry
	Last     int64  `msgpack:"last"`
	Entries  []byte `msgpack:"entries"`
}

func writeHistory(w *codec.RecordWriter, s *State) {
	if s.Level < base.LevelOfHistory {
		return
	}
	start := s.history.Start()
	record := &historyRecord{Limits: s.historyLimits, Epoch: start.Epoch, Revision: start.Revision}
	if r := s.retention; r.HeldFrom != 0 || len(r.Truncated) > 0 {
		record.Retention = &r
	}
	w.Record(codec.RecordHistory, record)
	for c := range s.history.Chunks() {
		w.Record(codec.RecordEntries, &entriesRecord{c.Epoch, c.Revision, c.First, c.Last, c.Records})
	}
}

func (b *snapshotLoader) addHistory(r *historyRecord) error {
	switch err := validateHistoryLimits(r.Limits); {
	case b.state.Level < base.LevelOfHistory:
		return fmt.Errorf("level %d does not support history", b.state.Level)
	case b.history != nil:
		return fmt.Errorf("duplicate history record")
	case err != nil:
		return err
	}
	b.history, b.state.historyLimits = r, r.Limits
	if r.Retention != nil {
		b.state.retention = *r.Retention
	}
	return nil
}

func (b *snapshotLoader) addEntries(r *entriesRecord) error {
	if b.history == nil {
		return fmt.Errorf("history entries precede the history record")
	}
	b.entries = append(b.entries, &history.Chunk{
		Position: history.Position{Epoch: r.Epoch, Revision: r.Revision}, First: r.First, Last: r.Last, Records: r.Entries,
	})
	return nil
}

func (b *snapshotLoader) finishHistory() error {
	if b.history == nil {
		return nil
	}
	loaded, err := history.Load(history.Position{Epoch: b.history.Epoch, Revision: b.history.Revision}, b.entries)
	if err != nil {
		return err
	}
	var indexing sync.WaitGroup
	defer indexing.Wait()
	indexing.Go(func() {
		var indexer journal.EntryIndexer
		b.state.history = loaded.Indexed(&indexer, &indexer.Parts)
	})
	for r := range loaded.Before(history.Position{}, math.MinInt64) {
		if _, err := journal.ParseEntry(r); err != nil {
			return fmt.Errorf("the history at revision %d: %w", r.Revision, err)
		}
	}
	return nil
}
